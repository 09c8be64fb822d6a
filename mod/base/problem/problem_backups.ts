/** Errors related to the backups of services. `problem.ts` merges them into the error registry. @module */
import { EXIT, type ProblemKind } from "./exit.ts";

export const BACKUP_PROBLEMS = {
  "backup.no-restic": {
    title: "Cannot use the repository without restic",
    remedy: "install the package restic on both hosts",
    status: 409,
    exit: EXIT.failed,
  },
  "backup.wrong-password": {
    title: "Cannot open the repository with that password",
    remedy: "give the repository's password with --password-file",
    status: 409,
    exit: EXIT.failed,
  },
  "backup.no-repository": {
    title: "Cannot find a repository there",
    remedy: "check the location, and that its file system is mounted",
    status: 404,
    exit: EXIT.notFound,
  },
  "backup.unreachable": {
    title: "Cannot reach the repository",
    remedy: "check that its server runs, and that both hosts can reach it",
    status: 502,
    exit: EXIT.failed,
  },
  "backup.unknown-host": {
    title: "Cannot trust the repository's server",
    remedy: "if it was reinstalled, confirm its new SSH host key by logging in to it, and " +
      "repeat pentad backup set NAME --repository REPOSITORY",
    status: 502,
    exit: EXIT.unsafe,
  },
  "backup.denied": {
    title: "Cannot use the repository with that login",
    remedy: "check the key or the variables, and that the account may write there",
    status: 502,
    exit: EXIT.failed,
  },
  "backup.full": {
    title: "Cannot write to the repository, because it is full",
    remedy: "make room there, or keep fewer backups with pentad backup set NAME --keep-daily N",
    status: 507,
    exit: EXIT.failed,
  },
  "backup.locked": {
    title: "Cannot use the repository while another program has locked it",
    remedy: "wait for that program; the lock of one that has died expires after 30 minutes",
    status: 409,
    exit: EXIT.failed,
  },
  "backup.damaged": {
    title: "Cannot read the repository, because it is damaged",
    remedy: "run restic check --read-data and follow its advice, or begin a new repository",
    status: 502,
    exit: EXIT.failed,
  },
  "backup.incomplete": {
    title: "Cannot read every file of the service",
    remedy: "look for disk errors in the kernel's log; the earlier backups still count",
    status: 500,
    exit: EXIT.failed,
  },
  "backup.no-such-backup": {
    title: "Cannot find that backup",
    remedy: "check the service's name, and give the ID or the time of a backup with --to",
    status: 404,
    exit: EXIT.notFound,
  },
  "backup.bad-backup": {
    title: "Cannot use that backup",
    remedy: "choose an older one with --to, or get the files with restic restore",
    status: 502,
    exit: EXIT.failed,
  },
  "backup.cannot-restore": {
    title: "Cannot restore that backup here",
    remedy: "do what the message says, and then repeat the command",
    status: 409,
    exit: EXIT.failed,
  },
  "backup.original-may-run": {
    title: "Cannot restore a server while the original may run",
    remedy: "switch the original off for good; to look at a backup beside it, use --as NAME",
    status: 409,
    exit: EXIT.unsafe,
  },
  "backup.untrusted-definition": {
    title: "Cannot give a backup power over the hosts without your word",
    remedy: "leave out --yes and read the plan, or add --trust-definition",
    status: 409,
    exit: EXIT.unsafe,
  },
  "backup.trial-failed": {
    title: "Cannot boot the restored server as the real one runs",
    remedy:
      "look at a copy, with the option --as of pentad restore; pentad protect takes a --waive",
    status: 500,
    exit: EXIT.failed,
  },
  "backup.not-set": {
    title: "Cannot do that for a service without backups",
    remedy: "run pentad backup set NAME --repository REPOSITORY",
    status: 404,
    exit: EXIT.notFound,
  },
  "backup.bad-repository": {
    title: "Cannot use that as a repository",
    remedy:
      "name it as for restic, such as sftp:backup@nas:/pentad, and put secrets into --env-file",
    status: 400,
    exit: EXIT.usage,
  },
  "backup.one-host": {
    title: "Cannot use a repository that only one host has",
    remedy:
      "mount the same file server there on both hosts, or name the place as sftp:USER@HOST:PATH",
    status: 409,
    exit: EXIT.unsafe,
  },
  "backup.password-shown": {
    title: "Cannot show the repository's password again",
    remedy: "take it from where you have kept it; root can also read that file",
    status: 409,
    exit: EXIT.failed,
  },
  "backup.no-room": {
    title: "Cannot try the backup for lack of room on the host",
    remedy: "make room there, or turn the trials off with pentad backup set NAME --trial-every off",
    status: 507,
    exit: EXIT.failed,
  },
  "backup.failed": {
    title: "Cannot complete the work on the repository",
    remedy: "remove the cause, and try again",
    status: 500,
    exit: EXIT.failed,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

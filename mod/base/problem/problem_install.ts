/**
 * Errors related to installing and running pentad on a host. `problem.ts` merges them into the
 * error registry.
 *
 * @module
 */
import { EXIT, type ProblemKind } from "./exit.ts";

export const INSTALL_PROBLEMS = {
  "install.no-file": {
    title: "Cannot install: this is not the pentad executable",
    remedy: "copy the whole file again, and make it executable (chmod +x FILE); if you have the " +
      "source code, run deno task build and use dist/pentad",
    status: 500,
    exit: EXIT.failed,
  },
  "install.in-the-way": {
    title: "Cannot install: a file or service that does not belong to pentad is in the way",
    remedy: "check what it is, move it aside, and try again",
    status: 500,
    exit: EXIT.failed,
  },
  "install.not-root": {
    title: "Cannot write to system directories",
    remedy: "run the command as root",
    status: 403,
    exit: EXIT.failed,
  },
  "install.no-packages": {
    title: "Cannot find the packages needed to run pentad from source",
    remedy:
      'in the source directory, run deno install -g -A -f -n "pentad" --config deno.json main.ts; or ' +
      "build the executable, which needs no packages: deno task build",
    status: 500,
    exit: EXIT.failed,
  },
  "install.disk-full": {
    title: "Cannot write the program: the disk is full",
    remedy:
      "free some space (df -h /opt /var/cache /usr/local) and try again; the version in use is " +
      "unchanged",
    status: 507,
    exit: EXIT.failed,
  },
  "install.read-only": {
    title: "Cannot write to system directories: the file system is read-only",
    remedy: "find the cause in dmesg, run mount -o remount,rw on the file system, and try again",
    status: 503,
    exit: EXIT.failed,
  },
  "install.unknown-host": {
    title: "Cannot determine this host's name and address",
    remedy: "pass them as options: --name NAME --address IP",
    status: 500,
    exit: EXIT.usage,
  },
  "install.format": {
    title: "Cannot switch to that version",
    remedy: "stay on this version; to reach a newer one, install the versions in between first " +
      "(see CHANGELOG); nothing was changed",
    status: 409,
    exit: EXIT.unsafe,
  },
  "install.lacks-feature": {
    title: "Cannot go back to that version",
    remedy: "stop using these features first, or stay on this version; to go back anyway and " +
      "lose them, add --accept-risk lose-features; nothing was changed",
    status: 409,
    exit: EXIT.unsafe,
  },
  "install.unhealthy": {
    title: "Cannot use that version: the node did not start properly with it",
    remedy: "the previous version is in use again; find the cause with journalctl -u pentad",
    status: 500,
    exit: EXIT.failed,
  },
  "install.not-started": {
    title: "Cannot start the daemon",
    remedy: "the program is installed; find the cause with journalctl -u pentad, then run " +
      "systemctl start pentad",
    status: 500,
    exit: EXIT.failed,
  },
  "install.not-restarted": {
    title: "Cannot restart the daemon safely",
    remedy: "the package is installed; once pentad status shows all nodes online, run " +
      "pentad ha disarm --wait 60 && systemctl restart pentad && pentad ha arm",
    status: 500,
    exit: EXIT.failed,
  },
  "install.not-all": {
    title: "Cannot upgrade the next node now",
    remedy: "fix the reported problem and rerun the command; it resumes where it left off",
    status: 409,
    exit: EXIT.unsafe,
  },
  "install.no-login": {
    title: "Cannot upgrade all nodes: SSH keys are missing",
    remedy: "on each of these nodes, run pentad join trust --members; then try again",
    status: 409,
    exit: EXIT.unsafe,
  },
  "install.packaged": {
    title: "Cannot modify this installation of pentad",
    remedy: "use this host's package manager, as described above",
    status: 409,
    exit: EXIT.usage,
  },
  "install.no-previous": {
    title: "Cannot roll back: there is no previous version",
    remedy: "install the version you want with pentad upgrade FILE",
    status: 404,
    exit: EXIT.notFound,
  },
  "install.still-member": {
    title: "Cannot uninstall pentad from a cluster member",
    remedy: "leave the cluster first (pentad leave); if this is the last node, use --accept-risk " +
      "lose-data",
    status: 409,
    exit: EXIT.unsafe,
  },
} as const satisfies Record<string, ProblemKind>;

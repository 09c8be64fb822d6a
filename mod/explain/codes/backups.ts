/** Explanations for the codes related to the backups of services. @module */
import type { Explanations } from "./explanation.ts";

export const BACKUPS: Explanations = {
  "backup.no-restic": [
    "restic makes and reads the backups, and a host lacks that program",
    "the host was installed without recommended packages, or by an older version of pentad",
  ],
  "backup.wrong-password": [
    "the repository exists, but none of its keys fits the password",
    "the repository was created with another password, or somebody has changed it with restic key",
  ],
  "backup.no-repository": [
    "the place answers, but has no file config of restic's",
    "a typing error, a file system that is not mounted, or a repository that was deleted",
  ],
  "backup.unreachable": [
    "the repository's server has refused the connection, or has stopped answering",
    "the server is off, its name is unknown, a firewall is in the way, or a mount hangs",
  ],
  "backup.unknown-host": [
    "the SFTP server has shown another host key than the one that the cluster has stored",
    "the server was reinstalled, or another machine answers at its address",
  ],
  "backup.denied": [
    "the repository's server has refused the login, or the access to a file",
    "the cluster's SSH key is not authorized there, a key for S3 is wrong, or the place is read-only",
  ],
  "backup.full": [
    "no new backup fits; the earlier ones are whole, and the service keeps running",
    "the repository's disk or quota is too small for the backups that are kept",
  ],
  "backup.locked": [
    "restic lets nothing else use a repository while it removes backups from it",
    "another service shares the repository, or somebody runs restic by hand",
  ],
  "backup.damaged": [
    "a file of the repository is missing or has changed, so some backups cannot be restored in full",
    "a failing disk on the repository's server, or somebody has edited or deleted its files",
  ],
  "backup.incomplete": [
    "restic has left out files that it could not read, so pentad does not count this backup",
    "the disk has errors, or its snapshot was removed for lack of room during the backup",
  ],
  "backup.no-such-backup": [
    "the repository opens, but has no complete backup of that service with that ID or of that time",
    "the service had another name, the backup has expired, or it is in another repository",
  ],
  "backup.bad-backup": [
    "the backup's definition or its list of files is invalid, or names a file that the backup lacks",
    "somebody has changed the repository, for example with restic rewrite or restic repair",
  ],
  "backup.cannot-restore": [
    "the backup may be whole, but this pair lacks something that the service needs",
    "too little room, hosts in another subnet, or a unit whose packages are not installed yet",
  ],
  "backup.original-may-run": [
    "a restored server has the original's address and identity, so the two must never both run",
    "a machine answers at the address, or nobody has confirmed that the original is gone",
  ],
  "backup.untrusted-definition": [
    "the backup would make the hosts run a command, or make the server's root their root",
    "the original had a command check, a hook or --privileged; or somebody has forged the backup",
  ],
  "backup.trial-failed": [
    "the backup's files are complete, but the server lacks a unit or a port after a boot from them",
    "a unit needs the network, or it would not survive a reboot of the real server either",
  ],
  "backup.not-set": [
    "pentad backs a service up only once it has been told where to",
    "pentad backup set has not been run for it, or pentad backup unset has",
  ],
  "backup.bad-repository": [
    "the location or the variables are not what restic takes; nothing was changed",
    "a relative path, a typing error, or a password that belongs into the file of --env-file",
  ],
  "backup.one-host": [
    "each host makes the backups while it has the service, so both must find the same repository",
    "the path is on a host's own disk or a USB disk, or a file server is mounted on one host only",
  ],
  "backup.password-shown": [
    "pentad shows a password that it has generated only once, and one that you have given never",
    "pentad backup set has shown it already",
  ],
  "backup.no-room": [
    "a trial restores the whole backup into a file on the standby, and removes it afterwards",
    "the host's file system has too little room beside what the host itself needs",
  ],
  "backup.missing": [
    "snapshots are on the same two hosts as the server, so a fire or a theft takes them too",
    "the server has been protected, and a backup of its former machine has only the old files",
    "give it a repository with pentad backup set NAME --repository REPOSITORY",
  ],
  "backup.overdue": [
    "a restore from the repository would lose more recent work than you expect",
    "the service is stopped, HA is disarmed, or a backup takes longer than the time between two",
    "run pentad backup run NAME, which shows how far the backup gets",
  ],
  "backup.trial-overdue": [
    "the recent backups have never been restored, so nobody knows whether they can be",
    "the standby is away, the service is stopped, or a trial takes days",
    "run pentad backup trial NAME, which uses the service's own host if there is no standby",
  ],
  "backup.password-unseen": [
    "without that password, nobody can read the backups once both hosts are lost",
    "pentad backup set was interrupted, or a program has set the backups up through the API",
    "run pentad backup set NAME, which shows the password, and keep it somewhere else",
  ],
  "backup.unreadable": [
    "pentad knows neither the repository nor its password, and makes no backup of the service",
    "somebody has edited the service's file in priv/backups",
    "give both again, with pentad backup set NAME --repository REPOSITORY --password-file FILE",
  ],
  "backup.failed": [
    "restic, or pentad's work around it, has failed in a way that has no code of its own",
    "the message has the cause; a full /tmp or /var/cache on the host is a common one",
  ],
};

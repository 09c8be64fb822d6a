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
  "backup.failed": [
    "restic, or pentad's work around it, has failed in a way that has no code of its own",
    "the message has the cause; a full /tmp or /var/cache on the host is a common one",
  ],
};

/** Explanations for the codes related to operations. @module */
import type { Explanations } from "./explanation.ts";

export const OPERATIONS: Explanations = {
  "ha.cannot-protect": [
    "pentad protect has looked at the service on this host, and changed nothing",
    "the service does not run here, a directory cannot move to another host, or a node is away",
  ],
  "ha.cannot-fetch": [
    "pentad service fetch checks everything on both hosts before it replaces anything",
    "a file is large or each host's own, a user could redirect its path, or its owner is missing",
  ],
  "ha.no-job": ["nothing was changed", "the name is mistyped, or the job was removed"],
  "ha.cannot-release-job": [
    "nothing was changed, and the job still follows its service",
    "an upgrade has not reached every node",
  ],
  "ha.job-failed": [
    "the service is not affected, and the job runs again when it is due",
    "its command has failed, or its timer or file cannot be read",
  ],
  "ha.job-interrupted": [
    "its work may be half done; pentad does not repeat it, since that may do harm",
    "its service moved or stopped during the run, or its host failed before it reported the run",
    "wait for its next run, or run pentad job run NAME",
  ],
  "ha.job-overdue": [
    "its work, such as a backup, is not being done; the missed run is made up once",
    "its service is stopped or unmanaged, HA is disarmed, or its previous run has not ended",
    "do what the message says, or run pentad job remove NAME if the job is no longer needed",
  ],
  "ha.job-waiting": [
    "a run that falls due meanwhile is made up once, and is reported after five minutes",
    "its service is stopped, moving or unmanaged, or HA is disarmed",
    "wait, or do what the message says",
  ],
  "ha.job-stray": [
    "it runs on its host even while the service and its data are on another",
    "it was not named when the service was protected",
    "run pentad protect NAME --job JOB, or accept it with pentad protect NAME --waive JOB",
  ],
  "ha.job-unready": [
    "after a takeover, the job would fail or run in an older form",
    "its file, a script or a package was installed or edited on one host only",
    "do what the message says, or accept a difference with pentad protect NAME --waive PATH",
  ],
  "ha.cannot-unprotect": [
    "nothing was changed, and the service is as protected as it was",
    "pentad protect did not set it up, its disk is not mounted, or its group has new members",
  ],
  "ha.cannot-hand-over": [
    "nothing was changed, and the service is in the same hands as before",
    "pentad protect did not set it up, its host is away, or a node runs an older version",
  ],
  "ha.cannot-restore": [
    "the service has its files from before the command",
    "the snapshot lacks the path, the disk has no room for a copy, or a program writes to the files",
  ],
  "ha.restore-incomplete": [
    "files may have been replaced; a snapshot holds the state from before",
    "the service does not start with the snapshot's files, or a path could not be replaced",
  ],
  "ha.service-unmanaged": [
    "nothing was changed, because the service's data may be half restored",
    "pentad service unmanage has handed the service to its administrator",
  ],
  "ha.no-paths": [
    "no path was printed, so that no backup of empty directories counts as a good one",
    "the service runs on another host, is stopped, or is a database that replicates itself",
  ],
  "ha.cannot-update": [
    "the project runs as before, unless the message says that the new version does not start",
    "it is not a protected compose project, its files mount data outside its disk, or it fails",
  ],
  "ha.hosts-unready": [
    "pentad protect has looked at all hosts, and changed nothing",
    "a host lacks a package, a user, a file or room, has another version, or the address is in use",
  ],
  "ha.proof-failed": [
    "the service started on the standby, but was not the same there, and has moved back",
    "the hosts differ in something that the inspection does not see, such as a firewall",
  ],
  "ha.untrusted-link": [
    "the link could lead root to files that are not the service's, so pentad leaves the path alone",
    "a symbolic link below a directory that a user other than root owns, or can write to",
  ],
  "ha.task-failed": [
    "a step of pentad protect or unprotect failed, and the steps before it were taken back",
    "a disk is full, another program writes to the data, or the service does not start",
  ],
  "ha.source-parked": [
    "pentad protect failed after the switch, and the server's files could not be copied back",
    "the source is switched off, cannot be reached, or has a full disk",
  ],
  "ha.guest-task-failed": [
    "Proxmox VE could not move a volume, or stop or start the guest; its task has the whole log",
    "a thin pool is full, a backup has locked the guest, or the guest ignores its power button",
  ],
  "operation.busy": [
    "nothing was changed: two operations on the same thing could undo each other's work",
    "another administrator or script has started one, or an earlier command was interrupted and " +
    "its operation goes on",
  ],
  "operation.unknown": [
    "the cluster remembers the open operations and the last 100 that have ended, and this is " +
    "none of them",
    "the ID is mistyped, the change took only one transaction, or the configuration was restored",
  ],
  "operation.ended": [
    "nothing was changed: only an open operation can be cancelled",
    "it was completed, undone or given up before the request arrived",
  ],
  "operation.cancelled": [
    "the operation has taken back its own changes, and nothing else",
    "somebody ran pentad operation cancel, or interrupted a rolling reboot",
  ],
  "operation.not-undone": [
    "the operation has ended halfway, and the cluster does nothing more about it",
    "something that it had made was changed or started in the meantime, an HA file has an " +
    "error, or somebody cancelled it with --force",
  ],
  "operation.old-daemon": [
    "nothing was changed: this program only asks for changes, and that daemon cannot make this one",
    "the executable was replaced without restarting the daemon, or --api names a node that has " +
    "not been upgraded",
  ],
  "ha.simulation-failed": [
    "the daemon could not predict what would happen, so a check that depends on it has no result",
    "the host lacks memory for another process, or the simulation of a very large cluster took " +
    "too long",
  ],
  "import.interrupted": [
    "nothing was imported, and HA is in the mode that it had before",
    "the node that had received the definitions stopped before it could write them",
  ],
};

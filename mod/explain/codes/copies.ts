/** Explanations for the codes related to scheduled copies. @module */
import { type Explanations, NORMAL } from "./explanation.ts";

export const COPIES: Explanations = {
  "storage.copy-fault": [
    "this node is not creating or receiving new snapshots; its existing data remains usable " +
    "(see pentad disk list)",
    "a program is missing, the path is not a subvolume or thin volume, the file system is full " +
    "or not mounted, or root cannot log in to the other node over SSH",
    "fix the reported problem; pentad retries every 30 seconds",
  ],
  "storage.unfit-place": [
    "a new copy must be as good as the one that it replaces; nothing was changed",
    "the place has larger sectors than the disk, or is not encrypted although the former copy was",
  ],
  "storage.wrong-sectors": [
    "the copy with the larger sectors fails at a smaller write, as direct I/O and XFS make them, " +
    "and its host may be unable to mount the disk",
    "an older version of pentad set the disk up on unlike devices, or a copy has moved to another kind",
    "move the copy that status names to a place with the disk's sector size, or to a directory, " +
    "with pentad disk replace",
  ],
  "storage.no-link": [
    "each host must get an answer from the others over the link; nothing was changed",
    "the interface is missing or down, a firewall drops both ping and the peer port, or a node is " +
    "offline or runs an older version",
  ],
  "storage.kept-copy": [
    "both hosts keep the files of a machine that serves on its own, so that the next pentad " +
    "protect of that machine copies only what has changed",
    "pentad protect server:NAME has failed or was cancelled",
    "repeat pentad protect, or free the room with pentad disk discard NAME",
  ],
  "storage.restored-copy": [
    "the copy takes room on its host, and that of a server also takes memory",
    "somebody has run pentad restore with --as",
    "run pentad restore NAME --discard on that host; a reboot removes the copy too",
  ],
  "storage.plain-disk": [
    "the service cannot return to an earlier state, except from a backup",
    "its disk was made without enough room, without dm-thin, or by an earlier version",
    "run pentad protect NAME --snapshots, which restarts the service once",
  ],
  "storage.snapshots-thinned": [
    "the service keeps running; it keeps its named snapshots, and the last one before a rewrite",
    "it has replaced much of its data, as a large update or ransomware does, or its disk is nearly full",
    "check its files, and add room with pentad disk grow; the warning ends after a day",
  ],
  "storage.snapshots-failing": [
    "the service may get no new snapshot, and old ones may not make room for its writes",
    "its pool is damaged or does not answer, or its conversion was interrupted",
    "remove the cause that the warning names",
  ],
  "storage.snapshot-reserve": [
    "if the service rewrote all its files, every snapshot without a name would have to go",
    "much has changed since a named snapshot was taken",
    "remove a named snapshot, or add room with pentad disk grow",
  ],
  "storage.public-link": [
    "a disk or database is replicated between addresses that the internet routes; without " +
    "encryption, anyone on the way can read and change the data",
    "the hosts shared no private network when it was set up, or an older version set it up",
    "connect the hosts by a private network or WireGuard (docs/reference/encryption.md), and run pentad " +
    "storage link INTERFACE",
  ],
  "config.bad-record": [
    "no node could have used its copy with that file; nothing was written",
    "a file in ha/disks, ha/copies or ha/databases was edited by hand",
  ],
  "storage.none-current": [
    "nothing that needs this data starts, and no copy is changed",
    "the configuration was restored from a backup, the node with the newest data was removed by " +
    "force, or the only current copy was emptied, replaced or rolled back",
    "find the node with the newest data, and run pentad disk use (or pentad database use) NAME " +
    "--on NODE --accept-loss; the other copies are kept",
  ],
  "storage.record-unreadable": [
    "no node can start or take over what needs this data, and no copy is changed",
    "the file was written through a node with an older version of pentad",
    "find its last valid version with pentad config history, and store that with pentad config set",
  ],
  "storage.copy-kept": [
    "the node had the current data when it failed, and another node took over from an older " +
    "snapshot; the newer data is preserved read-only in the reported directory and is never used",
    "a takeover that stayed within the data loss limit, or a copy that an administrator chose",
    "copy what you need from the preserved data, then remove it with btrfs subvolume delete " +
    "or lvremove",
  ],
  "storage.copy-refused": [
    "the resource will not start on this node, because using its copy would exceed the " +
    "permitted data loss",
    "the node with the current data is down, and the last snapshot received from it is too old",
    "bring that node back to avoid losing data, or accept the loss as described in docs/reference/disks.md",
  ],
  "storage.copy-taken-over": [
    "the resource continues with this node's copy, and this node now sends snapshots to the others",
    "the resource was moved, or its previous node is down; the event shows what was lost",
    NORMAL,
  ],
  "storage.disputed-copy": [
    "nothing was changed: the copy stays set aside, and cannot take over",
    "it may have confirmed data that the copy in use lacks, as after a restore of that one",
  ],
  "storage.would-lose": [
    "nothing was changed: data written after the copy was made would be lost",
    "the node with the newest data has not sent it, because it is down or cut off",
  ],
  "storage.sole-owner": [
    "nothing was changed",
    "a host of a pair may write without a majority once it has lost its standby or the witness, " +
    "so its silence does not show that it has stopped",
  ],
  "storage.no-snapshot": [
    "nothing was changed",
    "the first transfer or a resynchronization to that node is not complete, its copy was emptied, " +
    "or another node took over from an older copy",
  ],
};

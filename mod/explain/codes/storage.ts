/** Explanations for the `storage.*` and `witness.*` codes. @module */
import { type Explanations, NORMAL } from "./explanation.ts";

export const STORAGE: Explanations = {
  "storage.copies-current": [
    "each write goes to both copies of the disk, so either node may continue without the other",
    "the nodes are connected again, and the old copy has been brought up to date",
    NORMAL,
  ],
  "storage.copies-differed": [
    "a comparison of both copies found blocks that differ; they are copied again from the node that " +
    "uses the disk, unless its own copy may have been restored; then the other one is quarantined",
    "a program has changed its buffer during a direct write, as a guest with cache=none does; a " +
    "device or its controller has silently corrupted data; or something has bypassed DRBD",
    "check the device on the other node (smartctl -a), and compare again with pentad disk " +
    "verify NAME",
  ],
  "storage.copy-rejected": [
    "an administrator has switched to an older copy; the newer copy is kept on its node but " +
    "is not used",
    "pentad disk use NAME --on NODE --accept-loss",
    "save any data you need from that device, then run pentad disk replace NAME --on NODE",
  ],
  "storage.disk-waits": [
    "writes are blocked; nothing is lost, and nothing fails",
    "the other node is not responding, and this node is not part of a majority",
    "restore the quorum by bringing back the other node, the witness or another voter; the " +
    "writes then resume automatically",
  ],
  "storage.writer-replaced": [
    "writes on this node will never complete, because its copy is old; every acknowledged write " +
    "is on the other node",
    "drbdadm primary was run on the other node while the two were cut off from each other",
    "stop everything that uses the disk on this node, or restart the node; the copies then " +
    "resynchronize automatically",
  ],
  "storage.copies-split": [
    "each copy has writes that the other lacks; they stay disconnected, and one of them will be " +
    "overwritten",
    "an administrator promoted a node with drbdadm primary --force, or ran drbdadm resume-io",
    "save what you need from the copy that will be overwritten, then run this on its node: " +
    "drbdadm secondary NAME; drbdadm connect --discard-my-data NAME; and this on the other node: " +
    "drbdadm connect NAME. If that discards the only current copy, pentad status shows how to " +
    "continue with the other one",
  ],
  "storage.resync-stalled": [
    "no block was copied for a minute, so pentad reconnects the copies, which go on where they were",
    "DRBD has missed the end of the resynchronization, or a device or the link hangs",
    "nothing, unless it recurs; then read journalctl -k on both nodes",
  ],
  "storage.snapshot-missing": [
    "the guest runs on either host, but only the other one can roll it back to that snapshot",
    "the host was off or catching up when the snapshot was taken, or its copy has been replaced",
    "take a new snapshot, and delete the old one when it is no longer needed",
  ],
  "storage.pool-filling": [
    "once the pool is full, writes stall, and then the copies in it fail",
    "its volumes together are larger than the pool, or deleted files have not been trimmed",
    "extend the pool on both nodes: with lvextend, or for ZFS with a larger quota or more disks",
  ],
  "storage.copy-old": [
    "the disk continues with one copy; the other copy will miss all further writes, so it " +
    "will not be used until it has been brought up to date",
    "the node with that copy is down or cut off, or its device has failed",
    "bring the node back; the copies resynchronize automatically (check with pentad disk list)",
  ],
  "storage.disk-exists": ["nothing was changed", "a replicated disk with this name already exists"],
  "storage.no-disk": ["nothing was changed", "a typo, or the disk has been removed"],
  "storage.disk-used": [
    "nothing was changed: the resource would lose its data",
    "the disk is still a cluster resource, or a virtual machine or a program is using it",
  ],
  "storage.no-copy": [
    "one of the two nodes could not prepare its device, so the disk was not created",
    "the device is missing or not empty, drbd-utils is not installed, or the nodes cannot " +
    "reach each other",
  ],
  "storage.copy-unready": [
    "the change was not made, or was made only in part; the copy in use is not affected",
    "a node is out of space or its device is missing, or the nodes cannot reach each other",
  ],
  "storage.no-volume": [
    "nothing was changed",
    "the volume was deleted, or the snapshot was interrupted before both nodes had it",
  ],
  "storage.snapshots-unavailable": [
    "nothing was changed",
    "the service has a plain disk or none, or its disk is not mounted on any host",
  ],
  "storage.no-such-snapshot": [
    "nothing was changed",
    "the name or the ID is mistyped, or the time is before the oldest snapshot that is kept",
  ],
  "storage.snapshot-refused": [
    "the service keeps running, and keeps its other snapshots",
    "the name is taken, or the disk could not keep one more snapshot whatever the service writes",
  ],
  "storage.snapshot-elsewhere": [
    "nothing was changed, and a guest that runs keeps running",
    "this host was away when the snapshot was taken, or its copy has been replaced since",
  ],
  "storage.restore-too-large": [
    "the guest and its volumes are unchanged",
    "each volume takes room on both hosts, and one of their pools has too little",
  ],
  "storage.pool-damaged": [
    "the service does not start on this host; pentad has neither mounted nor changed the disk",
    "a program has written to the replicated device itself, or the disk below it has lost data",
  ],
  "storage.pool-inactive": [
    "the service does not start on this host, and its data is unchanged",
    "the host has booted a kernel without dm-thin, or something still has the file system open",
  ],
  "storage.pool-full": [
    "nothing was changed, and the service keeps running",
    "the snapshots and the service's files share the disk, and have filled it",
  ],
  "storage.pool-read-only": [
    "the snapshots are kept, but the service's writes may fail",
    "the pool's metadata is full, or the disk has reported an error",
  ],
  "storage.volume-busy": [
    "nothing was changed, and whatever uses the volume keeps running",
    "only one node can write to a volume, and a guest or a task of Proxmox VE has it open",
  ],
  "storage.volume-unready": [
    "a running guest is not affected; an interrupted rollback is completed at the next start",
    "the other host is off, a copy is being resynchronized, or a thin pool is nearly full",
  ],
  "storage.no-adoption": [
    "nothing was changed",
    "the resource does not have the layout that pentad requires: two nodes, one volume, " +
    "internal metadata",
  ],
  "storage.ready": [
    "this node can use the disk, and the disk would refuse its writes if another node " +
    "removed its registration",
    "the daemon has started, or the disk is back",
    NORMAL,
  ],
  "storage.disk-lost": [
    "this node can no longer use a shared disk; its resources keep running, but the disk can " +
    "neither prove that a node is dead nor break a tie",
    "a broken path to the storage, a restarted target, or a reservation held by another program",
    "check the paths (multipath -ll, dmesg); the node reopens the disk automatically",
  ],
  "storage.pulse-seen": [
    "another node is writing to the shared disk, which shows that it is alive, even without " +
    "a network",
    "that node has started, or can reach the disk again",
    NORMAL,
  ],
  "storage.pulse-silent": [
    "a node has stopped writing to the shared disk",
    "the node is down, or has lost access to the disk",
    "run pentad storage show on that node to see whether it can reach the disk",
  ],
  "storage.sole-copy": [
    "the nodes of a pair cannot reach each other; the only one that can run a database or disk " +
    "gets the first chance to claim the witness vote",
    "the other node is down, and this node's copy had not caught up",
    "bring the other node back",
  ],
  "storage.head-start": [
    "the nodes of a pair cannot reach each other; the node whose resources rely more on " +
    "shared disks gets the first chance to claim the witness vote, because it would have " +
    "more resources to stop",
    "the network between the two nodes has failed, or the other node is down",
    "repair the network between the two nodes",
  ],
  "storage.claimed": [
    "this node is continuing alone: it has the third vote, and the other node can no longer " +
    "write to the disk",
    "the other node is down, or the network between the two nodes has failed",
    "bring the other node back, or repair the network; the node then registers on the disk " +
    "again automatically",
  ],
  "storage.claimed-plain": [
    "this node is continuing alone; it had to wait first, because the storage target cannot " +
    "abort in-flight writes",
    "the other node is down or cut off, and the target lacks PREEMPT AND ABORT",
    "bring the other node back; a target with PREEMPT AND ABORT makes the wait unnecessary",
  ],
  "storage.claim-alone": [
    "this node is continuing alone, and did not need to lock any node out of the disk",
    "the other node is down, and was not registered on the disk",
    "bring the other node back",
  ],
  "storage.early-vote": [
    "this node records with the witness that the other copy is old, so that writes can go on",
    "the other node has stopped replicating and is silent: it is down, cut off or overloaded",
    "nothing, if the other node returns: its copy then catches up",
  ],
  "storage.claim-lost": [
    "this node failed to win the witness vote; without a quorum, it stops its resources",
    "the other node was faster, or the disk is not responding",
    "repair the network between the two nodes, or the path to the disk",
  ],
  "storage.registration-lost": [
    "this node can no longer write to the disk; if necessary, it kills all its resources, " +
    "because another node may now be running them",
    "the other node won the tie-break after a network partition, or another host or an " +
    "administrator removed the registration",
    "repair the network between the nodes; pentad storage reservations show lists the " +
    "registered hosts",
  ],
  "storage.forgotten": [
    "the storage lost all registrations; no other node has won a tie-break, so this node " +
    "registers again",
    "the target was restarted without APTPL, or the reservations were cleared",
    "enable persistent reservations (APTPL) on the target, so that they survive a restart",
  ],
  "storage.unfence-waits": [
    "this node is not registered on the disk yet, because another node might be running the " +
    "same resources as this node",
    "the registration was lost while resources were running",
    "wait: this node will register once the other nodes hear from it, or once nothing is " +
    "running here",
  ],
  "storage.witness-out": [
    "no node takes over for now, and each keeps its own resources if the other fails",
    "the witness is off, or one node cannot reach it",
    "start the witness, or repair the connection to it; takeovers resume automatically",
  ],
  "storage.witness-in": [
    "the witness is back, so one node can continue without the other again",
    "both nodes reach the witness again",
    NORMAL,
  ],
  "storage.witness-released": [
    "the node that continued alone no longer needs the third vote",
    "the other node is back, and has caught up",
    NORMAL,
  ],
  "storage.tested": [
    "the disk refuses hosts that are not registered, so pentad can use it to prove that a " +
    "node can no longer write",
    "the disk is tested at startup and once a day",
    NORMAL,
  ],
  "storage.tested-short": [
    "the disk may be unable to keep a removed node from writing; pentad does not rely on it for that",
    "the target lacks a feature, or no other node was registered when it was tested",
    "run pentad storage check for a step-by-step test of a disk that is not in use",
  ],
  "storage.no-abort": [
    "a removed node's last writes may still arrive, so a takeover that relies on the disk " +
    "takes longer",
    "the target does not support PREEMPT AND ABORT, or did not respond in time",
    "no action is needed; a target that supports PREEMPT AND ABORT makes takeovers faster",
  ],
  "storage.fenced": [
    "the disk refuses all writes from that node, so resources with recover_on=storage may " +
    "start elsewhere",
    "the node was silent, and another node removed its registration",
    "bring the node back; it then registers on the disk again automatically",
  ],
  "storage.pill-left": [
    "if the silent node is alive and still reading the disk, it will find a message there " +
    "telling it to stop its resources",
    "a node was silent, and the other nodes decided to take over its resources",
    "bring the node back, or repair its network",
  ],
  "storage.pill-read": [
    "the other nodes had given up on this node, so it killed all its resources",
    "this node's heartbeats did not reach the other nodes, although it could still reach the disk",
    "check this node's network; it can run resources again once the other nodes hear from it",
  ],
  "storage.degraded": [
    "a disk or the witness is missing; resources keep running, but there is less protection",
    "a disk is not responding, or this node is not registered on it",
    "run pentad storage show for details",
  ],
  "storage.failed": [
    "this node cannot use any of its disks",
    "the storage is off, or the paths to it are broken",
    "run pentad storage show to see why, then check the storage network",
  ],
  "storage.foreign-disk": [
    "pentad formats only empty disks, so that it never destroys data; the disk is unchanged",
    "the disk has a file system, a partition table or another program's label",
  ],
  "storage.wrong-cluster": [
    "the label on the disk names another cluster; the disk is unchanged",
    "the storage presents another cluster's disk to this host, or the disk was used before",
  ],
  "storage.unusable": [
    "the disk could not be opened, read or written",
    "a mistyped path, a missing disk, or one that is too small",
  ],
  "storage.witness-unfit": [
    "a witness must be reachable from every voter and able to lock out the loser of a tie-break; " +
    "this one was not accepted, and nothing was changed",
    "one of the nodes cannot reach the witness, or the disk does not support fencing",
  ],
  "storage.needs-consent": [
    "the command would let other hosts write to the disk, or would prevent them from " +
    "writing; nothing was changed",
    "other hosts are registered on the disk",
  ],
  "storage.in-use": [
    "the test would disturb the nodes that use this disk",
    "the disk belongs to a running cluster",
  ],
  "storage.conflict": [
    "another host holds the reservation, or this host is not registered; nothing was changed",
    "another cluster or program uses the disk, or this node's registration was removed from it",
  ],
  "storage.unsupported": [
    "the storage does not support this command",
    "a storage target with limited features, or a RAID controller that hides the reservations",
  ],
  "storage.hung": [
    "the disk received the command but has not responded; the command may still take effect",
    "a broken path, or a storage system that is busy or restarting",
  ],
  "witness.bad-ticket": [
    "the ticket is incomplete or damaged; nothing was changed",
    "the ticket was not copied completely",
  ],
  "witness.used-ticket": [
    "each ticket can be used only once, by one cluster",
    "the ticket has already been used, or has expired",
  ],
  "witness.unreachable": [
    "no connection to the witness could be established",
    "the witness server is not running, a firewall blocks it, or the address is wrong",
  ],
  "witness.on-member": [
    "a witness on a cluster member would be useless, because it would fail along with that member",
    "the command was run on a cluster node",
  ],
  "witness.no-server": [
    "other clusters cannot currently use this host as their witness",
    "the witness server's port or directory cannot be used",
  ],
  "witness.no-such-volume": [
    "this witness has no volume with that name",
    "a mistyped name, or the volume was removed",
  ],
};

/** Explanations for the `node.*` codes. @module */
import type { Explanations } from "./explanation.ts";

export const NODE: Explanations = {
  "node.proxmox-client": [
    "that program gets an error, and others are not affected; at most one such event a minute is recorded",
    "a user other than root or www-data ran qm or pct, or a program opens connections without closing them",
    "run the command as root; ss -xp | grep pve2 lists the open connections",
  ],
  "node.proxmox-ipc": [
    "qm, pct and the web interface cannot read pentad's configuration here; running guests go on",
    "pmxcfs has been started again, or this node is still receiving the configuration from the others",
    "run pentad check; ss -xlp | grep pve2 names the process that holds the socket",
  ],
  "node.clock": [
    "pentad's decisions do not depend on the clocks, but times in events and logs do not match",
    "NTP is off on one of the hosts, or cannot reach its server",
    "enable NTP on both hosts with timedatectl set-ntp true",
  ],
  "node.died": [
    "the host or the daemon went down without warning; the other nodes take over its resources",
    "a power cut, a reset by the watchdog, a kernel crash, or a killed daemon; see the event " +
    "for details",
    "read the event, then run journalctl -b -1 -e",
  ],
  "node.ended": [
    "the daemon encountered a fatal error; systemd restarts it",
    "usually a problem with the disk that holds the state directory; see the event for details",
    "check the log with journalctl -u pentad -e",
  ],
  "node.disk-hung": [
    "the node cannot store changes; it keeps its resources, unless one of them fails and " +
    "only the node's withdrawal lets the other node take over",
    "a file system that was frozen for a snapshot, a storage failover, or a failing disk",
  ],
  "node.keeper": [
    "the keeper is a companion process that kills the resources when the lease expires if " +
    "the daemon cannot do so",
    "the daemon crashed or hung, or the host was overloaded or paused",
    "run pentad explain reboot to see what happened just before",
  ],
  "node.low-disk": [
    "a node whose disk is full stops its resources, so free up space before that happens",
    "logs, images or backups on the same file system, or a very small file system",
    "run df -h on the state directory (pentad status on that node names it), then remove unneeded files",
  ],
  "node.power": [
    "a few seconds after restarting, a node that went down unexpectedly reports whether its " +
    "host lost power",
    "a power cut, a reset, a button press, overheating, or a hardware watchdog; see the " +
    "event for details",
    "read the event; after a reset without a power cut, look for the crash with journalctl " +
    "-b -1 -e",
  ],
  "node.stalled": [
    "the daemon was briefly stalled; if a stall lasts as long as the lease, all resources " +
    "are killed",
    "an overloaded host, a slow disk, or a virtual machine that was paused for a snapshot",
    "free up CPU and memory on the host; if the profile is fast or quiet, use standard",
  ],
  "node.stopped": [
    "this node's daemon was stopped cleanly and is not running",
    "an administrator stopped the daemon, or the host is shutting down",
  ],
  "node.offline": [
    "with --data, pentad only reads files, and there is no daemon to carry out the command",
    "a command that changes something or queries the live state",
  ],
  "node.bad-data": ["there is no node data at that path", "a mistyped path"],
  "node.already-running": [
    "two daemons would destroy each other's database",
    "the service is already running, and pentad daemon was also started manually",
  ],
  "node.starting": [
    "the daemon is opening its database and looking for the other nodes, which takes a few seconds",
    "the daemon has only just been started",
  ],
  "node.unreachable": [
    "no daemon is responding on this host; this node's resources may be down",
    "the service is stopped or keeps failing, or it uses a different socket",
  ],
  "node.denied": [
    "only root and the group that owns the daemon's socket may control the cluster",
    "the command was run as another user",
  ],
  "node.strange-answer": [
    "another program, or another version of pentad, is listening at that address",
    "an upgrade in progress, or the wrong port",
  ],
  "node.state-damaged": [
    "the files that record this node's cluster membership cannot be read",
    "a failing disk, or a manual edit",
  ],
  "node.open-directory": [
    "anyone who can write to that directory could take over the cluster, so pentad does not use it",
    "wrong permissions after a copy or a restore",
  ],
  "node.other-machine": [
    "the daemon refuses to start, because the original host may still be running as the same node",
    "a cloned disk or virtual machine, or a new motherboard",
  ],
  "node.twin": [
    "the other nodes cannot tell which of the two hosts is the real node, so they assign it " +
    "no resources",
    "a virtual machine or a disk was copied, and both copies were started",
  ],
  "node.rewound": [
    "the host has lost its most recent state, so the daemon kills all resources and restarts",
    "a virtual machine was reverted to a memory snapshot",
  ],
  "node.database-lost": [
    "this node had the only copy of the data, so it cannot be restored from another node",
    "a failed disk, or a removed file, in a single-node cluster",
  ],
  "node.database-newer": [
    "an older version could misread the data, so it refuses to start; nothing was changed",
    "pentad was downgraded",
  ],
  "node.database-failed": [
    "the node cannot store the cluster's decisions, so it stops its resources and shuts down",
    "a failing disk or file system",
  ],
  "node.disk-full": [
    "the node cannot store the cluster's decisions; it stops its resources for a takeover, " +
    "but in a pair only if the other node is ready",
    "logs, images or backups on the file system of the state directory, or too many small files",
  ],
  "node.disk-read-only": [
    "the node cannot store the cluster's decisions; it stops its resources for a takeover, " +
    "but in a pair only if the other node is ready",
    "Linux makes a file system read-only after a disk error",
  ],
  "node.unsupported-host": [
    "this host's platform is not supported",
    "a 32-bit system, or an unsupported libc",
  ],
  "node.timeout": [
    "the command was accepted but did not finish within the time limit",
    "a busy cluster, or one without a leader",
  ],
  "node.not-ok-to-stop": [
    "without that node, the cluster would lose its quorum, or resources would have no place to run; " +
    "nothing was stopped",
    "another node is already down, or the rules do not allow the resources to run on any " +
    "other node",
  ],
};

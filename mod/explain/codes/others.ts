/**
 * Explanations for the codes from the CLI, the API, and all other parts that do not belong to a
 * stream.
 *
 * @module
 */
import type { Explanations } from "./explanation.ts";

export const OTHERS: Explanations = {
  "api.bad-request": [
    "the request body or parameters are invalid; nothing was changed",
    "a missing or mistyped field, or invalid JSON",
  ],
  "api.unauthorized": [
    "over TCP, the API responds only to requests that carry a valid token",
    "a missing, mistyped or replaced token",
  ],
  "api.read-only": [
    "the token that was sent grants read-only access",
    "a script that makes changes is using the monitoring token",
  ],
  "api.no-such-route": [
    "the API has no endpoint at that path",
    "a mistyped path, or a different version of pentad",
  ],
  "api.method-not-allowed": [
    "the path exists, but does not support this HTTP method",
    "GET instead of POST, for example",
  ],
  "api.not-acceptable": [
    "the client requested a format that is not available for this response",
    "an Accept header that is too strict",
  ],
  "api.slow-request": [
    "the client sent less data than it announced, and the connection was closed",
    "a slow or interrupted connection",
  ],
  "api.cannot-listen": [
    "the daemon is running, but its API is not reachable at that address",
    "another program is using the port, or the address does not exist on this host",
  ],
  "api.too-large": [
    "the request body was not read, and nothing was changed",
    "a file that is too large",
  ],
  "api.precondition-required": [
    "without If-Match, you could overwrite a change that you have never seen; nothing was written",
    "a client that writes without reading first",
  ],
  "api.busy": [
    "the API limits how many requests it serves at once, so that heartbeats are never late",
    "a script that polls too often, or many clients at once",
  ],
  "api.socket-only": [
    "operations that could expose or destroy the cluster are restricted to root on the node itself",
    "a client on another host",
  ],
  "cli.usage": ["nothing was done", "a mistyped or missing command, option or value"],
  "cli.no-counterpart": [
    "nothing was changed; pentad supports most ha-manager and pvecm commands, but not this one",
    "pentad handles this differently, or does not need it",
  ],
  "cli.output": [
    "the command may have worked, but its output is incomplete",
    "a full disk, or a pipe that was closed",
  ],
  "replay.unreadable": ["the file is not a recording, or is damaged", "the wrong file"],
  "replay.differs": [
    "this version makes different decisions from the one that created the recording",
    "a different version of pentad, or else a bug",
  ],
  "settings.invalid": [
    "the daemon does not start with settings that it does not understand",
    "a mistyped key or value, or a missing comma",
  ],
  "settings.unreadable": [
    "pentad cannot read its settings, so it does not know this host's name and addresses",
    "the file is missing, or only root may read it",
  ],
  "install.no-file": [
    "only the executable can install itself; nothing was changed",
    "the command was run from the source code",
  ],
  "install.in-the-way": [
    "pentad never overwrites files that it did not create; nothing was changed",
    "another program has a file or service with the same name",
  ],
  "install.not-root": ["nothing was changed", "the command was run as a normal user"],
  "install.no-packages": [
    "without its packages, the source code could not run once installed",
    "a copy of the source code without its packages",
  ],
  "install.disk-full": ["nothing was changed", "logs or old files on the system disk"],
  "install.read-only": [
    "no further changes were made",
    "Linux makes a file system read-only after a disk error; some systems always mount /usr " +
    "read-only",
  ],
  "install.unknown-host": [
    "the other nodes need a name and an address for this host",
    "no host name is set, or no interface has an address",
  ],
  "install.format": [
    "the versions are too far apart to read each other's data",
    "an intermediate version was skipped, or the new one is older",
  ],
  "install.lacks-feature": [
    "the older version would ignore or misread something that the cluster depends on",
    "the cluster began to use a feature after the upgrade",
  ],
  "install.unhealthy": [
    "the upgrade was rolled back automatically",
    "settings or data that the new version does not accept",
  ],
  "install.not-started": [
    "the service exists but is not running",
    "incorrect settings, a port that is in use, or a missing library",
  ],
  "install.not-restarted": [
    "the new version is installed, but the daemon still runs the old one; a restart while HA is " +
    "armed could reset this host",
    "the cluster lost its quorum, or a node did not stop its watchdog in time",
  ],
  "install.not-all": [
    "some nodes have the new version and the others still have the old one; the two versions " +
    "work together",
    "the next node cannot be stopped safely now, or is not responding",
  ],
  "install.no-login": [
    "no node was upgraded, because root on this node cannot log in to one of the others",
    "nodes that joined with a ticket do not know each other's SSH keys",
  ],
  "install.packaged": [
    "pentad was installed from a package, and changing it directly would conflict with the " +
    "package manager",
    "pentad was installed with apt, dnf or npm",
  ],
  "proxmox.version": [
    "pentad answers Proxmox VE's internal interfaces, which may change with each major version",
    "Proxmox VE is newer or older than the versions that this pentad knows, or is not installed",
  ],
  "proxmox.hand-over": [
    "a step stopped before it could endanger the guests; the steps before it remain done",
    "a service of Proxmox VE did not stop or start, or the host has a set-up of its own",
  ],
  "proxmox.no-watchdog": [
    "without a watchdog, silence does not prove that a node is dead, so its guests stay down",
    "the kernel has no softdog module, or the settings forbid a watchdog",
  ],
  "proxmox.half-joined": [
    "the host's /etc/pve is empty and read-only, and root cannot log in there with an SSH key",
    "an earlier version of pentad let Proxmox VE accept the join, but no member runs corosync",
  ],
  "proxmox.host-changed": [
    "Proxmox VE's own services could act on the guests, this host lacks a part that they need, " +
    "or code that pentad relies on has changed",
    "an update of Proxmox VE, or a change to its units or to sshd",
    "follow the warning; pentad install repairs units and sshd without stopping a guest",
  ],
  "proxmox.not-under-ha": [
    "if their host fails, these guests stay down until it is back",
    "they were never added to HA, or have the state ignored",
    "add those that matter with ha-manager add, or in the web interface",
  ],
  "proxmox.needed": [
    "on this host, only pentad provides /etc/pve; without it, qm, pct and the web interface fail",
    "pentad adopt /etc/pve has replaced corosync and pmxcfs here",
  ],
  "install.no-previous": [
    "there is no version to roll back to; only the version before the last upgrade is kept",
    "pentad was never upgraded on this host, or has already been rolled back",
  ],
  "install.still-member": [
    "the cluster would wait for this node forever; nothing was removed",
    "the host has not left its cluster",
  ],
  "notify.bad-target": [
    "the target gets no messages, or a change to it was not saved",
    "a mistyped address, or a missing option",
  ],
  "notify.no-such-target": [
    "no target has that name",
    "a mistyped name, or the target was removed",
  ],
  "notify.not-sent": [
    "failure notifications would not reach this target",
    "a wrong password or address, a firewall, or a mail server that is down",
  ],
  "demo.failed": [
    "one of the demo's checks failed, or the demo could not continue; see the output for " +
    "details; nothing was left behind",
    "a host that is so busy that heartbeats are late",
  ],
  "bug": [
    "pentad reached a state that should be impossible, and stopped rather than guess",
    "an error in pentad, not in your configuration",
  ],
};

/** Explanations for the `ha.*` codes of events and warnings. @module */
import { type Explanations, NORMAL } from "./explanation.ts";

const LOG =
  "run pentad ha log RESOURCE to see what failed, then fix it on the node or with pentad ha set";
const RETURN = "bring that node back, or run pentad explain NODE to find out why it failed";

export const HA: Explanations = {
  "ha.elected-dc": [
    "one node, the manager, decides where each resource runs; a new manager has taken over",
    "the cluster was started, or the previous manager is down or stopping",
    NORMAL,
  ],
  "ha.lost-dc": [
    "no node is managing resources right now; running resources keep running",
    "the manager is down or cut off",
    "wait a few seconds; if the problem persists, the cluster has no quorum (see pentad status)",
  ],
  "ha.guard-held": [
    "most nodes have heard from this node recently, so it may run resources",
    "the network between the nodes is working",
    NORMAL,
  ],
  "ha.guard-half": [
    "nodes holding half of the votes can hear this node, so it keeps its resources; the rest " +
    "do not have enough votes to take over",
    "a network partition has split the cluster into two halves",
    "repair the network, or add a third vote, so that one half can take over",
  ],
  "ha.guard-sole-owner": [
    "this node has no quorum, but keeps its resources, because no other node may start them",
    "the other node and the witness were lost one after the other",
    "bring either of them back; until then, /etc/pve is read-only, and nothing starts after a reboot",
  ],
  "ha.server-differs": [
    "the server runs and is protected, but without what the note names",
    "pentad protect was told to accept a difference, or its plan has named something that no " +
    "container can have",
    "pentad status NAME lists the differences; check that no service or job depends on them",
  ],
  "ha.features-limited": [
    "the note names each feature that does not work now; what waits goes on by itself afterwards, " +
    "but a refused command must be given again",
    "a node or the witness is missing, HA is disarmed, or a service is moving",
    "remove the cause that the note begins with",
  ],
  "ha.sole-owner": [
    "the cluster has recorded that nothing is taken over from this node, so a further loss does not " +
    "stop its resources",
    "the other node of the pair is down, or a node cannot reach the witness",
    "bring back what is missing; takeovers then become possible again by themselves",
  ],
  "ha.sole-owner-ended": [
    "the node has given up its right to keep its resources without a quorum",
    "the other node and the witness are back, or the node has no resources left",
    NORMAL,
  ],
  "ha.fence-sole-owner": [
    "the node's silence does not prove that it is dead, because a sole owner needs no quorum",
    "the node failed or was cut off while the witness was away",
    "bring the node back; or switch it off, and run pentad node confirm-dead NODE",
  ],
  "ha.guard-lapsed": [
    "this node killed or paused its resources when its lease expired, because other nodes may " +
    "start them elsewhere",
    "this node lost its network connection, the other nodes were down, or the host was stalled",
    "check this node's links and load with pentad heartbeat show and pentad explain",
  ],
  "ha.guard-low": [
    "this node has been out of contact with the majority for most of its lease; if the lease " +
    "expires, its resources will be killed",
    "lost heartbeats, an overloaded host, or a slow disk",
    "check this node's links and load with pentad heartbeat show and pentad events",
  ],
  "ha.guard-storage-lost": [
    "another node may now be running this node's resources, so they were killed or paused here",
    "this node lost the tie-break, or its registration was removed",
    "see pentad explain storage.registration-lost",
  ],
  "ha.paused": [
    "services on replicated data are frozen and have no address, but keep their memory",
    "this node's lease ended, and it cannot tell whether the other node has taken over",
    "repair the network; the services then resume or end by themselves",
  ],
  "ha.resumed": [
    "paused services run again, with their memory and their connections",
    "this node has a new lease, and nobody took them over in the meantime",
    "find out why the lease ended with pentad explain",
  ],
  "ha.resume-failed": [
    "paused services stay paused, and this node tries again with its next lease",
    "the lease ended again, or the keeper was busy",
    "if this repeats, check this node's links and load with pentad heartbeat show",
  ],
  "ha.pause-ended": [
    "paused services were killed, and start again wherever the manager places them",
    "another node took over or was free to, this node shut down, or something thawed them",
    "see where they run with pentad status",
  ],
  "ha.guard-stuck": [
    "a killed resource has not exited, so nothing can be started yet",
    "a process that is blocked on an unresponsive disk, or a command that starts other processes",
    "kill the processes that pentad status lists, or reboot the host; for exec resources, " +
    "add a --cleanup command",
  ],
  "ha.unconfirmed-restart": [
    "this node waits before it starts resources, because it cannot rule out that it is a clone",
    "its daemon started while the other node was down or unreachable",
    "nothing: the resources start after the wait, or as soon as the other node is back",
  ],
  "ha.restart-announced": [
    "this node's resources keep running until its next daemon adopts them, and the other nodes " +
    "wait that much longer before they take them over",
    "an upgrade, or systemctl restart pentad",
    NORMAL,
  ],
  "ha.restart-unannounced": [
    "the other nodes do not know of this restart, so a slow start of the next daemon counts as a " +
    "crash: the resources are killed, and the watchdog may reset the host",
    "the cluster has no quorum, or the manager has not been upgraded yet",
    "run pentad check upgrade before the next restart",
  ],
  "ha.restart-overdue": [
    "a node's daemon announced a restart, and no daemon followed, so its resources are taken over",
    "the new version does not start, or the host failed during the restart",
    "run journalctl -u pentad on that node, and pentad rollback if the new version is at fault",
  ],
  "ha.guard-suspended": [
    "this node's resources will not be killed if it loses contact, and will not be moved if " +
    "it fails",
    "HA was disarmed",
    "when you have finished, run pentad ha arm",
  ],
  "ha.placed": [
    "the resource starts on the node with the highest score: 100 minus deductions for load, " +
    "memory usage and the other resources on the node",
    "the resource is new, or had to leave its node",
    "nothing; to prefer a node, add a rule (see pentad help ha rules add)",
  ],
  "ha.squeezed": [
    "the resource starts on a node that has too little memory for it, because no node has enough",
    "nodes are missing, or the resources together need more memory than is available",
    "bring missing nodes back, add memory, or stop other resources; if the resource needs less " +
    "than declared, correct its size with pentad ha set ID --memory SIZE",
  ],
  "ha.power-low": [
    "all resources stop cleanly, and start again once a node has mains power or has restarted",
    "a power cut that outlasts the batteries of all nodes",
    "nothing; if the power is back but a node is still shown as on battery, run pentad ups " +
    "ONLINE there",
  ],
  "ha.rebalanced": [
    "the resource moves from a busy node to an idle one; both end up with less load than the " +
    "busy node had",
    "the crs option in datacenter.cfg enables balancing, and one node has been much busier than " +
    "another for a long time",
    "nothing; to keep a resource where it is, run pentad ha set ID --auto-rebalance 0",
  ],
  "ha.sent": [
    "the resource runs on the node that you requested",
    "pentad ha relocate or migrate",
    NORMAL,
  ],
  "ha.returned": [
    "the resource starts on the node where it last ran",
    "the resource was stopped and is being started again",
    NORMAL,
  ],
  "ha.barred": [
    "the resource stays on this node because it has failed on its preferred node",
    "a rule prefers a node on which the resource fails to start",
    "fix the problem on that node, then run pentad ha relocate RESOURCE NODE",
  ],
  "ha.owned": [
    "a virtual machine starts on the node whose directory contains its definition",
    "it was started",
    NORMAL,
  ],
  "ha.owner-asked": [
    "before a virtual machine moves, its node must confirm that the machine is not running there",
    "a rule or node maintenance requires the virtual machine to move",
    "nothing; if it takes too long, check whether that node is online",
  ],
  "ha.given": [
    "the definition of a stopped virtual machine now belongs to another node",
    "a rule or node maintenance requires the virtual machine to move",
    NORMAL,
  ],
  "ha.recovered-stopped": [
    "the definition of a stopped guest has moved to a host on which it can be started",
    "its host has died, is cut off, or was shut down",
    NORMAL,
  ],
  "ha.no-node": [
    "the resource has to wait, because every node is ruled out",
    "nodes that are down or in maintenance, strict rules, or failures on all nodes",
    "the event gives the reason for each node; bring one back, or change the rule",
  ],
  "ha.requested": [
    "pentad starts or stops the resource to bring it to the requested state",
    "pentad ha start or stop, or a change to ha/resources.cfg",
    NORMAL,
  ],
  "ha.file-fault": [
    "a line in a configuration file is being ignored; its last valid version remains in effect",
    "a typo in ha/resources.cfg or ha/rules.cfg",
    "correct that line",
  ],
  "ha.misnamed-file": [
    "the contents of the file have no effect, because no program reads a file with that name",
    "a typo in the file name, or the wrong directory",
    "move its contents into the file named in the message, then remove it",
  ],
  "ha.files-sound": [
    "the configuration files no longer contain errors",
    "they were corrected",
    NORMAL,
  ],
  "ha.started": ["the resource is running", "it was started, moved or restarted", NORMAL],
  "ha.stopped": ["the resource is no longer running there", "it was stopped or moved", NORMAL],
  "ha.start-failed": [
    "the resource did not start; pentad retries on the same node, then on other nodes",
    "a mistyped command, a missing file, or a port or address that is in use",
    LOG,
  ],
  "ha.stop-failed": [
    "the resource may still be running, so it cannot start anywhere else",
    "a service that hangs, or a stop command that fails",
    "stop the resource manually on that node; pentad ha log RESOURCE shows the command's output",
  ],
  "ha.stop-forced": [
    "the server has stopped, but what was killed may have lost data that it had not saved yet",
    "a unit needs longer than its TimeoutStopSec= or the server's stop_timeout allows, or it hangs",
    "check that unit's data; in pentad ha shell, journalctl -b -1 shows the shutdown",
  ],
  "ha.stop-fenced": [
    "the only safe way to stop the resource was to kill everything on that node",
    "a service that hangs while stopping",
    "run pentad ha log RESOURCE to find out why the service hangs, or give it more time to stop",
  ],
  "ha.log-flood": [
    "pentad dropped all but the end of the output, so that the run directory does not stay full",
    "a service that repeats an error in a loop, or debug logging",
    "read the end with pentad ha show RESOURCE; send the service's output to a file or the journal",
  ],
  "ha.monitor-failed": [
    "the resource exited unexpectedly or failed its check; it will be restarted",
    "a crash, too little memory, or an error in the service",
    LOG,
  ],
  "ha.check-failed": [
    "the resource failed a check, but has not yet failed enough checks to trigger a restart",
    "a busy service or host, or an early sign of a failure",
    "nothing yet; if it happens often, raise --failure-threshold, or find out why the service is slow",
  ],
  "ha.check-needs-dependents": [
    "the resources that start after it no longer wait for its first check",
    "a check that names the address of one of them, or a start that has used up its time",
    "nothing if the check then passes; otherwise run pentad ha logs RESOURCE",
  ],
  "ha.restarted": [
    "the resource failed and is being restarted on the same node before any attempt to move it",
    "a crash, or a failed check",
    LOG,
  ],
  "ha.shut-down": [
    "a guest that should run has ended in an orderly way, which does not count as a failure",
    "a shutdown from inside the guest, a reboot, the rollback of a snapshot, or a container's crash",
    "to keep the guest off, run pentad ha stop ID",
  ],
  "ha.restarted-early": [
    "a start after a takeover has failed, and is repeated until the silent node is back or dead",
    "its network gate has silenced the old instance, but that may still hold the replicated disk",
    RETURN,
  ],
  "ha.no-gate": [
    "a server or a guest on replicated disks waits for its host's watchdog before it is taken over",
    "it has no network gate, which would silence it as soon as its host's lease has ended",
    "run pentad ha set ID --network-gate 1; --network-gate 0 keeps the wait, and ends this note",
  ],
  "ha.gate-unused": [
    "a server or a guest is to have a network gate, but a takeover still waits for the watchdog",
    "it has a way out that the gate does not close, or its host or another member cannot have gates",
    "remove the cause that pentad status names, or run pentad ha set ID --network-gate 0",
  ],
  "ha.restarted-alone": [
    "the resource failed and is being restarted here, because there is no quorum to move it",
    "a crash or a failed check, while other nodes are missing",
    "bring the missing nodes back",
  ],
  "ha.crash-loop": [
    "restarts on that node do not help, so the resource moves to another one",
    "too little memory, a full disk, failing hardware, or an error in the service",
    LOG,
  ],
  "ha.hook": [
    "pentad runs a command of the resource's definition in the background",
    "the resource has started or gone down, and has the property on_start or on_stop",
    NORMAL,
  ],
  "ha.hook-failed": [
    "the resource is not affected, and the command is not repeated",
    "a missing program, an error in the script, or a run of more than 60 s",
    "read the command's output in /run/pentad/logs/RESOURCE.hook on that node",
  ],
  "ha.outdated": [
    "the resource keeps running with its old definition; the new one takes effect the next " +
    "time it starts",
    "the resource's command, address, agent or unit was changed while it was running",
    "when an interruption is acceptable, run pentad ha restart RESOURCE",
  ],
  "ha.look-failed": [
    "the resource will not start until every node has confirmed that it is not already running it",
    "the agent or systemd is not responding on that node",
    "check the service on that node; pentad ha show RESOURCE shows the error",
  ],
  "ha.adopted": [
    "pentad did not start the resource a second time, but is monitoring the running instance",
    "the resource had been started manually or at boot",
    "prevent it from starting automatically with systemctl disable UNIT",
  ],
  "ha.node-fail": [
    "a silent node may still be running its resources, so they are not started elsewhere " +
    "until it is proven dead",
    "the node is down, or cut off",
    "check the remaining time with pentad status; if the node is off, run pentad node " +
    "confirm-dead NODE",
  ],
  "ha.fence-wait": [
    "the node was silent for so long that nothing can still be running there, so its resources " +
    "may start elsewhere",
    "the node is down or cut off, and no fence device confirmed its death sooner",
    "bring the node back; to wait 20 s instead of 60 s, as protected services do by default, " +
    "run pentad heartbeat padding off; for " +
    "takeovers within seconds, add a fence device with pentad node fence-device add",
  ],
  "ha.fence-unarmed": [
    "the node's silence does not prove that it is dead, because no watchdog would have reset it",
    "the host has no watchdog, or another program is using it",
    "if the node is off, run pentad node confirm-dead NODE; later, give it a watchdog (see " +
    "pentad check)",
  ],
  "ha.fence-shot": [
    "fence devices are switching the silent node off",
    "the node is down or cut off",
    "nothing; if it takes too long, check the devices with pentad node fence-device show",
  ],
  "ha.fence-failed": [
    "the device cannot confirm that the node is off; the node can still be proven dead by " +
    "other, slower means",
    "the device has no power or network connection, or the password is wrong",
    "if the node is off, run pentad node confirm-dead NODE; then fix the device",
  ],
  "ha.fence-off": [
    "the node is powered off, so its resources may start elsewhere",
    "the node was silent, and its fence device has switched it off",
    RETURN,
  ],
  "ha.fence-on": [
    "the fence device restores power, so that the node can boot and rejoin the cluster",
    "a takeover that fenced the node by cutting its power",
    NORMAL,
  ],
  "ha.fence-found-off": [
    "the node was already powered off, so its resources could start elsewhere immediately",
    "the node was powered off manually, or the power failed",
    RETURN,
  ],
  "ha.fence-device": [
    "this device would be useless if the node failed, so fix it now",
    "the device has no power or network connection, or the password is wrong",
    "fix it with pentad node fence-device set DEVICE, then run pentad node fence-device test",
  ],
  "ha.fence-device-well": ["the fence device can be relied on again", "it was fixed", NORMAL],
  "ha.clean-stop": [
    "the node has stopped everything, so its resources may start elsewhere immediately",
    "the node was stopped or is rebooting",
    NORMAL,
  ],
  "ha.self-fenced": [
    "the node has killed its own resources, so they may start elsewhere immediately",
    "the node lost contact with the others, or lost its registration on the disk",
    "run pentad explain on that node to find out why",
  ],
  "ha.node-failed": [
    "the node has shut itself down and reported the reason",
    "usually a problem with the disk that holds its state directory",
    "fix the reported problem on that node",
  ],
  "ha.storage-proof": [
    "the node may still be alive, but cannot damage any data, so its resources may start elsewhere",
    "the node was silent, and another node locked it out of the shared disks",
    RETURN,
  ],
  "ha.address-expired": [
    "the node's lease is over, and so is the lifetime of its address, which may start elsewhere",
    "the node was silent, and its kernel removes an address whose lifetime is not renewed",
    RETURN,
  ],
  "ha.gate-closed": [
    "the node's lease is over, and a server or a guest behind a network gate may start elsewhere",
    "the node was silent, and its kernel drops the packets of such a resource from the end of the lease",
    RETURN,
  ],
  "ha.replication-proof": [
    "the node's lease is over, and a database or a replicated disk may continue with another copy",
    "the node was silent, and it confirms a write only once that copy has it too",
    RETURN,
  ],
  "ha.confirmed-dead": [
    "an administrator has confirmed that the node is off, so its resources may start elsewhere",
    "pentad node confirm-dead",
    "keep that host off until you know what happened to it",
  ],
  "ha.takeover": [
    "a resource starts on another node, because its previous node has been proven dead",
    "a node has failed; the event shows which proof was used and how long each phase took",
    "run pentad explain to find out why the node failed",
  ],
  "ha.migrated": [
    "the resource is moving; unless it is a virtual machine, it is stopped and then restarted on " +
    "the new node",
    "a failure, a rule, maintenance, or your own command; see the event for details",
    "nothing, unless the resource has failed (see pentad ha log RESOURCE)",
  ],
  "ha.handed-over": [
    "a virtual machine moved to another node without being stopped",
    "your own command, maintenance, or a rule",
    NORMAL,
  ],
  "ha.migration-failed": [
    "the virtual machine did not move, and keeps running where it is",
    "a local disk or device, too little memory on the target node, or a lost connection",
    "fix the reported problem and try again",
  ],
  "ha.migration-refused": [
    "the virtual machine keeps running where it is",
    "the other node is stopping, or lacks the program or disk that the virtual machine needs",
    "fix the reported problem and try again",
  ],
  "ha.transferring": [
    "Proxmox VE is migrating the stopped guest; copying local disks can take a long time",
    "your own command, maintenance, a rule, or a failed start",
    "follow the task in Proxmox VE's task list",
  ],
  "ha.uncovered": [
    "the guest waits for its silent host, because the end of a lease kills only guests that pentad knows",
    "the guest was ignored, hibernated or newly added when its host fell silent, or that host has an older version",
    "bring the host back; if it is off, run pentad node confirm-dead NODE",
  ],
  "ha.transfer-error": [
    "Proxmox VE's migration task reported an error; the guest belongs to the node with its definition",
    "a local device, a storage that the target lacks, a locked guest, or a lost SSH connection",
    "read the log of the task in Proxmox VE's task list, fix the problem, and try again",
  ],
  "ha.transfer-failed": [
    "the stopped guest did not move; it starts where it is, unless it failed there or a rule forbids it",
    "a storage that the target lacks, a locked guest, or a lost SSH connection",
    "read the log of the task in Proxmox VE's task list, fix the problem, and try again",
  ],
  "ha.rule-moved": [
    "a rule requires this resource to run on another node",
    "a rule was changed, or a node is back",
    "nothing; to review the rules, run pentad ha rules list",
  ],
  "ha.failback": [
    "the resource returns to the node that a rule prefers",
    "that node is back",
    "nothing; to prevent this, run pentad ha set RESOURCE --failback 0",
  ],
  "ha.check-failing": [
    "the node fails a health check; what requires the check moves to a node that passes, if any does",
    "a dead service, a lost uplink, or a mistake in the check",
    "see the results on all nodes with pentad ha check list",
  ],
  "ha.check-passing": ["the node can run resources again", "the cause has gone", "nothing"],
  "ha.check-flapping": [
    "no running resource moves to the node for a while, unless its own node fails for good",
    "a loose cable, an overloaded service, or a timeout that is too short",
    "find the cause in pentad events, or raise --fall or --timeout with pentad ha check set",
  ],
  "ha.evicted": [
    "the resource moves because its node fails a required check or has no carrier, unlike another",
    "a dead service or a lost uplink on that node",
    "repair that node; pentad ha check list shows what fails",
  ],
  "ha.outweighed": [
    "the resource moves because the weight of a check has changed the order of the nodes",
    "a check has begun to fail or to pass",
    "nothing; to prevent this, run pentad ha set RESOURCE --failback 0",
  ],
  "ha.drained": [
    "the resources are moving off a node so that you can work on it",
    "pentad node maintenance",
    "when you have finished, run pentad node maintenance NODE off",
  ],
  "ha.kept": [
    "the resource has nowhere else to go, so it keeps running despite maintenance mode",
    "a rule, or too few other nodes",
    "stop the resource manually before you switch that node off, or change the rule",
  ],
  "ha.parting": [
    "a node is shutting down cleanly, and is moving or stopping its resources first",
    "a shutdown, a reboot or an upgrade",
    NORMAL,
  ],
  "ha.reboot": ["the host is ready to reboot", "a reboot was requested", NORMAL],
  "ha.parted": [
    "the resource continues on another node while its usual node is off",
    "a shutdown or a reboot",
    NORMAL,
  ],
  "ha.home": [
    "the resource returns to the node where it ran before a shutdown or maintenance",
    "that node is back",
    NORMAL,
  ],
  "ha.frozen": [
    "the resource is not being moved; it is waiting for its node to return",
    "the node's daemon or host is restarting, and a short outage is better than a move",
    "start that node, or run pentad node confirm-dead NODE if it stays off; " +
    "shutdown_policy in datacenter.cfg decides whether resources move instead",
  ],
  "ha.thawed": ["the resource is running on its original node again", "that node is back", NORMAL],
  "ha.waits-for": [
    "a rule requires another resource to run first",
    "the other resource is starting or has failed",
    "if it takes too long, check the other resource with pentad ha list",
  ],
  "ha.perhaps-renamed": [
    "the new resource may be a removed resource under a new name; the two must not run at " +
    "the same time",
    "a resource was renamed in ha/resources.cfg",
    "wait until the old resource has stopped (see pentad ha list)",
  ],
  "ha.renamed": [
    "the new resource is a removed resource under a new name; the two must not run at the " +
    "same time",
    "a resource was renamed in ha/resources.cfg",
    "wait until the old resource has stopped (see pentad ha list)",
  ],
  "ha.needs": [
    "a strict rule stops this resource while another resource is down",
    "the other resource has stopped or failed",
    "get the other resource running (see pentad ha list)",
  ],
  "ha.too-few": [
    "a rule requires a number of other resources or instances to run first",
    "some of them are starting, have stopped or have failed, or there are too few nodes for them",
    "get more of them running (see pentad ha list), or lower --needs with pentad ha rules set",
  ],
  "ha.stops-after": [
    "a rule requires another resource to stop first",
    "both resources are being stopped or moved",
    "nothing; if it takes too long, check the other resource with pentad ha list",
  ],
  "ha.order-refused": [
    "the resource stays where it is",
    "a rule excludes the target node, or that node is down or in maintenance",
    "choose another node, or change the rule (see pentad ha rules list)",
  ],
  "ha.order-dropped": [
    "a pending command will not be carried out",
    "the resource or the node has changed in the meantime",
    "run the command again if it is still needed",
  ],
  "ha.disarmed": [
    "pentad is only monitoring: if a node or a service fails now, it stays down",
    "an administrator ran pentad ha disarm; if the warning is about one node, that node has " +
    "no watchdog",
    "run pentad ha arm; on a node without a watchdog, run pentad check",
  ],
  "ha.watchdog-unmeasured": [
    "if this host hangs and its hardware watchdog fails, its services may run on two nodes",
    'the settings contain "softdog": false, and no drill has seen the hardware reset this host in time',
    'remove "softdog": false and restart pentad, or drain the node and run pentad drill watchdog',
  ],
  "ha.disarmed-refused": [
    "the command had no effect",
    "HA is disarmed",
    "run pentad ha arm, then try again",
  ],
  "ha.disarm-refused": [
    "HA stays armed because a takeover is under way",
    "a node or a resource is currently changing state",
    "wait until pentad status shows no more changes, then try again",
  ],
  "ha.arming": [
    "pentad will respond to failures again as soon as every node has confirmed its lease",
    "an administrator ran pentad ha arm, or a node has just started",
    "if it takes too long, run pentad status to see which node has not confirmed",
  ],
  "ha.armed": [
    "pentad is responding to failures again",
    "an administrator ran pentad ha arm",
    NORMAL,
  ],
  "ha.fence-disarmed": [
    "the node's silence does not prove that it is dead, because its watchdog was released " +
    "while HA was disarmed",
    "the node failed while HA was disarmed",
    "if the node is off, run pentad node confirm-dead NODE",
  ],
  "ha.node-back": [
    "the node can run resources again",
    "the node was started, or its network is working again",
    NORMAL,
  ],
  "ha.gave-up": [
    "the resource has failed on every eligible node and is down; pentad keeps retrying",
    "a problem with the service itself, not with a node",
    `${LOG}; to retry now, run pentad ha start RESOURCE`,
  ],
  "ha.retried": [
    "pentad is retrying a resource that had failed on every node",
    "a node has become ready, the resource's definition was changed, or a pause is over",
    NORMAL,
  ],
  "ha.recovered": [
    "a resource that had failed many times is running; most of its retries were logged as routine",
    "the cause of its failures has gone",
    NORMAL,
  ],
  "ha.invalid": [
    "the resource would fail on every node, so pentad does not try to start it",
    "a missing program or unit, or a wrong parameter",
    "correct the resource's definition with pentad ha set RESOURCE",
  ],
  "ha.down": [
    "the resource will not be started while HA is disarmed",
    "the resource exited unexpectedly, or its node is down",
    "check that the resource is not running anywhere, then run pentad ha arm",
  ],
  "ha.error": [
    "the resource is down everywhere; pentad retries after pauses that grow from 5 s to 5 minutes",
    "a problem with the service itself, not with a node",
    `${LOG}; to retry now, run pentad ha start RESOURCE`,
  ],
  "ha.fence": [
    "the resource is down, or is running on an unreachable node",
    "the resource's node has failed or is cut off",
    "wait until the time shown by pentad status has elapsed; if the node is off, run pentad node " +
    "confirm-dead NODE",
  ],
  "ha.out": [
    "a removed node might still be running its resources",
    "pentad config force-single removed a node that may be alive",
    "switch that node off, then run pentad node confirm-dead NODE --yes",
  ],
  "ha.recovery": [
    "the resource is down, because its node has failed and no other node may run it",
    "strict rules, maintenance, or too few nodes",
    "bring a node back, or change the rule; pentad ha show RESOURCE shows the reason",
  ],
  "ha.restarts": [
    "the resource is temporarily down",
    "the resource crashed, or its check failed",
    LOG,
  ],
  "ha.stopping": [
    "the resource starts nowhere else until it has stopped, which may take up to 35 minutes",
    "a unit saves its data or hangs, and its TimeoutStopSec= allows that",
    "wait; to limit later stops, run pentad ha set RESOURCE --stop-timeout SECONDS",
  ],
  "ha.starting": [
    "the resources that start after it wait; it fails after start_timeout, or 120 s without one; " +
    "a whole server never fails for a closed port",
    "a slow start, such as the crash recovery of a database; or a check that can never pass",
    "wait; if it needs longer, run pentad ha set RESOURCE --start-timeout SECONDS",
  ],
  "ha.health-url": [
    "a load balancer sends no clients to this node",
    "another program that listens on the port",
    "free the port, or run pentad ha health-url on --port PORT",
  ],
  "ha.file-system": [
    "it turns read-only, and is checked before its next mount; the standby has the same damage",
    "a failing disk or memory; the kernel's log names the first error",
    "run the commands in the warning, then look into lost+found on that disk",
  ],
  "ha.provider": [
    "the service keeps running, but clients arrive only if the provider routes its address there",
    "an API that is down or limits the rate, or a token that has expired",
    "repair what the warning quotes; pentad keeps trying",
  ],
  "ha.late-check": [
    "each start and takeover takes start_timeout, or 120 s without one",
    "a monitor that asks through a later member of its group, such as the address by its name",
    "let the monitor ask at 127.0.0.1, or name the service's IP address in it",
  ],
  "ha.instance-failed": [
    "the resource runs on fewer nodes, and its followers cannot use this one",
    "the instance crashed, or its check failed, more often than max_restart allows",
    LOG,
  ],
  "ha.instance-unknown": [
    "nothing waits for this instance; its followers move once the node is proven dead",
    "the node has lost power or its network",
    "bring the node back",
  ],
  "ha.instances-run": [
    "the resource runs once on each of these nodes",
    "it has instances",
    "nothing",
  ],
  "ha.instance-stopped": [
    "the resource stops on this node; its other instances keep running",
    "maintenance, a shutdown, a rule, or a lower number of instances",
    "nothing",
  ],
  "ha.rule-stopped": [
    "the resource is down until a node meets the rule again",
    "what it follows has failed or was stopped, or what it avoids has come to its node",
    "see the other resource with pentad ha show RESOURCE",
  ],
  "ha.similar-names": [
    "both resources are running, and it is easy to apply a command to the wrong one",
    "a resource was added to ha/resources.cfg a second time, with different capitalization",
    "if one is a mistake, run pentad ha remove RESOURCE; otherwise rename it",
  ],
  "ha.cache-mode": [
    "with none or directsync, a page that the guest changes during a write can differ between " +
    "the copies; with unsafe, or with QEMU 10 without io_uring, a takeover can lose confirmed writes",
    "the drive's line sets that mode or aio; the drive was attached or moved while the guest " +
    "ran; or the kernel refuses io_uring. Direct I/O is safe only on a volume of the storage " +
    "pentad, if all hosts have 0.5.0",
    "follow the warning: the drive needs another mode, and the guest a new process",
  ],
  "ha.slow-drive": [
    "both copies are right, but the guest's writes take several times as long",
    "the guest was started by an older pentad, its line has a cached mode, or the kernel lacks " +
    "dm-crypt or its null cipher",
    "follow the note; most guests only need qm reboot",
  ],
  "ha.unused-volume": [
    "a takeover works, but each migration copies that volume, and fails after a takeover",
    "a drive was moved without deleting its source",
    "remove the unused disk in Proxmox VE, or replicate it too with pentad protect vm:ID",
  ],
  "ha.local-data": [
    "the container is running, but on another node it would start without its data, or not at all",
    "a named volume, a volume that its image declares, or a directory that only one node has",
    "keep the data in a directory on a replicated or shared disk; pentad status names the paths",
  ],
  "ha.proxmox-guest": [
    "the guest is running, but it stays down if its node fails",
    "its host runs Proxmox VE, which keeps the guest's definition where pentad cannot move it",
    "return it to Proxmox VE: run pentad ha remove RESOURCE, then /usr/sbin/ha-manager add RESOURCE",
  ],
  "ha.held": [
    "pentad neither restarts nor moves the service, and its directories stay mounted; a takeover " +
    "or a move would start it",
    "somebody has run systemctl stop, or a systemctl restart has failed",
    "correct its configuration if need be, and start it with systemctl or pentad ha restart",
  ],
  "ha.server-degraded": [
    "its other services keep running; pentad neither reboots nor moves it, which would not help",
    "a unit in it has failed or was killed at its last stop, a port has stayed closed, or an " +
    "address is missing or in use",
    "repair that in pentad ha shell; systemctl reset-failed there dismisses a unit's failure, and " +
    "pentad protect NAME --waive port:tcp/N a closed port",
  ],
  "ha.unanswering": [
    "some clients get no answer, but pentad does not restart the service for that",
    "it hangs or is overloaded, or one of its instances does not start",
    "see pentad ha logs; to have it restarted in such a case, see pentad ha check add",
  ],
  "ha.unchecked": [
    "the resource is running, but pentad may not notice if it stops working",
    "the resource's check program is missing on that node, or returns no result",
    "correct the resource's monitor with pentad ha set RESOURCE --monitor …",
  ],
  "ha.waits": [
    "the resource is down, although it should be running",
    "no quorum, no suitable node, or another resource that has to run first",
    "run pentad ha show RESOURCE to see what it is waiting for",
  ],
  "ha.degraded": [
    "a resource or node needs attention, or HA is disarmed",
    "a failure, or a change that is still in progress",
    "run pentad status for details",
  ],
  "ha.failed": [
    "this node cannot run resources",
    "this node's lease has expired, or a killed resource has not exited",
    "run pentad status to see the cause",
  ],
};

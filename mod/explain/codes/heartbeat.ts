/** Explains the codes `heartbeat.…`. @module */
import { type Explanations, NORMAL } from "./explanation.ts";

const CABLE = "check the cable, the switch port and the firewall; pentad heartbeat show lists " +
  "every link";

export const HEARTBEAT: Explanations = {
  "heartbeat.started": [
    "another node has begun to send heartbeats, so its daemon is running again",
    "its host or its daemon was started",
    NORMAL,
  ],
  "heartbeat.heard": [
    "this node receives the heartbeats of another one, and counts it as online",
    "the node was started, or the network between the two works again",
    "nothing, unless some of the links are missing: pentad heartbeat show names them",
  ],
  "heartbeat.silent": [
    "a node counts as DOWN, because its heartbeats are missing on every link; it may still be alive, " +
    "so its resources start elsewhere only after proof that they have ended there",
    "the host is off or was reset, its daemon has ended, or its network is cut",
    "start the node, or repair its network; pentad status says when its resources are taken over",
  ],
  "heartbeat.isolated": [
    "a node is alive, because it still writes to the witness or a shared disk, but the network " +
    "between it and this node is cut",
    "a switch, a cable or a firewall rule between the two nodes",
    CABLE,
  ],
  "heartbeat.heard-elsewhere": [
    "a node is alive, because another member hears it, but its heartbeats do not arrive here",
    "a broken cable or port between these two nodes, or a firewall rule on one of them",
    CABLE,
  ],
  "heartbeat.unheard": [
    "a node is alive, but cut off from most of the others; it has to end its resources, and the " +
    "others take them over",
    "the network of that node",
    "check the cables and the switch of that node",
  ],
  "heartbeat.rebooted": [
    "the daemon of a node has started again, with nothing that it knew about the others",
    "its host or its daemon was restarted",
    "nothing if you did that; otherwise, pentad explain reboot on that node says why",
  ],
  "heartbeat.rewound": [
    "the memory of this host was set back to an earlier state, so its daemon restarts and ends what " +
    "it runs: other nodes may have taken that over",
    "a virtual machine was restored from a snapshot of its memory, or was copied while it ran",
    "restore a node only from a snapshot without memory, and make sure that no copy of it is running",
  ],
  "heartbeat.twin": [
    "two hosts claim to be the same node; the others trust neither of them with resources",
    "a virtual machine or a disk was copied, and both copies were started",
    "switch off the copy, remove the state directory there, and let it join as a new node",
  ],
  "heartbeat.twin-gone": [
    "of two hosts that claimed to be the same node, only one is left",
    "the copy was switched off, or its daemon has ended",
    "nothing, if the right one is left",
  ],
  "heartbeat.link-up": [
    "one of the links to a node works again, in both directions",
    "a cable, a switch or a host is back",
    NORMAL,
  ],
  "heartbeat.link-down": [
    "nothing arrives from a node over one of its links; if another link works, the node stays online",
    "a cable, a network card or a switch, or the node itself is down",
    CABLE,
  ],
  "heartbeat.link-one-way": [
    "this node hears another one, which does not hear it: only one direction of that link works",
    "a firewall rule, a half-broken cable, or an address that the other node does not reach",
    "check the firewall on both nodes, and the addresses in the settings (pentad heartbeat show)",
  ],
  "heartbeat.lossy": [
    "a link loses so many heartbeats that it may soon count as down, although it still works",
    "a bad cable or port, an overloaded switch, or a wrong MTU",
    "check the cable, the switch and the MTU; ip -s link shows errors of the network card",
  ],
  "heartbeat.loss-ended": [
    "a link that lost heartbeats works properly again",
    "the cable, the switch or the load has changed",
    "nothing; if it happens again and again, replace the cable or the switch",
  ],
  "heartbeat.view": [
    "the nodes that hear each other have changed; with enough of their votes, the cluster has a " +
    "quorum, and can change its configuration and start resources",
    "a node or a link has failed, or is back",
    "nothing, if the votes suffice; otherwise bring the missing nodes back",
  ],
  "heartbeat.carrier": [
    "the network card has a connection to a switch again",
    "the cable was plugged in, or the switch is on again",
    NORMAL,
  ],
  "heartbeat.no-carrier": [
    "the network card of this host has no connection, so the fault is here and not on the other nodes",
    "an unplugged or broken cable, a switch without power, or an interface that was switched off",
    "check the cable and the switch port; ip link shows the state of the interface",
  ],
  "heartbeat.no-address": [
    "this node cannot use one of its links, because no interface of the host has that address",
    "the address was changed, is assigned late at boot, or is mistyped in the settings",
    'compare ip addr with "links" in the settings file',
  ],
  "heartbeat.narrow-path": [
    "long packets are lost on the way to a node, while short ones such as heartbeats arrive; so " +
    "SSH, storage and migrations hang there",
    "the two hosts use jumbo frames, and a switch between them does not",
    "set the same MTU on both hosts and on every switch between them",
  ],
  "heartbeat.no-spare": [
    "the cluster works, but stops as soon as one more node or the witness fails",
    "a node or the witness is missing already",
    "bring it back before you switch off anything else",
  ],
  "heartbeat.pair": [
    "if one node dies, the other one keeps running its own services, but takes nothing over",
    "two nodes have no majority without each other",
    "give the cluster a third vote: pentad storage witness set, or a third node",
  ],
  "heartbeat.unknown": [
    "nobody can say yet whether that node is alive",
    "this node has just started, or the other one has been off since before that",
    "wait a few seconds; if it stays like this, start the daemon of that node",
  ],
  "heartbeat.degraded": [
    "some nodes or links are missing, or packets arrive that this node has to refuse",
    "a failed link, or a host with a wrong key or clock",
    "pentad heartbeat show lists every link, and pentad events --stream heartbeat what happened",
  ],
  "heartbeat.failed": [
    "this node can send or receive no heartbeats at all",
    "its addresses are missing, or another program uses its port",
    "see pentad events --stream heartbeat, and compare the settings with ip addr",
  ],
  "heartbeat.bad-address": [
    "the address is mistyped, or this host cannot listen there",
    "a missing port, or another program that already uses it",
  ],
  "heartbeat.profile-refused": [
    "the cluster keeps its timeouts, because a node might not follow the change",
    "a node is away or has not been upgraded, or somebody armed HA in the middle of the change",
  ],
  "heartbeat.profile-unproven": [
    "the cluster keeps its timeouts, because the faster ones might take a living node for dead",
    "a busy or suspended host, lost packets, or work on the network in the last week",
  ],
};

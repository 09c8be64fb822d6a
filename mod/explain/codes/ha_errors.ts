/** Explanations for the `ha.*` error codes of commands that were refused. @module */
import type { Explanations } from "./explanation.ts";

export const HA_ERRORS: Explanations = {
  "ha.no-such-resource": [
    "nothing was changed",
    "the name is mistyped, or the resource was removed",
  ],
  "ha.exists": [
    "the existing resource was not changed",
    "the command was run twice, or the old resource is still stopping",
  ],
  "ha.bad-resource": [
    "the resource would not work as specified; nothing was changed",
    "a missing or mistyped option",
  ],
  "ha.cannot-run-container": [
    "the container would fail immediately on this node; nothing was changed",
    "a mistyped image, path or port, an unreachable registry, or a port that is already in use",
  ],
  "ha.bad-file": [
    "that line is ignored; its last valid version remains in effect",
    "a typo, or an option from another version",
  ],
  "ha.too-large": [
    "nothing was changed",
    "no node has the requested memory or number of cores; the size unit may be mistyped",
  ],
  "ha.no-such-rule": ["nothing was changed", "the name is mistyped, or the rule was removed"],
  "ha.rule-exists": ["the existing rule was not changed", "the command was run twice"],
  "ha.bad-group": [
    "the group was not changed",
    "a member that does not exist, or that is in another group",
  ],
  "ha.group-runs": [
    "the group was not removed: its rules are needed until its members have stopped in the " +
    "correct order",
    "a program tried to remove the group through the API without stopping it first",
  ],
  "ha.instances-unsupported": [
    "nothing was saved: as the manager, that node would run the resource once and ignore the rule",
    "an upgrade that has not reached every node yet",
  ],
  "ha.routing-unsupported": [
    "nothing was saved: clients would not find a service on that node",
    "an upgrade that has not reached every node yet",
  ],
  "ha.hooks-unsupported": [
    "nothing was saved: that node would start and stop the resource without running its hooks",
    "an upgrade that has not reached every node yet",
  ],
  "ha.bad-rule": ["the rule has no effect", "a missing option, or an unknown node or resource"],
  "ha.rule-conflict": [
    "with both rules in force, a resource would be unable to run on any node; nothing was changed",
    "one rule keeps resources together and another keeps them apart",
  ],
  "ha.bad-simulation": ["nothing was simulated", "a typo in the file"],
  "ha.cannot-move": [
    "the resource stays where it is",
    "the resource is not running, the target node is down or in maintenance, or a rule " +
    "forbids the move",
  ],
  "ha.not-settled": [
    "HA stays armed, so that nothing is left half done",
    "a resource is currently starting, stopping or moving",
  ],
  "ha.too-many": ["nothing was added", "a script that adds resources and never removes them"],
  "ha.not-reached": [
    "the command was accepted, but the resource did not reach the requested state",
    "the resource fails to start or stop, or no node may run it",
  ],
  "ha.not-dead": [
    "pentad refused the confirmation: declaring a live node dead could cause services to run twice",
    "the node is still sending heartbeats, or its name now belongs to another node",
  ],
  "ha.no-such-check": ["nothing was changed", "the name is mistyped, or the check was removed"],
  "ha.check-exists": ["the existing check was not changed", "the command was run twice"],
  "ha.bad-check": ["nothing was saved", "a missing option, or an unknown resource, group or node"],
  "ha.checks-unsupported": [
    "nothing was saved: that node would run no checks, and ignore them as the manager",
    "an upgrade that has not reached every node yet",
  ],
  "ha.no-such-fence-device": [
    "nothing was changed",
    "the name is mistyped, or the device was removed",
  ],
  "ha.fence-device-exists": ["the existing device was not changed", "the command was run twice"],
  "ha.bad-fence-device": ["nothing was saved", "a missing or mistyped parameter"],
  "ha.fence-device-unsafe": [
    "the agent's answer \"off\" does not show that a host's services have stopped",
    "the agent only blocks a switch port or a disk, or cannot query the power",
  ],
  "ha.fence-device-fails": [
    "the device failed its initial test, so it would be useless if a node failed",
    "a wrong address, password or plug, or a firewall",
  ],
  "ha.needs-consent": ["nothing was switched off", "the command was run without --yes"],
  "ha.no-such-node": ["nothing was changed", "a mistyped name, or a node that has left"],
  "ha.node-unfit": [
    "the resource stays where it is",
    "the node is down, stopping or in maintenance",
  ],
};

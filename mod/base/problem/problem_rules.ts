/**
 * Errors related to HA rules, fence devices and simulations. `problem.ts` merges them into the
 * error registry.
 *
 * @module
 */
import { EXIT, type ProblemKind } from "./exit.ts";

export const RULE_PROBLEMS = {
  "ha.no-such-rule": {
    title: "Cannot find that rule",
    remedy: "see pentad ha rules list",
    status: 404,
    exit: EXIT.notFound,
  },
  "ha.rule-exists": {
    title: "Cannot add: the rule already exists",
    remedy: "change it with pentad ha rules set, or choose another name",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.instances-unsupported": {
    title: "Cannot use instances or this kind of rule while a node runs a version without them",
    remedy: "upgrade that node with pentad upgrade, then try again",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.routing-unsupported": {
    title: "Cannot use health URLs or a provider while a node runs a version without them",
    remedy: "upgrade that node with pentad upgrade, then try again",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.hooks-unsupported": {
    title: "Cannot add hooks while a node runs a version without them",
    remedy: "upgrade that node with pentad upgrade, then try again",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.bad-rule": {
    title: "Cannot accept that rule",
    remedy: "see pentad help ha rules add for the available options",
    status: 400,
    exit: EXIT.usage,
  },
  "ha.rule-conflict": {
    title: "Cannot accept that rule: it conflicts with other rules",
    remedy: "change the rule, or change, disable or remove the others (pentad ha rules list)",
    status: 409,
    exit: EXIT.unsafe,
  },
  "ha.bad-group": {
    title: "Cannot accept that resource group",
    remedy: "correct its members: pentad ha list shows the resources and groups that exist",
    status: 400,
    exit: EXIT.usage,
  },
  "ha.group-runs": {
    title: "Cannot remove a group that is still running",
    remedy: "stop it first with pentad ha stop, or keep its members with --keep-members",
    status: 409,
    exit: EXIT.unsafe,
  },
  "ha.bad-simulation": {
    title: "Cannot simulate that file",
    remedy: "correct the file at the reported location; pentad simulate --schema prints its format",
    status: 400,
    exit: EXIT.usage,
  },
  "ha.simulation-failed": {
    title: "Cannot finish the simulation",
    remedy: "run pentad simulate, which has no time limit, on a host with free memory",
    status: 500,
    exit: EXIT.failed,
  },
  "ha.disarmed": {
    title: "Cannot do that while HA is disarmed",
    remedy: "run pentad ha arm first",
    status: 409,
    exit: EXIT.unsafe,
  },
  "ha.not-ready": {
    title: "Cannot move to a node that is not ready",
    remedy:
      "remove the obstacle on that node, then try again once pentad ha show no longer lists it",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.cannot-move": {
    title: "Cannot move that resource there",
    remedy:
      "check that it is running (pentad ha list), start it if not (pentad ha start), or change " +
      "the rule that forbids the move (pentad ha rules list)",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.not-settled": {
    title: "Cannot disarm HA while a resource or a node is changing state",
    remedy: "wait for the change to finish (pentad ha list, pentad node list), then try again",
    status: 409,
    exit: EXIT.unsafe,
  },
  "ha.too-many": {
    title: "Cannot add another resource: the limit has been reached",
    remedy: "remove unneeded resources: the limit is 10000, or fewer if their names are long",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.not-reached": {
    title: "Cannot reach the wanted state",
    remedy: "find the cause with pentad ha log and pentad ha show, fix it, and try again",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.not-dead": {
    title: "Cannot treat that node as dead",
    remedy: "make sure that the node is off, then run pentad node confirm-dead NODE --yes; for a " +
      "removed node whose name has been reused, specify its number (see pentad status)",
    status: 409,
    exit: EXIT.unsafe,
  },
  "ha.no-such-check": {
    title: "Cannot find that health check",
    remedy: "list the checks with pentad ha check list",
    status: 404,
    exit: EXIT.notFound,
  },
  "ha.check-exists": {
    title: "Cannot add: the health check already exists",
    remedy: "change it with pentad ha check set, or choose another name",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.bad-check": {
    title: "Cannot accept that health check",
    remedy: "see pentad help ha check add",
    status: 400,
    exit: EXIT.usage,
  },
  "ha.checks-unsupported": {
    title: "Cannot add a health check while a node runs a version without them",
    remedy: "upgrade that node with pentad upgrade, then try again",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.no-such-fence-device": {
    title: "Cannot find that fence device",
    remedy: "see pentad node fence-device show",
    status: 404,
    exit: EXIT.notFound,
  },
  "ha.fence-device-exists": {
    title: "Cannot add: the fence device already exists",
    remedy: "change it with pentad node fence-device set, or choose another --name",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.bad-fence-device": {
    title: "Cannot accept that fence device",
    remedy: "see pentad help node fence-device add, and the agent's own manual for its parameters",
    status: 400,
    exit: EXIT.usage,
  },
  "ha.fence-device-fails": {
    title: "Cannot use a fence device that responds incorrectly or not at all",
    remedy: "check its address, user, password and plug; to save it anyway, use add or set with " +
      "--unchecked",
    status: 409,
    exit: EXIT.failed,
  },
  "ha.fence-device-unsafe": {
    title: "Cannot use a fence device that does not prove that a host is dead",
    remedy: "use an agent that switches the power, such as fence_ipmilan or fence_redfish; " +
      "without a fence device, the watchdog stops a silent node",
    status: 409,
    exit: EXIT.unsafe,
  },
  "ha.needs-consent": {
    title: "Cannot switch off a node without your consent",
    remedy: "rerun the command with --yes",
    status: 409,
    exit: EXIT.unsafe,
  },
  "node.not-ok-to-stop": {
    title: "Cannot stop that node safely",
    remedy:
      "bring missing nodes back, add a vote (pentad witness), or make room for its resources on " +
      "other nodes (pentad node list, pentad ha list)",
    status: 409,
    exit: EXIT.unsafe,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;

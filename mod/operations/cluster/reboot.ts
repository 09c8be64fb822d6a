/** `node drain --reboot`: reboots one node after the other, each only if it can be spared. Pure. @module */
import * as z from "zod";
import { MEMBERS_MAX } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { isThere } from "../../explain/mod.ts";
import {
  nodeNamed,
  type Outage,
  outageOf,
  REBOOT_MS,
  whyNotBack,
  whyNotStandby,
} from "../../explain/stopping.ts";
import type { NodeStatus } from "../../node/view.ts";
import { ask, type Asking } from "../calls.ts";
import { orderManager } from "../files/definitions.ts";
import {
  type Cluster,
  type FirstStep,
  operation,
  type Step,
  UNDONE,
  waitOrGiveUp,
} from "../operation.ts";
import { mustBeArmed } from "./ha_mode.ts";
import {
  acceptNotOkToStop,
  mustBeOkToStop,
  mustNotBeNeeded,
  NODE_OUTAGE_LOCK,
} from "./ok_to_stop.ts";
import { awaitJobs, noteRunningJobs } from "../jobs/waiting.ts";

export interface Rolling {
  readonly requested: readonly string[];
  readonly remaining: readonly string[];
  readonly acceptsRisk: boolean;
  /** The node that is being rebooted; null between two nodes. */
  readonly outage: Outage | null;
}

interface Rebooted {
  readonly requested: readonly string[];
}

export const ROLLING_REBOOT = operation({
  name: "node drain --reboot",
  method: "POST",
  path: "/v1/rolling-reboots",
  summary: "Drains and reboots nodes one at a time; the node that gets the request goes last",
  input: () => ({
    nodes: z.array(z.string().max(80)).min(1).max(MEMBERS_MAX),
    accept_risk: acceptNotOkToStop(),
  }),
  result: () =>
    z.strictObject({
      requested: z.array(z.string()).readonly().meta({
        description: "The nodes that have been told to reboot so far, in order",
      }),
    }),
  problems: ["ha.no-such-node", "ha.node-unfit", "ha.disarmed", "node.not-ok-to-stop"],
  timeoutS: REBOOT_MS / 1000,
  subject: ({ nodes }) => nodes.join(" "),
  locks: () => [NODE_OUTAGE_LOCK],
  // The simulation belongs to the next step, so that the client can cancel while it runs.
  *begin({ nodes, accept_risk: risk }, cluster): Asking<FirstStep<Rolling, Rebooted>> {
    const members = [...new Set(nodes.map((name) => nodeNamed(cluster.status, name)))];
    const remaining = members.toSorted((a, b) => Number(a.self) - Number(b.self))
      .map(({ name }) => name);
    const [first = ""] = remaining;
    const status = yield* ask("settledStatus");
    if (risk === undefined) mustNotBeNeeded(status, first);
    mustBeArmed(cluster);
    rebootCommand(nodeNamed(status, first));
    if (risk === undefined && cluster.isDryRun) yield* mustBeOkToStop(first);
    for (const node of remaining) noteRunningJobs(cluster, { node });
    const state = planReboots(remaining, risk !== undefined);
    return { state, progress: `checking "${first}"`, preview: { requested: [] } };
  },
  steps: { next: continueReboots, undo },
});

/** The manager's command, which holds for one incarnation. Throws if the node cannot obey it. */
export function rebootCommand({ name, state, boot }: NodeStatus): string {
  if (isThere(state) && boot !== null) return `reboot ${name} ${boot}`;
  throw new ProblemError("ha.node-unfit", `"${name}" is ${state}`);
}

export function planReboots(remaining: readonly string[], acceptsRisk: boolean): Rolling {
  return { requested: [], remaining, acceptsRisk, outage: null };
}

/** `update` takes these steps too, for each host that it reboots. */
export function* continueReboots(
  state: Rolling,
  cluster: Cluster,
): Asking<Step<Rolling, Rebooted>> {
  const { outage, remaining: [name, ...remaining] } = state;
  if (outage !== null) {
    const why = whyNotBack(cluster.status, outage) ??
      (name === undefined || state.acceptsRisk
        ? null
        : whyNotStandby(cluster.status, outage.node, name));
    if (why !== null) return waitOrGiveUp(cluster, why);
    cluster.note(`"${outage.node}" is back, and everything is running`);
  }
  if (name === undefined) return { result: { requested: state.requested } };
  if (outage !== null) return { state: { ...state, outage: null }, progress: `checking "${name}"` };
  const wait = awaitJobs(cluster, { node: name }, { isReturning: true });
  if (wait !== null) return wait;
  if (!state.acceptsRisk) yield* mustBeOkToStop(name);
  // The simulation may have taken minutes.
  const status = yield* ask("settledStatus");
  if (!state.acceptsRisk) mustNotBeNeeded(status, name);
  mustBeArmed({ files: cluster.files, status });
  orderManager(cluster, rebootCommand(nodeNamed(status, name)));
  cluster.note(`requested: "${name}" will be drained and rebooted; see pentad events -f`);
  const requested = [...state.requested, name];
  return {
    state: { ...state, requested, remaining, outage: outageOf(status, name) },
    progress: `rebooting "${name}"`,
    preview: { requested },
  };
}

/** A reboot cannot be taken back, and leaves nothing in the configuration. */
function undo({ outage, remaining }: Rolling, cluster: Cluster): typeof UNDONE {
  if (outage !== null) cluster.note(`the reboot of "${outage.node}" was requested, and goes on`);
  if (remaining.length > 0) cluster.note(`not rebooted: ${remaining.join(", ")}`);
  return UNDONE;
}

/** `node drain`: puts a node into maintenance, and waits until it is empty. Pure. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { nodeNamed, whyNotEmpty, whyUnready } from "../../explain/stopping.ts";
import { type Cluster, type Finish, operation, UNDONE, waitOrGiveUp } from "../operation.ts";
import { mustBeArmed } from "./ha_mode.ts";
import {
  beginMaintenance,
  enterAfterJobs,
  leaveMaintenance,
  type Maintenance,
  maintenanceLock,
  whyNotMaintained,
} from "./maintenance.ts";

export const NODE_DRAIN = operation({
  name: "node drain",
  method: "POST",
  path: "/v1/nodes/{name}/drain",
  summary: "Puts a node into maintenance, and ends when no resource is left on it",
  input: () => ({ name: z.string() }),
  result: () => z.strictObject({ node: z.string() }),
  problems: ["ha.no-such-node", "ha.disarmed", "ha.not-ready"],
  subject: ({ name }) => name,
  locks: ({ name }) => [maintenanceLock(name)],
  begin({ name }, cluster) {
    mustBeArmed(cluster);
    const node = nodeNamed(cluster.status, name).name;
    const why = whyUnready(cluster.status, node);
    if (why !== null) throw new ProblemError("ha.not-ready", why);
    const state = beginMaintenance(cluster, node);
    if (state.isDeferred) return { state, progress: "waiting for jobs" };
    if (whyNotDrained(state, cluster) === null) return drained(state, cluster);
    return { state, progress: `moving the resources away from "${state.node}"` };
  },
  steps: {
    next(state: Maintenance, cluster) {
      if (state.isDeferred) return enterAfterJobs(state, cluster);
      const why = whyNotDrained(state, cluster);
      // After a timeout the node stays in maintenance: moving everything back would help nobody.
      return why === null ? drained(state, cluster) : waitOrGiveUp(cluster, why);
    },
    undo: (state, cluster) => leaveMaintenance(state, cluster) ?? UNDONE,
  },
});

function whyNotDrained({ node }: Maintenance, cluster: Cluster): string | null {
  return whyNotMaintained(cluster, node) ?? whyNotEmpty(cluster.status.resources, node);
}

function drained({ node }: Maintenance, cluster: Cluster): Finish<{ node: string }> {
  const { state } = nodeNamed(cluster.status, node);
  const how = state === "maintenance" ? "" : `: it is ${state}`;
  cluster.note(`"${node}" no longer accepts resources${how}`);
  cluster.note(`"${node}" is empty; to use it again, run pentad node maintenance ${node} off`);
  return { result: { node } };
}

/** `/v1/ha/arm` and `/v1/ha/disarm`: leave and enter cluster-wide maintenance. @module */
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { ResourceStatus } from "../../node/view.ts";
import { readItems } from "../http/listing.ts";
import { addCommand } from "../ha_files.ts";
import { type Call, DONE, done, NOTHING, type Route, route } from "../route.ts";
import { updateFile } from "../transact.ts";

/** States of a resource that is starting, stopping or moving. */
const MOVING: readonly string[] = [
  ...["fence", "recovery", "relocate", "request_start", "request_stop"],
];
/**
 * Stable node states. A node that is proven dead is in a stable state; a node whose fate is still
 * undecided is not.
 */
const AT_REST: readonly string[] = ["online", "maintenance", "down"];

export const haModeRoutes: readonly Route[] = [
  route({
    method: "POST",
    path: "/v1/ha/disarm",
    summary:
      "Puts the whole cluster into maintenance: nothing is started, moved, fenced or restarted, " +
      "and watchdogs are released",
    body: NOTHING,
    answer: { status: 202, content: DONE },
    problems: ["ha.not-settled", "config.no-quorum", "join.not-a-member"],
    async handle(call) {
      const status = call.node.overview();
      // Disarming requires all nodes and resources to be in a stable state. Skip that check if HA
      // is already disarmed, or if there is no quorum, in which case disarming fails anyway.
      if (status.config.writable && status.ha.mode !== "disarmed") await mustRest(call);
      await order(call, "disarm");
      return done(202);
    },
  }),
  route({
    method: "POST",
    path: "/v1/ha/arm",
    summary: "Re-arms HA after maintenance: leases and watchdogs are enabled again, and " +
      "the manager resumes its work",
    body: NOTHING,
    answer: { status: 202, content: DONE },
    problems: ["config.no-quorum", "join.not-a-member", "config.not-alone"],
    async handle(call) {
      await call.node.mayArm();
      await order(call, "arm");
      return done(202);
    },
  }),
];

/** Throws if HA is disarmed, because the manager would ignore the command. */
export function mustBeArmed({ node }: Call<unknown, unknown>): void {
  if (node.overview().ha.mode !== "disarmed") return;
  throw new ProblemError("ha.disarmed", "the manager is paused until you run pentad ha arm");
}

/** Sends a command to the manager by adding a line to its command file. */
export async function order(call: Call<unknown, unknown>, line: string): Promise<void> {
  await updateFile(call, COMMANDS_FILE, (text) => addCommand(text, line));
}

async function mustRest({ node: answering }: Call<unknown, unknown>): Promise<void> {
  const node = answering.overview().nodes.find(({ state }) => !AT_REST.includes(state));
  if (node !== undefined) {
    throw new ProblemError("ha.not-settled", `"${node.name}" is ${node.state}`);
  }
  const resources = await readItems<ResourceStatus>(await answering.resources());
  const moving = resources.find(({ state }) => MOVING.includes(state));
  if (moving !== undefined) {
    throw new ProblemError("ha.not-settled", `"${moving.id}" is in state ${moving.state}`);
  }
}

/** `/v1/ha/arm` and `/v1/ha/disarm`: leave and enter cluster-wide maintenance. @module */
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { findStranded, parseStatus, STATUS_FILE } from "../../ha/mod.ts";
import { mustRest, REARM_FILE } from "../../operations/cluster/ha_mode.ts";
import { statusOf } from "../operations/settled_status.ts";
import { addCommand } from "../../operations/files/commands.ts";
import { type Call, DONE, done, NOTHING, type Route, route } from "../route.ts";
import { readText, updateFile } from "../transact.ts";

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
      if (status.config.writable && status.ha.mode !== "disarmed") {
        const { resources, ...rest } = await statusOf(call.node);
        const decisions = parseStatus(encodeText(readText(call, STATUS_FILE)));
        const stranded = new Set<string>(decisions && findStranded(decisions));
        mustRest({ ...rest, resources: resources.filter(({ id }) => !stranded.has(id)) });
      }
      await orderMode(call, "disarm");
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
      await orderMode(call, "arm");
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

/** An administrator's choice of the mode outlasts an operation that had disarmed HA for itself. */
async function orderMode(call: Call<unknown, unknown>, line: "arm" | "disarm"): Promise<void> {
  const isSo = call.node.overview().ha.mode === `${line}ed` && isQueueEmpty(call) &&
    readText(call, REARM_FILE) === "";
  await updateFile(call, COMMANDS_FILE, (text) => [
    { path: COMMANDS_FILE, text: addCommand(text, line) },
    ...(readText(call, REARM_FILE) === "" ? [] : [{ path: REARM_FILE, text: "" }]),
  ], [REARM_FILE]);
  call.effect.changed = !isSo;
}

/**
 * True if no command waits that could change the status. A command that seems needless is sent all
 * the same, because the status may lag.
 */
export function isQueueEmpty(call: Call<unknown, unknown>): boolean {
  return readText(call, COMMANDS_FILE).trim() === "";
}

/** `/v1/nodes`: commands to the manager that concern a node. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { nodeNamed } from "../../explain/stopping.ts";
import type { NodeStatus } from "../../node/view.ts";
import { POWER_FILE, withPower } from "../../ha/mod.ts";
import { rebootCommand } from "../../operations/cluster/reboot.ts";
import { stopWarnings } from "../operations/warnings.ts";
import { updateFile } from "../transact.ts";
import { type Call, DONE, done, NOTHING, type Route, route } from "../route.ts";
import { isQueueEmpty, mustBeArmed } from "./ha_mode.ts";
import { answerMove, JOB_TIMEOUT, orderMove } from "../operations/moves.ts";

/** The field that requests a dry run, which only checks whether a command is possible. */
export const DRY: z.ZodOptional<z.ZodBoolean> = z.boolean().optional().describe(
  "Only check whether the command would be refused",
);

/** The states that a node can be in while at least one member still hears from it. */
const LIVES: readonly string[] = ["online", "maintenance", "stopping", "isolated", "unheard"];

export const nodeOrderRoutes: readonly Route[] = [
  route({
    method: "POST",
    path: "/v1/nodes/{name}/maintenance",
    summary: "Puts a node into maintenance or takes it out; during maintenance, no resources " +
      "run there",
    body: z.strictObject({
      on: z.boolean(),
      timeout_s: JOB_TIMEOUT,
      stay: z.boolean().optional()
        .describe(
          "When maintenance ends, do not move resources back to this node",
        ),
    }),
    answer: { status: 202, content: DONE },
    problems: ["ha.no-such-node", "ha.disarmed", "config.no-quorum"],
    async handle(call) {
      mustBeArmed(call);
      const { name, state } = memberNamed(call, call.parameters.name ?? "");
      const { on, stay = false } = call.body;
      const isSo = state === (on ? "maintenance" : "online") && isQueueEmpty(call);
      const command = `maintenance ${name} ${on ? "on" : stay ? "off stay" : "off"}`;
      const operation = await orderMove(call, command, call.body.timeout_s);
      call.effect.changed = !isSo;
      return answerMove(operation);
    },
  }),
  route({
    method: "POST",
    path: "/v1/nodes/{name}/power-supply",
    summary:
      "Reports that a node is on battery power, that its battery is low, or that power has " +
      "been restored",
    body: z.strictObject({ state: z.enum(["mains", "battery", "low"]) }),
    answer: { status: 200, content: DONE },
    problems: ["ha.no-such-node", "config.no-quorum"],
    async handle(call) {
      const { name } = memberNamed(call, call.parameters.name ?? "");
      const battery = call.body.state === "mains" ? null : call.body.state;
      const { nodes } = call.node.overview();
      await updateFile(call, POWER_FILE, (text) => {
        const next = withPower(text, nodes, { name, battery });
        return next === text ? null : next;
      });
      return done(200);
    },
  }),
  route({
    method: "POST",
    path: "/v1/nodes/{name}/reboot",
    summary: "Moves all resources away from a node, reboots its host, and then lets the " +
      "resources move back",
    body: NOTHING,
    answer: { status: 202, content: DONE },
    problems: ["ha.no-such-node", "ha.node-unfit", "ha.disarmed", "config.no-quorum"],
    async handle(call) {
      mustBeArmed(call);
      const member = memberNamed(call, call.parameters.name ?? "");
      const command = rebootCommand(member);
      const warnings = await stopWarnings(call.node, member.name);
      return answerMove(await orderMove(call, command), warnings);
    },
  }),
  route({
    method: "POST",
    path: "/v1/nodes/{name}/confirm-dead",
    summary: "Confirms that a node is dead, so that its resources start elsewhere",
    body: z.strictObject({ dry_run: DRY }),
    answer: { status: 202, content: DONE },
    problems: [
      ...["ha.no-such-node", "ha.not-dead", "ha.disarmed", "join.not-a-member"] as const,
      "config.no-quorum",
    ],
    async handle(call) {
      const name = call.parameters.name ?? "";
      mustBeConfirmable(call, name);
      if (call.body.dry_run === true) return done(202);
      await call.node.confirmDead(name, call.author);
      return done(202);
    },
  }),
];

type AnyCall = Call<unknown, unknown>;

/** Throws unless an administrator may confirm the death of the node with this name or ID. */
export function mustBeConfirmable(call: AnyCall, name: string): void {
  mustBeArmed(call);
  // Do not reject an unknown name here: it may belong to a removed member, which `confirmDead`
  // will look up.
  const { nodes, quorate } = call.node.overview();
  const member = nodes.find((each) => each.name === name) ??
    nodes.find((each) => String(each.id) === name);
  const lives = LIVES.includes(member?.state ?? "");
  if (member !== undefined && (member.self || lives)) {
    const why = `"${name}" is ${member.self ? "this node" : member.state}`;
    throw new ProblemError("ha.not-dead", why);
  }
  if (!quorate) {
    const why =
      "this node cannot declare another node dead on its own; if it is the only node left, " +
      "run pentad config force-single so that it can continue alone, then confirm the " +
      `death of "${name.slice(0, 80)}"`;
    throw new ProblemError("config.no-quorum", why);
  }
}

/** Returns the member with this name; throws `ha.no-such-node` if there is none. */
export function memberNamed(call: AnyCall, name: string): NodeStatus {
  return nodeNamed(call.node.overview(), name);
}

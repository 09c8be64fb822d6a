/**
 * `pentad node drain`: moves all resources away from a node and, with `--reboot`, then reboots it.
 * Several nodes are drained one after the other.
 *
 * @module
 */
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { EXIT, ProblemError } from "../../../base/problem/problem.ts";
import { outOfTouch } from "../../../explain/mod.ts";
import type { NodeStatus, ResourceStatus, StatusDocument } from "../../../node/view.ts";
import { votesWithout } from "../../check/readiness.ts";
import { tellEmptied } from "../../ahead/maintenance.ts";
import type { Cli } from "../../cli.ts";
import { FIND_NODE, withRemedy } from "../../remedy.ts";
import { type Look, untilDone } from "../../client/outcome.ts";
import { settledStatus } from "../../client/settled_status.ts";
import { DRY_RUN } from "../ha/orders.ts";
import { dryRun, rehearseLive } from "../simulate.ts";

/** States in which a resource is not running on its node. */
const AT_REST: readonly string[] = ["stopped", "error", "recovery", "unknown"];
/** How many seconds a clean shutdown is assumed to take when simulating a node's power-off. */
const GONE_SECONDS = 30;
/**
 * Time limit for a reboot, which includes draining the node, the slow firmware startup of a large
 * server, and the return of its resources.
 */
const REBOOT_MS = 1_800_000;
const RISK = "not-ok-to-stop";

/** Asks the daemon to perform the action `verb` on a node; `json` is the request body. */
export type Order = (node: string, verb: string, json: unknown) => Promise<void>;

export function drainCommand(cli: Cli, order: Order): CommandUnknownOpts {
  return new Command("drain")
    .description("move all resources away from a node, and wait until it is empty")
    .argument(
      "[node...]",
      "node to drain; with --reboot, you can name several, which are rebooted one at a time",
    )
    .option("--reboot", "also reboot the node, and wait until its resources are running again")
    .option("--all", "with --reboot: reboot all nodes, one at a time")
    .addOption(
      new Option("--accept-risk <risk>", "reboot even if the cluster needs the node").choices([
        RISK,
      ]),
    )
    .option("--dry-run", DRY_RUN)
    .action(async (nodes, { reboot, all, acceptRisk, dryRun: dry }) => {
      const names = all === true ? (await statusOf(cli)).nodes.map(({ name }) => name) : nodes;
      const [node] = names;
      if (node === undefined) {
        throw withRemedy(new ProblemError("cli.usage", "specify a node, or use --all"), FIND_NODE);
      }
      if (reboot !== true && (names.length > 1 || all === true)) {
        throw new ProblemError("cli.usage", "several nodes can be given only with --reboot");
      }
      // When draining a single node, list the resources that will restart. With several nodes, such
      // a list would soon be outdated, because resources move again as each node is drained and
      // comes back.
      if (names.length === 1) await tellEmptied(cli, node);
      if (dry === true) {
        // Only one node is drained at a time, so the dry run needs to simulate only one: the first
        // node that has resources.
        const status = await statusOf(cli);
        const busy = names.find((each) =>
          status.nodes.some(({ name, resources }) => name === each && resources.length > 0)
        );
        return await dryRun(cli, [{ event: "maintenance", node: busy ?? node, to: "on" }]);
      }
      if (reboot === true) return await rebootAll(cli, order, { names, risk: acceptRisk === RISK });
      await order(node, "maintenance", { on: true });
      await untilMaintained(cli, node, true);
    });
}

/**
 * Waits until a node no longer accepts resources and is empty; if `on` is false, until it accepts
 * resources again.
 */
export async function untilMaintained(cli: Cli, node: string, on: boolean): Promise<void> {
  await untilDone(cli, async () => {
    const { state } = nodeOf(await statusOf(cli), node);
    // When waiting for a node to enter maintenance, accept any state but `online`: a silent node
    // gets no resources either, and enters maintenance when it is back.
    const reached = on ? state !== "online" : state !== "maintenance";
    if (!reached) return { now: `"${node}" is still ${state}` };
    const how = state === "maintenance" ? "" : `: it is ${state}`;
    return { done: on ? `"${node}" no longer accepts resources${how}` : `"${node}" is ${state}` };
  });
  const then = `; to use it again, run pentad node maintenance ${node} off`;
  if (on) await untilEmpty(cli, node, then);
}

/** Waits until no resource is assigned to the node any more. */
export async function untilEmpty(cli: Cli, node: string, then = ""): Promise<void> {
  await untilDone(cli, async () => {
    const left = await held(cli, node);
    if (left.length === 0) return { done: `"${node}" is empty${then}` };
    return { now: `still on "${node}": ${left.join("; ")}` };
  });
}

/** Throws `node.not-ok-to-stop` if the cluster could not continue without the node. */
export async function mustBeOkToStop(cli: Cli, node: string): Promise<void> {
  const status = await settledStatus(cli);
  const { ha, nodes } = status;
  // If the node is already down and the cluster has quorum, stopping the node changes nothing.
  if (status.quorate && nodes.find(({ name }) => name === node)?.state === "down") return;
  // Ignore resources that have already failed on every node: they are down whether or not the node
  // is stopped.
  const ill = new Set(
    status.resources.filter(({ state }) => state === "error").map(({ id }) => id),
  );
  const has = nodes.find(({ name }) => name === node)?.resources ?? [];
  if (ha.mode === "disarmed" && has.length > 0) {
    const why = `HA is disarmed, so ${has.join(", ")} would not start elsewhere`;
    throw new ProblemError("node.not-ok-to-stop", why);
  }
  const { left, needed } = votesWithout(status, node);
  if (left < needed) {
    const why = `the other nodes would have only ${left} of the ${needed} votes needed`;
    throw new ProblemError("node.not-ok-to-stop", why);
  }
  const { quorate, resources } = await rehearseLive(cli, [
    { event: "shutdown", node, how: "poweroff" },
    { event: "delay", seconds: GONE_SECONDS },
    { event: "power", node, to: "off" },
  ]);
  if (!quorate) {
    throw new ProblemError("node.not-ok-to-stop", "the other nodes would have no quorum");
  }
  const lost = resources.filter(({ id, wanted, runs }) => wanted && !runs && !ill.has(id))
    .map(({ id }) => id);
  if (lost.length > 0) {
    throw new ProblemError("node.not-ok-to-stop", `${lost.join(", ")} would not run anywhere`);
  }
  // Reset the exit code: the simulated shutdown sets it to an error even for resources that were
  // already down.
  cli.exit = EXIT.ok;
}

async function rebootAll(
  cli: Cli,
  order: Order,
  { names, risk }: { readonly names: readonly string[]; readonly risk: boolean },
): Promise<void> {
  const { node: here } = await statusOf(cli);
  const self = names.filter((name) => name === here?.name);
  const others = names.filter((name) => name !== here?.name);
  for (const name of [...others, ...self]) {
    // deno-lint-ignore no-await-in-loop -- only one node may be away at a time
    await rebootOne(cli, order, { name, risk, isLast: name === here?.name });
  }
}

async function rebootOne(
  cli: Cli,
  order: Order,
  { name, risk, isLast }: {
    readonly name: string;
    readonly risk: boolean;
    /**
     * True if this command is running on the node to be rebooted. That node comes last, because its
     * reboot terminates the command.
     */
    readonly isLast: boolean;
  },
): Promise<void> {
  const before = await statusOf(cli);
  const boot = nodeOf(before, name).boot;
  if (!risk) await mustBeOkToStop(cli, name);
  await order(name, "reboot", {});
  cli.print.note(`requested: "${name}" will be drained and rebooted; see pentad events -f`);
  if (isLast) return;
  const look = async () => backAgain(await statusOf(cli), { name, boot, before });
  await untilDone(cli, look, REBOOT_MS);
}

/**
 * The states in which a rebooted node counts as back. They include `maintenance`, because a node
 * stays in maintenance across a reboot.
 */
const BACK: readonly string[] = ["online", "maintenance"];

/**
 * Checks whether a node has restarted and is in contact with the same nodes as before, and whether
 * everything that ran before is running again, except for resources that were stopped in the
 * meantime.
 */
export function backAgain(
  now: StatusDocument,
  { name, boot, before }: {
    readonly name: string;
    readonly boot: string | null;
    readonly before: StatusDocument;
  },
): Look {
  const node = nodeOf(now, name);
  if (node.boot === boot) return { now: `"${name}" is ${node.state}, and has not restarted yet` };
  if (!BACK.includes(node.state)) return { now: `"${name}" is ${node.state}` };
  // Wait until the rebooted node is in contact with its peers again: they may need its vote while
  // the next node reboots.
  const apartBefore = outOfTouch(before, name);
  const apart = outOfTouch(now, name).filter((other) => !apartBefore.includes(other));
  if (apart.length > 0) {
    return { now: `"${name}" is back, but not in contact with ${apart.join(", ")} yet` };
  }
  const well = before.resources.filter(({ state }) => state === "started").map(({ id }) => id);
  const ill = now.resources.filter(({ id, state, wanted }) =>
    well.includes(id) && state !== "started" && wanted === "started"
  );
  if (ill.length > 0) return { now: `"${name}" is back; ${ill.map(told).join("; ")}` };
  // Do not reboot the next node until the replicated configuration is writable again.
  if (!now.config.writable) {
    return { now: `"${name}" is back; the configuration is still read-only here` };
  }
  return { done: `"${name}" is back, and everything is running` };
}

function nodeOf({ nodes }: StatusDocument, name: string): NodeStatus {
  const found = nodes.find((each) => each.name === name);
  if (found !== undefined) return found;
  const names = nodes.map((each) => each.name).join(", ");
  throw new ProblemError("ha.no-such-node", `there is no node "${name}"; the nodes are: ${names}`);
}

async function statusOf(cli: Cli): Promise<StatusDocument> {
  return await cli.client.get<StatusDocument>("/v1/status");
}

/** The resources that are still running on a node, each with the reason. */
async function held(cli: Cli, node: string): Promise<string[]> {
  const { resources } = await cli.client.get<{ resources: ResourceStatus[] }>("/v1/ha/resources");
  return resources.filter((each) => each.node === node && !AT_REST.includes(each.state)).map(told);
}

function told({ id, state, reason }: ResourceStatus): string {
  return `${id} ${state}${reason === "" ? "" : ` (${reason})`}`;
}

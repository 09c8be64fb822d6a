/**
 * `pentad node drain`: moves all resources away from a node and, with `--reboot`, then reboots it.
 * Several nodes are drained one after the other.
 *
 * @module
 */
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { isNodeName } from "../../../base/id.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { nodeNamed, REBOOT_MS, whyNotEmpty } from "../../../explain/stopping.ts";
import type { ResourceStatus, StatusDocument } from "../../../node/view.ts";
import { tellEmptied } from "../../ahead/maintenance.ts";
import type { Cli } from "../../cli.ts";
import { FIND_NODE, withRemedy } from "../../remedy.ts";
import { isProblem } from "../../client/config_change.ts";
import { printDone, runOperation, runUnlessInterrupted } from "../../client/operation.ts";
import { untilDone } from "../../client/outcome.ts";
import { DRY_RUN } from "../ha/orders.ts";
import { dryRun } from "../simulate.ts";
import { rebootInTurn } from "./released_reboot.ts";
import { tellRunningJobs } from "../../ahead/jobs.ts";

const RISK = "not-ok-to-stop";
/** The daemon first waits until it is clear which nodes are alive. */
const CHECK_MS = 30_000;

export function drainCommand(cli: Cli): CommandUnknownOpts {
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
        await tellRunningJobs(cli, ...names.map((node) => ({ node })));
        return await dryRun(cli, [{ event: "maintenance", node: busy ?? node, to: "on" }]);
      }
      if (reboot === true) {
        await rebootAll(cli, names, acceptRisk);
        return printDone(cli, true);
      }
      const path = pathOf(node, "drain");
      printDone(cli, (await runOperation(cli, { method: "POST", path, printsJson: true })).changed);
    });
}

async function rebootAll(
  cli: Cli,
  nodes: readonly string[],
  risk: string | undefined,
): Promise<void> {
  const here = (await statusOf(cli)).node?.name ?? "";
  try {
    await runUnlessInterrupted<{ readonly requested: readonly string[] }>(cli, {
      method: "POST",
      path: "/v1/rolling-reboots",
      input: { nodes, accept_risk: risk },
      checkMs: CHECK_MS,
    }, {
      noQuorumMs: cli.waits ? cli.waitMs : REBOOT_MS,
      // The reboot of this node ends the command, so another node sees the operation to its end.
      isEnough: ({ result }) => result?.requested.includes(here) === true,
    });
  } catch (error) {
    if (!isProblem(error, "operation.old-daemon")) throw error;
    await rebootInTurn(cli, nodes, risk !== undefined);
  }
}

/**
 * Waits until a node no longer accepts resources and is empty; if `on` is false, until it accepts
 * resources again.
 */
export async function untilMaintained(cli: Cli, node: string, on: boolean): Promise<void> {
  await untilDone(cli, async () => {
    const { state } = nodeNamed(await statusOf(cli), node);
    // When waiting for a node to enter maintenance, accept any state but `online`: a silent node
    // gets no resources either, and enters maintenance when it is back.
    const reached = on ? state !== "online" : state !== "maintenance";
    if (!reached) return { now: `"${node}" is still ${on ? state : "in maintenance"}` };
    const how = state === "maintenance" ? "" : `: it is ${state}`;
    return { done: on ? `"${node}" no longer accepts resources${how}` : `"${node}" is ${state}` };
  });
  const then = `; to use it again, run pentad node maintenance ${node} off`;
  if (on) await untilEmpty(cli, node, then);
}

/** Waits until no resource is assigned to the node any more. */
export async function untilEmpty(cli: Cli, node: string, then = ""): Promise<void> {
  await untilDone(cli, async () => {
    const { resources } = await cli.client.get<{ resources: ResourceStatus[] }>("/v1/ha/resources");
    const why = whyNotEmpty(resources, node);
    return why === null ? { done: `"${node}" is empty${then}` } : { now: why };
  });
}

export function pathOf(node: string, verb: string): string {
  // Accept only valid names: `.` or `..` would change the path of the URL.
  if (!isNodeName(node)) {
    throw new ProblemError("ha.no-such-node", `"${node}" is not a valid node name`);
  }
  return `/v1/nodes/${encodeURIComponent(node)}/${verb}`;
}

async function statusOf(cli: Cli): Promise<StatusDocument> {
  return await cli.client.get<StatusDocument>("/v1/status");
}

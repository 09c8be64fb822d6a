/** `pentad node …`: manages the nodes of the cluster. @module */
import { Argument, Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { StopVerdict } from "../../../api/operations/simulation_routes.ts";
import type { NodeStatus, StatusDocument } from "../../../node/view.ts";
import { tellEmptied, tellReturning } from "../../ahead/maintenance.ts";
import type { Cli } from "../../cli.ts";
import { fenceDeviceCommand } from "./fence_device.ts";
import { DRY_RUN, send } from "../ha/orders.ts";
import { drainCommand, pathOf, untilEmpty, untilMaintained } from "./drain.ts";
import { nameCommands } from "./name.ts";
import { leaseText, tellSilent } from "../../output/outlook.ts";
import { mustBeOffered, SIMULATION_MS } from "../../client/operation.ts";
import { dryRun, printSimulation } from "../simulate.ts";
import { nodeTable } from "../../output/status.ts";
import { extendJobWait, tellRunningJobs } from "../../ahead/jobs.ts";

/**
 * In a dry run of `confirm-dead`, the simulated time between a node's failure and the confirmation.
 */
const SILENT_SECONDS = 10;

export function nodeCommand(cli: Cli): CommandUnknownOpts {
  const list = new Command("list").description("list the nodes, as this node sees them")
    .action(async () => {
      const answer = await cli.client.get<{ nodes: NodeStatus[] }>("/v1/nodes");
      if (cli.print.format === "json") return cli.print.json(answer);
      cli.print.table(...nodeTable(cli.print, answer.nodes));
    });
  const maintenance = new Command("maintenance").alias("standby")
    .description(
      "move all resources away from a node, and keep it empty until maintenance is turned off",
    )
    .argument("<node>")
    .addArgument(
      new Argument("[on|off]", "off: the resources that were moved away return immediately")
        .choices(["on", "off"]).default("on"),
    )
    .option("--stay", "with off: do not move resources back to this node")
    .option("--dry-run", DRY_RUN)
    .action(async (node, wanted, { stay = false, dryRun: dry }) => {
      const to = wanted === "off" ? "off" : "on";
      if (stay && to === "on") {
        throw new ProblemError("cli.usage", "--stay can only be used with off");
      }
      if (to === "on") await tellEmptied(cli, node);
      else await tellReturning(cli, { node, stay });
      if (dry === true) {
        if (!stay) await tellRunningJobs(cli, to === "on" ? { node } : { home: node });
        return await dryRun(cli, [{ event: "maintenance", node, to, ...(stay && { stay }) }]);
      }
      const json = { on: to === "on", ...(stay && { stay }), ...await extendJobWait(cli) };
      await send(cli, "POST", { path: pathOf(node, "maintenance"), json });
      cli.print.note(`requested: maintenance ${wanted} for "${node}"; see pentad status`);
      if (cli.waits) await untilMaintained(cli, node, to === "on");
    });
  const node = new Command("node").description(
    "manage nodes: maintenance, reboots, fence devices, names",
  ).addCommand(list)
    .addCommand(maintenance).addCommand(
      drainCommand(cli),
    ).addCommand(stopCommand(cli))
    .addCommand(confirmCommand(cli)).addCommand(fenceDeviceCommand(cli));
  for (const command of nameCommands(cli)) node.addCommand(command);
  return node;
}

function confirmCommand(cli: Cli): CommandUnknownOpts {
  return new Command("confirm-dead")
    .description("confirm that a node is dead, so that its resources start elsewhere")
    .argument("<node>")
    .option("--yes", "confirm that you have verified that the node is switched off")
    .option("--dry-run", DRY_RUN)
    .action(async (node, { yes, dryRun: dry }) => {
      // Send a dry run first, so that the user learns right away if the node is still alive: the
      // daemon would then refuse to confirm it as dead.
      if (dry === true || !yes) {
        const path = pathOf(node, "confirm-dead");
        await cli.client.change("POST", path, { json: { dry_run: true } });
      }
      if (dry === true) {
        return await dryRun(cli, [
          { event: "power", node, to: "off" },
          { event: "delay", seconds: SILENT_SECONDS },
          { event: "confirm-dead", node },
        ], node);
      }
      if (!yes) {
        await tellSilent(cli);
        const why =
          "a node that is alive and only cut off may still be running its services, which " +
          `would then run twice; make sure that "${node}" is off, then rerun the command with ` +
          "--yes";
        throw new ProblemError("ha.not-dead", why);
      }
      await post(cli, node, { verb: "confirm-dead", json: {} });
      const status = await cli.client.get<StatusDocument>("/v1/status");
      cli.print.note(
        `requested: "${node}" will count as dead once its lease has expired: ` +
          leaseText(status, node),
      );
      if (cli.waits) await untilEmpty(cli, node);
    });
}

function stopCommand(cli: Cli): CommandUnknownOpts {
  return new Command("ok-to-stop")
    .description(
      "check whether a node can be shut down now without disrupting the cluster or its resources",
    )
    .argument("<node>")
    .action(async (node) => {
      const { why, simulation } = await cli.client.get<StopVerdict>(pathOf(node, "ok-to-stop"), {
        limitMs: SIMULATION_MS,
      }).catch(mustBeOffered);
      if (simulation !== null) await printSimulation(cli, simulation);
      if (why !== null) throw new ProblemError("node.not-ok-to-stop", why);
      cli.print.note(
        `"${node}" can be stopped: the cluster will keep its quorum, and all resources will ` +
          `keep running`,
      );
    });
}

async function post(
  cli: Cli,
  node: string,
  { verb, json }: { verb: string; json: unknown },
): Promise<void> {
  const answer = await cli.client.change("POST", pathOf(node, verb), { json, limitMs: cli.waitMs });
  if (cli.print.format === "json") cli.print.json(answer);
}

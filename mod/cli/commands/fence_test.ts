/**
 * `pentad node fence-device test`: power-cycles a node to test its fence devices
 * before they are needed.
 *
 * @module
 */
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { ProblemError } from "../../base/problem/problem.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { untilDone } from "../client/outcome.ts";
import { safeText } from "../output/print.ts";
import { backAgain, mustBeOkToStop, untilEmpty } from "./node/drain.ts";

const RISK = "not-ok-to-stop";
/**
 * Time limit for power-cycling a node. It covers three runs of the fence agent, of at most
 * 300 s each, plus a margin.
 */
const CYCLE_MS = 930_000;
/**
 * Time limit for the node to return, which allows for the slow firmware startup of a large server.
 */
const BACK_MS = 1_800_000;

/**
 * If a node is still sending heartbeats this long after the power-off, and has not restarted, it
 * was never off.
 */
const OLD_LIFE_MS = 30_000;
const HEARD_MS = 5000;

interface Tried {
  readonly name: string;
  readonly off: boolean;
  readonly why: string;
}

export function fenceTestCommand(cli: Cli): CommandUnknownOpts {
  return new Command("test")
    .description(
      "test a node's fence devices: move its resources away, then power-cycle it once for " +
        "each level of devices",
    )
    .argument("<node>")
    .option("--yes", "confirm that the node may be switched off")
    .addOption(
      new Option(
        "--accept-risk <risk>",
        "test even if resources would stop because they cannot run elsewhere",
      )
        .choices([RISK]),
    )
    .action(async (node, { yes, acceptRisk }) => {
      const levels = await levelsOf(cli, node);
      if ((await statusOf(cli)).node?.name === node) {
        throw new ProblemError(
          "ha.node-unfit",
          `"${node}" is this node: test its devices from another node`,
        );
      }
      if (acceptRisk === undefined) await mustBeOkToStop(cli, node);
      if (yes !== true) {
        const why = `"${node}" would lose power ${
          levels.length === 1 ? "once" : `${levels.length} times`
        }`;
        throw new ProblemError("ha.needs-consent", why);
      }
      const { nodes } = await statusOf(cli);
      const isKept = nodes.find(({ name }) => name === node)?.state === "maintenance";
      // Put the node into maintenance, so that the manager does not fence it during the test.
      if (!isKept) await maintain(cli, node, true);
      try {
        if (acceptRisk === undefined) await untilEmpty(cli, node);
        const tried: Tried[] = [];
        for (const level of levels) {
          // deno-lint-ignore no-await-in-loop -- the node must be back before the next level is
          // tried
          tried.push(...await tryLevel(cli, { node, level, acceptRisk }));
        }
        tell(cli, node, tried);
      } finally {
        if (!isKept) await maintain(cli, node, false);
      }
    });
}

async function levelsOf(cli: Cli, node: string): Promise<readonly number[]> {
  const answer = await cli.client.get<{ devices: readonly { node: string; level: number }[] }>(
    "/v1/fence-devices",
  );
  const own = answer.devices.filter((each) => each.node === node).map(({ level }) => level);
  if (own.length > 0) return [...new Set(own)].sort((a, b) => a - b);
  throw new ProblemError("ha.no-such-fence-device", `"${node}" has no fence device`);
}

async function tryLevel(
  cli: Cli,
  ask: { readonly node: string; readonly level: number; readonly acceptRisk: string | undefined },
): Promise<readonly Tried[]> {
  const { node, level, acceptRisk } = ask;
  const before = await statusOf(cli);
  const boot = before.nodes.find(({ name }) => name === node)?.boot ?? null;
  cli.print.note(`level ${level}: power-cycling "${node}"`);
  const json = { level, ...(acceptRisk !== undefined && { accept_risk: acceptRisk }) };
  const path = `/v1/nodes/${encodeURIComponent(node)}/power-cycle`;
  const { devices } = await cli.client.change<{ devices: readonly Tried[] }>("POST", path, {
    json,
    limitMs: CYCLE_MS,
  });
  const failed = devices.find(({ off }) => !off);
  if (failed !== undefined) {
    throw new ProblemError("ha.fence-device-fails", `"${failed.name}": ${failed.why}`);
  }
  const maintained = { ...before, resources: [] };
  const end = performance.now() + OLD_LIFE_MS;
  const look = async () => {
    const now = await statusOf(cli);
    const lives = now.nodes.some((each) =>
      each.name === node && each.boot === boot && each.silent_ms !== null &&
      each.silent_ms < HEARD_MS
    );
    if (lives && performance.now() > end) {
      return { failed: `"${node}" did not lose power: the devices control the wrong machine` };
    }
    return backAgain(now, { name: node, boot, before: maintained });
  };
  await untilDone(cli, look, BACK_MS);
  return devices;
}

function tell(cli: Cli, node: string, devices: readonly Tried[]): void {
  if (cli.print.format === "json") {
    return cli.print.json({ schema: "pentad.fence-test/1", node, devices });
  }
  for (const { name, why } of devices) {
    const what = why === "" ? "power-cycled the node" : `switched the node off; ${why}`;
    cli.print.note(safeText(`fence device "${name}" ${what}`));
  }
}

async function maintain(cli: Cli, node: string, on: boolean): Promise<void> {
  const path = `/v1/nodes/${encodeURIComponent(node)}/maintenance`;
  await cli.client.change("POST", path, { json: { on }, limitMs: cli.waitMs });
}

async function statusOf(cli: Cli): Promise<StatusDocument> {
  return await cli.client.get<StatusDocument>("/v1/status");
}

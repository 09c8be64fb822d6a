/** What follows `pentad protect`: the verdict, and a move there and back. @module */
import { EXIT, ProblemError } from "../../../base/problem/problem.ts";
import { protectionSummary } from "../../../explain/protection.ts";
import type { ResourceStatus, StatusDocument } from "../../../node/view.ts";
import type { Cli } from "../../cli.ts";
import { untilDone } from "../../client/outcome.ts";
import { answerLine } from "../../output/protection.ts";
import { addressOf, lookAtMove, type ResourceOrGroup, resourcesIn } from "../ha/orders.ts";
import { resourceId } from "../../../base/id.ts";

const LOOK_MS = 250;
/** Time for the standby to notice that its units are disabled, and to report that. */
const VERDICT_MS = 70_000;
const MOVE_MS = 10 * 60_000;
/** Only a slower move shows the manager's reasons, which change with each member of a group. */
const QUIET_MS = 60_000;
/** With these causes, waiting does not help. */
const LASTING: readonly string[] = [
  "single-node",
  "quorum",
  "witness",
  "proof",
  "rule",
  "memory",
  "unreplicated",
  "requirement",
];

/** Prints the first line of `pentad status`, for this service alone. Returns true if it is protected. */
export async function tellVerdict(cli: Cli, id: string): Promise<boolean> {
  const service = await settled(cli, id);
  const { resources } = await cli.client.get<StatusDocument>("/v1/status");
  const ids = resourcesIn(service).map((each) => each.id);
  const summary = protectionSummary({ resources: resources.filter(({ id }) => ids.includes(id)) });
  if (summary !== null && cli.print.format !== "json") {
    cli.print.line(answerLine(cli.print, summary));
  }
  const isProtected = summary?.protected === true;
  if (!isProtected) cli.exit = EXIT.degraded;
  return isProtected;
}

/** Returns the service once it is protected, or once that cannot be expected any more. */
async function settled({ client, io }: Cli, id: string): Promise<ResourceOrGroup> {
  for (const end = performance.now() + VERDICT_MS;;) {
    const now = await client.get<ResourceOrGroup>(addressOf(id));
    const { code, cause = "" } = now.protection ?? {};
    const isFinal = ["ha.protected", "ha.unmanaged", undefined].includes(code) ||
      LASTING.includes(cause);
    if (isFinal || performance.now() > end || io.signal.aborted) return now;
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

export async function prove(cli: Cli, id: string): Promise<void> {
  const { node: home, protection } = await cli.client.get<ResourceStatus>(addressOf(id));
  const standby = protection?.takeover_node ?? null;
  if (home === null || standby === null) {
    throw new ProblemError("ha.cannot-move", `no other node is ready for ${id} now`);
  }
  await move(cli, id, standby);
  await move(cli, id, home);
  await tellVerdict(cli, id);
}

async function move(cli: Cli, id: string, node: string): Promise<void> {
  const ids = resourcesIn(await settled(cli, id)).map((each) => resourceId(each.id));
  const since = (await cli.client.get<StatusDocument>("/v1/status")).config.index;
  cli.print.note(`moving ${id} to ${node}`);
  await cli.client.change("POST", `${addressOf(id)}/migrate`, { json: { node } });
  const quietUntil = performance.now() + (cli.waits ? 0 : QUIET_MS);
  await untilDone(cli, async () => {
    const look = await lookAtMove(cli, { id, ids, node, since, runs: true });
    return "now" in look && performance.now() < quietUntil ? { now: "" } : look;
  }, MOVE_MS);
}

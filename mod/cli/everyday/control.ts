/**
 * `pentad start`, `stop`, `restart` and `move`. They make the same requests as the `ha` commands, but
 * always wait for the effect, and end by saying what is now the case.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { migratesLive } from "../../ha/kinds.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { describeDetail } from "../client/last_failure.ts";
import { type Look, lookAtState, untilDone } from "../client/outcome.ts";
import { tellProtection } from "../client/protection.ts";
import { restartResource } from "../commands/ha/control.ts";
import {
  addressOf,
  lookAtMove,
  requestMove,
  requestState,
  untilTried,
} from "../commands/ha/orders.ts";
import { requestSwitchover } from "../commands/ha/switchover.ts";
import { safeText } from "../output/print.ts";
import { FIND_NODE, withRemedy } from "../remedy.ts";
import type { FoundService } from "./catalog.ts";
import { type NamedService, summarizeService } from "../../explain/services/names.ts";
import { isDatabase } from "./names.ts";
import { documentService } from "./show.ts";
import { describeResult, describeState, isHeld, viewService } from "./wording.ts";

/** The default of `--wait`. A whole server shuts down slowly, and a large guest migrates slowly. */
const WAIT_SECONDS = 900;
const CATCH_UP_MS = 30_000;

export async function startService(cli: Cli, found: FoundService, isDry: boolean): Promise<void> {
  // pentad still wants such a service to run, so only a restart has an effect.
  if (isHeld(found.service, found.status)) return await restartService(cli, found, isDry);
  await changeState(cli, found, { state: "started", isDry });
}

export async function stopService(cli: Cli, found: FoundService, isDry: boolean): Promise<void> {
  await changeState(cli, found, { state: "stopped", isDry });
}

/** Like `systemctl restart`, this starts a service that does not run. */
export async function restartService(cli: Cli, found: FoundService, isDry: boolean): Promise<void> {
  const { service, status } = found;
  const { state, wanted } = summarizeService(service, status);
  if (wanted === "stopped" || wanted === "disabled" || state === "error") {
    return await changeState(cli, found, { state: "started", isDry });
  }

  if (!isDry) cli.print.note(`Restarting ${service.name}.`);
  await restartResource(cli, service.id, { dryRun: isDry, printsJson: !isDry });
  if (isDry) return;

  cli.waitByDefault(WAIT_SECONDS);
  await awaitState(cli, service, listParts(found));
  await reportResult(cli, service);
}

/** Moves a service in the gentlest way that its kind has. */
export async function moveService(
  cli: Cli,
  found: FoundService,
  { node: wanted, isDry }: { readonly node: string | undefined; readonly isDry: boolean },
): Promise<void> {
  const { service, status } = found;
  const node = wanted ?? chooseTarget(found);
  const isSwitchover = isDatabase(service, status);
  if (isSwitchover && !isDry) await awaitReplica(cli, service, node);
  cli.waitByDefault(WAIT_SECONDS);
  const move = isSwitchover && !isDry
    ? await requestSwitchover(cli, service.id, node)
    : await requestMove(cli, "migrate", { id: service.id, node, isDry, printsJson: true });
  if (move === null) return;

  if (move.isThere) cli.print.note(`${service.name} is already on ${node}.`);
  else if (!move.runs) cli.print.note(`Moving ${service.name} to ${node}. It stays stopped.`);
  else cli.print.note(`Moving ${service.name} to ${node}${describeMethod(found)}.`);
  await awaitLook(cli, service, () => lookAtMove(cli, move));
  if (isSwitchover) await awaitState(cli, service, listParts(found));
  await reportResult(cli, service);
}

/**
 * Gives a replica a moment to catch up, as it must after each start. If it needs longer, or its host
 * is down, the switchover refuses, and says why.
 */
async function awaitReplica(cli: Cli, service: NamedService, node: string): Promise<void> {
  const end = performance.now() + Math.min(CATCH_UP_MS, cli.waitMs / 2);
  await untilDone(cli, async () => {
    const status = await cli.client.get<StatusDocument>("/v1/status");
    const database = status.databases?.find(({ name }) => service.id === `ocf:${name}`);
    const isBehind = database?.nodes.includes(node) && !database.current.includes(node);
    const isOnline = status.nodes.some(({ name, state }) => name === node && state === "online");
    const isWaiting = isBehind && isOnline && viewService(service, status).state === "running";
    if (!isWaiting || performance.now() > end) return { done: "" };
    return { now: `the replica on ${node} is catching up` };
  });
}

function describeMethod({ service, status }: FoundService): string {
  if (isDatabase(service, status)) return " by a switchover: the replica there becomes the primary";
  if (service.members.every(migratesLive)) return " by live migration: it keeps running";
  return ": it stops first, and then starts there";
}

/** Returns the node that would take the service over, or else the only other one. */
function chooseTarget({ service, status }: FoundService): string {
  const { node: own, protection } = summarizeService(service, status);
  const standby = protection?.takeover_node ?? null;
  if (standby !== null && standby !== own) return standby;

  const others = status.nodes.map(({ name }) => name).filter((name) => name !== own);
  const [only, ...more] = others;
  if (only === undefined) throw new ProblemError("ha.cannot-move", "there is no other host");
  if (more.length === 0) return only;

  const { name, state } = viewService(service, status);
  if (own === null) throw new ProblemError("ha.cannot-move", `${name} is ${state}`);
  const why = `name the host to which ${name} should move: ${others.join(" or ")}`;
  throw withRemedy(new ProblemError("cli.usage", why), FIND_NODE);
}

async function changeState(
  cli: Cli,
  found: FoundService,
  { state, isDry }: { readonly state: "started" | "stopped"; readonly isDry: boolean },
): Promise<void> {
  const { service, status } = found;
  if (isDry) return void await requestState(cli, service.id, { state, isDry });

  const runs = state === "started";
  const parts = runs ? listParts(found) : listParts(found).toReversed();
  cli.waitByDefault(WAIT_SECONDS);
  for (const id of parts) await requestState(cli, id, { state, isDry, printsJson: true });
  const isAlready = viewService(service, status).state === (runs ? "running" : "stopped");
  const isUnderWay = !isAlready && status.ha.mode !== "disarmed";
  if (isUnderWay) cli.print.note(`${runs ? "Starting" : "Stopping"} ${service.name}.`);

  if (runs) await untilTried(cli, service.name, service.members);
  await awaitState(cli, service, parts, runs);
  await reportResult(cli, service);
}

/** A group starts its members itself. A database and its address are two resources. */
function listParts({ service, status }: FoundService): readonly string[] {
  return isDatabase(service, status) ? service.members : [service.id];
}

/** Without `runs`, each resource is awaited in its wanted state. */
async function awaitState(
  cli: Cli,
  service: NamedService,
  ids: readonly string[],
  runs?: boolean,
): Promise<void> {
  await awaitLook(cli, service, async () => {
    for (const id of ids) {
      const look = await lookAtState(cli, addressOf(id), runs);
      if (!("done" in look)) return look;
    }
    return { done: "" };
  });
}

/** Waits like the `ha` commands, but tells the progress of the whole service, in a user's words. */
async function awaitLook(cli: Cli, service: NamedService, look: () => Promise<Look>) {
  await untilDone(cli, async () => {
    const seen = await look();
    if ("failed" in seen) return seen;
    if ("done" in seen) return { done: "" };

    const status = await cli.client.get<StatusDocument>("/v1/status");
    const summary = viewService(service, status);
    const whole = summarizeService(service, status);
    const cause = summary.state === "waiting" ? whole.reason : describeDetail(whole);
    return { now: describeState(summary) + (cause === "" ? "" : ` (${safeText(cause)})`) };
  });
}

async function reportResult(cli: Cli, service: NamedService): Promise<void> {
  const status = await cli.client.get<StatusDocument>("/v1/status");
  const shown = documentService(service, status);
  if (cli.print.format === "json") return cli.print.json({ schema: "pentad.service/1", ...shown });

  if (shown.state === "running") await tellProtection(cli, addressOf(service.id));
  cli.print.line(safeText(describeResult(shown)));
}

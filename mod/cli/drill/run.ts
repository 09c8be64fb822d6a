/**
 * Carries out a drill from another node: shows what will happen, asks for confirmation, requests
 * the drill, monitors it, and reports the result. The drill runs to completion even if this command
 * exits early.
 *
 * @module
 */
import type { WitnessState } from "../../api/node/storage_node.ts";
import {
  type Drill,
  DRILL_FILE,
  DRILL_NOTICE_MS,
  DRILL_SECONDS,
  type DrillKind,
  drillText,
  isUnderWay,
  parseDrill,
  printDrill,
} from "../../base/cluster/drill.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { EXIT, ProblemError } from "../../base/problem/problem.ts";
import { formatMillis } from "../../base/time.ts";
import { timingOf } from "../../base/timing.ts";
import { profileOf } from "../../explain/mod.ts";
import type { NodeStatus, StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { configAddress } from "../client/client.ts";
import { isProblem } from "../client/config_change.ts";
import { settledStatus } from "../client/settled_status.ts";
import { makeFoldersAbove, readTreeFile, writeTreeFile } from "../client/tree_file.ts";
import { foresee } from "../commands/simulate.ts";
import { LongestOutage, type Outage, repeatCheck, succeeds } from "./client_check.ts";
import { type DrillPlan, lengthOf, lossIn, movesIn, obstacleIn, within } from "./plan.ts";
import { type Away, resultOf, Timeline } from "./timeline.ts";

const LOOK_MS = 200;
/** How long the node may take to respond to the drill request. */
const ANSWER_MS = 10_000;
/** How long a node may take to return after a drill: longer if its host reboots. */
const BACK_MS = { daemon: 120_000, host: 1_800_000 } as const;

/** The options of a drill. */
export interface DrillOptions {
  readonly seconds: number | undefined;
  readonly keepHost: boolean;
  readonly yes: boolean;
  readonly dryRun: boolean;
  readonly acceptWarnings: boolean;
  /** A command on this host that succeeds while the service answers. */
  readonly check: string | undefined;
}

export async function runDrill(
  cli: Cli,
  { kind, name }: { readonly kind: DrillKind; readonly name: string },
  options: DrillOptions,
): Promise<void> {
  const status = await settledStatus(cli);
  const node = victimIn(status, name);
  const full = await planOf(cli, { status, kind, node }, options.acceptWarnings);
  const seconds = options.seconds ?? Math.min(DRILL_SECONDS.max, lengthOf(status, full.moves));
  // If the host reboots, there is no telling when it will be back, so assume that all resources
  // move. Otherwise, expect only the moves that happen before the drill ends.
  const plan = kind === "kill" && !options.keepHost ? full : within(full, 1000 * seconds);
  const what = drillText({ kind, node: name, seconds, host: !options.keepHost });
  tellPlan(cli, plan, { what, isReset: kind === "kill" && !options.keepHost });
  if (options.dryRun) {
    cli.exit = EXIT.changes;
    if (cli.print.format !== "json") return;
    return cli.print.json({ schema: "pentad.drill-plan/1", seconds, ...plan });
  }
  if (!options.yes) throw new ProblemError("ha.drill-consent", what);
  if (options.check !== undefined && !await succeeds(options.check)) {
    throw new ProblemError("ha.drill-unsafe", `the check is already failing: ${options.check}`);
  }
  const drill = await order(cli, {
    ...{ kind, node: name, boot: node.boot ?? "", seconds, host: !options.keepHost },
    ...{ at: Date.now(), state: "ordered", said: "" },
  });
  cli.print.note(`now: ${drillText(drill)}`);
  const timeline = new Timeline(plan, awayIn(status, node, drill));
  const outage = await follow(cli, { drill, timeline, check: options.check });
  await report(cli, { plan, drill, timeline, outage });
}

/** Returns the target node of a drill; throws if the node is not a valid target. */
function victimIn({ nodes }: StatusDocument, name: string): NodeStatus {
  const node = nodes.find((each) => each.name === name);
  if (node === undefined) {
    const names = nodes.map((each) => each.name).join(", ");
    throw new ProblemError(
      "ha.no-such-node",
      `there is no node "${name}"; the nodes are: ${names}`,
    );
  }
  if (!node.self) return node;
  const why =
    `"${name}" is this node, which cannot observe its own failure: run the drill from another node`;
  throw new ProblemError("ha.node-unfit", why);
}

/** Throws `ha.drill-unsafe` if the drill would do harm. */
export async function planOf(
  cli: Cli,
  { status, kind, node }: {
    readonly status: StatusDocument;
    readonly kind: DrillKind;
    readonly node: NodeStatus;
  },
  acceptWarnings: boolean,
): Promise<DrillPlan> {
  const { name } = node;
  const obstacle = obstacleIn(status, name, acceptWarnings);
  if (obstacle !== null) throw new ProblemError("ha.drill-unsafe", obstacle);
  const resources = status.resources.filter((each) =>
    each.node === name && each.state === "started"
  )
    .map(({ id }) => id);
  const plan = { kind, node: name, resources };
  if (kind === "cut" && node.disk_pulse_s !== null && !await hasFarWitness(cli)) {
    const stays = `${name} still shows signs of life on the shared disk`;
    return { ...plan, moves: [], stays };
  }
  const result = await foresee(cli, [{ event: "power", node: name, to: "off" }]);
  const lost = status.resources.filter(({ state }) => state === "error").map(({ id }) => id);
  const loss = lossIn(result, lost);
  if (loss !== null) throw new ProblemError("ha.drill-unsafe", loss);
  return { ...plan, moves: movesIn(result), stays: null };
}

/**
 * True if the witness is reached over the network, so that cutting off the node also cuts it off
 * from the witness.
 */
async function hasFarWitness(cli: Cli): Promise<boolean> {
  const { place = null } = await cli.client.get<Partial<WitnessState>>("/v1/storage/witness");
  return place !== null;
}

function tellPlan(
  cli: Cli,
  { kind, node, resources, moves, stays }: DrillPlan,
  { what, isReset }: { readonly what: string; readonly isReset: boolean },
): void {
  if (cli.print.format === "json") return;
  cli.print.line(what);
  if (kind === "hang") {
    cli.print.line(
      "if systemd or the watchdog restarts the node first, its resources will restart there",
    );
  }
  if (isReset) {
    cli.print.line(
      "this affects the whole host like a power cut; with --keep-host, or if the host has no " +
        "watchdog device, only pentad and its resources are killed",
    );
  }
  if (stays !== null) cli.print.line(`nothing will move: ${stays}`);
  else if (resources.length === 0) cli.print.line(`no resources are running on ${node}`);
  if (moves.length === 0) return;
  cli.print.table(
    ["RESOURCE", "NOW", "THEN", "DOWN FOR ABOUT"],
    moves.map(({ id, to, startedMs }) => [id, node, to, formatMillis(startedMs)]),
  );
}

/** Requests the drill, and returns it as accepted by the node. */
async function order(cli: Cli, drill: Drill): Promise<Drill> {
  const { text, version } = await readTreeFile(cli, DRILL_FILE);
  const former = parseDrill(encodeText(text));
  if (isUnderWay(former, Date.now()) && former.node !== drill.node) {
    throw new ProblemError("ha.drill-unsafe", `another drill is under way: ${drillText(former)}`);
  }
  if (version === 0) await makeFoldersAbove(cli, DRILL_FILE);
  const reason = `a drill: ${drillText(drill)}`;
  await writeTreeFile(cli, DRILL_FILE, { bytes: printDrill(drill), version, reason });
  const end = performance.now() + Math.min(ANSWER_MS, cli.waitMs);
  for (;;) {
    const now = await readHere(cli);
    const answer = now.drill;
    if (answer?.at !== drill.at || answer.node !== drill.node) {
      throw new ProblemError("ha.drill-refused", "another user has requested a different drill");
    }
    if (answer.state === "begun") return answer;
    if (answer.state !== "ordered") throw new ProblemError("ha.drill-refused", answer.said);
    if (performance.now() > end && await withdraw(cli, now.version)) {
      const why = `"${drill.node}" did not answer; its version may not support drills`;
      throw new ProblemError("ha.drill-refused", why);
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

/**
 * Reads the drill's state file from this node's local copy of the configuration, because the drill
 * may already have cost a two-node cluster its quorum.
 */
async function readHere(
  cli: Cli,
): Promise<{ readonly drill: Drill | null; readonly version: number }> {
  const { bytes, headers } = await cli.client.send("GET", configAddress(DRILL_FILE));
  const version = Number(headers.get("ETag")?.replaceAll('"', "") ?? 0);
  return { drill: parseDrill(bytes), version };
}

/** Withdraws a drill request; returns false if the node has responded in the meantime. */
async function withdraw(cli: Cli, version: number): Promise<boolean> {
  try {
    const headers = { "If-Match": `"${version}"`, "Pentad-Reason": "the node did not answer" };
    await cli.client.send("DELETE", configAddress(DRILL_FILE), { headers, limitMs: cli.waitMs });
    return true;
  } catch (error) {
    if (isProblem(error, "config.version-mismatch")) return false;
    throw error;
  }
}

/**
 * Describes how long the node is down in this drill, and whether its daemon restarts or its
 * watchdog resets it.
 */
function awayIn(
  status: StatusDocument,
  { armed }: NodeStatus,
  { kind, boot, seconds }: Drill,
): Away {
  const { leaseMs, watchdogMs, slackMs } = timingOf(profileOf(status));
  const resetMs = kind === "hang" && armed === true ? leaseMs + watchdogMs + slackMs : null;
  return { ms: 1000 * seconds, boot, restarts: kind === "kill", resetMs };
}

/**
 * Monitors the drill until it is over. Returns the longest period during which `check`, the user's
 * command for probing the service, kept failing.
 */
async function follow(
  cli: Cli,
  { drill, timeline, check }: {
    readonly drill: Drill;
    readonly timeline: Timeline;
    readonly check: string | undefined;
  },
): Promise<Outage | null> {
  const ms = 1000 * drill.seconds;
  await new Promise((resolve) => setTimeout(resolve, DRILL_NOTICE_MS));
  const began = performance.now();
  const limitMs = ms + (drill.kind !== "cut" && drill.host ? BACK_MS.host : BACK_MS.daemon);
  const outage = new LongestOutage();
  const end = new AbortController();
  const checks = check === undefined
    ? null
    : repeatCheck(check, end.signal, (answers, at) => outage.note(answers, at - began));
  let told = "";
  while (!timeline.isOver && performance.now() - began < limitMs && !cli.io.signal.aborted) {
    const status = await cli.client.get<StatusDocument>("/v1/status").catch(() => null);
    if (status !== null) timeline.look(status, performance.now() - began);
    const now = stageOf(timeline, drill.node);
    if (now !== told) cli.print.note(now);
    told = now;
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
  end.abort();
  await checks;
  return outage.result;
}

function stageOf({ phases, services }: Timeline, node: string): string {
  const moved = services.filter(({ to }) => to !== null);
  if (phases.backMs !== null) return `${node} is back`;
  if (moved.length > 0) {
    return `running again: ${moved.map(({ id, to }) => `${id} on ${to}`).join(", ")}`;
  }
  if (phases.deadMs !== null) return `${node} is proven dead`;
  return phases.detectedMs === null ? `${node} still counts as online` : `${node} is silent`;
}

interface Course {
  readonly plan: DrillPlan;
  readonly drill: Drill;
  readonly timeline: Timeline;
  readonly outage: Outage | null;
}

async function report(cli: Cli, course: Course): Promise<void> {
  const { plan, drill, timeline, outage } = course;
  const { phases, services } = timeline;
  const lessons = [
    ...timeline.lessons(),
    ...(outage?.toMs === null
      ? [{ what: "the service is still failing the check", fix: "pentad explain" }]
      : []),
  ];
  const result = resultOf(timeline, lessons);
  if (lessons.length > 0) cli.exit = EXIT.degraded;
  if (cli.print.format === "json") {
    const { kind, node, seconds, host } = drill;
    cli.print.json({
      ...{ schema: "pentad.drill/1", kind, node, seconds, host, result },
      ...{ phases, services, outage, expected: plan.moves, lessons },
    });
  } else {
    cli.print.table(["PHASE", "AFTER", "EXPECTED"], rowsOf(course));
    for (const { what, fix } of lessons) {
      cli.print.line(`! ${what}`);
      cli.print.hintLine(`  fix     ${fix}`);
    }
    cli.print.line(result);
  }
  await store(cli, { ...drill, state: "over", said: result });
}

function rowsOf({ plan, drill, timeline, outage }: Course): readonly (readonly string[])[] {
  const { node, moves } = plan;
  const { phases, services } = timeline;
  const [first] = moves;
  const told = (ms: number | null | undefined) => typeof ms === "number" ? formatMillis(ms) : "–";
  const answers = outage?.toMs ?? null;
  return [
    [`${node} is silent`, told(phases.detectedMs), told(first?.detectedMs)],
    [`${node} is proven dead`, told(phases.deadMs), told(first?.deadMs)],
    ...services.map(({ id, to, startedMs }) => [
      to === null ? `${id} stayed` : `${id} runs on ${to}`,
      told(startedMs),
      told(moves.find((each) => each.id === id)?.startedMs),
    ]),
    ...(answers === null ? [] : [["the service answers again", told(answers), "–"]]),
    [`${node} is back`, told(phases.backMs), told(drill.host ? null : 1000 * drill.seconds)],
  ];
}

/**
 * Stores the drill's result so that every node logs it as an event. If that fails, the printed
 * report is not affected.
 */
async function store(cli: Cli, drill: Drill): Promise<void> {
  try {
    const { text, version } = await readTreeFile(cli, DRILL_FILE);
    if (parseDrill(encodeText(text))?.at !== drill.at) return;
    const bytes = printDrill(drill);
    await writeTreeFile(cli, DRILL_FILE, { bytes, version, reason: "the drill is over" });
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    cli.print.note(`the result was not recorded in the cluster's events: ${error.problem.why}`);
  }
}

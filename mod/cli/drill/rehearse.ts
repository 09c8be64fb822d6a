/**
 * `pentad drill rehearse`: checks whether a takeover would work, without causing a failure.
 *
 * @module
 */
import {
  type DrillSchedule,
  nextInTurn,
  parseSchedule,
  printSchedule,
  SCHEDULE_FILE,
} from "../../api/drill_schedule.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { EXIT, ProblemError } from "../../base/problem/problem.ts";
import type { PastEvent, StatusDocument } from "../../node/view.ts";
import type { Finding } from "../check/finding.ts";
import { printFindings } from "../check/print.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { settledStatus } from "../client/settled_status.ts";
import { readTreeFile, writeTreeFile } from "../client/tree_file.ts";
import { findingsOf, type Scene, startsIn, UNTESTED, verdictOf } from "./rehearsal.ts";
import type { Move } from "./plan.ts";
import { missingHere } from "./programs.ts";
import { planOf } from "./run.ts";

const EVENTS_MAX = 5000;

interface Defined {
  readonly id: string;
  readonly properties: Readonly<Record<string, string>>;
}

interface Verdict {
  readonly result: "worked" | "failed" | "skipped";
  readonly said: string;
  readonly findings: readonly Finding[];
}

/**
 * Rehearses the failure of the named node, or by default of the next node in round-robin order. If
 * `isRecorded` is true, the result is stored in the rehearsal schedule, and every node logs it as
 * an event.
 */
export async function rehearseDrill(
  cli: Cli,
  name: string | undefined,
  isRecorded: boolean,
): Promise<void> {
  const status = await settledStatus(cli);
  const { text, version } = await readTreeFile(cli, SCHEDULE_FILE);
  const schedule = parseSchedule(encodeText(text));
  const names = status.nodes.map((each) => each.name);
  const chosen = name ?? nextInTurn(names, schedule?.last?.node ?? null);
  const verdict = await judge(cli, status, chosen);
  const { result, said, findings } = verdict;
  if (result !== "worked") cli.exit = EXIT.degraded;
  if (isRecorded && schedule !== null) {
    const last = { at: Date.now(), node: chosen, result, said };
    await record(cli, { ...schedule, last }, version);
  }
  if (cli.print.format === "json") {
    return cli.print.json({
      ...{ schema: "pentad.rehearsal/1", node: chosen, result, said },
      ...{ findings, untested: UNTESTED },
    });
  }
  if (findings.length > 0) printFindings(cli, findings);
  cli.print.note(UNTESTED);
  cli.print.line(`${chosen}: ${said}`);
}

async function judge(cli: Cli, status: StatusDocument, name: string): Promise<Verdict> {
  const node = status.nodes.find((each) => each.name === name);
  if (node === undefined) {
    const names = status.nodes.map((each) => each.name).join(", ");
    throw new ProblemError(
      "ha.no-such-node",
      `there is no node "${name}"; the nodes are: ${names}`,
    );
  }
  try {
    // Accept any cluster warnings: unlike a real drill, a rehearsal does not take a node down.
    const { moves } = await planOf(cli, { status, kind: "kill", node }, true);
    const scene = { status, node, moves, ...await meansOf(cli, status, moves) };
    const findings = findingsOf(scene);
    return { ...verdictOf(scene, findings), findings };
  } catch (error) {
    if (!isProblem(error, "ha.drill-unsafe")) throw error;
    const { why } = (error as ProblemError).problem;
    return { result: "skipped", said: `not done: ${why}`, findings: [] };
  }
}

/**
 * Reads what a takeover needs: fence devices, shared disks, and the durations of earlier takeovers.
 */
async function meansOf(
  cli: Cli,
  { node: self }: StatusDocument,
  moves: readonly Move[],
): Promise<Pick<Scene, "devices" | "disks" | "starts" | "missing">> {
  const [{ devices }, { view }, { events }, { resources }] = await Promise.all([
    cli.client.get<Pick<Scene, "devices">>("/v1/fence-devices"),
    cli.client.get<{ readonly view: Partial<Pick<Scene, "disks">> }>("/v1/storage"),
    cli.client.get<{ readonly events: readonly PastEvent[] }>(
      `/v1/past-events?limit=${EVENTS_MAX}`,
    ),
    cli.client.get<{ readonly resources: readonly Defined[] }>("/v1/ha/resources"),
  ]);
  const here = new Set(moves.filter(({ to }) => to === self?.name).map(({ id }) => id));
  const checked = resources.filter(({ id }) => cli.isHere && here.has(id))
    .map(async ({ id, properties }) => [id, await missingHere(id, properties)] as const);
  const missing = new Map(await Promise.all(checked));
  return { devices, disks: view.disks ?? [], starts: startsIn(events), missing };
}

/**
 * Stores a rehearsal's result in the schedule file, unless the schedule has been changed or another
 * node has already stored its result.
 */
async function record(cli: Cli, schedule: DrillSchedule, version: number): Promise<void> {
  const what = { bytes: printSchedule(schedule), version, reason: "the scheduled rehearsal" };
  try {
    await writeTreeFile(cli, SCHEDULE_FILE, what);
  } catch (error) {
    if (!isProblem(error, "config.version-mismatch")) throw error;
  }
}

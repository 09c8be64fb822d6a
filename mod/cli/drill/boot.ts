/**
 * `pentad drill boot`: tests whether virtual machines would start from their copies on other nodes.
 *
 * @module
 */
import { minuteOf, timeText } from "../../api/drill_schedule.ts";
import {
  BOOT_TESTS_FILE,
  type BootTestPlan,
  type BootTestResult,
  parseBootTests,
  printBootTests,
} from "../../base/cluster/boot_tests.ts";
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { EXIT, ProblemError } from "../../base/problem/problem.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { untilDone } from "../client/outcome.ts";
import { editTreeFile, makeFoldersAbove, readTreeFile } from "../client/tree_file.ts";
import { localDate } from "../output/status.ts";

/**
 * Time limit for a boot test. It is longer than a single test takes, because another virtual
 * machine may be tested first.
 */
const LIMIT_MS = 30 * 60_000;

/** The options given by the user; with none, the latest results are shown. */
export interface BootTestRequest {
  readonly machine: string | undefined;
  /** The time of day for the nightly boot tests, or `off` to disable them. */
  readonly nightly: string | undefined;
}

export async function testBoots(cli: Cli, { machine, nightly }: BootTestRequest): Promise<void> {
  if (nightly !== undefined) {
    const minute = nightly === "off" ? null : minuteOf(nightly);
    if (minute === null && nightly !== "off") {
      throw new ProblemError("cli.usage", `expected a time (HH:MM) or "off", not "${nightly}"`);
    }
    await change(cli, (plan) => ({ ...plan, minute, since: Date.now() }));
  }
  if (machine === undefined) return show(cli, await planOf(cli));
  const id = await machineNamed(cli, machine);
  const before = (await planOf(cli)).results[id]?.at;
  await change(cli, (plan) => ({ ...plan, asked: { ...plan.asked, [id]: Date.now() } }));
  let found: BootTestResult | undefined;
  await untilDone(cli, async () => {
    found = (await planOf(cli)).results[id];
    if (found !== undefined && found.at !== before) return { done: "" };
    return { now: `waiting for another node to boot its copy of ${id}` };
  }, LIMIT_MS);
  if (found === undefined) return;
  if (found.result !== "worked") cli.exit = EXIT.degraded;
  if (cli.print.format === "json") return cli.print.json(documentOf(id, found));
  cli.print.line(`${id} ${found.said} (its copy on ${found.node})`);
}

async function planOf(cli: Cli): Promise<BootTestPlan> {
  return parseBootTests(encodeText((await readTreeFile(cli, BOOT_TESTS_FILE)).text));
}

async function change(cli: Cli, edit: (plan: BootTestPlan) => BootTestPlan): Promise<void> {
  await makeFoldersAbove(cli, BOOT_TESTS_FILE);
  await editTreeFile(
    cli,
    BOOT_TESTS_FILE,
    (text) => decodeText(printBootTests(edit(parseBootTests(encodeText(text))))),
    "boot tests of virtual machines",
  );
}

/** Returns the id of a running virtual machine; `100` stands for `vm:100`. */
async function machineNamed(cli: Cli, name: string): Promise<string> {
  const id = /^\d+$/.test(name) ? `vm:${name}` : name;
  const { resources } = await cli.client.get<StatusDocument>("/v1/status");
  const machines = resources.filter((each) => each.id.startsWith("vm:"));
  const found = machines.find((each) => each.id === id);
  if (found === undefined) {
    const known = machines.map((each) => each.id).join(", ") || "none";
    throw new ProblemError("ha.no-such-resource", `there is no virtual machine "${id}" (${known})`);
  }
  if (found.state === "started") return id;
  throw new ProblemError(
    "cli.usage",
    `${id} is ${found.state}; only a running machine can be tested`,
  );
}

function documentOf(id: string, { at, ...result }: BootTestResult) {
  return { id, at: new Date(at).toISOString(), ...result };
}

function show(cli: Cli, { minute, results }: BootTestPlan): void {
  const all = Object.entries(results).toSorted(([a], [b]) => a < b ? -1 : 1);
  if (all.some(([, { result }]) => result === "failed")) cli.exit = EXIT.degraded;
  if (cli.print.format === "json") {
    return cli.print.json({
      ...{ schema: "pentad.boot-tests/1", nightly: minute === null ? null : timeText(minute) },
      results: all.map(([id, result]) => documentOf(id, result)),
    });
  }
  cli.print.note(
    minute === null
      ? "nightly tests are off; enable them with pentad drill boot --nightly 03:00"
      : `each copy is tested every night at ${timeText(minute)}`,
  );
  if (all.length === 0) return;
  cli.print.table(
    ["MACHINE", "TESTED", "ON", "RESULT"],
    all.map(([id, { at, node, said }]) => [id, localDate(at), node, said]),
  );
}

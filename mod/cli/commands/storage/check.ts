/**
 * `pentad storage check`: tests whether a disk can really be used for fencing. Needs no daemon, and
 * stores the result.
 *
 * @module
 */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { KeptTest } from "../../../base/cluster/disk_test.ts";
import { EXIT, ProblemError } from "../../../base/problem/problem.ts";
import {
  type CheckAnswer,
  type CheckCall,
  checkDisk,
  type CheckResult,
  isInUse,
} from "../../../host/scsi/check.ts";
import type { DiskReport } from "../../../host/ports.ts";
import type { Cli } from "../../cli.ts";
import { DiskHand } from "./disk_client.ts";
import { safeText } from "../../output/print.ts";
import { readSettingsFile } from "../../settings_file.ts";
import { settingsOption } from "../settings_option.ts";

const EXITS = { "fences": EXIT.ok, "unproven": EXIT.degraded, "cannot-fence": EXIT.failed };
const GRADES = { yes: "good", no: "bad", unseen: "warn" } as const;

export function checkCommand(cli: Cli): CommandUnknownOpts {
  return new Command("check")
    .description(
      "test whether a shared disk can be used to fence nodes; the disk must not be in use",
    )
    .argument("<device>")
    .option(
      "--second <device>",
      "another path to the same disk; default: found automatically, if there is one",
    )
    .addOption(settingsOption())
    .action(async (device, { second, settings }) => {
      const port = await cli.wiring.disks();
      const hands: DiskHand[] = [];
      const hold = async (path: string) => {
        const hand = await DiskHand.open(port, path, cli.waitMs);
        hands.push(hand);
        return hand;
      };
      try {
        let first = await hold(device);
        const report = await first.report();
        refuseUsed(isInUse(report));
        const [pathA, ...more] = report.paths;
        if (second === undefined && pathA !== undefined && more.length > 0) {
          first = await hold(pathA);
        }
        const others = second === undefined ? more : [second];
        const about = { name: report.name, model: report.model };
        let seen: Checked | null = null;
        // A storage array may treat two paths to a disk as one, with a single SCSI registration for
        // both. In that case, repeat the test with the next path.
        for (const path of others) {
          const other = await hold(path);
          refuseOther(report, await other.report());
          seen = { ...about, first, second: other, ...await test(first, other) };
          if (!seen.shared) break;
        }
        seen ??= { ...about, first, second: null, ...await test(first, null) };
        const { verdict, steps } = seen;
        const unit = about.name === null ? about.model : `${about.model} ${about.name}`;
        await keep(cli, settings, { unit, verdict, steps, disk: device, path: device });
        tell(cli, seen);
      } finally {
        for (const hand of hands) hand.close();
      }
    });
}

interface Checked extends CheckResult {
  readonly first: DiskHand;
  readonly second: DiskHand | null;
  readonly name: string | null;
  readonly model: string;
}

async function test(first: DiskHand, second: DiskHand | null): Promise<CheckResult> {
  const check = checkDisk({ keys: [randomKey(), randomKey()], pair: second !== null });
  let next = check.next();
  while (next.done !== true) {
    const { on } = next.value;
    next = check.next(await make(next.value, on === "first" ? first : second ?? first));
  }
  return next.value;
}

function tell(cli: Cli, { first, second, name, model, verdict, steps }: Checked): void {
  cli.exit = EXITS[verdict];
  if (cli.print.format === "json") {
    const answer = { schema: "pentad.storage-check/1", device: first.path, name, model };
    return cli.print.json({
      ...answer,
      verdict,
      steps: steps.map((each) => ({ ...each, optional: each.optional === true })),
    });
  }
  cli.print.table(
    ["SEEN", "WHAT", "ANSWER"],
    steps.map(({ what, seen, detail, optional }) => [
      cli.print.state(seen, optional === true && seen === "no" ? "warn" : GRADES[seen]),
      what,
      safeText(detail),
    ]),
  );
  cli.print.line(`verdict: ${verdict}`);
  if (second === null) {
    cli.print.note("for the remaining tests, specify another path to the disk with --second");
  }
}

/**
 * Stores the result for `storage show`. If that fails, the command still succeeds, because its main
 * purpose is to print the result.
 */
async function keep(
  cli: Cli,
  settings: string,
  seen: Omit<KeptTest, "by" | "at">,
): Promise<void> {
  const { keepDiskTest } = await import("../../../host/linux/disk/test_results.ts");
  try {
    const { state } = await readSettingsFile(cli.io, settings);
    await keepDiskTest(state, { by: "check", at: Date.now(), ...seen });
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    cli.print.note(`the result was not saved: ${why}`);
  }
}

/**
 * Runs one step of the disk test. A hung disk is returned as a result, not thrown, so that the test
 * can continue and remove the SCSI registrations that it has created.
 */
function make(call: CheckCall, hand: DiskHand): Promise<CheckAnswer> {
  if (call.call === "command") return hand.command(call.command);
  return call.call === "inspect" ? hand.inspect() : hand.tryWrite();
}

function refuseUsed(why: string | null): void {
  if (why !== null) throw new ProblemError("storage.in-use", why);
}

/**
 * Throws if two paths lead to different disks. Disks are compared by the name that the device
 * reports; files that emulate a disk have no such name and are compared by path.
 */
function refuseOther(one: DiskReport, other: DiskReport): void {
  if (one.name === null ? one.paths[0] === other.paths[0] : one.name === other.name) return;
  const [a, b] = [one, other].map(({ name, paths }) => `"${paths[0]}" (${name ?? "no name"})`);
  throw new ProblemError("cli.usage", `${a} and ${b} are two different disks`);
}

function randomKey(): string {
  return crypto.getRandomValues(new Uint8Array(8)).toHex();
}

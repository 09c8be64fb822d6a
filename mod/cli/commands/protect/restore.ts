/** `pentad restore`: a service, or some of its files, as they were at an earlier time. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { EXIT, ProblemError } from "../../../base/problem/problem.ts";
import type { Cli } from "../../cli.ts";
import {
  DRY_RUN_HELP,
  type OperationCall,
  runOperation,
  runUnlessInterrupted,
} from "../../client/operation.ts";
import { mustAgree } from "../../join/ask.ts";
import { safeText } from "../../output/print.ts";

/** Before it answers, the daemon may read the disk's list of snapshots. */
const CHECK_MS = 5 * 60_000;
const EXAMPLES = `
Examples:
  pentad restore office --to 14:00 /etc/postfix
  pentad restore office --to before-upgrade
  pentad restore office --to "yesterday 18:00"`;

interface Restored {
  readonly snapshot: { readonly id: number };
  readonly plan: readonly string[];
  readonly undo: { readonly command: string } | null;
}

export interface SnapshotRestore {
  readonly name: string;
  /** What the user has typed for the snapshot. */
  readonly to: string;
  /** Empty for the whole service. */
  readonly paths: readonly string[];
  readonly yes?: true | undefined;
  readonly dryRun?: true | undefined;
}

export function restoreCommand(cli: Cli): CommandUnknownOpts {
  return new Command("restore")
    .description("return a service to a snapshot, or get single files back while it runs")
    .addHelpText("after", EXAMPLES)
    .argument("<name>", "a protected service, as pentad list names it")
    .argument("[paths...]", "only these files and directories, as the service sees them")
    .option("--to <when>", "a snapshot's name or ID, or a time in this terminal's time zone")
    .option("--yes", "do not ask before the change")
    .option("--dry-run", DRY_RUN_HELP)
    .action(async (name, paths, { to, yes, dryRun }) => {
      if (to === undefined) {
        const why = `name a snapshot or a time with --to; pentad snapshot list ${name} shows them`;
        throw new ProblemError("cli.usage", why);
      }
      await restoreFromSnapshot(cli, { name, to, paths, yes, dryRun });
    });
}

/** Shows the plan, asks, and follows the restore. With `yes`, the operation prints its own plan. */
export async function restoreFromSnapshot(cli: Cli, wish: SnapshotRestore): Promise<void> {
  const { name, paths, yes, dryRun } = wish;
  let { to } = wish;

  if (dryRun || !yes) {
    const planned = await runOperation<Restored>(cli, buildCall(wish, { plan_only: true }));
    // Neither --quiet nor --json may hide what the question is about.
    for (const line of planned.result?.plan ?? []) cli.io.err(`${safeText(line)}\n`);
    if (dryRun) {
      cli.exit = EXIT.changes;
      if (cli.print.format === "json") cli.print.json(planned);
      return;
    }
    await mustAgree(cli);
    // The same time may mean a newer snapshot by now.
    to = String(planned.result?.snapshot.id);
  }

  const call = buildCall({ ...wish, to }, { agreed: !yes });
  const ended = await runUnlessInterrupted<Restored>(cli, call, {});
  if (cli.print.format === "json") return cli.print.json(ended);

  const { snapshot, undo } = ended.result ?? {};
  const what = paths.length === 0 ? "has returned to" : "has those files back from";
  cli.print.line(safeText(`${name} ${what} snapshot ${snapshot?.id}.`));
  cli.print.line(safeText(`To undo that, run: ${undo?.command}`));
}

function buildCall({ name, to, paths }: SnapshotRestore, more: object): OperationCall {
  const input = { to, time_zone: Temporal.Now.timeZoneId(), ...more };
  const path = `/v1/services/${encodeURIComponent(name)}/restore`;
  const call = { method: "POST", printsJson: true, checkMs: CHECK_MS } as const;
  if (paths.length === 0) return { ...call, path, input };
  return { ...call, path: `${path}-paths`, input: { ...input, paths } };
}

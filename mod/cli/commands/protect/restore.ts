/** `pentad restore`: a service, or some of its files, as they were at an earlier time. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import { EXIT, ProblemError } from "../../../base/problem/problem.ts";
import type { BackupRestore } from "../../backup/recovery.ts";
import type { Cli } from "../../cli.ts";
import {
  DRY_RUN_HELP,
  type OperationCall,
  runOperation,
  runUnlessInterrupted,
} from "../../client/operation.ts";
import { mustAgree } from "../../join/ask.ts";
import { safeText } from "../../output/print.ts";
import { addKey } from "./mod.ts";

/** Before it answers, the daemon may read the disk's list of snapshots. */
const CHECK_MS = 5 * 60_000;
const EXAMPLES = `
Examples:
  pentad restore office --to 14:00 /etc/postfix
  pentad restore office --to before-upgrade
  pentad restore office --to "yesterday 18:00"
  pentad restore office --repository sftp:backup@nas:/pentad
  pentad restore office --to 14:00 --as office-old`;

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
  /** The backup of which `to` is the import. The user has seen the plan for that. */
  readonly backup?: string;
}

export function restoreCommand(cli: Cli): CommandUnknownOpts {
  return new Command("restore")
    .description(
      "return a service to a snapshot or a backup, or get single files back while it runs",
    )
    .addHelpText("after", EXAMPLES)
    .argument("<name>", "a protected service, as pentad list names it")
    .argument("[paths...]", "only these files and directories, as the service sees them")
    .option("--to <when>", "a name, an ID, a local time or latest, the default with --repository")
    .option("--repository <location>", "use a backup there; a new pair gets a whole server from it")
    .option("--password-file <file>", "has the repository's password; without it, you are asked")
    .option("--env-file <file>", "has lines NAME=VALUE for restic, such as the keys for S3")
    .option("--as <name>", "only make a copy to look at, which has no network")
    .option("--discard", "remove the copy with this name from this host")
    .option("--original-is-gone", "on a new pair: your word that the original will never run again")
    .option("--trust-definition", "there, with --yes: accept the backup's commands and privileges")
    .option("--size <size>", "there: of the replicated disk; default: that of the former one")
    .option("--place <place>", "there: the volume group, thin pool or directory for that disk")
    .option("--link <link>", "there: the interface or network for replication")
    .option("--standby <node>", "there: the node that takes over, if there are more than two")
    .option("--waive <key>", "there: accept a finding; may be repeated", addKey)
    .option("--yes", "do not ask before the change")
    .option("--dry-run", DRY_RUN_HELP)
    .action((name, paths, options) =>
      restore(cli, { ...options, name, paths }).catch(async (error) => {
        const { adviseRepository } = await import("../../backup/remedies.ts");
        throw await adviseRepository(cli, { ...options, name }, error);
      })
    );
}

async function restore(
  cli: Cli,
  wish: BackupRestore & { readonly discard?: true | undefined },
): Promise<void> {
  const { name, paths, to, yes, dryRun, discard, repository, as, ...others } = wish;
  if (discard) {
    if ([to, dryRun, repository, as, ...paths, ...Object.values(others)].some(Boolean)) {
      throw new ProblemError("cli.usage", "--discard takes only the name of a copy");
    }
    return await (await import("../../backup/copies.ts")).discardCopy(cli, name);
  }
  if (to?.trim() === "") {
    const why = "--to is empty; give it a name, an ID, a time or the word latest";
    throw new ProblemError("cli.usage", why);
  }
  if (repository === undefined && Object.keys(others).length > 0) {
    throw new ProblemError("cli.usage", "these options are for a backup; add --repository");
  }

  if (repository !== undefined || as !== undefined) {
    const made = await (await import("../../backup/recovery.ts")).restoreFromBackup(cli, wish);
    if (made === null) return;
    const { snapshot, backup } = made;
    return await restoreFromSnapshot(cli, { name, to: snapshot, paths, yes: true, backup });
  }
  if (to === undefined) {
    const why = `name a snapshot or a time with --to; pentad snapshot list ${name} shows them`;
    throw new ProblemError("cli.usage", why);
  }
  await restoreFromSnapshot(cli, { name, to, paths, yes, dryRun });
}

/** Shows the plan, asks, and follows the restore. With `yes`, the operation prints its own plan. */
export async function restoreFromSnapshot(cli: Cli, wish: SnapshotRestore): Promise<void> {
  const { name, paths, yes, dryRun, backup } = wish;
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

  const imported = backup !== undefined;
  const call = buildCall({ ...wish, to }, { imported, agreed: imported || !yes });
  const ended = await runUnlessInterrupted<Restored>(cli, call, {});
  if (cli.print.format === "json") return cli.print.json(ended);

  const { snapshot, undo } = ended.result ?? {};
  const what = paths.length === 0 ? "has returned to" : "has those files back from";
  const source = imported ? `backup ${backup}` : `snapshot ${snapshot?.id}`;
  cli.print.line(safeText(`${name} ${what} ${source}.`));
  cli.print.line(safeText(`To undo that, run: ${undo?.command}`));
}

function buildCall({ name, to, paths }: SnapshotRestore, more: object): OperationCall {
  const input = { to, time_zone: Temporal.Now.timeZoneId(), ...more };
  const path = `/v1/services/${encodeURIComponent(name)}/restore`;
  const call = { method: "POST", printsJson: true, checkMs: CHECK_MS } as const;
  if (paths.length === 0) return { ...call, path, input };
  return { ...call, path: `${path}-paths`, input: { ...input, paths } };
}

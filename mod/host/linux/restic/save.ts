/** Adds backups to a repository, and removes them. `base/backups/layout.ts` has their form. @module */
import * as z from "zod/mini";
import { type Backup, isOfSeries, labelPart, type Series } from "../../../base/backups/layout.ts";
import type { RepositoryAccess } from "../../../base/backups/repository.ts";
import { parseJson } from "../../../base/codec/json.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Transfer } from "../../../base/text/transfer.ts";
import { readRepository, type ResticOptions, runRestic } from "./runner.ts";

/** If the host runs out of memory, the kernel also ends restic before anything else. */
const RENAME_HOST = "echo 1000 > /proc/self/oom_score_adj; " +
  '{ echo "$0" > /proc/sys/kernel/hostname || hostname "$0"; } 2> /dev/null && exec "$@"';

const STATUS = z.object({
  message_type: z.literal("status"),
  total_bytes: z.optional(z.number()),
  bytes_done: z.optional(z.number()),
  seconds_elapsed: z.optional(z.number()),
});
const SUMMARY = z.object({
  message_type: z.literal("summary"),
  total_bytes_processed: z.number(),
  data_added: z.number(),
});

export interface BackupSource extends Series {
  readonly takenAt: number;
  /** The directory whose content becomes `/` of the backup. Nothing may change it meanwhile. */
  readonly files: string;
  /** The directory with the definition. */
  readonly definition: string;
  /** The backups that the series has so far, if the caller has listed them. */
  readonly earlier?: readonly Backup[];
  /** Called once the files are saved. If it throws, they do not become a backup. */
  readonly beforeCommit?: () => Promise<void>;
  readonly onProgress?: (transfer: Transfer) => void;
  readonly silenceMs?: number;
}

/** Makes a backup. The caller must make sure that nothing else writes to its series. */
export async function saveBackup(access: RepositoryAccess, source: BackupSource): Promise<Backup> {
  const { onProgress, silenceMs } = source;
  const label = { ...source, token: crypto.randomUUID().slice(0, 8) };
  const list = async () =>
    (await readRepository(access, { silenceMs })).backups.filter(isOfSeries(source));
  const before = source.earlier ?? await list();
  await removeStaleLocks(access, source, silenceMs);

  let summary: z.infer<typeof SUMMARY> | undefined;
  const onLine = (line: string) => {
    const message = parseJson(line);
    summary ??= SUMMARY.safeParse(message).data;
    const status = STATUS.safeParse(message).data;
    if (status === undefined) return;
    const { bytes_done: doneBytes = 0, total_bytes: totalBytes = null, seconds_elapsed } = status;
    onProgress?.({ doneBytes, totalBytes, bytesPerS: doneBytes / (seconds_elapsed || Infinity) });
  };
  // restic's own choice of a parent depends on the path, and may be an incomplete snapshot.
  const parent = before.at(-1);
  const start = parent === undefined ? "--force" : `--parent=${parent.id}`;
  const options = { wrap: actAs(source), silenceMs };
  await runRestic(access, ["backup", "--json", start, ...labelPart("files", label), "."], {
    ...options,
    cwd: source.files,
    onLine,
  });
  if (summary === undefined) throw new ProblemError("backup.failed", "restic gave no summary");
  await source.beforeCommit?.();

  const sizes = `--tag=bytes=${summary.total_bytes_processed},added=${summary.data_added}`;
  const words = ["backup", "--quiet", "--force", ...labelPart("definition", label), sizes, "."];
  await runRestic(access, words, { ...options, cwd: source.definition });

  const made = (await list()).find(({ id }) => !before.some((each) => each.id === id));
  if (made !== undefined) return made;
  throw new ProblemError("backup.damaged", "the repository does not list the new backup");
}

/** Removes these snapshots, and then the data that no snapshot uses. */
export async function removeSnapshots(
  access: RepositoryAccess,
  series: Series,
  { ids, isFull }: { readonly ids: readonly string[]; readonly isFull: boolean },
): Promise<void> {
  const options = { wrap: actAs(series) };
  await removeStaleLocks(access, series);
  if (ids.length > 0) await runRestic(access, ["forget", ...ids], options);
  // A full repository has no room for the packs that a repacking writes.
  await runRestic(access, ["prune", ...isFull ? ["--max-repack-size=0"] : []], options);
}

/**
 * restic writes the host's name and its own process ID into each lock. Under the name of the series,
 * the next host knows the locks that a dead one has left.
 */
function actAs({ cluster, service }: Series, ...spaces: readonly string[]): ResticOptions["wrap"] {
  const name = `pentad-${cluster.slice(0, 16)}-${service}`;
  return (command) => ["unshare", "--uts", ...spaces, "sh", "-c", RENAME_HOST, name, ...command];
}

/**
 * Removes the locks of this series, and those that have expired. restic tests the process of a lock
 * by sending it SIGHUP. In an empty PID namespace, that finds none, and hits no stranger with its ID.
 */
async function removeStaleLocks(
  access: RepositoryAccess,
  series: Series,
  silenceMs?: number,
): Promise<void> {
  const wrap = actAs(series, "--pid", "--kill-child");
  await runRestic(access, ["unlock"], { wrap, silenceMs });
}

/**
 * Reads and displays the files that describe scheduled copies (disks that are replicated by
 * periodic snapshots).
 *
 * @module
 */
import { isDiskName } from "../../base/cluster/replicated_disk.ts";
import {
  parseScheduled,
  SCHEDULED_FOLDER,
  scheduledAt,
  type ScheduledCopy,
  scheduledPath,
} from "../../base/cluster/scheduled_copy.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import type { Cli } from "../cli.ts";
import { readRecords, readTreeFile } from "../client/tree_file.ts";
import { localDate } from "../output/status.ts";

/** Scheduled copies by name; the value is null if a copy's description cannot be read. */
export type ScheduledCopies = ReadonlyMap<string, ScheduledCopy | null>;

export async function allScheduled(cli: Cli): Promise<ScheduledCopies> {
  return await readRecords(cli, SCHEDULED_FOLDER, { nameAt: scheduledAt, parse: parseScheduled });
}

/**
 * Returns the description of a scheduled copy and the version of its file, which is 0 if the file
 * does not exist.
 */
export async function readCopy(
  cli: Cli,
  name: string,
): Promise<{ readonly copy: ScheduledCopy | null; readonly version: number }> {
  const { text, version } = await readTreeFile(cli, scheduledPath(name));
  return { copy: parseScheduled(encodeText(text)), version };
}

/** True if `name` is a scheduled copy: a disk that is replicated by periodic snapshots. */
export async function isScheduled(cli: Cli, name: string): Promise<boolean> {
  return isDiskName(name) && (await readCopy(cli, name)).version > 0;
}

/**
 * Returns the `pentad disk list` row for a disk replicated by snapshots: name, path, nodes, how
 * recent each node's data is, and the time of the oldest copy.
 */
export function scheduledRow(name: string, copy: ScheduledCopy | null): readonly string[] {
  if (copy === null) return [name, "–", "–", "this disk's definition cannot be read", "–"];
  const { source, snapshots, faults } = copy;
  const others = Object.entries(snapshots).filter(([node]) => node !== source);
  const oldest = others.map(([, held]) => held?.at ?? 0).toSorted((a, b) => a - b)[0] ?? 0;
  const told = others.map(([node, held]) =>
    `${node} ${faults[node] ?? (held === null ? "has no copy" : `as of ${localDate(held.at)}`)}`
  );
  return [
    ...[name, copy.path, Object.keys(snapshots).join(" ")],
    ...[`${source}; ${told.join("; ")}`, oldest === 0 ? "–" : localDate(oldest)],
  ];
}

/**
 * Restores a backup's files into an empty directory, so that they equal the snapshot from which the
 * backup was made. restic writes the files, and each is then compared with the inventory.
 *
 * @module
 */
import type { RepositoryAccess } from "../../../base/backups/repository.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { type InventoryEntry, measureHoles } from "../../../base/recovery/inventory.ts";
import {
  listExclusions,
  selectEntry,
  toPattern,
  toText,
} from "../../../base/recovery/selection.ts";
import type { BackupParts } from "../../../base/recovery/verbs.ts";
import { formatBytes } from "../../../base/size.ts";
import { formatTransfer } from "../../../base/text/transfer.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import { Descriptor } from "../data/copy/descriptor.ts";
import { runRestic } from "../restic/runner.ts";
import { INVENTORY_FILE } from "./companions.ts";
import { measureEntry, readInventory, type TreeSize } from "./inventory.ts";
import { mendEntry } from "./mending.ts";
import { writeAroundHoles } from "./sparse_writer.ts";

/** A run of restic for one file costs about as much as writing so many zeros. */
const HOLE_BYTES_MIN = 64 * 1024 ** 2;
/** Each such file is one of restic's arguments. */
const SPARSE_FILES_MAX = 2000;
const PROGRESS_MS = 1000;
/**
 * A forged backup could lead restic through a link or into a device that it has just restored. This
 * mounts the directory `$0` so that the kernel refuses both.
 */
const CONFINE = 'mount -n -o bind,nosymfollow,nodev,nosuid,noexec -- "$0" "$0" && exec "$@"';

export interface Fetch {
  readonly access: RepositoryAccess;
  readonly backup: BackupParts;
  /** The directory that becomes the backup's top. It must not exist, and only root may reach its parent. */
  readonly target: string;
  /** Absolute paths in the backup. If there are any, only these are restored. */
  readonly paths?: readonly string[];
  readonly onProgress: (text: string) => void;
}

/** Throws unless every file equals its entry in the end. It flushes nothing. */
export async function fetchBackup(fetch: Fetch): Promise<void> {
  const { access, backup, target, paths = [], onProgress } = fetch;
  const inventory = `${target}.${INVENTORY_FILE}`;
  onProgress("reading the list of files");
  await Deno.mkdir(target, { mode: 0o700 });
  await dumpInventory(fetch, Deno.openSync(inventory, { write: true, createNew: true }).writable);

  const listEntries = () => selectEntries(Deno.openSync(inventory).readable, paths);
  const { bytes, sparse } = await planRoom(listEntries, target);
  using top = Descriptor.openTop(target, "");
  {
    using _progress = reportProgress(fetch, bytes);
    const excluded = [...listExclusions(paths), ...sparse.map(({ path }) => toPattern(path))];
    const options = [
      "--no-lock",
      `--target=${target}`,
      ...excluded.map((each) => `--exclude=${each}`),
    ];
    await runRestic(access, ["restore", ...options, backup.id], {
      wrap: (command) => ["unshare", "--mount", "sh", "-c", CONFINE, target, ...command],
    }).catch(blameTarget);
    for (const entry of sparse) await fetchSparseFile(fetch, top, entry);
  }

  onProgress("comparing the files with the backup's list");
  for await (const entry of listEntries()) mendEntry(top, entry);
  await Deno.remove(inventory);
}

/** Returns the room that some paths of a backup take. */
export async function measureBackup(
  { access, backup, paths = [] }: Pick<Fetch, "access" | "backup" | "paths">,
): Promise<TreeSize> {
  const { readable, writable: output } = new TransformStream<Uint8Array, Uint8Array>();
  const size = { bytes: 0, files: 0 };
  const count = async () => {
    for await (const entry of selectEntries(readable, paths)) {
      size.bytes += measureEntry(entry);
      size.files++;
    }
  };
  // A damaged pack cuts the list short, so restic's failure comes before the reader's.
  const ends = await Promise.allSettled([dumpInventory({ access, backup }, output), count()]);
  const failures = ends.flatMap((end) => end.status === "rejected" ? [end.reason] : []);
  if (failures.length > 0) {
    throw failures.find((each) => each instanceof ProblemError) ?? failures[0];
  }
  return size;
}

async function dumpInventory(
  { access, backup }: Pick<Fetch, "access" | "backup">,
  output: WritableStream<Uint8Array>,
): Promise<void> {
  const dump = ["dump", "--no-lock", backup.definitionId, `/${INVENTORY_FILE}`];
  await runRestic(access, dump, { output });
}

/** Only the target can be full, because a restore writes nothing to the repository. */
function blameTarget(error: unknown): never {
  if (!(error instanceof ProblemError) || error.problem.code !== "backup.full") throw error;
  throw new ProblemError("backup.cannot-restore", `its files do not fit: ${error.problem.why}`);
}

async function* selectEntries(
  inventory: ReadableStream<Uint8Array>,
  paths: readonly string[],
): AsyncGenerator<InventoryEntry> {
  for await (const entry of readInventory(inventory)) {
    const selected = selectEntry(entry, paths);
    if (selected !== null) yield selected;
  }
}

/**
 * restic fills holes with zeros, and one account with a high ID gives /var/log/lastlog hundreds of
 * gigabytes of them. Returns the size of the data, and each name of the files that restic must leave out.
 */
async function planRoom(listEntries: () => AsyncIterable<InventoryEntry>, target: string) {
  let bytes = 0;
  const candidates: InventoryEntry[] = [];
  for await (const entry of listEntries()) {
    bytes += measureEntry(entry);
    if (entry.holes !== undefined) candidates.push(entry);
  }

  const freeBytes = capacitySync(target)?.availableBytes ?? 0;
  if (bytes > freeBytes) {
    const why = `its files take ${formatBytes(bytes)}, but only ${formatBytes(freeBytes)} are free`;
    throw new ProblemError("backup.cannot-restore", why);
  }

  let spareBytes = (freeBytes - bytes) / 2;
  const files = Map.groupBy(candidates, ({ path, sameAs }) => (sameAs ?? path).join("/"));
  const sparse = [...files.values()].filter((names) => {
    const holeBytes = measureHoles(names[0] as InventoryEntry);
    const isNameable = names.every(({ path }) => toText(path) !== null);
    if (isNameable && holeBytes > Math.min(HOLE_BYTES_MIN, spareBytes)) return true;
    spareBytes -= holeBytes;
    return false;
  });
  return { bytes, sparse: sparse.slice(0, SPARSE_FILES_MAX).flat() };
}

/** A further name of the file gets its link when it is mended. */
async function fetchSparseFile(
  { access, backup }: Fetch,
  top: Descriptor,
  entry: InventoryEntry,
): Promise<void> {
  const { path, sameAs } = entry;
  if (sameAs !== undefined) return;
  const name = path.at(-1) ?? ".";
  using directory = top.openDirectory(path.slice(0, -1)) ?? top.reportMissing(path.join("/"));
  using file = directory.createFile(name) ?? directory.reportMissing(name);

  const dump = ["dump", "--no-lock", backup.id, `${toText(path)}`];
  await runRestic(access, dump, { output: writeAroundHoles(file, entry) });
}

/** restic 0.14 reports no progress of a restore, so this watches the file system fill up. */
function reportProgress({ target, onProgress }: Fetch, totalBytes: number): Disposable {
  const readFree = () => capacitySync(target)?.freeBytes ?? 0;
  const [freeBytes, since] = [readFree(), performance.now()];
  const timer = setInterval(() => {
    const doneBytes = Math.min(totalBytes, Math.max(0, freeBytes - readFree()));
    const bytesPerS = 1000 * doneBytes / (performance.now() - since);
    onProgress(formatTransfer({ doneBytes, totalBytes, bytesPerS }));
  }, PROGRESS_MS);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/**
 * Tells how long the last pass over a tree will take on this host. A plan precedes the disk, so this
 * times the source's half of a pass: the walk, and the reading of the large files that are in use.
 * A file is in use if it has just been written, or if a program has it open for writing.
 *
 * @module
 */
import type { TreeMeasures } from "../../../../base/shell/data_verbs.ts";
import { HERE } from "../../../ffi/abi.ts";
import { openDirectory } from "../../fs/resolver.ts";
import { readChunks } from "./contents.ts";
import { Descriptor } from "./descriptor.ts";
import { FileStatus, hasEntry, listTree, parseListing } from "./listing.ts";
import { findFilesWithWriters, type ListedFile } from "./writers.ts";

/** A large file that was written so recently will be again. Small ones are mostly written once. */
export const BUSY_S = 600;
export const LARGE_BYTES = 1024 ** 2;
const SAMPLE_MS = 2000;

interface Sample {
  bytes: number;
  ms: number;
}

/** Returns the milliseconds for the walk, and for the files that have been written recently. */
export function timeLastCopy(top: Descriptor): number {
  const began = performance.now();
  const large = listLargeFiles(top);
  const walkMs = performance.now() - began;
  return Math.round(walkMs + timeComparison(top, large.filter(isRecent)));
}

/** Adds the files that are open for writing to a tree's measures, because the last pass reads them. */
export async function addOpenFiles(path: string, measures: TreeMeasures): Promise<TreeMeasures> {
  if (measures.bytes - measures.busyBytes < LARGE_BYTES) return measures;

  using handle = await openDirectory(path);
  using top = Descriptor.openTop(handle.pinned, handle.path);
  const open = findFilesWithWriters(top, listLargeFiles(top).filter((file) => !isRecent(file)));
  return {
    ...measures,
    busyBytes: measures.busyBytes + sumDataBytes(open),
    copyMs: measures.copyMs + Math.round(timeComparison(top, open)),
  };
}

function isRecent({ status }: ListedFile): boolean {
  return status.long("mtime") > Date.now() / 1000 - BUSY_S;
}

function sumDataBytes(files: readonly ListedFile[]): number {
  return files.reduce((sum, { status }) => sum + status.dataBytes, 0);
}

/** Returns the milliseconds in which a pass reads these files, and their copies. */
function timeComparison(top: Descriptor, files: readonly ListedFile[]): number {
  const sample = { bytes: 0, ms: 0 };
  for (const file of files) if (sample.ms < SAMPLE_MS) extendSample(sample, top, file);
  return sample.bytes === 0 ? 0 : sample.ms * 2 * sumDataBytes(files) / sample.bytes;
}

/** Returns each file under one of its names. */
function listLargeFiles(top: Descriptor): ListedFile[] {
  const isLarge = (status: FileStatus) =>
    status.size >= LARGE_BYTES && status.type === HERE.S_IFREG;

  const files = new Map<string, ListedFile>();
  for (const { path, listing } of listTree(top)) {
    for (const [name, status] of hasEntry(listing, isLarge) ? parseListing(listing) : []) {
      if (isLarge(status)) files.set(status.id, { path, name, status });
    }
  }
  return [...files.values()];
}

function extendSample(sample: Sample, top: Descriptor, { path, name }: ListedFile): void {
  using directory = top.openDirectory(path);
  using entry = directory?.openEntry(name) ?? null;
  const status = entry && FileStatus.read(entry);
  if (entry === null || status?.type !== HERE.S_IFREG) return;

  using file = entry.reopen(HERE.O_RDONLY);
  const began = performance.now() - sample.ms;
  for (const [start, end] of readChunks({ file, status })) {
    sample.bytes += end - start;
    sample.ms = performance.now() - began;
    if (sample.ms >= SAMPLE_MS) return;
  }
}

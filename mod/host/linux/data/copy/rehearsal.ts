/**
 * Tells how long the last pass over a tree will take on this host. A plan precedes the disk, so this
 * times the source's half of a pass: the walk, and the reading of the large files that are in use.
 *
 * @module
 */
import { HERE } from "../../../ffi/abi.ts";
import { readChunks } from "./contents.ts";
import type { Descriptor } from "./descriptor.ts";
import { FileStatus, hasEntry, listTree, parseListing } from "./listing.ts";

/** A large file that was written so recently will be again. Small ones are mostly written once. */
export const BUSY_S = 600;
const LARGE_BYTES = 1024 ** 2;
const SAMPLE_MS = 2000;

interface Sample {
  bytes: number;
  ms: number;
}

/** Returns milliseconds. */
export function timeLastCopy(top: Descriptor): number {
  const since = Date.now() / 1000 - BUSY_S;
  const isBusy = (status: FileStatus) =>
    status.size >= LARGE_BYTES && status.type === HERE.S_IFREG && status.long("mtime") > since;

  const busy = new Map<string, number>();
  const sample = { bytes: 0, ms: 0 };
  const began = performance.now();
  for (const { directory, listing } of listTree(top)) {
    for (const [name, status] of hasEntry(listing, isBusy) ? parseListing(listing) : []) {
      if (!isBusy(status)) continue;
      busy.set(status.id, status.dataBytes);
      if (sample.ms < SAMPLE_MS) extendSample(sample, directory, name);
    }
  }
  const walkMs = performance.now() - began - sample.ms;

  // The pass reads each busy file, and its copy.
  const bytes = 2 * busy.values().reduce((sum, each) => sum + each, 0);
  return Math.round(walkMs + (sample.bytes === 0 ? 0 : sample.ms * bytes / sample.bytes));
}

function extendSample(sample: Sample, directory: Descriptor, name: string): void {
  using entry = directory.openEntry(name);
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

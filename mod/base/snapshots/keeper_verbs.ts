/** The verbs of the data worker that apply the rules of retention to a mounted disk. Pure. @module */
import type { ProblemCode } from "../problem/problem.ts";
import type { Snapshot } from "./catalog.ts";
import type { SnapshotPolicy } from "./policy.ts";
import type { SnapshotSummary } from "./summary.ts";

export interface KeptDisk {
  readonly service: string;
  readonly root: string;
  readonly policy: SnapshotPolicy;
}

/** The state of the pool after a verb, and what the verb has done. */
export interface KeeperReport {
  readonly summary: SnapshotSummary;
  readonly scheduledAt: number | null;
  /** True if nothing more can go until the pool is all but full. */
  readonly isThinnedOut: boolean;
  /** The snapshots that it has deleted for lack of room. */
  readonly thinned: readonly Snapshot[];
  /** The one that it was asked to take or to remove. */
  readonly subject: Snapshot | null;
  readonly refusal: { readonly code: ProblemCode; readonly why: string } | null;
}

export interface KeeperVerbs {
  /** Takes the automatic snapshot if it is due, and deletes those whose time is over. */
  "tend-snapshots"(request: KeptDisk): KeeperReport;
  /** Only makes room. It measures nothing, so it is quick. */
  "thin-snapshots"(request: KeptDisk): KeeperReport;
  "request-snapshot"(request: KeptDisk & { name: string | null }): KeeperReport;
  "remove-snapshot"(request: KeptDisk & { snapshot: string }): KeeperReport;
  /** Like a request, but it may be repeated, and a refusal makes it fail. */
  "keep-snapshot"(request: KeptDisk & { name: string }): void;
  /** Returns the size of the ext4 that is mounted at `root`. */
  "measure-file-system"(request: { root: string }): number;
}

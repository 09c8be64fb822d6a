/** What `status` and `snapshot list` say about the snapshots of a service. Pure. @module */
import type { SnapshotOrigin } from "./catalog.ts";

export const ORIGINS = [
  "schedule",
  "request",
  "restore",
  "backup",
  "import",
] as const satisfies readonly SnapshotOrigin[];

/** What lists call a snapshot of each origin. */
const ORIGIN_WORDS: Readonly<Record<SnapshotOrigin, string>> = {
  schedule: "automatic",
  request: "requested",
  restore: "replaced by a restore",
  backup: "for a backup",
  import: "from a backup",
};

export interface SnapshotsStatus {
  readonly service: string;
  readonly interval_s: number;
  readonly keep_hourly: number;
  readonly keep_daily: number;
  readonly count: number;
  readonly newest_at: string | null;
  /** The room of the service and its snapshots together; null before its host's first report. */
  readonly pool_bytes: number | null;
  readonly used_bytes: number | null;
  /** What the pool lacks to keep the newest snapshot through a rewrite, beside the named ones. */
  readonly missing_bytes: number;
  /** Present for a day after snapshots were deleted for lack of room. */
  readonly thinned?: Thinning | undefined;
  readonly fault: string | null;
}

export interface Thinning {
  readonly at: string;
  readonly count: number;
  readonly undo_lost: boolean;
  /** The snapshot that keeps its room because a rewrite has followed it. */
  readonly pinned_id: number | null;
}

/** A service that could have snapshots, and whose administrator has not declined them. */
export interface PlainDiskStatus {
  readonly service: string;
  readonly cause: string;
}

export interface ListedSnapshot {
  readonly id: number;
  readonly name: string | null;
  readonly taken_at: string;
  readonly origin: SnapshotOrigin;
  /** True if it is kept because the service replaced many of its files afterwards. */
  readonly pinned: boolean;
}

export function describeKind({ origin, pinned, name }: ListedSnapshot): string {
  return ORIGIN_WORDS[origin] +
    (pinned && name === null ? "; kept because of many changes after it" : "");
}

export interface SnapshotList extends SnapshotsStatus {
  /** The oldest comes first. */
  readonly snapshots: readonly ListedSnapshot[];
}

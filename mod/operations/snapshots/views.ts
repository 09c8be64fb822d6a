/** Turns plans and summaries into what `status` and `snapshot list` show. Pure. @module */
import type { Snapshot } from "../../base/snapshots/catalog.ts";
import { DAY_MS, readPolicy } from "../../base/snapshots/policy.ts";
import type {
  ListedSnapshot,
  PlainDiskStatus,
  SnapshotsStatus,
  Thinning,
} from "../../base/snapshots/status.ts";
import type { SnapshotSummary } from "../../base/snapshots/summary.ts";
import type { Plan } from "../protect/plan.ts";
import { explainUnfitService } from "./stored.ts";

export function describeStatus(
  { service, request }: Plan,
  summary: SnapshotSummary | null,
  now: number,
): SnapshotsStatus {
  const { everyMs, hourly, daily } = readPolicy(request);
  const newest = summary?.snapshots.at(-1);
  const thinned = summary && describeThinning(summary, now);
  return {
    service: service.name,
    interval_s: everyMs / 1000,
    keep_hourly: hourly,
    keep_daily: daily,
    count: summary?.snapshots.length ?? 0,
    newest_at: newest ? formatTime(newest.takenAt) : null,
    pool_bytes: summary?.poolBytes ?? null,
    used_bytes: summary?.usedBytes ?? null,
    missing_bytes: summary?.missingBytes ?? 0,
    ...thinned && { thinned },
    fault: summary?.fault ?? null,
  };
}

/** A larger pool ends the notice, because that is its remedy. */
function describeThinning(summary: SnapshotSummary, now: number): Thinning | null {
  const { shortage, poolBytes, beforeRewrite } = summary;
  if (shortage === null || shortage.poolBytes < poolBytes || now - shortage.at > DAY_MS) {
    return null;
  }
  const { at, count, hasLostUndo } = shortage;
  return { at: formatTime(at), count, undo_lost: hasLostUndo, pinned_id: beforeRewrite };
}

export function listSnapshots(summary: SnapshotSummary | null): readonly ListedSnapshot[] {
  return summary?.snapshots.map((each) => describeSnapshot(each, summary.pinned)) ?? [];
}

export function describeSnapshot(
  { id, name, takenAt, origin }: Snapshot,
  pinned: readonly number[] = [],
): ListedSnapshot {
  return { id, name, taken_at: formatTime(takenAt), origin, pinned: pinned.includes(id) };
}

/** `pooled` names the services that have snapshots. */
export function listPlainDisks(
  plans: readonly Plan[],
  pooled: readonly string[],
): readonly PlainDiskStatus[] {
  return plans.filter((plan) =>
    !pooled.includes(plan.service.name) && plan.request.snapshots !== false &&
    explainUnfitService(plan) === null
  ).map(({ service, disk }) => ({
    service: service.name,
    cause: disk?.whyPlain ?? "an earlier version of pentad has made the disk",
  }));
}

function formatTime(ms: number): string {
  return new Date(ms).toISOString();
}

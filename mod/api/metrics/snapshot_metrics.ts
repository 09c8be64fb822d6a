/** The metrics of the snapshots of protected services. @module */
import type { SnapshotsStatus } from "../../base/snapshots/status.ts";
import { gauge, type Metric, type Sample } from "./exposition.ts";

export function measureSnapshots(services: readonly SnapshotsStatus[]): readonly Metric[] {
  const sample = (measure: (each: SnapshotsStatus) => number | null) =>
    services.map((each): Sample => [{ service: each.service }, measure(each)]);
  return [
    gauge("pentad_snapshots", "How many snapshots a service has", sample(({ count }) => count)),
    gauge(
      "pentad_snapshot_newest_timestamp_seconds",
      "When a service's newest snapshot was taken, or 0 if it has none",
      sample(({ newest_at: at }) => at === null ? 0 : Date.parse(at) / 1000),
    ),
    gauge(
      "pentad_snapshot_pool_size_bytes",
      "The room for a service's files and its snapshots together",
      sample((each) => each.pool_bytes),
    ),
    gauge(
      "pentad_snapshot_pool_used_bytes",
      "How much of that room is used",
      sample((each) => each.used_bytes),
    ),
    gauge(
      "pentad_snapshots_thinned",
      "Whether snapshots of a service were deleted for lack of room in the last day",
      sample(({ thinned }) => Number(thinned !== undefined)),
    ),
  ];
}

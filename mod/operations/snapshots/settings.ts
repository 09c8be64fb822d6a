/** `snapshot set`, and the same settings as options of `protect`. Pure. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  INTERVAL_S,
  KEPT_MAX,
  readPolicy,
  type SnapshotPolicy,
  type SnapshotSettings,
} from "../../base/snapshots/policy.ts";
import { durationText } from "../cluster_file/durations.ts";
import { operation } from "../operation.ts";
import { type Plan, PROTECT_LOCK, type ProtectRequest } from "../protect/plan.ts";
import { writeRecord } from "../protect/record.ts";
import { findSnapshotService } from "./stored.ts";

/** The fields of `protect`, and of a service in a cluster file. */
export function buildSnapshotOptions() {
  const snapshots = z.boolean().optional().meta({
    description: "true demands them, also for a protected service; default: if there is room",
  });
  return { snapshots, ...buildSettingsShape() };
}

function buildSettingsShape() {
  const count = z.int().min(0).max(KEPT_MAX).optional();
  return {
    snapshot_interval_s: z.int().min(INTERVAL_S.min).max(INTERVAL_S.max).optional().meta({
      description: "The seconds between two automatic snapshots; default: 3600",
    }),
    keep_hourly: count.meta({ description: "How many of the newest ones are kept; default: 24" }),
    keep_daily: count.meta({
      description: "For how many further days one of them is kept; default: 7",
    }),
  };
}

export const SNAPSHOT_SET = operation({
  name: "snapshot set",
  method: "PATCH",
  path: "/v1/services/{name}/snapshots",
  summary: "Sets how often a service gets a snapshot, and how many it keeps",
  input: () => ({ name: z.string().min(1).max(100), ...buildSettingsShape() }),
  result: () => z.strictObject(buildSettingsShape()),
  problems: ["ha.no-such-resource", "ha.bad-file", "storage.snapshots-unavailable"],
  subject: ({ name }) => name,
  // The other operations with this lock write the plan that they began with.
  locks: () => [PROTECT_LOCK],
  begin({ name, ...settings }, cluster) {
    const plan = applySettings(findSnapshotService(name, cluster), settings);
    writeRecord(cluster.files, plan);

    const { everyMs, hourly, daily } = readPolicy(plan.request);
    cluster.note(describePolicy({ everyMs, hourly, daily }));
    return {
      result: { snapshot_interval_s: everyMs / 1000, keep_hourly: hourly, keep_daily: daily },
    };
  },
});

/** Returns the plan with what a repeated `protect` says about snapshots, and what that changes. */
export function amendSnapshots(
  recorded: Plan,
  request: ProtectRequest,
): { readonly plan: Plan; readonly lines: readonly string[] } {
  const { service: { name }, disk } = recorded;
  const hasPool = disk?.deviceBytes !== undefined;
  if (hasPool && request.snapshots === false) {
    const why = `${name} has snapshots, and its disk cannot become plain; to end the automatic ` +
      `ones, run pentad snapshot set ${name} --hourly 0 --daily 0`;
    throw new ProblemError("ha.exists", why);
  }

  const plan = applySettings(recorded, request);
  const policy = describePolicy(readPolicy(plan.request));
  const lines = plan === recorded ? [] : [hasPool ? policy : `once it has snapshots, ${policy}`];
  if (request.snapshots !== false || plan.request.snapshots === false) return { plan, lines };
  return {
    plan: { ...plan, request: { ...plan.request, snapshots: false } },
    lines: [...lines, "status no longer suggests snapshots for it"],
  };
}

/** Returns the same plan if the settings change nothing. */
export function applySettings(plan: Plan, given: SnapshotSettings): Plan {
  const request = { ...plan.request, ...pickSettings(given) };
  const isSame = JSON.stringify(readPolicy(request)) === JSON.stringify(readPolicy(plan.request));
  return isSame ? plan : { ...plan, request };
}

/** Leaves out those that are not set. */
export function pickSettings(given: SnapshotSettings): Record<string, number> {
  const keys = ["snapshot_interval_s", "keep_hourly", "keep_daily"] as const;
  return Object.fromEntries(
    keys.flatMap((key) => given[key] === undefined ? [] : [[key, given[key]]]),
  );
}

export function describePolicy({ everyMs, hourly, daily }: SnapshotPolicy): string {
  if (hourly + daily === 0) return "it gets no automatic snapshots";
  const interval = everyMs === 3_600_000 ? "hour" : durationText(everyMs / 1000);
  return `it gets a snapshot every ${interval}, and keeps the newest ${hourly}, and ${daily} daily`;
}

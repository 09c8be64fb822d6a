/**
 * Tells a resource's last failure from a report about the present. Its node sends both as `detail`,
 * and keeps a failure there after the resource has started again. Pure.
 *
 * @module
 */
import * as RUNNING_FAULTS from "../../base/problem/running_faults.ts";
import { isGuest } from "../../explain/services/names.ts";
import type { ResourceStatus } from "../../node/view.ts";

/** Each report about a resource that is running has one of these phrases. */
const CURRENT_REPORTS: readonly string[] = [
  ...Object.values(RUNNING_FAULTS).flatMap((each) => typeof each === "string" ? [each] : []),
  "the resource was started manually",
  "so this node resets itself",
];

/** True if the resource's `detail` is the error that ended an earlier run. */
export function isPastFailure({ id, state, detail }: ResourceStatus): boolean {
  if (detail === "" || CURRENT_REPORTS.some((report) => detail.includes(report))) return false;
  // A start also reports its progress, and each check of a guest replaces what was reported before.
  if (state === "request_start") return detail.includes("is no longer running");
  return state === "started" && !isGuest(id);
}

/** Returns the `detail` for a line of progress. A resource that runs again needs no old error. */
export function describeDetail(resource: ResourceStatus): string {
  if (!isPastFailure(resource)) return resource.detail;
  return resource.state === "started" ? "" : `last error: ${resource.detail}`;
}

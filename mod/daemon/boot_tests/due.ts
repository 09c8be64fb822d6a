/** Decides when a copy of a virtual machine is due for a boot test. @module */
import type { BootTestPlan } from "../../base/cluster/boot_tests.ts";

/** True if a machine is due for a boot test. `now` is in milliseconds since 1970. */
export function isBootTestDue(
  { minute, since, asked, results }: BootTestPlan,
  id: string,
  now: number,
): boolean {
  const last = results[id]?.at ?? 0;
  if (asked[id] !== undefined) return true;
  return minute !== null && lastTime(minute, now) > Math.max(last, since);
}

/** Returns the most recent moment at which local time was `minute` minutes past midnight. */
function lastTime(minute: number, now: number): number {
  const date = new Date(now);
  date.setHours(Math.floor(minute / 60), minute % 60, 0, 0);
  if (date.getTime() > now) date.setDate(date.getDate() - 1);
  return date.getTime();
}

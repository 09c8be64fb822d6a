/**
 * The freezer of cgroup v2. Writing `cgroup.freeze` marks each thread, which then stops on its way
 * out of the kernel. A thread that waits for a suspended disk never gets there, so its group does
 * not report `frozen`. But it cannot run another instruction of its program either.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { isThere } from "../fs/files.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { listTasks, readControl, writeControl } from "../process/cgroup.ts";
import { readProcFile, UNREAD } from "../process/proc_file.ts";
import { pause } from "../process/process_tracker.ts";

const LOOK_MS: Millis = 10;

/** Returns false if the kernel cannot freeze the group, or could not kill it while it is frozen. */
export function freezeGroup(group: string): boolean {
  return inMemory(`${group}/cgroup.kill`, isThere) && writeControl(group, "freeze", "1");
}

/** Lets the group's processes run again. */
export function thawGroup(group: string): void {
  writeControl(group, "freeze", "0");
}

/** Kills the group's processes before they can run again, and leaves it fit for the next start. */
export function killFrozenGroup(group: string): void {
  if (writeControl(group, "kill", "1")) thawGroup(group);
}

/** False if somebody has thawed, removed or replaced the group. */
export function isStillFrozen(group: string): boolean {
  return readControl(group, "freeze") === "1\n";
}

/** True if the group, or one below it, has a process. */
export function isPopulated(group: string): boolean {
  return readControl(group, "events").includes("populated 1");
}

/** Resolves with true once each thread of the frozen group has been seen in the kernel. */
export async function awaitFreeze(group: string, limitMs: Millis): Promise<boolean> {
  const end = performance.now() + limitMs;
  let threads = listTasks(group, "threads");
  for (;;) {
    await pause(LOOK_MS);
    if (readControl(group, "events").includes("frozen 1")) return true;

    const running = await Promise.all(threads.map(mayBeRunning));
    threads = threads.filter((_, at) => running[at]);
    if (threads.length === 0) return true;
    if (performance.now() > end) return false;
  }
}

async function mayBeRunning(thread: number): Promise<boolean> {
  const status = await readProcFile(`/proc/${thread}/status`);
  return status === UNREAD || /^State:\s+R/m.test(status ?? "");
}

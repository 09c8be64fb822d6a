/**
 * Runs periodic work at multiples of its period, so that work with different periods falls due at
 * the same moment. In an idle daemon, waking up with cold caches costs more than the work itself.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";

interface Task {
  readonly periodMs: () => Millis;
  readonly work: (lateMs: Millis) => void;
  /** When the task runs next, as a `performance.now()` value. */
  dueAt: number;
}

const tasks = new Set<Task>();
let timer: ReturnType<typeof setTimeout> | undefined;

/**
 * Calls `work` once per period, until the returned function is called. The argument of `work` is
 * how late the call is. Missed periods are skipped.
 */
export function every(period: Millis | (() => Millis), work: (lateMs: Millis) => void): () => void {
  const periodMs = typeof period === "number" ? () => period : period;
  const task = { periodMs, work, dueAt: nextMultiple(performance.now(), periodMs()) };
  tasks.add(task);
  arm();
  return () => {
    tasks.delete(task);
    arm();
  };
}

function nextMultiple(now: number, periodMs: Millis): number {
  return (Math.floor(now / periodMs) + 1) * periodMs;
}

function arm(): void {
  clearTimeout(timer);
  if (tasks.size === 0) return;
  const dueAt = Math.min(...Array.from(tasks, (task) => task.dueAt));
  // The runtime's timers count whole milliseconds, and may fire up to one millisecond early.
  timer = setTimeout(run, Math.max(0, Math.ceil(dueAt - performance.now()) + 1));
}

function run(): void {
  const now = performance.now();
  for (const task of tasks) {
    const lateMs = now - task.dueAt;
    if (lateMs < 0) continue;
    task.dueAt = nextMultiple(now, task.periodMs());
    task.work(lateMs);
  }
  arm();
}

/** Scheduling priority on a busy host: setpriority(2), sched(7). @module */
import { openLibc } from "./libc.ts";

// Kernel constants, the same on every architecture.
const SCHED_OTHER = 0;
const SCHED_RESET_ON_FORK = 0x40000000;
const PRIO_PROCESS = 0;
/**
 * The nice value for this thread. Each step below 0 gives about 10 % more CPU time when threads
 * compete.
 */
const NICE = -10;

/**
 * Raises the priority of this thread, because heartbeats and the lease must be on time however busy
 * the host is. Everything that the thread starts (resources, other threads, helpers) runs at normal
 * priority. Returns false if raising the priority is not permitted or not supported.
 */
export function goFirst(): boolean {
  try {
    const libc = openLibc({
      // int sched_setscheduler(pid_t pid, int policy, const struct sched_param *param);
      sched_setscheduler: { parameters: ["i32", "i32", "buffer"], result: "i32" },
      // int setpriority(int which, id_t who, int prio); on Linux it affects a single thread.
      setpriority: { parameters: ["i32", "u32", "i32"], result: "i32" },
    });
    // struct sched_param { int sched_priority; }
    const parameter = new Uint8Array(new Int32Array([0]).buffer);
    // With SCHED_RESET_ON_FORK, child processes do not inherit the priority.
    const policy = SCHED_OTHER | SCHED_RESET_ON_FORK;
    if (libc.sched_setscheduler(0, policy, parameter) !== 0) return false;
    return libc.setpriority(PRIO_PROCESS, 0, NICE) === 0;
  } catch {
    return false;
  }
}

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

const SYMBOLS = {
  // int sched_setscheduler(pid_t pid, int policy, const struct sched_param *param);
  sched_setscheduler: { parameters: ["i32", "i32", "buffer"], result: "i32" },
  // int setpriority(int which, id_t who, int prio); on Linux it affects a single thread.
  setpriority: { parameters: ["i32", "u32", "i32"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

type Libc = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

/** The C library, once this thread has raised its priority; otherwise null. */
let raised: Libc | null = null;

/**
 * Raises the priority of this thread, because heartbeats and the lease must be on time however busy
 * the host is. Everything that the thread starts (resources, other threads, helpers) runs at normal
 * priority. Returns false if raising the priority is not permitted or not supported.
 */
export function goFirst(): boolean {
  try {
    const libc = openLibc(SYMBOLS);
    if (!setPolicy(libc, SCHED_RESET_ON_FORK)) return false;
    if (libc.setpriority(PRIO_PROCESS, 0, NICE) !== 0) return false;
    raised = libc;
    return true;
  } catch {
    return false;
  }
}

/**
 * Starts a Worker. The runtime blocks the calling thread until the new one has set up its engine,
 * which on a busy host takes seconds at normal priority. So the new thread borrows the caller's
 * priority for that time. An `urgent` thread keeps it.
 */
export function startWorker(module: URL, name: string, { urgent = false } = {}): Worker {
  const start = () => new Worker(module, { type: "module", name });
  const libc = raised;
  const before = libc && threadIds();
  if (libc === null || before === null) return start();
  setPolicy(libc, 0);
  try {
    return start();
  } finally {
    setPolicy(libc, SCHED_RESET_ON_FORK);
    for (const id of threadIds() ?? []) {
      if (before.has(id)) continue;
      setPolicy(libc, SCHED_RESET_ON_FORK, id);
      if (!urgent) libc.setpriority(PRIO_PROCESS, id, 0);
    }
  }
}

/** Sets the policy's flags for a thread; by default, for this one. Returns false on failure. */
function setPolicy(libc: Libc, flags: number, thread = 0): boolean {
  // struct sched_param { int sched_priority; }
  const parameter = new Uint8Array(Int32Array.BYTES_PER_ELEMENT);
  return libc.sched_setscheduler(thread, SCHED_OTHER | flags, parameter) === 0;
}

/** Returns the IDs of this process's threads; null if they cannot be read. */
function threadIds(): ReadonlySet<number> | null {
  try {
    return new Set(Array.from(Deno.readDirSync("/proc/self/task"), ({ name }) => Number(name)));
  } catch {
    return null;
  }
}

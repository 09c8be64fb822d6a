/**
 * Scheduling priority on a busy host: setpriority(2), sched(7). No thread passes its priority on to
 * a process or a thread that it starts, unless it lends it.
 *
 * The threads stay in the ordinary scheduling class. A real-time thread would starve the others that
 * it waits for, a runaway one would take its processor for good, and many containers refuse it.
 *
 * @module
 */
import { openLibc } from "./libc.ts";

// Kernel constants, the same on every architecture.
const SCHED_OTHER = 0;
const SCHED_RESET_ON_FORK = 0x40000000;
const PRIO_PROCESS = 0;
/** The nice value of the threads that renew a lease. Each weighs as much as 87 ordinary ones. */
const NICE = -20;
/**
 * The nice value of the other threads of their process. They share its locks, such as the one of
 * malloc(3), and V8 waits for its compiler's threads before it collects garbage.
 */
const HELPER_NICE = -10;

const SYMBOLS = {
  // int sched_setscheduler(pid_t pid, int policy, const struct sched_param *param);
  sched_setscheduler: { parameters: ["i32", "i32", "buffer"], result: "i32" },
  // int setpriority(int which, id_t who, int prio); on Linux it affects a single thread.
  setpriority: { parameters: ["i32", "u32", "i32"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

type Libc = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

/** The C library, once this thread has raised its priority; otherwise null. */
let raised: Libc | null = null;
/** The threads whose priority is settled. */
let known: ReadonlySet<number> = new Set([Deno.pid]);

/**
 * Raises the priority of this thread, because heartbeats and the lease must be on time however busy
 * the host is. Returns false if that is not permitted or not supported.
 */
export function goFirst(): boolean {
  try {
    const libc = openLibc(SYMBOLS);
    if (!setNice(libc, 0, NICE)) return false;
    raised = libc;
    raiseHelpers();
    return true;
  } catch {
    return false;
  }
}

/** Raises the threads that have appeared since the last call; the runtime starts some on demand. */
export function raiseHelpers(nice = HELPER_NICE): void {
  const now = raised && threadIds();
  if (raised === null || now === null) return;
  for (const id of now) if (!known.has(id)) setNice(raised, id, nice);
  known = now;
}

/**
 * Raises a child that this thread depends on. It would otherwise start at ordinary priority, which
 * on a busy host takes many seconds.
 */
export function raiseChild(pid: number): void {
  if (raised !== null) setNice(raised, pid, NICE);
}

/**
 * Lends this thread's priority to the processes and threads that `start` creates before it returns.
 * Only a short program may get it, because it also passes it on.
 */
export function lendPriority<T>(start: () => T): T {
  const libc = raised;
  if (libc === null) return start();

  setPolicy(libc, 0);
  try {
    return start();
  } finally {
    setPolicy(libc, SCHED_RESET_ON_FORK);
  }
}

/**
 * Starts a Worker. The runtime blocks the calling thread until the new one has set up its engine,
 * which on a busy host takes seconds at normal priority. So the new thread borrows the caller's
 * priority for that time. An `urgent` thread keeps it.
 */
export function startWorker(module: URL, name: string, { urgent = false } = {}): Worker {
  raiseHelpers();
  try {
    return lendPriority(() => new Worker(module, { type: "module", name }));
  } finally {
    raiseHelpers(urgent ? NICE : HELPER_NICE);
  }
}

/** Sets the nice value of a thread, or of this one for 0. Returns false on failure. */
function setNice(libc: Libc, thread: number, nice: number): boolean {
  return setPolicy(libc, SCHED_RESET_ON_FORK, thread) &&
    libc.setpriority(PRIO_PROCESS, thread, nice) === 0;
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

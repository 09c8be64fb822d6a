/** Runtime flags for the single-file executable. @module */

/**
 * V8 flags for a program that does not use the runtime's cache of compiled code.
 *
 * The young generation's semi-space is 8 MiB. With 2 MiB, a write under load costs a daemon a fifth
 * more CPU time, and an idle daemon needs no less memory. After a burst of work, the daemon keeps
 * the memory until it is idle.
 *
 * Each thread collects its own garbage. V8's helper threads have no higher priority than any other
 * process, and a thread that collects garbage waits for them. So on a busy host they would delay
 * heartbeats and responses, no matter how high the priority of the sending threads is.
 *
 * Without short builtin calls, V8 does not map its built-in functions again for each thread. That
 * saves 2 MiB of resident memory per thread, and makes no measurable difference in speed.
 *
 * `--expose-gc` lets an idle thread shrink its heap (`garbage.ts`).
 */
export const UNCACHED_V8_FLAGS =
  "--max-semi-space-size=8,--single-threaded-gc,--no-short-builtin-calls,--expose-gc";

/**
 * Further V8 flags for the daemon. The other programs would only need more memory with them, but a
 * linked executable has one set of flags for all.
 *
 * A write passes through hundreds of functions, and through most of them only once. By default, V8
 * would still be compiling them after 20,000 writes, so it starts after a fifth as many calls. That
 * leaves no use for its baseline compiler, Sparkplug, whose code would take 1.5 MiB.
 *
 * V8 discards compiled code when it collects the layouts of the objects that the code handles, and
 * between two writes no such object exists. So layouts outlive many collections, and the collection
 * that V8 starts by itself in a pause, which keeps none, waits for a much longer pause.
 *
 * After a pause, V8 would let the heap grow so little that the next burst of writes would begin with
 * a full collection. Letting it double makes a write a tenth cheaper.
 *
 * Many functions run only while the daemon starts, or only under load. V8 frees their bytecode once
 * they have not run for three collections. `collectGarbage` counts as two, so it frees them the
 * second time (`AGAIN_CHECKS` in `memory.ts`).
 *
 * `--allow-natives-syntax` lets an idle daemon pause Turbofan (`turbofan.ts`).
 */
export const DAEMON_V8_FLAGS = [
  "--invocation-count-for-maglev=100",
  "--invocation-count-for-turbofan=500",
  "--no-sparkplug",
  "--retain-maps-for-n-gc=100",
  "--memory-reducer-delay-ms=90000",
  "--heap-growing-percent=100",
  "--no-flush-code-based-on-time",
  "--bytecode-old-age=3",
  "--allow-natives-syntax",
].join();

/** V8 flags for `status`, which ends before compiling any code could pay off. */
export const STATUS_V8_FLAGS = `${UNCACHED_V8_FLAGS},--jitless`;

/**
 * V8 flags for the program and its helper processes. They must all use the same flags, because the
 * runtime's cached compiled code is valid only for the flags that it was compiled with.
 *
 * The cached code has a checksum, which adds about 3 ms to startup. Without it, the runtime
 * executes damaged code, and crashes at each start until that code is deleted.
 */
export const V8_FLAGS = `${UNCACHED_V8_FLAGS},--verify-snapshot-checksum`;

/**
 * Number of tasks after which the runtime polls for new packets. By default it does so after 61
 * tasks if it is never idle, and on a busy node that can take longer than a heartbeat's period.
 */
export const EVENT_INTERVAL = 1;
/**
 * Number of arenas (mallopt(3)) from which the program's threads allocate, unless the caller has set
 * one. By default each thread gets its own, with free memory that no other thread can use: 9 MiB in
 * an idle daemon. And malloc_trim(3) does not shrink any arena but the first. The C library reads
 * this variable only when a program starts.
 */
export const ARENAS = 1;

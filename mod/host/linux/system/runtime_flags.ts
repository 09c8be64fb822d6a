/** Runtime flags for the single-file executable. @module */

/**
 * V8 flags for the program and its helper processes. They must all use the same flags, because the
 * runtime's cached compiled code is valid only for the flags that it was compiled with.
 *
 * The young generation's semi-space is 8 MiB. With 2 MiB, a write under load costs a daemon a fifth
 * more CPU time, and an idle daemon needs no less memory. The cost is that after a burst of work,
 * the daemon holds on to the extra memory until it is idle.
 *
 * Garbage collection is single-threaded. Otherwise a thread that collects garbage would wait for
 * V8's helper threads, which run at normal priority. On a busy host, that would delay heartbeats
 * and responses, no matter how high the priority of the sending threads is.
 *
 * The cached code has a checksum, which adds about 2 ms to startup. Without the checksum, the
 * runtime would execute damaged code, and crash at each start until the cache is deleted.
 */
export const V8_FLAGS = "--max-semi-space-size=8,--single-threaded-gc,--verify-snapshot-checksum";

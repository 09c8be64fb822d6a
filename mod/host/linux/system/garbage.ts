/** Garbage collection on request, for threads that have become idle after a burst. @module */

type Collect = (options: { type: "major"; execution: "sync"; flavor?: "last-resort" }) => void;

/**
 * Makes V8 collect all garbage in this thread's heap, and shrink the heap. That blocks the thread
 * for about a millisecond per thousand files in memory.
 */
export function collectGarbage(): void {
  // Without `last-resort`, V8 keeps the emptied pages for later use.
  exposed()?.({ type: "major", execution: "sync", flavor: "last-resort" });
}

/** Makes the space of this thread's garbage usable again, but keeps its pages and compiled code. */
export function recycleGarbage(): void {
  exposed()?.({ type: "major", execution: "sync" });
}

/** The executable starts with `--expose-gc`. A program that runs from source sets the flag now. */
function exposed(): Collect | undefined {
  const { gc } = globalThis as { gc?: Collect };
  if (gc !== undefined) return gc;
  process.getBuiltinModule("node:v8").setFlagsFromString("--expose-gc");
  return process.getBuiltinModule("node:vm").runInNewContext("globalThis.gc");
}

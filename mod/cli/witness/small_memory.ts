/**
 * Keeps a witness server's memory usage low. Each request leaves a few kilobytes of garbage, and
 * the runtime collects it only after 30 MiB, which on a small host would be most of the server's
 * memory. So the garbage is collected as soon as it is worthwhile. This pauses the server for a few
 * milliseconds, which a witness can afford, but a daemon with a lease could not.
 *
 * @module
 */
import { memoryReleaser } from "../../host/linux/system/memory.ts";

const LOOK_MS = 10_000;
/**
 * Garbage is collected only once the process uses this much memory; below that, it would gain
 * nothing.
 */
const ENOUGH_BYTES = 28 * 2 ** 20;

/** Starts collecting garbage immediately; returns a function that stops the collection. */
export function keepSmall(): () => void {
  const release = memoryReleaser();
  const look = () => {
    if (Deno.memoryUsage().rss >= ENOUGH_BYTES) void release("garbage");
  };
  look();
  const timer = setInterval(look, LOOK_MS);
  return () => clearInterval(timer);
}

/** How long ago resources were started, from what every version of the daemon leaves behind. @module */
import type { ResourceId } from "../../../base/id.ts";
import type { Millis } from "../../../base/time.ts";
import { inMemory } from "../fs/lease_thread.ts";
import type { ProcessName } from "./proc.ts";

/** The unit of times in /proc, whatever the kernel's own tick is. */
const TICK_MS: Millis = 10;

/**
 * A resource is as old as its main process or, without one, as its cleanup record in `heldFolder`,
 * which its start wrote.
 */
export function readAges(
  heldFolder: string,
  resources: readonly (readonly [ResourceId, ProcessName | undefined])[],
): ReadonlyMap<ResourceId, Millis> {
  const hostAgeMs = 1000 * Deno.osUptime();
  return new Map(resources.flatMap(([id, main]) => {
    const ageMs = main ? hostAgeMs - main.start * TICK_MS : readFileAge(`${heldFolder}/${id}`);
    // The clock may have been set since the record was written.
    return ageMs === null || ageMs < 0 || ageMs > hostAgeMs ? [] : [[id, ageMs]];
  }));
}

function readFileAge(path: string): Millis | null {
  try {
    const { mtime } = inMemory(path, Deno.statSync);
    return mtime === null ? null : Date.now() - mtime.getTime();
  } catch {
    // The age is only for display.
    return null;
  }
}

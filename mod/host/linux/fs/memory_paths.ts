/** File calls on paths that the kernel keeps in memory, for callers that ignore errors. @module */
import { inMemory } from "./lease_thread.ts";

/** True if there is an entry at this path, even a dangling link. */
export function existsInMemory(path: string): boolean {
  try {
    inMemory(path, Deno.lstatSync);
    return true;
  } catch {
    return false;
  }
}

/** Removes a file or an empty directory, if that is possible. */
export function removeInMemory(path: string): void {
  try {
    inMemory(path, Deno.removeSync);
  } catch {
    // The path is already gone, or it is a control group that still contains a process.
  }
}

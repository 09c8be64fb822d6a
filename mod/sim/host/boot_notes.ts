/** One daemon's access to the boot notes of its simulated host. @module */
import type { BootNotes } from "../../host/ports.ts";
import type { Incarnation } from "./incarnation.ts";

/** Returns the port. A daemon can die at each change, which then has no effect. */
export function openBootNotes(notes: Map<string, string>, incarnation: Incarnation): BootNotes {
  return {
    read: (name) => notes.get(name) ?? null,
    write(name, text) {
      if (!incarnation.act()) return false;
      notes.set(name, text);
      return true;
    },
    remove(name) {
      if (incarnation.act()) notes.delete(name);
    },
  };
}

/**
 * Stores, in a node's state directory, the highest revision of each witness that the node has seen.
 * These calls wait for the disk, so only a disk process makes them; the daemon uses
 * `revision_store.ts`.
 *
 * @module
 */
import { bytesDurable } from "../linux/fs/atomic_write.ts";
import { folderOf } from "../linux/fs/files.ts";
import type { RevisionMemory } from "./memory.ts";
import { highestIn, revisionPaths } from "./revision_store.ts";
import type { SightMemory } from "./shared_volume.ts";

/** Keeps the highest known revision of a witness in memory only, not on disk. */
export function shortMemory(): RevisionMemory {
  let highest = 0;
  return { load: () => highest, save: (revision) => void (highest = revision) };
}

/**
 * Keeps the revision of the witness `name` in files in the directory `folder`; the first save
 * creates them. Revisions stored by `note`, which does not sync, go to a separate file, because a
 * power loss may damage a file that was not synced.
 */
export function fileMemory(folder: string, name: string): Required<SightMemory> {
  const [path, noted] = revisionPaths(folder, name);
  return {
    note(revision) {
      try {
        Deno.writeTextFileSync(noted, `${revision}\n`, { mode: 0o600 });
      } catch {
        // A note that fails is lost, as it may be in a power cut.
      }
    },
    load: () => highestIn(path, read(path), read(noted)),
    save(revision) {
      Deno.mkdirSync(folder, { recursive: true, mode: 0o700 });
      bytesDurable(path, new TextEncoder().encode(`${revision}\n`), folderOf(folder));
      if (read(noted) !== null) Deno.truncateSync(noted);
    },
  };
}

/** Returns the text of a file; null if there is none. */
function read(path: string): string | null {
  try {
    return Deno.readTextFileSync(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

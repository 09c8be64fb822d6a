/**
 * Stores, in a node's state directory, the highest revision of each witness that the node has seen.
 *
 * @module
 */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { sha256 } from "../../base/codec/seal.ts";
import { bytesDurable } from "../linux/fs/atomic_write.ts";
import type { RevisionMemory } from "./memory.ts";
import type { SightMemory } from "./shared_volume.ts";

const NUMBER = /^\d{1,15}\n$/;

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
  const path = `${folder}/${toHex(sha256(encodeText(name)).subarray(0, 16))}`;
  const noted = `${path}.noted`;
  const note = (revision: number) =>
    Deno.writeTextFileSync(noted, `${revision}\n`, { mode: 0o600 });
  return {
    note,
    load() {
      const saved = read(path) ?? 0;
      if (Number.isNaN(saved)) throw new Error(`"${path}" does not contain a revision; remove it`);
      return Math.max(saved, read(noted) || 0);
    },
    save(revision) {
      Deno.mkdirSync(folder, { recursive: true, mode: 0o700 });
      bytesDurable(path, new TextEncoder().encode(`${revision}\n`));
      if (read(noted) !== null) note(revision);
    },
  };
}

/** Reads a revision; null if there is no file, NaN if the file is damaged. */
function read(path: string): number | null {
  try {
    const text = Deno.readTextFileSync(path);
    return NUMBER.test(text) ? Number(text) : NaN;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

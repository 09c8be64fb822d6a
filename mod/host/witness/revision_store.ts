/**
 * Stores the highest revision of a witness for the daemon, whose thread must not wait for the state
 * directory's disk. The files are those that `revision_file.ts` describes.
 *
 * @module
 */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { sha256 } from "../../base/codec/seal.ts";
import { nullIfAbsent, offThread, replaceFile } from "../linux/fs/off_thread.ts";
import type { SightMemory } from "./shared_volume.ts";

/** Like `SightMemory`, but each method may finish later. Calls take effect in order. */
export interface RevisionStore {
  load(): Promise<number> | number;
  save(revision: number): Promise<void> | void;
  note?(revision: number): Promise<void> | void;
}

/** The files in `folder` for the saved and the noted revision of the witness `name`. */
export function revisionPaths(folder: string, name: string): readonly [string, string] {
  const path = `${folder}/${toHex(sha256(encodeText(name)).subarray(0, 16))}`;
  return [path, `${path}.noted`];
}

/**
 * Returns the highest revision in the texts of the two files, each null if its file is missing.
 * Throws if the saved revision, in the file `path`, is damaged.
 */
export function highestIn(path: string, saved: string | null, noted: string | null): number {
  const isRevision = (text: string) => /^\d{1,15}\n$/.test(text);
  if (saved !== null && !isRevision(saved)) {
    throw new Error(`"${path}" does not contain a revision; remove it`);
  }
  return Math.max(Number(saved), noted !== null && isRevision(noted) ? Number(noted) : 0);
}

/** Keeps the revision of the witness `name` in the directory `folder`; the first save creates it. */
export function revisionStore(folder: string, name: string): Required<RevisionStore> {
  const [path, noted] = revisionPaths(folder, name);
  const read = (file: string) => offThread(path, () => Deno.readTextFile(file)).catch(nullIfAbsent);
  return {
    async load() {
      const [savedText, notedText] = await Promise.all([read(path), read(noted)]);
      return highestIn(path, savedText, notedText);
    },
    note: (revision) =>
      offThread(path, () => Deno.writeTextFile(noted, `${revision}\n`, { mode: 0o600 })),
    save: (revision) =>
      offThread(path, async () => {
        await Deno.mkdir(folder, { recursive: true, mode: 0o700 });
        await replaceFile(path, `${revision}\n`);
        await Deno.truncate(noted).catch(nullIfAbsent);
      }),
  };
}

/**
 * Lets the synchronous steps of a call on a shared volume use a {@link RevisionStore}. The caller
 * awaits {@link settled} before the first step, and before it acts on the outcome of each step.
 */
export class BufferedMemory implements SightMemory {
  readonly #store: RevisionStore;
  #highest: number | null = null;
  /** A revision that must be saved, and is not durable yet. */
  #unsaved: number | null = null;
  #settling: Promise<void> | null = null;

  constructor(store: RevisionStore) {
    this.#store = store;
  }

  load(): number {
    if (this.#highest === null) throw new Error("The revision has not been loaded");
    return this.#highest;
  }

  save(revision: number): void {
    this.#unsaved = revision;
  }

  /** Nothing waits for a note, so a disk that hangs does not delay calls that decide nothing. */
  note(revision: number): void {
    if (this.#store.note === undefined) return this.save(revision);
    // A note that fails is lost, as it may be in a power cut.
    Promise.resolve(this.#store.note(revision)).catch(() => {});
  }

  /** Resolves when the revision is loaded and saved. After a failure, the next call tries again. */
  settled(): Promise<void> {
    return this.#settling ??= this.#settle().finally(() => this.#settling = null);
  }

  async #settle(): Promise<void> {
    this.#highest ??= await this.#store.load();
    while (this.#unsaved !== null) {
      const revision = this.#unsaved;
      await this.#store.save(revision);
      if (this.#unsaved === revision) this.#unsaved = null;
    }
  }
}

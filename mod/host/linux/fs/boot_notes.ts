/**
 * Boot notes, as one file each in the run directory. Their folder is named after the boot, because a
 * run directory that is not in memory survives a reboot, and is part of an image.
 *
 * @module
 */
import type { BootNotes } from "../../ports.ts";
import { hostBoot } from "../system/machine_id.ts";
import { smallText } from "./files.ts";
import { inMemory } from "./lease_thread.ts";

const NOTE_BYTES_MAX = 1024 * 1024;

/** Returns the folder with the notes of the present boot. */
export function locateBootNotes(run: string): string {
  return `${run}/notes-${hostBoot(run)}`;
}

/** Keeps the boot notes of the node with this run directory. */
export class LinuxBootNotes implements BootNotes {
  readonly #folder: string;

  constructor(run: string) {
    this.#folder = locateBootNotes(run);
  }

  read(name: string): string | null {
    try {
      return inMemory(this.#pathOf(name), (path) => smallText(path, NOTE_BYTES_MAX));
    } catch {
      // A note only grants something, so it is safe to take an unreadable one for absent.
      return null;
    }
  }

  write(name: string, text: string): boolean {
    const draft = `${this.#folder}/draft`;
    try {
      inMemory(this.#pathOf(name), (path) => {
        Deno.mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
        Deno.writeTextFileSync(draft, text, { mode: 0o600 });
        Deno.renameSync(draft, path);
      });
      return true;
    } catch {
      return false;
    }
  }

  remove(name: string): void {
    try {
      inMemory(this.#pathOf(name), Deno.removeSync);
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
  }

  #pathOf(name: string): string {
    return `${this.#folder}/${encodeURIComponent(name)}.note`;
  }
}

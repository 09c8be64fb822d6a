/** The files that a service was seen to use, in bounded memory. Pure. @module */
import {
  findHome,
  findLogPlace,
  hasPidFileName,
  isHarmless,
  isHarmlessTree,
  stripFileName,
} from "./places.ts";

/** With more files read in a home, the service counts as using all of it. */
export const READS_PER_HOME_MAX = 40;
/** This leaves room for 1,000 sites, each with as many files as are noted one by one. */
export const SIGHTINGS_MAX = 50_000;

/** Which further accesses would tell nothing new. */
export type Silence = "opens" | "opens in the directory" | "file" | "directory";

export class Sightings {
  /** Files, directories that were opened, and homes in which many were read. */
  readonly read = new Set<string>();
  /** Homes, because the file may be renamed; files without a home; PID files; and the places of logs. */
  readonly written = new Set<string>();
  barriers: readonly string[] = [];
  isFull = false;
  readonly #readByHome = new Map<string, Set<string>>();

  add(path: string, isWrite: boolean): Silence {
    const directory = stripFileName(path);
    const log = findLogPlace(path);
    if (log === null && isHarmless(path)) return isHarmlessTree(directory) ? "directory" : "file";
    // The survey looks into such a file, and only then does its home count.
    const home = hasPidFileName(path) ? null : findHome(directory, this.barriers);
    if (home !== null && this.written.has(home)) return "directory";
    if (this.read.size + this.written.size >= SIGHTINGS_MAX) {
      this.isFull = true;
      return "directory";
    }

    if (log !== null && (isHarmless(path) || (isWrite && home !== null))) {
      if (isWrite) this.written.add(log);
      return isWrite ? "file" : "opens";
    }
    if (isWrite) {
      this.written.add(home ?? path);
      return home === null ? "file" : "directory";
    }
    if (home === null) this.read.add(path);
    else this.#addRead(path, home);
    return home !== null && this.read.has(home) ? "opens in the directory" : "opens";
  }

  /** Makes room after a file that was read has been deleted. */
  forget(path: string): void {
    this.read.delete(path);
    const home = findHome(stripFileName(path), this.barriers) ?? "";
    const files = this.#readByHome.get(home);
    if (files?.delete(path) && files.size === 0) this.#readByHome.delete(home);
  }

  #addRead(path: string, home: string): void {
    if (this.read.has(home)) return;
    const files = (this.#readByHome.get(home) ?? new Set()).add(path);
    this.#readByHome.set(home, files);
    this.read.add(path);
    if (files.size <= READS_PER_HOME_MAX) return;
    for (const file of files) this.read.delete(file);
    this.#readByHome.delete(home);
    this.read.add(home);
  }
}

/** A working copy of the replicated tree, which becomes one transaction. Pure. @module */
import { decodeText, encodeText, equalBytes } from "../base/codec/bytes.ts";
import { ProblemError } from "../base/problem/problem.ts";
import type { Expectation, Operation } from "../streams.ts";
import { writeWhole } from "./write_whole.ts";

/** The tree that a draft starts from. */
export interface DraftSource {
  entry(path: string): { readonly version: number } | null;
  read(path: string): Uint8Array | null;
  /** The paths in one of the folders of records. */
  list(folder: string): readonly string[];
}

interface File {
  /** 0 if the file did not exist. */
  readonly version: number;
  readonly before: Uint8Array | null;
  now: Uint8Array | null;
}

/**
 * Reads see earlier writes, so edits can be combined. The transaction expects the version of every
 * file that was read: it fails if anything that the edits relied on has changed since.
 */
export class Draft {
  readonly #source: DraftSource;
  readonly #files = new Map<string, File>();

  constructor(source: DraftSource) {
    this.#source = source;
  }

  /** Returns null if there is no such file. */
  read(path: string): Uint8Array | null {
    return this.#file(path).now;
  }

  /** Returns the empty string if there is no such file. */
  text(path: string): string {
    const bytes = this.read(path);
    const text = bytes === null ? "" : decodeText(bytes);
    if (text === null) throw new ProblemError("ha.bad-file", `"${path}" is not UTF-8`);
    return text;
  }

  /** Returns the file's version in the tree, which every committed write changes; 0 if it is absent. */
  version(path: string): number {
    return this.#file(path).version;
  }

  /** True if the file exists. The transaction does not rely on this, so it suits a long search. */
  peek(path: string): boolean {
    const known = this.#files.get(path);
    return known === undefined ? this.#source.entry(path) !== null : known.now !== null;
  }

  /** The files in a folder of records, in order. */
  list(folder: string): readonly { readonly path: string }[] {
    const own = [...this.#files.keys()].filter((path) => parentOf(path) === folder);
    return [...new Set([...this.#source.list(folder), ...own])].toSorted()
      .filter((path) => this.read(path) !== null).map((path) => ({ path }));
  }

  write(path: string, content: Uint8Array | string): void {
    this.#file(path).now = typeof content === "string" ? encodeText(content) : content;
  }

  remove(path: string): void {
    this.#file(path).now = null;
  }

  /** The paths whose content differs from the tree's. */
  changed(): readonly string[] {
    return [...this.#files].filter(([, { before, now }]) =>
      before === null || now === null ? before !== now : !equalBytes(before, now)
    ).map(([path]) => path);
  }

  transaction(): { readonly expect: readonly Expectation[]; readonly operations: Operation[] } {
    const changed = this.changed();
    const created = changed.filter((path) => this.#file(path).before === null);
    const folders = [...new Set(created.flatMap(foldersAbove))]
      .filter((path) => this.#source.entry(path) === null);
    return {
      expect: [
        ...folders.map((path) => ({ path, version: 0 })),
        ...[...this.#files].map(([path, { version }]) => ({ path, version })),
      ],
      operations: [
        ...folders.map((path): Operation => ({ op: "mkdir", path })),
        ...changed.flatMap((path) => operationsOf(path, this.#file(path))),
      ],
    };
  }

  #file(path: string): File {
    const known = this.#files.get(path);
    if (known !== undefined) return known;
    // The version is read first. If the file changes in between, the transaction is then refused.
    const version = this.#source.entry(path)?.version ?? 0;
    const before = version === 0 ? null : this.#source.read(path);
    const file = { version, before, now: before };
    this.#files.set(path, file);
    return file;
  }
}

function operationsOf(path: string, { before, now }: File): Operation[] {
  return now === null ? [{ op: "remove", path }] : writeWhole(path, now, before !== null);
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("/")));
}

/** Outermost first. */
export function foldersAbove(path: string): string[] {
  const names = path.split("/").slice(0, -1);
  return names.map((_, at) => names.slice(0, at + 1).join("/"));
}

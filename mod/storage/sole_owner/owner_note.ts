/**
 * The boot note in which a sole owner keeps its own version of a record. The file never claims more
 * than the daemon knows: if it cannot be written, it is removed, and the next daemon assumes the worst.
 *
 * @module
 */
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import type { BootNotes } from "../../host/ports.ts";
import type { OwnableKind } from "./kinds.ts";

/** What a node has done under one grant. */
export interface OwnerNote<R> {
  /** The record as the owner knows it. Its field `sole` names the grant. */
  readonly record: R;
  /** The version of the stored record on which `record` is based. */
  readonly version: number;
  /** True if the grant is committed, and no request to release it can still take effect. */
  readonly isHeld: boolean;
  /** True if `record` has changes that no majority has stored. */
  readonly isDirty: boolean;
}

/** The notes about the records of one kind, by the name of the record. */
export class OwnerNotes<R> {
  readonly #kind: OwnableKind<R>;
  readonly #files: BootNotes;
  readonly #known = new Map<string, OwnerNote<R> | null>();

  constructor(kind: OwnableKind<R>, files: BootNotes) {
    this.#kind = kind;
    this.#files = files;
  }

  get(name: string): OwnerNote<R> | null {
    if (!this.#known.has(name)) this.#known.set(name, this.#load(name));
    return this.#known.get(name) ?? null;
  }

  set(name: string, note: OwnerNote<R>): void {
    const file = this.#fileOf(name);
    const text = JSON.stringify({ ...note, record: decodeText(this.#kind.print(note.record)) });
    if (!this.#files.write(file, text)) this.#files.remove(file);
    this.#known.set(name, note);
  }

  remove(name: string): void {
    if (this.get(name) !== null) this.#files.remove(this.#fileOf(name));
    this.#known.set(name, null);
  }

  #load(name: string): OwnerNote<R> | null {
    try {
      const fields = Object(JSON.parse(this.#files.read(this.#fileOf(name)) ?? "{}"));
      const { version, isHeld, isDirty } = fields;
      const isValid = Number.isSafeInteger(version) && typeof isHeld === "boolean" &&
        typeof isDirty === "boolean";
      const record = isValid ? this.#kind.parse(encodeText(String(fields.record))) : null;
      return record === null ? null : { record, version, isHeld, isDirty };
    } catch {
      // A damaged note counts as a lost one.
      return null;
    }
  }

  #fileOf(name: string): string {
    return `${this.#kind.noun}-${name}`;
  }
}

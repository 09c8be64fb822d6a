/**
 * Packs the log entries and applied changes of a batch into three flat values, before they are sent
 * to the database's thread. They are the bulk of most batches, and a tree of small objects takes
 * much longer to transfer.
 *
 * @module
 */
import type {
  DatabaseBatch,
  StoredEntry,
  StoredHistory,
  StoredLocks,
  StoredRow,
  UndoRow,
} from "../../ports.ts";

type Applied = NonNullable<DatabaseBatch["applied"]>;

/** The parts of a database batch that are packed before they are sent to another thread. */
export interface PackedParts {
  readonly entries?: DatabaseBatch["entries"] | undefined;
  readonly applied?: Applied | undefined;
}

/**
 * The log entries and applied changes of one database commit, packed for quick transfer to another
 * thread.
 */
export interface PackedBatch {
  /**
   * All numbers, and the lengths of strings, byte strings and lists, in the order in which they are
   * read.
   */
  readonly numbers: Float64Array<ArrayBuffer>;
  /** All strings, concatenated. */
  readonly text: string;
  /** All byte strings, concatenated. */
  readonly data: Uint8Array<ArrayBuffer>;
}

/** Packs the entries and applied changes of a batch; the result shares no memory with them. */
export function packBatch({ entries = [], applied }: PackedParts): PackedBatch {
  const packer = new Packer();
  packer.list(entries, (entry) => {
    packer.number(entry.index);
    packer.number(entry.term);
    packer.bytes(entry.body);
  });
  packer.number(applied === undefined ? 0 : 1);
  if (applied !== undefined) packApplied(packer, applied);
  return packer.finish();
}

/**
 * Unpacks the entries and applied changes of a batch; their byte strings are views of the packed
 * data.
 */
export function unpackBatch(packed: PackedBatch): Pick<DatabaseBatch, "entries" | "applied"> {
  const reader = new Unpacker(packed);
  const entries = reader.list((): StoredEntry => ({
    index: reader.number(),
    term: reader.number(),
    body: reader.bytes(),
  }));
  const applied = reader.number() === 1 ? unpackApplied(reader) : undefined;
  return { ...(entries.length > 0 && { entries }), ...(applied && { applied }) };
}

function packApplied(packer: Packer, applied: Applied): void {
  const { index, term, stateCrc, forget, rows, removed, locks = [], history } = applied;
  // -1 stands for a missing content hash, because no hash is negative.
  const { content = -1 } = applied;
  for (const value of [index, term, stateCrc, content, forget]) packer.number(value);
  packer.list(rows, (row) => packRow(packer, row));
  packer.list(removed, (ino) => packer.number(ino));
  packer.list(locks, ({ key, body }) => {
    packer.number(key);
    packer.bytes(body);
  });
  packer.list(history, (each) => packHistory(packer, each));
}

function unpackApplied(reader: Unpacker): Applied {
  const [index, term] = [reader.number(), reader.number()];
  const [stateCrc, content, forget] = [reader.number(), reader.number(), reader.number()];
  const rows = reader.list(() => unpackRow(reader));
  const removed = reader.list(() => reader.number());
  const locks = reader.list((): StoredLocks => ({ key: reader.number(), body: reader.bytes() }));
  const history = reader.list(() => unpackHistory(reader));
  return {
    ...{ index, term, stateCrc, forget, rows, removed, history },
    ...(content >= 0 && { content }),
    ...(locks.length > 0 && { locks }),
  };
}

function packRow(packer: Packer, row: StoredRow): void {
  packer.number(row.ino);
  packer.number(row.parent);
  packer.text(row.name);
  packer.number(row.kind === "directory" ? 1 : 0);
  packer.number(row.mtime);
  packer.number(row.version);
  packer.number(row.writer);
  packer.bytes(row.data);
}

function unpackRow(reader: Unpacker): StoredRow {
  return {
    ino: reader.number(),
    parent: reader.number(),
    name: reader.text(),
    kind: reader.number() === 1 ? "directory" : "file",
    mtime: reader.number(),
    version: reader.number(),
    writer: reader.number(),
    data: reader.bytes(),
  };
}

function packHistory(packer: Packer, each: StoredHistory): void {
  packer.number(each.index);
  packer.number(each.term);
  packer.text(each.request);
  packer.text(each.problem);
  packer.text(each.why);
  packer.number(each.undo === null ? 0 : 1);
  packer.list(each.undo ?? [], ({ ino, path, before }) => {
    packer.number(ino);
    packer.text(path);
    packer.number(before === null ? 0 : 1);
    if (before !== null) packRow(packer, before);
  });
}

function unpackHistory(reader: Unpacker): StoredHistory {
  const [index, term] = [reader.number(), reader.number()];
  const [request, problem, why] = [reader.text(), reader.text(), reader.text()];
  const known = reader.number() === 1;
  const undo = reader.list((): UndoRow => ({
    ino: reader.number(),
    path: reader.text(),
    before: reader.number() === 1 ? unpackRow(reader) : null,
  }));
  return { index, term, request, problem, why, undo: known ? undo : null };
}

class Packer {
  readonly #numbers: number[] = [];
  readonly #parts: Uint8Array[] = [];
  #text = "";
  #size = 0;

  number(value: number): void {
    this.#numbers.push(value);
  }

  text(value: string): void {
    this.#numbers.push(value.length);
    this.#text += value;
  }

  bytes(value: Uint8Array): void {
    this.#numbers.push(value.length);
    this.#parts.push(value);
    this.#size += value.length;
  }

  list<T>(items: readonly T[], pack: (item: T) => void): void {
    this.#numbers.push(items.length);
    items.forEach(pack);
  }

  finish(): PackedBatch {
    const data = new Uint8Array(this.#size);
    let end = 0;
    for (const part of this.#parts) {
      data.set(part, end);
      end += part.length;
    }
    return { numbers: new Float64Array(this.#numbers), text: this.#text, data };
  }
}

/** Reads values in the order in which they were packed. */
class Unpacker {
  readonly #packed: PackedBatch;
  #number = 0;
  #text = 0;
  #byte = 0;

  constructor(packed: PackedBatch) {
    this.#packed = packed;
  }

  number(): number {
    return this.#packed.numbers[this.#number++] ?? 0;
  }

  text(): string {
    const start = this.#text;
    return this.#packed.text.slice(start, this.#text = start + this.number());
  }

  bytes(): Uint8Array {
    const start = this.#byte;
    return this.#packed.data.subarray(start, this.#byte = start + this.number());
  }

  list<T>(unpack: () => T): T[] {
    const length = this.number();
    const items: T[] = [];
    for (let at = 0; at < length; at++) items.push(unpack());
    return items;
  }
}

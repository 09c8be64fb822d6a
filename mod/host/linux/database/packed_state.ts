/**
 * Packs the complete replicated state into a few objects, before it is sent to the database's
 * thread: transferring hundreds of thousands of small strings and byte arrays one by one would take
 * longer than a lease.
 *
 * @module
 */
import type { StoredRequest, StoredRow } from "../../ports.ts";

/** Many strings, concatenated. */
interface PackedTexts {
  /** Length of each string in UTF-16 units. */
  readonly lengths: Float64Array<ArrayBuffer>;
  readonly text: string;
}

/** Packed rows of the tree, which are quick to transfer to another thread. */
export interface PackedRows {
  /** {@link NUMBERS} values for each row, one row after the other. */
  readonly numbers: Float64Array<ArrayBuffer>;
  readonly names: PackedTexts;
  /** The contents of all rows, concatenated. */
  readonly data: Uint8Array<ArrayBuffer>;
}

/**
 * The packed outcomes of recent client requests. `texts` has three strings for each request:
 * `request`, `problem` and `why`.
 */
export interface PackedRequests {
  readonly indexes: Float64Array<ArrayBuffer>;
  readonly texts: PackedTexts;
}

/** The large parts of a replicated state, packed. */
export interface PackedState {
  readonly rows: PackedRows;
  readonly requests: PackedRequests;
}

/**
 * Number of values per row: ino, parent, 1 for a directory, mtime, version, writer, length of the
 * content.
 */
const NUMBERS = 7;

/** Packs rows of the tree; the result shares no memory with them. */
export function packRows(rows: readonly StoredRow[]): PackedRows {
  const size = rows.reduce((sum, { data }) => sum + data.length, 0);
  const numbers = new Float64Array(NUMBERS * rows.length);
  const data = new Uint8Array(size);
  let end = 0;
  rows.forEach((row, at) => {
    const { ino, parent, kind, mtime, version, writer } = row;
    const directory = kind === "directory" ? 1 : 0;
    const values = [ino, parent, directory, mtime, version, writer, row.data.length];
    numbers.set(values, NUMBERS * at);
    data.set(row.data, end);
    end += row.data.length;
  });
  return { numbers, names: packTexts(rows.map(({ name }) => name)), data };
}

/** Unpacks rows of the tree, one at a time; their contents are views of the packed data. */
export function* unpackRows({ numbers, names, data }: PackedRows): Iterable<StoredRow> {
  let at = 0;
  let start = 0;
  for (const name of unpackTexts(names)) {
    const [ino, parent, directory, mtime, version, writer, length] = numbers.subarray(
      at,
      at += NUMBERS,
    ) as unknown as [number, number, number, number, number, number, number];
    const kind = directory === 1 ? "directory" as const : "file" as const;
    const content = data.subarray(start, start += length);
    yield { ino, parent, name, kind, mtime, version, writer, data: content };
  }
}

/** Packs the outcomes of recent client requests, for transfer to another thread. */
export function packRequests(requests: readonly StoredRequest[]): PackedRequests {
  const texts: string[] = [];
  for (const { request, problem, why } of requests) texts.push(request, problem, why);
  const indexes = Float64Array.from(requests, ({ index }) => index);
  return { indexes, texts: packTexts(texts) };
}

/** Unpacks the outcomes of recent client requests, one at a time. */
export function* unpackRequests({ indexes, texts }: PackedRequests): Iterable<StoredRequest> {
  const all = unpackTexts(texts);
  const next = (): string => all.next().value ?? "";
  for (const index of indexes) {
    yield { index, request: next(), problem: next(), why: next() };
  }
}

function packTexts(texts: readonly string[]): PackedTexts {
  return { lengths: Float64Array.from(texts, ({ length }) => length), text: texts.join("") };
}

function* unpackTexts({ lengths, text }: PackedTexts): Generator<string, undefined> {
  let start = 0;
  for (const length of lengths) yield text.slice(start, start += length);
}

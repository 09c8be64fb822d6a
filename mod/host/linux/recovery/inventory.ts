/** Writes and reads the list of files that a backup carries. It follows no link. @module */
import { type InventoryEntry, measureHoles, parseEntry } from "../../../base/recovery/inventory.ts";
import { readLines } from "../../../base/text/lines.ts";
import { HERE } from "../../ffi/abi.ts";
import { listNames } from "../data/copy/attributes.ts";
import { findData } from "../data/copy/contents.ts";
import { Descriptor } from "../data/copy/descriptor.ts";
import { encodeDevice } from "../data/copy/file_copy.ts";
import { decodeName, encodeName, libc } from "../data/copy/libc.ts";
import { FileStatus, listTree, parseListing, SELF } from "../data/copy/listing.ts";

const BLOCK_BYTES = 4096;
/** The holes beyond these come back as zeros, so that no entry is longer than a reader allows. */
const HOLES_MAX = 1_000_000;
const LINE_CHARACTERS_MAX = 64 * 1024 ** 2;

/** The kernel allows no longer attribute, and no longer link. */
const buffer = new Uint8Array(64 * 1024);

/** What a tree takes on ext4. */
export interface TreeSize {
  readonly bytes: number;
  readonly files: number;
}

/** Lists a tree that does not change, and returns its size. */
export async function writeInventory(
  top: string,
  file: string,
): Promise<TreeSize> {
  const size = { bytes: 0, files: 0 };
  function* listLines(): Generator<string> {
    for (const entries of listEntries(top)) {
      for (const entry of entries) {
        size.bytes += measureEntry(entry);
        size.files++;
      }
      yield entries.map((entry) => `${JSON.stringify(entry)}\n`).join("");
    }
  }

  const bytes = ReadableStream.from(listLines()).pipeThrough(new TextEncoderStream());
  await Deno.writeFile(file, bytes, { mode: 0o600 });
  return size;
}

/** Yields the entries of an inventory. Throws at the first one that is damaged. */
export async function* readInventory(
  bytes: ReadableStream<Uint8Array>,
): AsyncGenerator<InventoryEntry> {
  for await (const line of readLines(bytes, LINE_CHARACTERS_MAX)) yield parseEntry(line);
}

/** Returns the room that an entry takes, in whole blocks. */
export function measureEntry(entry: InventoryEntry): number {
  if (entry.sameAs !== undefined) return 0;
  if ((entry.mode & HERE.S_IFMT) === HERE.S_IFDIR) return BLOCK_BYTES;
  return Math.ceil(((entry.size ?? 0) - measureHoles(entry)) / BLOCK_BYTES) * BLOCK_BYTES;
}

/** Returns the entry of an open file. By default, one that has all its room counts as having no holes. */
export function describeFile(
  file: Descriptor,
  path: readonly string[],
  seeksHoles?: boolean,
): InventoryEntry {
  const status = FileStatus.read(file);
  const entry: InventoryEntry = {
    path: [...path],
    mode: status.word("mode") & 0xffff,
    uid: status.word("uid"),
    gid: status.word("gid"),
    mtime: [Number(status.long("mtime")), status.word("mtimeNs")],
  };
  const attributes = readAttributes(file);
  if (attributes.length > 0) entry.attributes = attributes;

  if (status.type === HERE.S_IFREG) {
    entry.size = status.size;
    const holes = seeksHoles ?? status.dataBytes < status.size ? findHoles(file, status.size) : [];
    if (holes.length > 0) entry.holes = holes;
  } else if (status.type === HERE.S_IFLNK) {
    const read = () => libc().readlinkat(file.fd, encodeName(""), buffer, BigInt(buffer.length));
    entry.target = decodeName(buffer.subarray(0, file.call(read, "read")));
  } else if (status.type !== HERE.S_IFDIR) entry.device = encodeDevice(status.long("rdev"));
  return entry;
}

/** Yields the entries of one directory at a time, in an order that changes little between backups. */
function* listEntries(top: string): Generator<InventoryEntry[]> {
  using root = Descriptor.openTop(top, top);
  const firstNames = new Map<string, string[]>();

  for (const { directory, path, listing } of listTree(root)) {
    const entries: InventoryEntry[] = [];
    for (const [name, status] of parseListing(listing)) {
      if (name === SELF || status.type === HERE.S_IFDIR) continue;
      using file = directory.openEntry(name) ?? directory.reportMissing(name);
      const entry = describeFile(file, [...path, name]);

      const sameAs = firstNames.get(status.id);
      if (sameAs === undefined && status.hasOtherNames) firstNames.set(status.id, entry.path);
      entries.push(sameAs === undefined ? entry : { ...entry, sameAs });
    }
    yield [...entries, describeFile(directory, path)];
  }
}

function readAttributes(file: Descriptor): [string, string][] {
  return listNames(file).toSorted().map((name) => {
    const get = () => libc().getxattr(file.pinned, encodeName(name), buffer, BigInt(buffer.length));
    return [name, buffer.subarray(0, file.call(get, "read an attribute of")).toBase64()];
  });
}

function findHoles(file: Descriptor, size: number): [number, number][] {
  using contents = file.reopen(HERE.O_RDONLY);
  const holes: [number, number][] = [];
  let at = 0;
  for (const [start, end] of findData(contents, [0, size])) {
    if (start > at) holes.push([at, start]);
    if (holes.length === HOLES_MAX) return holes;
    at = end;
  }
  return at < size ? [...holes, [at, size]] : holes;
}

/**
 * Lists a directory, with the status of each entry and of the directory itself. A listing is one run
 * of bytes, so an unchanged directory costs one comparison, and no object for any of its files.
 *
 * @module
 */
import { HERE } from "../../../ffi/abi.ts";
import { ENOENT } from "../../../ffi/file.ts";
import type { Descriptor } from "./descriptor.ts";
import { decodeName, encodeName, libc } from "./libc.ts";

/** The name under which a directory appears in its own listing. */
export const SELF = ".";

/** An entry consists of the 32-bit words of `struct statx` with these indexes, a name, and a NUL. */
const WORDS = [4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 24, 25, 26, 28, 29, 30, 32, 33, 34, 35, 2];
const AT = {
  links: 0,
  uid: 4,
  gid: 8,
  mode: 12,
  inode: 16,
  size: 24,
  blocks: 32,
  ctime: 40,
  ctimeNs: 48,
  mtime: 52,
  mtimeNs: 60,
  rdev: 64,
  device: 72,
  attributes: 80,
  name: 84,
} as const;
/** The offsets in `struct dirent64`. */
const DIRENT = { length: 16, name: 19 } as const;
const FLAGS = HERE.AT_SYMLINK_NOFOLLOW | HERE.AT_NO_AUTOMOUNT | HERE.AT_EMPTY_PATH;
const MAY_VANISH = { expected: [ENOENT] };
const DOT = SELF.charCodeAt(0);
const NO_NAME = encodeName("");

const status = new Int32Array(64);
const dirents = new Uint8Array(64 * 1024);
const direntView = new DataView(dirents.buffer);
const currentName = new Uint8Array(4096);
let scratch = new DataView(new ArrayBuffer(1024 ** 2));

/** The status of a file at one moment. */
export class FileStatus {
  readonly #view: DataView;
  readonly #at: number;

  constructor(view: DataView, at: number) {
    this.#view = view;
    this.#at = at;
  }

  static read(file: Descriptor): FileStatus {
    const view = new DataView(new ArrayBuffer(AT.name));
    file.call(
      () => libc().statx(file.fd, NO_NAME, FLAGS, HERE.STATX_BASIC_STATS, status),
      "inspect",
    );
    packStatus(view, 0);
    return new FileStatus(view, 0);
  }

  /** One of the constants `S_IF…`. */
  get type(): number {
    return this.word("mode") & HERE.S_IFMT;
  }

  /** All names of a file have the same. */
  get id(): string {
    return `${this.long("device")}:${this.long("inode")}`;
  }

  /** Each change to a file gives it another. */
  get version(): string {
    return `${this.id}:${this.long("ctime")}.${this.word("ctimeNs")}`;
  }

  get size(): number {
    return Number(this.long("size"));
  }

  /** The size without the holes. */
  get dataBytes(): number {
    return Math.min(this.size, 512 * Number(this.long("blocks")));
  }

  get hasOtherNames(): boolean {
    return this.word("links") > 1 && this.type !== HERE.S_IFDIR;
  }

  /** True if chattr has made the file immutable or append-only. */
  get isFlagged(): boolean {
    return (this.word("attributes") & (HERE.STATX_ATTR_IMMUTABLE | HERE.STATX_ATTR_APPEND)) !== 0;
  }

  word(field: "attributes" | "links" | "uid" | "gid" | "mode" | "ctimeNs" | "mtimeNs"): number {
    return this.#view.getUint32(this.#at + AT[field], true);
  }

  long(field: "inode" | "size" | "blocks" | "ctime" | "mtime" | "rdev" | "device"): bigint {
    return this.#view.getBigInt64(this.#at + AT[field], true);
  }

  equals(other: FileStatus): boolean {
    for (let at = 0; at < AT.name; at += 4) {
      if (this.#view.getInt32(this.#at + at) !== other.#view.getInt32(other.#at + at)) return false;
    }
    return true;
  }

  /** Gives the entry of the listing a time that no file has, so that the next pass copies it. */
  distrust(): void {
    this.#view.setInt32(this.#at + AT.ctimeNs, -1);
  }
}

export type Listing = Uint8Array<ArrayBuffer>;

/** Reads a directory that has just been opened. */
export function readListing(
  directory: Descriptor,
): { readonly listing: Listing; readonly subdirectories: readonly string[] } {
  const subdirectories: string[] = [];
  currentName.set([DOT, 0]);
  let end = appendEntry(directory, 0, 1);

  const list = () => libc().getdents64(directory.fd, dirents, BigInt(dirents.length));
  for (;;) {
    const count = directory.call(list, "list", MAY_VANISH);
    if (count <= 0) break;

    for (let at = 0; at < count; at += direntView.getUint16(at + DIRENT.length, true)) {
      let length = 0;
      while ((currentName[length] = dirents[at + DIRENT.name + length] as number) !== 0) length++;
      if (length <= 2 && currentName[0] === DOT && currentName[length - 1] === DOT) continue;

      const start = end;
      end = appendEntry(directory, start, length);
      if (
        end > start && (scratch.getUint16(start + AT.mode, true) & HERE.S_IFMT) === HERE.S_IFDIR
      ) {
        subdirectories.push(decodeName(currentName.subarray(0, length)));
      }
    }
  }
  return { listing: new Uint8Array(scratch.buffer, 0, end).slice(), subdirectories };
}

/** Like {@link readListing}, for a directory of which only these names count, unless that is null. */
export function readSelected(
  directory: Descriptor,
  names: ReadonlySet<string> | null,
): ReturnType<typeof readListing> {
  if (names === null) return readListing(directory);

  let end = 0;
  for (const name of [SELF, ...names]) {
    currentName.set(encodeName(name));
    end = appendEntry(directory, end, name.length);
  }
  const listing = new Uint8Array(scratch.buffer, 0, end).slice();
  const entries = parseListing(listing);
  const subdirectories = [...names].filter((name) => entries.get(name)?.type === HERE.S_IFDIR);
  return { listing, subdirectories };
}

export interface ListedDirectory {
  readonly directory: Descriptor;
  /** The names that lead to it from the top. */
  readonly path: readonly string[];
  readonly listing: Listing;
}

/** Lists a directory that has just been opened, and all those below it on the same file system. */
export function* listTree(
  directory: Descriptor,
  device: bigint = FileStatus.read(directory).long("device"),
  path: readonly string[] = [],
): Generator<ListedDirectory> {
  const { listing, subdirectories } = readListing(directory);
  yield { directory, path, listing };

  for (const name of subdirectories) {
    using child = directory.openDirectory([name]);
    if (child !== null && FileStatus.read(child).long("device") === device) {
      yield* listTree(child, device, [...path, name]);
    }
  }
}

/** Returns the entries by name. If a busy directory has shown a name twice, the later one counts. */
export function parseListing(listing: Listing): Map<string, FileStatus> {
  const entries = new Map<string, FileStatus>();
  hasEntry(listing, (entry, start, end) => {
    entries.set(decodeName(listing.subarray(start, end)), entry);
    return false;
  });
  return entries;
}

/** True if an entry passes the test, which also learns where the name is. This decodes no name. */
export function hasEntry(
  listing: Listing,
  test: (entry: FileStatus, start: number, end: number) => boolean,
): boolean {
  const view = new DataView(listing.buffer, listing.byteOffset, listing.length);
  for (let at = 0; at < listing.length;) {
    let end = at + AT.name;
    while (view.getUint8(end) !== 0) end++;
    if (test(new FileStatus(view, at), at + AT.name, end)) return true;
    at = end + 1;
  }
  return false;
}

export function isSameListing(first: Listing, second: Listing): boolean {
  return first.length === second.length && libc().memcmp(first, second, BigInt(first.length)) === 0;
}

/** Writes the entry with the current name at `start`, unless it has vanished, and returns its end. */
function appendEntry(directory: Descriptor, start: number, length: number): number {
  const statx = () =>
    libc().statx(directory.fd, currentName, FLAGS, HERE.STATX_BASIC_STATS, status);
  if (directory.call(statx, "inspect a file in", MAY_VANISH) < 0) return start;

  const end = start + AT.name + length + 1;
  if (end > scratch.byteLength) scratch = new DataView(scratch.buffer.transfer(2 * end));
  const view = scratch;
  packStatus(view, start);
  for (let at = 0; at <= length; at++) {
    view.setUint8(start + AT.name + at, currentName[at] as number);
  }
  return end;
}

function packStatus(view: DataView, start: number): void {
  for (let at = 0; at < WORDS.length; at++) {
    view.setInt32(start + 4 * at, status[WORDS[at] as number] as number, true);
  }
}

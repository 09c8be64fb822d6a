/** Bounded looks at files that may change or vanish at any moment. @module */
import { hasPidFileName } from "../../../base/requirements/places.ts";
import { cString, openLibc } from "../../ffi/libc.ts";
import { smallText } from "../fs/files.ts";

export const TEXT_BYTES_MAX = 8 * 1024 ** 2;
/** A search of a whole tree ends after this many entries. */
export const ENTRIES_MAX = 20_000;
/** Stands for the bytes of a name that are not UTF-8. No file can be opened by such a name. */
export const UNDECODABLE = "\ufffd";
/** The runtime lists a directory at once, so one is skipped if it is far larger than the search. */
const DIRECTORY_BYTES = { min: 256 * 1024, perEntry: 200 } as const;
/** A file that is gone after this time was a temporary one. */
const LASTING_MS = 300;
/** The runtime has a file's time of change in whole seconds. */
const FRESH_MS = 2000;
const PID_FILE_BYTES_MAX = 32;
const CACHED_MAX = 50_000;
const LINK_BUFFER = new Uint8Array(4096);
const DECODER = new TextDecoder();

const SYMBOLS = {
  // ssize_t readlink(const char *path, char *buffer, size_t size);
  readlink: { parameters: ["buffer", "buffer", "usize"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

let library: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | null = null;

/** Returns null if the call fails. */
export function attempt<Result>(call: () => Result): Result | null {
  try {
    return call();
  } catch {
    return null;
  }
}

export function statFile(path: string): Deno.FileInfo | null {
  return attempt(() => Deno.statSync(path));
}

/** Returns an empty text for no link. The runtime's own call fails if the target is not UTF-8. */
export function readLink(path: string): string {
  library ??= openLibc(SYMBOLS);
  const length = library.readlink(cString(path), LINK_BUFFER, BigInt(LINK_BUFFER.length));
  return DECODER.decode(LINK_BUFFER.subarray(0, Math.max(0, length)));
}

/** Returns the paths in a directory, in order; null if it cannot be read. */
export function listDirectory(path: string): string[] | null {
  const prefix = path === "/" ? "" : path;
  return attempt(() => [...Deno.readDirSync(path)].map(({ name }) => `${prefix}/${name}`).sort());
}

/** Returns the beginning of a regular file. Throws if it cannot be read. */
export function readHead(path: string, bytes: number): string {
  using file = Deno.openSync(path);
  const buffer = new Uint8Array(bytes);
  return DECODER.decode(buffer.subarray(0, file.readSync(buffer) ?? 0));
}

/** Returns an empty text for anything but a small text file. */
export function readText(path: string): string {
  const text = attempt(() => smallText(path, TEXT_BYTES_MAX)) ?? "";
  return text.includes("\0") ? "" : text;
}

/** Returns true for a file `*.pid` that holds nothing but a number, which no other host would miss. */
export function isPidFile(path: string): boolean {
  const info = hasPidFileName(path) ? statFile(path) : null;
  if (!info?.isFile || info.size > PID_FILE_BYTES_MAX) return false;
  return /^\s*\d*\s*$/.test(attempt(() => smallText(path, PID_FILE_BYTES_MAX)) ?? "unreadable");
}

export interface Entry {
  readonly path: string;
  readonly info: Deno.FileInfo;
  /** True for a directory of which some entries are left out, although they are wanted. */
  readonly isCut: boolean;
}

type Skip = (path: string) => boolean;

/** Yields up to `count` entries of a tree, the top ones first. Follows neither links nor mounts. */
export function* walkTree(top: string, count: number, skip?: Skip): Generator<Entry> {
  const paths = [top];
  const device = statFile(top)?.dev;
  const bytesMax = Math.max(DIRECTORY_BYTES.min, count * DIRECTORY_BYTES.perEntry);
  for (const path of paths) {
    const info = attempt(() => Deno.lstatSync(path));
    if (info === null) continue;

    const room = count - paths.length;
    const isEntered = info.isDirectory && info.dev === device && info.size <= bytesMax && room > 0;
    const wanted = isEntered ? listDirectory(path)?.filter((each) => !skip?.(each)) : undefined;
    const taken = wanted?.filter((each) => !each.includes(UNDECODABLE)).slice(0, room) ?? [];
    yield { path, info, isCut: info.isDirectory && taken.length !== wanted?.length };
    for (const each of taken) paths.push(each);
  }
}

/** Yields the files of a tree, and the directories that may hold further ones. */
export function findFiles(top: string, skip?: Skip): IteratorObject<Entry> {
  return walkTree(top, ENTRIES_MAX, skip).filter(({ info, isCut }) => info.isFile || isCut);
}

/** False only if the directory certainly holds nothing but directories and links. */
export function holdsFiles(directory: string, skip?: Skip): boolean {
  return !findFiles(directory, skip).next().done;
}

/** Returns the directories that hold files for longer than a moment, unlike a buffer for uploads. */
export async function keepFilled(directories: readonly string[]): Promise<readonly string[]> {
  const filled = await Promise.all(directories.map(async (directory) => {
    const [first] = findFiles(directory);
    if (first === undefined) return false;
    if (Date.now() - Number(first.info.ctime) >= FRESH_MS) return true;

    await new Promise((resolve) => setTimeout(resolve, LASTING_MS));
    return holdsFiles(directory);
  }));
  return directories.filter((_, at) => filled[at]);
}

/** Returns a text that changes with a file. The runtime has whole seconds, so a fresh one never repeats. */
export function stampFile({ dev, ino, size, ctime }: Deno.FileInfo): string {
  const isFresh = Math.abs(Date.now() - Number(ctime)) < FRESH_MS;
  return `${dev} ${ino} ${size} ${isFresh ? performance.now() : Number(ctime)}`;
}

/** Returns a function that reads a file only if it has changed; it returns null for no regular file. */
export function cacheByFile<Value>(read: (path: string) => Value): (path: string) => Value | null {
  const known = new Map<string, { readonly stamp: string; readonly value: Value }>();
  return (path) => {
    const info = statFile(path);
    if (info?.isFile !== true) return null;
    const stamp = stampFile(info);
    if (known.size >= CACHED_MAX) known.clear();
    const former = known.get(path);
    const value = former?.stamp === stamp ? former.value : attempt(() => read(path));
    if (value !== null) known.set(path, { stamp, value });
    return value;
  };
}

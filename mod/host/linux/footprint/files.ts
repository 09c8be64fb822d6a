/** Bounded looks at files that may change or vanish at any moment. @module */
import { smallText } from "../fs/files.ts";

const TEXT_BYTES_MAX = 512 * 1024;
/** The runtime lists a directory at once, and a larger one has tens of thousands of entries. */
const DIRECTORY_BYTES_MAX = 256 * 1024;
const CACHED_MAX = 5000;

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

export function readLink(path: string): string {
  return attempt(() => Deno.readLinkSync(path)) ?? "";
}

/** Returns an empty text for anything but a small text file. */
export function readText(path: string): string {
  const text = attempt(() => smallText(path, TEXT_BYTES_MAX)) ?? "";
  return text.includes("\0") ? "" : text;
}

export interface Entry {
  readonly path: string;
  readonly info: Deno.FileInfo;
}

/** Yields up to `count` entries of a tree, the top ones first. Follows neither links nor mounts. */
export function* walkTree(top: string, count: number, skip?: RegExp): Generator<Entry> {
  const paths = [top];
  const device = statFile(top)?.dev;
  for (const path of paths) {
    const info = attempt(() => Deno.lstatSync(path));
    if (info === null) continue;
    yield { path, info };
    if (!info.isDirectory || info.dev !== device || isHuge(info) || paths.length >= count) continue;
    const names = attempt(() => [...Deno.readDirSync(path)].map(({ name }) => name)) ?? [];
    const wanted = names.filter((name) => !skip?.test(name)).sort().slice(0, count - paths.length);
    paths.push(...wanted.map((name) => `${path}/${name}`));
  }
}

/** False only if the directory certainly holds nothing but directories and links. */
export function holdsFiles(directory: string): boolean {
  const count = 2000;
  return walkTree(directory, count).some(({ info }, at) =>
    info.isFile || isHuge(info) || at === count - 1
  );
}

function isHuge({ isDirectory, size }: Deno.FileInfo): boolean {
  return isDirectory && size > DIRECTORY_BYTES_MAX;
}

/** Returns a text that changes with a file. The runtime has whole seconds, so a fresh one never repeats. */
export function stampFile({ dev, ino, size, ctime }: Deno.FileInfo): string {
  const isFresh = Math.abs(Date.now() - Number(ctime)) < 2000;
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

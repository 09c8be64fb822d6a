/** Hashes the content of files and of whole directories, and again only after a change. @module */
import { createHash } from "node:crypto";
import { removeGuard } from "../../../../base/jobs/crontab.ts";
import { UNHASHED } from "../../../../base/requirements/compare.ts";
import { isHarmless } from "../../../../base/requirements/places.ts";
import {
  attempt,
  cacheByFile,
  isPidFile,
  readLink,
  readText,
  stampFile,
  statFile,
} from "../files.ts";

const FILE_BYTES_MAX = 256 * 1024 ** 2;
const TREE_MAX = { entries: 100_000, bytes: 2 * 1024 ** 3 } as const;
const TREES_CACHED_MAX = 5000;

const chunk = new Uint8Array(64 * 1024);
const trees = new Map<string, { readonly stamp: string; readonly hash: string }>();

/** Returns null if nothing is there, and `UNHASHED` if it is too large or cannot be read. */
export function hashPath(path: string): string | null {
  const info = statFile(path);
  if (info?.isFile) return hashFile(findOrigin(path)) ?? UNHASHED;
  return info?.isDirectory ? attempt(() => hashTree(Deno.realPathSync(path))) ?? UNHASHED : null;
}

/** The lines with which pentad keeps cron from running a file are no part of its content. */
const hashFile = cacheByFile((path) =>
  path.startsWith("/etc/cron.d/") ? hashText(removeGuard(readText(path))) : readHash(path)
);

function hashText(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

function readHash(path: string): string {
  using file = Deno.openSync(path);
  const { size } = file.statSync();
  if (size > FILE_BYTES_MAX) throw new Error(`${path} is too large`);

  const hash = createHash("sha256");
  for (let bytes = 0; bytes < size;) {
    const length = file.readSync(chunk);
    if (length === null) break;
    hash.update(chunk.subarray(0, length));
    bytes += length;
  }
  return hash.digest("hex");
}

/** Each host compiles other bytes from the same text, so a table that is up to date stands for that text. */
function findOrigin(path: string): string {
  const source = /^(\/etc\/.*)\.(db|cdb|lmdb)$/.exec(path)?.[1] ?? path;
  const [compiledAt, editedAt] = [statFile(path)?.mtime, statFile(source)?.mtime];
  return compiledAt && editedAt && compiledAt >= editedAt ? source : path;
}

/** Covers names, contents, links and what is executable, but neither owners nor times. */
function hashTree(top: string): string {
  const entries = listTree(top);
  const stamp = hashText(entries.map(({ info }) => stampFile(info)).join());
  const known = trees.get(top);
  if (known?.stamp === stamp) return known.hash;

  const lines = entries.map(({ path, info }) => [
    path.slice(top.length),
    info.isFile ? [(info.mode ?? 0) & 0o100, readHash(path)] : readLink(path),
  ]);
  const hash = hashText(JSON.stringify(lines));
  if (trees.size >= TREES_CACHED_MAX) trees.clear();
  trees.set(top, { stamp, hash });
  return hash;
}

/** Throws rather than leave out anything that counts. Two clones never have the same `.git`. */
function listTree(top: string): readonly { path: string; info: Deno.FileInfo }[] {
  const root = Deno.lstatSync(top);
  const entries = [{ path: top, info: root }];
  let bytes = 0;
  for (const { path, info } of entries) {
    bytes += info.size;
    const isLarge = bytes > TREE_MAX.bytes || info.size > FILE_BYTES_MAX;
    if (isLarge || entries.length > TREE_MAX.entries) throw new Error(`${top} is too large`);
    if (!info.isDirectory) continue;
    if (info.dev !== root.dev) throw new Error(`${path} is a mount point`);

    const paths = [...Deno.readDirSync(path)].map(({ name }) => `${path}/${name}`).sort();
    const counts = (each: string) =>
      !isHarmless(each) && !isPidFile(each) && !each.endsWith("/.git");
    for (const each of paths.filter(counts)) {
      entries.push({ path: each, info: Deno.lstatSync(each) });
    }
  }
  return entries;
}

/**
 * Stores the latest result of each test on each disk in the state directory, in a separate small
 * file that is replaced atomically. Two programs write there (the daemon and `pentad storage
 * check`), and neither reads before it writes. A file that cannot be parsed is reported, but
 * otherwise ignored.
 *
 * @module
 */
import { boundedTest, type KeptTest, keptTest } from "../../../base/cluster/disk_test.ts";
import { decodeText, encodeText, toHex } from "../../../base/codec/bytes.ts";
import { sha256 } from "../../../base/codec/seal.ts";
import { STATE_FILES } from "../../../base/stored/state_files.ts";
import { findStem } from "../../../base/stored/stored_file.ts";
import { offThread, removePath } from "../fs/off_thread.ts";

/** Name of the directory for the results, within the state directory. */
export const TESTS_FOLDER = findStem(STATE_FILES.diskTests);
/** Maximum number of stored results; beyond it, the oldest are removed. */
export const TESTS_MAX = 64;
/**
 * Maximum number of file names that are read from the directory, because other programs may write
 * there, too.
 */
const NAMES_MAX = 4096;
/**
 * Maximum size of a result file. {@link boundedTest} keeps every result below this size.
 */
const BYTES_MAX = 256 * 1024;
const NAME = /^(daily|check)-[0-9a-f]{32}\.json$/;

/** The stored results, and the files that could not be read. */
export interface KeptTests {
  readonly tests: readonly KeptTest[];
  /** Files without a valid result, each with the reason. */
  readonly faults: readonly string[];
}

/**
 * Stores a result in place of the previous result for the same test and disk. It is durable when
 * the promise resolves.
 */
export async function keepDiskTest(state: string, test: KeptTest): Promise<void> {
  const folder = `${state}/${TESTS_FOLDER}`;
  // Fail if the state directory does not exist, because the result would never be read.
  await offThread(folder, () => Deno.mkdir(folder, { mode: 0o700 })).catch((error) => {
    if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
  });
  const kept = boundedTest(test);
  const name = `${kept.by}-${toHex(sha256(encodeText(kept.disk))).slice(0, 32)}.json`;
  await replace(`${folder}/${name}`, encodeText(`${JSON.stringify(kept)}\n`));
  await prune(folder);
}

/** Returns all stored results, newest first, and the files that could not be read. */
export async function keptDiskTests(state: string): Promise<KeptTests> {
  const folder = `${state}/${TESTS_FOLDER}`;
  const tests: KeptTest[] = [];
  const faults: string[] = [];
  for (const name of (await namesIn(folder)).slice(0, TESTS_MAX)) {
    // The result files are small and few, so there is no need to read them in parallel.
    const read = await readOne(`${folder}/${name}`);
    if (typeof read === "string") faults.push(`"${folder}/${name}" ${read}`);
    else tests.push(read);
  }
  return { tests: tests.sort((a, b) => b.at - a.at), faults };
}

/**
 * Replaces a file. The new content is durable when the promise resolves. Each write has its own
 * temporary file, because another program may be writing, too.
 */
function replace(path: string, bytes: Uint8Array): Promise<void> {
  const temporary = `${path}.${crypto.randomUUID()}.new`;
  return offThread(path, async () => {
    try {
      await Deno.writeFile(temporary, bytes, { createNew: true, mode: 0o600 });
      using file = await Deno.open(temporary);
      await file.sync();
      await Deno.rename(temporary, path);
    } catch (error) {
      await Deno.remove(temporary).catch(() => {});
      throw error;
    }
    using folder = await Deno.open(path.slice(0, path.lastIndexOf("/")));
    await folder.sync();
  });
}

/**
 * Removes old results and half-written files, so that replaced disks and crashes cannot fill the
 * directory.
 */
async function prune(folder: string): Promise<void> {
  const files: { readonly name: string; readonly at: number }[] = [];
  await offThread(folder, async () => {
    for await (const { name, isFile } of Deno.readDir(folder)) {
      if (!isFile || files.length >= NAMES_MAX) continue;
      const { mtime } = await Deno.stat(`${folder}/${name}`).catch(() => ({ mtime: null }));
      files.push({ name, at: mtime?.getTime() ?? 0 });
    }
  });
  const old = files.filter(({ name }) => NAME.test(name)).sort((a, b) => b.at - a.at)
    .slice(TESTS_MAX);
  // Also remove files that a crash left half-written. They are recognised by their age, because a
  // write in progress finishes within moments.
  const stale = files.filter(({ name, at }) => /\.new$/.test(name) && at < Date.now() - HALF_MS);
  for (const { name } of [...old, ...stale]) {
    await removePath(`${folder}/${name}`).catch(() => {});
  }
}

/** A temporary file older than this is left over from an interrupted write. */
const HALF_MS = 60 * 60 * 1000;

async function namesIn(folder: string): Promise<string[]> {
  const names: string[] = [];
  try {
    await offThread(folder, async () => {
      for await (const { name, isFile } of Deno.readDir(folder)) {
        if (isFile && NAME.test(name)) names.push(name);
        if (names.length >= NAMES_MAX) break;
      }
    });
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  return names.sort();
}

async function readOne(path: string): Promise<KeptTest | string> {
  const buffer = new Uint8Array(BYTES_MAX + 1);
  let length = 0;
  try {
    await offThread(path, async () => {
      using file = await Deno.open(path);
      for (let count: number | null = 0; count !== null && length < buffer.length;) {
        length += count;
        count = await file.read(buffer.subarray(length));
      }
    });
  } catch (error) {
    return `cannot be read: ${error instanceof Error ? error.message : String(error)}`;
  }
  if (length > BYTES_MAX) return `is longer than ${BYTES_MAX} bytes`;
  const text = decodeText(buffer.subarray(0, length));
  if (text === null) return "is not text";
  try {
    return keptTest(JSON.parse(text)) ?? "contains no test result";
  } catch {
    return "is not JSON";
  }
}

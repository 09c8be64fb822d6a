/**
 * Writes an exported tree as files. The names in an export are not trusted: nothing is written
 * outside the directory, no link is followed, and no existing file is changed.
 *
 * A marker file exists in the directory while the export is being written, so a leftover marker
 * means that the export was interrupted. If the tree itself contains such a file (because an export
 * was copied into it), the marker gets another name.
 *
 * @module
 */
import { messageOf } from "../../../base/problem/message_of.ts";
import type { ExportEntry, ExportHead } from "../../../api/http/export.ts";
import { EXPORT_LINE_MAX } from "../../../api/http/export.ts";
import type { Account } from "../../../base/account.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { folderOf } from "../../../host/linux/fs/files.ts";
import { exchangeFault } from "../../../host/linux/fs/private_directory.ts";
import { treeGroup } from "../../../host/linux/fuse/group.ts";
import { readLines } from "../../../base/text/lines.ts";

/** Default name of the marker file. */
export const MARKER = ".pentad-export-incomplete";
/**
 * Mode of all directories while the export is being written: only their owner has access.
 */
const PRIVATE_MODE = 0o700;
/** Final mode of the top directory, the same as that of /etc/pve. */
const ROOT_MODE = 0o755;

/** The result of an export. */
export interface Exported {
  readonly at: number;
  readonly files: number;
  readonly directories: number;
}

/** Who gets access to the export. */
export interface ExportFor {
  /**
   * ID of the group that gets read access to the exported files, as in /etc/pve; null if the user
   * cannot change the files' group.
   */
  readonly group?: number | null;
  /** The user who runs the command through sudo. */
  readonly sudoer?: Account | null;
}

/**
 * Unpacks an export, a stream of JSON lines, into files in `directory`. Throws
 * `config.export-place` and `config.export-broken`.
 */
export async function writeExport(
  source: ReadableStream<Uint8Array>,
  directory: string,
  { group = Deno.uid() === 0 ? treeGroup() : null, sudoer = null }: ExportFor = {},
): Promise<Exported> {
  const root = directory.replace(/\/+$/, "") || "/";
  const mode = prepare(root, sudoer);
  let marker = MARKER;
  const made = new Map<string, Omit<ExportEntry, "data">>();
  let files = 0;
  let head: ExportHead | null = null;
  let whole = false;
  for await (const line of readLines(source, EXPORT_LINE_MAX)) {
    if (whole) throw broken("unexpected data after the end of the export");
    const value = parse(line);
    if (head === null) head = headOf(value);
    else if (value.end === true) whole = true;
    else {
      const entry = entryOf(value);
      attempt(root, () => {
        if (entry.path === marker) {
          marker += "~";
          Deno.renameSync(`${root}/${entry.path}`, `${root}/${marker}`);
        }
        writeEntry(root, entry, made);
        const place = `${root}/${entry.path}`;
        if (group !== null) Deno.chownSync(place, null, group);
        if (entry.kind === "file") Deno.chmodSync(place, entry.mode);
      });
      if (entry.kind === "file") files++;
      else made.set(entry.path, entry);
    }
  }
  if (head === null || !whole) throw broken("the data is truncated");
  if (files + made.size !== head.entries) {
    throw broken(`the data has ${files + made.size} entries instead of ${head.entries}`);
  }
  attempt(root, () => {
    // Creating a file changes its directory's modification time, so set the directory times last,
    // deepest first.
    for (const { path, mode, mtime } of [...made.values()].reverse()) {
      Deno.chmodSync(`${root}/${path}`, mode);
      Deno.utimeSync(`${root}/${path}`, mtime, mtime);
    }
    Deno.chmodSync(root, mode);
    Deno.removeSync(`${root}/${marker}`);
  });
  return { at: head.at, files, directories: made.size };
}

/**
 * Creates the directory, or makes sure that it exists and is empty. Returns the mode that the
 * directory gets when the export is complete.
 */
function prepare(root: string, sudoer: Account | null): number {
  const refuse = (why: string, cause?: unknown) =>
    new ProblemError("config.export-place", `"${root}" ${why}`, { cause });
  let mode = ROOT_MODE;
  try {
    const found = lookAt(root);
    // Refuse a location that other users can write to. Modes and groups are set by path, so a user
    // who replaced a file with a link could make this command change the mode and group of an
    // unrelated file.
    const place = found === null ? folderOf(root) : root;
    const fault = found?.isDirectory === false ? null : exchangeFault(place, sudoer);
    if (fault !== null) throw refuse(`is not a safe location: ${fault}`);
    if (found === null) Deno.mkdirSync(root, { mode: PRIVATE_MODE });
    else {
      if (!found.isDirectory) throw refuse("is not a directory (symbolic links are not allowed)");
      if (!Deno.readDirSync(root)[Symbol.iterator]().next().done) throw refuse("is not empty");
      mode = (found.mode ?? ROOT_MODE) & 0o7777;
      Deno.chmodSync(root, PRIVATE_MODE);
    }
    Deno.writeTextFileSync(`${root}/${MARKER}`, "this export was interrupted\n", {
      createNew: true,
      mode: 0o600,
    });
  } catch (error) {
    if (error instanceof ProblemError) throw error;
    throw refuse(`cannot be used: ${messageOf(error)}`, error);
  }
  return mode;
}

function lookAt(path: string): Deno.FileInfo | null {
  try {
    return Deno.lstatSync(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

/**
 * Writes one file or directory. `made` holds the directories that this export has created; nothing
 * is written into any other directory.
 */
function writeEntry(
  root: string,
  { path, kind, mtime, data }: ExportEntry,
  made: ReadonlyMap<string, unknown>,
): void {
  const names = path.split("/");
  const above = names.slice(0, -1).join("/");
  // deno-lint-ignore no-control-regex -- the pattern matches control characters
  const good = names.every((name) => name !== "" && !/^\.{1,2}$|[\u0000-\u001f\u007f]/.test(name));
  if (!good) throw broken(`"${path}" is not a valid path`);
  if (above !== "" && !made.has(above)) throw broken(`"${path}" precedes its parent directory`);
  const place = `${root}/${path}`;
  if (kind === "directory") return Deno.mkdirSync(place, { mode: PRIVATE_MODE });
  const file = Deno.openSync(place, { write: true, createNew: true, mode: 0o600 });
  try {
    const bytes = Uint8Array.fromBase64(data);
    for (let at = 0; at < bytes.length;) at += file.writeSync(bytes.subarray(at));
    file.utimeSync(mtime, mtime);
  } finally {
    file.close();
  }
}

/** Runs `what`, and reports a file system error as a ProblemError. */
function attempt(root: string, what: () => void): void {
  try {
    what();
  } catch (error) {
    if (error instanceof ProblemError) throw error;
    throw new ProblemError("config.export-place", `"${root}": ${messageOf(error)}`, {
      cause: error,
    });
  }
}

function parse(line: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(line);
    if (typeof value === "object" && value !== null) return value as Record<string, unknown>;
  } catch {
    // Ignore the parse error: the error below covers every line that is not a JSON object.
  }
  throw broken("a line is not a JSON object");
}

function headOf(value: Readonly<Record<string, unknown>>): ExportHead {
  const { schema, at, entries } = value;
  if (schema === "pentad.export/1" && typeof at === "number" && typeof entries === "number") {
    return { schema, at, entries };
  }
  throw broken("the first line is not the header of an export");
}

function entryOf(value: Readonly<Record<string, unknown>>): ExportEntry {
  const { path, kind, mode, mtime, data } = value;
  const good = typeof path === "string" && (kind === "file" || kind === "directory") &&
    typeof mode === "number" && Number.isInteger(mode) && mode >= 0 && mode <= 0o777 &&
    typeof mtime === "number" && Number.isFinite(mtime) && typeof data === "string";
  if (good) return { path, kind, mode, mtime, data };
  throw broken("a line is not a valid entry");
}

function broken(why: string): ProblemError {
  return new ProblemError("config.export-broken", why);
}

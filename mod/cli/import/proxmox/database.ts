/**
 * Reads the files of `/etc/pve` from its backing database, `/var/lib/pve-cluster/config.db`, or
 * from a copy of that database.
 *
 * @module
 */
import { DatabaseSync } from "node:sqlite";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Folder } from "../folder.ts";

/** The magic string at the start of every SQLite database. */
const MAGIC = "SQLite format 3\0";
/** Maximum number of attempts to copy a database while another program is writing to it. */
const COPIES_MAX = 5;
/** Directory entry types, numbered as in readdir(3). */
const [DIRECTORY, FILE] = [4, 8];

/** True if the bytes are the beginning of an SQLite database. */
export function isDatabase(bytes: Uint8Array): boolean {
  return new TextDecoder("latin1").decode(bytes.subarray(0, MAGIC.length)) === MAGIC;
}

/**
 * The files stored in Proxmox VE's `config.db`. `mayBeOld` is true if its write-ahead log is
 * missing, so that it may lack the latest changes.
 */
export interface PveDatabase {
  readonly files: Folder;
  readonly mayBeOld: boolean;
}

/** Reads the database. The original is never modified, because SQLite opens a copy. */
export async function readPveDatabase(path: string): Promise<PveDatabase> {
  const folder = await Deno.makeTempDir({ prefix: "pentad-import-" });
  try {
    const copy = `${folder}/config.db`;
    const { header, hasLog } = await copied(path, copy);
    mustBeWhole(path, header, (await Deno.stat(copy)).size, hasLog);
    // Header byte 18 is 2 if the database uses a write-ahead log (SQLite file format, 1.3).
    return { files: filesIn(path, copy), mayBeOld: header[18] === 2 && !hasLog };
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

function refuse(path: string, why: string): ProblemError {
  return new ProblemError("import.unreadable", `"${path}": ${why}`);
}

/** Copies the database and its write-ahead log at a moment when nothing is writing to them. */
async function copied(
  path: string,
  to: string,
): Promise<{ readonly header: Uint8Array; readonly hasLog: boolean }> {
  const log = `${path}-wal`;
  const state = async (): Promise<string> => {
    const files = await Promise.all(
      [path, log].map((each) => Deno.stat(each).catch(() => null)),
    );
    return files.map((file) => `${file?.size} ${file?.mtime?.getTime()}`).join();
  };
  for (let tries = 0; tries < COPIES_MAX; tries++) {
    // deno-lint-ignore no-await-in-loop -- one attempt after the other
    const before = await state();
    // deno-lint-ignore no-await-in-loop
    await Deno.copyFile(path, to);
    // deno-lint-ignore no-await-in-loop
    const hasLog = await Deno.copyFile(log, `${to}-wal`).then(() => true, () => false);
    // deno-lint-ignore no-await-in-loop
    if (await state() !== before) continue;
    using file = Deno.openSync(to);
    const header = new Uint8Array(100);
    file.readSync(header);
    return { header, hasLog };
  }
  throw refuse(path, "another program is writing to it; specify /etc/pve instead");
}

/**
 * Throws if the file is truncated. SQLite itself would notice that only if it happened to read a
 * missing page.
 */
function mustBeWhole(path: string, header: Uint8Array, size: number, hasLog: boolean): void {
  const view = new DataView(header.buffer);
  // Page size and number of pages: SQLite file format, 1.3.2 and 1.3.7.
  const pageSize = view.getUint16(16) === 1 ? 65_536 : view.getUint16(16);
  const whole = pageSize * view.getUint32(28);
  // If there is a write-ahead log, a short file is not an error: the newest pages may exist only in
  // the log.
  if (hasLog || size >= whole) return;
  throw refuse(path, `the copy is incomplete: ${size} of ${whole} bytes are present`);
}

interface Row {
  readonly inode: number;
  readonly parent: number;
  readonly version: number;
  readonly type: number;
  readonly name: string;
  readonly data: Uint8Array | null;
}

function filesIn(path: string, copy: string): Folder {
  let database: DatabaseSync | null = null;
  try {
    database = new DatabaseSync(copy);
    const [first] = database.prepare("PRAGMA integrity_check(1)").all();
    const state = Object.values(first ?? {})[0];
    if (state !== "ok") throw refuse(path, `the database is damaged: ${state}`);
    const columns = database.prepare("PRAGMA table_info(tree)").all().map(({ name }) => name);
    if (!["inode", "parent", "writer", "data"].every((name) => columns.includes(name))) {
      throw refuse(path, "it is an SQLite database, but not a Proxmox VE one");
    }
    const rows = database.prepare("SELECT inode, parent, version, type, name, data FROM tree")
      .all();
    return treeOf(path, rows as unknown as readonly Row[]);
  } catch (error) {
    if (error instanceof ProblemError) throw error;
    throw refuse(path, `SQLite: ${error instanceof Error ? error.message : String(error)}`);
  } finally {
    database?.close();
  }
}

/**
 * Rebuilds the directory tree from the database rows. Like Proxmox VE, it rejects a database in
 * which an entry's parent directory is missing.
 */
function treeOf(path: string, rows: readonly Row[]): Folder {
  const byInode = new Map(rows.map((row) => [row.inode, row]));
  const newest = byInode.get(0)?.version ?? 0;
  const late = rows.find(({ version }) => version > newest);
  if (late !== undefined) {
    throw refuse(
      path,
      `"${late.name}" is newer than the database, so the copy is not a consistent snapshot`,
    );
  }
  const pathOf = (row: Row, depth = 0): string => {
    if (row.parent === 0) return row.name;
    const parent = byInode.get(row.parent);
    if (parent === undefined || parent.type !== DIRECTORY || depth > rows.length) {
      throw refuse(path, `the directory of "${row.name}" is missing`);
    }
    return `${pathOf(parent, depth + 1)}/${row.name}`;
  };
  const files = rows.filter(({ type, inode }) => type === FILE && inode !== 0)
    .map((row) => [pathOf(row), row.data ?? new Uint8Array(0)] as const);
  const isSecret = (name: string) => /(^|\/)priv\//.test(name);
  const shown = files.filter(([name]) => !isSecret(name)).sort(([a], [b]) => a < b ? -1 : 1);
  return new Map(
    files.some(([name]) => isSecret(name)) ? [...shown, ["priv", new Uint8Array(0)]] : shown,
  );
}

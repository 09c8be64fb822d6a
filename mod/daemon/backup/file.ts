/**
 * The backup file: a snapshot of the database, plus an additional table with the data that makes a
 * host a member (the cluster key and the cluster spec). Anyone who can read the file can act as the
 * cluster, so it has mode 0600 from the moment it is created.
 *
 * The file gets its final name only once it is complete, verified and synced to disk.
 *
 * @module
 */
import { DatabaseSync } from "node:sqlite";
import type { Account } from "../../base/account.ts";
import { concat } from "../../base/codec/bytes.ts";
import { type ClusterSpec, specFault } from "../../base/cluster/cluster.ts";
import { NODE_ID_MAX } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { KEY_BYTES } from "../../base/codec/seal.ts";
import { STATE_FILES } from "../../base/stored/state_files.ts";
import {
  decodeEntry,
  encodeEntry,
  pathFault,
  rowsByPath,
  type SpecEntry,
} from "../../config/mod.ts";
import { DatabaseView, vacuumInto } from "../../host/linux/database/read_only.ts";
import type { StoredRow } from "../../host/ports.ts";
import { bytesOf, crcOf } from "../../host/linux/database/rows.ts";
import { specIn } from "../history/archive.ts";
import { syncDirectory } from "../../host/linux/fs/atomic_write.ts";
import { folderOf } from "../../host/linux/fs/files.ts";
import { exchangeFault } from "../../host/linux/fs/private_directory.ts";
import type { Identity } from "../lifecycle/identity.ts";

/** Format version of the `backup` table; a reader rejects any other. */
export const BACKUP_FORMAT = STATE_FILES.configBackups.version;
/** Name of the table that only backups have, in addition to the tables of every database. */
export const BACKUP_TABLE = "backup";
const TABLE = `CREATE TABLE ${BACKUP_TABLE} (
  id INTEGER PRIMARY KEY CHECK (id = 1), format INTEGER NOT NULL, at TEXT NOT NULL,
  node INTEGER NOT NULL, key BLOB NOT NULL, spec BLOB NOT NULL, crc INTEGER NOT NULL
) STRICT`;

/** What {@link makeBackup} needs. */
export interface BackupRequest {
  /** Path of the live database. */
  readonly database: string;
  readonly target: string;
  readonly identity: Identity;
  /** When the backup is made: RFC 3339, UTC. */
  readonly at: string;
  /** The user who ran the backup command through sudo. */
  readonly sudoer?: Account | null;
}

/** What a valid backup contains. */
export interface BackupContent {
  readonly clusterKey: Uint8Array;
  readonly entry: SpecEntry;
  readonly at: string;
  readonly applied: number;
  readonly tree: ReadonlyMap<string, StoredRow>;
}

/**
 * Creates a backup, and returns its size and the index of the last log entry that it includes. A
 * failure leaves no file behind.
 */
export function makeBackup(
  { database, target, identity, at, sudoer = null }: BackupRequest,
): { readonly bytes: number; readonly applied: number } {
  const directory = folderOf(target);
  const temporary = `${target}.${crypto.randomUUID().slice(0, 8)}.new`;
  const failed = (error: unknown) => {
    const why = `"${target}": ${error instanceof Error ? error.message : String(error)}`;
    return new ProblemError("config.backup-failed", why, { cause: error });
  };
  if (exists(target)) throw new ProblemError("config.backup-exists", `"${target}"`);
  try {
    // SQLite opens the file by name, so a user who can replace files in this directory could swap
    // in a file of their own and obtain the cluster key.
    const fault = exchangeFault(directory, sudoer);
    if (fault !== null) throw new ProblemError("config.backup-failed", `"${target}": ${fault}`);
    // Create the backup file with mode 0600 before SQLite writes to it, so that no other user can
    // ever open it.
    Deno.openSync(temporary, { write: true, createNew: true, mode: 0o600 }).close();
    if (((Deno.statSync(temporary).mode ?? 0) & 0o077) !== 0) {
      const why = `other users would be able to read "${target}", which contains the cluster key`;
      throw new ProblemError("config.backup-failed", why);
    }
    vacuumInto(database, temporary);
    putIdentity(temporary, identity, at);
    const { applied } = readBackup(temporary);
    sync(temporary);
    give(temporary, target);
    syncDirectory(directory);
    return { bytes: Deno.statSync(target).size, applied };
  } catch (error) {
    for (const leftover of [temporary, `${temporary}-journal`]) remove(leftover);
    throw error instanceof ProblemError ? error : failed(error);
  }
}

/**
 * Reads and verifies a whole backup. Throws `config.bad-backup` with the reason if it is invalid;
 * `named` is the path that the user gave.
 */
export function readBackup(path: string, named = path): BackupContent {
  const bad = (why: string, cause?: unknown) =>
    new ProblemError("config.bad-backup", `"${named}": ${why}`, { cause });
  let view: DatabaseView | null = null;
  try {
    view = DatabaseView.open(path, { immutable: true });
    view.check();
    const tree = rowsByPath(view.rows());
    for (const name of tree.keys()) {
      const fault = pathFault(name);
      if (fault !== null) throw bad(`the backup contains the invalid path "${name}": ${fault}`);
    }
    const row = view.rowOf(BACKUP_TABLE);
    if (row === null) throw bad("the file is a database, but not a backup");
    if (row.format !== BACKUP_FORMAT) {
      throw bad(
        `the backup has format ${String(row.format)}, but this version reads ${BACKUP_FORMAT}`,
      );
    }
    const [clusterKey, spec] = [bytesOf(row.key), bytesOf(row.spec)];
    const [node, at] = [Number(row.node), String(row.at)];
    if (rowCrc(node, at, clusterKey, spec) !== row.crc) {
      throw bad("the identity in the backup fails its CRC-32 check");
    }
    const entry = specIn(view) ?? decodeEntry(spec);
    const whole = entry?.kind === "spec" && specFault(entry.spec) === null &&
      clusterKey.length === KEY_BYTES && node >= 1 && node <= NODE_ID_MAX;
    if (!whole) throw bad("the backup contains no valid cluster spec");
    return { clusterKey, entry, at, applied: view.meta.applied, tree };
  } catch (error) {
    if (error instanceof ProblemError) throw error;
    throw bad(error instanceof Error ? error.message : String(error), error);
  } finally {
    view?.close();
  }
}

function putIdentity(path: string, { node, clusterKey, spec }: Identity, at: string): void {
  const body = encodeEntry({ kind: "spec", spec, highest: highestOf(spec) });
  const database = new DatabaseSync(path);
  try {
    database.exec(`PRAGMA synchronous = FULL; ${TABLE}`);
    database.prepare(`INSERT INTO ${BACKUP_TABLE} VALUES (1, ?, ?, ?, ?, ?, ?)`)
      .run(BACKUP_FORMAT, at, node, clusterKey, body, rowCrc(node, at, clusterKey, body));
  } finally {
    database.close();
  }
}

function rowCrc(node: number, at: string, key: Uint8Array, spec: Uint8Array): number {
  return crcOf([BACKUP_FORMAT, node, key.length], [at], concat(key, spec));
}

function highestOf({ members }: ClusterSpec): number {
  return Math.max(...members.map(({ id }) => id));
}

/**
 * Moves a temporary file to its final name by hard-linking it. Unlike a rename, this never
 * overwrites a file that has appeared under that name in the meantime.
 */
function give(temporary: string, target: string): void {
  try {
    Deno.linkSync(temporary, target);
  } catch (error) {
    if (error instanceof Deno.errors.AlreadyExists) throw error;
    // This file system does not support hard links, so rename the file instead.
    return Deno.renameSync(temporary, target);
  }
  Deno.removeSync(temporary);
}

function exists(path: string): boolean {
  try {
    Deno.lstatSync(path);
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw new ProblemError("config.backup-failed", `cannot check whether "${path}" exists`, {
      cause: error,
    });
  }
}

function remove(path: string): void {
  try {
    Deno.removeSync(path);
  } catch {
    // Ignore a failed cleanup: the file was never created, or its directory is gone.
  }
}

function sync(path: string): void {
  const file = Deno.openSync(path, { read: true, write: true });
  try {
    file.syncSync();
  } finally {
    file.close();
  }
}

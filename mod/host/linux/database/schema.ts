/**
 * The tables of the database, and the migration from older schema versions, called forms.
 *
 * | form | what changed |
 * |---|---|
 * | 1 | `meta`, `log` from its first entry, `tree`, `history` with the remembered requests |
 * | 2 | the log has a base; `request` remembers requests; `history`: transactions, undo records |
 * | 3 | `origin`: the database's identity, how often it was opened, what it has lost |
 * | 4 | `locks`: file locks of programs |
 * | 5 | `meta` holds the content hash of tree and locks |
 * | 6 | like 5, but the newest log entries may be in a file of their own (`tail_epoch.ts`) |
 *
 * @module
 */
import type { DatabaseSync } from "node:sqlite";
import { contentOf } from "../../../base/codec/content_sum.ts";
import { STATE_FILES } from "../../../base/stored/state_files.ts";
import { HistoryWriter } from "./history.ts";
import {
  bytesOf,
  crcOf,
  Damage,
  EMPTY_META,
  type Meta,
  metaCrc,
  metaCrcOfForm4,
  type Origin,
  originCrc,
  readLocks,
  readMeta,
  readRequests,
  readTree,
  requestCrc,
} from "./rows.ts";

/** The current schema version, which SQLite stores as `user_version`. */
export const FORM = STATE_FILES.database.version;
/**
 * The schema version while a daemon uses the database, and after a crash: the newest log entries
 * may exist only in a separate journal (`config.db-tail`).
 */
export const FORM_TAIL = 6;
/** The first schema version in which each database has a unique id. */
export const FORM_ORIGIN = 3;
/** The first schema version that stores the file locks that programs hold. */
export const FORM_LOCKS = 4;
/**
 * The oldest schema version that can be read without a migration, because later ones only added
 * tables and columns.
 */
export const FORM_READ_MIN = 2;

const LOG_AND_TREE = `
  CREATE TABLE log (
    idx INTEGER PRIMARY KEY, term INTEGER NOT NULL, body BLOB NOT NULL, crc INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE tree (
    ino INTEGER PRIMARY KEY, parent INTEGER NOT NULL, name TEXT NOT NULL, kind TEXT NOT NULL,
    mtime REAL NOT NULL, version INTEGER NOT NULL, writer INTEGER NOT NULL,
    data BLOB NOT NULL, crc INTEGER NOT NULL
  ) STRICT;
`;

/** The tables that schema version 2 introduced. */
const META_AND_HISTORY = `
  CREATE TABLE meta (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    term INTEGER NOT NULL, vote INTEGER NOT NULL, diverged INTEGER NOT NULL,
    applied INTEGER NOT NULL, applied_term INTEGER NOT NULL, state_crc INTEGER NOT NULL,
    base INTEGER NOT NULL, base_term INTEGER NOT NULL, base_chain INTEGER NOT NULL,
    spec_index INTEGER NOT NULL, spec BLOB, since INTEGER NOT NULL,
    crc INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE request (
    idx INTEGER PRIMARY KEY, request TEXT NOT NULL, problem TEXT NOT NULL, why TEXT NOT NULL,
    crc INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE history (
    idx INTEGER PRIMARY KEY, term INTEGER NOT NULL, stored_at INTEGER NOT NULL,
    request TEXT NOT NULL, problem TEXT NOT NULL, why TEXT NOT NULL,
    body BLOB NOT NULL, crc INTEGER NOT NULL, undo BLOB, undo_crc INTEGER NOT NULL
  ) STRICT;
`;

/** The table that schema version 3 introduced; it has one row. */
const ORIGIN = `
  CREATE TABLE origin (
    id INTEGER PRIMARY KEY CHECK (id = 1), uuid TEXT NOT NULL, opens INTEGER NOT NULL,
    nonce INTEGER NOT NULL, known INTEGER NOT NULL, why TEXT NOT NULL, crc INTEGER NOT NULL
  ) STRICT;
`;

/** The table that schema version 4 introduced. */
const LOCKS = `
  CREATE TABLE locks (key INTEGER PRIMARY KEY, body BLOB NOT NULL, crc INTEGER NOT NULL) STRICT;
`;

/**
 * Thrown if a newer version of pentad wrote the database: it is intact, but this version cannot use
 * it.
 */
export class NewerForm extends Error {
  override readonly name = "NewerForm";
}

/**
 * Creates the tables, or migrates older ones to the current schema version, atomically.
 */
export function bringToForm(database: DatabaseSync, beginning: Origin): void {
  const form = database.prepare("PRAGMA user_version").get()?.user_version;
  if (form === FORM) return;
  if (typeof form !== "number" || form < 0 || form > FORM) {
    throw new NewerForm(
      `the database has format ${String(form)}, but this version reads 1 to ${FORM_TAIL}`,
    );
  }
  database.exec("BEGIN IMMEDIATE");
  try {
    if (form === 0) database.exec(`${LOG_AND_TREE} ${META_AND_HISTORY}`);
    if (form === 1) fromForm1(database);
    if (form < 3) {
      database.exec(ORIGIN);
      putOrigin(database, beginning);
    }
    if (form < 4) database.exec(LOCKS);
    addContent(database);
    database.exec(`PRAGMA user_version = ${FORM}; COMMIT;`);
  } catch (error) {
    database.exec("ROLLBACK");
    throw error;
  }
}

/**
 * Adds the content hash of the existing tree and locks to `meta`. Each of their rows is checked
 * against its own CRC-32 as it is read.
 */
function addContent(database: DatabaseSync): void {
  const meta = readMeta(database);
  database.exec("ALTER TABLE meta ADD COLUMN content INTEGER");
  if (meta === null) return;
  putMeta(database)({ ...meta, content: contentOf(readTree(database), readLocks(database)) });
}

function fromForm1(database: DatabaseSync): void {
  const row = database.prepare("SELECT * FROM meta").get();
  const meta: Meta | null = row === undefined ? null : {
    ...EMPTY_META,
    ...{ term: Number(row.term), vote: Number(row.vote), applied: Number(row.applied) },
    ...{ appliedTerm: Number(row.applied_term), stateCrc: Number(row.state_crc) },
  };
  if (meta !== null) {
    const { term, vote, applied, appliedTerm, stateCrc } = meta;
    if (crcOf([term, vote, applied, appliedTerm, stateCrc]) !== row?.crc) {
      throw new Damage("the row that contains the term and the vote fails its CRC-32 check");
    }
  }
  const requests = readRequests(database, "history");
  database.exec(`DROP TABLE meta; DROP TABLE history; ${META_AND_HISTORY}`);
  if (meta !== null) putOldMeta(database, meta);
  const put = database.prepare("INSERT INTO request VALUES (?, ?, ?, ?, ?)");
  const find = database.prepare("SELECT term, body FROM log WHERE idx = ?");
  const writer = new HistoryWriter(database);
  for (const each of requests) {
    put.run(each.index, each.request, each.problem, each.why, requestCrc(each));
    const entry = find.get(each.index);
    if (entry === undefined) continue;
    // Schema version 1 did not store the state before a transaction, so a migrated transaction can
    // be shown but not undone.
    const history = { ...each, term: Number(entry.term), undo: null };
    writer.put({ ...history, body: bytesOf(entry.body) }, 0);
  }
  writer.flush();
}

/** Writes the row of `meta` in the format of schema versions 2 to 4. */
function putOldMeta(database: DatabaseSync, meta: Meta): void {
  const { term, vote, applied, appliedTerm, stateCrc } = meta;
  database.prepare("INSERT INTO meta VALUES (1, ?, ?, 0, ?, ?, ?, 0, 0, 0, 0, NULL, 0, ?)")
    .run(term, vote, applied, appliedTerm, stateCrc, metaCrcOfForm4(meta));
}

/** Returns a function that writes the only row of `meta`. */
export function putMeta(database: DatabaseSync): (meta: Meta) => void {
  const put = database.prepare(
    "INSERT OR REPLACE INTO meta VALUES (1, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
  );
  return (meta) => {
    const { term, vote, diverged, applied, appliedTerm, stateCrc } = meta;
    const { base, baseTerm, baseChain, specIndex, spec, since, content } = meta;
    put.run(
      ...[term, vote, diverged ? 1 : 0, applied, appliedTerm, stateCrc] as const,
      ...[base, baseTerm, baseChain, specIndex, spec, since, metaCrc(meta), content] as const,
    );
  };
}

/** Writes the only row of `origin`. */
export function putOrigin(database: DatabaseSync, origin: Origin): void {
  const { uuid, opens, recovery } = origin;
  const { nonce = 0, known = true, why = "" } = recovery ?? {};
  database.prepare("INSERT OR REPLACE INTO origin VALUES (1, ?, ?, ?, ?, ?, ?)")
    .run(uuid, opens, nonce, known ? 1 : 0, why, originCrc(origin));
}

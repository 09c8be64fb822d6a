/**
 * Opens a database, and handles one that is missing, damaged or outdated. An unusable database is
 * never mistaken for an empty one: it is reported, and left as it is until the node decides to move
 * it aside.
 *
 * @module
 */
import { messageOf } from "../../../base/problem/message_of.ts";
import { folderOf, isThere } from "../fs/files.ts";
import { DatabaseSync } from "node:sqlite";
import { databaseUri } from "./read_only.ts";
import type {
  DamageKind,
  DatabaseBeginning,
  DatabaseContent,
  DatabaseDamage,
  Rescued,
} from "../../ports.ts";
import { contentOf } from "../../../base/codec/content_sum.ts";
import { failureCode, isUnwritable } from "../../database_failure.ts";
import { reuseWal } from "./disk_reserve.ts";
import { allowVacuum } from "./vacuum.ts";
import { bringToForm, NewerForm, putMeta, putOrigin } from "./schema.ts";
import {
  Damage,
  EMPTY_META,
  freshOrigin,
  type Meta,
  type Origin,
  readEntries,
  readLocks,
  readMeta,
  readOrigin,
  readRequests,
  readTree,
} from "./rows.ts";
import { readSeal, type Seal, staleness, writeSeal } from "./generation_file.ts";
import { takeTail } from "./tail_epoch.ts";
import { TAIL_SUFFIX } from "../../tail/tail_format.ts";
import { isDiskFull } from "../fs/spare_files.ts";
import { mustHold, syncDirectory } from "../fs/atomic_write.ts";
import {
  CHECKPOINT_PAGES,
  INDEX_SUFFIX,
  RESERVED_BYTES,
  reserveIndex,
  reserveWal,
  WAL_SUFFIX,
  walFault,
} from "./wal_check.ts";

/**
 * Maximum number of unusable databases that are kept after they were moved aside. Once there are
 * this many, the next one is not moved aside.
 */
export const KEPT_MAX = 4;
/**
 * Free disk space that is needed to open a database, mainly for the index of the write-ahead
 * log. If the disk is full, SQLite does not report that when it opens a database: it returns an I/O
 * error, or the kernel kills the process (SIGBUS).
 */
const OPENING_BYTES = 512 * 1024;
/** The database contains the whole tree, private files included, so only its owner may read it. */
const PRIVATE_MODE = 0o600;

/** An open database that was found to be intact. */
export interface Opening {
  readonly database: DatabaseSync;
  readonly meta: Meta;
  readonly origin: Origin;
  readonly sealed: Seal["sealed"];
  readonly content: DatabaseContent;
}

/**
 * Thrown if the database is missing, or has been replaced by an older copy or by a different
 * database.
 */
class Lost extends Error {
  readonly kind: DamageKind;
  constructor(kind: DamageKind, why: string) {
    super(why);
    this.kind = kind;
  }
}

/** Opens or creates a database, reads it, and checks that it has not been rolled back. */
export function openSealed(path: string, mustExist: boolean): Opening | DatabaseDamage {
  const found = readSeal(path);
  const seal = typeof found === "string" ? null : found;
  let database: DatabaseSync | null = null;
  let meta: Meta | null = null;
  let shortage: string | null = null;
  try {
    if (!isThere(path) && (mustExist || found !== null)) {
      throw new Lost("gone", "the database file does not exist");
    }
    const wal = walFault(path);
    // A file that is temporarily unreadable may still be intact, so the database must not count as
    // lost.
    for (const why of [found, wal]) {
      if (typeof why === "string" && isUnwritable(why)) throw new Error(why);
    }
    if (wal !== null) throw new Damage(wal);
    shortage = prepareRoom(path);
    makePrivate(path);
    database = connect(path);
    begin(database, path);
    const origin = readOrigin(database);
    meta = readMeta(database) ?? { ...EMPTY_META };
    const content = readContent(database, { meta, origin, seal });
    compare(seal, { origin, content, sealLost: found === null });
    const unproven = typeof found === "string" ? { unproven: found } : {};
    return open(database, { path, meta, origin, seal, content: { ...content, ...unproven } });
  } catch (error) {
    // Closing also copies the write-ahead log into the database file. That does no harm, even to a
    // damaged database, because SQLite copies only complete transactions.
    database?.close();
    // SQLite may report a full disk as an I/O error, and closing may have made room since.
    const cause = shortage === null || isFinding(error) ? error : new Error(shortage);
    return damageOf(cause, { path, seal, meta });
  }
}

/** Throws if the database cannot be opened. Returns why it has to use its reserve, if it has to. */
function prepareRoom(path: string): string | null {
  const hasReserve = reuseWal(path);
  try {
    mustHold(folderOf(path), OPENING_BYTES);
    return null;
  } catch (error) {
    if (!hasReserve || !isDiskFull(error)) throw error;
    return messageOf(error);
  }
}

/** True if an error says something about the database itself, and not about its disk. */
function isFinding(error: unknown): error is Error {
  return error instanceof Lost || error instanceof Damage || error instanceof NewerForm;
}

/**
 * Connects with the index of the write-ahead log on the heap, where this process's other connections
 * share it (the VFS `unix-excl`). By default, SQLite maps that index from a file. A thread that writes
 * to the mapping while the disk hangs holds a lock on the process's memory, and the thread that renews
 * the lease would wait for it at its next fork(2) or mmap(2).
 *
 * This locks other processes out. If one has the database open already, or the first read fails for
 * another reason, an ordinary connection is returned.
 */
function connect(path: string): DatabaseSync {
  const database = new DatabaseSync(`${databaseUri(path, { immutable: false })}?vfs=unix-excl`);
  try {
    database.exec("PRAGMA schema_version");
    return database;
  } catch {
    database.close();
    mustHold(folderOf(path), OPENING_BYTES);
    return new DatabaseSync(path);
  }
}

function open(
  database: DatabaseSync,
  { path, meta, origin, seal, content }: {
    readonly path: string;
    readonly meta: Meta;
    readonly origin: Origin;
    readonly seal: Seal | null;
    readonly content: DatabaseContent;
  },
): Opening {
  const next = { ...origin, opens: origin.opens + 1 };
  const sealed = seal?.sealed ?? null;
  const { uuid, opens } = next;
  const { term, vote, applied } = meta;
  const known = origin.recovery?.known ?? true;
  const written = { uuid, term, vote, known, applied, closedAt: null, sealed };
  // Create the seal file (used to detect rollbacks) before the database records that it has been
  // opened. Then, if a previously opened database has no seal file, that file must have been lost.
  const proven = content.unproven === undefined;
  if (seal === null && proven) writeSeal(path, { ...written, opens: origin.opens });
  putOrigin(database, next);
  if (proven) writeSeal(path, { ...written, opens });
  reserveIndex(path);
  reserveWal(path);
  return { database, meta, origin: next, sealed, content };
}

/**
 * Moves the old database aside and creates an empty one. Returns null, or a description of what
 * failed.
 */
export function renewFile(path: string, beginning: DatabaseBeginning): DatabaseDamage | null {
  const { term, vote, sealed, recovery } = beginning;
  const rescued = { term, vote, known: recovery.known, sealed };
  const origin = freshOrigin(recovery);
  let database: DatabaseSync | null = null;
  try {
    const aside = placeFor(path);
    if (aside === null) {
      const damaged =
        `the directory already contains ${KEPT_MAX} old databases (*.lost-1, …): move one ` +
        `elsewhere`;
      return { damaged, kind: "unwritable", rescued };
    }
    const { uuid, opens } = origin;
    mustHold(folderOf(path), OPENING_BYTES);
    // First write the new database's ID to the seal file, which identifies the valid database. From
    // then on, the old database no longer matches that file and is never used again.
    writeSeal(path, {
      ...{ uuid, opens, term, vote, known: recovery.known, applied: 0, closedAt: null, sealed },
    });
    moveAside(path, aside);
    makePrivate(path);
    database = new DatabaseSync(path);
    configure(database);
    bringToForm(database, origin);
    putMeta(database)({ ...EMPTY_META, term, vote });
    database.close();
    return null;
  } catch (error) {
    database?.close();
    const damaged = whyFailed(path, error);
    return { damaged, kind: "unwritable", rescued };
  }
}

/**
 * Creates an empty file that only its owner may access, or removes other users' access to the
 * existing one. SQLite turns the empty file into a database, and gives the files beside it the same
 * mode. Errors are ignored here: if the file is not accessible, SQLite will report it.
 */
function makePrivate(path: string): void {
  try {
    Deno.openSync(path, { write: true, createNew: true, mode: PRIVATE_MODE }).close();
  } catch {
    for (const suffix of ["", WAL_SUFFIX, INDEX_SUFFIX, TAIL_SUFFIX]) {
      const place = `${path}${suffix}`;
      try {
        if (((Deno.statSync(place).mode ?? 0) & 0o077) !== 0) Deno.chmodSync(place, PRIVATE_MODE);
      } catch {
        // Ignore the error: the file is missing, or SQLite will report why it is not accessible.
      }
    }
  }
}

function configure(database: DatabaseSync): void {
  // Enable vacuuming first: the setting has no effect once the database file contains a page.
  allowVacuum(database);
  database.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;");
  // A long transaction makes the write-ahead log grow. Without this limit, SQLite would overwrite
  // the log from its beginning, but never truncate it.
  database.exec(`PRAGMA journal_size_limit = ${RESERVED_BYTES}`);
  database.exec(`PRAGMA wal_autocheckpoint = ${CHECKPOINT_PAGES}`);
}

function begin(database: DatabaseSync, path: string): void {
  configure(database);
  const [verdict] = Object.values(database.prepare("PRAGMA quick_check(1)").get() ?? {});
  if (verdict !== "ok") throw new Damage(`SQLite reports: ${String(verdict)}`);
  takeTail(database, path);
  bringToForm(database, freshOrigin());
}

function readContent(
  database: DatabaseSync,
  { meta, origin, seal }: { meta: Meta; origin: Origin; seal: Seal | null },
): DatabaseContent {
  const { term, vote, diverged, applied, appliedTerm, stateCrc, base, baseTerm, baseChain } = meta;
  const rows = readTree(database);
  const locks = readLocks(database);
  if (meta.content !== null && contentOf(rows, locks) !== meta.content) {
    throw new Damage("the rows of the tree are readable, but differ from those that were written");
  }
  return {
    ...{ term, vote, diverged },
    base: { index: base, term: baseTerm, chain: baseChain },
    spec: meta.spec === null ? null : { index: meta.specIndex, body: meta.spec },
    entries: readEntries(database, meta),
    applied: { index: applied, term: appliedTerm, stateCrc },
    rows,
    requests: readRequests(database, "request"),
    locks,
    recovery: origin.recovery,
    sealed: seal?.sealed ?? null,
  };
}

function compare(
  seal: Seal | null,
  { origin, content, sealLost }: { origin: Origin; content: DatabaseContent; sealLost: boolean },
): void {
  if (sealLost && origin.opens > 0) {
    throw new Lost("older", "the seal file of the database does not exist");
  }
  if (seal === null) return;
  const { term, vote, applied, entries, base } = content;
  const last = entries.at(-1)?.index ?? base.index;
  const { uuid, opens } = origin;
  const why = staleness(seal, { uuid, opens, term, vote, applied: applied.index, last });
  if (why !== null) throw new Lost("older", why);
}

function damageOf(
  error: unknown,
  { path, seal, meta }: { path: string; seal: Seal | null; meta: Meta | null },
): DatabaseDamage {
  const damaged = isFinding(error) ? error.message : whyFailed(path, error);
  const kind = kindOf(error, damaged);
  return { damaged, kind, rescued: rescuedFrom({ seal, meta, kind }) };
}

function kindOf(error: unknown, text: string): DamageKind {
  if (error instanceof Lost) return error.kind;
  if (error instanceof NewerForm) return "newer";
  if (error instanceof Damage) return "damaged";
  return isUnwritable(text) ? "unwritable" : "damaged";
}

/**
 * Salvages the Raft term and vote from the database or from its seal file (a separate record of its
 * progress), whichever is newer. If the database is an older copy, only the seal file counts.
 * Without a readable seal file, there is no way to tell whether the database is an older copy, so
 * the node may have cast a vote that it has no record of.
 */
function rescuedFrom(
  { seal, meta, kind }: { seal: Seal | null; meta: Meta | null; kind: DamageKind },
): Rescued {
  const sealed = seal?.sealed ?? null;
  const stored = meta !== null && kind !== "older" ? meta : null;
  const newer = stored !== null && stored.term >= (seal?.term ?? 0);
  const { term, vote } = (newer ? stored : seal) ?? { term: 0, vote: 0 };
  const known = seal?.known ?? false;
  return { term, vote: vote || (seal?.term === term ? seal.vote : 0), known, sealed };
}

function placeFor(path: string): string | null {
  for (let number = 1; number <= KEPT_MAX; number++) {
    const place = `${path}.lost-${number}`;
    if (!isThere(place)) return place;
  }
  return null;
}

function moveAside(path: string, aside: string): void {
  const found = ["", WAL_SUFFIX, INDEX_SUFFIX, TAIL_SUFFIX].filter((suffix) =>
    isThere(`${path}${suffix}`)
  );
  if (found.length === 0) return;
  Deno.mkdirSync(aside, { mode: 0o700 });
  const name = path.slice(path.lastIndexOf("/") + 1);
  // Move the database file last. If a crash left only its write-ahead log behind, SQLite would
  // discard that log when it creates the new database.
  for (const suffix of found.reverse()) {
    Deno.renameSync(`${path}${suffix}`, `${aside}/${name}${suffix}`);
  }
  syncDirectory(aside);
  syncDirectory(folderOf(path));
}

/**
 * Returns the error message from a failed SQLite call, followed by the real cause if the message
 * hides it: SQLite reports even a full disk as "disk I/O error", except when it writes rows.
 */
export function whyFailed(path: string, error: unknown): string {
  const said = messageOf(error);
  if (failureCode(said) !== "node.database-failed") return said;
  try {
    mustHold(folderOf(path), OPENING_BYTES);
    return said;
  } catch (cause) {
    return `${said}; ${messageOf(cause)}`;
  }
}

/**
 * Creates the database for the only member of a new cluster from a copy of an older database.
 *
 * @module
 */
import { DatabaseSync } from "node:sqlite";
import { contentOf } from "../../../base/codec/content_sum.ts";
import type { StoredSpec } from "../../ports.ts";
import { bringToForm, putMeta, putOrigin } from "./schema.ts";
import { Damage, entryCrc, freshOrigin, readMeta, readTree } from "./rows.ts";

/** What to add to and remove from a copy of an old database, to start a new cluster from it. */
export interface Beginning {
  /** The new cluster's spec, encoded as in its log entry. */
  readonly spec: Uint8Array;
  /** Bodies of the first entries in the new cluster's log. */
  readonly entries: readonly Uint8Array[];
  /** Names of additional tables to delete, such as the one that describes a backup. */
  readonly drop: readonly string[];
}

/**
 * Turns the database copy at `path` into a new cluster's database. Keeps the file tree, the
 * outcomes of recent requests and the history; removes the log, the vote, and the locks, whose
 * nodes no longer exist; and starts a new log after the applied index. The change is atomic.
 */
export function beginAnew(path: string, { spec, entries, drop }: Beginning): void {
  const database = new DatabaseSync(path);
  try {
    database.exec("PRAGMA synchronous = FULL");
    // The restored database gets its own identity: it has a new ID, counts as never opened, and has
    // no seal file (used to detect rollbacks) yet.
    const origin = freshOrigin();
    bringToForm(database, origin);
    const meta = readMeta(database);
    if (meta === null) throw new Damage("the database contains no state");
    const { applied, appliedTerm, term } = meta;
    const stored: StoredSpec = { index: applied, body: spec };
    database.exec("BEGIN IMMEDIATE; DELETE FROM log; DELETE FROM locks;");
    for (const table of drop) database.exec(`DROP TABLE IF EXISTS ${table}`);
    const put = database.prepare("INSERT INTO log VALUES (?, ?, ?, ?)");
    for (const [at, body] of entries.entries()) {
      const entry = { index: applied + 1 + at, term, body };
      put.run(entry.index, term, body, entryCrc(entry));
    }
    putOrigin(database, origin);
    putMeta(database)({
      ...meta,
      ...{ vote: 0, diverged: false, base: applied, baseTerm: appliedTerm, baseChain: 0 },
      ...{ specIndex: stored.index, spec: stored.body },
      content: contentOf(readTree(database), []),
    });
    database.exec("COMMIT");
  } finally {
    database.close();
  }
}

/** Reads and changes the files that describe replicated databases. @module */
import {
  databaseAt,
  databasePath,
  DATABASES_FOLDER,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
} from "../../base/cluster/replicated_database.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { readRecords, readTreeFile, untilUndisturbed, writeTreeFile } from "../client/tree_file.ts";

/** The description of a database, and the version of the file that stores it. */
export interface StoredDatabase {
  readonly database: ReplicatedDatabase;
  readonly version: number;
}

/** Returns all databases by name; the value is null if a database's description cannot be read. */
export async function allDatabases(
  cli: Cli,
): Promise<ReadonlyMap<string, ReplicatedDatabase | null>> {
  return await readRecords(cli, DATABASES_FOLDER, { nameAt: databaseAt, parse: parseDatabase });
}

/**
 * Reads a database's description with a quorum read. Throws if the database does not exist or its
 * description is damaged.
 */
export async function storedDatabase(cli: Cli, name: string): Promise<StoredDatabase> {
  const { text, version } = await readTreeFile(cli, databasePath(name));
  const database = version === 0 ? null : parseDatabase(encodeText(text));
  if (database !== null) return { database, version };
  const why = version === 0
    ? `there is no database "${name}"`
    : `the file ${databasePath(name)} cannot be read`;
  throw new ProblemError("ha.no-database", why);
}

/**
 * Updates the file that describes a database. The callback `change` returns the new description, or
 * throws to refuse the update.
 */
export async function changeDatabase(
  cli: Cli,
  name: string,
  change: (database: ReplicatedDatabase) => ReplicatedDatabase,
  reason: string,
): Promise<void> {
  await untilUndisturbed(async () => {
    const { database, version } = await storedDatabase(cli, name);
    const what = { bytes: printDatabase(change(database)), version };
    await writeTreeFile(cli, databasePath(name), {
      ...{ ...what, reason: `database ${name}: ${reason}` },
    });
  });
}

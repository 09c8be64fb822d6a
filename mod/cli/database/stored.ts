/** Reads the files that describe replicated databases. @module */
import {
  databaseAt,
  DATABASES_FOLDER,
  parseDatabase,
  type ReplicatedDatabase,
  withShownInstances,
} from "../../base/cluster/replicated_database.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { readRecords } from "../client/tree_file.ts";

/** Returns all databases by name; the value is null if a database's description cannot be read. */
export async function allDatabases(
  cli: Cli,
): Promise<ReadonlyMap<string, ReplicatedDatabase | null>> {
  const stored = await readRecords(cli, DATABASES_FOLDER, {
    nameAt: databaseAt,
    parse: parseDatabase,
  });
  if (!stored.values().some((database) => database?.sole)) return stored;

  const { databases = [] } = await cli.client.get<StatusDocument>("/v1/status");
  return new Map([...stored].map(([name, database]) => {
    const shown = databases.find((each) => each.name === name);
    return [name, database && withShownInstances(database, shown)];
  }));
}

/** `pentad database remove`: removes a replicated database from the cluster. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { idsOf, removeAll } from "./resources.ts";
import { storedDatabase } from "./stored.ts";

/**
 * Removes a database. Its resources must be stopped first, because the instance that accepts writes
 * can be demoted only while the file that describes the database still exists.
 */
export async function removeDatabase(cli: Cli, name: string): Promise<void> {
  const { database } = await storedDatabase(cli, name);
  const { resources } = await cli.client.get<StatusDocument>("/v1/status");
  const left = resources.find(({ id, state }) => idsOf(name).includes(id) && state !== "stopped");
  if (left !== undefined) {
    const why = `"${left.id}" is in state ${left.state}; first run pentad ha stop ${left.id}`;
    throw new ProblemError("ha.database-used", why);
  }
  await removeAll(cli, name);
  const nodes = Object.keys(database.checks).toSorted().join(" and ");
  const current = Object.keys(database.current).toSorted().join(" and ");
  cli.print.note(
    `${nodes} keep their data, and the servers keep running as followers; the up-to-date data ` +
      `is on ${current}`,
  );
}

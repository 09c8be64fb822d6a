/**
 * `pentad database add`: each node checks its local database instance, and the database starts once
 * all checks have passed.
 *
 * @module
 */
import {
  databasePath,
  databaseResource,
  DATABASES_FOLDER,
  INSTANCES_MAX,
  newDatabase,
  printDatabase,
  type ReplicatedDatabase,
} from "../../base/cluster/replicated_database.ts";
import { isResourceId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { untilSettled } from "../client/outcome.ts";
import { makeFoldersAbove, writeTreeFile } from "../client/tree_file.ts";
import { addResources, idsOf, removeAll, startResources } from "./resources.ts";
import { allDatabases, storedDatabase } from "./stored.ts";

const LOOK_MS = 500;

/** The options given by the user. */
export interface DatabaseRequest {
  readonly agent: string;
  readonly param?: readonly string[] | undefined;
  /** The nodes that run the database, separated by commas; the first has the initial data. */
  readonly on: string;
  readonly address?: string | undefined;
  readonly interface?: string | undefined;
}

export async function addDatabase(
  cli: Cli,
  name: string,
  { agent, param = [], on, address, interface: link }: DatabaseRequest,
): Promise<void> {
  if (!isResourceId(databaseResource(name))) {
    throw new ProblemError("cli.usage", `"${name}" is not a valid database name`);
  }
  const status = await cli.client.get<StatusDocument>("/v1/status");
  const nodes = nodesOf(on, status.nodes.map((node) => node.name));
  const taken = status.resources.find(({ id }) => idsOf(name).includes(id))?.id;
  if (taken !== undefined || (await allDatabases(cli)).has(name)) {
    throw new ProblemError("ha.exists", `"${taken ?? databaseResource(name)}" already exists`);
  }
  await makeFoldersAbove(cli, `${DATABASES_FOLDER}/${name}`);
  const bytes = printDatabase(newDatabase(nodes, Date.now()));
  const reason = `database ${name}: new`;
  await writeTreeFile(cli, databasePath(name), { bytes, version: 0, reason });
  try {
    await addResources(cli, name, {
      ...{ agent, nodes, params: param.map(shellWord).join(" ") },
      address: address === undefined ? null : { ip: address, interface: link },
    });
    await untilChecked(cli, name);
  } catch (error) {
    await removeAll(cli, name);
    throw error;
  }
  await startResources(cli, name, address !== undefined);
  cli.print.note(
    `${nodes[0]} is the initial writer, and ${nodes.slice(1).join(" and ")} will follow it`,
  );
  if (cli.waits) {
    await untilSettled(cli, `/v1/ha/resources/${encodeURIComponent(databaseResource(name))}`);
  }
}

/**
 * Returns the nodes that the user specified. Throws if they are not a valid set of nodes for a
 * database.
 */
function nodesOf(on: string, members: readonly string[]): readonly string[] {
  const nodes = on.split(",").map((node) => node.trim());
  const stranger = nodes.find((node) => !members.includes(node));
  const why = stranger !== undefined
    ? `there is no node "${stranger}"; the nodes are: ${members.join(", ")}`
    : new Set(nodes).size !== nodes.length || nodes.length < 2 || nodes.length > INSTANCES_MAX
    ? `specify 2 to ${INSTANCES_MAX} different nodes: --on ${members.slice(0, 2).join()}`
    : null;
  if (why !== null) throw new ProblemError("cli.usage", why);
  return nodes;
}

/** Waits until the instance on each node has passed its check. */
async function untilChecked(cli: Cli, name: string): Promise<void> {
  for (const end = performance.now() + cli.waitMs;;) {
    const { database } = await storedDatabase(cli, name);
    const fault = faultOf(database);
    if (fault !== null) throw new ProblemError("ha.database-unready", fault);
    const silent = Object.keys(database.checks).filter((node) => database.checks[node] === null);
    if (silent.length === 0) return;
    if (performance.now() >= end || cli.io.signal.aborted) {
      const why =
        `${silent.join(" and ")} did not answer in time; all of these nodes must be online ` +
        `and run the same version of pentad`;
      throw new ProblemError("ha.database-unready", why);
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

/** Returns what is wrong with the instances; null if no problem is known. */
function faultOf({ checks }: ReplicatedDatabase): string | null {
  const faults = Object.entries(checks).filter(([, why]) => why);
  return faults.length === 0 ? null : faults.map(([node, why]) => `${node}: ${why}`).join("; ");
}

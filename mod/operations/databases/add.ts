/** `database add`: each node checks its instance, and the database starts once all agree. Pure. @module */
import * as z from "zod";
import {
  databasePath,
  newDatabase,
  printDatabase,
} from "../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { resourceIn, setResource } from "../files/definitions.ts";
import { type Cluster, type Finish, operation, UNDONE, type Wait } from "../operation.ts";
import { announceLink } from "../links/choice.ts";
import type { Addresses } from "../links/search.ts";
import {
  checkNodes,
  type DatabaseDefinition,
  defineDatabase,
  definitionShape,
  dropDatabase,
} from "./definition.ts";
import { databaseIn, partsOf } from "./stored.ts";

/** A database whose instances are being checked. */
export interface NewDatabase {
  readonly name: string;
  readonly hasAddress: boolean;
}

interface Added {
  readonly resource: string;
}

export const DATABASE_ADD = operation({
  name: "database add",
  method: "POST",
  path: "/v1/databases",
  summary: "Adds a replicated database, and starts it once every node has checked its instance",
  input: () => ({
    ...definitionShape(),
    if_missing: z.boolean().optional().meta({ description: "Change nothing if it exists" }),
  }),
  result: () => z.strictObject({ resource: z.string() }),
  problems: [
    "cli.usage",
    "ha.exists",
    "ha.rule-exists",
    "ha.rule-conflict",
    "ha.bad-rule",
    "ha.bad-resource",
    "ha.bad-file",
    "ha.database-folder",
    "ha.database-unready",
  ],
  subject: ({ name }) => name,
  locks: ({ name }) => [`database ${name}`],
  *begin(input, cluster) {
    const { name, nodes } = input;
    if (input.if_missing === true && cluster.files.read(databasePath(name)) !== null) {
      cluster.note(`the database ${name} already exists; nothing changes`);
      return { result: { resource: partsOf(name).writer } };
    }
    const addresses = yield* announceLink({ kind: "database", nodes }, cluster);
    const state = beginDatabase(input, cluster, addresses);
    if (cluster.isDryRun) cluster.note(rolesOf(input.nodes));
    return { state, progress: "checking the instances" };
  },
  steps: { next: startDatabase, undo: undoDatabase },
});

/** Writes the record, and the stopped resources with their rules. */
export function beginDatabase(
  definition: DatabaseDefinition,
  cluster: Cluster,
  addresses: Addresses = {},
): NewDatabase {
  const { name, nodes, address } = definition;
  const { writer, address: ip } = partsOf(name);
  checkNodes(cluster, nodes);
  const isTaken = (id: string) => resourceIn(cluster, id) !== null;
  const taken = cluster.files.read(databasePath(name)) === null
    ? [writer, ip].find(isTaken)
    : writer;
  if (taken !== undefined) throw new ProblemError("ha.exists", `"${taken}" already exists`);
  const record = { ...newDatabase(nodes, cluster.now), addresses };
  cluster.files.write(databasePath(name), printDatabase(record));
  defineDatabase(cluster, definition);
  return { name, hasAddress: address !== undefined };
}

/** Starts the resources once every node has found its instance fit. Throws if one has not. */
export function startDatabase(
  { name, hasAddress }: NewDatabase,
  cluster: Cluster,
): Wait | Finish<Added> {
  const { checks } = databaseIn(cluster.files, name);
  const { writer, address } = partsOf(name);
  if (resourceIn(cluster, writer) === null) {
    throw new ProblemError("ha.no-such-resource", `"${writer}" has been removed in the meantime`);
  }
  const faults = Object.entries(checks).filter(([, why]) => why);
  if (faults.length > 0) {
    const why = faults.map(([node, fault]) => `${node}: ${fault}`).join("; ");
    throw new ProblemError("ha.database-unready", why);
  }
  const silent = Object.keys(checks).filter((node) => checks[node] === null).join(" and ");
  if (silent !== "") {
    if (!cluster.isOverdue) return { wait: `waiting for ${silent} to check the instance` };
    const why = `${silent} did not answer in time; all of these nodes must be online and run the ` +
      "same version of pentad";
    throw new ProblemError("ha.database-unready", why);
  }
  for (const id of hasAddress ? [writer, address] : [writer]) {
    setResource(cluster, id, { state: "started" });
  }
  cluster.note(rolesOf(Object.keys(checks)));
  return { result: { resource: writer }, did: "started" };
}

/** Removes the database again, unless somebody has started it: a writer needs its record. */
export function undoDatabase({ name, hasAddress }: NewDatabase, cluster: Cluster): typeof UNDONE {
  const { writer } = partsOf(name);
  if (resourceIn(cluster, writer)?.get("state") === "started") {
    const why =
      `"${writer}" has been started in the meantime; stop it, then run pentad database remove ${name}`;
    throw new ProblemError("ha.database-used", why);
  }
  dropDatabase(cluster, name, hasAddress);
  return UNDONE;
}

function rolesOf([first, ...others]: readonly string[]): string {
  return `${first} is the initial writer, and ${others.join(" and ")} will follow it`;
}

/** What an administrator decides about a database, and the resources and rules for it. Pure. @module */
import * as z from "zod";
import {
  databasePath,
  INSTANCES_MAX,
  sharedConfigPath,
} from "../../base/cluster/replicated_database.ts";
import { isResourceId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { requirementsPath } from "../../base/requirements/record.ts";
import {
  defineResource,
  dropOwnRule,
  dropResource,
  editRule,
  resourceIn,
  ruleIn,
} from "../files/definitions.ts";
import type { Ground, InputOf } from "../operation.ts";
import { LINE, tolerance } from "../resource_properties.ts";
import { databaseIn, partsOf } from "./stored.ts";

export function databaseName() {
  return z.string().refine(
    (name) => isResourceId(partsOf(name).writer),
    "must have at most 64 characters from A-Z a-z 0-9 _ . -",
  );
}

export function definitionShape() {
  return {
    name: databaseName(),
    agent: LINE.min(1).meta({
      description: "heartbeat:redis, heartbeat:mariadb or heartbeat:pgsqlms (PostgreSQL)",
    }),
    nodes: z.array(z.string().max(256)).max(64).meta({
      description: "The nodes with an instance; in a new database, the first has the data",
    }),
    params: LINE.optional().meta({
      description: "Agent parameters as NAME=VALUE pairs, quoted as in a shell",
    }),
    address: LINE.min(1).optional().meta({ description: "IP/PREFIX that follows the writer" }),
    interface: LINE.min(1).optional().meta({ description: "Network interface for the address" }),
  };
}

export type DatabaseDefinition = InputOf<ReturnType<typeof definitionShape>>;

/** Reads back what {@link defineDatabase} wrote. Throws if there is no such database. */
export function definitionIn(cluster: Ground, name: string): DatabaseDefinition {
  const { checks } = databaseIn(cluster.files, name);
  const writer = resourceIn(cluster, partsOf(name).writer);
  const address = ownsAddress(cluster, name) ? resourceIn(cluster, partsOf(name).address) : null;
  const optional = Object.entries({
    params: writer?.get("params"),
    address: address?.get("address"),
    interface: address?.get("interface"),
  }).filter(([, value]) => value !== undefined);
  const agent = writer?.get("agent") ?? "";
  return { name, agent, nodes: Object.keys(checks), ...Object.fromEntries(optional) };
}

/** A resource that merely has the name of the database's address is not part of the database. */
export function ownsAddress(cluster: Ground, name: string): boolean {
  const { addressRule, orderRule } = partsOf(name);
  return [addressRule, orderRule].some((rule) => ruleIn(cluster, rule) !== null);
}

/** Writes a database's resources, stopped, and their rules. Its record must be in the draft. */
export function defineDatabase(cluster: Ground, definition: DatabaseDefinition): void {
  const { name, agent, params, nodes, address, interface: link } = definition;
  const parts = partsOf(name);
  defineResource(cluster, parts.writer, {
    state: "stopped",
    agent,
    params,
    ...tolerance(parts.writer, {}),
  });
  editRule(cluster, {
    edit: "add",
    id: parts.nodeRule,
    kind: "node-affinity",
    properties: { resources: parts.writer, nodes: nodes.join(), strict: "1" },
  });
  if (address === undefined) return;
  defineResource(cluster, parts.address, { state: "stopped", address, interface: link });
  const resources = `${parts.writer},${parts.address}`;
  editRule(cluster, {
    edit: "add",
    id: parts.addressRule,
    kind: "resource-affinity",
    properties: { resources, affinity: "positive" },
  });
  editRule(cluster, {
    edit: "add",
    id: parts.orderRule,
    kind: "ordering",
    properties: { resources, strict: "1" },
  });
}

/** Removes a database's rules, resources and record. No node touches its data for that. */
export function dropDatabase(cluster: Ground, name: string, hasAddress: boolean): void {
  const { writer, address, nodeRule, addressRule, orderRule } = partsOf(name);
  for (const rule of hasAddress ? [nodeRule, addressRule, orderRule] : [nodeRule]) {
    dropOwnRule(cluster, rule, writer);
  }
  if (hasAddress) dropResource(cluster, address);
  dropResource(cluster, writer);
  cluster.files.remove(databasePath(name));
  cluster.files.remove(sharedConfigPath(name));
  cluster.files.remove(requirementsPath(writer));
}

/** Throws unless a database can have its instances on these nodes. */
export function checkNodes({ status }: Pick<Ground, "status">, nodes: readonly string[]): void {
  const members = status.nodes.map(({ name }) => name);
  const stranger = nodes.find((node) => !members.includes(node));
  const why = stranger !== undefined
    ? `there is no node "${stranger}"; the nodes are: ${members.join(", ")}`
    : new Set(nodes).size !== nodes.length || nodes.length < 2 || nodes.length > INSTANCES_MAX
    ? `specify 2 to ${INSTANCES_MAX} different nodes: --on ${members.slice(0, 2).join()}`
    : null;
  if (why !== null) throw new ProblemError("cli.usage", why);
}

/**
 * Creates and removes a replicated database's HA resources and the rules that keep them on the
 * nodes with an instance. Also removes the file that describes the database.
 *
 * @module
 */
import { databasePath } from "../../base/cluster/replicated_database.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { readTreeFile, removeTreeFile } from "../client/tree_file.ts";

const RESOURCES = "/v1/ha/resources";
const RULES = "/v1/ha/rules";

/**
 * The settings for a database's HA resources: its OCF agent, its nodes and the writer's address.
 */
export interface DatabaseResources {
  readonly agent: string;
  /** The OCF agent's parameters as NAME=VALUE words, quoted as in a shell. */
  readonly params: string;
  readonly nodes: readonly string[];
  /** The IP address that follows the writer; null if clients find the writer in another way. */
  readonly address: { readonly ip: string; readonly interface: string | undefined } | null;
}

/** Creates a database's HA resources and their rules, without starting the resources. */
export async function addResources(
  cli: Cli,
  name: string,
  { agent, params, nodes, address }: DatabaseResources,
): Promise<void> {
  const post = async (path: string, json: unknown) =>
    await cli.client.change("POST", path, { json, limitMs: cli.waitMs });
  const [database, ip] = idsOf(name);
  await post(RESOURCES, { id: database, agent, params, state: "stopped" });
  const [where, together, order] = rulesOf(name);
  const kind = "node-affinity";
  await post(RULES, { id: where, kind, resources: [database], nodes, strict: true });
  if (address === null) return;
  const { ip: address_, interface: link } = address;
  await post(RESOURCES, {
    ...{ id: ip, address: address_, state: "stopped" },
    ...(link !== undefined && { interface: link }),
  });
  const resources = [database, ip];
  await post(RULES, { id: together, kind: "resource-affinity", resources, affinity: "positive" });
  await post(RULES, { id: order, kind: "ordering", resources, strict: true });
}

export async function startResources(cli: Cli, name: string, hasAddress: boolean): Promise<void> {
  for (const id of idsOf(name).slice(0, hasAddress ? 2 : 1)) {
    const json = { state: "started" };
    await cli.client.change("PATCH", `${RESOURCES}/${encodeURIComponent(id)}`, { json });
  }
}

/** Removes the resources, the rules and the description file of a database, if they exist. */
export async function removeAll(cli: Cli, name: string): Promise<void> {
  const paths = [
    ...rulesOf(name).map((rule) => `${RULES}/${rule}`),
    ...idsOf(name).toReversed().map((id) => `${RESOURCES}/${encodeURIComponent(id)}`),
  ];
  for (const path of paths) {
    await cli.client.change("DELETE", path, {}).catch((error) => {
      if (!isProblem(error, "ha.no-such-rule") && !isProblem(error, "ha.no-such-resource")) {
        throw error;
      }
    });
  }
  const path = databasePath(name);
  const { version } = await readTreeFile(cli, path);
  if (version > 0) {
    await removeTreeFile(cli, path, { version, reason: `database ${name}: removed` });
  }
}

/** The resource IDs of a database and of its address. */
export function idsOf(name: string): readonly [string, string] {
  return [`ocf:${name}`, `ip:${name}`];
}

function rulesOf(name: string): readonly [string, string, string] {
  const rule = `database-${name.replaceAll(".", "_")}`;
  return [rule, `${rule}-address`, `${rule}-order`];
}

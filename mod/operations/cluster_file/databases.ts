/** The databases of a cluster file. Pure. @module */
import { trustedNodes } from "../../base/cluster/replicated_database.ts";
import { beginDatabase, type NewDatabase, startDatabase, undoDatabase } from "../databases/add.ts";
import { definitionIn } from "../databases/definition.ts";
import { DATABASE_KIND } from "../databases/kind.ts";
import { databaseIn, partsOf } from "../databases/stored.ts";
import { announceLink } from "../links/choice.ts";
import { type Entry, entryOf, listAt, pairsIn, textOf } from "./entries.ts";
import type { MadeFor } from "./parts.ts";
import type { StorageKind } from "./storage_kind.ts";

export const DATABASES: StorageKind<NewDatabase> = {
  section: "databases",
  record: DATABASE_KIND,
  describe(ground, name) {
    const { agent, params, address, interface: link } = definitionIn(ground, name);
    if (agent === "") return `its resource ${partsOf(name).writer} has been removed`;
    // In a database that is created from this entry, the others copy the data of the first node.
    const database = databaseIn(ground.files, name);
    const first = database.writer ?? trustedNodes(database)[0] ?? [];
    const nodes = [...new Set([first, Object.keys(database.checks).toSorted()].flat())];
    return entryOf({ agent, nodes, params: pairsIn(params), address, interface: link });
  },
  madeFor: (_ground, name, entry) => madeFor(name, entry),
  // The agent and its parameters belong to the resource, and are checked with it.
  change({ files }, name, entry) {
    const nodes = Object.keys(databaseIn(files, name).checks).toSorted().join(", ");
    if (listAt(entry, "nodes").toSorted().join(", ") === nodes) return [];
    const why = `its instances are on ${nodes}, and other nodes do not have its data; to set it ` +
      `up again, run pentad database remove ${name}, and name the node with the data first`;
    return [{ key: "nodes", why }];
  },
  *begin(cluster, name, entry) {
    const nodes = [...listAt(entry, "nodes")];
    const addresses = yield* announceLink({ kind: "database", nodes }, cluster);
    const text = (key: string) => textOf(entry[key]) ?? undefined;
    const [first, ...others] = nodes;
    cluster.note(
      `${first} must hold the data, because ${others.join(" and ")} will copy it`,
    );
    return beginDatabase(
      {
        name,
        agent: text("agent") ?? "",
        nodes,
        params: text("params"),
        address: text("address"),
        interface: text("interface"),
      },
      cluster,
      addresses,
    );
  },
  finish(cluster, state) {
    const step = startDatabase(state, cluster);
    return "wait" in step ? step.wait : null;
  },
  undo: (cluster, state) => undoDatabase(state, cluster).isUndone,
};

function madeFor(name: string, entry: Entry): MadeFor {
  const { writer, address, nodeRule, addressRule, orderRule } = partsOf(name);
  const nodes = listAt(entry, "nodes");
  const resources = { [writer]: entryOf({ agent: entry.agent, params: entry.params }) };
  const rules = { [nodeRule]: { kind: "node-affinity", resources: [writer], nodes, strict: true } };
  if (entry.address === undefined) return { resources, rules };
  const both = [writer, address];
  return {
    resources: {
      ...resources,
      [address]: entryOf({ address: entry.address, interface: entry.interface }),
    },
    rules: {
      ...rules,
      [addressRule]: { kind: "resource-affinity", resources: both, affinity: "positive" },
      [orderRule]: { kind: "ordering", resources: both, strict: true },
    },
  };
}

/** The rows of the operations on databases. */
import {
  databasePath,
  DURABLE,
  newDatabase,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import type { Row } from "./row.ts";

export const SHOP = {
  name: "shop",
  agent: "heartbeat:redis",
  nodes: ["nodeA", "nodeB"],
  address: "10.0.0.5/24",
};

function put(node: FakeNode, database: ReplicatedDatabase): void {
  node.put(databasePath("shop"), new TextDecoder().decode(printDatabase(database)));
}

/** Lets one node after the other report the check of its instance. */
export function checking(verdicts: Readonly<Record<string, string>>): (node: FakeNode) => void {
  return (node) => {
    const database = parseDatabase(node.read(databasePath("shop")) ?? new Uint8Array());
    const next = Object.keys(verdicts).find((name) => database?.checks[name] === null);
    if (database === null || next === undefined) return;
    put(node, { ...database, checks: { ...database.checks, [next]: verdicts[next] ?? "" } });
  };
}

function existing(node: FakeNode): void {
  put(node, { ...newDatabase(["nodeA", "nodeB"], 1), rejected: ["nodeB"] });
  node.put("ha/resources.cfg", "ocf: shop\n\tstate stopped\n\tagent heartbeat:redis\n");
  node.put(
    "ha/rules.cfg",
    "node-affinity: database-shop\n\tresources ocf:shop\n\tnodes nodeA,nodeB\n",
  );
}

function withFinding(node: FakeNode): void {
  existing(node);
  const finding = { kind: "unreplicated", key: "unlogged:cache", what: "lost", remedy: "log it" };
  node.put("ha/requirements/ocf-shop", JSON.stringify({ version: 1, requirements: [finding] }));
}

function withDifference(node: FakeNode): void {
  const current = { nodeA: DURABLE, nodeB: DURABLE };
  put(node, { ...newDatabase(["nodeA", "nodeB"], 1), writer: "nodeA", current });
  node.put("ha/resources.cfg", "ocf: shop\n\tagent heartbeat:mariadb\n");
  const text = JSON.stringify({ tables: 2, differing: 1, differences: ["shop.orders is missing"] });
  node.callMember = () => Promise.resolve({ outcome: "done", text });
}

const ON_B = { node: "nodeB", accept_loss: true };

export const DATABASE_ROWS: readonly Row[] = [
  {
    kind: "database add",
    request: ["POST", "/v1/databases", SHOP],
    react: checking({ nodeA: "", nodeB: "" }),
  },
  {
    kind: "database add",
    variant: "a node cannot run it",
    request: ["POST", "/v1/databases", SHOP],
    react: checking({ nodeA: "", nodeB: "the agent is missing" }),
    refusal: "ha.database-unready",
  },
  { kind: "database use", request: ["POST", "/v1/databases/shop/use", ON_B], prepare: existing },
  {
    kind: "database overwrite",
    request: ["POST", "/v1/databases/shop/overwrite", ON_B],
    prepare: existing,
  },
  {
    kind: "database compare",
    request: ["POST", "/v1/databases/shop/compare", {}],
    prepare: withDifference,
    refusal: "ha.copies-differ",
  },
  {
    kind: "database compare",
    variant: "a server fails meanwhile",
    request: ["POST", "/v1/databases/shop/compare", {}],
    prepare(node) {
      withDifference(node);
      node.callMember = () => Promise.resolve({ outcome: "failed", text: "it has stopped" });
    },
    refusal: "ha.cannot-compare",
  },
  {
    kind: "database waive",
    request: ["POST", "/v1/databases/shop/waive", { key: "unlogged:cache" }],
    prepare: withFinding,
  },
  { kind: "database remove", request: ["DELETE", "/v1/databases/shop"], prepare: existing },
];

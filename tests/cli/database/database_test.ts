/** `pentad database` and `pentad ha switchover` with nodes whose instance checks pass or fail. */
import assert from "node:assert/strict";
import {
  databasePath,
  DURABLE,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { done, json, withDaemon } from "../world.ts";

const ADD = ["database", "add", "shop", "--agent", "heartbeat:redis", "--on", "nodeA,nodeB"];
const CODES = {
  unready: "ha.database-unready",
  exists: "ha.exists",
  folder: "ha.database-folder",
  none: "ha.no-database",
  unreplicated: "ha.database-unreplicated",
  loss: "storage.would-lose",
  disputed: "storage.disputed-copy",
  move: "ha.cannot-move",
  used: "ha.database-used",
} as const;
const SOUND = { nodeA: "", nodeB: "" };

function stored(node: FakeNode, name = "shop"): ReplicatedDatabase | null {
  const bytes = node.read(databasePath(name));
  return bytes === null ? null : parseDatabase(bytes);
}

function put(node: FakeNode, database: ReplicatedDatabase, name = "shop"): void {
  node.put(databasePath(name), new TextDecoder().decode(printDatabase(database)));
}

/** Lets the nodes check the instances of new databases. */
function answer(node: FakeNode, checks: Readonly<Record<string, string>>): void {
  const change = node.change.bind(node);
  node.change = async (ask) => {
    const outcome = await change(ask);
    for (const name of ["shop", "other"]) {
      const database = stored(node, name);
      if (database === null || database.checks.nodeA !== null) continue;
      if (node.text("ha/resources.cfg").includes(`ocf: ${name}`)) {
        put(node, { ...database, checks }, name);
      }
    }
    return outcome;
  };
}

Deno.test("pentad database add starts the database and its address once all nodes agree", async () => {
  await withDaemon(async ({ node, cli }) => {
    answer(node, SOUND);
    done(await cli([...ADD, "--param", "port=6380", "--address", "10.0.0.5/24"]));
    assert.deepEqual(stored(node)?.current, { nodeA: DURABLE });
    const resources = node.text("ha/resources.cfg");
    assert.match(resources, /^ocf: shop\n\tstate started\n\tagent heartbeat:redis$/m);
    assert.match(resources, /^ip: shop\n\tstate started$/m);
    const rules = node.text("ha/rules.cfg");
    for (const kind of ["node-affinity", "resource-affinity", "ordering"]) {
      assert.ok(rules.includes(`${kind}: database-shop`), rules);
    }
    assert.ok((await cli(ADD)).err.includes(CODES.exists));
    const [listed] = json(await cli(["database", "list", "--json"]))
      .databases as readonly unknown[];
    assert.deepEqual(listed, { name: "shop", ...stored(node) });
  });
});

Deno.test("a database that a node cannot run is refused, and leaves nothing behind", async () => {
  await withDaemon(async ({ node, cli }) => {
    answer(node, { nodeA: "", nodeB: "the agent is missing: install the package resource-agents" });
    const { err } = await cli([...ADD, "--address", "10.0.0.5/24"]);
    assert.ok(err.includes(CODES.unready) && err.includes("nodeB: the agent is missing"), err);
    assert.equal(stored(node), null);
    assert.doesNotMatch(node.text("ha/resources.cfg") + node.text("ha/rules.cfg"), /shop/);
  });
});

Deno.test("MariaDB, which waits for only one follower, is limited to two nodes", async () => {
  await withDaemon(async ({ node, cli }) => {
    const [self] = node.document.nodes;
    assert.ok(self);
    const nodes = ["nodeA", "nodeB", "nodeC"].map((name) => ({ ...self, name }));
    node.document = { ...node.document, nodes };
    const add = ["database", "add", "shop", "--agent", "heartbeat:mariadb", "--on"];
    const { err } = await cli([...add, "nodeA,nodeB,nodeC"]);
    assert.ok(err.includes(CODES.unready) && err.includes("it is limited to 2 nodes"), err);
    assert.equal(stored(node), null);
  });
});

Deno.test("two databases with the same files are refused if they share a node", async () => {
  await withDaemon(async ({ node, cli }) => {
    answer(node, SOUND);
    done(await cli(ADD));
    const other = ADD.map((word) => word === "shop" ? "other" : word);
    const { err } = await cli(other);
    assert.ok(err.includes(CODES.folder) && err.includes('"ocf:shop" also uses'), err);
    assert.equal(stored(node, "other"), null);
    const apart = ["rundir=/run/other", "config=/etc/redis/other.conf"];
    done(await cli([...other, "--param", ...apart]));
    const same = ["ha", "set", "ocf:other", "--param", "config="];
    assert.ok((await cli(same)).err.includes(CODES.folder));
  });
});

Deno.test("pentad ha add refuses a database, because its instances would not replicate", async () => {
  await withDaemon(async ({ node, cli }) => {
    const { err } = await cli(["ha", "add", "ocf:shop", "--agent", "heartbeat:pgsqlms"]);
    assert.ok(err.includes(CODES.unreplicated), err);
    assert.equal(node.text("ha/resources.cfg"), "");
  });
});

Deno.test("an old instance becomes the writer only after the data loss is accepted", async () => {
  await withDaemon(async ({ node, cli }) => {
    answer(node, SOUND);
    assert.ok((await cli(["database", "remove", "shop"])).err.includes(CODES.none));
    done(await cli(ADD));
    const moved = await cli(["ha", "switchover", "ocf:shop", "nodeB"]);
    assert.ok(
      moved.err.includes(CODES.move) && moved.err.includes("is missing transactions"),
      moved.err,
    );
    const use = ["database", "use", "shop", "--on", "nodeB"];
    assert.ok((await cli(use)).err.includes(CODES.loss));
    done(await cli([...use, "--accept-loss"]));
    assert.deepEqual(stored(node)?.current, { nodeB: DURABLE });
    assert.deepEqual(stored(node)?.rejected, ["nodeA"]);
    done(await cli(["database", "overwrite", "shop", "--on", "nodeA"]));
    assert.deepEqual(stored(node)?.rejected, []);
  });
});

Deno.test("data that pentad has set aside, or is overwriting, is not given up or used lightly", async () => {
  await withDaemon(async ({ node, cli }) => {
    answer(node, SOUND);
    done(await cli(ADD));
    const database = stored(node);
    assert.ok(database);
    const overwrite = ["database", "overwrite", "shop", "--on", "nodeB"];
    put(node, { ...database, instances: { nodeB: {} } });
    done(await cli(overwrite));
    assert.deepEqual(stored(node)?.instances, { nodeB: {} });

    put(node, {
      ...database,
      rejected: ["nodeB"],
      instances: { nodeB: { refusal: "it is ahead" } },
    });
    assert.ok((await cli(overwrite)).err.includes(CODES.disputed));
    done(await cli([...overwrite, "--accept-loss"]));
    assert.deepEqual(stored(node)?.instances, { nodeB: { isDiscarded: true } });

    put(node, { ...database, instances: { nodeB: { isPartial: true } } });
    const { err } = await cli(["database", "use", "shop", "--on", "nodeB", "--accept-loss"]);
    assert.match(err, /half overwritten/);
  });
});

Deno.test("no message recommends a copy that was refused", async () => {
  await withDaemon(async ({ node, cli }) => {
    answer(node, SOUND);
    done(await cli(ADD));
    const database = stored(node);
    assert.ok(database);
    const refusal = "the data on nodeA lacks transactions that nodeB has";
    put(node, { ...database, instances: { nodeA: { refusal } } });
    const use = async (on: string) => (await cli(["database", "use", "shop", "--on", on])).err;
    assert.ok((await use("nodeA")).includes(refusal));
    assert.doesNotMatch(await use("nodeB"), /nodeA has it/);
    const { err } = done(await cli(["database", "remove", "shop"]));
    assert.ok(err.includes(refusal) && !err.includes("up-to-date"), err);
  });
});

Deno.test("removing a database keeps a rule and an address that only have its name", async () => {
  await withDaemon(async ({ node, cli }) => {
    answer(node, SOUND);
    done(await cli(ADD));
    done(await cli(["ha", "add", "ip:shop", "--address", "10.0.0.9/24"]));
    done(await cli(["ha", "rules", "set", "database-shop", "--resources", "ip:shop"]));
    done(await cli(["database", "remove", "shop"]));
    assert.match(node.text("ha/resources.cfg"), /^ip: shop$/m);
    assert.match(node.text("ha/rules.cfg"), /^node-affinity: database-shop$/m);
  });
});

Deno.test("a database is removed only once it has stopped, and its data is kept", async () => {
  await withDaemon(async ({ node, cli }) => {
    answer(node, SOUND);
    done(await cli(ADD));
    const [any] = node.document.resources;
    assert.ok(any);
    const writer = { ...any, id: "ocf:shop", state: "started" };
    node.document = { ...node.document, resources: [writer] };
    const { err } = await cli(["database", "remove", "shop"]);
    assert.ok(err.includes(CODES.used) && err.includes("pentad ha stop ocf:shop"), err);
    assert.notEqual(stored(node), null);
  });
});

Deno.test("a waiver covers the finding that it names, until it is revoked", async () => {
  await withDaemon(async ({ node, cli }) => {
    answer(node, SOUND);
    done(await cli(ADD));
    const requirements = ["table:a", "table:ab"]
      .map((key) => ({ kind: "unreplicated", key, what: "lost", remedy: "mend" }));
    done(await cli(["config", "mkdir", "ha/requirements"]));
    node.put("ha/requirements/ocf-shop", JSON.stringify({ version: 1, requirements }));
    const listStates = async () => done(await cli(["database", "list"])).out.match(/mend|waived/g);
    const { err } = await cli(["database", "waive", "shop", "tabel:a"]);
    assert.ok(err.includes("ha.cannot-waive") && err.includes("table:ab"), err);
    done(await cli(["database", "waive", "ocf:shop", "table:a"]));
    assert.deepEqual(await listStates(), ["waived", "mend"]);
    done(await cli(["database", "waive", "shop", "table:a", "--revoke"]));
    assert.deepEqual(await listStates(), ["mend", "mend"]);
    done(await cli(["database", "remove", "shop"]));
    assert.equal(node.read("ha/requirements/ocf-shop"), null);
  });
});

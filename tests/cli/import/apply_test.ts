/** `pentad import --apply`: all or nothing, into a cluster whose HA stays disarmed. */
import assert from "node:assert/strict";
import { createApp } from "../../../mod/api/app.ts";
import { isOperationPath } from "../../../mod/base/tree_paths.ts";
import { FakeNode } from "../../api/fakes/fake_node.ts";
import { withManager } from "../../operations/interrupted/manager.ts";
import { done, json, withDaemon, type World } from "../world.ts";

const FILES = {
  "ha/resources.cfg": "vm: 100\n\tgroup db\n\tstate started\n\nvm: 101\n",
  "ha/groups.cfg": "group: db\n\tnodes nodeA:2,nodeB:1\n\trestricted 1\n",
  "datacenter.cfg": "ha: shutdown_policy=migrate\n",
  "nodes/nodeA/qemu-server/100.conf": "memory: 1024\n",
  "nodes/nodeB/qemu-server/101.conf": "memory: 512\n",
};

/** Imports `/etc/pve` with these files into a cluster whose manager responds immediately. */
async function withImport(
  files: Readonly<Record<string, string>>,
  body: (world: World, run: (...more: string[]) => ReturnType<World["cli"]>) => Promise<void>,
): Promise<void> {
  await withDaemon(async (world) => {
    const { node, directory, cli } = world;
    for (const [path, text] of Object.entries(files)) {
      const file = `${directory}/pve/${path}`;
      Deno.mkdirSync(file.slice(0, file.lastIndexOf("/")), { recursive: true });
      Deno.writeTextFileSync(file, text);
    }
    withManager(node);
    await body(world, (...more) => cli(["import", `${directory}/pve`, "--apply", ...more]));
  });
}

Deno.test("import --apply writes everything in one transaction, and HA stays disarmed", async () => {
  await withImport(FILES, async ({ node }, run) => {
    const { err } = done(await run());
    assert.match(err, /committed txn_id=0x/);
    assert.match(err, /HA is disarmed, and nothing was started/);
    assert.equal(node.document.ha.mode, "disarmed");
    assert.equal(
      node.text("ha/resources.cfg"),
      "vm: 100\n\tstate started\n\nvm: 101\n",
    );
    assert.equal(
      node.text("ha/rules.cfg"),
      "node-affinity: ha-group-db\n\tresources vm:100\n\tnodes nodeA:2,nodeB:1\n\tstrict 1\n",
    );
    assert.equal(node.text("nodes/nodeB/qemu-server/101.conf"), "memory: 512\n");
    assert.equal(node.text("datacenter.cfg"), "ha: shutdown_policy=migrate\n");
    const [own, ...others] = node.asks.filter(({ reason }) => reason === "import");
    assert.ok(others.length === 0 && own?.expect.some(({ path }) => path === "ha/disarmed"));
    assert.ok(!own?.operations.some(({ path }) => isOperationPath(path)), "config undo accepts it");
    const again = await run();
    assert.ok(again.err.includes("import.exists"), again.err);
    assert.match(again.err, /vm:100, vm:101, rule ha-group-db, .*datacenter.cfg/);
  });
});

Deno.test("import --apply keeps the existing configuration, and has machine-readable output", async () => {
  await withImport(FILES, async ({ node }, run) => {
    node.put("ha/resources.cfg", "# ours\nexec: web\n\tcommand /bin/web\n");
    const answer = json(await run("--json"));
    assert.match(String(answer.txn_id), /^0x/);
    assert.match(
      node.text("ha/resources.cfg"),
      /^# ours\nexec: web\n\tcommand \/bin\/web\n\nvm: 100\n/,
    );
  });
});

Deno.test("import --apply changes nothing, not even the HA mode, if any part does not fit the cluster", async () => {
  const stranger = { ...FILES, "nodes/pve9/qemu-server/102.conf": "memory: 1\n" };
  await withImport(stranger, async ({ node }, run) => {
    const { code, err } = await run();
    assert.equal(code, 1);
    assert.ok(err.includes("import.unfit"), err);
    assert.match(err, /there is no node "pve9"; the nodes are: nodeA, nodeB/);
    assert.deepEqual([node.asks.length, node.document.ha.mode], [0, "armed"]);
  });
});

Deno.test("import --apply rearms HA if another client was faster", async () => {
  await withImport(FILES, async ({ node }, run) => {
    node.meddle = () => {
      const isImport = node.asks.at(-1)?.reason === "import";
      if (isImport) node.put("datacenter.cfg", "ha: shutdown_policy=freeze\n");
    };
    const { err } = await run();
    assert.ok(err.includes("config."), err);
    assert.equal(node.document.ha.mode, "armed");
    assert.equal(node.tree.has("ha/resources.cfg"), false);
  });
});

Deno.test("POST /v1/import is refused while HA is armed, except for a dry run", async () => {
  const app = createApp(new FakeNode());
  const ask = (more: object) =>
    app.request("/v1/import", {
      method: "POST",
      body: JSON.stringify({
        resources: [{ id: "vm:100", properties: {} }],
        rules: [],
        files: [],
        ...more,
      }),
    });
  assert.equal((await ask({ dry_run: true })).status, 200);
  const refused = await ask({});
  assert.equal(refused.status, 409);
  assert.equal((await refused.json()).code, "import.armed");
});

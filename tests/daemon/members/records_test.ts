/** Real daemons: undo, writes, changes of the members and a restore make no old copy current. */
import assert from "node:assert/strict";
import {
  parseDatabase,
  type ReplicatedDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import { decodeText } from "../../../mod/base/codec/bytes.ts";
import { APPEND_BYTES_MAX } from "../../../mod/config/wire/messages.ts";
import { infoAt } from "../../../mod/host/linux/fs/files.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { DATABASE, DISK, printed } from "../../operations/samples.ts";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";

const PATH = "ha/databases/shop";
const ACCEPTED = ["--reason", "data loss accepted"];

/** The record of a database without a resource, so that no node changes it on its own. */
function recordText(...current: readonly string[]): string {
  const database: ReplicatedDatabase = {
    ...DATABASE,
    writer: null,
    current: Object.fromEntries(current.map((node) => [node, "durable"])),
    checks: { nodeA: "", nodeB: "", nodeC: "" },
  };
  return decodeText(printed(PATH, database)) ?? "";
}

async function stored(node: LocalNode) {
  const answer = await node.api("GET", `/v1/config/${PATH}?read=quorum`);
  const database = parseDatabase(new Uint8Array(await answer.arrayBuffer()));
  const version = answer.headers.get("ETag")?.replaceAll('"', "") ?? "";
  return { current: Object.keys(database?.current ?? {}), version };
}

async function refused(node: LocalNode, words: readonly string[], why: RegExp): Promise<void> {
  const { code, stderr } = await node.cli(...words);
  assert.notEqual(code, 0, words.join(" "));
  assert.match(stderr, why);
}

Deno.test("only an accepted loss makes an old copy current", async (test) => {
  const names = ["nodeA", "nodeB", "nodeC"];
  const cluster = new LocalCluster({ names, disk: false, watchdog: "none", direct: true });
  const [a, b, c] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  const backup = `${cluster.folder}/backup.db`;
  const set = ["config", "set", PATH];
  try {
    await cluster.form("standard");
    for (const folder of ["ha", "ha/databases"]) {
      const headers = { "If-None-Match": "*" };
      await c.api("PUT", `/v1/config/${folder}?type=directory`, { headers });
    }
    await c.run(...set, recordText("nodeB", "nodeC"), ...ACCEPTED);
    await c.run(...set, recordText("nodeC"));

    await test.step("undo and writes are refused", async () => {
      const { version } = await stored(c);
      await refused(c, ["config", "undo", version], /database use shop[^]*config\.cannot-undo/);
      await refused(c, [...set, recordText("nodeB", "nodeC")], /storage\.would-lose/);
      await refused(c, [...set, "{}", ...ACCEPTED], /config\.bad-record/);
      assert.deepEqual(await stored(c), { current: ["nodeC"], version });
    });

    await test.step("a record stays while its resource is defined", async () => {
      // Its copies are on no member, so that no node sets one up.
      const devices = { far: "/dev/sdb", away: "/dev/sdb" };
      const path = "ha/disks/data";
      const text = decodeText(printed(path, { ...DISK, devices, current: ["far"] })) ?? "";
      await c.api("PUT", "/v1/config/ha/disks?type=directory", {
        headers: { "If-None-Match": "*" },
      });
      await c.run("config", "set", path, text);
      await c.run("config", "set", "ha/resources.cfg", "disk: data\n\tstate stopped\n");
      await refused(c, ["config", "rm", path], /disk remove data[^]*storage\.disk-used/);
      await c.run("ha", "remove", "disk:data");
      await c.run("config", "rm", path);
    });

    await test.step("the only current copy keeps its node and its name", async () => {
      const only = /only "nodeC" has every transaction[^]*config\.member-in-use/;
      await refused(c, ["leave"], only);
      await refused(c, ["config", "member", "remove", "nodeC"], only);
      await refused(c, ["node", "rename", "nodeC", "nodeX"], /database shop has a copy/);
    });

    await test.step("a member that is alive is not replaced", async () => {
      const body = { body: "{}", headers: { "Content-Type": "application/json" } };
      const answer = await a.api("POST", "/v1/config-members/nodeB/replace", body);
      assert.equal((await answer.json()).code, "config.irreplaceable");
    });

    await test.step("a member that is removed is no longer current", async () => {
      await c.run(...set, recordText(...names), ...ACCEPTED);
      await a.run("config", "member", "remove", "nodeC");
      assert.deepEqual((await stored(a)).current, ["nodeA", "nodeB"]);
    });

    await test.step("nor is one that is removed by force", async () => {
      await b.powerCut();
      await a.until("it has no majority", ({ quorate, config }) => !quorate && !config.writable);
      await a.run("config", "force-single", "--accept-risk=data-loss");
      await a.until("it writes", ({ config }) => config.writable);
      assert.deepEqual((await stored(a)).current, ["nodeA"]);
    });

    await test.step("after a restore, an administrator chooses the copy", async () => {
      await a.run("config", "backup", backup);
      await a.powerCut();
      Deno.renameSync(`${a.folder}/state`, `${a.folder}/state.aside`);
      await a.start();
      const { stderr } = await a.cli("config", "restore", backup, "--yes");
      assert.match(stderr, /contents of the database shop: .* use shop --on nodeA --accept-loss/);
      await a.until("it writes", ({ config }) => config.writable);
      await until("it has started", 60, async () => {
        return !(await a.cli("status")).stdout.includes("node.starting");
      });
      const { code, stdout } = await a.cli("status");
      assert.match(stdout, /database shop: no copy is known to be current/);
      assert.equal(code, 3);
      await a.run("database", "use", "shop", "--on", "nodeA", "--accept-loss");
      assert.deepEqual((await stored(a)).current, ["nodeA"]);
      assert.equal((await a.status())?.record_faults, undefined);
    });
  } finally {
    await cluster.close();
  }
});

Deno.test("a new member keeps the copies whose records it receives before its own name", async () => {
  const names = ["nodeA", "nodeB", "nodeC"];
  const cluster = new LocalCluster({ names, disk: false, watchdog: "none", direct: true });
  const [a, c] = [cluster.node(0), cluster.node(2)];
  const headers = { "If-None-Match": "*" };
  try {
    await cluster.form("standard");
    await c.run("leave");
    for (const folder of ["ha", "ha/databases"]) {
      await a.api("PUT", `/v1/config/${folder}?type=directory`, { headers });
    }
    await a.run("config", "set", PATH, recordText("nodeA"), ...ACCEPTED);
    // The record and the admission then reach the new member in different messages.
    const body = "x".repeat(APPEND_BYTES_MAX);
    assert.equal((await a.api("PUT", "/v1/config/large", { headers, body })).status, 201);
    await c.run("join", "--ticket", await a.run("join", "ticket", "new"));
    await c.until(
      "it votes",
      ({ nodes }) => nodes.some(({ self, role }) => self && role === "voter"),
    );
    assert.ok(infoAt(`${c.folder}/run/databases`) !== null, "it looks after its instance");
  } finally {
    await cluster.close();
  }
});

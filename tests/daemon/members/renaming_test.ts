/** A member changes its name and its addresses while the other nodes keep running. */
import assert from "node:assert/strict";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";

function together(nodes: readonly LocalNode[], names: readonly string[]) {
  return Promise.all(
    nodes.map((node) =>
      node.until(
        "all are online",
        (status) =>
          status.quorate && status.nodes.every(({ state }) => state === "online") &&
          status.nodes.map(({ name }) => name).sort().join() === [...names].sort().join(),
      )
    ),
  );
}

Deno.test("a member is renamed only if nothing refers to it, and changes its addresses via its settings", async () => {
  const names = ["nodeA", "nodeB", "nodeC"];
  const cluster = new LocalCluster({ names, disk: false, watchdog: "none", direct: true });
  const [a, b, c] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  try {
    await cluster.form();
    const refused = async (words: readonly string[], why: RegExp) => {
      const { code, stderr } = await a.cli("node", "rename", ...words);
      assert.equal(code, 7, stderr);
      assert.match(stderr, why);
      assert.match(stderr, /config\.rename-refused/);
    };
    await refused(["nodeC", "nodeB"], /a node named "nodeB" already exists/);
    for (const folder of ["nodes", "nodes/nodeC", "nodes/nodeC/qemu-server"]) {
      await a.api("PUT", `/v1/config/${folder}?type=directory`, {
        headers: { "If-None-Match": "*" },
      });
    }
    const guest = "/v1/config/nodes/nodeC/qemu-server/100.conf";
    const headers = { "If-None-Match": "*" };
    assert.equal((await a.api("PUT", guest, { body: "name: g\n", headers })).status, 201);
    await refused(["nodeC", "nodeX"], /"nodes\/nodeC" contains 1 file .*100\.conf/);
    const etag = (await a.api("GET", guest)).headers.get("ETag") ?? "";
    assert.ok((await a.api("DELETE", guest, { headers: { "If-Match": etag } })).ok);
    await a.run("ha", "add", "exec:web", "--command", "sleep 1000");
    const affinity = ["--resources", "exec:web", "--nodes", "nodeC", "--strict", "1"];
    await a.run("ha", "rules", "add", "node-affinity", "r1", ...affinity);
    await a.until(
      "it runs there",
      ({ resources }) =>
        resources.some(({ node, state }) => node === "nodeC" && state === "started"),
    );
    await refused(["nodeC", "nodeX"], /"nodeC" still has exec:web/);
    await a.run("ha", "remove", "exec:web");
    await a.until("nothing runs", ({ resources }) => resources.length === 0);
    await refused(["nodeC", "nodeX"], /"ha\/rules\.cfg" contains the name "nodeC"/);
    await a.run("ha", "rules", "remove", "r1");
    await a.run("node", "rename", "nodeC", "nodeX");
    await together([a, b, c], ["nodeA", "nodeB", "nodeX"]);
    assert.equal((await a.api("GET", "/v1/config/nodes/nodeC")).status, 404, "its folder is gone");

    // The administrator changes its addresses in its settings.
    const settings = JSON.parse(Deno.readTextFileSync(c.settings));
    const moved = (text: string) => text.replace(/\.(\d+):/, (_, last) => `.${Number(last) + 90}:`);
    const next = {
      ...settings,
      name: "nodeX",
      links: settings.links.map(moved),
      peer: moved(settings.peer),
      bind: { links: settings.bind.links.map(moved), peer: moved(settings.bind.peer) },
    };
    const same = await c.cli("node", "readdress");
    assert.match(same.stderr, /already/);
    await c.crash();
    Deno.writeTextFileSync(c.settings, JSON.stringify(next));
    await c.start();
    const found = await c.cli("check", "--json", "--settings", c.settings);
    assert.match(found.stdout, /"check":"known-address","level":"fail"/);
    // It is cut off at the new addresses, so another member must announce them.
    assert.equal((await c.cli("node", "readdress")).code, 4);
    const where = ["--link", ...next.links, "--peer", next.peer];
    await a.until(
      "it is not heard",
      ({ nodes }) => nodes.some(({ name, state }) => name === "nodeX" && state !== "online"),
    );
    const told = JSON.parse(await a.run("node", "readdress", "nodeX", ...where, "--json"));
    assert.deepEqual(told.after, { links: next.links, peer: next.peer });
    await together([a, b, c], ["nodeA", "nodeB", "nodeX"]);
    const describe = await (await b.api("GET", "/v1/join/describe")).json();
    const known = describe.nodes.find(({ name }: { name: string }) => name === "nodeX");
    assert.deepEqual([known.links, known.peer], [next.links, next.peer]);

    // Two members cannot share an address, and a wrong command must not cut off a member that is
    // online.
    const { peer: theirs } = JSON.parse(Deno.readTextFileSync(b.settings));
    const far = ["--link", "127.0.0.1:1", "--peer"];
    for (
      const [peer, why] of [
        [theirs, /"nodeB" already uses one of these addresses/],
        ["127.0.0.1:2", /"nodeX" is online at its old addresses/],
      ] as const
    ) {
      const { code, stderr } = await a.cli("node", "readdress", "nodeX", ...far, peer);
      assert.equal(code, 7, stderr);
      assert.match(stderr, why);
    }
  } finally {
    await cluster.close();
  }
});

/** Gives a stopped node other addresses in its settings; returns the words that announce them. */
function moveHost(node: LocalNode): readonly string[] {
  const text = Deno.readTextFileSync(node.settings)
    .replace(/\.(\d+):(?=\d+")/g, (_, last) => `.${Number(last) + 90}:`);
  Deno.writeTextFileSync(node.settings, text);
  const { name, links, peer } = JSON.parse(text);
  return ["node", "readdress", name, "--link", ...links, "--peer", peer];
}

Deno.test("a cluster that boots with new addresses is told them without a quorum", async () => {
  const names = ["nodeA", "nodeB", "nodeC"];
  const cluster = new LocalCluster({ names, disk: false, watchdog: "none", direct: true });
  const nodes = names.map((_, at) => cluster.node(at));
  const [a, b, c] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  const tell = async (node: LocalNode, words: readonly string[] = []) =>
    JSON.parse(await node.run(...words, "--json")).pending;
  try {
    await cluster.form();
    await Promise.all(nodes.map((node) => node.crash()));
    const [toA = [], toB = [], toC = []] = nodes.map(moveHost);
    await Promise.all([a.start(), b.start()]);
    await a.until("it has given up looking", ({ starting_ms = null }) => starting_ms === null);
    const { stdout } = await a.cli("status");
    assert.ok(stdout.replace(/\s+/g, " ").includes(`pentad ${toA.join(" ")}`), stdout);
    assert.doesNotMatch(stdout, /force-single/);

    const mistake = [
      "node",
      "readdress",
      "nodeC",
      "--link",
      "127.0.0.1:1",
      "--peer",
      "127.0.0.1:2",
    ];
    for (const words of [toA, toB, mistake]) assert.equal(await tell(a, words), true);
    await a.crash();
    await a.start();
    assert.equal(await tell(b, toA), true);
    const { new_addresses: left = [] } = await a.until(
      "two addresses are committed",
      ({ quorate, new_addresses = [] }) => quorate && new_addresses.length <= 1,
    );
    assert.deepEqual(left.map(({ node }) => node), ["nodeC"], "nobody was heard at the mistake");

    await c.start();
    for (const words of [toA, toB]) await tell(c, words);
    assert.equal(await tell(a, toC), undefined, "with a quorum, it is committed at once");
    await together(nodes, names);
    for (const node of nodes) {
      await node.until("nothing is pending", ({ new_addresses }) => new_addresses === undefined);
    }
  } finally {
    await cluster.close();
  }
});

Deno.test("the node of a pair that has the witness's vote is told where its peer has moved", async () => {
  const names = ["nodeA", "nodeB"];
  const cluster = new LocalCluster({ names, disk: true, watchdog: "none", direct: true });
  const [a, b] = [cluster.node(0), cluster.node(1)];
  try {
    await cluster.form();
    await b.crash();
    const words = moveHost(b);
    await a.until(
      "it goes on alone",
      ({ config, nodes }) => config.writable && nodes.some(({ state }) => state === "down"),
    );

    assert.equal(JSON.parse(await a.run(...words, "--json")).pending, true);

    await b.start();
    await together([a, b], names);
    for (const node of [a, b]) {
      await node.until("nothing is pending", ({ new_addresses }) => new_addresses === undefined);
    }
  } finally {
    await cluster.close();
  }
});

/** The operations on disks through the API: what they refuse, and what a repeated request does. */
import assert from "node:assert/strict";
import { Attempt } from "../../../mod/api/operations/attempt.ts";
import { GROWTH_FAULT } from "../../../mod/base/cluster/replicated_disk.ts";
import { isOperationPath } from "../../../mod/base/tree_paths.ts";
import { beginDisk } from "../../../mod/operations/disks/add.ts";
import { allDisks } from "../../../mod/operations/disks/stored.ts";
import { openOperations } from "../../../mod/operations/journal.ts";
import { type Daemon, Pair, setNode } from "../interrupted/pair.ts";
import {
  diskOn,
  FOUND,
  GIB,
  growing,
  putDisk,
  RESOURCE,
  RULE,
  settingUp,
  showDisk,
  showResource,
  withAddresses,
  withDisk,
} from "./world.ts";
import { draftOf } from "../../../mod/api/operations/attempt.ts";
import { chooseIdentity } from "../../../mod/operations/volumes/identity.ts";

const DISKS = "/v1/disks";
const DATA = `${DISKS}/data`;
const NEW = { name: "data", size: "1G" };
const SCHEDULED = { name: "data", from: "/srv/data", every_s: 900 };

/** POSTs `body`, or DELETEs without one. Returns the operation, or the problem. */
async function ask(daemon: Daemon, path: string, body?: unknown) {
  return await (await daemon.request(body === undefined ? "DELETE" : "POST", path, body)).json();
}

async function get({ nodeA }: Pair, path: string) {
  return await (await nodeA.request("GET", path)).json();
}

/** Returns the operation once it has ended. */
async function run(pair: Pair, path: string, body?: unknown) {
  const begun = await ask(pair.nodeA, path, body);
  assert.equal(begun.code, undefined, begun.why);
  await pair.until(() => openOperations(pair.node).length === 0);
  return begun.id === null ? begun : await get(pair, `/v1/operations/${begun.id}`);
}

/** Returns the code of the refusal, which must not have changed anything. */
async function refusal(pair: Pair, path: string, body?: unknown): Promise<string> {
  const before = pair.node.index;
  const { code } = await ask(pair.nodeA, path, body);
  assert.equal(pair.node.index, before, `${code}: nothing is committed`);
  return code;
}

function filesOf({ node }: Pair): readonly string[] {
  const files = [...node.tree].filter(([path, { kind }]) =>
    kind === "file" && !isOperationPath(path)
  );
  return files.map(([path]) => `${path}: ${node.text(path)}`);
}

Deno.test("many disks that are added at once never take the same port, minor or name", async () => {
  using pair = new Pair();
  pair.react = settingUp();
  const names = Array.from({ length: 12 }, (_, at) => `disk${at}`);
  // Each name is asked for on both nodes, with sizes that differ, so that neither is a repeat.
  const answers = await Promise.all(names.flatMap((name) => [
    ask(pair.nodeA, DISKS, { name, size: "1G" }),
    ask(pair.nodeB, DISKS, { name, size: "2G" }),
  ]));
  await pair.until(() => openOperations(pair.node).length === 0);
  const accepted = answers.filter(({ code }) => code === undefined);
  assert.deepEqual(accepted.map(({ subject }) => subject), names);
  assert.deepEqual(new Set(answers.flatMap(({ code }) => code ?? [])), new Set(["operation.busy"]));
  const disks = names.map((name) => diskOn(pair.node, name));
  assert.equal(new Set(disks.map((disk) => disk?.port)).size, names.length);
  assert.equal(new Set(disks.map((disk) => disk?.minor)).size, names.length);
  assert.equal(pair.node.text("ha/resources.cfg").match(/state started/g)?.length, names.length);
});

Deno.test("disks that are begun in one draft get different ports and minors", async () => {
  using pair = new Pair();
  const circumstances = { waitedMs: 0, isOverdue: false, isRepeat: false, isDryRun: false };
  const attempt = await Attempt.start(pair.node, circumstances);
  const { cluster } = attempt;
  for (const name of ["one", "two"]) {
    await attempt.take(beginDisk({ ...NEW, name }, cluster), false);
  }
  const numbers = allDisks(cluster.files).map(({ minor, port }) => [minor, port]);
  assert.deepEqual(numbers, [[200, 5420], [201, 5421]]);
});

Deno.test("a name is taken by a disk of either kind, also for disk adopt", async () => {
  for (const first of [NEW, SCHEDULED]) {
    using pair = new Pair();
    const { id } = await ask(pair.nodeA, DISKS, { ...first, resource: false });
    await pair.nodeA.request("DELETE", `/v1/operations/${id}?force=true`);
    assert.equal(await refusal(pair, DISKS, NEW), "storage.disk-exists");
    assert.equal(await refusal(pair, DISKS, SCHEDULED), "storage.disk-exists");
    assert.equal(await refusal(pair, `${DATA}/adopt`, FOUND), "storage.disk-exists");
    assert.equal((await run(pair, DISKS, { ...first, if_missing: true })).changed, false);
  }
});

Deno.test("disk add and disk remove leave a rule or a resource that is not theirs", async () => {
  using pair = new Pair();
  const { node } = pair;
  node.put("ha/resources.cfg", `exec: web\n\tcommand sleep 1\n\n${RESOURCE}`);
  node.put("ha/rules.cfg", RULE.replace("disk:data", "exec:web"));
  const before = filesOf(pair);
  assert.equal(await refusal(pair, DISKS, NEW), "ha.exists");
  pair.react = settingUp({ faults: { nodeB: "it is not empty" } });
  assert.equal((await run(pair, DISKS, { ...NEW, resource: false })).status, "undone");
  assert.deepEqual(filesOf(pair), before);

  node.put("ha/resources.cfg", "exec: web\n\tcommand sleep 1\n");
  assert.equal(await refusal(pair, DISKS, NEW), "ha.rule-exists");
  putDisk(node);
  await run(pair, DATA);
  assert.equal(diskOn(node), null);
  assert.match(node.text("ha/rules.cfg"), /disk-data/);
});

Deno.test("a cancelled disk add keeps a disk that has become usable", async () => {
  using pair = new Pair();
  const { id } = await ask(pair.nodeA, DISKS, { ...NEW, resource: false });
  pair.kill("nodeA");
  await pair.nodeB.request("DELETE", `/v1/operations/${id}`);
  putDisk(pair.node, { isNew: false });
  await pair.until(() => openOperations(pair.node).length === 0);
  assert.equal((await get(pair, `/v1/operations/${id}`)).status, "done");
  assert.notEqual(diskOn(pair.node), null);
});

Deno.test("the definition of a disk creates the same disk in another cluster", async () => {
  const tuning = { "c-max-rate": "50M" };
  const cases = [
    { name: "data", nodes: ["nodeA", "nodeB"], from: "/dev/sdb", resource: false },
    { name: "data", places: { nodeA: "vg0", nodeB: "/srv/" }, size: "1536M", tuning },
    { ...NEW, nodes: ["nodeA", "nodeB"], from: "vg0", addresses: { nodeA: "10.1.0.1" } },
    { ...SCHEDULED, nodes: ["nodeB", "nodeA"], max_loss_s: 3600 },
  ];
  for (const definition of cases) {
    using pair = new Pair();
    await ask(pair.nodeA, DISKS, definition);
    assert.deepEqual((await get(pair, DATA)).definition, definition);
  }
  using pair = new Pair();
  withDisk(pair.node);
  pair.node.put("ha/disks/broken", "{");
  const { disks: [disk], unreadable } = await get(pair, DISKS);
  assert.deepEqual(disk.definition.places, { nodeA: "vg0", nodeB: "/srv/" }, "not the volumes");
  assert.deepEqual([disk.writer, disk.device, unreadable], ["nodeA", "/dev/drbd200", ["broken"]]);
  assert.equal((await get(pair, `${DISKS}/none`)).code, "storage.no-disk");
});

Deno.test("a disk replicates over the given network, or the migration network", async () => {
  using pair = new Pair();
  const { node } = pair;
  withAddresses(node);
  assert.equal(await refusal(pair, DISKS, { ...NEW, network: "10.2.0.0/24" }), "cli.usage");
  await ask(pair.nodeA, DISKS, { ...NEW, network: "10.1.0.0/24" });
  assert.deepEqual(diskOn(node)?.addresses, { nodeA: "10.1.0.1", nodeB: "10.1.0.2" });
  node.put("datacenter.cfg", "migration: network=10.1.0.0/24\n");
  await ask(pair.nodeA, DISKS, { ...NEW, name: "more" });
  assert.deepEqual(diskOn(node, "more")?.addresses, diskOn(node)?.addresses);
});

Deno.test("a disk is not removed while it has a resource or a writer", async () => {
  using pair = new Pair();
  const { node } = pair;
  withDisk(node);
  showDisk(node, { writer: null });
  node.put("ha/resources.cfg", RESOURCE.replace("started", "stopped"));
  assert.equal(await refusal(pair, DATA), "storage.disk-used");
  node.put("ha/resources.cfg", "# none\n");
  showDisk(node);
  assert.equal(await refusal(pair, DATA), "storage.disk-used");
  showDisk(node, { writer: null });
  assert.equal((await run(pair, DATA)).result.kept.nodeB, "/srv/data.img");
  assert.doesNotMatch(node.text("ha/rules.cfg"), /disk-data/);
});

Deno.test("the copy of a node that is or may be the writer does not move", async () => {
  using pair = new Pair();
  withDisk(pair.node);
  const move = { from: "nodeA", to: "nodeC" };
  assert.equal(await refusal(pair, `${DATA}/move`, move), "storage.disk-used");
  showDisk(pair.node, { size_bytes: null, writer: null });
  assert.equal(await refusal(pair, `${DATA}/move`, move), "cli.usage");
});

Deno.test("a move changes the record and the rule at once, and only once", async () => {
  using pair = new Pair();
  const { node } = pair;
  withDisk(node);
  const move = { from: "nodeB", to: "nodeC", place: "/srv" };
  await run(pair, `${DATA}/move`, move);
  assert.equal(node.asks.length, 1);
  assert.deepEqual(diskOn(node)?.nodes, ["nodeA", "nodeC"]);
  assert.match(node.text("ha/rules.cfg"), /nodes nodeA:2,nodeC\n/);
  putDisk(node, { devices: { nodeA: "/dev/sdb", nodeC: "/srv/data.img" } });
  assert.equal((await run(pair, `${DATA}/move`, move)).changed, false);
  assert.equal(await refusal(pair, `${DATA}/move`, { ...move, place: "vg0" }), "cli.usage");

  node.put("ha/resources.cfg", "# none\n");
  await run(pair, `${DATA}/move`, { from: "nodeC", to: "nodeB" });
  assert.doesNotMatch(node.text("ha/rules.cfg"), /disk-data/, "it had outlived its resource");
});

Deno.test("a repeated replace starts over only if the new copy is not being filled", async () => {
  using pair = new Pair();
  const { node } = pair;
  const replace = async () => (await run(pair, `${DATA}/replace`, { node: "nodeB" })).changed;
  withDisk(node);
  putDisk(node, { current: ["nodeA"], flaws: { nodeB: "incomplete" } });
  showDisk(node, { work: { doing: "copying", percent: 5, left_ms: null } });
  assert.equal(await replace(), true, "an ordinary resynchronization copies only some blocks");
  putDisk(node, { overwritten: [] });
  assert.equal(await replace(), false);
  putDisk(node, { faults: { nodeB: "the device is missing" } });
  assert.equal(await replace(), true);
  putDisk(node, { overwritten: [] });
  showDisk(node);
  assert.equal(await replace(), true, "the copying has stalled");
});

Deno.test("an old copy is used only with an accepted loss, and its resource is retried", async () => {
  using pair = new Pair();
  const { node } = pair;
  withDisk(node);
  putDisk(node, { current: ["nodeA"] });
  showResource(node, "error");
  assert.equal(await refusal(pair, `${DATA}/use`, { node: "nodeB" }), "storage.would-lose");
  assert.equal(await refusal(pair, `${DATA}/verify`, {}), "storage.copy-unready");
  await run(pair, `${DATA}/use`, { node: "nodeB", accept_loss: true });
  assert.equal(node.asks.length, 1);
  assert.match(node.asks[0]?.reason ?? "", /data loss accepted/);
  assert.equal(node.text("ha/crm_commands"), "retry disk:data\n");
});

Deno.test("a grow that is repeated while it runs, or with the same size, adds nothing", async () => {
  using pair = new Pair();
  withDisk(pair.node);
  const first = await ask(pair.nodeA, `${DATA}/grow`, { size: "+1G" });
  assert.equal((await ask(pair.nodeB, `${DATA}/grow`, { size: "+1G" })).id, first.id);
  pair.react = growing;
  await pair.until(() => openOperations(pair.node).length === 0);
  assert.equal(diskOn(pair.node)?.size, 2 * GIB);
  showDisk(pair.node, { size_bytes: 2 * GIB + 4096 });
  assert.equal((await run(pair, `${DATA}/grow`, { size: "2G" })).changed, false);
  assert.equal(await refusal(pair, `${DATA}/grow`, { size: "1G" }), "cli.usage");
});

Deno.test("a grow is finished by the node that uses the disk, unless that is down", async () => {
  for (const writer of ["nodeB", null]) {
    for (const [state, expected] of [["online", "nodeB"], ["down", "nodeA"]] as const) {
      using pair = new Pair();
      withDisk(pair.node);
      showDisk(pair.node, { writer });
      if (writer === null) showResource(pair.node, "started");
      setNode(pair.node, "nodeB", { state });
      pair.react = (node) => {
        growing(node);
        showDisk(node, { size_bytes: diskOn(node)?.size ?? null, writer });
      };

      const { status, node } = await run(pair, `${DATA}/grow`, { size: "2G" });
      assert.deepEqual([status, node], ["done", expected]);
    }
  }
});

Deno.test("a grow that both nodes have accepted stands, even if DRBD is late", async () => {
  using pair = new Pair();
  const { node } = pair;
  withDisk(node);
  pair.onCommitted = () => putDisk(node, { size: 2 * GIB, growth: undefined });
  const { status, problem } = await run(pair, `${DATA}/grow`, { size: "+1G", timeout_s: 0 });
  assert.deepEqual([status, problem.code], ["failed", "node.timeout"]);
  assert.equal((await run(pair, `${DATA}/grow`, { size: "+1G" })).changed, false);
});

Deno.test("beside version 0.1.0, a size is stored at once, and withdrawn if there is no room", async () => {
  using pair = new Pair();
  const { node } = pair;
  withDisk(node);
  setNode(node, "nodeB", { version: "0.1.0+1da4955c", state: "down" });
  assert.equal(await refusal(pair, `${DATA}/grow`, { size: "2G" }), "storage.copy-unready");
  setNode(node, "nodeB", { state: "online" });
  const before = filesOf(pair);
  await ask(pair.nodeA, `${DATA}/grow`, { size: "2G" });
  assert.deepEqual([diskOn(node)?.size, diskOn(node)?.growth], [2 * GIB, undefined]);
  putDisk(node, { faults: { nodeA: `${GROWTH_FAULT}it is full` } });
  await pair.until(() => openOperations(node).length === 0);
  assert.deepEqual(filesOf(pair), before);
});

Deno.test("disk adopt refuses copies that may differ, and hosts or devices that do not fit", async () => {
  using pair = new Pair();
  const { node } = pair;
  const adopt = (change: object) => refusal(pair, `${DATA}/adopt`, { ...FOUND, ...change });
  const [own] = FOUND.hosts;
  withAddresses(node);
  assert.equal(await adopt({ up_to_date: false }), "storage.no-adoption");
  assert.equal(await adopt({ hosts: [own, own] }), "storage.no-adoption");
  putDisk(node, {}, "other");
  assert.equal(await adopt({ minor: 200 }), "storage.no-adoption");
  node.document = { ...node.document, ha: { ...node.document.ha, mode: "disarmed" } };
  assert.equal(await adopt({}), "storage.no-adoption");
});

Deno.test("an adoption leaves no mark, and one that failed can be repeated", async () => {
  using pair = new Pair();
  const { node } = pair;
  withAddresses(node);
  pair.react = () => showResource(node, "error");
  assert.match((await run(pair, `${DATA}/adopt`, FOUND)).problem.why, /disk:data is error/);
  assert.match(node.text("ha/resources.cfg"), /^disk: data\n\tstate ignored\n$/m);
  await ask(pair.nodeA, `${DATA}/adopt`, FOUND);
  assert.match(node.text("ha/resources.cfg"), /adopt drbdadm/);
  pair.react = () => showResource(node, "started");
  await pair.until(() => openOperations(node).length === 0);
  assert.ok(node.text("ha/resources.cfg").endsWith(RESOURCE), node.text("ha/resources.cfg"));
  assert.equal(await refusal(pair, `${DATA}/adopt`, FOUND), "storage.disk-exists");
});

Deno.test("a volume needs one of its nodes, and only Proxmox VE resizes or removes its disk", async () => {
  using pair = new Pair();
  pair.react = settingUp();
  const volume = { name: "vm-100-disk-0", storage: "pentad", size_bytes: 512, pool: "pve/data" };
  const disk = `${DISKS}/${volume.name}`;
  assert.equal((await run(pair, "/v1/volumes", volume)).status, "done");
  assert.equal((await ask(pair.nodeA, disk)).code, "storage.volume-busy");
  assert.equal((await ask(pair.nodeA, `${disk}/grow`, { size: "1G" })).code, "storage.volume-busy");
  setNode(pair.node, "nodeB", { state: "down" });
  await run(pair, "/v1/volumes", { ...volume, name: "vm-100-disk-1" });
  assert.deepEqual(diskOn(pair.node, "vm-100-disk-1")?.flaws, { nodeB: "incomplete" });
  const single = { ...volume, nodes: ["nodeA"] };
  assert.equal(await refusal(pair, "/v1/volumes", single), "storage.volume-unready");
});

Deno.test("a label passes to a new volume, but the disk of a renamed one never does", async () => {
  using pair = new Pair();
  pair.react = settingUp();
  const name = "vm-100-disk-0";
  const volume = { name, storage: "pentad", size_bytes: 512, pool: "pve/data" };
  const rename = `/v1/volumes/${name}/rename`;
  const target = { to: "vm-200-disk-0" };
  await run(pair, "/v1/volumes", volume);
  assert.equal(await refusal(pair, "/v1/volumes", volume), "storage.disk-exists");
  setNode(pair.node, "nodeB", { version: "0.3.0+a7993d6a" });
  assert.equal(await refusal(pair, rename, target), "storage.volume-unready");
  setNode(pair.node, "nodeB", { version: "0.4.0" });
  assert.deepEqual((await run(pair, rename, target)).result, { disk: name });

  const files = await draftOf(pair.node);
  for (const path of [`ha/disks/${name}`, `ha/volumes/${name}`]) files.remove(path);
  const { disk } = chooseIdentity(files, name);
  assert.notEqual(disk, name);
  assert.deepEqual((await run(pair, "/v1/volumes", volume)).result, { disk });
  assert.equal(await refusal(pair, rename, target), "storage.disk-exists");

  const rate = { max_rate: "50M" };
  assert.equal(await refusal(pair, `${DISKS}/${name}/tune`, rate), "storage.no-disk");
  await run(pair, `${DISKS}/pentad:${name}/tune`, rate);
  assert.deepEqual(diskOn(pair.node, name)?.tuning, {});
  assert.notDeepEqual(diskOn(pair.node, disk)?.tuning, {});
});

Deno.test("an accepted loss overrules a sole owner only after its death, or with its own release", async () => {
  using pair = new Pair();
  pair.react = settingUp();
  await run(pair, DISKS, NEW);
  const sole = { node: "nodeB", id: "1" };
  const disk = {
    ...diskOn(pair.node) ?? assert.fail(),
    current: ["nodeA", "nodeB"],
    flaws: {},
    sole,
  };
  const use = { node: "nodeA", accept_loss: true };
  const decide = (entry: object) =>
    pair.node.put(
      "ha/manager_status",
      JSON.stringify({ form: 1, nodes: { 2: entry }, services: {} }),
    );
  pair.react = () => {};

  putDisk(pair.node, { ...disk, current: ["nodeB"] });
  await run(pair, `${DATA}/use`, use);
  assert.deepEqual(
    diskOn(pair.node)?.sole,
    sole,
    "an owner that is online releases the disk itself",
  );

  putDisk(pair.node, disk);
  setNode(pair.node, "nodeB", { state: "down" });
  assert.equal(await refusal(pair, `${DATA}/use`, { node: "nodeA" }), "storage.would-lose");
  assert.equal(await refusal(pair, `${DATA}/replace`, { node: "nodeB" }), "storage.copy-unready");
  decide({ state: "fence" });
  assert.equal(await refusal(pair, `${DATA}/use`, use), "storage.sole-owner");
  const { why } = await ask(pair.nodeA, `${DATA}/use`, use);
  assert.match(
    why,
    /pentad node confirm-dead nodeB, and then pentad disk use data --on nodeA --accept-loss/,
  );

  decide({ state: "dead", proof: "confirmed" });
  await run(pair, `${DATA}/use`, use);
  const after = diskOn(pair.node);
  assert.deepEqual([after?.sole, after?.current, after?.rejected], [undefined, ["nodeA"], [
    "nodeB",
  ]]);
});

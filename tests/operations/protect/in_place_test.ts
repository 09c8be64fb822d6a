/** When a volume is protected where it lies, and what never happens to it, on hosts that are played. */
import assert from "node:assert/strict";
import { RESOURCES_FILE, RULES_FILE } from "../../../mod/ha/mod.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { diskOn, putDisk } from "../disks/world.ts";
import { Pair, setNode } from "../interrupted/pair.ts";
import { withProtectedVolume } from "../interrupted/protect.ts";
import { manage, OWN_VOLUME, REQUEST, withOwnVolume, worldOf } from "./world.ts";

const UNPROTECT = ["/v1/unprotect", { service: "nginx" }] as const;

/** Returns the ended operation, or the refusal, as JSON. */
async function post(pair: Pair, path: string, body: object, react = manage): Promise<string> {
  pair.react = react;
  const first = await (await pair.nodeA.request("POST", path, body)).json();
  await pair.until(() => openOperations(pair.node).length === 0);
  assert.deepEqual(worldOf(pair.node).wrongs, []);
  return JSON.stringify(typeof first.id === "string" ? readOperation(pair.node, first.id) : first);
}

function answer(key: string, output: string | object): (node: FakeNode) => void {
  const text = typeof output === "string" ? output : JSON.stringify(output);
  return (node) => Object.assign(worldOf(node).hosts.nodeA?.outputs ?? {}, { [key]: text });
}

function fillStandby(node: FakeNode): void {
  const report = { findings: [], states: [], firewall: null, roomBytes: 8 * 1024 ** 3 };
  node.callMember = () => Promise.resolve({ outcome: "done", text: JSON.stringify(report) });
}

const OBSTACLES: readonly [why: string, input: object, prepare?: (node: FakeNode) => void][] = [
  ["--size asks", { size: "1G" }],
  ["--place asks", { place: "vg0" }],
  ["nodeB runs an older", {}, (node) => setNode(node, "nodeB", { version: "0.3.0" })],
  ["nodeB has no room", {}, fillStandby],
  ["it is odd", {}, answer("inspect-volumes", { path: "/var/www", obstacle: "it is odd" })],
  ["it needs .* free", {}, answer("inspect-volumes", { ...OWN_VOLUME, freeBytes: 0 })],
  ["less reads", {}, answer("list-users", { path: "/var/www", name: "less", usage: "reads" })],
  ["the 2 GiB of the other", {}, answer("measure-trees", `{"bytes": ${2 * 1024 ** 3}}`)],
];

for (const [why, input, prepare] of OBSTACLES) {
  Deno.test(`a volume is copied, because ${why}`, async () => {
    using pair = new Pair();
    withOwnVolume(pair.node);
    prepare?.(pair.node);
    const said = await post(pair, "/v1/protect", { ...REQUEST, ...input, plan_only: true });
    assert.match(said, new RegExp(`copied to a new .* where it lies, because ${why}`));
  });
}

Deno.test("a device for the standby is never ignored", async () => {
  using pair = new Pair();
  withOwnVolume(pair.node);
  const request = { ...REQUEST, standby_device: "/dev/sdc" };
  assert.match(
    await post(pair, "/v1/protect", { ...request, size: "1G" }),
    /leave out --standby-d/,
  );
  await post(pair, "/v1/protect", request);
  assert.deepEqual(diskOn(pair.node, "nginx")?.devices, { nodeA: "/dev/sdb", nodeB: "/dev/sdc" });
});

Deno.test("the volume is the only source, and its host the only one until the start", async () => {
  using pair = new Pair();
  withOwnVolume(pair.node);
  const seen = new Set<string>();
  const said = await post(pair, "/v1/protect", REQUEST, (node) => {
    const disk = diskOn(node, "nginx");
    const hasStarted = node.document.resources.some(({ id }) => id === "systemd:nginx");
    if (disk?.isNew) seen.add(`${disk.current} fills ${Object.keys(disk.flaws)}`);
    if (node.text(RULES_FILE).includes("nodeB") && !hasStarted) seen.add("nodeB may serve");
    manage(node);
  });

  assert.match(said, /\/var\/www is protected where it lies: \/dev\/sdb/);
  assert.deepEqual([...seen], ["nodeA fills nodeB"]);
  assert.match(pair.node.text(RULES_FILE), /nodeA,nodeB/);
  assert.deepEqual(diskOn(pair.node, "nginx")?.tuning, {});
  assert.match(pair.node.text(RESOURCES_FILE), /fstype=xfs options='?noatime,nouuid/);
});

for (const failing of ["taking over the volume", "copying the other files", "systemd:nginx"]) {
  Deno.test(`the volume comes back after a failure of ${failing}`, async () => {
    using pair = new Pair();
    const world = withOwnVolume(pair.node);
    world.failing = failing;
    const before = structuredClone(world.hosts.nodeA);
    assert.doesNotMatch(await post(pair, "/v1/protect", REQUEST), /lvremove \/dev\/sdb/);
    assert.deepEqual(world.hosts.nodeA, before);
  });
}

Deno.test("after a failed start, the volume comes back only when it is current again", async () => {
  using pair = new Pair();
  withOwnVolume(pair.node).failing = "systemd:nginx";
  let hasWaited = false;
  await post(pair, "/v1/protect", REQUEST, (node) => {
    hasWaited ||= openOperations(node)
      .some(({ id }) => pair.nodeA.runner.waitOf(id)?.includes("does not have all the data"));
    manage(node);
    const isStarting = node.text(RESOURCES_FILE).includes("systemd: nginx");
    if (diskOn(node, "nginx") === null || !(isStarting || hasWaited)) return;
    putDisk(node, { current: hasWaited ? ["nodeA", "nodeB"] : ["nodeB"] }, "nginx");
  });
  assert.ok(hasWaited);
  assert.equal(diskOn(pair.node, "nginx"), null);
});

Deno.test("a fault of the standby's first copy leaves the service running", async () => {
  using pair = new Pair();
  withOwnVolume(pair.node);
  await post(pair, "/v1/protect", REQUEST, (node) => {
    const change = { isNew: false, faults: { nodeB: "it is full" } };
    if (diskOn(node, "nginx")?.isNew) putDisk(node, change, "nginx");
    manage(node);
  });
  assert.equal(pair.node.document.resources.at(-1)?.state, "started");
});

Deno.test("only a current copy is given back", async () => {
  using pair = new Pair();
  const { hosts } = withProtectedVolume(pair.node);
  const outdate = () => putDisk(pair.node, { current: ["nodeB"] }, "nginx");
  const said = await post(pair, ...UNPROTECT, (node) => {
    if (node.text(RESOURCES_FILE).includes("state stopped")) outdate();
    manage(node);
  });
  assert.match(said, /does not have all the data/);
  assert.match(await post(pair, ...UNPROTECT), /does not have all the data/);

  putDisk(pair.node, { current: ["nodeA"] }, "nginx");
  assert.match(await post(pair, ...UNPROTECT), /nodeA mounts \/dev\/sdb at \/var\/www/);
  assert.equal(hosts.nodeA?.directories["/var/www"], "newer site");
});

Deno.test("unprotect refuses a file that it cannot move", async () => {
  using pair = new Pair();
  withProtectedVolume(pair.node);
  answer("list-rename-obstacles", { what: "it is immutable", remedy: "run chattr" })(pair.node);
  assert.match(await post(pair, ...UNPROTECT), /it is immutable; run chattr/);
});

Deno.test("such a disk is never started again, empty", async () => {
  using pair = new Pair();
  withProtectedVolume(pair.node);
  putDisk(pair.node, { flaws: { nodeA: "incomplete", nodeB: "incomplete" } }, "nginx");
  assert.match(
    await post(pair, "/v1/disks/nginx/recreate", { accept_loss: true }),
    /never empties/,
  );
});

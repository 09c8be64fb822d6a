/** When `protect` gives a disk its snapshots, and what the other commands make of such a disk. */
import assert from "node:assert/strict";
import { sizeDeviceFor } from "../../../mod/base/snapshots/layout.ts";
import { locateSummary } from "../../../mod/base/snapshots/summary.ts";
import { notePlainDisks } from "../../../mod/explain/services/snapshot_warnings.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import { parsePlans, type Plan } from "../../../mod/operations/protect/plan.ts";
import { PROTECTED_FILE } from "../../../mod/operations/protect/record.ts";
import { listPlainDisks } from "../../../mod/operations/snapshots/views.ts";
import { diskOn } from "../disks/world.ts";
import { Pair, setNode } from "../interrupted/pair.ts";
import { withProtected, withProtectedVolume } from "../interrupted/protect.ts";
import { allowPools, managePool, SIZE } from "../interrupted/snapshots.ts";
import { REQUEST, withHosts } from "./world.ts";

const SETTINGS = "/v1/services/nginx/snapshots";

/** Returns the code of the operation's problem, and all that it has said. */
async function run(pair: Pair, path: string, body: object, method = "POST") {
  pair.react = managePool;
  const first = await (await pair.nodeA.request(method, path, body)).json();
  await pair.until(() => openOperations(pair.node).length === 0);
  const last = typeof first.id === "string" ? readOperation(pair.node, first.id) ?? first : first;
  const { code, why = first.detail } = last.problem ?? first;
  return { code, said: [why, ...last.notes ?? []].join("\n") };
}

function readPlans({ node }: Pair): readonly Plan[] {
  return parsePlans(node.text(PROTECTED_FILE)) ?? [];
}

function readDevice({ node }: Pair) {
  const { size, hasPool } = diskOn(node, "nginx") ?? {};
  return { size, hasPool };
}

async function protectWithPool(pair: Pair): Promise<string> {
  withHosts(pair.node);
  allowPools(pair.node);
  const { code, said } = await run(pair, "/v1/protect", REQUEST);
  assert.equal(code, undefined, said);
  return said;
}

Deno.test("a new disk gets a pool, and the service keeps the size that it had without one", async () => {
  using pair = new Pair();
  assert.match(await protectWithPool(pair), /a snapshot every hour, .* takes 2.2 GiB on each/);
  assert.deepEqual(readDevice(pair), { size: sizeDeviceFor(SIZE), hasPool: true });
  assert.equal(readPlans(pair)[0]?.disk?.size, SIZE);

  await run(pair, "/v1/protect", { service: "nginx", size: "3G" });
  assert.equal(readDevice(pair).size, sizeDeviceFor(3 * SIZE));
  assert.match((await run(pair, "/v1/protect", { service: "nginx", size: "5T" })).said, /4 TiB/);
  assert.match((await run(pair, "/v1/disks/nginx/grow", { size: "+1G" })).said, /its snapshots/);
  const declined = await run(pair, "/v1/protect", { service: "nginx", snapshots: false });
  assert.match(declined.said, /cannot become plain/);

  pair.node.put(locateSummary("nginx"), "{}");
  assert.match((await run(pair, "/v1/unprotect", { service: "nginx" })).said, /snapshots go/);
  assert.equal(pair.node.read(locateSummary("nginx")), null);
});

Deno.test("a larger file system leaves named snapshots the room that was added for them", async () => {
  using pair = new Pair();
  await protectWithPool(pair);
  await run(pair, "/v1/disks/nginx/grow", { size: "+8G" });
  const sizes = { poolBytes: 1, usedBytes: 1, volumeBytes: 1, missingBytes: 0 };
  const snapshots = [{ id: 2, name: "old", takenAt: 0 }];
  const summary = { ...sizes, snapshots, pinned: [], shortage: null };
  pair.node.put(locateSummary("nginx"), JSON.stringify(summary));

  await run(pair, "/v1/protect", { service: "nginx", size: "2G" });
  assert.equal(readDevice(pair).size, sizeDeviceFor(2 * SIZE) + 8 * SIZE);
});

Deno.test("snapshots overcommit a thin pool only on demand", async () => {
  for (const isDemanded of [false, true]) {
    using pair = new Pair();
    withHosts(pair.node);
    allowPools(pair.node, (size = 0) => size > SIZE ? { exceedsPool: true } : {});

    const request = isDemanded ? { ...REQUEST, snapshots: true } : REQUEST;
    const { said } = await run(pair, "/v1/protect", request);
    assert.equal(readDevice(pair).size, isDemanded ? sizeDeviceFor(SIZE) : SIZE);
    assert.equal(/no snapshots, .* its thin pool on nodeB has less room/.test(said), !isDemanded);
  }
});

const OBSTACLES: readonly (readonly [RegExp, (size?: number) => object, string?])[] = [
  [/its place on nodeB has less room/, (size = 0) => size > SIZE ? { roomBytes: SIZE + 1 } : {}],
  [/its place on nodeB has less room/, (size = 0) => size > SIZE ? { fasterPlaces: [] } : {}],
  [/on nodeB, the kernel lacks it/, () => ({ poolObstacle: "the kernel lacks it" })],
  [/nodeB has not reported/, () => ({ poolObstacle: undefined })],
  [/nodeB runs an older version/, () => ({}), "0.4.0"],
];

Deno.test("whatever stands in the way of snapshots only makes the disk plain, and is named", async () => {
  for (const [cause, report, version = "0.5.0"] of OBSTACLES) {
    using pair = new Pair();
    withHosts(pair.node);
    allowPools(pair.node, report);
    setNode(pair.node, "nodeB", { version });

    const demanded = await run(pair, "/v1/protect", { ...REQUEST, snapshots: true });
    assert.equal(demanded.code, "ha.cannot-protect");
    assert.match(demanded.said, cause);

    const { said } = await run(pair, "/v1/protect", REQUEST);
    assert.deepEqual(readDevice(pair), { size: SIZE, hasPool: undefined });
    const [note] = notePlainDisks({ plain_disks: listPlainDisks(readPlans(pair), []) });
    for (const text of [said, `${note?.what}; ${note?.fix}`]) {
      assert.match(text, cause);
      assert.match(text, /run pentad protect nginx --snapshots/);
    }
  }
});

Deno.test("--no-snapshots gives a plain disk without a hint, which a later command converts", async () => {
  using pair = new Pair();
  withHosts(pair.node);
  allowPools(pair.node);
  await run(pair, "/v1/protect", { ...REQUEST, snapshots: false });
  assert.deepEqual(readDevice(pair), { size: SIZE, hasPool: undefined });
  assert.deepEqual(listPlainDisks(readPlans(pair), []), []);
  assert.match((await run(pair, SETTINGS, {}, "PATCH")).said, /protect nginx --snapshots/);

  const convert = { service: "nginx", snapshots: true };
  assert.equal((await run(pair, "/v1/protect", { ...convert, size: "9G" })).code, "cli.usage");
  assert.match((await run(pair, "/v1/protect", convert)).said, /the service pauses/);
  assert.deepEqual(readDevice(pair), { size: sizeDeviceFor(SIZE), hasPool: true });
  assert.match((await run(pair, "/v1/protect", convert)).said, /nothing changes/);
});

Deno.test("no disk is converted while a host could not mount it", async () => {
  for (const [cause, report, version = "0.5.0"] of OBSTACLES.slice(2)) {
    using pair = new Pair();
    withProtected(pair.node);
    allowPools(pair.node, report);
    setNode(pair.node, "nodeB", { version });
    const { said } = await run(pair, "/v1/protect", { service: "nginx", snapshots: true });
    assert.match(said, cause);
    assert.deepEqual(readDevice(pair), { size: SIZE, hasPool: undefined });
  }
});

Deno.test("a refusal names what a service has instead of snapshots", async () => {
  using pair = new Pair();
  withProtectedVolume(pair.node);
  pair.node.put("ha/databases/shop", "{}");
  const cases = { "nginx": /volume manager/, "vm:100": /Proxmox VE/, "shop": /dumps/ };
  for (const [name, instead] of Object.entries(cases)) {
    const { code, said } = await run(pair, `/v1/services/${name}/snapshots`, {}, "PATCH");
    assert.equal(code, "storage.snapshots-unavailable");
    assert.match(said, instead);
  }
  for (const service of ["nginx", "vm:100"] as const) {
    const { said } = await run(pair, "/v1/protect", { service, snapshots: true });
    assert.match(said, cases[service]);
  }
});

Deno.test("the settings are exported, and protect takes them back", async () => {
  using pair = new Pair();
  await protectWithPool(pair);
  await run(pair, SETTINGS, { keep_hourly: 0, snapshot_interval_s: 900 }, "PATCH");
  const exported = await (await pair.nodeA.request("GET", "/v1/cluster-file")).text();
  assert.match(exported, /keep_hourly\W+0/);
  assert.match(exported, /snapshot_interval_s\W+900/);
  assert.deepEqual(exported.match(/(?<=\bsize\W+)\w+/g), ["1G", "1G"], "as without snapshots");
  const { file } = JSON.parse(exported);
  const applied = await pair.nodeA.request("PUT", "/v1/cluster-file", { file, dry_run: true });
  const answer = await applied.json();
  assert.deepEqual([answer.result?.changes, answer.changed], [[], false], JSON.stringify(answer));

  await run(pair, "/v1/protect", { service: "nginx", keep_hourly: 5 });
  const { keep_hourly: hourly, snapshot_interval_s: everyS } = readPlans(pair)[0]?.request ?? {};
  assert.deepEqual([hourly, everyS], [5, 900]);
});

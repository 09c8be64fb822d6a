/** A host that replaces a dead member gets empty copies, and only if no data is given up. */
import assert from "node:assert/strict";
import { notesOf } from "../../mod/base/cluster/database_lineage.ts";
import { withDiscarded } from "../../mod/base/cluster/replicated_database.ts";
import { encodeText } from "../../mod/base/codec/bytes.ts";
import { ProblemError } from "../../mod/base/problem/problem.ts";
import { DATABASE_KIND } from "../../mod/operations/databases/kind.ts";
import { DISK_KIND } from "../../mod/operations/disks/kind.ts";
import { recordsIn, whyNeeded, withoutNodes, withSuccessor } from "../../mod/operations/records.ts";
import { COPY, DATABASE, DISK, SAMPLES, treeOf } from "./samples.ts";
import type { Succession } from "../../mod/operations/record_kind.ts";
import { judgeClaim, refusalByRecord } from "../../mod/storage/databases/claim.ts";

const OF_B: Succession = {
  node: "nodeB",
  now: 9,
  survivors: ["nodeA"],
  places: new Map(),
  bytesOf: () => 0,
};
const OF_A: Succession = { ...OF_B, node: "nodeA", survivors: ["nodeB"] };
const BOTH = { ...DATABASE, current: { nodeA: "durable", nodeB: "durable" } };

function refusal(path: string, record: unknown, succession: Succession): string {
  try {
    withSuccessor(treeOf({ [path]: record }), succession);
  } catch (error) {
    assert.ok(error instanceof ProblemError);
    assert.equal(error.problem.code, "config.irreplaceable");
    return error.problem.why;
  }
  return "accepted";
}

Deno.test("the host with the only current copy is not replaced, and the refusal names the way out", () => {
  for (const [path, record] of Object.entries(SAMPLES)) {
    assert.match(refusal(path, record, OF_A), /use shop --on nodeB --accept-loss/, path);
    assert.equal(refusal(path, record, OF_B), "accepted", path);
    assert.match(refusal(path, record, { ...OF_B, survivors: ["nodeC"] }), /\bup\b/, path);
    const [{ kind } = assert.fail()] = recordsIn(treeOf({ [path]: record }));
    const restored = kind.afterRestore(record);
    assert.match(refusal(path, restored, OF_B), /use shop --on nodeA --accept-loss/, path);
    assert.match(refusal(path, encodeText("{}"), OF_B), /cannot be read/, path);
  }
});

Deno.test("data that was set aside is given up only by the command that accepts its loss", () => {
  const disputed = { ...DISK, rejected: ["nodeB"], disputed: ["nodeB"] };
  assert.match(refusal("ha/disks/shop", disputed, OF_B), /replace shop --on nodeB --accept-loss/);
  const path = "ha/databases/shop";
  const aside = {
    ...DATABASE,
    rejected: ["nodeB"],
    instances: { nodeB: { refusal: "it is ahead" } },
  };
  assert.match(refusal(path, aside, OF_B), /overwrite shop --on nodeB --accept-loss/);
  assert.equal(refusal(path, withDiscarded(aside, "nodeB"), OF_B), "accepted");
  const refused = { ...BOTH, instances: { nodeA: { refusal: "it is older than it was" } } };
  assert.match(refusal(path, refused, OF_B), /use shop --on nodeA --accept-loss/);
});

Deno.test("no copy of the new host is current, and neither a second run nor its ticket changes that", () => {
  const changes = withSuccessor(
    treeOf({
      "ha/disks/shop": { ...DISK, current: DISK.nodes },
      "ha/copies/shop": COPY,
      "ha/databases/shop": { ...BOTH, writer: "nodeB" },
    }),
    OF_B,
  );
  const tree = treeOf(Object.fromEntries(changes.map(({ path, bytes }) => [path, bytes])));
  const current = recordsIn(tree).map(({ kind, record }) => kind.current(record));
  assert.deepEqual(current, [["nodeA"], ["nodeA"], ["nodeA"]]);
  assert.deepEqual(withSuccessor(tree, { ...OF_B, now: 10 }), []);
  assert.deepEqual(withoutNodes(tree, (node) => node === "nodeB", 10), []);
});

Deno.test("the new host creates its own volume, and inherits no permission to overwrite a device", () => {
  const placed = (former: string, succession = OF_B, size: number | null = 1024) => {
    const disk = {
      ...DISK,
      size,
      devices: { ...DISK.devices, nodeB: former },
      overwritten: ["nodeB"],
    };
    const next = DISK_KIND.withSuccessor(disk, "shop", succession);
    assert.deepEqual([next.overwritten, next.flaws], [[], { nodeB: "incomplete" }]);
    return [next.devices.nodeB, next.size];
  };
  assert.deepEqual(placed("/srv/disks/shop.img"), ["/srv/disks/", 1024]);
  assert.deepEqual(placed("/dev/vg0/pentad-shop"), ["vg0", 1024]);
  assert.deepEqual(placed("/dev/vg0/shop"), ["/dev/vg0/shop", 1024]);
  const elsewhere = { ...OF_B, places: new Map([["shop", "vg1"]]) };
  assert.deepEqual(placed("/dev/sdb", { ...elsewhere, bytesOf: () => 4096 }, null), ["vg1", 4096]);
  assert.throws(() => placed("/dev/sdb", elsewhere, null), /does not know the size/);
});

Deno.test("a new host's instance cannot write, may overwrite nothing yet, and delays no takeover", () => {
  const database = DATABASE_KIND.withSuccessor({ ...BOTH, writer: "nodeB" }, "shop", OF_B);
  assert.match(refusalByRecord(database, "nodeB") ?? "", /is old/);
  assert.deepEqual([notesOf(database, "nodeB"), database.rejected], [{ isNew: true }, []]);
  const { verdict } = judgeClaim(database, {
    self: "nodeA",
    run: "restarted",
    isDurable: true,
    isSynchronous: true,
    position: { id: "7", epoch: 3, origin: 5, index: 8 },
    reports: null,
  });
  assert.equal(verdict, "grant");
  assert.equal(notesOf(withDiscarded(database, "nodeB"), "nodeB").isNew, undefined);
});

Deno.test("a member with a copy of a disk is not removed, but can be replaced", () => {
  const why = whyNeeded(treeOf({ "ha/disks/shop": DISK }), "nodeB") ?? "";
  assert.match(why, /pentad deploy nodeB --replace.*--from nodeB --to NODE.*disk remove shop/);
});

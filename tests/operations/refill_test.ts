/** What is missing after the loss of all hosts, and how a disk begins again. */
import assert from "node:assert/strict";
import { printHome, WITNESS_FILE } from "../../mod/base/cluster/witness_home.ts";
import type { ClusterSpec } from "../../mod/base/cluster/cluster.ts";
import { findPools } from "../../mod/base/cluster/disk_facts.ts";
import { encodeText } from "../../mod/base/codec/bytes.ts";
import { missingParts } from "../../mod/daemon/backup/missing.ts";
import { DISK_KIND } from "../../mod/operations/disks/kind.ts";
import { recreated } from "../../mod/operations/disks/recreate.ts";
import { DISK, SAMPLES, treeOf } from "./samples.ts";

Deno.test("a restore lists the contents, the other members and the witness, each with a command", () => {
  const home = encodeText(printHome({ kind: "folder", path: "/mnt/nas/pentad" }));
  const former = { members: [{ name: "nodeA" }, { name: "nodeB" }], witness: null };
  const tree = treeOf({ ...SAMPLES, [WITNESS_FILE]: home });
  const parts = missingParts(tree, former as unknown as ClusterSpec, "nodeB");
  assert.deepEqual(
    parts.map((
      { kind, name, remedy },
    ) => [kind, name, /.*pentad ([^;]*?)( after|;|$)/.exec(remedy)?.[1]]),
    [
      ["disk", "shop", "disk recreate shop --accept-loss"],
      ["disk", "shop", "disk use shop --on nodeB --accept-loss"],
      ["database", "shop", "database use shop --on nodeB --accept-loss"],
      ["member", "nodeA", "deploy nodeA --replace"],
      ["witness", "/mnt/nas/pentad", "storage witness set"],
    ],
  );
});

Deno.test("a disk begins again only if every member has reported that its copy is gone", () => {
  const devices = { nodeA: "/srv/shop.img", nodeB: "/srv/shop.img" };
  const restored = DISK_KIND.afterRestore({ ...DISK, size: 1024, devices });
  const lost = { ...restored, flaws: { nodeB: "incomplete" as const } };
  const among = (...members: readonly string[]) => ({ name: "shop", members, now: 9 });
  assert.throws(() => recreated(restored, among("nodeB")), /nodeB has not reported/);
  assert.throws(() => recreated(lost, among("nodeA", "nodeB")), /disk use shop --on nodeA/);
  assert.throws(() => recreated(lost, among("nodeC")), /let one of them join/);
  const disk = DISK_KIND.parse(DISK_KIND.print(recreated(lost, among("nodeB"))));
  assert.deepEqual(
    [disk?.isNew, disk?.current, disk?.flaws, disk?.devices],
    [true, ["nodeB"], {}, { nodeA: "/srv/", nodeB: "/srv/shop.img" }],
  );
});

Deno.test("a disk begins again in its thin pools, also after a restore", () => {
  const identity = { uuid: "1".repeat(16), path: null, pool: { name: "pve/data", percent: 0 } };
  const volume = "/dev/pve/pentad-shop";
  const lost = {
    ...DISK,
    devices: { nodeA: volume, nodeB: volume },
    identities: { nodeA: identity, nodeB: identity },
    flaws: { nodeB: "incomplete" as const },
  };
  for (const before of [lost, DISK_KIND.afterRestore(lost)]) {
    const empty = recreated(before, { name: "shop", members: ["nodeB"], now: 9 });
    const disk = DISK_KIND.parse(DISK_KIND.print(empty));
    assert.ok(disk !== null);
    assert.deepEqual(disk.devices, { nodeA: "pve++data", nodeB: volume });
    assert.equal(findPools(disk).nodeB, "pve/data");
  }
});

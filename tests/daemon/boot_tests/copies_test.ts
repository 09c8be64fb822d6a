/** Which nodes can boot a copy of a machine. */
import assert from "node:assert/strict";
import { parseDisk, printDisk, UNEVENTFUL } from "../../../mod/base/cluster/replicated_disk.ts";
import type { ScheduledCopy } from "../../../mod/base/cluster/scheduled_copy.ts";
import {
  type CopyRecords,
  freeze,
  holdersOf,
} from "../../../mod/daemon/boot_tests/frozen_disks.ts";

const SNAPSHOT = { id: "1-4", at: 5 };

function records(current: readonly string[], folder = "/srv"): CopyRecords {
  const disk = parseDisk(printDisk({
    ...{ ...UNEVENTFUL, nodes: ["n1", "n2"], current, at: 1, minor: 200, port: 5420 },
    ...{ devices: { n1: "/dev/vg/a", n2: "/dev/vg/a" }, isNew: false },
  }));
  assert.ok(disk);
  const copy = {
    ...{ path: `${folder}/shop`, since: 1, source: "n1" },
    snapshots: { n1: SNAPSHOT, n2: SNAPSHOT, n3: null },
  } as unknown as ScheduledCopy;
  return { replicated: new Map([["data", disk]]), scheduled: new Map([["shop", copy]]) };
}

for (
  const [paths, current, expected] of [
    [["disk:data"], ["n1", "n2"], ["n2"]],
    [["disk:data", "/srv/shop/vm.raw"], ["n1", "n2"], ["n2"]],
    [["disk:data"], ["n1"], "no other node has a current copy"],
    [["disk:other"], ["n1", "n2"], '"disk:other" has no copy on another node'],
    [["/srv/shopping/vm.raw"], ["n1", "n2"], '"/srv/shopping/vm.raw" has no copy on another node'],
    [[], ["n1", "n2"], "it has no disk"],
  ] as const
) {
  Deno.test(`holdersOf(): ${paths.join(", ") || "no disk"}, current on ${current.join()}`, () => {
    const found = holdersOf(paths, records(current), "n1");
    assert.deepEqual("why" in found ? found.why : found, expected);
  });
}

Deno.test("the newest snapshot of a scheduled copy is used as it is", async () => {
  const folder = Deno.makeTempDirSync();
  try {
    const all = records(["n1"], folder);
    const place = `${folder}/.pentad/shop-1/1-4/data`;
    await assert.rejects(
      freeze(`${folder}/shop/vm.raw`, all, "n2"),
      /is missing from this node's copy/,
    );
    Deno.mkdirSync(place, { recursive: true });
    Deno.writeTextFileSync(`${place}/vm.raw`, "x");
    assert.equal((await freeze(`${folder}/shop/vm.raw`, all, "n2")).file, `${place}/vm.raw`);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

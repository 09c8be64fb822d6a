/** How datasets of ZFS are named and measured. `tests/lab/volumes/zfs_main.ts` uses real ones. */
import assert from "node:assert/strict";
import * as places from "../../../mod/base/cluster/disk_place.ts";
import { parseDatasets } from "../../../mod/base/text/zfs_datasets.ts";
import { reserveForRoot } from "../../../mod/daemon/copies/managers/zfs_root.ts";

Deno.test("a dataset is recorded as a place that older nodes can read", () => {
  for (const name of ["tank", "rpool/data", "tank/guests/fast"]) {
    const place = places.encodePoolStrictly(name);
    assert.ok(places.isToBeMade(place));
    assert.equal(places.decodePool(place), name);
    assert.equal(places.homeOf(`/dev/zvol/${name}/pentad-web`, "web"), places.encodePool(name));
    assert.equal(places.homeOf(`/dev/zvol/${name}/web`, "web"), null);
  }
  assert.equal(places.findDataset("/dev/zvol/pentad-web"), null, "a volume group named zvol");
  for (const name of ["-r/data", "tank/..", "tank//a", "tank/a@b", "tank/a b"]) {
    assert.equal(places.isPlace(places.encodePool(name)), false, name);
  }
});

Deno.test("a dataset is as full as its quota, or as the pool around it", () => {
  const lines = [
    "filesystem rpool 850 150 1",
    "filesystem rpool/data 10 150 1",
    "volume rpool/data/web 9 150 5 7",
    "filesystem rpool/limited 19 1 19",
    "filesystem tank 1 99 1",
  ].map((line) => line.replaceAll(" ", "\t"));
  assert.deepEqual(parseDatasets(lines).map(({ percent, zvols }) => [percent, zvols]), [
    [85, []],
    [85, [{ name: "rpool/data/web", used: 5, logical: 7 }]],
    [95, []],
    [1, []],
  ]);
});

Deno.test("a root in the pool of a copy gets a reservation, which is never lowered", async () => {
  const GIB = 1024 ** 3;
  const cases = [
    { root: "rpool/ROOT/pve-1", free: 500, reserved: 0, expected: [7] },
    { root: "rpool/ROOT/pve-1", free: 10, reserved: 3, expected: [4] },
    { root: "rpool/ROOT/pve-1", free: 500, reserved: 20, expected: [] },
    { root: "rpool2/ROOT/pve-1", free: 500, reserved: 0, expected: [] },
    { root: "", free: 500, reserved: 0, expected: [] },
  ];
  for (const { root, free, reserved, expected } of cases) {
    const changes: string[] = [];
    await reserveForRoot("rpool/data/pentad-web", (program, verb, ...words) => {
      if (verb === "set") changes.push(words.join(" "));
      const line = program === "zfs"
        ? [3, free, reserved].map((gib) => gib * GIB).join("\t")
        : root;
      return Promise.resolve({ code: 0, output: `${line}\n`, errors: "", said: "" });
    });
    assert.deepEqual(changes, expected.map((gib) => `reservation=${gib * GIB} ${root}`));
  }
});

/** How datasets of ZFS are named and measured. `tests/lab/volumes/zfs_main.ts` uses real ones. */
import assert from "node:assert/strict";
import * as places from "../../../mod/base/cluster/disk_place.ts";
import { parseDatasets } from "../../../mod/base/text/zfs_datasets.ts";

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

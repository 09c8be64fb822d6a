/** The size of a new disk, and what a plan says about its place. */
import assert from "node:assert/strict";
import type { VolumeReport } from "../../../mod/base/platform/trial.ts";
import { describeFileCost, fitSize } from "../../../mod/operations/abilities/places.ts";
import { countInodes, GIB } from "../../../mod/operations/protect/directories.ts";

const DISK = { size: 200 * GIB, bytes: 100 * GIB, files: 1000 };

function report(...hosts: readonly Partial<VolumeReport>[]) {
  const rest = { findings: [], states: [], firewall: null };
  return new Map(hosts.map((host, at) => [`n${at + 1}`, { ...rest, ...host }]));
}

Deno.test("fitSize() follows the host with less room, as far as the data allows", () => {
  const cases = [[[], 200], [[190], 171], [[190, 150], 135], [[130], 125.25], [
    [-1],
    125.25,
  ]] as const;
  for (const [rooms, expected] of cases) {
    const reports = report({}, ...rooms.map((room) => ({ roomBytes: room * GIB })));
    assert.equal(fitSize(DISK, reports) / GIB, expected);
  }
});

Deno.test("describeFileCost() names a place only if the data fits there", () => {
  const cases = [
    ["vg0", 500, /^on n2, .* n2 has 500 GiB free in vg0 \(used without --place\)$/],
    ["pve/data", 150, /\(used with --size 138240M, and without --place\)$/],
    ["/dev/sdb", 500, /vgcreate pentad \/dev\/sdb/],
    ["vg0", 110, /add one with room$/],
  ] as const;
  for (const [name, room, expected] of cases) {
    const reports = report({}, { fasterPlaces: [{ name, roomBytes: room * GIB }] });
    assert.match(describeFileCost(DISK, reports).join(), expected);
  }
  assert.deepEqual(describeFileCost(DISK, report({}, {})), []);
});

Deno.test("countInodes() never falls with the size, and stays within ext4's 32 bits", () => {
  const counts = Array.from(
    { length: 30 },
    (_, at) => countInodes({ ...DISK, size: 2 ** (22 + at) }),
  );
  assert.deepEqual(counts, counts.toSorted((a, b) => a - b));
  assert.ok(counts.every((count) => count >= 2 * DISK.files && count < 2 ** 32));
});

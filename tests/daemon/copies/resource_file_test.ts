/** What a host writes for DRBD, and what it enters in the record about its copy. */
import assert from "node:assert/strict";
import {
  GROWTH_FAULT,
  parseDisk,
  printDisk,
  type ReplicatedDisk,
} from "../../../mod/base/cluster/replicated_disk.ts";
import { LostCopyError } from "../../../mod/daemon/copies/metadata.ts";
import {
  hostsIn,
  pairIn,
  pairOf,
  resourceText,
  secretIn,
} from "../../../mod/daemon/copies/resource_file.ts";
import { settled } from "../../../mod/daemon/copies/settled.ts";
import { whyUnsupported } from "../../../mod/daemon/copies/setup.ts";
import { usableBytes } from "../../../mod/daemon/copies/volumes.ts";
import { replicatedDisk } from "../../support/replicated_disk.ts";

const DISK = replicatedDisk(["a", "b"]);
const PARTS = {
  hosts: { a: "10.0.0.1", b: "fd00::2" },
  helper: "/bin/true",
  self: "a",
  device: "/dev/sdb",
};

Deno.test("a resource file can be read back, also one of version 0.1.0", () => {
  const text = resourceText("data", DISK, { ...PARTS, secret: "0a1b" });
  const pair = pairOf("data", DISK);
  assert.deepEqual([pairIn(text), secretIn(text)], [pair, "0a1b"]);
  assert.deepEqual(hostsIn(text), ["10.0.0.1", "fd00::2"]);
  assert.equal(pairIn(`resource data {\n  net {\n    shared-secret "${pair}";\n`), pair);
});

Deno.test("a disk in use gets half of the highest rate, unless it is tuned", () => {
  assert.match(resourceText("data", DISK, PARTS), /c-max-rate 200M;\n +c-min-rate 100M;/);
  const tuned = { ...DISK, tuning: { "c-min-rate": "5M", "max-buffers": "8000" } };
  assert.match(
    resourceText("data", tuned, PARTS),
    /max-buffers 8000;[^]*disk \{[^]*c-min-rate 5M;/,
  );
});

Deno.test("DRBD 9 is refused in plain words", () => {
  assert.equal(whyUnsupported("version: 8.4.11 (api:1/proto:86-101)\n"), null);
  assert.match(
    whyUnsupported("version: 9.2.5 (api:2/proto:86-122)\n")?.what ?? "",
    /has DRBD 9.2.5, but/,
  );
});

Deno.test("usableBytes() is the size that DRBD reports for a device", () => {
  assert.equal(usableBytes(8 * 1024 ** 2), 8152 * 1024);
});

Deno.test("a copy that is lost stops being current, but one that is only unreachable does not", () => {
  const after = (current: readonly string[], copy: Error) =>
    settled({ ...DISK, current }, { self: "a", copy, now: 1 })?.current;
  assert.deepEqual(after(["a", "b"], new LostCopyError("Empty")), ["b"]);
  assert.deepEqual(after(["a"], new LostCopyError("Empty")), []);
  assert.deepEqual(after(["a"], new Error("No device")), ["a"]);
});

Deno.test("a new size is stored only once both nodes have room for it", () => {
  const answer = (disk: ReplicatedDisk, self: string, fault: string | null) => {
    const place = disk.devices[self] ?? "";
    const copy = { place, identity: null, offered: null, fault, isComplete: true };
    const stored = parseDisk(printDisk(settled(disk, { self, copy, now: 1 }) ?? disk));
    assert.ok(stored !== null);
    return stored;
  };
  const full = `${GROWTH_FAULT}no room`;
  const half = answer({ ...DISK, size: 100, growth: { size: 200, ready: [] } }, "a", null);
  assert.equal(half.size, 100);
  assert.equal(answer(half, "b", full).size, 100);
  assert.equal(answer(answer(half, "a", full), "b", null).size, 100);
  const both = answer(answer(half, "b", full), "b", null);
  assert.deepEqual([both.size, both.growth, both.faults], [200, undefined, {}]);
});

/** `deno task compare` notices each sort of difference, and accepts only those in the manual. */
import assert from "node:assert/strict";
import type { ReplicatedDisk } from "../../mod/base/cluster/replicated_disk.ts";
import type { Volume } from "../../mod/base/volumes/volume.ts";
import { ACCEPTED_DIFFERENCES, findAcceptedRefusal } from "../../scripts/proxmox/differences.ts";
import { findLeftovers } from "../../scripts/proxmox/inventory.ts";
import {
  checkCopies,
  compareListings,
  compareResults,
  compareTwins,
} from "../../scripts/proxmox/judge.ts";
import { Pairs } from "../../scripts/proxmox/pairs.ts";
import type {
  Observation,
  ObservedCopy,
  ObservedVolume,
} from "../../scripts/proxmox/observation.ts";

const MIB = 1024 ** 2;
const DATA = { 0: "boot", 65536: "written" };
const COPY: ObservedCopy = { node: "a", allocated: MIB, blocks: DATA, content: DATA };
const VOLUME: ObservedVolume = {
  id: "pentad:vm-101-disk-1",
  vmid: 101,
  role: "scsi0",
  format: "blocks",
  bytes: 8 * MIB,
  snapshots: ["one"],
  copies: [COPY, { ...COPY, node: "b" }],
};
const REFERENCE: Observation = {
  vmid: 100,
  guest: { isRunning: true, definition: "scsi0: local-lvm:vm-100-disk-0,size=8M\nvmgenid: 1\n" },
  volumes: [{ ...VOLUME, id: "local-lvm:vm-100-disk-0", vmid: 100, copies: [COPY] }],
};
const DEFINITION = `scsi0: ${VOLUME.id},cache=writethrough,size=8M\nvmgenid: 2\n`;

function judge(change: Partial<Observation>): string {
  const candidate = {
    vmid: 101,
    guest: { isRunning: true, definition: DEFINITION },
    volumes: [VOLUME],
    ...change,
  };
  return [
    ...compareTwins({ reference: REFERENCE, candidate }),
    ...checkCopies(candidate, ["a", "b"], { [VOLUME.id]: { 65536: "written" } }),
  ].join("\n");
}

Deno.test("twins may differ in their names, and in nothing else", () => {
  const withText = (definition: string) => ({ guest: { isRunning: true, definition } });
  const withVolume = (change: Partial<ObservedVolume>) => ({ volumes: [{ ...VOLUME, ...change }] });
  const withCopy = (change: Partial<ObservedCopy>) =>
    withVolume({ copies: [COPY, { ...COPY, node: "b", ...change }] });
  const cases: [Partial<Observation>, RegExp][] = [
    [{}, /^$/],
    [{ guest: undefined }, /only the reference has the line scsi0/],
    [{ guest: { isRunning: false, definition: DEFINITION } }, /reference has a running guest/],
    [withText(`${DEFINITION}lock: backup\n`), /only the candidate has the line lock: backup/],
    [withText(`[PENDING]\n${DEFINITION}`), /the line \[PENDING\] scsi0/],
    [withText(DEFINITION.replace("vm-101", "base-101")), /the line scsi0: base/],
    [withText(DEFINITION.replace("vm-101", "vm-103")), /the line scsi0: vm-2/],
    [withText(DEFINITION.replace("8M", "4M")), /size=4M/],
    [{ volumes: [] }, /only the reference has a volume for scsi0/],
    [{ volumes: [VOLUME, { ...VOLUME, role: "unattached0" }] }, /candidate has a volume for unat/],
    [withVolume({ bytes: 4 * MIB }), /it has 4194304 bytes/],
    [withVolume({ snapshots: [] }), /only the reference has the snapshot one/],
    [withVolume({ copies: [COPY] }), /b has no current copy/],
    [withVolume({ format: "opaque", copies: [{ ...COPY, content: {} }] }), /on a is empty/],
    [withCopy({ blocks: { ...DATA, 512: "counted" } }), /the copies differ at 512/],
    [withCopy({ content: { ...DATA, 131072: "residue" } }), /on b differs from its twin at 131072/],
    [withCopy({ content: { 0: "boot" } }), /b has LOST confirmed writes at 65536/],
    [withCopy({ allocated: 2 * MIB }), /it takes 2 MiB on b, and its twin 1 MiB/],
  ];
  for (const [change, expected] of cases) assert.match(judge(change), expected);
});

Deno.test("exit codes, errors behind an exit code of 0, and listings are compared", () => {
  const reference = { code: 0, output: "local-lvm:vm-100-spare1   raw images 4096 100\n" };
  const listing = "pentad:vm-101-spare1 raw   images 4096 101\n";
  for (
    const [compare, code, output, count] of [
      [compareResults, 0, "", 0],
      [compareResults, 255, "", 1],
      [compareResults, 0, "Cannot resize: no room. Fix: make some", 1],
      [compareListings, 0, listing, 0],
      [compareListings, 0, listing.replace("4096", "512"), 2],
      [compareListings, 0, "", 1],
    ] as const
  ) assert.equal(compare({ reference, candidate: { code, output } }).length, count, output);
});

Deno.test("what pentad has made without a record is left over, and other devices are not", () => {
  const disk: Partial<ReplicatedDisk> = { minor: 200, devices: { a: "/dev/pve/pentad-kept" } };
  const volume: Volume = {
    name: "kept",
    storage: "pentad",
    bytes: MIB,
    snapshots: [],
    claim: null,
    rollback: null,
    remains: null,
  };
  const records = {
    disks: new Map([["kept", disk as ReplicatedDisk]]),
    volumes: new Map([
      ["kept", volume],
      ["deleted", { ...volume, remains: { a: "/dev/pve/pentad-deleted" } }],
      ["awaited", { ...volume, remains: { b: "/dev/pve/pentad-awaited" } }],
    ]),
  };
  const backings = ["root", "pentad-kept", "pentad-kept_0a"].map((name) => ({
    node: "a",
    path: `/dev/pve/${name}`,
    bytes: MIB,
    allocated: 0,
  }));
  const mappings = ["pve-root", "pentad_kept", "pentad_kept@one"];
  assert.deepEqual(
    findLeftovers(records, { node: "a", backings, mappings, minors: [0, 200, 201] }),
    [
      "/dev/pve/pentad-kept_0a on a",
      "pentad_kept@one on a",
      "/dev/drbd201 on a",
      "ha/volumes/deleted on a",
    ],
  );
});

Deno.test("each accepted difference has its row in the manual, which quotes its refusal", () => {
  const manual = Deno.readTextFileSync(
    new URL("../../docs/reference/proxmox-storage.md", import.meta.url),
  );
  for (const { topic, refusal } of ACCEPTED_DIFFERENCES) {
    const row = manual.split("\n").find((line) => line.startsWith(`| ${topic} |`));
    assert.ok(row?.includes(refusal?.text ?? ""), topic);
  }
});

Deno.test("a refusal is accepted only with its words, and where it is expected", () => {
  const step = "vm rollback: qm rollback 101 diskalone7";
  assert.ok(findAcceptedRefusal(step, "it is only on a"));
  assert.ok(!findAcceptedRefusal(step, "another error"));
  assert.ok(!findAcceptedRefusal(step.replace("alone", ""), "it is only on a"));
});

Deno.test("a migration has not ended just because a listing misses its guest", async () => {
  const reference = { "/etc/pve/nodes/a/qemu-server/100.conf": "" };
  const listings = [reference, { ...reference, "/etc/pve/nodes/a/qemu-server/101.conf": "" }];
  const cluster = {
    hosts: [],
    first: { readFiles: () => Promise.resolve(listings.shift()) },
    isInRange: () => true,
    vmid: (_pair: number, side: string) => side === "reference" ? 100 : 101,
  };

  const pairs = new Pairs(cluster as never, {} as never);
  await pairs.settle([0], "a");
  assert.equal(pairs.find(0).candidate?.node, "a");
});

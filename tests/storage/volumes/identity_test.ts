/** Which volume a label means, and which guest owns it. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { resolveDisk, showDiskName, VolumeLabels } from "../../../mod/base/volumes/labels.ts";
import { VolumeOwners } from "../../../mod/base/volumes/owners.ts";
import { type Claim, printVolume, volumePath } from "../../../mod/base/volumes/volume.ts";
import { definitionPath } from "../../../mod/ha/agents/vm/vm.ts";

const LABEL = "vm-110-disk-0";
const OTHER = "vm-200-disk-0";
const ATTACHED = `scsi1: pentad:${LABEL},size=1G\n`;
const UNUSED = `unused0: pentad:${LABEL}\n`;

/** VM 110 is on the node `a`, and VM 100 on `b`. */
function indexOwners(lender: string, borrower: string): VolumeOwners {
  const owners = new VolumeOwners();
  owners.note(definitionPath("a", 110), encodeText(lender));
  owners.note(definitionPath("b", 100), encodeText(borrower));
  return owners;
}

Deno.test("a volume belongs to the guests that attach it, whatever its label says", () => {
  const table: readonly (readonly [string, string, readonly number[]])[] = [
    ["", "", [110]],
    ["", `#${ATTACHED}scsi0: local-lvm:${LABEL}\n`, [110]],
    ["", ATTACHED, [100]],
    ["", UNUSED, [100]],
    ["", `[before]\n${ATTACHED}`, [100]],
    [UNUSED, `[PENDING]\n${ATTACHED}`, [100]],
    [UNUSED, `vmstate: pentad:${LABEL}\n`, [100]],
    [`[before]\n${ATTACHED}`, `mp0: mp=/data,volume=pentad:${LABEL}\r\n`, [100]],
    [ATTACHED, UNUSED, [110]],
    [ATTACHED, ATTACHED, [110, 100]],
  ];
  for (const [lender, borrower, vmids] of table) {
    const owners = indexOwners(lender, borrower).list(LABEL);
    assert.deepEqual(owners.map(({ vmid }) => vmid), vmids, `${lender} and ${borrower}`);
  }
  assert.deepEqual(indexOwners("", "").list(OTHER), []);
});

Deno.test("of two owners, the one that migrates counts, or else the node's own", () => {
  const owners = indexOwners(ATTACHED, ATTACHED);
  const table: readonly (readonly [Claim | null, readonly number[]])[] = [
    [null, [110, 100]],
    [{ node: "a", phase: "wanted" }, [110, 100]],
    [{ node: "a", phase: "sent", vmid: 100 }, [100, 100]],
    [{ node: "b", phase: "sent" }, [110, 110]],
  ];
  for (const [claim, vmids] of table) {
    const found = ["a", "b"].map((node) => owners.find({ name: LABEL, claim }, node)?.vmid);
    assert.deepEqual(found, vmids);
  }
});

Deno.test("an owner follows its definition, also if the new path is reported first", () => {
  const owners = indexOwners("", ATTACHED);
  owners.note(definitionPath("c", 100), encodeText(ATTACHED));
  owners.note(definitionPath("b", 100), null);
  assert.deepEqual(owners.list(LABEL).map(({ node }) => node), ["c"]);
  owners.note(definitionPath("c", 100), null);
  assert.deepEqual(owners.list(LABEL).map(({ node }) => node), ["a"]);
});

Deno.test("a label leads only to the volume that has it now", () => {
  const labels = new VolumeLabels();
  const rest = { storage: "pentad", bytes: 512, snapshots: [], claim: null, rollback: null };
  const store = (disk: string, name: string, remains: Record<string, string> | null = null) =>
    labels.note(volumePath(disk), printVolume({ ...rest, name, remains }));
  const look = () => [LABEL, OTHER].map((label) => labels.findDisk(label));

  store("first", LABEL);
  store("second", LABEL);
  store("first", OTHER);
  assert.deepEqual(look(), ["second", "first"]);
  assert.ok(labels.findDevice(`pentad:${LABEL}`)?.endsWith(LABEL));
  assert.equal(labels.findDevice(`local-lvm:${LABEL}`), null);
  store("second", LABEL, { b: "/dev/pve/pentad-second" });
  store("first", "base-200-disk-0");
  assert.deepEqual(look(), [null, null]);
});

Deno.test("a command takes the name that is shown, and never guesses between two disks", () => {
  const disks = [
    { name: "web" },
    { name: LABEL, volume: `pentad:${OTHER}` },
    { name: "later", volume: `pentad:${LABEL}` },
  ];
  for (const disk of disks) assert.equal(resolveDisk(disks, showDiskName(disk)), disk.name);
  assert.equal(resolveDisk(disks, OTHER), LABEL);
  assert.throws(() => resolveDisk(disks, LABEL), /ambiguous/);
});

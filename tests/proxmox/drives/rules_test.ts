/** The cache mode, the faults of drives, and the offer of the storage. */
import assert from "node:assert/strict";
import { listDrives } from "../../../mod/base/proxmox/drives.ts";
import { storagesOf } from "../../../mod/base/proxmox/storages.ts";
import { planOffer, updateOffer } from "../../../mod/proxmox/drives/offer.ts";
import { addCacheMode, listDriveFaults } from "../../../mod/proxmox/drives/rules.ts";
import {
  findSkippedFlush,
  findSlowMode,
  findUnsafeMode,
  type OpenDrive,
  usesThreads,
} from "../../../mod/proxmox/drives/verdicts.ts";
import { formatDrive } from "../storage/qemu_drives.ts";

const VOLUME = "pentad:vm-1-disk-0";
const THIN = "lvmthin: local-lvm\n\tvgname pve\n\tthinpool data\n\nnfs: nas\n\n";

Deno.test("only replicated hard disks without a mode get one", () => {
  // It belongs at each +.
  for (
    const marked of [
      `scsi0: ${VOLUME},size=1G+\nscsi1: local-lvm:vm-1-disk-1\n#scsi2: ${VOLUME}\n`,
      `virtio0: shared=1,file=/dev/pentad/a+\n[PENDING]\nsata0: ${VOLUME}+\n[old]\nsata0: ${VOLUME}`,
      ...["efidisk0", "tpmstate0", "unused0", "rootfs", "lock: clone\nscsi0"].map((key) =>
        `${key}: ${VOLUME}`
      ),
      ...["cache=none", "aio=native", "media=cdrom"].map((option) => `ide0: ${VOLUME},${option}`),
      "ide2: pentad:vm-1-cloudinit,media=cdrom",
    ]
  ) {
    const wanted = marked.replaceAll("+", ",aio=threads,cache=writethrough");
    assert.equal(addCacheMode(marked.replaceAll("+", "")), wanted === marked ? null : wanted);
    assert.equal(addCacheMode(wanted), null);
  }
});

Deno.test("a mode that the line has is kept, and only the other one is added", () => {
  for (
    const [has, gets] of [["cache=writeback", "aio=threads"], [
      "aio=io_uring",
      "cache=writethrough",
    ]]
  ) {
    assert.equal(addCacheMode(`scsi0: ${VOLUME},${has}`), `scsi0: ${VOLUME},${has},${gets}`);
  }
});

Deno.test("a user's own writethrough stays distinct from pentad's", () => {
  assert.equal(addCacheMode(`scsi0: ${VOLUME},cache=writethrough`), null);
});

Deno.test("direct I/O is a fault on a plain disk, and on a volume only beside an older host", () => {
  for (
    const [line, counts] of [
      [`${VOLUME},cache=none`, [1, 0]],
      [`${VOLUME},aio=native`, [1, 0]],
      [`${VOLUME},cache=unsafe`, [1, 1]],
      ["/dev/pentad/a,cache=none", [1, 1]],
    ] as const
  ) {
    const count = (hasOldHost: boolean) =>
      listDriveFaults("nodes/a/qemu-server/1.conf", `scsi0: ${line}`, new Map(), hasOldHost).length;
    assert.deepEqual([true, false].map(count), counts, line);
  }
});

Deno.test("a running drive is judged by how it was opened", () => {
  const guest = { id: "vm:1", kind: "vm", vmid: 1, node: "a" } as const;
  const usual = `${VOLUME},aio=threads,cache=writethrough`;
  const cached = { isDirect: false, hasWriteCache: false };
  const table: readonly [string, Partial<OpenDrive>, RegExp][] = [
    [usual, {}, /^$/],
    [`${VOLUME},cache=directsync`, { hasWriteCache: false }, /^$/],
    [usual, { isCopied: false }, /^ha.cache-mode .*copies can differ/],
    [`${VOLUME},cache=none`, { isCopied: false }, /^ha.cache-mode/],
    ["/dev/pentad/a,cache=writethrough", { isCopied: false }, /^ha.cache-mode/],
    ["/dev/pentad/a,cache=writethrough", { ...cached, isCopied: false }, /^$/],
    [usual, { hasWriteCache: false }, /^ha.slow-drive .*no write cache.* run qm reboot 1$/],
    [usual, cached, /^ha.slow-drive .*without direct I\/O migrate the guest/],
    [usual, { ...cached, isCopied: false, kernelFault: "gone" }, /kernel of a .*\(gone\)/],
    [`${VOLUME},cache=writeback`, cached, /line has cache=writeback .*qm set 1/],
  ];
  const fast = {
    isDirect: true,
    isCopied: true,
    hasWriteCache: true,
    lacksIoUring: false,
    kernelFault: null,
  };
  for (const [line, facts, expected] of table) {
    const [drive] = listDrives(`scsi0: ${line}`);
    assert(drive);
    const open = { ...fast, ...facts, drive };
    const found = findUnsafeMode(guest, open) ?? findSlowMode(guest, open);
    assert.match(Object.values(found ?? {}).join(" "), expected, line);
  }
});

Deno.test("a drive can lose a confirmed write if its QEMU lacks the io_uring that it needs", () => {
  const guest = { id: "vm:1", kind: "vm", vmid: 1, node: "a" } as const;
  const table: readonly [line: string, hasWriteCache: boolean, fix: RegExp][] = [
    [`virtio0: ${VOLUME}`, false, /^on a, see that the sysctl .* or run qm reboot 1$/],
    [`scsi0: ${VOLUME},cache=writeback`, true, /^on a, see that the sysctl/],
    [`virtio0: ${VOLUME},cache=writeback`, true, /^$/],
    [
      "sata0: /dev/pentad/a,aio=threads,cache=writethrough",
      false,
      /qm set 1 --sata0 '?\/dev\/pentad\/a,cache=writethrough,aio=io_uring'?; then run qm reboot 1$/,
    ],
  ];
  for (const [line, hasWriteCache, fix] of table) {
    const [drive] = listDrives(line);
    assert(drive);
    const open = { drive, hasWriteCache, isDirect: false, isCopied: false, kernelFault: null };
    assert.match(findSkippedFlush(guest, { ...open, lacksIoUring: true })?.fix ?? "", fix, line);
    assert.equal(findSkippedFlush(guest, { ...open, lacksIoUring: false }), null, line);
  }
});

Deno.test("both of QEMU's formats show whether a drive uses threads", () => {
  const drives = listDrives(`scsi0: ${VOLUME}\nscsi1: ${VOLUME}`);
  for (const version of [9, 10]) {
    const find = (aio: string) => {
      const command = formatDrive({ path: "/dev/a", cache: "writethrough", aio }, version);
      return drives.filter((drive) => usesThreads(command, drive)).map(({ key }) => key);
    };
    assert.deepEqual(["threads", "io_uring"].map(find), [["scsi0"], []], `version ${version}`);
  }
});

Deno.test("a drive's fault comes with its remedy", () => {
  const edit =
    /^on a, run qm set 1 --scsi0 '?pentad:vm-1-disk-0,aio=threads,cache=writethrough'?; then/;
  for (
    const [rest, fix] of [
      ...["cache=none", "cache=directsync", "cache=unsafe", "aio=native"].map((each) =>
        [`,${each}`, edit] as const
      ),
      [`,cache=none\n[PENDING]\nscsi0: ${VOLUME},cache=writeback`, /^reboot/],
      [",cache=writeback\nunused0: nas:1/a.raw", /^$/],
      ["\nunused0: local-lvm:vm-1-disk-0", /--delete unused0$/],
    ] as const
  ) {
    const faults = listDriveFaults(
      "nodes/a/qemu-server/1.conf",
      `scsi0: ${VOLUME}${rest}`,
      storagesOf(THIN),
      true,
    );
    assert.match(faults.map((each) => each.fix).join(), fix);
  }
});

Deno.test("one node offers the storage once both have the pool, and never again", () => {
  const a = { node: "a", members: ["b", "a"], storages: storagesOf(THIN), active: ["local-lvm"] };
  const b = { ...a, node: "b" };
  const half = updateOffer("", a) ?? "";
  assert.deepEqual([planOffer(half, a), updateOffer(half, { ...b, active: [] })], [null, null]);
  const both = updateOffer(half, b) ?? "";
  assert.equal(
    planOffer(both, a)?.join(" "),
    "pvesm add pentad pentad --vgname pve --thinpool data --content images,rootdir --shared 1 --nodes a,b",
  );
  const added = { ...a, storages: storagesOf(`${THIN}pentad: pentad\n`) };
  for (const facts of [b, added, { ...a, members: ["a", "b", "c"] }]) {
    assert.equal(planOffer(both, facts), null);
  }
  const done = updateOffer(both, added) ?? "";
  assert.deepEqual([planOffer(done, a), updateOffer(done, a)], [null, null]);
});

Deno.test("hosts that were installed on ZFS are offered a storage in their dataset", () => {
  const storages = storagesOf("rbd: ceph\n\tpool rbd\n\nzfspool: local-zfs\n\tpool rpool/data\n");
  const a = { node: "a", members: ["a", "b"], storages, active: ["ceph", "local-zfs"] };
  const both = updateOffer(updateOffer("", a) ?? "", { ...a, node: "b" }) ?? "";
  assert.equal(both, "a rpool/data\nb rpool/data\n");
  assert.match(planOffer(both, a)?.join(" ") ?? "", /pentad --pool rpool\/data --content/);
});

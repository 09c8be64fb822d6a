/** How a copy of a virtual machine is booted for a test. */
import assert from "node:assert/strict";
import { readTestMachine } from "../../../mod/ha/agents/vm/boot_test.ts";

const TEXT = [
  ...["name: shop", "memory: 64", "agent: 1", "bios: ovmf", "efidisk0: disk:vars"],
  ...["scsi0: disk:shop,serial=abc", "ide2: /srv/install.iso,media=cdrom"],
  ...["net0: virtio=02:00:00:00:00:01,bridge=vmbr0", "serial0: /dev/ttyS0"],
  ...["args: -netdev user,id=x -device e1000,netdev=x", ""],
].join("\n");

Deno.test("a test machine is isolated from the outside world, and persists nothing", () => {
  const machine = readTestMachine(TEXT);
  assert.ok(!("why" in machine), "why" in machine ? machine.why : "");
  assert.deepEqual(machine.paths, ["disk:vars", "disk:shop"]);
  assert.deepEqual([machine.memoryMib, machine.hasAgent], [64, true]);
  const files = new Map([["disk:vars", "/dev/vg/vars"], ["disk:shop", "/dev/vg/shop"]]);
  const words = machine.command({ vmid: 100, kvm: false, sockets: "/run/t", files });
  assert.deepEqual(words.slice(1, 3), ["-name", "boot-test-100"]);
  const all = words.join(" ");
  for (const word of ["netdev", "/dev/ttyS0", "install.iso", "vmbr0", "disk:"]) {
    assert.ok(!all.includes(word), word);
  }
  const drives = words.filter((_, at) =>
    words[at - 1] === "-drive" && !/readonly=on/.test(all[at] ?? "")
  );
  const writable = drives.filter((drive) => drive.includes("file=/dev/vg/"));
  assert.equal(writable.length, 2);
  for (const drive of writable) assert.match(drive, /snapshot=on/);
});

Deno.test("a definition with errors is not booted", () => {
  const machine = readTestMachine("memory: lots\n");
  assert.match("why" in machine ? machine.why : "", /line 1/);
});

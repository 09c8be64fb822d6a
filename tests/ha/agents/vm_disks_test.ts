/** Who gets a replicated disk on a host: virtual machines, a resource `disk:NAME`, and users. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { SKIPS_FLUSHES } from "../../../mod/base/problem/running_faults.ts";
import { warningsOf } from "../../../mod/explain/mod.ts";
import type { VmAction } from "../../../mod/ha/agents/action.ts";
import type { Done, Starting } from "../../../mod/ha/agents/agent_driver.ts";
import type { Failure } from "../../../mod/ha/agents/ocf/ocf.ts";
import { readVmConfig } from "../../../mod/ha/agents/vm/config.ts";
import { connectDisks, type DiskPlace } from "../../../mod/ha/agents/vm/late_disks.ts";
import { withDevices } from "../../../mod/ha/agents/vm/late_disks.ts";
import { vmCommand } from "../../../mod/ha/agents/vm/qemu_command.ts";
import { needsIoUring } from "../../../mod/ha/agents/vm/write_through.ts";
import { VmDisks } from "../../../mod/ha/agents/vm/replicated_disks.ts";
import type { Operation, ProcessPort } from "../../../mod/host/ports.ts";
import { healthy } from "../../api/fakes/healthy.ts";

const ACTION: VmAction = { kind: "vm", vmid: 100, file: null, by: null, remarks: [] };

/** A host with DRBD; `said` supplies the output of its programs. */
class Host {
  role = "Secondary";
  found = "/dev/drbd200\n16384\n";
  /** Replaces `found` until the daemon has answered. */
  unattached: string | null = null;
  dstate = "UpToDate/UpToDate";
  askStatus: number | null = 0;
  /** The resources that have a record. */
  readonly held = new Set<string>();
  readonly ran: string[] = [];
  readonly disks = new VmDisks(this.#processes());

  start(id: string, isKilled = () => false): Starting<VmAction> {
    const spec = { node: "nodeA", timeoutMs: null, action: ACTION, calledOff: isKilled };
    return { ...spec, id: resourceId(id) };
  }

  /** Returns the disks, or why the virtual machine does not get them. */
  find(spec = this.start("vm:100"), names = ["data"]): string | readonly DiskPlace[] {
    const results: (Failure | readonly DiskPlace[])[] = [];
    this.disks.find(spec, names, (found) => void results.push(found));
    const [result = []] = results;
    return "why" in result ? `${result.scope}: ${result.why}` : result;
  }

  #processes(): ProcessPort {
    const port: Partial<ProcessPort> = {
      places: { path: "/usr/bin", ocf: "" },
      note: (id) => this.held.has(id) ? "{}" : null,
      operate: (operation, done) => done(this.#answer(operation)),
    };
    return port as ProcessPort;
  }

  #answer({ command }: Operation) {
    const words = command.slice(command[0] === "sh" ? 4 : 0).join(" ");
    this.ran.push(words);
    if (command[0] === "pentad-copy") {
      this.unattached = null;
      return { status: this.askStatus, failure: null, output: "" };
    }
    if (words.startsWith("drbdadm dstate")) {
      return { status: 0, failure: null, output: `${this.dstate}\n` };
    }
    const output = command[0] === "sh" ? `${this.role}\n${this.unattached ?? this.found}` : "";
    return { status: 0, failure: null, output };
  }
}

function ends(operation: (done: Done) => void): string | null {
  let result: string | null = "it does not end";
  operation((failure) => void (result = failure?.why ?? null));
  return result;
}

const PLACE = { name: "data", isShared: false, device: "/dev/drbd200", bytes: 8 * 1024 ** 2 };

Deno.test("a virtual machine acquires its disk, and releases it when it stops", () => {
  const host = new Host();
  assert.deepEqual(host.find(), [PLACE]);
  const spec = { id: resourceId("vm:100"), timeoutMs: 1000 };
  assert.equal(ends((done) => host.disks.promote(spec, [PLACE], done)), null);
  assert.deepEqual(host.ran, ["role data", "pentad-copy before-promotion data", "primary data"]);
  const [step, more] = host.disks.demotions([PLACE]);
  assert.ok(step?.undo === "command" && more === undefined);
  assert.deepEqual(step.command.slice(-2), ["secondary", "data"]);
});

Deno.test("after a boot, a virtual machine waits until the daemon has attached its disk", () => {
  for (const unattached of ["", "/dev/drbd200\n0\n"]) {
    const host = new Host();
    host.unattached = unattached;
    assert.deepEqual(host.find(), [PLACE]);
  }
});

Deno.test("a disk already in use on this node is refused, so that it is not taken from its user later", () => {
  const host = new Host();
  host.role = "Primary";
  assert.match(String(host.find()), /^once: disk data is in use on this node/);
  host.role = "Secondary";
  host.askStatus = 6;
  assert.match(String(host.find()), /^node: the copy of disk data on this node is old/);
  host.askStatus = 0;
  host.found = "";
  assert.match(String(host.find()), /^node: disk data is not ready here/);
});

Deno.test("only one of two virtual machines that start at the same time gets the disk", () => {
  const host = new Host();
  let isKilled = false;
  assert.deepEqual(host.find(host.start("vm:100", () => isKilled)), [PLACE]);
  assert.equal(host.find(host.start("vm:101")), "once: vm:100 is using disk data");
  assert.deepEqual(host.find(host.start("vm:100", () => isKilled)), [PLACE], "it may try again");
  host.disks.release(resourceId("vm:100"));
  assert.deepEqual(host.find(host.start("vm:101", () => isKilled)), [PLACE]);
  isKilled = true;
  assert.deepEqual(host.find(), [PLACE], "everything was killed");
});

Deno.test("a failed search leaves the disk available to others", () => {
  const host = new Host();
  host.askStatus = 6;
  assert.match(String(host.find()), /is old/);
  host.askStatus = 0;
  assert.deepEqual(host.find(host.start("vm:101")), [PLACE]);
});

Deno.test("a disk that is also a resource stays with that resource, and its guest cannot migrate live", () => {
  const host = new Host();
  assert.equal(host.disks.migrationFault(["data"]), null);
  host.held.add("disk:data");
  assert.match(String(host.find()), /^once: disk:data has not started yet/);
  host.role = "Primary";
  const shared = { ...PLACE, isShared: true };
  assert.deepEqual(host.find(), [shared]);
  assert.deepEqual(host.disks.demotions([shared]), []);
  host.ran.length = 0;
  const spec = { id: resourceId("vm:100"), timeoutMs: 1000 };
  assert.equal(ends((done) => host.disks.promote(spec, [shared], done)), null);
  assert.deepEqual(host.ran, []);
  assert.match(host.disks.migrationFault(["data"]) ?? "", /^disk:data is also a separate resource/);
});

Deno.test("a guest may migrate only if both copies are current and connected", () => {
  const host = new Host();
  const confirm = () => ends((done) => host.disks.confirm(resourceId("vm:100"), ["data"], done));
  assert.equal(confirm(), null);
  for (const dstate of ["UpToDate/DUnknown", "UpToDate/Outdated", "Diskless/UpToDate", ""]) {
    host.dstate = dstate;
    assert.match(confirm() ?? "", /the other copy of disk data is not current/, dstate);
  }
});

const TEXT = "bios: ovmf\nefidisk0: disk:vars,efitype=2m\n" +
  "scsi0: disk:data,cache=none,discard=on\nvirtio0: /dev/vg/own\n";
const PLACES = [PLACE, { ...PLACE, name: "vars", device: "/dev/drbd201" }];

Deno.test("a definition names a replicated disk like any other, and QEMU gets its device", () => {
  const { config, faults } = readVmConfig(TEXT);
  assert.deepEqual(faults, []);
  const ground = { vmid: 100, kvm: false, sockets: "" };
  const words = vmCommand(withDevices(config, PLACES), ground).join(" ");
  assert.match(words, / if=pflash,unit=1,format=raw,size=131072,file=\/dev\/drbd201 /);
  assert.match(words, / file=\/dev\/drbd200,if=none,id=drive-scsi0,/);
  assert.match(words, / file=\/dev\/vg\/own,if=none,id=drive-virtio0,/);
  for (
    const [line, why] of [
      ["scsi0: disk:data,format=qcow2", /a replicated disk must use the raw format/],
      ["scsi0: disk:data\nscsi1: disk:data", /disk:data is used twice/],
      [Array.from({ length: 17 }, (_, at) => `scsi${at}: disk:d${at}`).join("\n"), /more than 16/],
      ["scsi0: disk:100/vm-100-disk-0.raw", /is a Proxmox VE storage volume/],
    ] as const
  ) assert.match(readVmConfig(line).faults[0]?.why ?? "", why);
});

Deno.test("a waiting QEMU has empty, read-only disks until the guest runs", () => {
  const config = withDevices(readVmConfig(TEXT).config, PLACES);
  const late = new Map(PLACES.map(({ device, bytes }) => [device, bytes]));
  const words = vmCommand(config, { vmid: 100, kvm: false, sockets: "", late });
  assert.ok(!words.some((word) => word.includes("/dev/drbd")));
  const empty = "file.driver=null-co,file.size=8388608,file.read-zeroes=on,file.read-only=on";
  for (const node of ["scsi0", "efidisk0"]) {
    assert.ok(words.some((word) => word.includes(`node-name=${node},${empty}`)), node);
  }
  const commands = connectDisks(config, { places: PLACES, firmwareBytes: 131_072 });
  assert.deepEqual(commands.map(({ execute }) => execute), [
    ...["blockdev-add", "blockdev-reopen", "blockdev-add", "blockdev-reopen"],
  ]);
  assert.deepEqual(commands[1]?.arguments, {
    options: [{
      ...{ driver: "raw", "node-name": "efidisk0", file: "efidisk0-device", size: 131_072 },
      cache: { direct: false, "no-flush": false },
    }],
  });
  assert.deepEqual(commands[2]?.arguments, {
    ...{ driver: "host_device", "node-name": "scsi0-device", filename: "/dev/drbd200" },
    cache: { direct: false, "no-flush": false },
    discard: "unmap",
  });
});

Deno.test("QEMU 10 opens a replicated disk with io_uring, also after a migration", () => {
  const needs = (version: string) => needsIoUring(`QEMU emulator version ${version}`);
  assert.deepEqual(["7.2.22", "9.2.0", "10.0.13", "11.0.0"].map(needs), [false, false, true, true]);
  assert.deepEqual(["9.2.0", "10.0.13", "?", "This is perl 36.0"].map(needsIoUring), [
    false,
    true,
    false,
    false,
  ]);

  const config = withDevices(readVmConfig(TEXT).config, PLACES);
  const ground = { vmid: 100, kvm: false, sockets: "", ioUring: ["/dev/drbd200"] };
  const listDrives = (late: ReadonlyMap<string, number>) =>
    vmCommand(config, { ...ground, late }).filter((word) => word.includes("aio=io_uring"));
  assert.deepEqual(listDrives(new Map()).map((word) => word.split(",")[0]), ["file=/dev/drbd200"]);
  assert.deepEqual(listDrives(new Map([["/dev/drbd200", PLACE.bytes]])), []);

  const commands = connectDisks(config, { places: PLACES, firmwareBytes: 1, usesIoUring: true });
  assert.deepEqual(commands[2]?.arguments, {
    driver: "host_device",
    "node-name": "scsi0-device",
    filename: "/dev/drbd200",
    cache: { direct: false, "no-flush": false },
    discard: "unmap",
    aio: "io_uring",
  });
});

Deno.test("status warns of a machine whose QEMU lacks the io_uring that it needs", () => {
  const status = healthy();
  const resources = status.resources.slice(0, 1).map((each) => ({
    ...each,
    detail: SKIPS_FLUSHES,
  }));
  const [warning, ...others] = warningsOf({ ...status, resources });
  assert.deepEqual([warning?.code, others], ["ha.cache-mode", []]);
  assert.match(warning?.fix ?? "", /kernel\.io_uring_disabled to 1.* pentad ha restart /);
});

Deno.test("a guest never writes to a replicated disk straight from its own memory", () => {
  const modes = {
    "disk:data": "writethrough",
    "disk:data,cache=none": "writethrough",
    "disk:data,cache=directsync": "writethrough",
    "disk:data,cache=writeback": "writeback",
    "/dev/vg/own": "none",
  };
  for (const [drive, mode] of Object.entries(modes)) {
    assert.equal(readVmConfig(`scsi0: ${drive}`).config.disks[0]?.cache, mode, drive);
  }
});

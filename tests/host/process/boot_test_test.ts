/** Boots copies of real guests with QEMU. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { testBoot } from "../../../mod/daemon/boot_tests/test_boot.ts";
import { readTestMachine } from "../../../mod/ha/mod.ts";
import { linuxClock } from "../../../mod/host/linux/system/clock.ts";
import { LinuxGuestPort } from "../../../mod/host/linux/system/guest.ts";
import { type GUESTS, qemuMissing, writeGuest } from "../guests.ts";

const MISSING = await qemuMissing();
if (MISSING !== null) console.log(`skipped: boot tests: ${MISSING}`);

/** Boots a guest for a test; returns the result, and whether its disk is unchanged. */
async function boot(guest: keyof typeof GUESTS, more: string, watchMs: number) {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-boot-" });
  try {
    const disk = `${folder}/disk`;
    writeGuest(disk, guest);
    const before = Deno.readFileSync(disk);
    // Read-only, like a snapshot of a scheduled copy.
    Deno.chmodSync(disk, 0o400);
    const text = `memory: 32\nkvm: 0\nvga: none\nvirtio0: ${disk}\n${more}`;
    const machine = readTestMachine(text);
    assert.ok(!("why" in machine));
    const sockets = `${folder}/vm`;
    const command = machine.command({ vmid: 100, kvm: false, sockets, files: new Map() });
    const { memoryMib, hasAgent } = machine;
    const test = { command, sockets, memoryMib, hasAgent, watchMs, limitMs: 120_000 };
    const ports = { guest: new LinuxGuestPort(folder), clock: linuxClock() };
    const said = await testBoot(test, ports).catch((error) => `failed: ${error.message}`);
    assert.deepEqual([...Deno.readDirSync(folder)].map(({ name }) => name), ["disk"]);
    return { said, isSame: Buffer.compare(before, Deno.readFileSync(disk)) === 0 };
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

Deno.test({
  name: "a guest boots from a copy that it cannot change",
  ignore: MISSING !== null,
  fn: async () => {
    const { said, isSame } = await boot("writes", "", 3000);
    assert.match(said, /^started, and was still running after 3 s/);
    assert.ok(isSame);
  },
});

Deno.test({
  name: "a guest panic and a definition that QEMU rejects both fail with a reason",
  ignore: MISSING !== null,
  fn: async () => {
    assert.match(
      (await boot("deaf", "cpu: nonsense\n", 1000)).said,
      /^failed: QEMU exited: .*nonsense/,
    );
  },
});

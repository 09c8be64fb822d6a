/** Declares a test of the emergency stop and the pause, on a real kernel with DRBD. @module */
import assert from "node:assert/strict";
import { INSTALLED_KERNEL } from "../../../scripts/lab/kernel.ts";
import { Lab } from "../../../scripts/lab/lab.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const PROGRAM = new URL("../programs/pause_main.ts", import.meta.url).pathname;
const SECONDS = 400;

/** `variables` are set for the program, which has the scenes. */
export function testPause(name: string, variables = ""): void {
  Deno.test({
    name,
    ignore: isSkipped(
      "a pause on DRBD",
      labMissing() ?? programsMissing("drbdsetup", "iptables-legacy", "dmsetup"),
    ),
    sanitizeOps: false,
    sanitizeResources: false,
    fn: async () => {
      // Debian's newer user-mode kernels have no iptables.
      const lab = await Lab.make({ hosts: 1, memory: "512M", kernel: INSTALLED_KERNEL.command });
      try {
        const program = (await lab.program(PROGRAM)).join(" ");
        const traces = "cat /run/pause/keeper.log /proc/drbd; dmesg | tail -n 70";
        const script =
          `env ${variables} ${program} ${program} > /run/out 2>&1 || (${traces}); cat /run/out`;
        const output = await lab.host(1).must(`timeout ${SECONDS} ${script}`);
        assert.ok(output.includes("playTakeover has passed"), output);
      } finally {
        await lab.close();
      }
    },
  });
}

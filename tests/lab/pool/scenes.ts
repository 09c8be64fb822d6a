/** Declares a test that plays scenes of `pool_main.ts` on a lab host. @module */
import assert from "node:assert/strict";
import { Lab } from "../../../scripts/lab/lab.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const PROGRAM = new URL("pool_main.ts", import.meta.url).pathname;
const SECONDS = 900;

export function testScenes(name: string, scenes: readonly string[]): void {
  Deno.test({
    name,
    ignore: isSkipped(name, labMissing() ?? programsMissing("drbdsetup", "thin_dump")),
    sanitizeOps: false,
    sanitizeResources: false,
    async fn() {
      const lab = await Lab.make({ hosts: 1, memory: "512M" });
      try {
        const program = (await lab.program(PROGRAM)).join(" ");
        const traces = "cat /run/pool/keeper.log; dmsetup status; dmesg | tail -n 30";
        const play = `timeout ${SECONDS} ${program} ${scenes.join(" ")} -- ${program}`;
        const output = await lab.host(1).must(
          `${play} > /run/out 2>&1 || (${traces}); cat /run/out`,
        );
        console.log(output);
        assert.deepEqual(scenes.filter((scene) => !output.includes(`${scene} has passed`)), []);
      } finally {
        await lab.close();
      }
    },
  });
}

/** Services that version 0.2.0 has protected gain this version's behavior from its package alone. */
import assert from "node:assert/strict";
import { THIRD_RELEASE } from "../../mod/base/build/build.ts";
import { releaseMissing } from "../daemon/built.ts";
import { isSkipped } from "../support/skip.ts";
import { findMissing } from "./bed/bed.ts";
import { buildPackage, buildReleasedPackage } from "./packages.ts";
import { parsePlan } from "./plan.ts";
import { Run } from "./run.ts";

const NAME = "a pair of 0.2.0 upgrades under writes, and then survives a reboot and a power cut";
const MISSING = releaseMissing(THIRD_RELEASE) ?? await findMissing();
/** The passwords and the reboot meet servers that the old version has started. */
const STEPS = [
  "mariadb/root-password",
  "postgresql/superuser-password",
  "reboot",
  "mariadb/unit-limits",
  "postgresql/unit-limits",
  "power-cut",
];

Deno.test({ name: NAME, ignore: isSkipped(NAME, MISSING) }, async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
  try {
    const run = new Run({
      deb: await buildPackage(folder),
      upgradeFrom: await buildReleasedPackage(folder, THIRD_RELEASE),
      steps: parsePlan(STEPS),
      services: ["postgresql", "mariadb", "nginx"],
      showEvidence: console.log,
    });
    assert.deepEqual(await run.play(), []);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

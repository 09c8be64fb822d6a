/** A short run of the twin. */
import assert from "node:assert/strict";
import { isSkipped } from "../support/skip.ts";
import { findMissing } from "./bed/bed.ts";
import { buildPackage } from "./packages.ts";
import { parsePlan } from "./plan.ts";
import { Run } from "./run.ts";
import { SERVICES } from "./services.ts";

const NAME = "a protected pair is no worse off than one server";
const STEPS = [
  "postgresql/unlogged-table",
  "nginx/deploy",
  "protect",
  "mariadb/root-password",
  "redis/rotate-password",
  "postgresql/superuser-password",
  "nginx/https",
  "redis/acl-user",
  "postgresql/asynchronous-commit",
  "postgresql/restart",
  "reboot",
  "mariadb/role",
  "postgresql/alter-system",
  "standby-hangs",
  "move",
];

Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
  try {
    const deb = await buildPackage(folder);
    const run = new Run({
      deb,
      steps: parsePlan(STEPS),
      services: SERVICES,
      showEvidence: console.log,
    });
    assert.deepEqual(await run.play(), []);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

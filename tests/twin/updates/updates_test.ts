/**
 * `pentad update` with the real apt, on one bed. The seed chooses two cases besides the good one;
 * `-- NAME…` or `-- all` after the file's name overrides that.
 */
import assert from "node:assert/strict";
import { commitSeed } from "../../support/seed.ts";
import { isSkipped } from "../../support/skip.ts";
import { Bed, findMissing } from "../bed/bed.ts";
import { buildPackage } from "../packages.ts";
import { CASES } from "./cases.ts";
import { Site } from "./site.ts";

const NAME = "an update loses nothing, and the same command continues";

function chooseCases(): readonly string[] {
  const [good = "", ...others] = Object.keys(CASES);
  if (Deno.args.length > 0) return Deno.args[0] === "all" ? [good, ...others] : Deno.args;
  // The seed's remainder has already chosen this file's turn.
  const seed = Math.floor(commitSeed() / 60);
  const kinds = Map.groupBy(others, (name) => name.startsWith("cut-"));
  return [good, ...kinds.values().map((names) => names[seed % names.length] ?? "")];
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async () => {
  const names = chooseCases();
  assert.ok(names.every((name) => name in CASES), `The cases are ${Object.keys(CASES).join(" ")}`);
  const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
  const site = new Site(await Bed.make());
  try {
    await site.open(await buildPackage(folder));
    for (const name of names) {
      console.log(`${(performance.now() / 1000).toFixed(0)} s: case ${name}`);
      await site.beginCase();
      await CASES[name]?.(site);
      await site.expectUpdated();
    }
  } catch (error) {
    console.log(await site.bed.collectEvidence());
    throw error;
  } finally {
    await site.close();
    Deno.removeSync(folder, { recursive: true });
  }
});

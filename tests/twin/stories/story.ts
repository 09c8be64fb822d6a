/** A story is a fixed list of steps, which the same run plays and the same oracle judges as a drawn plan. @module */
import assert from "node:assert/strict";
import type { Release } from "../../../mod/base/build/build.ts";
import { releaseMissing } from "../../daemon/built.ts";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped } from "../../support/skip.ts";
import { type BedOptions, findMissing } from "../bed/bed.ts";
import type { Procedure } from "../lifecycle/procedure.ts";
import { buildPackage, buildReleasedPackage } from "../packages.ts";
import { parsePlan } from "../plan.ts";
import { Run } from "../run.ts";
import type { Service } from "../services/all.ts";

const MISSING = await findMissing();

export interface Story {
  readonly services: readonly Service[];
  readonly steps: readonly string[];
  /** The steps that only this story has. */
  readonly procedures?: Readonly<Record<string, Procedure>>;
  readonly bed?: BedOptions;
  /** The pair runs this release until the step `upgrade`. */
  readonly release?: Release;
}

/** Defines the test of a story. After `--`, the command line may name other steps, and `--keep-going`. */
export function testStory(
  name: string,
  { services, steps, procedures, bed, release }: Story,
): void {
  const given = Deno.args.filter((word) => word !== "--keep-going");
  const plan = parsePlan(given.length > 0 ? given : steps, procedures);
  const missing = MISSING ?? (release === undefined ? null : releaseMissing(release));

  Deno.test({ name, ignore: isSkipped(name, missing) }, async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
    try {
      const run = new Run({
        deb: await buildPackage(folder),
        upgradeFrom: release && await buildReleasedPackage(folder, release),
        steps: plan,
        services,
        bed,
        keepsGoing: Deno.args.includes("--keep-going"),
        showEvidence: console.log,
      });
      assert.deepEqual(await run.play(), []);
    } finally {
      Deno.removeSync(folder, { recursive: true });
    }
  });
}

/** Returns one block of a section in docs/backups.md. */
export function readRecipe(heading: string, index: number): string {
  return shellBlocks("backups.md", heading)[index] ??
    assert.fail(`"${heading}" has no block ${index}`);
}

/** Programs are protected without a word about their files, and lose their host. */
import assert from "node:assert/strict";
import { isSkipped } from "../../support/skip.ts";
import { Bed, findMissing } from "../bed/bed.ts";
import { buildPackage } from "../packages.ts";
import { addLater, keepHabits } from "./later.ts";
import { PACKAGES, PROGRAMS } from "./programs.ts";
import { Trial } from "./trial.ts";

const NAME = "what a service is seen to use is there after a power cut";

Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
  const bed = await Bed.make({ packages: PACKAGES, disks: PROGRAMS.length });
  try {
    await bed.open(await buildPackage(folder), []);
    await play(new Trial(bed, PROGRAMS));
  } catch (error) {
    console.log(await bed.collectEvidence());
    throw error;
  } finally {
    await bed.close();
    Deno.removeSync(folder, { recursive: true });
  }
});

async function play(trial: Trial): Promise<void> {
  const { bed } = trial;
  await trial.setUp();
  for (const program of PROGRAMS) {
    assert.match(await trial.protect(program), /survives the loss of any one host/);
  }
  for (const program of PROGRAMS) await trial.write(program);
  for (const program of PROGRAMS) await trial.expectSame(program);
  await keepHabits(trial);
  const expectAdditions = await addLater(trial);
  // Not all of them flush what they confirm, and one server would lose that too.
  await bed.rack.must("nodeA", "sync -f /var/lib/pentad-services/*");
  await bed.cutPower("nodeA");
  await trial.expectAllOn("nodeB");
  for (const program of PROGRAMS) await trial.expectSame(program);
  await expectAdditions();
  await bed.boot("nodeA");
  await trial.expectQuiet("nodeB");
}

/** Protected services meet their administrator's habits, a new standby, and their own end. */
import { isSkipped } from "../../support/skip.ts";
import { Bed, findMissing } from "../bed/bed.ts";
import { buildPackage } from "../packages.ts";
import { CAST, DATABASES, SCENES } from "./life.ts";
import { PACKAGES } from "./programs.ts";
import { Trial } from "./trial.ts";

const NAME = "a protected service is one thing, from a cluster file to unprotect";

Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
  const bed = await Bed.make({ packages: PACKAGES, disks: CAST.length + 1 });
  try {
    await bed.open(await buildPackage(folder), DATABASES);
    const trial = new Trial(bed, CAST);
    for (const scene of SCENES) {
      await scene(trial);
      console.log(`${(performance.now() / 1000).toFixed(0)} s: ${scene.name}`);
    }
  } catch (error) {
    console.log(await bed.collectEvidence());
    throw error;
  } finally {
    await bed.close();
    Deno.removeSync(folder, { recursive: true });
  }
});

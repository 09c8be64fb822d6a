/**
 * `deno run -A tests/lab/booted/large/story_main.ts` takes many files on a sparse disk through
 * `protect`, a power cut, a replaced copy, growth and `unprotect`, with real DRBD and thin pools. It
 * prints the time, pause and memory of each step, and fails if a file or a write is lost. It needs root.
 *
 *   --size SIZE     of the disk; default: 4T
 *   --files N       default: 1000000
 *   --package FILE  installs this Debian package instead of building one, also on a kept site
 *   --keep DIR      uses the site in this directory, or creates it there, and leaves it
 *   --from STEP     continues a kept site with this step of story.ts
 *
 * @module
 */
import { parseSize } from "../../../../mod/base/size.ts";
import { labMissing } from "../../../../scripts/lab/missing.ts";
import { parseArguments, refuseArguments } from "../../../../scripts/usage.ts";
import { printEvidence } from "../evidence.ts";
import { log } from "../servers/steps.ts";
import { provideSite } from "../site.ts";
import { allowLargeProcesses, createPools, makeLargeSite } from "./hosts.ts";
import { HEADING, measureStep } from "./measure.ts";
import { checkFiles, STEPS } from "./story.ts";

const { values } = parseArguments({
  options: {
    size: { type: "string", default: "4T" },
    files: { type: "string", default: "1000000" },
    from: { type: "string", default: "protect" },
    package: { type: "string" },
    keep: { type: "string" },
  },
});
const diskBytes = parseSize(values.size) ?? refuseArguments(`"${values.size}" is not a size`);
if (!/^[1-9]\d*$/.test(values.files)) refuseArguments(`"${values.files}" is not a number of files`);
const first = Object.keys(STEPS).indexOf(values.from);
if (first < 0) refuseArguments(`"${values.from}" is not one of: ${Object.keys(STEPS).join(", ")}`);
const missing = labMissing();
if (missing !== null) throw new Error(`The lab cannot run here: ${missing}`);

using _limit = allowLargeProcesses();
const site = await provideSite(values, (given) => makeLargeSite(given, Number(values.files)));
const rows = [HEADING];
try {
  await site.protect([]);
  await createPools(site);
  for (const [name, step] of Object.entries(STEPS).slice(first)) {
    const row = await measureStep(site, name, () => step(site, diskBytes));
    log(row);
    rows.push(row);
  }
  await checkFiles(site);
  log("every file is as it was");
} catch (error) {
  await printEvidence(site);
  throw error;
} finally {
  console.log(rows.join("\n"));
  site.hangUp();
  if (values.keep === undefined) await site.lab.close();
}

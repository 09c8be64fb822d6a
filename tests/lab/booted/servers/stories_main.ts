/**
 * `deno run -A tests/lab/booted/servers/stories_main.ts` protects whole servers on a pair that boots
 * Debian 13, with real DRBD. It fails after a lost write, or if two machines have one address. It
 * needs root, QEMU and dnsmasq.
 *
 *   --only A,B      plays these of the stories in stories.ts
 *   --package FILE  installs this Debian package instead of building one, also on a kept site
 *   --keep DIR      uses the site in this directory, or creates it there, and leaves it running
 *
 * @module
 */
import { labMissing } from "../../../../scripts/lab/missing.ts";
import { parseArguments, refuseArguments } from "../../../../scripts/usage.ts";
import { programsMissing } from "../../../support/skip.ts";
import { printEvidence } from "../evidence.ts";
import { BootedSite, provideSite } from "../site.ts";
import { SOURCE_NAMES } from "./source.ts";
import { log } from "./steps.ts";
import { STORIES } from "./stories.ts";

const { values } = parseArguments({
  options: { only: { type: "string" }, package: { type: "string" }, keep: { type: "string" } },
});
const known = Object.keys(STORIES);
const stories = (values.only?.split(",") ?? known).map((name) => ({
  name,
  play: STORIES[name] ?? refuseArguments(`"${name}" is not one of: ${known.join(", ")}`),
}));
const missing = labMissing() ?? programsMissing("qemu-system-x86_64", "dnsmasq", "redis-cli");
if (missing !== null) throw new Error(`The lab cannot run here: ${missing}`);

const site = await provideSite(values, (given) => BootedSite.makeBare(given, SOURCE_NAMES.length));
try {
  await site.protect([]);
  for (const { name, play } of stories) {
    await play(site);
    log(`ok ${name}`);
  }
} catch (error) {
  await printEvidence(site);
  throw error;
} finally {
  site.hangUp();
  if (values.keep === undefined) await site.lab.close();
}

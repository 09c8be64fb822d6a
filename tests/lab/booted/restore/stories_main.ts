/**
 * `deno run -A tests/lab/booted/restore/stories_main.ts` restores a whole server from its snapshots,
 * on a pair that boots Debian 13, with real DRBD and dm-thin. It fails if a write is missing that was
 * confirmed before the snapshot. It needs root, and the clients of PostgreSQL and MariaDB.
 *
 *   --only A,B      plays these of ransomware, cuts and manual (only the first)
 *   --package FILE  installs this Debian package instead of building one, also on a kept site
 *   --keep DIR      uses the site in this directory, or creates it there, and leaves it running
 *
 * @module
 */
import { labMissing } from "../../../../scripts/lab/missing.ts";
import { parseArguments, refuseArguments } from "../../../../scripts/usage.ts";
import { programsMissing } from "../../../support/skip.ts";
import { printEvidence } from "../evidence.ts";
import { INSTALL_KEY } from "../recovery/hosts.ts";
import { log } from "../servers/steps.ts";
import { BootedSite, provideSite } from "../site.ts";
import { CLIENT_PROGRAMS } from "./clerks.ts";
import { playCuts, playManual } from "./cuts.ts";
import { playRansomware } from "./ransomware.ts";
import { Scene } from "./scene.ts";

const STORIES: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  ransomware: playRansomware,
  cuts: playCuts,
  manual: playManual,
};

const { values } = parseArguments({
  options: {
    only: { type: "string", default: "ransomware" },
    package: { type: "string" },
    keep: { type: "string" },
  },
});
const stories = values.only.split(",").map((name) => ({
  name,
  play: STORIES[name] ?? refuseArguments(`there is no story "${name}"`),
}));
const missing = labMissing() ?? programsMissing(...CLIENT_PROGRAMS);
if (missing !== null) throw new Error(`The lab cannot run here: ${missing}`);

const scripts = { nodeA: INSTALL_KEY, nodeB: INSTALL_KEY };
const site = await provideSite(values, (given) => BootedSite.makeBare({ ...given, scripts }, 1));
try {
  const scene = await Scene.open(site);
  for (const { name, play } of stories) {
    await play(scene);
    log(`ok ${name}`);
  }
} catch (error) {
  await printEvidence(site);
  throw error;
} finally {
  site.hangUp();
  if (values.keep === undefined) await site.lab.close();
}

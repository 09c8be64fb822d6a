/**
 * `deno run -A tests/lab/booted/scenes_main.ts` plays faults on a pair with a witness that boots
 * Debian 13, under numbered writes. It prints a line for each scene, and fails after a reset, a lost
 * write, answers from two hosts, or an untruth of `status`. It needs root.
 *
 *   --only A,B      plays these scenes, in this order; --list names all of them
 *   --times N       plays each scene N times (1)
 *   --round N       begins with this round (1); some scenes differ from round to round
 *   --services A,B  protects these of nginx, postgresql and guest (all three)
 *   --package FILE  installs this Debian package instead of building one, also on a kept site
 *   --keep DIR      uses the site in this directory, or creates it there, and leaves it running;
 *                   `PENTAD_LAB=DIR deno task lab down` removes it
 *
 * @module
 */
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { parseArguments, refuseArguments, wholeArgument } from "../../../scripts/usage.ts";
import { describeResult, playScene } from "./play.ts";
import { type SceneName, SCENES } from "./scenes.ts";
import { SERVICE_NAMES } from "./services.ts";
import { BootedSite, provideSite } from "./site.ts";

const { values } = parseArguments({
  options: {
    only: { type: "string" },
    list: { type: "boolean" },
    times: { type: "string", default: "1" },
    round: { type: "string", default: "1" },
    services: { type: "string" },
    package: { type: "string" },
    keep: { type: "string" },
  },
});

function select<Name extends string>(known: readonly Name[], list?: string): readonly Name[] {
  return list?.split(",").map((word) => {
    return known.find((name) => name === word) ??
      refuseArguments(`"${word}" is not one of: ${known.join(", ")}`);
  }) ?? known;
}

async function main(): Promise<void> {
  const scenes = select(Object.keys(SCENES) as SceneName[], values.only);
  const services = select(SERVICE_NAMES, values.services);
  const times = wholeArgument("times", values.times);
  const first = wholeArgument("round", values.round) - 1;
  if (values.list) return console.log(scenes.join("\n"));
  const missing = labMissing();
  if (missing !== null) throw new Error(`The lab cannot run here: ${missing}`);

  const site = await provideSite(values, BootedSite.make);
  try {
    await site.protect(services);
    for (let round = first; round < first + times; round++) {
      for (const name of scenes) {
        const result = await playScene(site, name, round);
        console.log(describeResult(result));
        if (result.complaints.length > 0) Deno.exitCode = EXIT.failed;
      }
    }
  } finally {
    site.hangUp();
    if (values.keep === undefined) await site.lab.close();
  }
}

await main();

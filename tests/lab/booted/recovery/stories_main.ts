/**
 * `deno run -A tests/lab/booted/recovery/stories_main.ts` loses booted hosts for good, and recovers
 * with nothing but what the console and `pentad status` say. Each story ends with a protected pair
 * that has every confirmed upload. It needs root and Chromium.
 *
 *   --only A,B      plays these of console, dead-host and host-and-witness (all three)
 *   --record DIR    saves each screen's status document, and pictures of the console, in DIR
 *   --package FILE  installs this Debian package instead of building one, also on a kept site
 *   --keep DIR      uses the site in this directory, or creates it there, and leaves it running;
 *                   `PENTAD_LAB=DIR deno task lab down` removes it
 *
 * @module
 */
import assert from "node:assert/strict";
import { labMissing } from "../../../../scripts/lab/missing.ts";
import { parseArguments, refuseArguments } from "../../../../scripts/usage.ts";
import { CHROMIUM_MISSING } from "../../../support/browser.ts";
import { printEvidence } from "../evidence.ts";
import { log } from "../reader.ts";
import { type BootedSite, findNode, type NodeName, provideSite } from "../site.ts";
import { replaceThroughConsole } from "./console_story.ts";
import { makeSite, Uploads } from "./hosts.ts";
import { Operator } from "./operator.ts";

const { values } = parseArguments({
  options: {
    only: { type: "string" },
    record: { type: "string" },
    package: { type: "string" },
    keep: { type: "string" },
  },
});

/** Each story kills the active host, so the replica that the story before has made must serve. */
type Story = (site: BootedSite, active: NodeName, standby: NodeName) => Promise<void>;

const STORIES: Readonly<Record<string, Story>> = {
  async "console"(site, active, standby) {
    await replaceThroughConsole(site, { active, standby }, async (name, { page }) => {
      if (values.record) await page.screenshot({ path: `${values.record}/${name}.png` });
    });
  },

  async "dead-host"(site, active, standby) {
    await site.cutPower(active);
    const commands = await createOperator(site, standby, "dead-host").recover();
    assert.deepEqual(commands, [`pentad deploy ${active} --replace`]);
  },

  async "host-and-witness"(site, active, standby) {
    await site.cutPower(active, "witness");
    const commands = await createOperator(site, standby, "host-and-witness").recover();
    assert.deepEqual(commands, [
      "pentad config force-single --accept-risk=data-loss",
      `pentad node confirm-dead ${active} --yes`,
      `pentad deploy ${active} --replace`,
      "pentad witness set root@HOST",
      "pentad config rm ha/still_electable",
    ]);
  },
};

function createOperator(site: BootedSite, node: NodeName, story: string): Operator {
  let count = 0;
  return new Operator(site, node, async () => {
    if (values.record === undefined) return;
    const text = JSON.stringify(await site.nodes[node].status(), null, 2);
    await Deno.writeTextFile(`${values.record}/${story}-${++count}.json`, `${text}\n`);
  });
}

async function play(site: BootedSite, stories: readonly (readonly [string, Story])[]) {
  await site.protect(["nginx"]);
  const uploads = new Uploads(site);
  await uploads.checkAndAdd();

  for (const [name, story] of stories) {
    const active = findNode(await site.heal(), "nginx") ?? assert.fail("nginx does not run");
    log(`${name}: ${active} is active`);
    await story(site, active, active === "nodeA" ? "nodeB" : "nodeA");
    log(`ok ${name}: nginx is protected, and has all ${await uploads.checkAndAdd()} uploads`);
  }
}

const names = values.only?.split(",") ?? Object.keys(STORIES);
const stories = names.map((name) =>
  [name, STORIES[name] ?? refuseArguments(`there is no story "${name}"`)] as const
);
const missing = labMissing() ?? CHROMIUM_MISSING;
if (missing !== null) throw new Error(`The stories cannot run here: ${missing}`);

const site = await provideSite(values, makeSite);
try {
  await play(site, stories);
} catch (error) {
  await printEvidence(site);
  throw error;
} finally {
  site.hangUp();
  if (values.keep === undefined) await site.lab.close();
}

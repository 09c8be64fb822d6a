/**
 * README's first block, word for word, at root's terminals on three machines that boot a minimal
 * Debian 13, with the Debian package and the default settings. A power cut under writes and README's
 * `unprotect` follow.
 *
 * What differs from a reader's machines:
 *
 * - They reach no mirror. The packages that pentad recommends are installed already, and apt finds nginx
 *   in a local repository.
 * - The package has the executable that unpacks itself, and no licence texts.
 * - Each host has a second interface, for the test's terminal. `scripts/lab/debian/image.ts` masks the
 *   timers and a few other units.
 * - A lab host that is reset stays off, so the test switches it on again at once.
 * - An agent may need seconds to mount a directory there. The drill may report slow starts, and exit
 *   with 3 for them, but for nothing else.
 * - nginx has a second site, which accepts uploads into a directory with synchronous writes.
 */
import assert from "node:assert/strict";
import manifest from "../../../deno.json" with { type: "json" };
import { provideMinimalImage } from "../../../scripts/lab/debian/image.ts";
import {
  bootMachines,
  findAddress,
  findHost,
  MACHINE_NAMES,
} from "../../../scripts/lab/debian/machines.ts";
import type { Lab } from "../../../scripts/lab/lab.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { promised } from "../../support/promised.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { buildPackage } from "../../twin/packages.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import { LabNode } from "../lab_node.ts";
import { Client } from "../protect/case.ts";
import { NGINX, SITE } from "../protect/nginx.ts";
import { typeCommand } from "./terminal.ts";

const README = Deno.readTextFileSync(new URL("../../../README.md", import.meta.url));
const LINES = README.split("```")[1]?.trim().split("\n") ?? [];
const UNPROTECT = /`(pentad unprotect .*?)`/.exec(README)?.[1];
const ADDRESS = /--address ([\d.]+)/.exec(LINES.join("\n"))?.[1] ?? "";

const missing = labMissing() ?? programsMissing("debootstrap", "curl");

Deno.test({
  name: "README's commands protect nginx, which survives a drill and a power cut",
  ignore: isSkipped("README's commands", missing),
  sanitizeOps: false,
  sanitizeResources: false,
  async fn() {
    const lab = await bootReadersMachines();
    const nodes = [new LabNode(lab, 1), new LabNode(lab, 2)] as const;
    try {
      await play(lab, nodes);
    } catch (error) {
      for (const node of nodes) console.log(await node.events());
      for (const host of lab.hosts) console.log(`${host.name}: ${host.console().slice(-4000)}`);
      throw error;
    } finally {
      for (const node of nodes) node.hangUp();
      await lab.close();
    }
  },
});

/** Boots the machines as README finds them: nodeA runs nginx, and each has a copy of pentad in root's home. */
async function bootReadersMachines(): Promise<Lab> {
  const work = Deno.makeTempDirSync({ prefix: "pentad-readme-" });
  const deb = `pentad_${manifest.version}_amd64.deb`;
  try {
    return await bootMachines({
      image: await provideMinimalImage(),
      files: { [deb]: await buildPackage(work), pentad: `${work}/pentad` },
      scripts: {
        nodeA: `cp /mnt/${deb} .\napt-get install -y nginx\n${SITE}`,
        nodeB: `cp /mnt/${deb} .`,
        witness: "cp /mnt/pentad .",
      },
    });
  } finally {
    Deno.removeSync(work, { recursive: true });
  }
}

async function play(lab: Lab, [a, b]: readonly [LabNode, LabNode]): Promise<void> {
  const [protect = "", drill = ""] = LINES.slice(-2);
  assert.match(protect, /^nodeA# pentad protect nginx /);
  assert.match(drill, /^nodeB# pentad drill kill nodeA /);
  const client = new Client({ lab }, NGINX);
  await client.goOn(findAddress("nodeA"));

  let screen = "";
  for (const line of LINES.slice(0, -2)) {
    const ticket = /^pentad-witness-\S+$/m.exec(screen)?.[0] ?? "TICKET";
    screen = await typeLine(lab, line.replace("TICKET", ticket));
  }
  screen = await client.writeDuring(findAddress("nodeA"), typeLine(lab, protect));
  assert.match(screen, /survives the loss of any one host/);
  // nginx confirms an upload without flushing it, so a single server would lose some too.
  await a.host.must("chattr +S +D /var/www/orders && sync -f /var/www/orders");
  await client.goOn(ADDRESS);

  await client.writeDuring(ADDRESS, bootAfterReset(a, typeLine(lab, drill)));
  await assertServes(b, a);
  await client.goOn(ADDRESS);

  await waitUntilProtected(a);
  await client.writeDuring(ADDRESS, cutPower(client, b, a));
  await client.goOn(ADDRESS);
  await b.boot();
  await waitUntilProtected(b);
  await assertServes(a, b);

  await client.writeDuring(ADDRESS, typeLine(lab, `nodeA# ${UNPROTECT}`));
  await client.goOn(findAddress("nodeA"));
  assert.deepEqual(await observe(a), { runs: true, hasDisk: false, hasAddress: false });
  await a.host.must("systemctl is-enabled nginx");
  await b.until("nothing is left", ({ resources, disks = [] }) => {
    return resources.length + disks.length === 0;
  }, BEGIN_SECONDS);
  log(`${client.count} confirmed writes are there`);
}

function log(text: string): void {
  console.log(`${(performance.now() / 1000).toFixed(0)} s: ${text}`);
}

/** Types a line such as `nodeA# pentad status` on the host that its prompt names. */
async function typeLine(lab: Lab, line: string): Promise<string> {
  const [, prompt, command = ""] = /^(\w+)# (.*)/.exec(line) ?? [];
  const name = MACHINE_NAMES.find((each) => each === prompt);
  assert.ok(name !== undefined, `no host has the prompt of "${line}"`);
  log(line);
  // Without the trial move that `protect` offers, the drill is the standby's first start.
  const answer = (question: string) => question.includes("a move there and back") ? "no" : "yes";
  const { code, screen } = await typeCommand(findHost(lab, name), command, answer);
  console.log(screen);
  assert.ok(code === 0 || (code === 3 && reportsOnlySlowStarts(screen)), `${line}: exit ${code}`);
  return screen;
}

function reportsOnlySlowStarts(screen: string): boolean {
  const remarks = screen.split("\n").filter((line) => line.startsWith("! "));
  return remarks.length > 0 && remarks.every((line) => / took .* to start on nodeB$/.test(line));
}

/** Boots the victim as soon as the drill has reset it, which is long before it can be proven dead. */
async function bootAfterReset(victim: LabNode, drill: Promise<string>): Promise<void> {
  await Promise.race([victim.host.gone(BEGIN_SECONDS), drill]);
  assert.equal(victim.host.pid(), null, "the drill resets the host");
  await victim.boot();
  await drill;
}

async function cutPower(client: Client, victim: LabNode, heir: LabNode): Promise<void> {
  const { count } = client;
  await until("the client writes", BEGIN_SECONDS, () => client.count > count + 2);
  await victim.host.cut();
  log("the power is cut");
  await heir.until("the other host takes over", ({ resources, node: own }) => {
    return resources.every(({ state, node }) => state === "started" && node === own?.name);
  }, BEGIN_SECONDS);
  log("the other host has taken over");
}

async function waitUntilProtected(node: LabNode): Promise<void> {
  await node.until("nginx is protected", ({ protection }) => {
    return protection?.protected === true;
  }, BEGIN_SECONDS);
}

async function assertServes(active: LabNode, standby: LabNode): Promise<void> {
  const all = { runs: true, hasDisk: true, hasAddress: true };
  assert.deepEqual(await observe(active), all, "the other host has taken over");
  const left = await observe(standby);
  promised(!Object.values(left).includes(true), `the standby is idle: ${JSON.stringify(left)}`);
}

/** Asks the host's kernel, not pentad. */
async function observe({ host }: LabNode) {
  const seen = await host.must("ps -e -o comm=; cat /proc/mounts; ip -o addr");
  return {
    runs: /^nginx$/m.test(seen),
    hasDisk: /^\/dev\/drbd\d+ \/var\/www /m.test(seen),
    hasAddress: seen.includes(` ${ADDRESS}/`),
  };
}

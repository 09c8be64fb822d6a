/**
 * Services as Debian installs them are protected with the command in docs/protect.md, lose their
 * host while clients use them, and become plain services again. All cases share one pair, with real
 * systemd and DRBD, and one power cut.
 *
 * PENTAD_LAB_SERVICES="nginx nfs-server" selects the services. By default it is only the NFS server,
 * because `../booted/single_unit_test.ts` has nginx.
 */
import assert from "node:assert/strict";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import { type Case, Client } from "./case.ts";
import { NFS } from "./nfs.ts";
import { NGINX } from "./nginx.ts";
import { Site } from "./site.ts";

const ALL: readonly Case[] = [NGINX, NFS];
const WANTED = Deno.env.get("PENTAD_LAB_SERVICES") || NFS.name;
const CASES = WANTED.split(" ").map((word) =>
  ALL.find(({ name }) => name === word) ?? assert.fail(`there is no service "${word}"`)
);

const missing = labMissing() ?? programsMissing("drbdadm", "systemctl") ??
  CASES.map((each) => each.missing).find((why) => why !== null) ?? null;

interface Served {
  readonly served: Case;
  readonly client: Client;
}

Deno.test({
  name: `${WANTED}: protect, a power cut and unprotect lose no confirmed write`,
  ignore: isSkipped("services on DRBD", missing),
  sanitizeOps: false,
  sanitizeResources: false,
  fn: () => Site.use(play),
});

async function play(site: Site): Promise<void> {
  const all = CASES.map((served) => ({ served, client: new Client(site, served) }));
  const step = (what: string, take: () => Promise<void>) => take().then(() => site.tell(what));
  for (const each of all) await step(`${each.served.name} is protected`, () => protect(site, each));
  const standby = await describeStandby(site, site.nodes[1]);
  await step("their host loses power, and the clients go on", () => takeOver(site, all));
  await step("the host returns, or is replaced", async () => {
    const scripts = CASES.flatMap(({ equipment }) => equipment ?? []);
    if (scripts.length < CASES.length) await site.whole();
    else await site.replaceFirst(() => site.run(site.nodes[0], scripts.join("\n")));
    await site.untilProtected(site.nodes[0]);
    assert.equal(await describeStandby(site, site.nodes[0]), standby);
    for (const { served, client } of all) await client.goOn(served.address);
  });
  for (const each of all) await step(`${each.served.name} has more room`, () => grow(site, each));
  for (const each of all) await step(`${each.served.name} is plain`, () => unprotect(site, each));
  await site.nodes[1].until("nothing is left", ({ resources, disks = [] }) => {
    return resources.length + disks.length === 0;
  }, BEGIN_SECONDS);
}

async function describeStandby(site: Site, node: LabNode): Promise<string> {
  const units = CASES.map(({ unit }) => unit).join(" ");
  const script =
    `systemctl show -p UnitFileState,ActiveState ${units}; cat /etc/systemd/system/*.d/pentad.conf || :`;
  return (await site.run(node, script)).out;
}

async function protect(site: Site, { served, client }: Served): Promise<void> {
  const [first] = site.nodes;
  const home = site.lab.network.address(first.name, 1);
  await served.install(site);
  await client.goOn(home);
  const work = site.run(first, `${commandIn(served.heading, served)} ${served.options ?? ""}`);
  const { out, err } = await (served.writesDuringProtect ? client.writeDuring(home, work) : work);
  console.log(err + out);
  assert.match(out, /survives the loss of any one host/);
  await site.slowDownMonitors();
  await client.goOn(served.address);
}

async function takeOver(site: Site, all: readonly Served[]): Promise<void> {
  const [first, second] = site.nodes;
  await site.untilProtected(second);
  for (const { served } of all) await served.beforeCut?.(site, first);
  await first.host.cut();
  await second.until("h2 takes over", ({ resources }) => {
    return resources.every(({ state, node }) => state === "started" && node === second.name);
  }, BEGIN_SECONDS);
  for (const { served, client } of all) {
    await client.goOn(served.address);
    await served.check?.(site, second);
  }
}

/** The command is given on the standby. */
async function grow(site: Site, { served, client }: Served): Promise<void> {
  const [first, second] = site.nodes;
  const script = `df -BM --output=size /var/lib/pentad-services/${served.name} | tail -n 1`;
  const measure = async () => parseInt((await site.run(second, script)).out);
  const before = await measure();
  await site.run(first, `pentad protect ${served.name} --size ${2 * before + 16}M --yes`);
  assert.ok(await measure() >= 2 * before);
  await client.goOn(served.address);
}

async function unprotect(site: Site, { served, client }: Served): Promise<void> {
  const [first, second] = site.nodes;
  const { name, unit, address, writesDuringProtect } = served;
  await served.beforeUnprotect?.(site);
  const work = site.run(first, commandIn("The way back", served).replace("nginx", name));
  console.log((await (writesDuringProtect ? client.writeDuring(address, work) : work)).err);
  await site.run(second, `systemctl is-enabled ${unit}; systemctl is-active ${unit}`);
  await client.goOn(site.lab.network.address(second.name, 1));
  await served.check?.(site, second);
  console.log(`${client.count} confirmed writes are there`);
}

/** The manual's command, with the lab's address and the answer to its question. */
function commandIn(heading: string, { address }: Case): string {
  const [block = ""] = shellBlocks("protect.md", heading);
  return `${block.replace(/192\.0\.2\.\d+/, address).trim()} --yes`;
}

/**
 * Services as Debian installs them are protected with the command in docs/protect.md, lose their
 * host while a client uses them, and become plain services again. All cases share one pair, with
 * real systemd and DRBD. `--filter` selects cases.
 */
import assert from "node:assert/strict";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import { type Case, Client } from "./case.ts";
import { NFS } from "./nfs.ts";
import { NGINX } from "./nginx.ts";
import { Site } from "./site.ts";

const CASES: readonly Case[] = [NGINX, NFS];

const missing = labMissing() ?? programsMissing("drbdadm", "systemctl");

let made: Promise<Site> | null = null;
Deno.test.afterAll(async () => await (await made?.catch(() => null))?.close());

for (const served of CASES) {
  const name =
    `${served.name} is protected with one command, survives a power cut, and is unprotected`;
  Deno.test({
    name,
    ignore: isSkipped(name, missing ?? served.missing),
    sanitizeOps: false,
    sanitizeResources: false,
    fn: async () => {
      const site = await (made ??= Site.make());
      try {
        await play(site, served);
      } catch (error) {
        for (const node of site.nodes) console.log(`${node.log()}\n${await node.events()}`);
        throw error;
      }
    },
  });
}

async function play(site: Site, served: Case): Promise<void> {
  const [first, second] = site.nodes;
  const [firstAddress = "", secondAddress = ""] = site.nodes.map(({ name }) =>
    site.lab.network.address(name, 1)
  );
  const client = new Client(site, served);
  const step = stepper(site);
  await step("the service runs with data", async () => {
    await site.whole();
    await served.install(site);
    await client.goOn(firstAddress);
  });
  await step("it is protected", async () => {
    const work = site.run(first, `${commandIn(served.heading, served)} ${served.options ?? ""}`);
    const { out, err } =
      await (served.writesDuringProtect ? client.writeDuring(firstAddress, work) : work);
    console.log(err + out);
    assert.match(out, /survives the loss of any one host/);
    await client.goOn(served.address);
  });
  await step("its host loses power, and the client goes on", async () => {
    await site.untilProtected(second);
    await served.beforeCut?.(site, first);
    await first.host.cut();
    await second.until("h2 takes over", ({ resources }) => {
      return resources.every(({ state, node }) => state === "started" && node === second.name);
    }, BEGIN_SECONDS);
    await client.goOn(served.address);
    await served.check?.(site, second);
  });
  await step("the host returns", async () => {
    await site.whole();
    await site.untilProtected(first);
    await client.goOn(served.address);
  });
  await step("it is a plain service again", async () => {
    const command = commandIn("The way back", served).replace("nginx", served.name);
    const work = site.run(first, command);
    console.log(
      (await (served.writesDuringProtect ? client.writeDuring(served.address, work) : work)).err,
    );
    await site.run(
      second,
      `systemctl is-enabled ${served.unit}; systemctl is-active ${served.unit}`,
    );
    await second.until("nothing is left", ({ resources, disks = [] }) => {
      return resources.length + disks.length === 0;
    }, BEGIN_SECONDS);
    await client.goOn(secondAddress);
    await served.check?.(site, second);
    await served.end?.(site);
  });
  console.log(`${client.count} confirmed writes are there`);
}

/** The manual's command, with the lab's address and the answer to its question. */
function commandIn(heading: string, { address }: Case): string {
  const [block = ""] = shellBlocks("protect.md", heading);
  return `${block.replace(/192\.0\.2\.\d+/, address).trim()} --yes`;
}

/** Returns a function that takes a step, and prints its duration and the hosts' processor time. */
function stepper({ lab }: Site): (what: string, take: () => Promise<void>) => Promise<void> {
  return async (what, take) => {
    const began = performance.now();
    await take();
    const work = lab.hosts.map((host) => host.workSeconds().toFixed(0)).join(" + ");
    const seconds = ((performance.now() - began) / 1000).toFixed(0);
    console.log(`${what} (${seconds} s; the hosts have worked ${work} s since their boot)`);
  };
}

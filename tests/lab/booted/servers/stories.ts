/** The stories of whole servers on booted hosts. Each leaves the site without a service. @module */
import assert from "node:assert/strict";
import { infoAt } from "../../../../mod/host/linux/fs/files.ts";
import { findAddress } from "../../../../scripts/lab/debian/machines.ts";
import { BEGIN_SECONDS, isWhole } from "../../forming.ts";
import type { BootedSite } from "../site.ts";
import { cutEachTask } from "./cuts.ts";
import { installDepot, serveDhcp } from "./depot.ts";
import { CONFIGURE_REDIS, Ledger } from "./ledger.ts";
import { DROP_DOCUMENTS, installOffice, Source } from "./source.ts";
import { command, deleteVolumes, log, loseHost } from "./steps.ts";

const INSTALLERS = { office: installOffice, depot: installDepot };
const SURVIVES = /survives the loss of any one host/;
/** No newer GRUB may exist, so its scripts run through a reinstallation. */
const UPGRADE = `exec 2>&1; export DEBIAN_FRONTEND=noninteractive
apt-get -y full-upgrade; apt-get -y reinstall grub-pc; dpkg --audit; sync`;

export const STORIES: Readonly<Record<string, (site: BootedSite) => Promise<void>>> = {
  "debian-12": playDepot,
  "host-cuts": playCuts,
  // It comes last, because it changes nodeA for good.
  "node": playNode,
};

/** Boots a source, which a kept site may have already. */
export async function bootSource(site: BootedSite, name: keyof typeof INSTALLERS): Promise<Source> {
  const source = new Source(site.lab, name);
  if (infoAt(source.host.disk) === null) {
    await INSTALLERS[name](source);
    await source.admit(site.host("nodeA"));
  }
  await source.reset();
  await source.expectServing("source");
  return source;
}

async function playCuts(site: BootedSite): Promise<void> {
  const office = await bootSource(site, "office");
  await cutEachTask(site, office);
  await office.host.cut();
}

async function playDepot(site: BootedSite): Promise<void> {
  await using _dhcp = serveDhcp(new Source(site.lab, "depot"));
  const depot = await bootSource(site, "depot");
  await using ledger = await Ledger.start(site.lab, depot.address);
  const expectServing = async (side: "source" | "server") => {
    await depot.expectServing(side);
    assert.match(await depot.run("ip -4 -oneline address show ens3"), / dynamic /);
    log(`the ${side} serves: ${await ledger.check()}`);
  };
  const formerKernel = await depot.run("uname -r");

  // With room for snapshots, the grown disk would be larger than a lab host's own.
  const protect = "pentad protect server:depot --source root@depot --no-snapshots --yes";
  assert.match(await command(site, "nodeA", protect), SURVIVES);
  await expectServing("server");

  await command(site, "nodeA", "pentad protect depot --size 2G --yes");
  assert.ok(parseInt(await depot.run("df -m --output=size / | tail -1")) > 1900, "it has grown");
  await depot.reset();
  log((await depot.run(UPGRADE)).match(/^(Setting up|\d+ upgraded).*/gm)?.join("\n") ?? "");
  const newKernel = await depot.run("linux-version list | linux-version sort | tail -1");
  assert.notEqual(newKernel, formerKernel, "the mirror has a security update of the kernel");
  await expectServing("server");

  await loseHost(site);
  await expectServing("server");

  await command(site, "nodeA", "pentad unprotect depot --yes");
  await expectServing("source");
  await depot.reset();
  await expectServing("source");
  assert.equal(await depot.run("uname -r; findmnt -no SOURCE /var"), `${newKernel}\n/dev/vda2`);
  log(`GRUB has booted ${newKernel} in place of ${formerKernel}`);

  await depot.host.cut();
  await deleteVolumes(site, "depot");
}

/** The server keeps nodeA's address. Two refusals print the commands that give the host a new one. */
async function playNode(site: BootedSite): Promise<void> {
  const address = findAddress("nodeA");
  const protect = `pentad protect server:own --address ${address}/24 --waive interface:vec0 --yes`;
  const listRemedies = async () =>
    (await command(site, "nodeA", `! ${protect}`)).match(/(?<=run: ).*/g) ?? assert.fail();
  const install = [DROP_DOCUMENTS, "apt-get install -y redis-server", CONFIGURE_REDIS];
  await site.run("nodeA", `${install.join("\n")}\nsystemctl restart redis-server; sync`);
  await using ledger = await Ledger.start(site.lab, address);
  const expectOnHost = async (state: "active" | "inactive") => {
    log(await ledger.check());
    assert.equal(await site.run("nodeA", "systemctl is-active redis-server || :"), state);
  };

  await command(site, "nodeA", `NEW=192.0.2.11; ${(await listRemedies())[0]}`);
  const [here, there = ""] = await listRemedies();
  await command(site, "nodeA", here);
  await command(site, "nodeB", there);
  await site.nodes.nodeA.until("it is whole", isWhole, BEGIN_SECONDS);

  assert.match(await command(site, "nodeA", protect), SURVIVES);
  await expectOnHost("inactive");
  await loseHost(site);
  await expectOnHost("inactive");

  await command(site, "nodeB", "pentad unprotect own --yes");
  await expectOnHost("active");
  await deleteVolumes(site, "own");
  await site.cutPower("nodeA");
  await site.boot("nodeA");
  await site.nodes.nodeA.until("it is whole", isWhole, BEGIN_SECONDS);
  await expectOnHost("active");
}

/** A booted pair on which the last release protects a whole server, PostgreSQL, a job and a guest. @module */
import assert from "node:assert/strict";
import { provideImage } from "../../../../scripts/lab/debian/image.ts";
import { editDisk, MACHINE_NAMES } from "../../../../scripts/lab/debian/machines.ts";
import { must } from "../../../../scripts/lab/shell.ts";
import { writeGuest } from "../../../host/guests.ts";
import { bootSource } from "../servers/stories.ts";
import { SERVICES } from "../services.ts";
import { BootedSite, findNode, NODE_NAMES, type NodeName } from "../site.ts";
import { INSTALL_JOB, protectJob } from "./job.ts";

const SERVER = "server:office";

/** The paths of the two Debian packages, by the names that the manual gives them. */
export type Packages = Readonly<Record<"OLD.deb" | "NEW.deb", string>>;

const STORE_PACKAGES = "cp /mnt/OLD.deb /mnt/NEW.deb /root";

/** Returns machines that have the older package installed, and both packages in root's home. */
export async function provideReleasedSite(packages: Packages, keep?: string): Promise<BootedSite> {
  const kept = keep === undefined ? null : await BootedSite.open(keep);
  if (kept === null) return await makeSite(packages, keep);

  await kept.replacePackage(packages["OLD.deb"]);
  await Deno.copyFile(packages["NEW.deb"], `${kept.lab.share}/NEW.deb`);
  for (const name of MACHINE_NAMES) await editDisk(kept.lab, name, STORE_PACKAGES);
  return kept;
}

/** Protects what an earlier run has not protected, and returns the node on which all of it runs. */
export async function protectAll(site: BootedSite): Promise<NodeName> {
  await site.protect(["postgresql", "guest"]);
  const { resources, jobs = [] } = await site.heal();
  if (jobs.length === 0) await protectJob(site);
  if (!resources.some(({ id }) => id === SERVER)) await protectServer(site);

  // The server is the slowest to move, so the others join it.
  const status = await site.heal();
  const host = status.resources.find(({ id }) => id === SERVER)?.node;
  const active = NODE_NAMES.find((name) => name === host) ?? assert.fail("the server has no host");
  for (const service of ["postgresql", "guest"] as const) {
    if (findNode(status, service) === active) continue;
    await site.run(active, `${SERVICES[service].move} ${active}`);
    await site.until(
      `${service} moves`,
      async () => findNode(await site.heal(), service) === active,
    );
  }
  return active;
}

async function protectServer(site: BootedSite): Promise<void> {
  const office = await bootSource(site, "office");
  // The power cut is followed by a comparison of the copies, so the disk is small.
  const protect = `pentad protect ${SERVER} --source root@office --size 512M --yes`;
  await site.host("nodeA").must(`${protect} && sync`);
  await office.expectServing("server");
  await office.host.cut();
}

/** The hosts have only what the older package recommends, as after a real installation of it. */
async function makeSite(packages: Packages, folder?: string): Promise<BootedSite> {
  const deb = packages["OLD.deb"];
  const recommended = (await must("dpkg-deb", "--field", deb, "Recommends")).trim();
  const image = await provideImage("upgrade", [recommended, "postgresql", "qemu-system-x86"]);
  const node = [STORE_PACKAGES, SERVICES.postgresql.install, SERVICES.guest.install, INSTALL_JOB]
    .join("\n");
  const scripts = { nodeA: node, nodeB: node, witness: STORE_PACKAGES };

  const guest = Deno.makeTempFileSync({ prefix: "pentad-guest-" });
  try {
    writeGuest(guest, "counts");
    const files = { ...packages, "guest.raw": guest };
    return await BootedSite.makeBare({ deb, image, files, scripts, ...folder && { folder } }, 1);
  } finally {
    Deno.removeSync(guest);
  }
}

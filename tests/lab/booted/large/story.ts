/**
 * The life of a large service. Its files pass through every copy: from nodeA to nodeB, from there to
 * the copy that replaces nodeA's, and back to nodeA's own file system, where they are checked.
 *
 * @module
 */
import assert from "node:assert/strict";
import { PREPARE_UPLOADS } from "../../../../scripts/bench/outage/clusters/web.ts";
import { editDisk } from "../../../../scripts/lab/debian/machines.ts";
import { BEGIN_SECONDS } from "../../forming.ts";
import { command } from "../servers/steps.ts";
import { ADDRESSES } from "../services.ts";
import { type BootedSite, findNode, NODE_NAMES } from "../site.ts";
import { CHECK_FILES, POOL } from "./hosts.ts";

const GROWTH = 1.25;
/** A copy that takes this long hangs. */
const COPY_SECONDS = 3600;
/** The kernel has no modules, so it lacks DRBD. */
const ADD_KERNEL = "mkdir -p /lib/modules/99.1; depmod 99.1; touch /boot/vmlinuz-99.1";

/** Returns what it has printed, if that announces a pause. */
export type StoryStep = (site: BootedSite, diskBytes: number) => Promise<string | void>;

export const STEPS: Readonly<Record<string, StoryStep>> = {
  async "protect"(site, diskBytes) {
    const options = `--address ${ADDRESSES.nginx}/24 --place ${POOL} --size ${diskBytes}`;
    const said = await command(
      site,
      "nodeA",
      `pentad protect nginx --data /var/www ${options} --yes`,
    );
    await site.run("nodeA", `${PREPARE_UPLOADS}; sync`);
    return said;
  },
  async "next-boot"(site) {
    await site.run("nodeB", ADD_KERNEL);
    await site.nodes.nodeA.until("the kernel is noticed", ({ protection }) => {
      return protection?.summary.includes("nodeB would next boot the kernel 99.1") === true;
    }, BEGIN_SECONDS);
    await site.run("nodeB", "rm /boot/vmlinuz-99.1");
    await awaitProtection(site);
  },
  async "power-cut"(site) {
    await site.cutPower("nodeA");
    await site.nodes.nodeB.until("it takes over", (status) => {
      return findNode(status, "nginx") === "nodeB";
    }, BEGIN_SECONDS);
    await site.boot("nodeA");
    await awaitProtection(site);
  },
  async "replace"(site) {
    await command(site, "nodeB", `pentad disk replace nginx --on nodeA --wait ${COPY_SECONDS}`);
    await awaitProtection(site);
  },
  async "move"(site) {
    await command(site, "nodeB", `pentad ha relocate group:nginx nodeA --wait ${BEGIN_SECONDS}`);
    await awaitProtection(site);
  },
  async "grow"(site, diskBytes) {
    // The command exits with 3 if the new part is still being copied.
    const size = Math.ceil(GROWTH * diskBytes);
    await command(site, "nodeA", `pentad protect nginx --size ${size} --yes || [ $? = 3 ]`);
    const bytes = Number(await site.run("nodeA", "df -B1 --output=size /var/www | tail -1"));
    assert.ok(bytes > diskBytes, "the file system has grown");
    await awaitProtection(site);
  },
  async "unprotect"(site) {
    // The comparison goes on for hours, and would take half of a lab host's only processor.
    await command(site, "nodeA", "pentad disk tune nginx --min-rate 1M --max-rate 10M");
    return await command(site, "nodeA", "pentad unprotect nginx --yes");
  },
};

/** Cuts the power, and checks the files on nodeA's disk. */
export async function checkFiles(site: BootedSite): Promise<void> {
  await site.cutPower(...NODE_NAMES);
  await editDisk(site.lab, "nodeA", CHECK_FILES);
}

/** The comparison that follows a power cut reads the whole disk, and may go on. */
async function awaitProtection(site: BootedSite): Promise<void> {
  const checkHosts = () => Promise.resolve(assert.deepEqual(site.listResets(), []));
  for (const node of NODE_NAMES) {
    await site.nodes[node].until(
      "both copies are current",
      ({ protection, disks }) => {
        return protection?.protected === true && disks?.[0]?.work?.doing !== "copying";
      },
      COPY_SECONDS,
      checkHosts,
    );
  }
}

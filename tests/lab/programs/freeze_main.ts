/**
 * Inside a lab host: `freeze_main.ts NAME LAST` freezes this host's copy of a replicated disk as a boot
 * test does, lets `blocks.sh` check it, and releases it again.
 */
import { freeze } from "../../../mod/daemon/boot_tests/frozen_disks.ts";
import { must } from "../../../mod/daemon/copies/programs.ts";
import { replicatedDisk } from "../../support/replicated_disk.ts";

const [name = "", last = ""] = Deno.args;
const replicated = new Map([[name, replicatedDisk(["h1", "h2"])]]);
const { file, release } = await freeze(`disk:${name}`, { replicated, scheduled: new Map() }, "h1");
try {
  await must("/lab/blocks.sh", file, "check", last);
} finally {
  await release();
}

/**
 * Plays scenes with a pool on the real device mapper, inside one lab host.
 * The arguments are the scenes, `--`, and the command that starts this program.
 *
 * @module
 */
import assert from "node:assert/strict";
import { runDataWorker } from "../../../mod/host/linux/data/data_worker.ts";
import { useSelfCommand } from "../../../mod/host/linux/data/worker_command.ts";
import { Keeper } from "../../../mod/host/linux/keeper/client.ts";
import { keeperMain } from "../../../mod/host/linux/keeper/keeper_main.ts";
import { LinuxProcessPort } from "../../../mod/host/linux/process/port.ts";
import * as cuts from "./cuts.ts";
import { LabDisk, shell } from "./disk.ts";
import * as everyday from "./everyday.ts";
import * as troubles from "./troubles.ts";

if (Deno.args[0] === "keeper") Deno.exit(await keeperMain(Deno.args));
if (Deno.args[0] === "data-worker") Deno.exit(await runDataWorker(Deno.args.slice(1)));

const SCENES: Record<string, (disk: LabDisk) => Promise<void>> = {
  ...everyday,
  ...troubles,
  ...cuts,
};
const border = Deno.args.indexOf("--");
const selfCommand = Deno.args.slice(border + 1);
useSelfCommand(selfCommand);
const keeper = new Keeper({ selfCommand, runDirectory: "/run/pool" });
const disk = new LabDisk(new LinuxProcessPort(keeper, {}));

await shell(`grep -q cgroup2 /proc/mounts || mount -t cgroup2 none /sys/fs/cgroup
  modprobe loop; modprobe drbd usermode_helper=/bin/true`);
for (const name of Deno.args.slice(0, border)) {
  const began = performance.now();
  await (SCENES[name] ?? assert.fail(name))(disk);
  console.log(`${name} has passed after ${Math.round((performance.now() - began) / 1000)} s`);
}
Deno.exit(0);

/**
 * Frees the processes that wait for a suspended DRBD device, without a reset of the host.
 *
 * `resume-io` alone would begin a new generation of the data, which is a split brain. A forced
 * detach comes first: it writes no metadata, so the copy stays as a power cut would leave it. The
 * requests that had reached the local disk still succeed, so nobody may be left to hear of that.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { identifyFile, makeDevice } from "../../ffi/statx.ts";
import { SIGKILL } from "../../ffi/pidfd.ts";
import { lendPriority } from "../../ffi/priority.ts";
import { poll } from "../../waiting.ts";
import { listDescriptors } from "../data/references.ts";
import { locateInSysfs } from "../disk/device_paths.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { readableText } from "../fs/readable.ts";
import { lookAtAll } from "../process/proc.ts";
import { readProcFile } from "../process/proc_file.ts";
import { signal } from "../process/process_tracker.ts";
import type { RunPaths } from "../process/run_directory.ts";
import { outputOf } from "../system/command.ts";

/** The daemon asks again if a copy takes longer to detach. */
const DETACH_LIMIT_MS: Millis = 3000;
const DETACH_LOOK_MS: Millis = 20;

/** Kills the device's users apart from the daemon, and fails its requests. Throws if it must not. */
export async function abandonDisk(minor: number, paths: RunPaths): Promise<void> {
  if (Number(readableText("/proc/fs/nfsd/threads") ?? 0) > 0) {
    throw new Error("The kernel's NFS server might confirm a blocked write");
  }

  const daemon = parseInt(readableText(paths.daemonPid) ?? "");
  const devices = listDevices(minor);
  for (const process of (await lookAtAll()).stats) {
    if ([1, Deno.pid, daemon].includes(process.pid) || process.session === 0) continue;
    if (await usesDisk(process.pid, devices)) await signal(process, SIGKILL);
  }

  await detachByForce(minor);
  await runDrbdsetup("resume-io", String(minor));
}

/**
 * Returns once DRBD has let go of the copy. The command only marks it as `Failed`, and in that state
 * `resume-io` would still write a new generation into its metadata.
 */
async function detachByForce(minor: number): Promise<void> {
  await runDrbdsetup("detach", String(minor), "--force");

  const diskless = new RegExp(` minor:${minor} .*disk:Diskless`);
  const isDiskless = async () => diskless.test(await runDrbdsetup("events2", "--now"));
  if (!await poll(isDiskless, { limitMs: DETACH_LIMIT_MS, everyMs: DETACH_LOOK_MS })) {
    throw new Error("DRBD has not detached the copy yet");
  }
}

/** Returns the disk's device, and all that are stacked on it, such as the volumes of its pool. */
function listDevices(minor: number): ReadonlySet<number> {
  const devices = new Set([inMemory(`/dev/drbd${minor}`, Deno.statSync).rdev ?? 0]);
  for (const device of devices) {
    const holders = `${locateInSysfs(device)}/holders`;
    for (const { name } of inMemory(holders, Deno.readDirSync)) {
      devices.add(parseDevice(inMemory(`${holders}/${name}/dev`, Deno.readTextFileSync), 10));
    }
  }
  return devices;
}

/** Returns the number of a device that is written as `MAJOR:MINOR`, in the encoding of stat(2). */
function parseDevice(text: string, radix: number): number {
  const [major = 0, minor = 0] = text.split(":").map((part) => parseInt(part, radix));
  return Number(makeDevice(BigInt(major), BigInt(minor)));
}

async function usesDisk(pid: number, devices: ReadonlySet<number>): Promise<boolean> {
  const isOnDisk = (link: string) => {
    const file = identifyFile(`/proc/${pid}/${link}`);
    return file !== null &&
      [parseInt(file.id), file.blockDevice ?? -1].some((each) => devices.has(each));
  };
  if (["cwd", ...listDescriptors(pid).map((each) => `fd/${each}`)].some(isOnDisk)) return true;

  const mappings = await readProcFile(`/proc/${pid}/maps`);
  return typeof mappings === "string" &&
    mappings.matchAll(/^\S+ \S+ \S+ (\S+) /gm).some(([, device = ""]) =>
      devices.has(parseDevice(device, 16))
    );
}

async function runDrbdsetup(...words: readonly string[]): Promise<string> {
  const env = { PATH: `${Deno.env.get("PATH") ?? "/usr/bin:/bin"}:/usr/sbin:/sbin` };
  const { code, out, err } = await lendPriority(() => outputOf(["drbdsetup", ...words], { env }));
  if (code !== 0) throw new Error(`drbdsetup ${words[0]}: ${err.trim().split("\n")[0]}`);
  return out;
}

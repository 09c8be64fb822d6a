/**
 * Frees the processes that wait for a suspended DRBD device, without a reset of the host.
 *
 * `resume-io` alone would begin a new generation of the data, which is a split brain. A forced
 * detach comes first: it writes no metadata, so the copy stays as a power cut would leave it. The
 * requests that had reached the local disk still succeed, so nobody may be left to hear of that.
 *
 * @module
 */
import { identifyFile } from "../../ffi/statx.ts";
import { SIGKILL } from "../../ffi/pidfd.ts";
import { listDescriptors } from "../data/references.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { readableText } from "../fs/readable.ts";
import { lookAtAll } from "../process/proc.ts";
import { readProcFile } from "../process/proc_file.ts";
import { signal } from "../process/process_tracker.ts";
import type { RunPaths } from "../process/run_directory.ts";
import { outputOf } from "../system/command.ts";

const DRBD_MAJOR_HEX = "93";

/** Kills the device's users apart from the daemon, and fails its requests. Throws if it must not. */
export async function abandonDisk(minor: number, paths: RunPaths): Promise<void> {
  if (Number(readableText("/proc/fs/nfsd/threads") ?? 0) > 0) {
    throw new Error("The kernel's NFS server might confirm a blocked write");
  }

  const daemon = parseInt(readableText(paths.daemonPid) ?? "");
  for (const process of (await lookAtAll()).stats) {
    if ([1, Deno.pid, daemon].includes(process.pid) || process.session === 0) continue;
    if (await usesDisk(process.pid, minor)) await signal(process, SIGKILL);
  }

  await runDrbdsetup("detach", String(minor), "--force");
  await runDrbdsetup("resume-io", String(minor));
}

async function usesDisk(pid: number, minor: number): Promise<boolean> {
  const path = `/dev/drbd${minor}`;
  const { rdev, dev, ino } = inMemory(path, Deno.statSync);
  const isOnDisk = (link: string) => {
    const id = identifyFile(`/proc/${pid}/${link}`)?.id ?? "";
    return id.startsWith(`${rdev}:`) || id === `${dev}:${ino}`;
  };
  if (["cwd", ...listDescriptors(pid).map((each) => `fd/${each}`)].some(isOnDisk)) return true;

  const mappings = await readProcFile(`/proc/${pid}/maps`);
  const device = `${DRBD_MAJOR_HEX}:${minor.toString(16).padStart(2, "0")}`;
  return typeof mappings === "string" &&
    new RegExp(`^\\S+ \\S+ \\S+ ${device} `, "m").test(mappings);
}

async function runDrbdsetup(...words: readonly string[]): Promise<void> {
  const env = { PATH: `${Deno.env.get("PATH") ?? "/usr/bin:/bin"}:/usr/sbin:/sbin` };
  const { code, err } = await outputOf(["drbdsetup", ...words], { env });
  if (code !== 0) throw new Error(`drbdsetup ${words[0]}: ${err.trim().split("\n")[0]}`);
}

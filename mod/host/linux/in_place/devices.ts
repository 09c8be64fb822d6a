/** Tells what is on a volume, and who has it. @module */
import { basename } from "node:path";
import { run } from "../data/programs.ts";
import { infoAt } from "../fs/files.ts";
import { outputOf } from "../system/command.ts";

/** Returns the kernel's name for a device, or for the loop device of a file; null if there is none. */
export async function findKernelName(volume: string): Promise<string | null> {
  const info = infoAt(volume);
  if (!info?.isFile) return info && basename(Deno.realPathSync(volume));
  return /loop\d+/.exec(await run("losetup", "-n", "-O", "NAME", "-j", volume))?.[0] ?? null;
}

/** Reads the UUID of a volume's file system, also if DRBD's metadata follows that. */
export async function readUuid(volume: string): Promise<string> {
  const probe = ["blkid", "-p", "--usages", "filesystem", "-s", "UUID", "-o", "value", volume];
  return (await outputOf(probe)).out.trim();
}

/** Returns the kernel's names of the devices that `UUID=` could mean on this host. */
export async function listDevicesWith(uuid: string): Promise<string[]> {
  const rows = (await run("lsblk", "-nr", "-o", "KNAME,UUID")).split("\n");
  const names = rows.filter((row) => row.endsWith(` ${uuid}`)).map((row) => row.replace(/ .*/, ""));
  return [...new Set(names)];
}

/** Returns the kernel's name for the first field of a line in /etc/fstab. */
export async function resolveSource(source: string): Promise<string | null> {
  const { code, out } = await outputOf(["findfs", source]);
  return code === 0 ? await findKernelName(out.trim()) : null;
}

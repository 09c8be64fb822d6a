/** Gives a file system in /etc/fstab another mount point, which is how it is renamed. @module */
import { isThere } from "../fs/files.ts";
import { replaceFile } from "../fs/off_thread.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";
import { outputOf } from "../system/command.ts";

const FSTAB = "/etc/fstab";

export class StillMountedError extends Error {}

/** Returns the table with `to` in the place of the mount point `from`. */
function retarget(table: string, from: string, to: string): string {
  const escape = (path: string) => path.replaceAll(" ", "\\040");
  return table.replace(
    /^([ \t]*[^#\s]\S*[ \t]+)(\S+)/gm,
    (line, source, target) =>
      target.replace(/\/+$/, "") === escape(from) ? source + escape(to) : line,
  );
}

function readTable(): string {
  return isThere(FSTAB) ? Deno.readTextFileSync(FSTAB) : "";
}

export function isInFstab(path: string): boolean {
  const table = readTable();
  return retarget(table, path, "") !== table;
}

export function findDevice(path: string): string | null {
  return mountAt(readMounts(), path)?.device ?? null;
}

export function isBlank(directory: string): boolean {
  return Deno.readDirSync(directory).every(({ name }) => name === "lost+found");
}

/** It is mounted wherever the table says, so an interrupted move can be finished or reversed. */
export async function moveVolume(from: string, to: string): Promise<void> {
  if (isInFstab(from)) {
    if (![null, findDevice(from)].includes(findDevice(to))) {
      throw new StillMountedError(`${to} is still mounted`);
    }
    Deno.mkdirSync(to, { recursive: true });
    if (findDevice(from) === null) await run("mount", from);
    if (findDevice(to) === null) await run("mount", "--bind", from, to);
    const mode = (Deno.statSync(FSTAB).mode ?? 0o644) & 0o777;
    await replaceFile(Deno.realPathSync(FSTAB), retarget(readTable(), from, to), mode);
  }
  if (isThere("/run/systemd/system")) await run("systemctl", "daemon-reload");
  if (findDevice(to) === null) await run("mount", to);
  // Like a rename, this leaves a reader with its open files.
  if (findDevice(from) === findDevice(to)) await run("umount", "--lazy", from);
  await outputOf(["rmdir", "--", from]);
}

export async function run(...command: readonly string[]): Promise<string> {
  const { code, out, err } = await outputOf(command);
  if (code === 0) return out;
  throw new Error(err.trim().split("\n")[0] || `${command[0]} exited with ${code}`);
}

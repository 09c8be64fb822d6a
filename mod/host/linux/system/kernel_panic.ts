/**
 * Finds out whether this host's kernel has crashed. Where the firmware allows it, the kernel
 * stores its last messages there (pstore), and systemd moves them to its own directory at the next
 * boot.
 *
 * @module
 */
import { smallText } from "../fs/files.ts";

const FOLDERS = ["/sys/fs/pstore", "/var/lib/systemd/pstore"] as const;
/** Maximum number of files that are read: each crash leaves several. */
const FILES_MAX = 64;
const PANIC = /Kernel panic - not syncing: (.{1,200})/;

/**
 * Returns the message of a kernel panic stored since the given time (in milliseconds since 1970);
 * null if none is known.
 */
export function kernelPanicSince(
  since: number,
  folders: readonly string[] = FOLDERS,
): string | null {
  for (const path of folders.flatMap(filesBelow).slice(0, FILES_MAX)) {
    try {
      if ((Deno.statSync(path).mtime?.getTime() ?? 0) < since) continue;
      const [, message] = PANIC.exec(smallText(path)) ?? [];
      if (message !== undefined) return message.trim();
    } catch {
      // The file was moved in the meantime, or is too long to be a kernel message.
    }
  }
  return null;
}

/**
 * Lists the files in a directory and its subdirectories, because systemd creates one for each
 * crash.
 */
function filesBelow(folder: string): readonly string[] {
  try {
    return [...Deno.readDirSync(folder)].flatMap(({ name, isDirectory }) => {
      const path = `${folder}/${name}`;
      return isDirectory ? filesBelow(path) : [path];
    });
  } catch {
    return [];
  }
}

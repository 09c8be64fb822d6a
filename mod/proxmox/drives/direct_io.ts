/** Finds out which devices a running machine has open for direct I/O. @module */
// deno-lint-ignore-file no-await-in-loop -- the runtime has few threads
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { offThread } from "../../host/linux/fs/off_thread.ts";
import { readProcFile, UNREAD } from "../../host/linux/process/proc_file.ts";

/** From `asm/fcntl.h`. */
const O_DIRECT = Deno.build.arch === "aarch64" ? 0o200000 : 0o40000;

/**
 * Returns those of `paths` that the process in `pidFile` has open with `O_DIRECT`; none if it does
 * not run. Returns null if that cannot be told at the moment.
 */
export async function findDirectDevices(
  pidFile: string,
  paths: readonly string[],
): Promise<readonly string[] | null> {
  const pid = await readProcFile(pidFile);
  if (pid === UNREAD) return null;
  if (pid === null) return [];
  const process = `/proc/${Number(pid)}`;

  const devices = new Map<string | null, string>();
  for (const path of paths) {
    devices.set(await offThread(path, Deno.realPath).catch(() => path), path);
  }

  const direct = new Set<string>();
  const descriptors = await Array.fromAsync(inMemory(`${process}/fd`, Deno.readDir)).catch(
    () => [],
  );
  for (const { name } of descriptors) {
    const device = await inMemory(`${process}/fd/${name}`, Deno.readLink).catch(() => null);
    const path = devices.get(device);
    if (path === undefined) continue;
    const info = await readProcFile(`${process}/fdinfo/${name}`);
    if (info === UNREAD) return null;
    const flags = parseInt(/^flags:\s*(\d+)/m.exec(info ?? "")?.[1] ?? "0", 8);
    if (flags & O_DIRECT) direct.add(path);
  }
  return [...direct];
}

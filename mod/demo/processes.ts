/**
 * Finds the processes of one local node by a marker variable that all of them inherit in their
 * environment. Unlike mod/host/linux/process/proc_file.ts, this module reads /proc synchronously,
 * so it can block if it is used by a process that serves a FUSE mount.
 *
 * @module
 */
import { readStat } from "../host/linux/process/proc.ts";

/** The environment variable that identifies the local node to which a process belongs. */
export const NODE_MARK = "PENTAD_LOCAL_NODE";
const LOOKS = 200;

/**
 * IDs of all live processes whose {@link NODE_MARK} variable is set to `mark`, except those that
 * this user may not inspect.
 */
export function markedPids(mark: string): number[] {
  const found: number[] = [];
  for (const entry of Deno.readDirSync("/proc")) {
    const pid = Number(entry.name);
    if (!Number.isInteger(pid)) continue;
    let environ = readEnvironment(pid);
    // Retry if the environment is empty, as it briefly is during execve(2).
    for (let look = 0; environ === "" && look < LOOKS && isStarting(pid); look++) {
      environ = readEnvironment(pid);
    }
    if (environ.split("\0").includes(`${NODE_MARK}=${mark}`)) found.push(pid);
  }
  return found;
}

/** The arguments of a process, separated by NUL; "" if unknown. */
export function commandLine(pid: number): string {
  return textOf(`/proc/${pid}/cmdline`) ?? "";
}

/** A process's initial environment, as NUL-separated `NAME=value` pairs; "" if unknown. */
export function readEnvironment(pid: number): string {
  return textOf(`/proc/${pid}/environ`) ?? "";
}

/**
 * True if the process is in the middle of execve(2), when its command line and environment are
 * briefly empty. False for zombies and kernel threads, where they are always empty.
 */
function isStarting(pid: number): boolean {
  return commandLine(pid) === "" && readEnvironment(pid) === "" &&
    (readStat(pid)?.session ?? 0) !== 0;
}

/** The text of a file; null if the process has exited or the file is not readable. */
function textOf(path: string): string | null {
  try {
    return Deno.readTextFileSync(path);
  } catch {
    return null;
  }
}

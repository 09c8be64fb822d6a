/**
 * The processes of one local node, found by a mark in their environment, which all of them inherit.
 * Unlike mod/host/linux/process/proc_file.ts, these synchronous look-ups may block on a mount that
 * this process serves.
 *
 * @module
 */
import { readStat } from "../host/linux/process/proc.ts";

/** The environment variable with the mark. */
export const NODE_MARK = "PENTAD_LOCAL_NODE";
const LOOKS = 200;

/** IDs of all live processes with this mark, except those that this user may not inspect. */
export function markedPids(mark: string): number[] {
  const found: number[] = [];
  for (const entry of Deno.readDirSync("/proc")) {
    const pid = Number(entry.name);
    if (!Number.isInteger(pid)) continue;
    let environ = readEnvironment(pid);
    // During execve(2) a process briefly has no environment.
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

/** `NAME=value` pairs separated by NUL, as of the process's start; "" if unknown. */
export function readEnvironment(pid: number): string {
  return textOf(`/proc/${pid}/environ`) ?? "";
}

/** True during execve(2); false for zombies and kernel threads, which are always blank. */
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

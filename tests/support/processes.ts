/**
 * Synchronous look-ups of processes, for tests and scripts. Unlike
 * mod/host/linux/process/proc_file.ts they may block on a mount that this process serves.
 *
 * @module
 */
import { type ProcessName, type ProcessStat, readStat } from "../../mod/host/linux/process/proc.ts";

/** True while this exact process is alive; its process id may have been reused. */
export function isAlive({ pid, start }: ProcessName): boolean {
  return readStat(pid)?.start === start;
}

/** All live processes. */
export function readAllStats(): ProcessStat[] {
  return [...Deno.readDirSync("/proc")].flatMap(({ name }) => {
    const stat = /^\d+$/.test(name) ? readStat(Number(name)) : null;
    return stat === null ? [] : [stat];
  });
}

/** Sends SIGKILL if the process is still alive. */
export function kill(process: ProcessName): void {
  if (isAlive(process)) Deno.kill(process.pid, "SIGKILL");
}

/** True once the process has become `sleep`, and so has done everything that comes before its `exec`. */
export function hasBecomeSleep(pid: number): boolean {
  return Deno.readTextFileSync(`/proc/${pid}/comm`) === "sleep\n";
}

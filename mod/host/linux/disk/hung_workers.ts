/**
 * Finds disk processes that this daemon or an earlier one has abandoned, but that are still stuck
 * in the kernel. Each one exits as soon as the write or command that it waits for is finished.
 * Until then, that write or command may still take effect on the disk.
 *
 * @module
 */
import { readableText } from "../fs/readable.ts";
import { DISK_WORKER_ARGUMENT } from "./port.ts";

/** SIGKILL in the signal masks of /proc/PID/status: proc_pid_status(5). */
const KILLED = 1n << 8n;

/**
 * Returns the pid of an abandoned process that has the device `data` open; null if there is
 * none. `parent` is the daemon.
 */
export function heldProcess(data: string, parent = Deno.ppid): number | null {
  for (const { name } of Deno.readDirSync("/proc")) {
    const pid = Number(name);
    if (!Number.isInteger(pid) || pid === Deno.pid) continue;
    // Call `isDiskWorker` last: it reads /proc/PID/cmdline, which comes from the process's memory
    // and can hang if the process is stuck on any disk.
    if (opens(pid, data) && isGivenUp(pid, parent) && isDiskWorker(pid)) return pid;
  }
  return null;
}

function isDiskWorker(pid: number): boolean {
  return (readableText(`/proc/${pid}/cmdline`) ?? "").split("\0").at(-2) === DISK_WORKER_ARGUMENT;
}

/**
 * True if a disk process was killed, or the program that started it has exited: a daemon, or a
 * command such as `pentad storage test`.
 */
function isGivenUp(pid: number, parent: number): boolean {
  const fields = new Map(
    (readableText(`/proc/${pid}/status`) ?? "").split("\n").map((line) => {
      const [name = "", value = ""] = line.split(":\t");
      return [name, value.trim()];
    }),
  );
  const isKilled = ["SigPnd", "ShdPnd"].some((mask) => {
    return (BigInt(`0x${fields.get(mask) ?? "0"}`) & KILLED) !== 0n;
  });
  if (isKilled) return true;
  const starter = Number(fields.get("PPid") ?? NaN);
  if (starter === parent) return false;
  // Detect an orphaned disk process: its original parent has its output pipe open, but a process
  // that adopted it after that parent exited does not.
  const answers = linkOf(`/proc/${pid}/fd/1`);
  return answers === null || !opens(starter, answers);
}

function opens(pid: number, file: string): boolean {
  try {
    const folder = `/proc/${pid}/fd`;
    for (const { name } of Deno.readDirSync(folder)) {
      if (linkOf(`${folder}/${name}`) === file) return true;
    }
  } catch {
    // If its directory in /proc cannot be read, the process has exited in the meantime.
  }
  return false;
}

function linkOf(path: string): string | null {
  try {
    return Deno.readLinkSync(path);
  } catch {
    // The process has closed the file in the meantime.
    return null;
  }
}

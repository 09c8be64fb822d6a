/** The lock under which Proxmox VE reads, changes and writes a machine's definition. @module */
import { startTied } from "../../host/linux/process/tied_command.ts";

const LOCKS_FOLDER = "/run/lock/qemu-server";
/** Waiting in the kernel gets the lock before the start that may follow a guest's creation. */
const HOLD = 'mkdir -p "$1" && exec 9>>"$1/lock-$2.conf" && flock -w 2 9 && echo && exec sleep 60';

/** Runs `work` under the lock. Returns false if Proxmox VE holds it, as during a whole move. */
export async function tryWithLock(
  vmid: number,
  work: () => Promise<void>,
): Promise<boolean> {
  const holder = startTied(["sh", "-c", HOLD, "sh", LOCKS_FOLDER, String(vmid)], {
    stderr: "null",
  });
  const output = holder.stdout.getReader();
  try {
    if ((await output.read()).done) return false;
    await work();
    return true;
  } finally {
    await Promise.allSettled([holder.stdin.close(), output.cancel(), holder.status]);
  }
}

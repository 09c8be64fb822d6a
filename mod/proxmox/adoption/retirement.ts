/**
 * Ends pentad's daemon on the way back. A daemon that is stopped shuts its guests down, but one that
 * is restarted leaves them to its successor. So it is restarted, and a condition in its unit keeps
 * the successor from starting, also after a reboot.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import type { Settings } from "../../base/settings.ts";
import { SIGKILL } from "../../host/ffi/pidfd.ts";
import { bytesDurable, syncDirectory } from "../../host/linux/fs/atomic_write.ts";
import { folderOf, isThere } from "../../host/linux/fs/files.ts";
import { readableText } from "../../host/linux/fs/readable.ts";
import { freeMountPoint } from "../../host/linux/fuse/guarded_folder.ts";
import { abolishGates } from "../../host/linux/gate/port.ts";
import { signalPentad } from "../../host/linux/process/process_tracker.ts";
import { runPaths } from "../../host/linux/process/run_directory.ts";
import { systemctl } from "../../host/linux/system/systemd.ts";

const UNIT = "pentad.service";
const DROP_IN = `/etc/systemd/system/${UNIT}.d/revert.conf`;
const CONDITION = `# pentad adopt /etc/pve --revert is under way. Run it again to complete it.
[Unit]
ConditionPathExists=!${DROP_IN}
`;

type Folders = Pick<Settings, "state" | "run">;

/** Runs `systemctl`, and throws if it fails. */
export async function mustSystemctl(...words: readonly string[]): Promise<void> {
  const { success, said } = await systemctl(...words);
  if (!success) throw new Error(`systemctl ${words.join(" ")}: ${said}`);
}

export function isHalted(): boolean {
  return isThere(DROP_IN);
}

/**
 * Ends the keeper and disarms the watchdog right after the daemon has exited. systemd does this, so
 * that it happens even if the command is killed at that moment.
 */
function leaseRelease({ run }: Folders): string {
  const script = `read pid start < ${runPaths(run).keeperPid} && kill -KILL $$pid; ` +
    "for device in /dev/watchdog*; do test ! -e $$device || printf V > $$device; done";
  return `\n[Service]\nExecStopPost=-/bin/sh -c '${script}'\n`;
}

/** `holdsLease` may be true only if no other node can take this one's guests over. */
export async function halt(folders: Folders, holdsLease: boolean): Promise<void> {
  const text = `${CONDITION}${holdsLease ? leaseRelease(folders) : ""}`;
  Deno.mkdirSync(folderOf(DROP_IN), { recursive: true });
  bytesDurable(DROP_IN, new Uint8Array(encodeText(text)));
  Deno.chmodSync(DROP_IN, 0o644);
  await mustSystemctl("daemon-reload");
  await mustSystemctl("restart", UNIT);
  if (holdsLease) abolishGates(folders.run, "all");
}

export async function wake(): Promise<void> {
  await removeCondition();
  await mustSystemctl("enable", "--now", UNIT);
}

/** Returns once nothing of pentad runs or could start with the old tree. */
export async function retire({ state, run }: Folders): Promise<void> {
  await mustSystemctl("disable", UNIT);
  // The keeper stays as long as guests run, and would kill them on behalf of a later daemon.
  const [pid, start] = (readableText(runPaths(run).keeperPid) ?? "").split(" ").map(Number);
  if (pid && start) await signalPentad({ pid, start }, SIGKILL);
  abolishGates(run, "all");
  if (isThere(run)) Deno.removeSync(run, { recursive: true });
  await freeMountPoint(state);
  if (isThere(state)) {
    Deno.renameSync(state, `${state}.reverted-${Date.now()}`);
    syncDirectory(folderOf(state));
  }
  await removeCondition();
}

async function removeCondition(): Promise<void> {
  if (isHalted()) Deno.removeSync(DROP_IN);
  await mustSystemctl("daemon-reload");
}

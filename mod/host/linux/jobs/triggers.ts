/**
 * Keeps cron and systemd from starting a job by themselves, also while no daemon runs. Each way
 * leaves the job's files where they are.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { addGuard, removeGuard } from "../../../base/jobs/crontab.ts";
import { classifySource } from "../../../base/jobs/source.ts";
import { offThread, pathExists, statPath, writeDurably } from "../fs/off_thread.ts";
import { runTool, TEXT_BYTES_MAX } from "./definition.ts";

/** Unlike a mask, a condition lets a package enable and restart the timer without an error. */
const HOLD_TIMER = `umask 022; mkdir -p "\${2%/*}"
if systemctl -q is-active -- "$1"; then systemctl stop -- "$1"; fi
printf '%s\\n' '# pentad runs this job where its service runs (pentad job list).' '[Unit]' \\
  "ConditionPathExists=!$2" > "$2.new"
sync -d "$2.new"; mv "$2.new" "$2"; sync -d "\${2%/*}"; systemctl daemon-reload`;
/** With its old stamp, a persistent timer would repeat the last run. */
const RELEASE_TIMER = `rm -f "$2"; rmdir "\${2%/*}" || :
touch -c "/var/lib/systemd/timers/stamp-$1"; systemctl daemon-reload
if [ "$3" = true ]; then systemctl enable -- "$1" || :; systemctl start -- "$1" || :
elif [ "$(systemctl is-enabled -- "$1")" = enabled ]; then systemctl start -- "$1"; fi`;
/** A file that has changed within this time may be half written. */
const WRITING_MS = 200;

export function locateTimerDropIn(timer: string): string {
  return `/etc/systemd/system/${timer}.d/zz-pentad.conf`;
}

/** True if this host starts the job by itself. */
export async function isEnabled(source: string): Promise<boolean> {
  if (classifySource(source) !== "timer") return !await isHeld(source);
  const state = await runTool("systemctl", "show", "--property=ActiveState,UnitFileState", source);
  return /=(active|enabled)$/m.test(state);
}

export async function isHeld(source: string): Promise<boolean> {
  const kind = classifySource(source);
  if (kind === "timer") return await pathExists(locateTimerDropIn(source));
  if (kind === "script") return ((await readMode(source) ?? 0) & 0o111) === 0;
  const text = await readTable(source);
  return text === "" || text === addGuard(text);
}

export async function holdTrigger(source: string): Promise<void> {
  const kind = classifySource(source);
  if (kind === "table") await editTable(source, addGuard);
  else if (kind === "script") await changeMode(source, (mode) => mode & ~0o111);
  else await runTool("sh", "-ec", HOLD_TIMER, "sh", source, locateTimerDropIn(source));
}

/** Without `mustRun`, a file of cron stays switched off: it is only here as the standby's copy. */
export async function releaseTrigger(source: string, mustRun: boolean): Promise<void> {
  const kind = classifySource(source);
  if (kind === "timer") {
    await runTool(
      "sh",
      "-ec",
      RELEASE_TIMER,
      "sh",
      source,
      locateTimerDropIn(source),
      `${mustRun}`,
    );
  } else if (mustRun && kind === "table") await editTable(source, removeGuard);
  else if (mustRun) await changeMode(source, (mode) => mode | (mode & 0o444) >> 2);
}

async function readMode(path: string): Promise<number | null> {
  const info = await offThread(path, Deno.lstat).catch(() => null);
  return info?.isFile ? info.mode : null;
}

async function changeMode(path: string, change: (mode: number) => number): Promise<void> {
  const mode = await readMode(path);
  if (mode !== null) await offThread(path, () => Deno.chmod(path, change(mode & 0o7777)));
}

/** Has one character for each byte, so that any encoding survives. cron ignores other owners' files. */
async function readTable(path: string): Promise<string> {
  const info = await statPath(path);
  if (!info?.isFile || info.uid !== 0 || info.size > TEXT_BYTES_MAX) return "";
  return Buffer.from(await offThread(path, Deno.readFile)).toString("latin1");
}

async function editTable(source: string, edit: (text: string) => string): Promise<void> {
  const text = await readTable(source);
  if (text === "") return;
  await new Promise((resolve) => setTimeout(resolve, WRITING_MS));
  const path = await offThread(source, Deno.realPath);
  const { mode, mtime } = await offThread(path, Deno.stat);
  if (await readTable(source) !== text) return await editTable(source, edit);
  await writeDurably(path, Buffer.from(edit(text), "latin1"), (mode ?? 0o644) & 0o777);
  // cron needs another time to read the file again, and the hosts compare who has the newest edit.
  const time = new Date(Number(mtime) - 1000);
  await offThread(path, () => Deno.utime(path, time, time));
}

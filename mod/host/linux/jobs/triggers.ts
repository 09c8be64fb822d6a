/**
 * Keeps cron and systemd from starting a job by themselves, also while no daemon runs. Each way
 * leaves the job's files where they are.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { addGuard, removeGuard } from "../../../base/jobs/crontab.ts";
import { classifySource } from "../../../base/jobs/source.ts";
import { offThread, pathExists } from "../fs/off_thread.ts";
import { runTool } from "./definition.ts";
import {
  changeJobMode,
  GUARD_UID,
  type JobFile,
  readCronFile,
  replaceJobFile,
} from "./job_files.ts";
import { findJobPackage } from "./job_packages.ts";
import { removeServiceGuard } from "./service_guard.ts";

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
/** These replacements for cron are not known to check who owns a file. */
const OTHER_CRONS = [
  "/lib/systemd/system-generators/systemd-crontab-generator",
  "/usr/sbin/bcron-update",
];

/** What keeps cron from running a file of /etc/cron.d. */
type TableGuard = "owner" | "line" | "none";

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
  // A file that pentad refuses is a fault of the job, and is not edited.
  const file = await readCronFile(source).catch(() => null);
  if (file?.info.uid === GUARD_UID && await isOwnerChecked()) return true;
  const text = file?.bytes.toString("latin1") ?? "";
  return text === "" || text === addGuard(text);
}

/** Says of each job that is not at rest why. Nothing tells which processes of cron are a job's. */
export async function listBusyJobs(sources: readonly string[]): Promise<string[]> {
  const reasons = await Array.fromAsync(sources, async (source) => {
    if (!await isHeld(source)) return `the job ${source} is not switched off yet`;
    if (classifySource(source) !== "timer") return null;

    const show = ["systemctl", "show", "--value"];
    const unit = (await runTool(...show, "--property=Unit", "--", source)).trim();
    const state = await runTool(...show, "--property=ActiveState,Job", "--", unit);
    return ["inactive", "failed"].includes(state.trim())
      ? null
      : `the job ${source} is still running (to cut it off, run systemctl stop ${unit})`;
  });
  return reasons.filter((reason) => reason !== null);
}

export async function holdTrigger(source: string): Promise<void> {
  const kind = classifySource(source);
  if (kind === "table") await editTable(source, await chooseGuard(source));
  else if (kind === "script") await changeJobMode(source, (mode) => mode & ~0o111);
  else await runTool("sh", "-ec", HOLD_TIMER, "sh", source, locateTimerDropIn(source));
}

/** Lets this host start the job again. With `mustEnable`, a timer starts even if it was disabled here. */
export async function releaseTrigger(source: string, mustEnable: boolean): Promise<void> {
  const kind = classifySource(source);
  if (kind === "table") return await editTable(source, "none");
  if (kind === "script") return await changeJobMode(source, (mode) => mode | (mode & 0o444) >> 2);

  await removeServiceGuard(source);
  await runTool(
    "sh",
    "-ec",
    RELEASE_TIMER,
    "sh",
    source,
    locateTimerDropIn(source),
    `${mustEnable}`,
  );
}

async function readMode(path: string): Promise<number | null> {
  const info = await offThread(path, Deno.lstat).catch(() => null);
  return info?.isFile ? info.mode : null;
}

async function isOwnerChecked(): Promise<boolean> {
  return !(await Promise.all(OTHER_CRONS.map((path) => pathExists(path)))).includes(true);
}

/**
 * dpkg would take an added line for an edit, and withhold the file's updates. It ignores the owner,
 * and gives it to the new version before that gets its name.
 */
async function chooseGuard(source: string): Promise<TableGuard> {
  const isPackaged = await readMode(source) !== null && await findJobPackage(source) !== null;
  return isPackaged && await isOwnerChecked() ? "owner" : "line";
}

async function editTable(source: string, guard: TableGuard): Promise<void> {
  const uid = guard === "owner" ? GUARD_UID : 0;
  const before = await readCronFile(source);
  if (before?.info.uid === uid && before.bytes.equals(formatTable(before, guard))) return;

  await new Promise((resolve) => setTimeout(resolve, WRITING_MS));
  const file = await readCronFile(source);
  if (file === null || (file.bytes.length === 0 && file.info.uid === 0)) return;
  if (!before?.bytes.equals(file.bytes)) throw new Error(`${source} is being written`);

  // cron needs another time to read the file again, and the hosts compare who has the newest edit.
  const modified = new Date(Number(file.info.mtime) - 1000);
  await replaceJobFile({ ...file, bytes: formatTable(file, guard) }, modified, uid);
}

/** The text has one character for each byte, so that any encoding survives. */
function formatTable({ bytes }: JobFile, guard: TableGuard): Buffer {
  const edit = guard === "line" ? addGuard : removeGuard;
  return Buffer.from(edit(bytes.toString("latin1")), "latin1");
}

/**
 * A timer whose condition fails still starts the units that it requires, and any other unit may want
 * its service too. So that service gets a condition of its own. It holds during a run of pentad's, and
 * while the daemon keeps a permit in /run, which lets `systemctl start` work beside the data.
 *
 * @module
 */
import { folderOf } from "../fs/files.ts";
import {
  listFolder,
  makeFolder,
  offThread,
  pathExists,
  removePath,
  writeDurably,
} from "../fs/off_thread.ts";
import { identifyRun, nameRunUnit, runTool, showJobUnits, TIMER_KEY } from "./definition.ts";

const UNITS = "/etc/systemd/system";
/** Matches the path of such a drop-in. */
export const SERVICE_GUARD = /\/zz-pentad-[^/]+\.timer\.conf$/;

/** Returns the file name of the drop-in. Several timers may share a service, so each has its own. */
function nameServiceGuard(timer: string): string {
  return `zz-pentad-${timer}.conf`;
}

/** Guards the service that the timer starts now, and frees any that it used to start. */
export async function guardService(timer: string): Promise<void> {
  const [properties] = await showJobUnits(timer);
  const [service] = properties?.("Unit") ?? [];
  if (!service) return;
  const path = `${UNITS}/${service}.d/${nameServiceGuard(timer)}`;
  if (await pathExists(path)) return;

  const text = `# pentad lets this job start only where its service runs (pentad job list).
[Unit]
ConditionPathExistsGlob=/run/{systemd/transient,pentad-jobs}/${namePermit(timer)}
`;
  await removeServiceGuard(timer);
  await makeFolder(folderOf(path), 0o755);
  await writeDurably(path, text, 0o644);
  await runTool("systemctl", "daemon-reload");
}

/** Removes the drop-in. The caller must make systemd reload its units. */
export async function removeServiceGuard(timer: string): Promise<void> {
  for (const name of await listFolder(UNITS)) {
    const path = `${UNITS}/${name}/${nameServiceGuard(timer)}`;
    if (!name.endsWith(".d") || !await pathExists(path)) continue;
    await removePath(path);
    // This fails if the service has other drop-ins.
    await offThread(folderOf(path), Deno.remove).catch(() => {});
  }
}

/** Says whether others than pentad may start the timer's service on this host. */
export async function permitService(timer: string, isPermitted: boolean): Promise<void> {
  const path = `/run/pentad-jobs/${namePermit(timer)}`;
  if (!isPermitted) return await removePath(path);
  if (await pathExists(path)) return;
  await makeFolder(folderOf(path));
  await writeDurably(path, "");
}

/** The permit is named like the unit of a run, so that one pattern matches both. */
function namePermit(timer: string): string {
  return nameRunUnit(identifyRun(timer, { key: TIMER_KEY }));
}

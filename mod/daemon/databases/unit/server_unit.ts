/**
 * Starts a database's server in a unit of its own. The package's unit cannot serve: upgrades and
 * habits restart it, and it would start the server as a writer.
 *
 * @module
 */
import { ENVIRONMENT_DROP_IN, nameServerUnit } from "../../../base/databases/package_units.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import type { Millis } from "../../../base/time.ts";
import {
  listFolder,
  offThread,
  readSmallText,
  removePath,
  statPath,
  writeDurably,
} from "../../../host/linux/fs/off_thread.ts";
import { readableText } from "../../../host/linux/fs/readable.ts";
import { readProcFile } from "../../../host/linux/process/proc_file.ts";
import { resultOf } from "../../../host/linux/system/command.ts";
import { systemdRuns } from "../../../host/linux/system/systemd.ts";
import { formatServerUnit, formatStartFile, nameStandIn, type ServerCommand } from "./unit_text.ts";
import { exemptFromNeedrestart } from "../../../host/linux/jobs/needrestart.ts";

export const ADMIN_UNITS = "/etc/systemd/system";
const RUNTIME_UNITS = "/run/systemd/system";
/** A unit in this directory takes precedence over a mask. */
export const RUNTIME_OVERRIDES = `${RUNTIME_UNITS}.control`;
/** Where systemd looks for a unit's files; of two with the same name, the first counts. */
const UNIT_FOLDERS = [
  `${ADMIN_UNITS}.control`,
  ADMIN_UNITS,
  RUNTIME_UNITS,
  "/usr/local/lib/systemd/system",
  "/usr/lib/systemd/system",
  "/lib/systemd/system",
];
/** A start may have to wait for a mount, or for the previous server to write its buffers. */
const SYSTEMCTL_MS: Millis = 300_000;

const NEEDRESTART_RULE = `# Only pentad can start these servers again. pentad update restarts them.
$nrconf{override_rc}{qr(^pentad-database-)} = 0;
`;

/** False for a daemon that was started by hand: its servers belong into its own namespaces. */
export function canUseUnits(): boolean {
  return systemdRuns() && /\/pentad\.service$/m.test(readableText("/proc/self/cgroup") ?? "");
}

/** Returns the server's process ID, which is 0 if it has exited already. */
export async function startServerUnit(
  name: string,
  server: ServerCommand,
  log: string,
): Promise<number> {
  const unit = nameServerUnit(name);
  const path = `${RUNTIME_UNITS}/${unit}`;
  const startFile = `${log}.start`;
  const files = await findPackageFiles(name, server.packageUnit);
  const sources = await Promise.all(files.map(async (file) => await readSmallText(file) ?? ""));
  const text = formatServerUnit(server, { name, sources, log, startFile });
  const before = await readSmallText(path);
  if (before !== text) {
    // A full or read-only /etc must not keep the server down.
    await exemptFromNeedrestart("pentad", NEEDRESTART_RULE).catch(() => {});
    await writeDurably(path, text, 0o644);
    if (before !== null) await runSystemctl("daemon-reload");
  }
  await writeDurably(startFile, formatStartFile(server));
  try {
    // systemd may not have noticed yet that the previous server has exited.
    await runSystemctl("restart", unit);
  } catch (error) {
    throw new Error(`Its server does not start: ${messageOf(error)}`);
  } finally {
    await removePath(startFile);
  }
  return Number(await runSystemctl("show", "--value", "--property=MainPID", unit));
}

/** Returns the administrator's drop-ins that apply to a server which runs in its unit. */
export async function findDropIns(name: string): Promise<string[]> {
  const text = await readSmallText(`${RUNTIME_UNITS}/${nameServerUnit(name)}`) ?? "";
  const files = await findPackageFiles(name, /^X-PackageUnit=(.+)$/m.exec(text)?.[1] ?? null);
  return files.filter((file) => file.endsWith(".conf") && !file.endsWith(ENVIRONMENT_DROP_IN));
}

/** True for a server that an older version has started, and that a restart would put in a unit. */
export async function runsOutsideUnit(name: string, pid: string): Promise<boolean> {
  const groups = canUseUnits() ? await readProcFile(`/proc/${pid}/cgroup`) : null;
  return typeof groups === "string" && !groups.includes(`/${nameServerUnit(name)}`);
}

/**
 * Returns the package's unit file and its drop-ins, if `protect` has masked that unit. A server
 * that was added by hand may never have run in its sandbox.
 */
async function findPackageFiles(database: string, unit: string | null): Promise<string[]> {
  if (unit === null || !await isMasked(unit)) return [];
  const names = [...new Set([unit, unit.replace(/@.*\./, "@.")])];
  const places = UNIT_FOLDERS.flatMap((folder) => names.map((name) => `${folder}/${name}`));
  const dropIns = new Map<string, string>();
  for (const place of places.toReversed()) {
    for (const name of await listFolder(`${place}.d`)) {
      if (name.endsWith(".conf")) dropIns.set(name, `${place}.d/${name}`);
    }
  }
  const ordered = [...dropIns.keys()].sort().flatMap((name) => dropIns.get(name) ?? []);
  // `systemctl edit` follows the alias to the stand-in.
  ordered.push(`${ADMIN_UNITS}/${nameStandIn(database, unit)}.d/override.conf`);
  return [...(await keepFiles(places)).slice(0, 1), ...await keepFiles(ordered)];
}

/** True if the unit has a permanent mask. */
export async function isMasked(unit: string): Promise<boolean> {
  return await offThread(`${ADMIN_UNITS}/${unit}`, Deno.readLink).catch(() => null) === "/dev/null";
}

/** Leaves out what is missing or masked. */
async function keepFiles(paths: readonly string[]): Promise<string[]> {
  const infos = await Promise.all(paths.map(statPath));
  return paths.filter((_, at) => infos[at]?.isFile);
}

/** Returns the output of systemctl, and throws its complaint if it fails. */
export async function runSystemctl(...words: readonly string[]): Promise<string> {
  const bounds = { limitMs: SYSTEMCTL_MS, bytesMax: 4096 };
  const { code, out, err } = await resultOf(["systemctl", ...words], bounds);
  if (code === 0) return out.trim();
  throw new Error(`systemctl ${words[0]} fails: ${err.trim().replaceAll("\n", " ")}`);
}

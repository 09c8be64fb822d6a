/**
 * Finds other programs that use this host's watchdog, or will use it after the next boot. Only one
 * program can use a device, and a program that keeps the watchdog alive would keep a dead node from
 * being reset. Changes nothing. `root` is "" except in tests.
 *
 * @module
 */
import { parseWatchdogTimeout, SHOW_WATCHDOG } from "../../../base/platform/systemd_watchdog.ts";
import { infoAt, linkAt } from "../fs/files.ts";
import { readableNames, readableText, readableValue } from "../fs/readable.ts";

/** A program that uses the watchdog: its name in /proc/PID/comm, and the units that start it. */
interface Claimant {
  readonly program: string;
  readonly units: readonly string[];
}

const CLAIMANTS: readonly Claimant[] = [
  // On Proxmox VE, the watchdog-mux unit is not enabled; systemd starts it with the HA services.
  { program: "watchdog-mux", units: ["watchdog-mux", "pve-ha-lrm", "pve-ha-crm"] },
  { program: "watchdog", units: ["watchdog"] },
  { program: "wd_keepalive", units: ["wd_keepalive"] },
  // sanlock's watchdog daemon.
  { program: "wdmd", units: ["wdmd"] },
  { program: "sbd", units: ["sbd"] },
  { program: "corosync", units: ["corosync"] },
  { program: "pacemakerd", units: ["pacemaker"] },
];

/**
 * Cluster managers, which either use a watchdog themselves or rely on a watchdog daemon such as
 * sbd.
 */
const MANAGERS: readonly string[] = ["corosync", "pacemakerd"];

/** Programs that hold a watchdog for as long as they run. */
export const WATCHDOG_HOLDERS: readonly string[] = CLAIMANTS.map(({ program }) => program)
  .filter((program) => !MANAGERS.includes(program));

/**
 * Returns which program uses the watchdog, or will use it once an enabled unit starts; null if
 * there is none.
 */
export function watchdogClaim(root: string): string | null {
  const seconds = systemdWatchdog(root);
  if (seconds !== null) return `systemd uses the watchdog (RuntimeWatchdogSec=${seconds})`;
  const running = processNames(root);
  const there = CLAIMANTS.find(({ program }) => running.has(program));
  if (there !== undefined) return `"${there.program}" is running and may be using the watchdog`;
  const enabled = enabledUnits(root);
  const wanted = CLAIMANTS.find(({ program, units }) =>
    !isMasked(root, program) && units.some((unit) => enabled.has(unit) && !isMasked(root, unit))
  );
  return wanted === undefined ? null : `"${wanted.program}" starts at boot and uses the watchdog`;
}

/** Returns systemd's watchdog timeout, now or after the next boot; null if it is off. */
export function systemdWatchdog(root: string): string | null {
  return (root === "" ? askSystemd() : null) ?? readConfiguredTimeout(root);
}

function askSystemd(): string | null {
  if (infoAt("/run/systemd/system") === null) return null;
  const { stdout } = new Deno.Command("timeout", { args: ["3", ...SHOW_WATCHDOG] }).outputSync();
  return parseWatchdogTimeout(new TextDecoder().decode(stdout));
}

/** Drop-ins apply in the order of their names, and the kernel command line last: systemd-system.conf(5). */
function readConfiguredTimeout(root: string): string | null {
  const folders = ["/usr/lib", "/usr/local/lib", "/run", "/etc"].map((top) => `${top}/systemd`);
  const main = folders.map((folder) => `${folder}/system.conf`)
    .filter((path) => infoAt(`${root}${path}`) !== null).slice(-1);
  const dropIns = new Map(
    folders.flatMap((folder) =>
      readableNames(`${root}${folder}/system.conf.d`).filter((name) => name.endsWith(".conf"))
        .map((name) => [name, `${folder}/system.conf.d/${name}`] as const)
    ),
  );
  let found = "";
  for (const path of [...main, ...[...dropIns.keys()].sort().map((name) => dropIns.get(name))]) {
    const lines = (readableText(`${root}${path}`) ?? "").split("\n");
    for (const line of lines) {
      found = /^\s*RuntimeWatchdogSec\s*=\s*(.*?)\s*$/.exec(line)?.[1] ?? found;
    }
  }
  const booted = /(?:^|\s)systemd\.watchdog_sec=(\S*)/.exec(
    readableText(`${root}/proc/cmdline`) ?? "",
  );
  return parseWatchdogTimeout(booted?.[1] ?? found);
}

/** Names of all running processes. */
export function processNames(root: string): ReadonlySet<string> {
  const pids = readableNames(`${root}/proc`).filter((name) => /^\d+$/.test(name));
  const names = pids.map((pid) => readableValue(`${root}/proc/${pid}/comm`) ?? "");
  return new Set(names.filter((name) => name !== ""));
}

/** Services that are enabled by a link from another unit: systemctl(1), enable. */
function enabledUnits(root: string): ReadonlySet<string> {
  const folder = `${root}/etc/systemd/system`;
  const wishes = readableNames(folder).filter((name) => /\.(wants|requires)$/.test(name));
  const units = wishes.flatMap((name) => readableNames(`${folder}/${name}`));
  return new Set(units.map((name) => name.replace(/\.service$/, "")));
}

function isMasked(root: string, unit: string): boolean {
  return linkAt(`${root}/etc/systemd/system/${unit}.service`) === "/dev/null";
}

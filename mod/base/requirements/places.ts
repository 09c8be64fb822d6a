/** What a path means on a Linux host, after hier(7). No rule here knows a particular service. Pure. @module */
import { FILES_FOLDER } from "../cluster/disk_place.ts";

/** Each service's disk is mounted at its name in this directory. */
export const MOUNTS_FOLDER = "/var/lib/pentad-services";

/** Among the paths that resources mount, this stands for those of a script, which nobody knows. */
export const ANY_DISK = "/*";

/** dpkg has this file for as long as it changes packages. */
export const DPKG_AT_WORK = "/var/lib/dpkg/updates/tmp.i";

/** The agent `Filesystem` uses a path as a pattern and as a format, and splits it into words. */
export const UNMOUNTABLE = /[\p{Cc}%\\[\]*?^$]| {2}| $/u;

/** A host needs these to boot, to be reached, or to run pentad. */
export const HOST_OWN: readonly string[] = [
  ...["/bin", "/boot", "/dev", "/lib", "/lib64", "/proc", "/run", "/sbin", "/sys", "/root/.ssh"],
  ...["/usr/bin", "/usr/lib", "/usr/sbin", "/usr/local/bin", "/var/lib/dpkg", "/var/log/journal"],
  ...["/etc/drbd.d", "/etc/network", "/etc/ssh", "/etc/systemd", "/etc/pentad", "/etc/pve"],
  ...["/opt/pentad", "/var/cache/pentad", "/var/lib/pentad", FILES_FOLDER.slice(0, -1)],
  MOUNTS_FOLDER,
];

/** Nothing below these is missed on another host. */
const HARMLESS_TREES = [
  // A reboot empties these too.
  /^\/(dev|proc|run|sys|tmp|var\/(lock|run|tmp\/systemd-private-[^/]+))(\/|$)/,
  /^\/var\/log(\/|$)/,
  // Each host generates these for itself.
  /^\/var\/(cache\/(fontconfig|ldconfig|nscd)|lib\/(dbus|sss|systemd))(\/|$)/,
  /^\/(etc\/alternatives|var\/(cache\/(apt|debconf)|lib\/(apt|dpkg|ucf)))(\/|$)/,
  /\/__pycache__(\/|$)/,
  // A copy from another host would cut this one off.
  /^\/(boot|root\/\.ssh|etc\/(drbd\.d|netplan|network|NetworkManager|ssh|systemd\/network))(\/|$)/,
  /^\/(etc\/pve|(etc|opt|var\/(cache|lib|spool))\/pentad(-\w+)?)(\/|$)/,
];

/** Such a file may be a write-ahead log, so its name only decides how it is reported. */
const LOG_FILE = /(?<=\/logs?\/)[^/]+\.log(\.\d+)?$/;

const HARMLESS_FILES = [
  // The host's identity. Accounts are compared one by one instead.
  /^\/etc\/(hostid|hostname|hosts|machine-id|fstab|mtab|debian_version|default\/locale)$/,
  /^\/etc\/((resolv|nsswitch|host|gai|locale)\.conf|passwd|group|g?shadow|sub[ug]id)$/,
  // The scripts of packages generate these.
  /^\/(etc\/ld\.so|usr\/(?!local\/).*)\.cache$/,
];

/** Each host generates these, so they only have to exist. */
const GENERATED = /^\/(etc\/ssl\/\w+\/ssl-cert-snakeoil\.\w+|usr\/lib\/locale\/locale-archive)$/;

/** These hold one directory for each program or person. */
const PARENTS = [
  /^\/(etc|etc\/opt|home|home\/[^/]+|media|mnt|opt|root|srv)$/,
  /^\/usr(\/local(\/(etc|lib|share|var))?)?$/,
  /^\/var(\/(backups|cache|lib|local|opt|spool|tmp)(\/private)?)?$/,
  /\/\.(cache|config|local|local\/(share|state))$/,
];

/** Many programs keep single files in these, so none of them may take the directory along. */
const SHARED = [
  /^\/etc\/(alternatives|apparmor\.d|cron\.\w+|default|fonts|init\.d|logrotate\.d)$/,
  /^\/etc\/(pam\.d|pki|security|ssl|sysconfig)$/,
  /^\/usr\/([^/]+|local\/sbin)$/,
  /\/\.ssh$/,
];

export function isWithin(path: string, folder: string): boolean {
  return `${path}/`.startsWith(folder === "/" ? folder : `${folder}/`);
}

export function isHarmlessTree(path: string): boolean {
  return HARMLESS_TREES.some((rule) => rule.test(path));
}

export function isHarmless(path: string): boolean {
  return isHarmlessTree(path) || HARMLESS_FILES.some((rule) => rule.test(path));
}

/** Returns the place of a file that looks like a log, by a name that no rotation changes; else null. */
export function findLogPlace(path: string): string | null {
  const [, top, below] = /^(\/var\/log\/(?:private\/)?[^/]+)(\/)?/.exec(path) ?? [];
  if (top !== undefined) {
    return below ? top : top.replace(/\.\d(\.gz)?$/, "").replace(/\d{2}.*/, "*");
  }
  return LOG_FILE.test(path) && !isHarmlessTree(path) ? path.replace(LOG_FILE, "*.log") : null;
}

/** Returns true for a directory that is named like one for logs. It may hold data all the same. */
export function hasLogDirectoryName(path: string): boolean {
  return /\/logs?$/.test(path);
}

/** Returns true for a file that is named like one with a process ID. Only its content proves that. */
export function hasPidFileName(path: string): boolean {
  return path.endsWith(".pid");
}

/** Some programs keep records or state among their logs, and only the name tells these apart. */
export function hasLogName(path: string): boolean {
  return /(log(?!in)|(\b|_)(access|debug|err|info|(std)?out\b|stderr|trace|warn))[^/]*$/i.test(
    path,
  );
}

/** Returns the directory in /home that a path lies in; null if there is none. */
export function findPersonalHome(path: string): string | null {
  return /^\/home\/[^/]+/.exec(path)?.[0] ?? null;
}

/** True for a person's whole home, and for the directory of all homes. */
export function holdsLogins(path: string): boolean {
  return path === "/home" || findPersonalHome(path) === path;
}

export function isGenerated(path: string): boolean {
  return GENERATED.test(path);
}

/** True for a place that only packages install files in. */
export function isPackagePath(path: string): boolean {
  return /^\/(usr\/(?!local\/)|s?bin\/|lib\/)/.test(path);
}

export function isConfiguration(path: string): boolean {
  return isWithin(path, "/etc") || isWithin(path, "/usr/local/etc");
}

/**
 * Returns the home of a directory: the outermost one around it that could move with a service, such
 * as `/var/lib/shop` for `/var/lib/shop/orders`; null if none could. No home has a barrier inside.
 */
export function findHome(directory: string, barriers: readonly string[]): string | null {
  let home = "";
  for (const name of directory.split("/").filter((each) => each !== "")) {
    home += `/${name}`;
    if (PARENTS.some((rule) => rule.test(home))) continue;
    if (HOST_OWN.includes(home) || SHARED.some((rule) => rule.test(home))) return null;
    if (barriers.some((barrier) => barrier.startsWith(`${home}/`))) continue;
    return UNMOUNTABLE.test(home) ? null : home;
  }
  return null;
}

export function stripFileName(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

/** Returns the word that stands for a drop-in in a unit's requirement. */
export function nameDropIn(path: string): string {
  return encodeURI(path.slice(path.lastIndexOf("/") + 1));
}

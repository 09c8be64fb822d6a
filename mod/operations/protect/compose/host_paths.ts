/** Tells a container's data from the host's own files, among the paths that it mounts. Pure. @module */
import { isWithin } from "../../../base/requirements/places.ts";
import type { PathFact } from "./facts.ts";

/**
 * `directory`: data, which moves. `host`: each host has its own. `remote`: on a file server.
 * `shared`: a directory of the system, to which the container could write.
 */
export type PathPlace = "directory" | "host" | "remote" | "shared" | "single-file";

/** Nothing below these outlives a reboot, or means anything on another host. */
const VOLATILE = ["/run", "/var/run", "/var/lock", "/tmp", "/dev/shm"];
const MACHINE = [
  "/proc",
  "/sys",
  "/dev",
  "/lib/modules",
  "/usr/lib/modules",
  "/usr/share/zoneinfo",
  "/etc/localtime",
  "/etc/timezone",
  "/etc/hosts",
  "/etc/hostname",
  "/etc/resolv.conf",
  "/etc/machine-id",
  "/etc/os-release",
  "/etc/passwd",
  "/etc/group",
  "/etc/ssl/certs",
  "/usr/bin",
  "/usr/local/bin",
  "/var/log/journal",
  "/var/lib/docker/containers",
];
/** What a container only reads below these is the host's own. */
const SYSTEM = ["/etc", "/usr", "/bin", "/sbin", "/lib", "/lib64", "/boot", "/var/log"];
const ENGINES = ["/var/lib/docker", "/var/lib/containers"];
/** These hold more than one application, so none of them can move. */
const COMMON =
  /^\/(|etc|usr|usr\/local|bin|sbin|lib|lib64|boot|var|var\/(lib|log|tmp|cache)|root|home|home\/[^/]+|mnt|media)$/;
const NETWORK = /^(nfs|smb|cifs|ceph|gfs|ocfs2|lustre|gpfs)/;

function isWithinAny(path: string, folders: readonly string[]): boolean {
  return folders.some((folder) => isWithin(path, folder));
}

export function isVolatile(path: string): boolean {
  return isWithinAny(path, VOLATILE);
}

/** True for a file that is expected to differ between hosts. */
export function isMachineFile(path: string): boolean {
  return isWithinAny(path, [...MACHINE, ...VOLATILE, "/usr", "/var/log"]);
}

/** Decides about a directory that is known to hold data, such as the project's own. */
export function placeOfFolder({ real, fileSystem }: PathFact): PathPlace {
  if (NETWORK.test(fileSystem)) return "remote";
  return COMMON.test(real) || isWithinAny(real, ENGINES) ? "shared" : "directory";
}

/** Decides about a path that is not inside a directory that moves anyway. */
export function placeOfPath(path: string, fact: PathFact, isReadOnly: boolean): PathPlace {
  const { real, type } = fact;
  const isOfHost = [path, real].some((each) => isWithinAny(each, [...MACHINE, ...VOLATILE]));
  if (type === "other" || isOfHost) return "host";
  const place = placeOfFolder(fact);
  if (place === "remote") return place;
  if (isReadOnly && (place === "shared" || type === "file" || isWithinAny(real, SYSTEM))) {
    return "host";
  }
  return type === "file" ? "single-file" : place;
}

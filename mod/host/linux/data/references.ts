/** Lists the inodes that a process holds: by a descriptor, a mapping, a directory or a mount. @module */
import { basename, dirname } from "node:path";
import type { Usage } from "../../../base/shell/data_worker.ts";
import { identifyFile } from "../../ffi/statx.ts";
import { type Mount, mountBelow, parseMounts, readMounts } from "../fuse/mountinfo.ts";
import { type HostProcess, readProcessFile } from "./processes.ts";

export interface Reference {
  readonly process: HostProcess;
  /** `DEVICE:INODE` */
  readonly inode: string;
  /** How many names the inode has, if that is known. */
  readonly names?: number;
  readonly usage: Usage;
  /** For anything but a mount: the link to it in the process's directory of /proc. */
  readonly link?: string;
  /** For a mount: where the process sees it. */
  readonly target?: string;
  /** For an open file, which counts as read until {@link readAccessMode} has looked. */
  readonly descriptor?: string | undefined;
}

const O_ACCMODE = 3;

export function listOpenFiles(process: HostProcess, isVisitor: boolean): readonly Reference[] {
  const { pid } = process;
  const references: Reference[] = [];
  const add = (link: string, isWritable: boolean, descriptor?: string) => {
    const file = identifyFile(`/proc/${pid}/${link}`);
    if (file === null || file.type === "other") return false;
    const inDirectory = isVisitor ? "visits" : "works";
    const usage = file.type === "directory" ? inDirectory : isWritable ? "writes" : "reads";
    references.push({ process, inode: file.id, names: file.names, usage, link, descriptor });
    return true;
  };
  for (const link of ["cwd", "root", "exe"]) add(link, false);
  for (const descriptor of listDescriptors(pid)) add(`fd/${descriptor}`, false, descriptor);
  // Private mappings are mostly libraries: there are thousands, and none changes its file.
  const mappings = readProcessFile(pid, "maps").matchAll(/^0*(\w+)-0*(\w+) .(.).s \w+ (.*)/gm);
  const seen = new Set<string>();
  for (const [, start, end, writes, file] of mappings) {
    // A process may map one file in thousands of pieces.
    const key = `${writes} ${file}`;
    if (!seen.has(key) && add(`map_files/${start}-${end}`, writes === "w")) seen.add(key);
  }
  return references;
}

/** This is left for the few references that matter, because a host may have very many. */
export function readAccessMode(reference: Reference): Reference {
  const { process, descriptor, usage } = reference;
  if (descriptor === undefined || usage !== "reads") return reference;
  return isOpenForWriting(process.pid, descriptor) ? { ...reference, usage: "writes" } : reference;
}

export function isOpenForWriting(pid: number, descriptor: string): boolean {
  const info = readProcessFile(pid, `fdinfo/${descriptor}`);
  return (parseInt(/^flags:\s*(\d+)/m.exec(info)?.[1] ?? "0", 8) & O_ACCMODE) !== 0;
}

export function listDescriptors(pid: number): readonly string[] {
  const names: string[] = [];
  try {
    for (const { name } of Deno.readDirSync(`/proc/${pid}/fd`)) names.push(name);
  } catch {
    // The process has exited.
  }
  return names;
}

/**
 * Returns the mounts through which these processes may reach `path`, or a part of it.
 *
 * A mount at the place where the process would see `path` anyway is left out. That is what systemd
 * makes for `ReadWritePaths=`: it follows a rename, and the host's next mount there shows through.
 */
export function listMounts(processes: readonly HostProcess[], path: string): readonly Reference[] {
  const names = path.split("/");
  const parents = names.slice(1).map((_, at) => names.slice(0, at + 1).join("/"));
  const suffixes = new Map(
    parents.map((each) => [identifyFile(`${each}/`)?.id, path.slice(each.length)]),
  );
  const hostMounts = readMounts();
  // No other mount can matter, and the way to one may lead over a dead file server.
  const devices = [...parents, path].map((each) => mountBelow(hostMounts, each)?.device);
  const inode = identifyFile(path)?.id ?? "";
  return processes.flatMap((process) => {
    const mounts = readMountTable(process.pid, devices);
    const above = mounts.filter((mount) => suffixes.has(mount.inode));
    const places = above.map((mount) =>
      `${mount.target.replace(/\/$/, "")}${suffixes.get(mount.inode)}/`
    );
    if (!process.isContainer) places.push(`${path}/`);
    const copies = mounts.filter((each) =>
      each.followsHost && isMountedOn(path, each, process.pid)
    );
    places.push(...copies.map(({ target }) => `${target}/`));
    const direct = mounts.filter(({ target }) =>
      !places.some((each) => `${target}/`.startsWith(each))
    );
    const cutOff = above.filter(({ followsHost }) => process.isContainer && !followsHost);
    return [
      ...direct.map(({ inode, names, target }): Reference => ({
        process,
        inode,
        names,
        usage: "mounts",
        target,
      })),
      ...cutOff.map((mount): Reference => {
        const isOnlooker = mount.isReadOnly || suffixes.get(mount.inode) === path;
        return { process, inode, usage: isOnlooker ? "views" : "mounts-parent" };
      }),
    ];
  });
}

/**
 * True if the mount point is `path` under another name. If /srv is a bind mount of /data/srv, the
 * kernel repeats a mount on /srv/www at /data/srv/www, and removes both together.
 */
function isMountedOn(path: string, { target }: Mount, pid: number): boolean {
  if (basename(target) !== basename(path)) return false;
  const parent = identifyFile(`/proc/${pid}/root${dirname(target)}`);
  return parent !== null && parent.id === identifyFile(dirname(path))?.id;
}

interface IdentifiedMount extends Mount {
  readonly inode: string;
  readonly names: number;
  readonly isReadOnly: boolean;
  /** True if later mounts propagate to it. */
  readonly followsHost: boolean;
}

function readMountTable(
  pid: number,
  devices: readonly (string | undefined)[],
): readonly IdentifiedMount[] {
  return readProcessFile(pid, "mountinfo").split("\n").flatMap((line) => {
    const [mount] = parseMounts(line);
    // In a chroot, the device of the root directory is not listed.
    if (mount === undefined || !(devices.includes(mount.device) || devices.includes(undefined))) {
      return [];
    }
    const file = identifyFile(`/proc/${pid}/root${mount.target}`);
    const isReadOnly = /^(\S+ ){5}ro\b/.test(line);
    const followsHost = / (master|shared):\d+ .*- /.test(line);
    if (file === null) return [];
    return [{ ...mount, inode: file.id, names: file.names, isReadOnly, followsHost }];
  });
}

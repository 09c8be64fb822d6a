/** What a service's processes hold at this moment, from /proc. This needs no observer. @module */
import { runsReplacedCode } from "../../../base/requirements/replaced_code.ts";
import type { Sightings } from "../../../base/requirements/sightings.ts";
import { readProcessFile } from "../data/processes.ts";
import { isOpenForWriting, listDescriptors } from "../data/references.ts";
import { readLink } from "./files.ts";

export interface Sample {
  /** Each file or directory, and whether it is open for writing. */
  readonly files: ReadonlyMap<string, boolean>;
  /** The inodes of its sockets. */
  readonly sockets: ReadonlySet<string>;
  readonly users: ReadonlySet<string>;
  readonly groups: ReadonlySet<string>;
  /** The programs of the processes that are root, or can become root again. */
  readonly privileged: ReadonlySet<string>;
  /** What it watches with inotify, as `MAJOR:MINOR INODE`. The kernel shows no path. */
  readonly watches: ReadonlySet<string>;
  readonly isStale: boolean;
}

export function sampleProcesses(pids: readonly number[]): Sample {
  const files = new Map<string, boolean>();
  const [sockets, users, groups] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const add = (path: string, isWritable: boolean) => files.set(path, files.get(path) || isWritable);
  const privileged = new Set<string>();
  const watches = new Set<string>();
  let isStale = false;
  for (const pid of pids) {
    for (const link of ["cwd", "root"]) add(readLink(`/proc/${pid}/${link}`) || "/", false);
    for (const descriptor of listDescriptors(pid)) {
      const target = readLink(`/proc/${pid}/fd/${descriptor}`);
      if (target.startsWith("socket:[")) sockets.add(target.slice("socket:[".length, -1));
      if (target === "anon_inode:inotify") {
        listWatches(pid, descriptor).forEach((each) => watches.add(each));
      }
      if (!target.startsWith("/") || files.get(target)) continue;
      const isWritable = isOpenForWriting(pid, descriptor);
      // The descriptor may have been reused in between.
      if (target === readLink(`/proc/${pid}/fd/${descriptor}`)) add(target, isWritable);
    }
    const maps = readProcessFile(pid, "maps");
    isStale ||= runsReplacedCode(maps);
    const mappings = maps.matchAll(/^\S+ (\S+) [^/\n]*(\/.*)$/gm);
    for (const [, mode = "", path = ""] of mappings) add(path, /w.s/.test(mode));
    const status = readProcessFile(pid, "status");
    if (/^Uid:.*\t0\b/m.test(status)) privileged.add(readLink(`/proc/${pid}/exe`));
    const ids = /^Uid:\t\d+\t(\d+).*\nGid:\t\d+\t(\d+)/m.exec(status);
    if (ids?.[1] !== undefined) users.add(ids[1]);
    if (ids?.[2] !== undefined) groups.add(ids[2]);
  }
  return { files, sockets, users, groups, privileged, watches, isStale };
}

function listWatches(pid: number, descriptor: string): string[] {
  const lines = readProcessFile(pid, `fdinfo/${descriptor}`).matchAll(/ ino:(\w+) sdev:(\w+)/g);
  return [...lines].map(([, inode = "", hex = ""]) => {
    // Inside the kernel, the minor number has 20 bits.
    const device = parseInt(hex, 16);
    return `${device >>> 20}:${device & 0xfffff} ${parseInt(inode, 16)}`;
  });
}

export function addSample(
  sightings: Sightings,
  { files }: Sample,
  isMoving: (path: string) => boolean,
): void {
  for (const [path, isWritable] of files) {
    if (!path.endsWith(" (deleted)") && !isMoving(path)) sightings.add(path, isWritable);
  }
}

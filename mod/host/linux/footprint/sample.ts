/** What a service's processes hold at this moment, from /proc. This needs no observer. @module */
import { runsReplacedCode } from "../../../base/requirements/replaced_code.ts";
import type { Sightings } from "../../../base/requirements/sightings.ts";
import { readProcessFile } from "../data/processes.ts";
import { isOpenForWriting, listDescriptors } from "../data/references.ts";
import { readLink } from "./files.ts";

/** A server opens its lasting files before it accepts connections. */
const DESCRIPTORS_MAX = 512;

export interface Sample {
  /** Each file, and whether it is open for writing. */
  readonly files: ReadonlyMap<string, boolean>;
  /** The inodes of its sockets. */
  readonly sockets: ReadonlySet<string>;
  readonly users: ReadonlySet<string>;
  readonly groups: ReadonlySet<string>;
  readonly isStale: boolean;
}

export function sampleProcesses(pids: readonly number[]): Sample {
  const files = new Map<string, boolean>();
  const [sockets, users, groups] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const add = (path: string, isWritable: boolean) => files.set(path, files.get(path) || isWritable);
  let isStale = false;
  for (const pid of pids) {
    for (const descriptor of listDescriptors(pid).slice(0, DESCRIPTORS_MAX)) {
      const target = readLink(`/proc/${pid}/fd/${descriptor}`);
      if (target.startsWith("socket:[")) sockets.add(target.slice("socket:[".length, -1));
      if (!target.startsWith("/") || files.get(target)) continue;
      const isWritable = isOpenForWriting(pid, descriptor);
      // The descriptor may have been reused in between.
      if (target === readLink(`/proc/${pid}/fd/${descriptor}`)) add(target, isWritable);
    }
    const maps = readProcessFile(pid, "maps");
    isStale ||= runsReplacedCode(maps);
    const mappings = maps.matchAll(/^\S+ (\S+) [^/\n]*(\/.*)$/gm);
    for (const [, mode = "", path = ""] of mappings) add(path, /w.s/.test(mode));
    const ids = /^Uid:\t\d+\t(\d+).*\nGid:\t\d+\t(\d+)/m.exec(readProcessFile(pid, "status"));
    if (ids?.[1] !== undefined) users.add(ids[1]);
    if (ids?.[2] !== undefined) groups.add(ids[2]);
  }
  return { files, sockets, users, groups, isStale };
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

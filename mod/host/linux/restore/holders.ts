/**
 * A restored path is a new file or directory. Whatever writes to the old one, or has mounted it, would
 * go on with files that are deleted a moment later, and nobody would notice.
 *
 * `data/users.ts` asks the same by name, which the server's root could redirect. This search reads only
 * the kernel's tables, and the tree through its descriptors.
 *
 * @module
 */
import { isWithin } from "../../../base/requirements/places.ts";
import type { RestoredPath } from "../../../base/snapshots/restore_verbs.ts";
import { HERE } from "../../ffi/abi.ts";
import { identifyFile } from "../../ffi/statx.ts";
import type { Descriptor } from "../data/copy/descriptor.ts";
import { FileStatus, listTree, parseListing } from "../data/copy/listing.ts";
import {
  type HostProcess,
  listProcesses,
  nameProcess,
  readProcessFile,
} from "../data/processes.ts";
import { listOpenFiles, readAccessMode } from "../data/references.ts";
import { toPlace } from "../data/whereabouts.ts";
import type { PathHandle } from "../fs/resolver.ts";
import { mountAt, parseMounts, readMounts } from "../fuse/mountinfo.ts";
import { openPlace, splitPlace } from "./places.ts";

/** Throws if a process writes to one of the paths, or has a mount in it. `top` is the disk's root. */
export async function mustHaveNoHolder(
  disk: PathHandle,
  top: Descriptor,
  paths: readonly RestoredPath[],
): Promise<void> {
  const processes = [...listProcesses().values()];
  const mounted = listMountedPlaces(disk, processes);
  const writers = mapWriters(disk, processes);

  for (const { path, place } of paths) {
    const mounter = mounted.find((each) => isWithin(each.place, `/${place}`))?.process;
    const holder = mounter ?? findWriter(top, place, writers);
    if (holder === undefined) continue;

    const use = mounter === undefined ? "writes to" : "has a mount of or in";
    throw new Error(
      `${await nameProcess(holder)} ${use} ${path}, and would be left with the old files; ` +
        "first stop that program or the whole service",
    );
  }
}

/** Returns the places of the disk that some process sees as the source or the target of a mount. */
function listMountedPlaces(disk: PathHandle, processes: readonly HostProcess[]) {
  const device = mountAt(readMounts(), disk.path)?.device;
  const onePerView = new Map(processes.toReversed().map((each) => [each.view, each]));

  return [...onePerView.values()].toReversed().flatMap((process) => {
    const mounts = parseMounts(readProcessFile(process.pid, "mountinfo"));
    const own = mounts.filter((mount) => mount.device === device);
    const targets = mounts.flatMap(({ parent, target }) =>
      own.filter(({ id }) => id === parent).map((below) => toPlace(below, target))
    );
    return [...own.map(({ root }) => root), ...targets].map((place) => ({ place, process }));
  });
}

/** Returns a process that writes to each file of the disk, by the file's inode. */
function mapWriters(disk: PathHandle, processes: readonly HostProcess[]): Map<bigint, HostProcess> {
  const prefix = identifyFile(disk.pinned)?.id.replace(/\d+$/, "") ?? "";
  const written = processes.flatMap((process) => listOpenFiles(process, false))
    .filter(({ inode }) => inode.startsWith(prefix))
    .map(readAccessMode)
    .filter(({ usage }) => usage === "writes");
  return new Map(
    written.map(({ inode, process }) => [BigInt(inode.slice(prefix.length)), process]),
  );
}

function findWriter(
  top: Descriptor,
  place: string,
  writers: ReadonlyMap<bigint, HostProcess>,
): HostProcess | undefined {
  using found = writers.size === 0 ? null : openPlace(top, splitPlace(place));
  if (found === null) return undefined;
  const status = FileStatus.read(found);
  if (status.type !== HERE.S_IFDIR) return writers.get(status.long("inode"));

  using directory = found.openDirectory([]);
  for (const { listing } of directory === null ? [] : listTree(directory)) {
    for (const entry of parseListing(listing).values()) {
      const writer = writers.get(entry.long("inode"));
      if (writer !== undefined) return writer;
    }
  }
  return undefined;
}

/**
 * Tells without a walk that something which a process holds is outside a tree. A directory, or a file
 * with one name, has a single place in its file system. The kernel's name for it is only a hint,
 * because it belongs to the process's namespace, so it counts if it leads to the same inode here.
 *
 * @module
 */
import { isWithin } from "../../../base/requirements/places.ts";
import { identifyFile } from "../../ffi/statx.ts";
import { type Mount, mountBelow, parseMounts, readMounts } from "../fuse/mountinfo.ts";
import { readProcessFile } from "./processes.ts";
import type { Reference } from "./references.ts";

/** Returns a test that is false only for references that are certainly not in the tree at `path`. */
export function suspectInside(path: string): (reference: Reference) => boolean {
  const mounts = readMounts();
  const top = orNull(() => Deno.realPathSync(path));
  const home = top === null ? null : mountBelow(mounts, top);
  const [device] = identifyFile(path)?.id.split(":") ?? [];
  // The files of an overlay, and the mounts in a tree, may have any device.
  if (top === null || home === null || device === undefined || home.type === "overlay") {
    return () => true;
  }
  if (mounts.some(({ target }) => target !== top && isWithin(target, top))) return () => true;

  const tables = new Map<string, readonly Mount[]>();
  const isOutside = ({ inode, names, link, process: { pid, view }, target }: Reference) => {
    if (names !== 1) return names === 0;

    const hint = target ?? Deno.readLinkSync(`/proc/${pid}/${link}`);
    if (!tables.has(view)) tables.set(view, parseMounts(readProcessFile(pid, "mountinfo")));
    const its = mountBelow(tables.get(view) ?? [], hint);
    const place = its === null ? hint : toPlace(its, hint);
    return !isWithin(place, toPlace(home, top)) && mounts.some((mount) => {
      if (mount.device !== home.device || !isWithin(place, mount.root)) return false;
      const here = rebase(place, mount.root, mount.target);
      return mountBelow(mounts, here) === mount && identifyFile(here)?.id === inode &&
        Deno.realPathSync(here) === here;
    });
  };
  return (reference) =>
    reference.inode.startsWith(`${device}:`) && !orNull(() => isOutside(reference));
}

/** Returns where a path of a mount is, as seen from the root of its file system. */
export function toPlace({ root, target }: Mount, path: string): string {
  return rebase(path, target, root);
}

function rebase(path: string, from: string, to: string): string {
  return `/${
    `${to}/${path.slice(from.length)}`.split("/").filter((name) => name !== "").join("/")
  }`;
}

/** A process may exit at any moment, and a file be renamed. */
function orNull<Result>(look: () => Result): Result | null {
  try {
    return look();
  } catch {
    return null;
  }
}

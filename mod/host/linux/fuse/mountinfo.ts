/**
 * Reads what is mounted where from /proc/self/mountinfo (proc(5)). Reading that file does not
 * access any mount, so it never hangs.
 *
 * @module
 */
import { inMemory } from "../fs/lease_thread.ts";

/** One mount in this mount namespace. */
export interface Mount {
  /** Identifies the mount until it is unmounted. */
  readonly id: number;
  /** Id of the parent mount. */
  readonly parent: number;
  /** `MAJOR:MINOR` of the file system. */
  readonly device: string;
  /** The directory of the file system that the mount shows. */
  readonly root: string;
  readonly target: string;
  readonly type: string;
  readonly source: string;
}

/** Returns all mounts in this mount namespace. */
export function readMounts(): Mount[] {
  return parseMounts(inMemory("/proc/self/mountinfo", Deno.readTextFileSync));
}

/** Parses the text of mountinfo; malformed lines are skipped. */
export function parseMounts(text: string): Mount[] {
  const mounts: Mount[] = [];
  for (const line of text.split("\n")) {
    // Fields: id, parent, device, root, target, options, optional fields…, "-", type, source,
    // options.
    const fields = line.split(" ");
    const dash = fields.indexOf("-", 6);
    const [id, parent, device, root = "/", target] = fields;
    const [type, source] = [fields[dash + 1], fields[dash + 2]];
    if (dash < 0 || !id || !parent || !device || !target || !type || !source) continue;
    mounts.push({
      id: Number(id),
      parent: Number(parent),
      device,
      root: plain(root),
      target: plain(target),
      type: plain(type),
      source: plain(source),
    });
  }
  return mounts;
}

/**
 * Returns the visible mount at `target`, which has no other mount on top of it; null if there is
 * none.
 */
export function mountAt(mounts: readonly Mount[], target: string): Mount | null {
  const there = mounts.filter((mount) => mount.target === target);
  return there.findLast(({ id }) => !there.some(({ parent }) => parent === id)) ?? null;
}

/**
 * Returns the mount that contains a path. Only the names are compared: nothing is accessed, and
 * links are not followed.
 */
export function mountBelow(mounts: readonly Mount[], path: string): Mount | null {
  for (let at = path; at !== ""; at = at.slice(0, at.lastIndexOf("/"))) {
    const mount = mountAt(mounts, at);
    if (mount !== null) return mount;
  }
  return mountAt(mounts, "/");
}

/** Decodes the octal escapes that mountinfo uses for space, tab, newline, `#` and backslash. */
function plain(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits) => String.fromCharCode(parseInt(digits, 8)));
}

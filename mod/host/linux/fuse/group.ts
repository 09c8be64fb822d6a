/**
 * Finds the group that may read the configuration tree, in addition to root: `www-data`, as on
 * Proxmox VE, if the host has it.
 *
 * @module
 */

const GROUP = "www-data";

/**
 * Returns the id of the group that may read the mounted configuration; 0 (root's group) if this
 * host has no such group.
 */
export function treeGroup(path = "/etc/group"): number {
  return groupId(GROUP, path) ?? 0;
}

/**
 * Returns the id of a group, given its name or number; null if this host has no group of that
 * name.
 */
export function groupId(name: string, path = "/etc/group"): number | null {
  if (/^\d{1,9}$/.test(name)) return Number(name);
  try {
    const line = Deno.readTextFileSync(path).split("\n").find((each) =>
      each.startsWith(`${name}:`)
    );
    const id = Number(line?.split(":")[2] || NaN);
    return Number.isSafeInteger(id) && id >= 0 ? id : null;
  } catch {
    return null;
  }
}

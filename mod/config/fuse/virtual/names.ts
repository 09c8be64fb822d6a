/**
 * Entries of the mount's root directory that are not in the replicated tree: virtual files and
 * links, each with a fixed FUSE node ID.
 *
 * @module
 */

/** A file whose content is generated when it is opened, or a link. */
export type Special =
  & {
    readonly node: number;
    readonly name: string;
  }
  & (
    | { readonly kind: "file"; readonly mode: number }
    /** A symbolic link to `nodes/NAME` followed by `target`, where NAME is this node's name. */
    | { readonly kind: "link"; readonly target: string }
  );

/**
 * All virtual files and links, ordered by FUSE node ID. Inode numbers of the tree begin at 1025, so
 * the two cannot clash.
 */
export const SPECIALS: readonly Special[] = [
  { node: 2, name: ".members", kind: "file", mode: 0o440 },
  { node: 3, name: ".version", kind: "file", mode: 0o440 },
  { node: 4, name: ".vmlist", kind: "file", mode: 0o440 },
  { node: 5, name: ".clusterlog", kind: "file", mode: 0o440 },
  { node: 6, name: ".rrd", kind: "file", mode: 0o440 },
  { node: 7, name: ".debug", kind: "file", mode: 0o640 },
  { node: 8, name: "local", kind: "link", target: "" },
  { node: 9, name: "qemu-server", kind: "link", target: "/qemu-server" },
  { node: 10, name: "lxc", kind: "link", target: "/lxc" },
  // This link has been obsolete for years, but some programs still look for it.
  { node: 11, name: "openvz", kind: "link", target: "/openvz" },
];

/**
 * FUSE node ID of `.debug`, the only virtual file that can be written to: it contains `0` or `1`.
 */
export const DEBUG_NODE = 7;

const BY_NAME: ReadonlyMap<string, Special> = new Map(SPECIALS.map((each) => [each.name, each]));
const BY_NODE: ReadonlyMap<number, Special> = new Map(SPECIALS.map((each) => [each.node, each]));

/** The virtual file or link with this name in the root, or undefined. */
export function specialNamed(name: string): Special | undefined {
  return BY_NAME.get(name);
}

/** The virtual file or link with this FUSE node ID, or undefined. */
export function specialOf(node: number): Special | undefined {
  return BY_NODE.get(node);
}

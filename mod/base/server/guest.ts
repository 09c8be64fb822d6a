/**
 * What the operations, the data worker and the daemon share about a server that is a guest of Proxmox
 * VE. Its volume holds only its own files, so what its way back needs is in the tree. Pure.
 *
 * @module
 */
import type { ServerBoot } from "./boot.ts";
import { findStem } from "../stored/stored_file.ts";
import { TREE_FILES } from "../stored/tree_files.ts";

const WAY_BACK_FILES = [
  "plan",
  "record.json",
  "record.json.new",
  "facts.json.gz",
  "facts.json.gz.new",
  "client_key",
  "known_hosts",
  "ssh_config",
] as const;
export type WayBackFile = typeof WAY_BACK_FILES[number];

/** The path in the tree of each of those files begins with this. */
export const WAY_BACK_PREFIX = findStem(TREE_FILES.wayBack);

/** Completes the refusal of a source. */
export const IS_HYPERVISOR =
  "is a host of Proxmox VE, which cannot become a container; name another " +
  "machine with --source root@HOST, or protect its guests with pentad protect vm:ID";

/** The volume that holds a container's root. */
export interface RootVolume {
  readonly vmid: number;
  readonly storage: string;
  readonly volume: string;
}

/** The data worker's verbs that only such a server needs. */
export interface GuestServerVerbs {
  /** Returns the options of `net0` that lead to the subnet of an address; null if no bridge does. */
  "find-bridge"(request: { address: string }): string | null;
  /** Returns the bytes that a storage can take on this host before its pool counts as full. */
  "measure-storage"(request: { storage: string }): number;
  /** A volume that is kept has its file system already. */
  "create-guest-root"(
    request: RootVolume & { root: string; bytes: number; isKept?: boolean },
  ): void;
  /** Destroys a container that has never served. One that is kept is only stopped. */
  "destroy-guest"(request: RootVolume & { root: string; isKept?: boolean }): void;
}

/** Returns the path in the tree of a file for a server's way back. */
export function locateWayBack(name: string, file: WayBackFile): string {
  return `${WAY_BACK_PREFIX}${name}.${file}`;
}

/** Returns the paths of all those files. */
export function listWayBack(name: string): string[] {
  return WAY_BACK_FILES.map((file) => locateWayBack(name, file));
}

/** Returns the name of the server whose plan has this path; null for any other file. */
export function findServerAt(path: string): string | null {
  return /^priv\/pentad-server-([\w-]+)\.plan$/.exec(path)?.[1] ?? null;
}

/** True if Proxmox VE runs this server. */
export function isGuest(boot: ServerBoot | undefined): boot is ServerBoot & { vmid: number } {
  return boot?.vmid !== undefined;
}

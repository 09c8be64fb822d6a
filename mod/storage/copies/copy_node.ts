/** What the decisions about replicated disks read on a node, and what they ask of it. @module */
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";

/**
 * A replicated disk as this node knows it, and the version of the configuration file that describes
 * it (0 if there is no such file).
 */
export interface KnownDisk {
  readonly disk: ReplicatedDisk | null;
  readonly version: number;
}

/** The state of this node that is needed to decide which copy of a disk may be used. */
export interface CopyNode {
  /** The name of the node. */
  readonly self: string;
  /** Identifies the present boot of its host, in 16 hexadecimal digits. */
  readonly boot: string;
  read(name: string): KnownDisk;
  /** True if the disk is a volume, and a guest may be running on the other node's current copy. */
  isContested?(name: string): boolean;
  /** True while `drbdadm adjust` runs for the disk. It ends by connecting the copy. */
  isAdjusting?(name: string): boolean;
  /** Milliseconds since 1970. */
  now(): number;
}

/**
 * A change to the configuration file that describes a disk, made only if the file still has this
 * version.
 */
export interface DiskChange {
  readonly version: number;
  readonly disk: ReplicatedDisk;
  readonly reason: string;
}

/** The steps that the check of a copy needs; `CopyStep` in `decisions.ts` describes them. */
export type ProofStep =
  | { readonly step: "change"; readonly name: string; readonly change: DiskChange }
  | {
    readonly step: "inspect";
    readonly name: string;
    readonly minor: number;
    readonly take: (output: string) => void;
  };

/**
 * Decides how a node has DRBD use its enlarged device. Pure.
 *
 * DRBD resizes a connected disk only while it neither copies nor compares. Disconnected, it goes by
 * the size that the peer had last, unless it is told that the peer has room. Without that option, it
 * would even cut off what a copy has gained alone. So a current copy is never resized that way.
 *
 * @module
 */
import { findPools } from "../../base/cluster/disk_facts.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { isAttached } from "./disk_states.ts";
import type { DrbdState } from "./drbd_states.ts";

export interface GrowingCopy {
  readonly self: string;
  /** A volume of Proxmox VE grows without an old copy, and zeroes the former metadata itself. */
  readonly isVolume: boolean;
  /** The size of this node's device. */
  readonly deviceBytes: number;
  readonly state:
    | Pick<
      DrbdState,
      "isPrimary" | "isPeerPrimary" | "isConnected" | "isFrozen" | "isReached" | "peer"
    >
    | null;
}

export interface Resize {
  /**
   * `alone`: ahead of the old copy. `behind`: this is the old copy. Both need DRBD disconnected.
   * `reconnect`: during a resynchronization. DRBD moves its metadata at one new connection, agrees on
   * the size at the next, and goes on copying where it was.
   */
  readonly mode: "together" | "alone" | "behind" | "reconnect";
  /** True if the disk takes the whole device, whatever DRBD knows of the peer. */
  readonly isForced: boolean;
  /** True if the new part is empty, and need not be copied. */
  readonly isClean: boolean;
}

/** Returns null if this node has to wait, or to leave it to the other one. */
export function chooseResize(disk: ReplicatedDisk, copy: GrowingCopy): Resize | null {
  const { self, isVolume, deviceBytes, state } = copy;
  const thin = Object.keys(findPools(disk));
  if (state?.isFrozen) return null;

  if (!isVolume || disk.current.length !== 1) {
    if (!state?.isPrimary) return null;
    if (!state.isConnected) {
      const areEnlarged = disk.nodes.every((node) => (disk.offered[node] ?? 0) >= (disk.size ?? 0));
      // If only the peer has grown at a connection, DRBD is stuck before it has begun to copy.
      const isCopying = state.isReached && isAttached(state.peer) && state.peer !== "UpToDate";
      return areEnlarged && isCopying
        ? { mode: "reconnect", isForced: false, isClean: false }
        : null;
    }
    return { mode: "together", isForced: false, isClean: isVolume && thin.length === 2 };
  }

  const isClean = thin.includes(self);
  if (disk.current.includes(self)) {
    return state?.isPeerPrimary ? null : { mode: "alone", isForced: true, isClean };
  }

  const lead = findLeadingBytes(disk, copy);
  if (state?.isPrimary || lead < (disk.size ?? 0)) return null;
  // DRBD would not connect a copy that has become larger than the current one.
  const isEqual = deviceBytes === lead;
  return { mode: "behind", isForced: isEqual, isClean: isClean && isEqual };
}

/** Returns the size of the device that an old copy of a volume must match; otherwise 0. */
export function findLeadingBytes(
  { current, offered, isNew }: ReplicatedDisk,
  { self, isVolume }: Pick<GrowingCopy, "self" | "isVolume">,
): number {
  return isVolume && !isNew && !current.includes(self) ? offered[current.join()] ?? 0 : 0;
}

/**
 * The data worker's verbs for a disk with snapshots. `root` is the disk's mount point. Each verb may
 * be repeated after a crash at any point. Pure.
 *
 * @module
 */
import type { PoolState, Snapshot, SnapshotOrigin } from "./catalog.ts";

export interface SnapshotRequest {
  readonly origin: SnapshotOrigin;
  readonly name: string | null;
  /** A repeated request with the same token returns the same snapshot. */
  readonly token?: string;
}

export interface PoolVerbs {
  /** Returns null for a plain disk. */
  "read-pool"(request: { root: string }): PoolState | null;
  "take-snapshot"(request: { root: string } & SnapshotRequest): Snapshot;
  /** Makes room in a pool that is not mounted yet. `volume` is the path of its live volume. */
  "relieve-pool"(request: { volume: string }): void;
  /** Prepares a plain disk whose device has grown. Its next mount completes the conversion. */
  "prepare-pool"(request: { root: string }): void;
  /** Takes a preparation back. Returns false if the disk has been converted already. */
  "cancel-pool"(request: { root: string }): boolean;
}

/**
 * The snapshots of a replicated disk, as its catalog lists them. The catalog is on the disk itself,
 * so every copy has it, and a host without a majority can change it. Pure.
 *
 * @module
 */

/** Says why a snapshot was taken, which decides how long it is kept. */
export type SnapshotOrigin =
  /** pentad takes these every hour, and thins them out. */
  | "schedule"
  /** An administrator or `service unmanage` has asked for it. */
  | "request"
  /** It holds the state that a restore has replaced. */
  | "restore"
  /** It exists while a backup reads it. */
  | "backup"
  /** It holds files from a backup among the present ones, until a restore has taken them. */
  | "import";

export interface Snapshot {
  /** The number of its thin volume. A disk never uses a number twice. */
  readonly id: number;
  /** In milliseconds since the epoch. */
  readonly takenAt: number;
  readonly origin: SnapshotOrigin;
  readonly name: string | null;
}

/** False for a snapshot that is only a step of a backup or a restore, which no user sees or chooses. */
export function isListed({ origin }: Snapshot): boolean {
  return origin !== "backup" && origin !== "import";
}

/** How full a pool is. */
export interface PoolUsage {
  readonly poolBytes: number;
  readonly usedBytes: number;
  /** The used part of the pool's metadata, from 0 to 1. */
  readonly metadataShare: number;
}

/** What a disk with snapshots holds now. */
export interface PoolState extends PoolUsage {
  /** The oldest comes first. */
  readonly snapshots: readonly Snapshot[];
  /** The size of the service's file system, which is the most that it can ever take of the pool. */
  readonly volumeBytes: number;
  /** What retention has to remember across a takeover. The pool does not read it. */
  readonly notes: string;
}

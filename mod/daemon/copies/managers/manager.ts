/** What pentad needs from a volume manager: LVM or ZFS. @module */
import type { PoolRoom, PoolUse } from "../../../base/cluster/disk_facts.ts";

/** Each change of level is a commit. */
const LEVELS = [100, 90, 80];

/** A thin pool of LVM, or a dataset of ZFS. */
export interface ThinPool extends PoolUse {
  /** The directory of its volumes, below /dev. */
  readonly group: string;
  readonly free: number;
  /** Otherwise the unwritten part of a chunk has old data, which differs between the hosts. */
  readonly isZeroing: boolean;
  /** The paths of its volumes. */
  readonly volumes: readonly string[];
  /** How to give it more room. */
  readonly remedy: string;
}

/** A volume is named by the path of its device. */
export interface VolumeManager {
  /** Starts with the pool that has the most room. */
  listPools(): Promise<readonly ThinPool[]>;
  /** `volumes` are names within the pool, and stand for their snapshots too. Null if there is no such pool. */
  measureRoom(pool: string, volumes: readonly string[]): Promise<PoolRoom | null>;
  /** True if pentad has created the volume. */
  isOwn(path: string): Promise<boolean>;
  create(path: string, bytes: number, pool: string | undefined): Promise<void>;
  /** Makes its device appear. */
  activate(path: string): Promise<void>;
  extend(path: string, bytes: number): Promise<void>;
  remove(path: string): Promise<void>;
  readonly snapshots: SnapshotManager;
}

export interface SnapshotName {
  readonly origin: string;
  readonly id: string;
  /** Its device, once it is open. */
  readonly path: string;
}

/** The scripts get the origin as `$old`, the snapshot as `$new` and `$id`, and the `$size` to compare. */
export interface SnapshotManager {
  listIds(origin: string): Promise<readonly string[]>;
  /** Uses as few processes as it can. After a failure, some of the snapshots may exist. */
  take(snapshots: readonly SnapshotName[]): Promise<void>;
  /** Creates a writable volume at `path` that shares its blocks, and outlives it. */
  clone(snapshot: SnapshotName, path: string): Promise<void>;
  open(snapshot: SnapshotName): Promise<void>;
  /** Removes its device, unless that is in use. */
  close?(snapshot: SnapshotName): Promise<void>;
  remove(snapshot: SnapshotName): Promise<void>;
  /** True if a block that no snapshot shares takes no room when it is overwritten. */
  readonly writesInPlace: boolean;
  /** Prints how many bytes the snapshot has that the origin lacks. */
  readonly measureScript: string;
  /**
   * Sets `$ranges` to lines of `KIND OFFSET LENGTH` that cover every difference. The kind is `none`
   * if the snapshot is known to be empty there, `hole` if the origin is, and otherwise `data`.
   */
  readonly rangesScript: string;
}

export function nameSnapshot(origin: string, id: string): SnapshotName {
  return { origin, id, path: `${origin}_${id}` };
}

export function roundToLevel(percent: number): number {
  return LEVELS.find((level) => percent >= level) ?? 0;
}

/**
 * What a scheduled copy needs from the underlying storage, and how its scripts run. Each operation
 * can be retried after a crash, and a snapshot gets its name atomically, once it is complete and
 * durable.
 *
 * @module
 */
import type { HeldSnapshot, SnapshotId } from "../../../base/cluster/scheduled_copy.ts";
import { maskSecrets } from "../../../base/text/secrets.ts";
import { resultOf } from "../../../host/linux/system/command.ts";

/** The command prefix that runs a script on a host: `sh -c`, or ssh(1) and its options. */
export type ShellPrefix = readonly string[];

const BOUNDS = { limitMs: 10 * 60_000, bytesMax: 64 * 1024 };
/**
 * The environment of the scripts: untranslated messages, and a PATH that includes the system tools.
 */
export const ENVIRONMENT =
  "export LC_ALL=C LVM_SUPPRESS_FD_WARNINGS=1 PATH=/usr/sbin:/usr/bin:/sbin:/bin";

/** The state of a scheduled copy's data and snapshots on this host. */
export interface VolumeState {
  /**
   * True if the scheduled copy has already been set up on this host, and its storage is available.
   */
  readonly isSetUp: boolean;
  /**
   * The state of the data. `other` means that the path exists but is not the expected kind of
   * volume.
   */
  readonly data: "none" | "writable" | "read-only" | "other";
  /** Changes whenever the data is replaced by another volume; empty if there is no data. */
  readonly identity: string;
  /** True if the data is known to have no file, or no block. */
  readonly isEmpty: boolean;
  readonly snapshots: readonly SnapshotId[];
}

/** The data of a scheduled copy on one host, and its snapshots. */
export interface CopyVolume {
  /** The kind of volume, such as "a btrfs subvolume". */
  readonly kind: string;
  /** Where the snapshots are stored. */
  readonly place: string;
  /** The command with which an administrator declares that the snapshots on this host are lost. */
  readonly resetCommand: string;
  look(): Promise<VolumeState>;
  /** Throws an Error with the reason if this host cannot hold the scheduled copy. */
  checkHost(): Promise<void>;
  /** Makes that check, and creates the location for snapshots. */
  setUp(): Promise<void>;
  setReadOnly(isReadOnly: boolean): Promise<void>;
  /** Takes a snapshot of the data. The snapshot contains all writes up to the time `at`. */
  take(held: HeldSnapshot): Promise<void>;
  /** Gives a complete snapshot its final name, and syncs that change to disk. */
  complete(held: HeldSnapshot): Promise<void>;
  /** The time up to which a complete snapshot contains all writes; 0 if that is unknown. */
  timeOf(id: SnapshotId): Promise<number>;
  /** Recreates the data from a snapshot. */
  restore(id: SnapshotId): Promise<void>;
  /** Deletes this host's working copy of the data, which is known to exist elsewhere. */
  discard(): Promise<void>;
  /** Moves the data aside and keeps it. Returns the new location. */
  keepData(at: Date): Promise<string>;
  /** Renames a snapshot so that it is kept but never used again. Returns the new location. */
  keepSnapshot(id: SnapshotId, at: Date): Promise<string>;
  remove(ids: readonly SnapshotId[]): Promise<void>;
  /** Removes the leftovers of interrupted operations. */
  clean(): Promise<void>;
  /**
   * Returns the two scripts of a transfer. The sender writes the snapshot to stdout on the source,
   * as the changes since the first of `bases` that the source also has. The receiver stores that
   * stream as an incomplete snapshot.
   */
  scripts(id: SnapshotId, bases: readonly SnapshotId[]): TransferScripts;
}

export interface TransferScripts {
  readonly send: string;
  readonly receive: string;
}

/**
 * Returns the name suffix for data that is set aside because it may contain writes that were left
 * behind in a takeover.
 */
export function keptName(at: Date): string {
  return `not-taken-over-${at.toISOString().slice(0, 19).replaceAll(":", "")}`;
}

/** Runs a script; throws an Error with its error message if it fails. */
export async function runScript(shell: ShellPrefix, script: string): Promise<string> {
  const { code, out, err } = await resultOf(
    [...shell, `${ENVIRONMENT}; set -e; ${script}`],
    BOUNDS,
  );
  if (code !== 0) throw new Error(causeOf(err) || `the shell exited with ${code}`);
  return out;
}

/** Matches the informational output of btrfs(8) and lvm(8). */
const REMARK = /^(At (subvol|snapshot)|Chroot to|WARNING:) /;

/** Returns the first error line in the output of a script. */
export function causeOf(text: string): string {
  const lines = text.split("\n").map((line) => line.replace(/^ERROR: /, "").trim());
  return maskSecrets(lines.find((line) => line !== "" && !REMARK.test(line)) ?? "");
}

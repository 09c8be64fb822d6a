/** The load and health of a node, sent in its heartbeats. @module */
import type { Millis } from "../time.ts";

/**
 * Free space on the disk that holds the state directory counts as low below this limit, whatever
 * the size of the disk. One day's backups and history can take up this much.
 */
export const LOW_SPACE_BYTES = 100e6;

/**
 * Below this much free space, a node may have to stop at any time. One that has stopped because its
 * disk was full restarts only with at least this much; with less it would soon stop again.
 */
export const LEAST_SPACE_BYTES = 16 * 1024 * 1024;

/** Formats free space in the unit of its limit, rounded down so that it never seems to reach it. */
export function formatSpace(bytes: number): string {
  return `${Math.floor(bytes / 1e6)} MB`;
}

/** Says how little space this node has left, and what the limit is. */
export function lowSpaceText(freeBytes: number): string {
  if (freeBytes < LEAST_SPACE_BYTES) {
    return `the disk that holds the state directory is ${freeBytes < 1e6 ? "" : "almost "}full ` +
      `(${
        formatSpace(freeBytes)
      } free): once its reserve is used up, the node can store no changes`;
  }
  return `the disk that holds the state directory has ${formatSpace(freeBytes)} free; ` +
    `it should have at least ${formatSpace(LOW_SPACE_BYTES)}`;
}

/** What a node reports about itself in each heartbeat. Fractions range from 0 to 1. */
export interface Vitals {
  /** One-minute load average divided by the number of processors; may exceed 1. */
  readonly load: number;
  readonly memory: number;
  /** Share of time in which some task waited for I/O (PSI), or iowait if the kernel lacks PSI. */
  readonly ioDelay: number;
  /** True if a watchdog is running that resets this node if the daemon hangs. */
  readonly armed: boolean;
  readonly guardMarginMs: Millis;
  /**
   * A measure of how much this node's running resources depend on shared disks. In a tie-break, the
   * node with the higher number may claim the witness vote first.
   */
  readonly diskLocks: number;
  readonly resources: number;
  /** True if little space is left on the disk that holds the state directory; otherwise absent. */
  readonly lowSpace?: boolean;
  /** True once this incarnation shortens its watchdog (`padding.ts`); it does so until it ends. */
  readonly shortWatchdog?: boolean;
}

/**
 * Added to `diskLocks` by a node that has the only current copy of a database or a replicated disk.
 * It outweighs all locks, also in the eyes of a released version.
 */
export const SOLE_COPY_WEIGHT = 2 ** 48;

/** The load and health of a node, sent in its heartbeats. @module */
import type { Millis } from "../time.ts";

/**
 * Free space on the disk that holds the state directory counts as low below this limit, whatever
 * the size of the disk. One day's backups and history can take up this much.
 */
export const LOW_SPACE_BYTES = 100e6;

/** Formats free space in the unit of its limit, rounded down so that it never seems to reach it. */
export function formatSpace(bytes: number): string {
  return `${Math.floor(bytes / 1e6)} MB`;
}

/** Says how little space this node has left, and what the limit is. */
export function lowSpaceText(freeBytes: number): string {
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
}

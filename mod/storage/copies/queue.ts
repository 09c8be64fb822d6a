/**
 * Decides which of a pair's disks is copied or compared next. Pure.
 *
 * The disk with the least left goes first. With that order, no copy stays inconsistent for longer
 * than if all of them shared the link, and most are protected much sooner.
 *
 * @module
 */
import type { DrbdDevice, DrbdJob } from "./drbd_progress.ts";

const MIB = 1024 ** 2;
/** So little takes only seconds: it never waits, and nothing waits for it. */
export const SHORT_JOB_BYTES = 128 * MIB;
/** The daemon looks once a second, and after each of DRBD's events. */
const SAMPLE_MS = 900;
/** A job that stays below this rate for so long leaves the link to the next one. */
const STALL = { bytesPerSecond: 4 * MIB, ms: 30_000 } as const;
/** Even at its lowest rate, DRBD copies a block within this time. */
const STANDSTILL_MS = 60_000;
/** The weight of the latest sample in the mean rate. */
const SMOOTHING = 0.2;

/** The speed of a running job. Rates are in bytes per second, and null until the second sample. */
export interface JobSpeed {
  readonly at: number;
  readonly job: DrbdJob;
  readonly rate: number | null;
  readonly meanRate: number | null;
  /** When the job began, or was last faster than a stalled one. */
  readonly movedAt: number;
  /** When the amount that is left last changed. */
  readonly changedAt: number;
}

export interface QueuedDisk {
  readonly minor: number;
  readonly device: DrbdDevice;
  readonly speed: JobSpeed | null;
}

/** Adds a sample; returns `before` itself if it is too early for one, and null if nothing runs. */
export function measureSpeed(
  before: JobSpeed | null,
  job: DrbdJob | null,
  at: number,
): JobSpeed | null {
  if (job === null || job.isPaused) return null;
  if (before === null || job.leftBytes > before.job.leftBytes) {
    return { at, job, rate: null, meanRate: null, movedAt: before?.movedAt ?? at, changedAt: at };
  }
  if (at - before.at < SAMPLE_MS) return before;

  // A trim also lessens what is left, but says nothing about the hardware.
  const read = Math.abs((job.readBytes ?? Infinity) - (before.job.readBytes ?? 0));
  const rate = Math.min(read, before.job.leftBytes - job.leftBytes) * 1000 / (at - before.at);
  const meanRate = SMOOTHING * rate + (1 - SMOOTHING) * (before.meanRate ?? rate);
  const movedAt = meanRate < STALL.bytesPerSecond ? before.movedAt : at;
  const changedAt = job.leftBytes === before.job.leftBytes ? before.changedAt : at;
  return { at, job, rate, meanRate, movedAt, changedAt };
}

/**
 * True if this node is the source of a resynchronization that will not end by itself. DRBD 8.4
 * misses the end if a program's write covers the last block, and reaches the target's device first.
 */
export function isAtStandstill({ at, job, changedAt }: JobSpeed): boolean {
  return job.doing === "copying" && job.isSource && at - changedAt >= STANDSTILL_MS;
}

/** True if the other jobs of the pair have to take turns with this disk's. */
export function takesTurn({ device: { job, isHeld }, speed }: QueuedDisk): boolean {
  const isStalled = speed !== null && speed.at - speed.movedAt >= STALL.ms;
  return job !== null && job.leftBytes > SHORT_JOB_BYTES && !isHeld && !isStalled;
}

/** Returns the resynchronizations that run one after the other, in their order. */
export function orderCopies<Disk extends QueuedDisk>(disks: readonly Disk[]): readonly Disk[] {
  const left = ({ device }: Disk) => device.job?.leftBytes ?? 0;
  return disks.filter((disk) => takesTurn(disk) && disk.device.job?.doing === "copying")
    .toSorted((a, b) => left(a) - left(b) || a.minor - b.minor);
}

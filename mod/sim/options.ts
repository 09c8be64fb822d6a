/**
 * Every probability and range that the simulated world draws from. Times are in milliseconds.
 *
 * @module
 */
import { CONFIG_LIMITS } from "../config/mod.ts";
import { CLOCK_DRIFT_RATIO } from "../base/timing.ts";
import type { Millis } from "../base/time.ts";
import type { Prng } from "../base/prng.ts";
import { TAIL_BYTES } from "../host/tail/tail_format.ts";

/** Lower and upper limit; every value between them is equally likely. */
export type Range = readonly [low: number, high: number];

/**
 * The parameters of a simulated world. Together with the seed, which callers print, they are enough
 * to reproduce a run.
 */
export interface WorldOptions {
  /**
   * Maximum deviation of a host's clock rate from 1. The rates of two hosts differ by at most twice
   * this value.
   */
  readonly clockRate: number;
  /** The time that a host's monotonic clock shows right after the host boots. */
  readonly clockStartMs: Range;
  readonly wallSkewSeconds: Range;
  readonly timerLateMs: Range;

  readonly netDelayMs: Range;
  readonly netLoss: number;
  readonly netDuplicate: number;
  /** Probability that a datagram is delivered again, long after its first delivery. */
  readonly netReplay: number;
  /** Time from sending a datagram until it is delivered again. */
  readonly netReplayMs: Range;
  /** Probability that one bit of a datagram is flipped without the UDP checksum detecting it. */
  readonly netCorrupt: number;
  /** Bytes that the operating system accepts for a connection before the receiver has read them. */
  readonly tcpBufferBytes: number;
  /** How long a TCP endpoint keeps a connection open after the network is cut. */
  readonly tcpStallMs: Range;
  /** How much later a TCP segment arrives if it was lost and has to be sent again. */
  readonly tcpResendMs: Range;
  readonly tcpSplit: number;
  readonly tcpJoin: number;
  /** Probability that the data in flight is lost when one side closes. */
  readonly tcpCloseLoses: number;

  readonly diskCallMs: Range;
  /** Probability that a disk call is slow. */
  readonly diskSlow: number;
  /** Duration of a slow disk call. */
  readonly diskSlowMs: Range;
  /** Probability that a disk call in flight at a crash is carried out. */
  readonly diskCrashExecuted: number;
  /** Probability that a write that is carried out during a power cut is torn. */
  readonly diskCrashTorn: number;
  /** How long commands from a host that was preempted without ABORT may still take effect. */
  readonly diskLingerMs: Range;
  /**
   * Probability that a disk call that hung is carried out late when the path recovers; otherwise it
   * fails.
   */
  readonly diskHungExecuted: number;
  /**
   * True if a disk treats each open handle as a separate initiator (nexus); otherwise all of a
   * host's handles to a disk share one nexus, as in SCSI.
   */
  readonly diskOwnNexuses: boolean;
  /**
   * The amount by which one registration increases a SCSI target's generation counter. It is more
   * than 1 on arrays that keep one registration for two ports: a host with several paths registers
   * on each, and the array counts every command but lists only one key.
   */
  readonly diskCounts: number;
  /**
   * True if a PREEMPT by the holder of the reservation changes only the reservation's type and
   * removes no registration, as with Linux's NVMe target.
   */
  readonly diskSpares: boolean;

  readonly databaseOpenMs: Range;
  readonly databaseCommitMs: Range;
  readonly databaseSlow: number;
  readonly databaseSlowMs: Range;
  /** Probability that a commit in flight at a crash is durable; otherwise it is lost. */
  readonly databaseCrashDurable: number;
  /**
   * Probability that a new daemon begins to use a tail file for the newest log entries, if its host
   * has not used one yet. If it is 0, no database writes entries beside its transactions.
   */
  readonly tailFileShare: number;
  /** Size of a tail file: a multiple of its block size. */
  readonly tailFileBytes: number;
  readonly tailWriteMs: Range;

  /**
   * How many bytes of applied Raft log entries a node aims to keep when it compacts its log.
   */
  readonly logTailBytes: number;
  /** Minimum number of applied log entries that a node keeps. */
  readonly logTailEntries: number;
  /**
   * Maximum size of the applied log entries that a node keeps, in bytes; overrides `logTailBytes`
   * and `logTailEntries`.
   */
  readonly logTailBytesMax: number;
  /** Size of one chunk of a snapshot, in bytes. */
  readonly snapshotChunkBytes: number;

  readonly processStartMs: Range;
  readonly processStartFails: number;
  readonly processStopMs: Range;
  /** Probability that a live migration fails. */
  readonly migrationFails: number;
  /**
   * Probability that a live migration succeeds, but the source virtual machine reports a failure
   * and keeps running.
   */
  readonly migrationHalf: number;
  /** Probability that a process ignores SIGTERM. */
  readonly processStopHangs: number;
  /** Time from SIGKILL until the processes of a resource are gone. */
  readonly processKillMs: Range;
  readonly processMonitorMs: Range;
  readonly processListMs: Range;
  /** Delay until the daemon learns that a process started by an earlier daemon has exited. */
  readonly processAdoptedMs: Range;
  /** Delay between the lease expiring and the keeper reacting. */
  readonly keeperLateMs: Range;

  readonly watchdogPresent: boolean;
  readonly watchdogOpenMs: Range;
  readonly watchdogLateMs: Range;
  /** True if the countdown restarts when a daemon dies with the device open, as on Linux. */
  readonly watchdogPetsOnClose: boolean;
  /** Time from a reset until the host can run a daemon again. */
  readonly rebootMs: Range;
  /** Upper limit for a host's initial load and memory use, which are drawn at random. */
  readonly loadStart: number;
  /** Maximum change of a load value between two samples. */
  readonly loadStep: number;
  /** Stretches the intervals at which disks and databases are written to and polled, to save work. */
  readonly pollScale: number;
}

/** A healthy small cluster: some loss, some delay, nothing cut. */
export const DEFAULTS: WorldOptions = {
  clockRate: CLOCK_DRIFT_RATIO / 2,
  clockStartMs: [5_000, 90_000],
  wallSkewSeconds: [-2, 2],
  timerLateMs: [0, 5],
  netDelayMs: [0.1, 2],
  netLoss: 0.001,
  netDuplicate: 0.001,
  netReplay: 0.0005,
  netReplayMs: [50, 30_000],
  netCorrupt: 0,
  tcpBufferBytes: 64 * 1024,
  tcpStallMs: [1000, 5000],
  tcpResendMs: [200, 400],
  tcpSplit: 0.05,
  tcpJoin: 0.2,
  tcpCloseLoses: 0.5,
  diskCallMs: [0.2, 4],
  diskSlow: 0.002,
  diskSlowMs: [20, 150],
  diskCrashExecuted: 0.5,
  diskCrashTorn: 0.3,
  diskHungExecuted: 0.5,
  diskOwnNexuses: true,
  diskCounts: 1,
  diskSpares: false,
  diskLingerMs: [0, 2500],
  databaseOpenMs: [5, 50],
  databaseCommitMs: [0.3, 6],
  databaseSlow: 0.005,
  databaseSlowMs: [20, 150],
  databaseCrashDurable: 0.5,
  tailFileShare: 0,
  tailFileBytes: TAIL_BYTES,
  tailWriteMs: [0.1, 2],
  logTailBytes: CONFIG_LIMITS.tailBytes,
  logTailEntries: CONFIG_LIMITS.tailEntries,
  logTailBytesMax: CONFIG_LIMITS.tailBytesMax,
  snapshotChunkBytes: CONFIG_LIMITS.chunkBytes,
  processStartMs: [1, 40],
  processStartFails: 0.005,
  processStopMs: [2, 500],
  processStopHangs: 0.02,
  migrationFails: 0,
  migrationHalf: 0,
  processKillMs: [1, 60],
  processMonitorMs: [1, 20],
  processListMs: [1, 10],
  processAdoptedMs: [0, 250],
  keeperLateMs: [0, 20],
  watchdogPresent: true,
  watchdogOpenMs: [0.1, 5],
  watchdogLateMs: [0, 20],
  watchdogPetsOnClose: false,
  rebootMs: [5_000, 40_000],
  loadStart: 0.5,
  loadStep: 0.03,
  pollScale: 1,
};

/** Draws a number from a range. */
export function draw(prng: Prng, [low, high]: Range): number {
  return low + prng.fraction() * (high - low);
}

/** Draws a duration from `usual`, or with probability `chance` from `slow`. */
export function drawSlow(
  prng: Prng,
  usual: Range,
  slow: { readonly chance: number; readonly range: Range },
): Millis {
  return draw(prng, prng.chance(slow.chance) ? slow.range : usual);
}

/** Options for a fault-free world: nothing fails unless a test injects a fault. */
export const CALM: Partial<WorldOptions> = {
  netLoss: 0,
  netDuplicate: 0,
  netReplay: 0,
  processStartFails: 0,
  processStopHangs: 0,
  diskSlow: 0,
  databaseSlow: 0,
  // Start all nodes with the same load, so that the manager picks the first node by name.
  loadStart: 0,
  loadStep: 0,
};

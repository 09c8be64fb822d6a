/**
 * All of pentad's timeouts, derived from a few inputs per profile. Assertions check that they are
 * consistent.
 *
 * Safety depends on timing, and on one inequality in particular. A node may act until `lease` after
 * it sent its last confirmed heartbeat. A watchdog whose timer was restarted at the end of that
 * time fires `watchdog` later. Therefore, no other node may take over that node's resources before
 * `lease + watchdog + slack` after that heartbeat. The other nodes start counting when they
 * consider the node DOWN, which is at least `dead` after the same heartbeat.
 *
 * `lease` is longer than `dead` (`mod/heartbeat/DESIGN.md` explains why): the surviving node of a
 * pair must be able to win the tie-break on the disk between DOWN and the end of its own lease.
 * Otherwise it would kill its own resources whenever its peer dies.
 *
 * @module
 */
import { assert } from "./assert.ts";
import type { Millis } from "./time.ts";

/**
 * The timing profiles, slowest first; the wire format numbers them in this order. With `standard`,
 * other nodes take over 60 s after the last heartbeat; `fast` is for LANs that are monitored, and
 * `quiet` for clusters whose recorded heartbeats have always been on time.
 */
export const PROFILE_NAMES = ["standard", "fast", "quiet"] as const;
export type ProfileName = typeof PROFILE_NAMES[number];
/** The profiles for a new cluster, which has not recorded any heartbeats yet. */
export const INITIAL_PROFILES = ["standard", "fast"] as const;

/** Returns the profile with this name; `standard` if there is none. */
export function profileNamed(name: string | undefined): ProfileName {
  return PROFILE_NAMES.find((each) => each === name) ?? "standard";
}

/**
 * The profiles through which a cluster gets from one to another; it stays at each for that profile's
 * `deadMs`. No faster profile is skipped: with `quiet`, the usual gap between two heartbeats of
 * `standard` would mean that a node is DOWN.
 */
export function profileSteps(from: ProfileName, to: ProfileName): readonly ProfileName[] {
  const [start, end] = [PROFILE_NAMES.indexOf(from), PROFILE_NAMES.indexOf(to)];
  return end < start ? [to] : PROFILE_NAMES.slice(start + 1, end + 1);
}

/** A node is DOWN if more than this many heartbeats in a row are lost. */
export const BEAT_LOSS_MAX = 5;
/**
 * Number of heartbeat intervals from the moment a node is declared DOWN until the survivor's lease
 * ends. The tie-break must be decided in this time. Up to two of these intervals are lost before it
 * starts. One is lost because silence is checked only once per interval. The other is lost because
 * the lease counts from the last heartbeat that the silent node confirmed, whereas silence counts
 * from that node's last pulse on the disk, which may be read one interval later.
 */
export const TIE_BREAK_BEATS = 4;
const LATE_BEATS = 2;
/** How far the clock rates of two hosts may differ: 500 ppm each, which is also NTP's limit. */
export const CLOCK_DRIFT_RATIO = 0.001;
/** Allowance for a timer that fires late and for the time that a kill takes. */
export const LATENESS_MS = 150;
/**
 * How long an address may outlive the lease. Its lifetime is given in whole seconds, and without
 * this allowance a lease of 2 s would always be rounded down to 1 s.
 */
export const ADDRESS_OVERHANG_MS = 250;
/** Linux looks for expired addresses at most once a second (`ADDRCONF_TIMER_FUZZ_MAX`). */
export const KERNEL_EXPIRY_MS = 1000;
/**
 * Client timeouts are multiples of the heartbeat interval, or of this value if the interval is
 * shorter, because they must outlast a leader election.
 */
const CLIENT_BEAT_MIN_MS = 200;

interface Inputs {
  readonly beatMs: Millis;
  readonly watchdogMs: Millis;
  /**
   * Time from a node's last heartbeat until other nodes may take over its resources: the sum of
   * `deadMs` and `fenceWaitMs`.
   */
  readonly recoveryMs: Millis;
  readonly raftBeatMs: Millis;
  readonly electionMinMs: Millis;
}

const INPUTS: Readonly<Record<ProfileName, Inputs>> = {
  standard: {
    beatMs: 1000,
    watchdogMs: 10_000,
    recoveryMs: 60_000,
    raftBeatMs: 250,
    electionMinMs: 1000,
  },
  fast: { beatMs: 200, watchdogMs: 2000, recoveryMs: 4200, raftBeatMs: 50, electionMinMs: 300 },
  quiet: { beatMs: 100, watchdogMs: 1000, recoveryMs: 2200, raftBeatMs: 50, electionMinMs: 300 },
};

/** Every derived timeout, in milliseconds. */
export interface Timing {
  readonly profile: ProfileName;
  /** Interval between heartbeats to each peer on each link, and between disk pulses. */
  readonly beatMs: Millis;
  readonly beatLossMax: number;
  /** Silence after which a node counts as DOWN. */
  readonly deadMs: Millis;
  /** How long a node may act after sending its newest confirmed heartbeat. */
  readonly leaseMs: Millis;
  /** Timeout of the hardware (or process) watchdog. */
  readonly watchdogMs: Millis;
  /** Time from DOWN until a node is known to be dead, if there is no better proof. */
  readonly fenceWaitMs: Millis;
  /**
   * Lower bound for `fenceWaitMs`: a node may still be running resources for this long after it is
   * declared DOWN.
   */
  readonly fenceWaitMinMs: Millis;
  readonly slackMs: Millis;
  /** Silence after which a node's kernel has removed the addresses that expire with its lease. */
  readonly addressGoneMs: Millis;
  /**
   * In a tie-break, how long the node with the lower priority waits before it claims the witness
   * vote, which gives the other node a head start.
   */
  readonly headStartMs: Millis;
  /** How long a node's attempt to claim the witness vote may take before it counts as failed. */
  readonly claimMs: Millis;
  /** Interval at which an armed watchdog's timer is restarted. */
  readonly petMs: Millis;
  /** Timeout for a single disk operation, after which the disk counts as hung. */
  readonly diskCallMs: Millis;
  readonly raftBeatMs: Millis;
  /** Election timeouts are random, between this value and twice this value. */
  readonly electionMinMs: Millis;
  /** Interval at which the manager and each node's HA agent re-evaluate all resources. */
  readonly haRoundMs: Millis;
  /** How long a client's write may wait for a leader and a majority. */
  readonly proposeMs: Millis;
  /** How long a file operation on the FUSE mount may wait for an answer. */
  readonly fuseCallMs: Millis;
}

const DERIVED: Partial<Record<ProfileName, Timing>> = {};

/** Returns all timeouts of a profile. */
export function timingOf(profile: ProfileName): Timing {
  return DERIVED[profile] ??= derive(profile);
}

/** Derives all timeouts for a profile and checks that they are consistent. */
function derive(profile: ProfileName): Timing {
  const { beatMs, watchdogMs, recoveryMs, raftBeatMs, electionMinMs } = INPUTS[profile];
  const deadMs = (BEAT_LOSS_MAX + 1) * beatMs;
  const tieBreakMs = TIE_BREAK_BEATS * beatMs;
  const leaseMs = deadMs + tieBreakMs;
  const clientBeatMs = Math.max(beatMs, CLIENT_BEAT_MIN_MS);
  const slackMs = Math.ceil(recoveryMs * CLOCK_DRIFT_RATIO) + LATENESS_MS;
  const timing: Timing = {
    profile,
    beatMs,
    beatLossMax: BEAT_LOSS_MAX,
    deadMs,
    leaseMs,
    watchdogMs,
    fenceWaitMs: recoveryMs - deadMs,
    fenceWaitMinMs: leaseMs + watchdogMs + slackMs - deadMs,
    slackMs,
    addressGoneMs: leaseMs + ADDRESS_OVERHANG_MS + KERNEL_EXPIRY_MS + slackMs,
    headStartMs: (tieBreakMs - LATE_BEATS * beatMs) / 2,
    claimMs: (tieBreakMs - LATE_BEATS * beatMs) / 2,
    petMs: Math.min(beatMs, watchdogMs / 5),
    diskCallMs: deadMs,
    raftBeatMs,
    electionMinMs,
    haRoundMs: 2 * beatMs,
    proposeMs: 12 * clientBeatMs,
    fuseCallMs: 5 * clientBeatMs,
  };
  assertTiming(timing);
  return timing;
}

/** The silence in which a node has missed two heartbeats. It proves nothing, and only saves time. */
export function suspicionMs({ beatMs }: Timing): Millis {
  return 2.5 * beatMs;
}

/** True if addresses get a lifetime: it is useless where the watchdog is faster than the kernel. */
export function addressesExpire({ addressGoneMs, deadMs, fenceWaitMs }: Timing): boolean {
  return addressGoneMs < deadMs + fenceWaitMs;
}

/**
 * True if the profile with this timeout waits for only one countdown of the watchdog. Linux starts
 * a second one when a daemon's death closes the device, so another process must then hold it open.
 */
export function needsHolder(watchdogMs: Millis): boolean {
  return PROFILE_NAMES.map(timingOf).some((timing) =>
    timing.watchdogMs === watchdogMs && timing.fenceWaitMs < timing.fenceWaitMinMs + watchdogMs
  );
}

/**
 * How long a node's resources keep running after its daemon has announced a restart. It is the same
 * for every profile, because it depends on how long a busy host takes to start a program.
 */
export const RESTART_MS: Millis = 60_000;

/**
 * The silence after which such a node runs nothing. It prolongs its lease and its watchdog while it
 * holds the lease, and the watchdog's thread may take until the usual timeout to do so.
 */
export function restartSilenceMs({ leaseMs, watchdogMs, slackMs }: Timing): Millis {
  return leaseMs + watchdogMs + Math.ceil(RESTART_MS * (1 + CLOCK_DRIFT_RATIO)) + slackMs;
}

/**
 * A lock in the directory `priv/lock` expires if it is not renewed for this long, and another node
 * can then take it (as in Proxmox VE).
 */
export const LOCK_EXPIRY_MS: Millis = 120_000;
/**
 * How long a leader waits for the removal of an expired lock before it proposes the removal again.
 */
export const LOCK_RETRY_MS: Millis = 1000;

/** Checks the inequalities between timeouts that safety and liveness depend on. */
export function assertTiming(timing: Timing): void {
  assert(
    timing.fenceWaitMs >= timing.fenceWaitMinMs,
    "A dead node's lease and watchdog have both run out before its resources start elsewhere",
  );
  assert(
    timing.leaseMs >=
      timing.deadMs + LATE_BEATS * timing.beatMs + timing.headStartMs + timing.claimMs,
    "A survivor can win the tie-break before its own lease expires",
  );
  assert(timing.petMs * 4 <= timing.watchdogMs, "The watchdog tolerates three missed keepalives");
  assert(timing.raftBeatMs * 4 <= timing.electionMinMs, "A leader survives three lost heartbeats");
  assert(
    timing.fuseCallMs > 2 * timing.electionMinMs && timing.fuseCallMs < timing.proposeMs,
    "The FUSE call timeout is longer than an election and shorter than the write retry period",
  );
  assert(timing.electionMinMs < timing.deadMs, "A new leader is elected before a node is DOWN");
}

/** One row of the table that `pentad heartbeat timing` prints. */
export interface TimingRow {
  readonly name: keyof Timing;
  readonly value: Millis;
  readonly formula: string;
}

/** Returns all timeouts with their formulas. */
export function timingTable(timing: Timing): readonly TimingRow[] {
  const row = (name: keyof Timing, formula: string): TimingRow => ({
    name,
    value: Number(timing[name]),
    formula,
  });
  return [
    row("beatMs", "input"),
    row(
      "beatLossMax",
      "constant; a node is DOWN if more than this many heartbeats in a row are lost",
    ),
    row("deadMs", "(beatLossMax + 1) × beatMs"),
    row(
      "leaseMs",
      `deadMs + ${TIE_BREAK_BEATS} × beatMs, counted from when the last confirmed heartbeat was ` +
        "sent",
    ),
    row("watchdogMs", "input"),
    row("slackMs", `recovery × ${CLOCK_DRIFT_RATIO} clock drift + ${LATENESS_MS} ms lateness`),
    row("fenceWaitMinMs", "leaseMs + watchdogMs + slackMs − deadMs"),
    row("fenceWaitMs", "recovery (input) − deadMs; at least fenceWaitMinMs"),
    row(
      "addressGoneMs",
      `leaseMs + ${ADDRESS_OVERHANG_MS} ms rounding + ${KERNEL_EXPIRY_MS} ms in the kernel + slackMs`,
    ),
    row("headStartMs", `(leaseMs − deadMs − ${LATE_BEATS} × beatMs) / 2`),
    row("claimMs", `(leaseMs − deadMs − ${LATE_BEATS} × beatMs) / 2`),
    row("petMs", "min(beatMs, watchdogMs / 5)"),
    row("diskCallMs", "deadMs"),
    row("raftBeatMs", "input"),
    row(
      "electionMinMs",
      "input; each election timeout is chosen at random between this value and twice this value",
    ),
    row("haRoundMs", "2 × beatMs"),
    row("proposeMs", `12 × max(beatMs, ${CLIENT_BEAT_MIN_MS})`),
    row("fuseCallMs", `5 × max(beatMs, ${CLIENT_BEAT_MIN_MS})`),
  ];
}

/** The interval at which a node records a sample of its state. */
export const SAMPLE_MS: Millis = 10_000;

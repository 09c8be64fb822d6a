/**
 * Decides whether a hardware watchdog may prove a host's death without softdog. Pure.
 *
 * The other nodes wait for one timeout of the profile, whatever device a host has, and nodes of
 * released versions cannot be told to wait longer. So a device that may be late gets a shorter
 * timeout, with which it still resets the host within that time.
 *
 * @module
 */
import { formatMillis, type Millis } from "../time.ts";

/**
 * `softdog`: the kernel's timer, which is known to reset the host. `measured`: hardware that has
 * reset the host in a drill. `assumed`: hardware that the administrator has chosen to trust.
 */
export const WATCHDOG_BASES = ["softdog", "measured", "assumed"] as const;

/** What the proof of a host's death rests on. */
export interface WatchdogProof {
  readonly basis: typeof WATCHDOG_BASES[number];
  /** The same for people. It continues "the proof of death rests on". */
  readonly text: string;
}

/** What a drill has found out about a hardware watchdog. */
export interface ResetMeasurement {
  readonly identity: string;
  /** The timeout that the device had. */
  readonly seconds: number;
  /** The time from the last keepalive to the reset; null if the host was not reset. */
  readonly resetMs: Millis | null;
}

/** What is known about the hardware watchdog of a host that has no working softdog. */
export interface HardwareEvidence {
  readonly identity: string;
  /** The time in which the other nodes expect the reset. */
  readonly timeoutMs: Millis;
  readonly measurement: ResetMeasurement | null;
  /** True if the settings contain `"softdog": false`. */
  readonly isSoftdogOff: boolean;
}

/** The timeout with which a device counts as proof, or why it does not count. */
export type HardwareCredit =
  | { readonly seconds: number; readonly proof: WatchdogProof }
  | { readonly why: string };

/** Intel's watchdog counts down twice before it resets the host. */
const ASSUMED_COUNTDOWNS = 2;
/** With less than this part of the profile's timeout, a late keepalive would reset a healthy host. */
const SHARE_MIN = 0.3;

/** The proof of a host whose softdog works. `hardware` names the device that runs beside it. */
export function softdogProof(hardware: string | null): WatchdogProof {
  const beside = hardware === null ? "" : `, with "${hardware}" beside it for a frozen kernel`;
  return { basis: "softdog", text: `softdog${beside}` };
}

/** Judges a hardware watchdog that has to prove a death alone. */
export function creditHardware(evidence: HardwareEvidence): HardwareCredit {
  const { identity, timeoutMs, isSoftdogOff } = evidence;
  const name = `"${identity}"`;
  const measured = measurementOf(evidence);
  if (measured !== null) {
    const { seconds, resetMs } = measured;
    if (resetMs === null) return { why: `${name} did not reset this host in a drill` };
    const isInTime = Math.max(resetMs, 1000 * seconds) <= timeoutMs;
    if (isInTime && isLongEnough(seconds, timeoutMs)) {
      const text = `${name}, which ${describeReset(seconds, resetMs)}`;
      return { seconds, proof: { basis: "measured", text } };
    }
  }

  const unproven = `no drill has measured a reset within ${formatMillis(timeoutMs)}`;
  if (!isSoftdogOff) return { why: `${name} alone proves nothing, because ${unproven}` };
  const seconds = cautiousSeconds(evidence);
  if (seconds === null) return { why: `${name} may take longer than ${formatMillis(timeoutMs)}` };
  const text = `${name} alone, with a timeout of ${seconds} s, although ${unproven}`;
  return { seconds, proof: { basis: "assumed", text } };
}

/**
 * Returns the timeout with which a device is in time if it takes twice as long, or as much longer as
 * it did in the last drill; null if that timeout is too short to use. The next drill measures it.
 */
export function cautiousSeconds(evidence: Omit<HardwareEvidence, "isSoftdogOff">): number | null {
  const measured = measurementOf(evidence);
  const lateness = measured === null ? 0 : (measured.resetMs ?? 0) / (1000 * measured.seconds);
  const seconds = Math.floor(evidence.timeoutMs / 1000 / Math.max(ASSUMED_COUNTDOWNS, lateness));
  return isLongEnough(seconds, evidence.timeoutMs) ? seconds : null;
}

function describeReset(seconds: number, resetMs: Millis): string {
  return `reset this host within ${
    formatMillis(resetMs)
  } in a drill, with a timeout of ${seconds} s`;
}

function measurementOf(
  { identity, measurement }: Pick<HardwareEvidence, "identity" | "measurement">,
): ResetMeasurement | null {
  return measurement?.identity === identity ? measurement : null;
}

function isLongEnough(seconds: number, timeoutMs: Millis): boolean {
  return 1000 * seconds >= SHARE_MIN * timeoutMs;
}

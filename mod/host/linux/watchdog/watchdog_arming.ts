/**
 * Arms the watchdogs of this host, and finds out what the proof of its death then rests on. That is
 * softdog wherever it is known to work, because a hardware watchdog may be late or reset nothing.
 * The hardware runs beside it, for a frozen kernel.
 *
 * @module
 */
import {
  creditHardware,
  softdogProof,
  type WatchdogProof,
} from "../../../base/platform/watchdog_proof.ts";
import type { Millis } from "../../../base/time.ts";
import type { WatchdogFile } from "../../ffi/watchdog.ts";
import type { Holder } from "./holder.ts";
import type { OpenWatchdogs } from "./open_watchdogs.ts";
import { isSoftdog, SOFTDOG_FORBIDDEN } from "./softdog.ts";
import type { WatchdogFacts } from "./watchdog_choice.ts";
import { fitIdentityOf } from "./watchdog_fitness.ts";
import type { WatchdogSystem } from "./watchdog_system.ts";

/** What is the same for every device of a daemon. */
export interface WatchdogOptions {
  /** Whether `softdog` may be loaded. If not, the administrator trusts the hardware. */
  readonly softdog: boolean;
  /** The node's run directory. */
  readonly run: string;
  /** The node's state directory, which has the result of `pentad drill watchdog`. */
  readonly state: string;
}

/** One attempt to arm the host's watchdogs. */
export interface ArmingAttempt extends WatchdogOptions {
  /** The time in which the other nodes expect the reset. */
  readonly timeoutMs: Millis;
  /** True if the devices are stopped again at once. */
  readonly isProbe: boolean;
  readonly open: OpenWatchdogs;
  readonly holder: Pick<Holder, "isRequired" | "prepare" | "keep">;
  readonly system: WatchdogSystem;
}

/** A device that counts down. */
export interface ArmedDevice {
  readonly identity: string;
  readonly seconds: number;
  /** Null in a probe of a device that could not be stopped again, and was therefore not opened. */
  readonly file: WatchdogFile | null;
}

/** The armed watchdogs of a host. */
export interface ArmedWatchdogs {
  /** The device on which the other nodes rely. */
  readonly relied: ArmedDevice;
  /** The hardware that runs beside softdog. */
  readonly beside: ArmedDevice | null;
  readonly proof: WatchdogProof;
}

/** Returns the armed devices, or why this host has no watchdog that proves its death. */
export async function armWatchdogs(attempt: ArmingAttempt): Promise<ArmedWatchdogs | string> {
  // Loading comes first, because nothing sends keepalives while modprobe runs.
  const relied = await provideSoftdog(attempt) ?? armSoftdog(attempt);
  if (typeof relied === "string") {
    for (const device of softdogsOf(attempt)) attempt.open.release(device);
    return armHardwareAlone(attempt, relied);
  }

  let beside: ArmedDevice | null = null;
  for (const device of hardwareOf(attempt)) beside ??= arm(attempt, device, relied.seconds);
  return { relied, beside, proof: softdogProof(beside?.identity ?? null) };
}

/** Loads softdog, or replaces one that is not known to work. Returns why it does not work. */
async function provideSoftdog(attempt: ArmingAttempt): Promise<string | null> {
  const { softdog: mayLoad, system, open } = attempt;
  const present = softdogsOf(attempt);
  if (present.length > 0) {
    const fault = system.softdogFault();
    if (fault === null || !mayLoad || system.softdogRefusal() !== null) return fault;
    for (const device of present) open.release(device);
    if (!await system.unloadSoftdog()) return fault;
  }

  if (!mayLoad) return SOFTDOG_FORBIDDEN;
  // A rule in modprobe.d can load the module with any parameters, so the result is checked too.
  return await system.loadSoftdog() ?? system.softdogFault();
}

function armSoftdog(attempt: ArmingAttempt): ArmedDevice | string {
  const { timeoutMs, isProbe, holder } = attempt;
  const seconds = Math.floor(timeoutMs / 1000);
  holder.isRequired = false;
  // Once the device counts down, this thread must not wait for a disk.
  if (!isProbe) holder.prepare(seconds);
  for (const device of softdogsOf(attempt)) {
    const armed = arm(attempt, device, seconds);
    if (armed !== null) return armed;
  }
  return "softdog is loaded, but its device is missing or in use by another program";
}

/** `noSoftdog` says why the host has no working softdog. */
function armHardwareAlone(attempt: ArmingAttempt, noSoftdog: string): ArmedWatchdogs | string {
  const { timeoutMs, isProbe, open, holder } = attempt;
  const devices = hardwareOf(attempt);
  if (devices.length === 0) return noSoftdog;
  const measurement = attempt.system.measurement();
  // The credit covers one countdown, so the daemon's death must not start another.
  holder.isRequired = true;
  if (!isProbe) holder.prepare(timeoutMs / 1000);

  let why: string | null = null;
  for (const device of devices) {
    const identity = device.identity ?? open.open(device)?.info()?.identity ?? device.name;
    const credit = creditHardware({
      identity,
      timeoutMs,
      measurement,
      isSoftdogOff: !attempt.softdog,
    });
    const relied = "why" in credit ? null : arm(attempt, device, credit.seconds);
    if (relied !== null && "proof" in credit) return { relied, beside: null, proof: credit.proof };
    open.release(device);
    why ??= "why" in credit
      ? credit.why
      : `"${identity}" is in use, or cannot reset this host after ${credit.seconds} s`;
  }
  return `${noSoftdog}, and ${why}`;
}

/** Arms a device; returns null, and stops it, if it would not reset the host after `seconds`. */
function arm(
  { isProbe, open }: ArmingAttempt,
  device: WatchdogFacts,
  seconds: number,
): ArmedDevice | null {
  if (isProbe && device.nowayout && device.active === false && device.identity !== null) {
    return (device.minSeconds ?? 0) <= seconds
      ? { identity: device.identity, seconds, file: null }
      : null;
  }

  const file = open.open(device);
  if (file === null) return null;
  const identity = fitIdentityOf(file);
  // A device that sysfs does not describe may turn out to be a softdog that nobody has checked.
  const isExpected = identity !== null && isSoftdog(identity) === isSoftdog(device.identity);
  if (isExpected && startCountdown(file, seconds)) return { identity, seconds, file };
  open.release(device);
  return null;
}

/** Returns false if the device does not count down from at most `seconds`. */
export function startCountdown(file: WatchdogFile, seconds: number): boolean {
  const set = file.setTimeout(seconds);
  return set !== null && set >= 1 && set <= seconds && file.keepAlive();
}

function softdogsOf({ system, timeoutMs }: ArmingAttempt): WatchdogFacts[] {
  return system.devices(timeoutMs).filter(({ identity }) => isSoftdog(identity));
}

function hardwareOf({ system, timeoutMs }: ArmingAttempt): WatchdogFacts[] {
  return system.devices(timeoutMs).filter(({ identity }) => !isSoftdog(identity));
}

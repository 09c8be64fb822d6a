/**
 * Chooses the watchdog that resets this host. It only reads sysfs, because opening a device arms
 * it, and an unsuitable device could not be stopped again if its driver was loaded with nowayout.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { infoAt, linkAt } from "../fs/files.ts";
import { readableNames, readableValue } from "../fs/readable.ts";
import { isSoftdog, isSoftdogBuiltIn, SOFTDOG } from "./softdog.ts";

/** A watchdog as sysfs describes it (Documentation/ABI/testing/sysfs-class-watchdog). */
export interface WatchdogFacts {
  /**
   * Name of the device, for example `watchdog0`; `watchdog` for a driver that creates the device
   * itself, such as IPMI's.
   */
  readonly name: string;
  readonly identity: string | null;
  /** True if a process has the device open; null if unknown. */
  readonly active: boolean | null;
  /** True if only a reset can stop the watchdog once it is armed. */
  readonly nowayout: boolean;
  /** Why this watchdog never resets the host; null if it can. */
  readonly idle: string | null;
  /** The shortest timeout that the watchdog supports; null if it is unknown. */
  readonly minSeconds: number | null;
}

/**
 * The first watchdog is always `/dev/watchdog`, even if its driver does not use the kernel's
 * watchdog framework.
 */
const FIRST = "watchdog";
/** Identity of Intel AMT's watchdog, which resets nothing: drivers/watchdog/mei_wdt.c */
const ALARM_ONLY = "iamt_wdt";

/** What may be behind `/dev/watchdog` if sysfs shows no watchdog. */
const UNDESCRIBED: WatchdogFacts = {
  name: FIRST,
  identity: null,
  active: null,
  nowayout: false,
  idle: null,
  minSeconds: null,
};

/**
 * Returns the host's watchdogs, starting with the one behind `/dev/watchdog`. `root` is "" except
 * in tests.
 */
export function watchdogsBelow(root: string): WatchdogFacts[] {
  const folder = `${root}/sys/class/watchdog`;
  const names = readableNames(folder).filter((name) => /^watchdog\d+$/.test(name))
    .sort((a, b) => Number(a.slice(8)) - Number(b.slice(8)));
  const found = names.map((name): WatchdogFacts => {
    const text = (file: string) => readableValue(`${folder}/${name}/${file}`);
    const identity = text("identity") ?? softwareAt(root, `${folder}/${name}`);
    const state = text("state");
    const least = Number(text("min_timeout") ?? "0");
    return {
      ...{ name, identity, active: state === null ? null : state === "active" },
      nowayout: text("nowayout") === "1",
      idle: identity === ALARM_ONLY
        ? "the device only alerts a management console and cannot reset the host"
        : null,
      minSeconds: least > 0 ? least : null,
    };
  });
  const legacy = !names.includes("watchdog0") &&
    readableValue(`${root}/sys/class/misc/${FIRST}/dev`);
  return legacy ? [legacyFacts(root), ...found] : found;
}

/**
 * Returns the device files to try for this timeout, best first: hardware before the kernel's
 * software watchdog.
 */
export function watchdogPaths(facts: readonly WatchdogFacts[], timeoutMs: Millis): string[] {
  return facts.length === 0 ? [`/dev/${FIRST}`] : suitable(facts, timeoutMs).flatMap(devicePaths);
}

/** `/dev/watchdog0` is also `/dev/watchdog`; a container might have only the latter. */
function devicePaths({ name }: Pick<WatchdogFacts, "name">): string[] {
  return (name === "watchdog0" ? [FIRST, name] : [name]).map((each) => `/dev/${each}`);
}

function suitable(facts: readonly WatchdogFacts[], timeoutMs: Millis): WatchdogFacts[] {
  return facts
    .filter(({ idle, minSeconds }) => idle === null && (minSeconds ?? 0) * 1000 <= timeoutMs)
    .toSorted((a, b) => Number(isSoftdog(a.identity)) - Number(isSoftdog(b.identity)));
}

/**
 * Detects `softdog` on kernels without CONFIG_WATCHDOG_SYSFS, where watchdogs report no identity. A
 * watchdog with no hardware device is assumed to be `softdog` if the kernel has that driver.
 */
function softwareAt(root: string, path: string): string | null {
  const isVirtual = (linkAt(path) ?? "").includes("/devices/virtual/");
  if (!isVirtual) return null;
  const isLoaded = infoAt(`${root}/sys/module/${SOFTDOG}`) !== null;
  return isLoaded || isSoftdogBuiltIn(root) ? SOFTDOG : null;
}

/** Returns the watchdogs of this host that suit this timeout and have a device file, best first. */
export function usableWatchdogs(timeoutMs: Millis): WatchdogFacts[] {
  const known = watchdogsBelow("");
  const devices = known.length === 0 ? [UNDESCRIBED] : suitable(known, timeoutMs);
  return devices.filter((device) => deviceFiles(device).length > 0);
}

/** A file that has the name of a device but is none is left out, because arming writes to it. */
export function deviceFiles(device: WatchdogFacts): string[] {
  return devicePaths(device).filter(isCharacterDevice);
}

function isCharacterDevice(path: string): boolean {
  try {
    return Deno.statSync(path).isCharDevice === true;
  } catch {
    return false;
  }
}

/**
 * Describes the watchdog of a driver that creates `/dev/watchdog` itself. Only IPMI's driver is
 * recognised by name.
 */
function legacyFacts(root: string): WatchdogFacts {
  const parameter = (name: string) =>
    readableValue(`${root}/sys/module/ipmi_watchdog/parameters/${name}`);
  const action = parameter("action");
  return {
    name: FIRST,
    identity: action === null ? null : "IPMI",
    active: null,
    // IPMI's driver can stop the watchdog even if it is loaded with nowayout.
    nowayout: false,
    idle: action === "none" ? "its driver is loaded with action=none" : null,
    minSeconds: null,
  };
}

/**
 * `softdog`, the kernel's software watchdog: checks whether it may be loaded, and loads it. It is a
 * kernel timer, so it is on time, but it does not fire while the kernel is frozen.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { infoAt, linkAt } from "../fs/files.ts";
import { readableValue } from "../fs/readable.ts";
import { runBounded } from "../system/command.ts";
import { watchdogClaim } from "./watchdog_claims.ts";

/** The initial PID namespace: PROC_PID_INIT_INO in linux/proc_ns.h. */
const FIRST_NAMESPACE = "pid:[4026531836]";

/** Name of the kernel module. */
export const SOFTDOG = "softdog";

/** Why a host has no softdog, if its administrator has said so. */
export const SOFTDOG_FORBIDDEN = 'the settings contain "softdog": false';

/** How the `softdog` driver identifies itself (drivers/watchdog/softdog.c). */
const IDENTITY = /^software watchdog$/i;

/** True if a watchdog's identity is that of the kernel's software watchdog. */
export function isSoftdog(identity: string | null): boolean {
  return identity !== null && (IDENTITY.test(identity) || identity === SOFTDOG);
}

/**
 * Time limit for modprobe. Loading a module of a few kilobytes takes much less time, even on a busy
 * host.
 */
const LOAD_MS: Millis = 10_000;
/** A modprobe that is stuck in the kernel is abandoned after this time. */
const LEFT_MS: Millis = 11_000;
const OUTPUT_BYTES_MAX = 1000;
const WHY_CHARACTERS_MAX = 200;

/**
 * Returns why `softdog` must not or cannot be loaded on this host; null if nothing prevents it.
 * Changes nothing. `root` is "" except in tests.
 */
export function softdogRefusal(root: string): string | null {
  const claim = watchdogClaim(root);
  if (claim !== null) return claim;
  if (isContainer(root)) return "this is a container, which cannot load its own watchdog";
  // /proc/modules is missing if the kernel was built without support for modules: proc(5).
  if (infoAt(`${root}/proc/modules`) === null) return "this kernel cannot load modules";
  if (readableValue(`${root}/proc/sys/kernel/modules_disabled`) === "1") {
    return "this kernel cannot load any more modules until the next boot (kernel.modules_disabled)";
  }
  if (isSoftdogBuiltIn(root)) return `${SOFTDOG} is built into this kernel, and is not a module`;
  const release = readRelease(root);
  const modules = readableValue(`${root}/lib/modules/${release}/modules.dep`) ?? "";
  return /\/softdog\.ko(\.\w+)?:/.test(modules)
    ? null
    : `kernel ${release} has no ${SOFTDOG} module`;
}

/** True if the driver is part of the kernel, so that it can be neither loaded nor unloaded. */
export function isSoftdogBuiltIn(root: string): boolean {
  const drivers = readableValue(`${root}/lib/modules/${readRelease(root)}/modules.builtin`) ?? "";
  return /\/softdog\.ko$/m.test(drivers);
}

function readRelease(root: string): string {
  return readableValue(`${root}/proc/sys/kernel/osrelease`) ?? "";
}

/**
 * Loads the module until the next boot; returns null, or why it is not loaded. modprobe refuses if
 * the administrator forbids the module (`install softdog /bin/false` in modprobe.d(5)). A
 * `blacklist` line does not forbid it: it only keeps the kernel from loading the module
 * automatically, and distributions have such a line for each watchdog.
 *
 * The parameters that are given here override those of modprobe.d and of the kernel's command line.
 * `mayPanic` leaves `soft_panic` to the administrator, who may want a crash dump.
 */
export async function loadSoftdog({ mayPanic }: { mayPanic: boolean }): Promise<string | null> {
  const refusal = softdogRefusal("");
  if (refusal !== null) return refusal;
  // Without nowayout, pentad can disarm the watchdog on an orderly stop.
  const parameters = ["nowayout=0", "soft_noboot=0"];
  if (!mayPanic) parameters.push("soft_panic=0");
  const said = await runModuleTool(["modprobe", SOFTDOG, ...parameters]);
  if (isLoaded()) return null;
  const why = said.trim().split("\n")[0] || "modprobe did not load the module: see modprobe.d(5)";
  return `${SOFTDOG} cannot be loaded: ${why.slice(0, WHY_CHARACTERS_MAX)}`;
}

/** Unloads the module; returns false if it stays. The kernel refuses while it is open or running. */
export async function unloadSoftdog(): Promise<boolean> {
  await runModuleTool(["rmmod", SOFTDOG]);
  return !isLoaded();
}

function isLoaded(): boolean {
  return infoAt(`/sys/module/${SOFTDOG}`) !== null;
}

/** Returns what the program has printed, or why it did not run. */
async function runModuleTool(command: string[]): Promise<string> {
  try {
    const run = runBounded(command, { limitMs: LOAD_MS, bytesMax: OUTPUT_BYTES_MAX });
    return await within(run, LEFT_MS);
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/**
 * True if this is a container. Marker files in the root directory do not prove that, because whole
 * hosts are built from container images, too.
 */
function isContainer(root: string): boolean {
  const told = ["/run/systemd/container", "/run/.containerenv"]
    .some((path) => infoAt(`${root}${path}`) !== null);
  return told || (linkAt(`${root}/proc/self/ns/pid`) ?? FIRST_NAMESPACE) !== FIRST_NAMESPACE;
}

async function within<T>(work: Promise<T>, ms: Millis): Promise<T> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => late.reject(new Error('"modprobe" did not finish in time')), ms);
  try {
    return await Promise.race([work, late.promise]);
  } finally {
    clearTimeout(timer);
    // Prevent an unhandled rejection if `work` fails after it has timed out.
    work.catch(() => {});
  }
}

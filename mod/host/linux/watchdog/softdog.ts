/**
 * `softdog`, the kernel's software watchdog, for a host that has no other: checks whether it may be
 * loaded, and loads it. It is just a kernel timer, so it does not fire if the kernel freezes. A
 * hardware watchdog is better.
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
  const release = readableValue(`${root}/proc/sys/kernel/osrelease`) ?? "";
  const modules = readableValue(`${root}/lib/modules/${release}/modules.dep`) ?? "";
  return /\/softdog\.ko(\.\w+)?:/.test(modules)
    ? null
    : `kernel ${release} has no ${SOFTDOG} module`;
}

/**
 * Loads the module until the next boot; returns null, or why it is not loaded. modprobe refuses if
 * the administrator forbids the module (`install softdog /bin/false` in modprobe.d(5)). A
 * `blacklist` line does not forbid it: it only keeps the kernel from loading the module
 * automatically, and distributions have such a line for each watchdog.
 */
export async function loadSoftdog(): Promise<string | null> {
  const refusal = softdogRefusal("");
  if (refusal !== null) return refusal;
  let said: string;
  try {
    // Without nowayout, pentad can disarm the watchdog on an orderly stop.
    const command = ["modprobe", SOFTDOG, "nowayout=0"];
    const run = runBounded(command, { limitMs: LOAD_MS, bytesMax: OUTPUT_BYTES_MAX });
    said = await within(run, LEFT_MS);
  } catch (error) {
    said = error instanceof Error ? error.message : String(error);
  }
  if (infoAt(`/sys/module/${SOFTDOG}`) !== null) return null;
  const why = said.trim().split("\n")[0] || "modprobe did not load the module: see modprobe.d(5)";
  return `${SOFTDOG} cannot be loaded: ${why.slice(0, WHY_CHARACTERS_MAX)}`;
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

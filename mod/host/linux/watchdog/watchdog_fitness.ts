/** Judges an open watchdog device by what it reports about itself. @module */
import { type WatchdogFile, WDIOF_ALARMONLY, WDIOF_MAGICCLOSE } from "../../ffi/watchdog.ts";

/** IPMI's driver waits for the magic character, although it may report no capabilities. */
const IPMI = "IPMI";

/**
 * Returns the identity of a device that resets the host even after the daemon has died; null for any
 * other, which may have been stopped.
 */
export function fitIdentityOf(file: Pick<WatchdogFile, "info" | "stop">): string | null {
  const info = file.info();
  if (info === null || (info.options & WDIOF_ALARMONLY) !== 0) return null;
  const { options, identity } = info;
  if ((options & WDIOF_MAGICCLOSE) !== 0 || identity === IPMI) return identity;
  // Linux stops such a device whenever its file is closed, unless the driver forbids any stop.
  return file.stop() ? null : identity;
}

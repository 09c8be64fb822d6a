/**
 * Carries the length of a drill across the reset of the host. A host that boots before its death is
 * proven would otherwise start its resources again, and the drill would never try the takeover.
 *
 * @module
 */
import { DRILL_SECONDS } from "../../base/cluster/drill.ts";
import type { Millis } from "../../base/time.ts";
import { STATE_FILES } from "../../base/stored/state_files.ts";
import { readSmallText, removePath, writeDurably } from "../../host/linux/fs/off_thread.ts";

const FILE = STATE_FILES.drillDowntime.path;
const VERSION = STATE_FILES.drillDowntime.version;

/** `at` is in milliseconds since 1970, because no other clock survives the reset. */
export function saveDowntime(state: string, at: number, ms: Millis): Promise<void> {
  return writeDurably(`${state}/${FILE}`, `${JSON.stringify({ version: VERSION, at, ms })}\n`);
}

/**
 * Returns how much longer the node must stay down. Only the first call after a drill does so, which
 * lets an administrator end the wait by restarting the daemon.
 */
export async function takeDowntime(state: string, now: number): Promise<Millis> {
  try {
    const text = await readSmallText(`${state}/${FILE}`);
    if (text === null) return 0;
    await removePath(`${state}/${FILE}`);
    const { version, at, ms } = JSON.parse(text);
    if (version !== VERSION || !Number.isFinite(at) || !Number.isFinite(ms)) return 0;
    // A host without a hardware clock may boot into the past.
    return Math.max(0, Math.min(at + ms - now, ms, 1000 * DRILL_SECONDS.max));
  } catch {
    // A drill must never keep a node from starting.
    return 0;
  }
}

/**
 * A daemon that systemd would restart shows the keeper that it is alive by rewriting a file in the
 * run directory. Without that file, the keeper never takes a daemon for hung. It is no message,
 * because an older keeper would leave that unanswered, and be taken for hung itself.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { textOnce } from "../fs/polled.ts";
import { isAlive, type ProcessName } from "../process/proc.ts";

const NAME = "daemon.pulse";

/** A daemon's latest sign of life. */
export interface DaemonPulse extends ProcessName {
  /** When it was given, on the host's boot clock. */
  readonly at: Millis;
  /** How long this daemon took to start, which predicts how long the next one will. */
  readonly startupMs: Millis;
}

/** Replaces the pulse in a run directory; null withdraws it. */
export function writePulse(run: string, pulse: DaemonPulse | null): void {
  const numbers = pulse === null ? [] : [pulse.pid, pulse.start, pulse.at, pulse.startupMs];
  const text = `${numbers.map(Math.round).join(" ")}\n`;
  try {
    inMemory(`${run}/${NAME}`, (path) => Deno.writeTextFileSync(path, text, { mode: 0o600 }));
  } catch {
    // A full run directory leaves the file empty, which withdraws the pulse.
  }
}

/** Returns the pulse in a run directory; null if there is none, or if it is being written. */
export function readPulse(run: string): DaemonPulse | null {
  const found = /^(\d+) (\d+) (\d+) (\d+)\n$/.exec(textOnce(`${run}/${NAME}`) ?? "");
  if (found === null) return null;
  const [pid = 0, start = 0, at = 0, startupMs = 0] = found.slice(1).map(Number);
  return { pid, start, at, startupMs };
}

/** Withdraws the pulse of a daemon that has crashed or was killed. Returns false if there is none. */
export async function withdrawDeadPulse(run: string): Promise<boolean> {
  const pulse = readPulse(run);
  if (pulse === null || await isAlive(pulse) !== false) return false;

  writePulse(run, null);
  return true;
}

/**
 * Distinguishes a power failure from a reset after a host has gone down without warning. At each
 * start, the daemon records the drives' power cycle counts and the position in the BMC's event log,
 * and compares them with the values from the previous start.
 *
 * @module
 */
import { STATE_FILES } from "../../base/stored/state_files.ts";
import type { PowerReading } from "../../host/linux/system/power_counters.ts";
import { readSmallText, writeDurably } from "../../host/linux/fs/off_thread.ts";

const NAME = STATE_FILES.power.path;

/** The hardware readings that were saved at the daemon's last start. */
export interface PowerNote {
  readonly form: 1;
  readonly cycles: Readonly<Record<string, number>>;
  /** Id of the newest entry in the BMC's event log; null if it is unknown. */
  readonly board: number | null;
}

/**
 * Maps BMC events to the cause of an outage that they indicate, most conclusive first.
 */
const BOARD_CAUSES = [
  ["overheated", "the host overheated and was switched off"],
  ["watchdog", "the watchdog of the management board reset the host"],
  ["no-power", "the host lost power"],
  ["power-button", "the host's power button was pressed"],
  ["reset-button", "the host's reset button was pressed"],
  ["switched-off", "the host was powered off"],
] as const;

/**
 * A BMC event that was logged up to this long before the node was last known to be alive can still
 * explain the outage.
 */
const EARLY_SECONDS = 60;

/**
 * Returns why the host went down between two starts; null if there is no evidence. The node was
 * last known to be alive `silentMs` ago; BMC events from before that time are unrelated.
 */
export function powerCause(
  before: PowerNote | null,
  now: PowerReading,
  silentMs: number,
): string | null {
  if (before === null) return null;
  const oldest = silentMs / 1000 + EARLY_SECONDS;
  const events = (before.board === null ? [] : now.board?.events ?? [])
    .filter(({ ageSeconds }) => ageSeconds === null || ageSeconds <= oldest)
    .map(({ event }) => event);
  const [, cause] = BOARD_CAUSES.find(([event]) => events.includes(event)) ?? [];
  if (cause !== undefined) return `${cause} (from the log of its management board)`;
  const known = Object.entries(now.cycles).filter(([id]) => Object.hasOwn(before.cycles, id));
  const more = known.filter(([id, count]) => count > (before.cycles[id] ?? 0)).length;
  // Draw no conclusion if only some drives recorded a power cycle: they may have been replaced or
  // moved.
  if (known.length === 0 || (more > 0 && more < known.length)) return null;
  return more > 0
    ? "the host lost power or was switched off (its drives recorded a power cycle)"
    : "the host was reset, or its kernel crashed, but it never lost power (its drives " +
      "recorded no power cycle)";
}

/**
 * Reads the hardware readings that were saved at the daemon's last start; null if they are missing
 * or unreadable.
 */
export async function readPowerNote(state: string): Promise<PowerNote | null> {
  try {
    const text = await readSmallText(`${state}/${NAME}`);
    const note = JSON.parse(text ?? "null") as Partial<PowerNote> | null;
    const { form, cycles, board } = note ?? {};
    const isRight = form === 1 && typeof cycles === "object" && cycles !== null &&
      Object.values(cycles).every((count) => typeof count === "number") &&
      (board === null || typeof board === "number");
    return isRight ? note as PowerNote : null;
  } catch {
    // The file was damaged when the host went down.
    return null;
  }
}

/**
 * Saves the hardware readings, so that the daemon can compare against them at its next start. If
 * they are lost, it merely knows less about the cause of an outage.
 */
export async function writePowerNote(
  state: string,
  before: PowerNote | null,
  { cycles, board }: PowerReading,
): Promise<void> {
  // If a drive or the BMC does not respond this time, keep its previous reading.
  const note: PowerNote = {
    form: 1,
    cycles: { ...before?.cycles, ...cycles },
    board: board === null ? before?.board ?? null : board.last ?? 0,
  };
  await writeDurably(`${state}/${NAME}`, `${JSON.stringify(note)}\n`);
}

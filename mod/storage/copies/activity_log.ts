/**
 * Sizes DRBD's activity log. A write outside the areas in the log waits for a write of metadata, but
 * after a crash of the writer, all these areas are copied again. Pure.
 *
 * @module
 */
import { type DiskTuning, parseRate } from "../../base/cluster/disk_tuning.ts";
import { isAttached } from "./disk_states.ts";
import type { DrbdState } from "./drbd_states.ts";

const EXTENT_BYTES = 4 * 1024 ** 2;
/** DRBD's default, and the most that its usual metadata holds. */
const EXTENTS = { least: 1237, most: 6433 } as const;
const DISK_SHARE = 1 / 16;
/** How long the copy after a crash may take at a rate that the user has set. */
const RECOVERY_SECONDS = 300;

export interface LoggedCopy {
  readonly bytes: number;
  readonly state: Pick<DrbdState, "own" | "peer" | "isConnected"> | null;
  /** The present resource file. */
  readonly file: string;
}

/**
 * Adds `al-extents` to a tuning that lacks it. Resizing the log empties it, and it may be the only
 * durable record of what the other copy has missed. So it stays as it is while the copies differ.
 */
export function tuneActivityLog(
  tuning: DiskTuning,
  { bytes, state, file }: LoggedCopy,
): DiskTuning {
  const rates = ["c-min-rate", "c-max-rate"].map((each) => parseRate(tuning[each]) || Infinity);
  const covered = Math.min(bytes * DISK_SHARE, Math.min(...rates) * RECOVERY_SECONDS);
  const mayChange = state === null || !isAttached(state.own) ||
    (state.isConnected && state.own === "UpToDate" && state.peer === "UpToDate");
  const extents = mayChange
    ? Math.min(EXTENTS.most, Math.floor(covered / EXTENT_BYTES))
    : Number(/^ +al-extents (\d+);$/m.exec(file)?.[1] ?? 0);
  return extents > EXTENTS.least ? { "al-extents": `${extents}`, ...tuning } : tuning;
}

/**
 * Decides which followers the writer may wait for. A connection proves nothing: a follower that
 * hangs, or whose disk is full, keeps it open. Pure.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import type { Follower } from "./writer.ts";

/** How long a follower may leave a transaction unacknowledged. */
export const STALL_MS: Millis = 5000;
/** After a pause, TCP may put off its next retransmission for up to two minutes. */
const AFTER_PAUSE = { stallMs: 900, lastsMs: 120_000 } as const;

/** What the writer's server reports at one moment. */
export interface ProgressSample {
  /** On a monotonic clock. */
  readonly at: Millis;
  readonly epoch: number;
  readonly index: number;
  readonly followers: ReadonlyMap<string, Follower>;
}

export class FollowerProgress {
  /** The samples of the last {@link STALL_MS} and the one before them, the oldest first. */
  #samples: readonly ProgressSample[] = [];
  #pausedAt: Millis = -Infinity;

  /** Shortens the limit for a while, because a connection that has survived may still stand still. */
  onPaused(at: Millis): void {
    this.#pausedAt = at;
  }

  /**
   * Returns the followers that have what the writer had {@link STALL_MS} ago. One that is `current`
   * only has to advance, so that a bulk load does not cost the database its protection.
   */
  selectResponsive(sample: ProgressSample, current: readonly string[]): Map<string, Follower> {
    const wasPaused = sample.at - this.#pausedAt < AFTER_PAUSE.lastsMs;
    const limitMs = wasPaused ? AFTER_PAUSE.stallMs : STALL_MS;
    const earlier = this.#samples.filter(({ epoch }) => epoch === sample.epoch);
    const due = earlier.findLastIndex(({ at }) => sample.at - at >= limitMs);
    this.#samples = [...earlier.slice(Math.max(0, due)), sample];
    const [oldest = sample] = this.#samples;
    const isResponsive = ([node, { index }]: readonly [string, Follower]) => {
      if (index >= Math.min(oldest.index, sample.index)) return true;
      if (!current.includes(node)) return false;
      return due < 0 || index > (oldest.followers.get(node)?.index ?? -1);
    };
    return new Map([...sample.followers].filter(isResponsive));
  }
}

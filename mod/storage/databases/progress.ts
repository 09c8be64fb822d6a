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
/** The same, if there is another sign that its connection is of no use. */
const SUSPECT_STALL_MS: Millis = 900;
/** After a pause, TCP may put off its next retransmission for this long. */
const AFTER_PAUSE_MS: Millis = 120_000;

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
   * only has to advance, so that a bulk load does not cost the database its protection. One whose node
   * `isSuspected` gets less time.
   */
  selectResponsive(
    sample: ProgressSample,
    current: readonly string[],
    isSuspected?: (node: string) => boolean,
  ): Map<string, Follower> {
    const samples = [...this.#samples.filter(({ epoch }) => epoch === sample.epoch), sample];
    const findDue = (limitMs: Millis) =>
      samples.findLastIndex(({ at }) => sample.at - at >= limitMs);
    this.#samples = samples.slice(Math.max(0, findDue(STALL_MS)));

    const wasPaused = sample.at - this.#pausedAt < AFTER_PAUSE_MS;
    const isResponsive = ([node, { index }]: readonly [string, Follower]) => {
      const due = findDue(wasPaused || isSuspected?.(node) ? SUSPECT_STALL_MS : STALL_MS);
      const oldest = samples[Math.max(0, due)] ?? sample;
      if (index >= Math.min(oldest.index, sample.index)) return true;
      if (!current.includes(node)) return false;
      return due < 0 || index > (oldest.followers.get(node)?.index ?? -1);
    };
    return new Map([...sample.followers].filter(isResponsive));
  }
}

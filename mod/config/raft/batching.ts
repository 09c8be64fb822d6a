/**
 * Decides when a leader may hold back new entries from a member. In a series of writes, a majority
 * gets each entry at once, and the voters that the last commit did not need get theirs in batches.
 * That saves the leader a message and an answer per write, and those voters a disk write.
 *
 * Only the time of sending changes, so no rule of Raft is affected. If a member of the majority
 * stalls, the next batch commits the write, and the roles are exchanged.
 *
 * @module
 */
import { after, EPOCH, type Instant, type Millis } from "../../base/time.ts";
import type { Progress } from "./progress.ts";
import type { Raft } from "./state.ts";

/** Time between two batches, and thus the longest that a write is delayed by a stalled member. */
export const BATCH_MS: Millis = 25;
/** A series begins after this many writes, each within this time of the one before. */
export const [SERIES_WRITES, SERIES_GAP_MS] = [8, 10];

/** Called when the leader has appended entries. */
export function noteWrite(raft: Raft): void {
  raft.series = raft.now - raft.wroteAt < SERIES_GAP_MS ? raft.series + 1 : 0;
  raft.wroteAt = raft.now;
}

/** Called when the commit index has advanced: notes which voters were not needed for that. */
export function noteCommit(raft: Raft): void {
  const { electorates, commit } = raft;
  // With two voters or during a change of voters, a member that lags is one that must catch up.
  const voters = electorates.length === 1 ? electorates[0]?.voters ?? [] : [];
  for (const [node, progress] of raft.progress) {
    progress.spare = progress.match < commit && voters.length > 2 && voters.includes(node);
  }
}

/** The earliest time at which new entries are sent to a member. */
export function nextBatchAt(raft: Raft, { spare, sentAt }: Progress): Instant {
  return spare && raft.series >= SERIES_WRITES ? after(sentAt, BATCH_MS) : EPOCH;
}

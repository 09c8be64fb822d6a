/**
 * Decides whether a learner is ready to vote. It is brought up to date in rounds (Ongaro's
 * dissertation, 4.2.1): each round covers what the log holds when the round begins. A learner keeps
 * up if its last round took no longer than the minimum election timeout; otherwise the cluster
 * would have to wait for it as soon as it has a vote.
 *
 * @module
 */
import type { Member } from "../../base/cluster/cluster.ts";
import { type Problem, problem } from "../../base/problem/problem.ts";
import { reason } from "../../base/reason.ts";
import type { CatchUp, Progress } from "./progress.ts";
import type { Raft } from "./state.ts";

/**
 * A learner is reported as too slow once this many consecutive rounds of catching up with the
 * leader's log have taken too long.
 */
export const ROUNDS_MAX = 10;

/** Called on the leader after each event: updates the catch-up round of each learner. */
export function tendCatchUp(raft: Raft): void {
  for (const { id, name, role } of raft.spec.members) {
    const progress = raft.progress.get(id);
    if (role !== "learner" || progress === undefined) continue;
    const before = progress.catchUp?.slow === true;
    progress.catchUp = next(raft, progress);
    if (before || !progress.catchUp.slow) continue;
    const ms = raft.timing.electionMinMs;
    const because = reason("config.learner-slow", { node: name, rounds: ROUNDS_MAX, ms });
    raft.say(`${name} cannot keep up`, because);
  }
}

function next({ log, now, timing }: Raft, progress: Progress): CatchUp {
  const { match, behind, diverged, transfer } = progress;
  const begin = { target: log.last, since: now };
  const first = { round: 1, ...begin, reached: 0, ready: false, slow: false };
  const catchUp = progress.catchUp ?? first;
  const late = now - catchUp.since > timing.electionMinMs;
  if (match < catchUp.target || behind || diverged || transfer !== null) {
    return late ? { ...catchUp, ready: false } : catchUp;
  }
  const reached = catchUp.target;
  if (!late) return { round: 1, ...begin, reached, ready: true, slow: false };
  const slow = catchUp.slow || catchUp.round >= ROUNDS_MAX;
  const round = catchUp.round >= ROUNDS_MAX ? 1 : catchUp.round + 1;
  return { round, ...begin, reached, ready: false, slow };
}

/** Says that a member answers over TCP but exchanges no heartbeats with the leader. */
export function describeUnheard(member: string): string {
  return `${member} and the leader do not hear each other's heartbeats; ` +
    "pentad check names a blocked port";
}

/** Why a learner is not ready to become a voter; null if it is ready. */
export function lagOf(raft: Raft, { id, name }: Member): Problem | null {
  const progress = raft.progress.get(id);
  const behind = (why: string) => problem("config.learner-behind", why);
  if (progress === undefined) return behind(`the leader is not replicating to "${name}" yet`);
  const silent = Math.round(raft.now - progress.ackedAt);
  if (silent >= raft.timing.electionMinMs) {
    return behind(`"${name}" has not answered for ${silent} ms`);
  }
  if (progress.diverged) return behind(`"${name}" differs from its peers`);
  if (progress.recovery !== null) return behind(`"${name}" is recovering lost data`);
  if (raft.twins.has(id)) return behind(`two copies of "${name}" are running`);
  // The vote of a learner that is not heard would be expected but never present, which costs a
  // single node its quorum.
  if (raft.heard?.online.includes(id) === false) {
    return behind(describeUnheard(`"${name}"`));
  }
  const { catchUp, match } = progress;
  if (catchUp?.ready && match >= catchUp.reached) return null;
  const lag = `"${name}" is ${raft.log.last - match} entries behind`;
  if (!catchUp?.slow) {
    return behind(`${lag}, in catch-up round ${catchUp?.round ?? 1} of ${ROUNDS_MAX}`);
  }
  const ms = raft.timing.electionMinMs;
  return behind(
    `${lag}: ${ROUNDS_MAX} catch-up rounds took more than ${ms} ms each, so that node is too slow to vote`,
  );
}

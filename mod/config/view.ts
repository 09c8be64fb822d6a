/** Builds what status and metrics show about a replica. @module */
import type { ConfigView } from "./events.ts";
import type { Raft } from "./raft/state.ts";

/** Explains why a replica that differs from its peers is blocked. */
const DIVERGED = "this replica differs from its peers; it is being rebuilt from the leader's state";

/** Builds a replica's status report; `rest` holds the fields that cannot be read from `raft`. */
export function viewOf(
  raft: Raft,
  rest: Pick<
    ConfigView,
    "applied" | "stateCrc" | "content" | "verified" | "quorate" | "blocked" | "removed"
  >,
): ConfigView {
  const { role, log } = raft;
  return {
    ...rest,
    role: !raft.isVoter ? "learner" : role === "precandidate" ? "candidate" : role,
    term: raft.term,
    leader: raft.leader,
    lastIndex: log.last,
    logBase: log.base.index,
    committed: raft.commit,
    committedChain: log.chainAt(raft.commit) ?? 0,
    commitSet: raft.witness.solo ? [raft.self] : null,
    diverged: raft.diverged,
    recovering: raft.recovery?.why ?? null,
    peers: [...raft.progress].map(([node, { match, diverged, recovery, transfer, catchUp }]) => ({
      node,
      match,
      lag: log.last - match,
      diverged,
      recovering: recovery !== null,
      catchUp: catchUp === null
        ? null
        : { round: catchUp.round, ready: catchUp.ready, slow: catchUp.slow },
      snapshot: transfer === null
        ? null
        : { index: transfer.snapshot.base.index, chunks: transfer.acknowledged },
    })),
    transferTo: raft.leadTransfer?.to ?? null,
    blocked: raft.recovery !== null
      ? "this node is recovering, and has no vote until all its data is restored: " +
        raft.recovery.why
      : raft.diverged
      ? DIVERGED
      : rest.blocked,
  };
}

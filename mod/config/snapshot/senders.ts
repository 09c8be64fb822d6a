/**
 * The leader's side of snapshots: which members need one, what is being sent, and when it has
 * arrived.
 *
 * A member needs a snapshot if its log ends before the leader's begins, or if its state was found
 * to differ from that of its peers. The snapshot overwrites a diverged member's state, so it is
 * sent only when no data can be lost: the member itself reports that its replica is wrong
 * (`raft/divergence_verdict.ts`); an entry of the leader's own term is committed, so the leader's
 * state contains everything that was ever committed; and the state of every other responsive voter
 * has been compared with the leader's.
 *
 * @module
 */
import { reason } from "../../base/reason.ts";
import { type NodeId, txnText } from "../../base/id.ts";
import type { Progress } from "../raft/progress.ts";
import type { Raft } from "../raft/state.ts";
import { beginAt } from "../raft/replication.ts";
import { storedSpecOf } from "../raft/specs.ts";
import type { ReplicaState } from "../state/state_machine.ts";
import type { Snapshot } from "./encoder.ts";
import { Transfer } from "./sender.ts";
import type { MessageOf } from "../wire/messages.ts";

/** Chunks that are not acknowledged for this many heartbeats are sent again. */
const RESEND_BEATS = 4;
/**
 * The leader abandons a transfer to a member that has been silent for this many minimum election
 * timeouts. When the member is back, it reports what it needs.
 */
const SILENT_ELECTIONS = 30;

/** What {@link Transfers} needs. */
export interface TransferParts {
  readonly raft: Raft;
  readonly state: () => ReplicaState;
  readonly chunkBytes: number;
}

/**
 * Sends snapshots to the members that need one. Each node has one instance, which is idle unless
 * the node is the leader.
 */
export class Transfers {
  readonly #parts: TransferParts;
  /** The newest snapshot; kept while any member needs one. */
  #snapshot: Snapshot | null = null;
  #number = 0;

  constructor(parts: TransferParts) {
    this.#parts = parts;
  }

  /** Called after each event: starts the transfers that are needed, and sends lost chunks again. */
  tend(): void {
    const { raft } = this.#parts;
    let needed = false;
    for (const [node, progress] of raft.progress) {
      // If a member's data turns out to differ from the leader's, abort any catch-up snapshot: it
      // would overwrite that data before it is known which of the two replicas is wrong.
      if (progress.diverged && progress.transfer?.forced !== true) {
        Object.assign(progress, { behind: mayRebuild(raft, node, progress), transfer: null });
      }
      if (!progress.behind) continue;
      needed = true;
      const { transfer } = progress;
      if (raft.now - progress.ackedAt > SILENT_ELECTIONS * raft.timing.electionMinMs) {
        Object.assign(progress, { behind: false, transfer: null });
        continue;
      }
      // A snapshot is useless once compaction has dropped log entries that follow it.
      if (transfer === null || transfer.snapshot.base.index < raft.log.base.index) {
        this.#begin(node, progress);
      } else if (
        raft.now - transfer.movedAt > RESEND_BEATS * transfer.patience * raft.timing.raftBeatMs
      ) {
        transfer.resend(raft.now);
        this.#send(node, transfer);
      }
    }
    if (!needed) this.#snapshot = null;
  }

  /**
   * Returns the index after which the log must be kept for other members; null if none needs it. A
   * member that is receiving a snapshot needs the entries after that snapshot, and any other
   * responsive member needs those that it does not have yet.
   */
  needed(): number | null {
    const { raft } = this.#parts;
    let lowest: number | null = null;
    for (const { transfer, match, diverged, ackedAt } of raft.progress.values()) {
      const answers = !diverged && raft.now - ackedAt < raft.timing.electionMinMs;
      const index = transfer?.snapshot.base.index ?? (answers ? match : Infinity);
      if (index < (lowest ?? Infinity)) lowest = index;
    }
    return lowest;
  }

  /** Called when a member reports the progress of a transfer. */
  onReply(from: NodeId, message: MessageOf<"snapshot-reply">): void {
    const { raft } = this.#parts;
    const { term, transfer: number, next, done } = message;
    if (term > raft.term) {
      raft.enterTerm(term);
      return raft.persist({ hardState: raft.hardState() });
    }
    if (raft.role !== "leader" || term !== raft.term) return;
    const progress = raft.progress.get(from);
    const transfer = progress?.transfer;
    if (progress === undefined || transfer?.number !== number) return;
    progress.ackedAt = raft.now;
    if (!done) {
      transfer.acknowledge(next, raft.now);
      return this.#send(from, transfer);
    }
    const { index } = transfer.snapshot.base;
    // A forced snapshot overwrites a diverged member's state, so the member's earlier
    // acknowledgements of log entries no longer count.
    progress.match = transfer.forced ? index : Math.max(progress.match, index);
    beginAt(progress, progress.match + 1);
    Object.assign(progress, { transfer: null, behind: false });
    Object.assign(progress, { diverged: false, differs: false, confessed: false });
    raft.beatAt = raft.now;
  }

  #begin(node: NodeId, progress: Progress): void {
    const { raft, chunkBytes } = this.#parts;
    const snapshot = this.#current();
    const { index } = snapshot.base;
    const forced = progress.diverged;
    const options = { number: ++this.#number, snapshot, chunkBytes, forced };
    progress.transfer = new Transfer(options, raft.now);
    const args = { node: raft.name(node), base: raft.log.base.index };
    const because = forced
      ? reason("config.rebuilds", args)
      : reason("config.snapshot-needed", args);
    raft.say(`${raft.name(node)} snapshot=${txnText(index)}`, because);
    this.#send(node, progress.transfer);
  }

  /**
   * Returns the cached snapshot if the log still holds every entry after it; otherwise takes a new
   * one.
   */
  #current(): Snapshot {
    const { raft, state } = this.#parts;
    const known = this.#snapshot;
    if (known !== null && known.base.index >= raft.log.base.index) return known;
    const now = state();
    const { applied: index } = now;
    const { log } = raft;
    const base = { index, term: log.termAt(index) ?? 0, chain: log.chainAt(index) ?? 0 };
    this.#snapshot = { ...now, base, spec: storedSpecOf(raft.specs.before(index)) };
    return this.#snapshot;
  }

  #send(to: NodeId, transfer: Transfer): void {
    const { raft } = this.#parts;
    const { base: { index, term: lastTerm, chain }, stateCrc: state } = transfer.snapshot;
    for (const chunk of transfer.due()) {
      raft.send(to, {
        kind: "snapshot",
        ...{ term: raft.term, transfer: transfer.number, forced: transfer.forced },
        ...{ index, lastTerm, chain, state },
        ...chunk,
      }, true);
    }
  }
}

function mayRebuild(raft: Raft, node: NodeId, { divergedAt, confessed }: Progress): boolean {
  // Rebuild a member only if it reports that its own replica is wrong, because it found damage or a
  // majority disagrees with it. Otherwise the leader's replica could be the wrong one.
  if (!confessed) return false;
  // Before it rebuilds another replica, the leader must commit an entry of its own term, except in
  // a cluster with two voters and a committed cluster spec. There the leader already has everything
  // that is committed, and could not commit anything until the other node has been rebuilt.
  if (raft.commit < raft.termStart && !raft.isSettledPair) return false;
  return raft.electors.every((id) => {
    const progress = raft.progress.get(id);
    if (id === raft.self || id === node || progress === undefined) return true;
    const answers = raft.now - progress.ackedAt < raft.timing.electionMinMs;
    return !answers || progress.diverged || progress.agreed >= Math.min(divergedAt, raft.applied);
  });
}

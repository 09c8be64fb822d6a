/**
 * Reports the status of this replica whenever it changes: the cluster spec in force, who leads, how
 * far the log is committed and applied, and what prevents writes.
 *
 * @module
 */
import { type ClusterSpec, memberOf } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import type { Position } from "../../streams.ts";
import { doubtText } from "./divergence_verdict.ts";
import { cascade } from "./election.ts";
import { electorateOf, isMajority } from "./quorum.ts";
import type { Raft } from "./state.ts";
import { canCommit, hasContact } from "./replication.ts";

/** The status of this node's replica. */
export class Standing {
  readonly #raft: Raft;
  /** False while the heartbeat core sees no majority. */
  viewQuorate = true;
  #position: Position | null = null;
  #hasCaughtUp = false;
  #specIndex = -1;
  #isNamed = false;
  #open: readonly ClusterSpec[] = [];
  #description = { index: -1, settled: false };
  #blocked: string | null = null;
  #because: Reason = reason("config.no-leader", { ms: 0 });

  constructor(raft: Raft) {
    this.#raft = raft;
  }

  /** What keeps this node from taking part in the cluster, as a sentence; null if nothing does. */
  get blocked(): string | null {
    const raft = this.#raft;
    const { spec, index } = raft.committedSpec;
    if (memberOf(spec, raft.self) === undefined) {
      return `this node was removed from the cluster at index ${index}; run pentad leave to ` +
        "complete the removal";
    }
    if (this.#raft.removedBy !== null) {
      const { node, index: at } = this.#raft.removedBy;
      return `${
        raft.name(node)
      } says that this node was removed from the cluster at index ${at}; ` +
        "if that is true, run pentad leave to complete the removal";
    }
    return doubtText(this.#raft) ?? this.#blocked;
  }

  /**
   * True if this node has been removed from the cluster, according to its own log or to another
   * member.
   */
  get removed(): boolean {
    const { committedSpec, self } = this.#raft;
    return memberOf(committedSpec.spec, self) === undefined || this.#raft.removedBy !== null;
  }

  /**
   * At startup, the newest cluster spec in the log is reported to the other cores even if it is
   * uncommitted. If a new leader has since removed that spec from the log, this method reports the
   * previous spec instead. The other cores need this correction before they act on the new leader's
   * entries.
   */
  retractSpec(): void {
    if (this.#raft.committedSpec.index < this.#specIndex) this.tellSpec();
  }

  /** True if the cluster spec that was reported last contains this node. */
  get isNamed(): boolean {
    return this.#isNamed;
  }

  /** Reports the committed cluster spec if it has changed. */
  tellSpec(): void {
    const raft = this.#raft;
    const { spec, index, forced, highest } = raft.committedSpec;
    if (index === this.#specIndex) return;
    // At startup the log may hold cluster specs that are not known to be committed. First report
    // every spec that might be in use, so that the other cores never compute a quorum from only the
    // newest spec.
    if (this.#specIndex < 0) this.#tellOpen();
    this.#specIndex = index;
    this.#isNamed = memberOf(spec, raft.self) !== undefined;
    raft.tell({ fact: "config.spec", spec, index, ...(forced && { forced }) });
    // A new member that is catching up may see a spec from before it joined: that is not a removal.
    if (this.#isNamed || raft.self > highest) return;
    const because = reason("config.removed", { node: raft.name(raft.self), index });
    raft.say("removed", because);
  }

  /**
   * Tells this node's other cores which cluster specs other nodes may be using instead of the
   * committed one, if that list has changed. This must happen before this node acknowledges the log
   * entries that contain those specs.
   */
  #tellOpen(): void {
    const raft = this.#raft;
    const specs = this.#decidesAlone ? [] : raft.specs.open(raft.commit);
    const before = this.#open;
    if (specs.length === before.length && specs.every((spec, at) => spec === before[at])) return;
    this.#open = specs;
    raft.tell({ fact: "config.open", specs });
  }

  /**
   * Reports the newest cluster spec in the log if it has changed. This must happen before this node
   * acknowledges the entry that contains it.
   */
  #tellDescription(): void {
    const raft = this.#raft;
    const { index } = raft.specAt;
    const settled = index <= raft.commit && raft.recovery === null && !raft.diverged;
    const before = this.#description;
    if (index === before.index && settled === before.settled) return;
    this.#description = { index, settled };
    raft.tell({ fact: "config.description", index, settled });
  }

  /**
   * True if there is no majority without this node, and this node has neither voted for another
   * node nor follows one. Then nothing can be committed without this node's knowledge.
   */
  get #decidesAlone(): boolean {
    const { leader, vote, self, commit, committedSpec, witness } = this.#raft;
    // After a restart this node uses the newest spec in its log, committed or not. Until that spec
    // is known to be committed, the members that it removes may still form a majority without this
    // node under the previous spec.
    if (committedSpec.index > commit) return false;
    if ([leader, vote].some((node) => node !== null && node !== self)) return false;
    const free = !(witness.solo && witness.held);
    return !isMajority([electorateOf(committedSpec.spec)], (id) => id !== self, free);
  }

  /**
   * Called when another member reports that it ignores this node, because this node was removed
   * from the cluster. While this node is in contact with a leader, that cannot be true.
   */
  onRemoved(from: NodeId, index: number): void {
    const raft = this.#raft;
    if (raft.leader !== null || raft.removedBy !== null) return;
    if (memberOf(raft.committedSpec.spec, from) === undefined) return;
    raft.removedBy = { node: from, index };
    raft.say("removed?", reason("config.said-removed", { node: raft.name(from), index }));
  }

  /**
   * Reports the position of this replica (its leader, and how far the log is committed and applied)
   * if it has changed.
   */
  tellPosition(applied: number, crc32: number): void {
    const raft = this.#raft;
    this.#tellOpen();
    this.#tellDescription();
    if (raft.leader !== null) raft.removedBy = null;
    this.#noteCascade();
    this.#hasCaughtUp = this.frozen === null && (this.#hasCaughtUp || this.#isLevel(applied));
    const position: Position = {
      term: raft.term,
      leader: raft.leader,
      committed: raft.commit,
      applied,
      crc32,
      writable: this.writable,
    };
    const before = this.#position;
    const same = before !== null && before.term === position.term &&
      before.leader === position.leader && before.committed === position.committed &&
      before.applied === position.applied && before.writable === position.writable;
    if (same) return;
    if (before?.leader !== position.leader && position.leader !== null) {
      const node = raft.name(position.leader);
      this.#because = reason("config.follows", { node, term: raft.term });
    }
    this.#position = position;
    raft.tell({ fact: "config.position", position, because: this.#because });
  }

  /**
   * False from a start or a loss of quorum until this replica has applied all that is committed.
   * Heartbeats can restore the quorum long before that.
   */
  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp;
  }

  #isLevel(applied: number): boolean {
    const { log, term, commit, leaderCommit } = this.#raft;
    // A leader knows what is committed only once it has committed an entry of its own term.
    return this.writable && log.termAt(commit) === term &&
      applied >= Math.max(commit, leaderCommit);
  }

  #noteCascade(): void {
    const raft = this.#raft;
    const blocked = cascade(raft);
    if (blocked === this.#blocked) return;
    this.#blocked = blocked;
    if (blocked === null) return;
    const set = (raft.witness.register?.set ?? []).map((node) => raft.name(node)).join("+");
    const because = reason("config.cascade", { node: set, set });
    raft.say(`blocked: ${blocked}`, because);
    this.#because = because;
  }

  /**
   * Why this node currently refuses writes, worded for use in a message; null if it accepts them.
   */
  get frozen(): string | null {
    const { role, leader } = this.#raft;
    const { blocked } = this;
    // A leader can commit nothing if its replica differs from that of a voter that it needs for a
    // majority.
    const stuck = !this.viewQuorate || blocked !== null;
    const frozen = role === "leader" ? !canCommit(this.#raft) : stuck;
    if (!frozen && (leader !== null || this.viewQuorate)) return null;
    return blocked ?? "too few votes are present for a majority";
  }

  /** True if this node currently accepts writes. */
  get writable(): boolean {
    const raft = this.#raft;
    if (raft.role === "leader") {
      return raft.commit >= raft.termStart && hasContact(raft) && canCommit(raft);
    }
    // Accept no writes as long as this replica differs from another and either could be wrong.
    return raft.doubt === null && raft.leader !== null &&
      raft.now - raft.heardLeaderAt < 2 * raft.timing.electionMinMs;
  }
}

/**
 * Detects replicas that differ. The leader remembers its own rolling CRC and content hash at the
 * newest indexes, and compares them with those that a peer's acknowledgement contains for the same
 * index. If they differ, the peer's acknowledgements no longer count, and `divergence_verdict.ts`
 * decides which of the two replicas is wrong and what happens to it.
 *
 * @module
 */
import { formatCrc } from "../../base/codec/checksum.ts";
import type { NodeId } from "../../base/id.ts";
import { reason } from "../../base/reason.ts";
import { condemn } from "./divergence_verdict.ts";
import type { Raft } from "./state.ts";
import type { MessageOf } from "../wire/messages.ts";

/**
 * Number of log indexes for which the leader remembers its hashes. An acknowledgement for an older
 * index is not compared.
 */
export const REMEMBERED_MAX = 8192;

/** The index at which two replicas differ, and the checksum of each. */
interface Difference {
  readonly index: number;
  readonly theirs: string;
  readonly mine: string;
}

/** The checksums of a replica after one entry. */
interface Hashes {
  /** Rolling CRC of all changes to the replicated file tree. */
  readonly state: number;
  /** Content hash of the replicated file tree and its locks. */
  readonly content: number;
}

/** Detects peers whose Raft log or file tree differs from this node's. */
export class Twins {
  /** A ring with three numbers for each index: the index itself and its two hashes. */
  readonly #ring = new Float64Array(3 * REMEMBERED_MAX).fill(-1);

  /** Remembers this replica's hashes at an index. */
  note(index: number, { state, content }: Hashes): void {
    const at = 3 * (index % REMEMBERED_MAX);
    this.#ring[at] = index;
    this.#ring[at + 1] = state;
    this.#ring[at + 2] = content;
  }

  #hashesAt(index: number): Hashes | undefined {
    const at = 3 * (index % REMEMBERED_MAX);
    if (this.#ring[at] !== index) return undefined;
    return { state: this.#ring[at + 1] ?? 0, content: this.#ring[at + 2] ?? 0 };
  }

  /**
   * Called when a snapshot has replaced the file tree at log index `index`: forgets the hashes of
   * the old tree.
   */
  restart(index: number, hashes: Hashes): void {
    this.#ring.fill(-1);
    this.note(index, hashes);
  }

  /**
   * Called when a peer has answered this leader's append message: checks whether the peer's log and
   * file tree are the same as this node's.
   */
  judge(raft: Raft, from: NodeId, message: MessageOf<"append-reply">): void {
    const progress = raft.progress.get(from);
    if (progress === undefined) return;
    const differs = this.differs(raft, message);
    // If a peer stops reporting that it has diverged, clear its diverged flag, unless the leader
    // has found a difference itself.
    if (progress.confessed && !message.diverged && !progress.differs) progress.diverged = false;
    progress.confessed = message.diverged;
    progress.differs ||= differs !== null;
    if (progress.diverged) return;
    if (differs === null && !message.diverged) {
      if (this.#hashesAt(message.applied) !== undefined) {
        progress.agreed = Math.max(progress.agreed, message.applied);
      }
      return;
    }
    progress.diverged = true;
    progress.divergedAt = differs?.index ?? message.applied;
    // Send the next heartbeat now, so that the peer quickly learns that its replica has diverged.
    raft.beatAt = raft.now;
    const told = differs ?? { index: message.applied, theirs: formatCrc(message.state), mine: "?" };
    const because = reason("config.diverged", { ...told, node: raft.name(from) });
    raft.tell({ fact: "config.diverged", node: from, because });
    raft.say(`${raft.name(from)} diverged`, because);
    if (isOdd(raft)) condemn(raft, reason("config.odd", { node: raft.name(raft.self) }));
  }

  /**
   * Where a peer's log or state differs from this node's; null if it does not, or if there is
   * nothing to compare.
   */
  differs(
    raft: Raft,
    { ok, index, chain, applied, state, content }: MessageOf<"append-reply">,
  ): Difference | null {
    // If the peer rejected the append, its reply has no log CRC to compare, but the hashes of its
    // state can still be checked.
    const ours = ok ? raft.log.chainAt(index) : undefined;
    if (ours !== undefined && ours !== chain) {
      return { index, theirs: formatCrc(chain), mine: formatCrc(ours) };
    }
    const mine = this.#hashesAt(applied);
    if (mine === undefined) return null;
    if (mine.state !== state) {
      return { index: applied, theirs: formatCrc(state), mine: formatCrc(mine.state) };
    }
    if (mine.content === content) return null;
    return { index: applied, theirs: formatCrc(content), mine: formatCrc(mine.content) };
  }
}

/**
 * True if this node's replica must be considered wrong, because there are at least three voters and
 * a majority of them hold different data. Voters that report their own replica as wrong do not
 * count toward that majority.
 */
function isOdd(raft: Raft): boolean {
  const differs = (id: NodeId) => {
    const progress = raft.progress.get(id);
    return progress?.diverged === true && !progress.confessed;
  };
  return raft.electorates.some(({ voters, majority }) =>
    voters.length > 2 && voters.filter(differs).length >= majority
  );
}

/**
 * Tracks whether the leader can read the message formats added after the first release.
 *
 * Clusters are upgraded node by node, and an older version drops a message that it does not know.
 * So a node sends a newer format only to a leader that has reported, in its current term, that it
 * can read that format; otherwise it uses the older one. Newer formats exist only for requests to
 * the leader: every member must be able to read a log entry, and so must the version to which a
 * node may be rolled back.
 *
 * @module
 */
import { after, EPOCH, type Instant } from "../../base/time.ts";
import type { NodeId } from "../../base/id.ts";
import type { Raft } from "../raft/state.ts";
import type { MessageOf } from "../wire/messages.ts";

/** The message formats added after the first release that this version can read. */
export const LATER_FORMS = ["patch"] as const;
/** A message format that was added after the first release. */
export type LaterForm = typeof LATER_FORMS[number];

/** Tracks whether the leader can read the message formats added after the first release. */
export class Dialect {
  readonly #raft: Raft;
  /**
   * The message formats that the leader reported it can read. The list is valid for the whole term,
   * because a leader cannot change its version without restarting and thereby losing leadership.
   */
  #known: { readonly term: number; readonly forms: ReadonlySet<string> } | null = null;
  #askedAt: Instant = EPOCH;
  #askedIn = 0;

  constructor(raft: Raft) {
    this.#raft = raft;
  }

  /**
   * True if the leader, which must be another node, is known to support this message format. If
   * that is not known yet, asks the leader and returns false.
   */
  isRead(form: LaterForm): boolean {
    const { term } = this.#raft;
    if (this.#known?.term === term) return this.#known.forms.has(form);
    this.#ask();
    return false;
  }

  /**
   * Called when another member reports which message formats it can read, or asks which ones this
   * node can read.
   */
  onReads(from: NodeId, { term, forms, ask }: MessageOf<"reads">): void {
    const raft = this.#raft;
    if (ask) this.#tell(from, false);
    else if (from === raft.leader && term === raft.term) {
      this.#known = { term, forms: new Set(forms) };
    }
  }

  #ask(): void {
    const { now, term, leader, timing } = this.#raft;
    const asked = this.#askedIn === term && now < after(this.#askedAt, timing.electionMinMs);
    if (asked || leader === null) return;
    [this.#askedIn, this.#askedAt] = [term, now];
    this.#tell(leader, true);
  }

  #tell(to: NodeId, ask: boolean): void {
    const { term } = this.#raft;
    this.#raft.send(to, { kind: "reads", term, forms: LATER_FORMS, ask }, true);
  }
}

/**
 * Handles requests for the log: those of this node's clients, and those that other nodes forward. A
 * follower forwards its clients' requests to the leader. A client is told that its write succeeded
 * only once this node has applied it, so that the client can read its own write here.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import { memberOf } from "../../base/cluster/cluster.ts";
import { type NodeId, txnText } from "../../base/id.ts";
import { isProblemCode, type Problem, problem } from "../../base/problem/problem.ts";
import { ShortLivedMap } from "../../base/short_lived_map.ts";
import { after, earliest, type Instant, NEVER } from "../../base/time.ts";
import type { StoredEntry } from "../../host/ports.ts";
import type { Outcome, Request, Tag } from "../../streams.ts";
import { keyOf, type QueuedWrite, type Requester, WriteQueue } from "./write_queue.ts";
import { wantFault } from "../wire/validate.ts";
import { Dialect } from "../state/dialect.ts";
import { startTransfer } from "../raft/leader_transfer.ts";
import type { LockTable } from "../state/lock_table.ts";
import { changeSpec } from "../raft/membership.ts";
import { type FilePatch, Forecast, type PatchProposal, planOf } from "../state/patch.ts";
import {
  answerOf,
  askOf,
  type ClientRequest,
  diffOf,
  isRepeatable,
  type PendingRequest,
  PendingRequests,
  refusalOf,
  refusedBy,
  wantOf,
  whyExpired,
} from "./pending.ts";
import type { Raft } from "../raft/state.ts";
import { isDisarmed } from "../state/protected_files.ts";
import type { RowsView } from "../state/rows.ts";
import { addBarrier, awaitsPeers, replicateAll, sendCommit } from "../raft/replication.ts";
import {
  type Answer,
  encodeEntry,
  type Entry,
  ENTRY_BYTES_MAX,
  type Message,
  type MessageOf,
} from "../wire/messages.ts";

/** Placeholder requester for log entries that no client asked for. */
const NOBODY = { local: 0 } as const;
/** Maximum number of membership changes that may wait for a new leader's first commit. */
const EARLY_MAX = 64;

type ChangeWant = Extract<ClientRequest, { want: "change" }>;

/**
 * How many request numbers are reserved for one incarnation of a node, so that the next incarnation
 * uses different numbers. The highest possible number is still a safe integer.
 */
const INCARNATION_REQUESTS = 2 ** 20;

/**
 * The requester of a log entry. The entry's term is recorded too, because a later leader may put a
 * different entry at the same index.
 */
interface Asked {
  readonly requester: Requester;
  readonly term: number;
}

/** The state and the callbacks that {@link ClientRequests} uses. */
export interface ClientParts {
  readonly raft: Raft;
  /** Index of the last applied entry. */
  readonly applied: () => number;
  /** The replicated file tree as of the last applied log entry. */
  readonly rows: () => RowsView;
  /** The file locks held by programs, as of the last applied index. */
  readonly locks: () => LockTable;
  /**
   * Why this node currently refuses writes, worded for use in a message; null if it accepts them.
   */
  readonly frozen: () => string | null;
  /**
   * Delivers the outcome of a request to the FUSE mount. Returns false if the request did not come
   * from the mount.
   */
  readonly toMount: (tag: Tag, outcome: Outcome) => boolean;
  /**
   * Tells the FUSE mount that a read barrier has completed. Returns false if the mount did not
   * request that barrier.
   */
  readonly barrierToMount: (tag: Tag) => boolean;
}

/** Serves the requests of clients and of other nodes. */
export class ClientRequests {
  readonly #parts: ClientParts;
  /** The requests of this node's clients. */
  readonly proposals: PendingRequests;
  readonly #askers = new ShortLivedMap<number, Asked>();
  /**
   * Forwarded writes that are in this leader's log but not applied yet; retries of them are
   * ignored.
   */
  readonly #underway = new Set<string>();
  readonly #backlog = new WriteQueue();
  readonly #forecast = new Forecast();
  /** On a follower, tracks which of the newer message formats the leader understands. */
  readonly dialect: Dialect;
  /** Membership changes that are waiting for this leader's first commit in its own term. */
  #early: { readonly want: ChangeWant; readonly requester: Requester }[] = [];

  constructor(parts: ClientParts) {
    this.#parts = parts;
    this.dialect = new Dialect(parts.raft);
    this.proposals = new PendingRequests(parts.raft.prng.u32() * INCARNATION_REQUESTS);
  }

  /** The next time at which a request expires or must be resent to the leader. */
  deadline(): Instant {
    const { now, timing } = this.#parts.raft;
    const waits = this.proposals.hasOpen;
    return earliest(
      this.proposals.deadline(),
      waits ? after(now, timing.electionMinMs) : NEVER,
    );
  }

  /** Called when this node loses leadership: its clients' requests go to the next leader. */
  onLostLead(): void {
    this.#askers.clear();
    this.#underway.clear();
    this.#backlog.clear();
    this.#forecast.clear();
    this.#early = [];
    // The next leader may or may not commit what was in this node's log. Sending a write again is
    // safe, because its request id prevents it from being applied twice.
    for (const waiting of this.proposals.all()) {
      waiting.to = null;
      this.proposals.setOpen(waiting, true);
    }
  }

  /**
   * Accepts a write that a program made through this node's mount. If `patch` is set, it describes
   * the write as a delta, which the leader can apply even if the file has changed in the meantime.
   */
  propose({ tag, transaction, patch }: PatchProposal): void {
    this.#want(tag, { want: "propose", transaction, ...(patch !== null && { patch }) });
  }

  /** Called when a client of this node makes a request. */
  onRequest(request: Request): void {
    const { now, timing } = this.#parts.raft;
    if (request.request === "config.propose") {
      this.#want(request.tag, { want: "propose", transaction: request.transaction });
    } else if (request.request === "config.propose-all") {
      for (const { tag, transaction } of request.proposals) {
        this.#want(tag, { want: "propose", transaction });
      }
    } else if (request.request === "config.change-spec") {
      this.#want(request.tag, { want: "change", change: request.change });
    } else if (request.request === "config.transfer") {
      this.#want(request.tag, { want: "transfer", to: request.to });
    } else if (request.request === "config.barrier") {
      const want: ClientRequest = { want: "barrier" };
      const waiting = this.proposals.add(request.tag, want, { now, waitMs: timing.proposeMs });
      if (waiting === null) this.#answerBarrier(request.tag, false, 0);
    }
  }

  #want(tag: Tag, want: ClientRequest): void {
    const { now, timing } = this.#parts.raft;
    const refused = wantFault(want);
    if (refused !== null) return this.#refuse(tag, refused);
    const frozen = this.#parts.frozen();
    if (frozen !== null) return this.#refuse(tag, problem("config.no-quorum", frozen));
    const waiting = this.proposals.add(tag, want, { now, waitMs: timing.proposeMs });
    if (waiting === null) {
      this.#refuse(tag, problem("api.busy", "too many writes are already waiting"));
    }
  }

  /**
   * Advances the waiting requests: appends them to the log if this node is the leader, otherwise
   * forwards them to the leader.
   */
  advance(): void {
    const raft = this.#parts.raft;
    for (const { waiting, problem: why } of this.proposals.expired(raft.now)) {
      if (waiting.want.want === "barrier") this.#answerBarrier(waiting.tag, false, 0);
      else if (why !== null) this.#refuse(waiting.tag, whyExpired(waiting, why, raft.self));
      // The leader has confirmed the commit, so report success even though this node did not apply
      // the write before the deadline.
      else if (waiting.done !== null) this.#tell(waiting.tag, waiting.done);
    }
    for (const waiting of this.proposals.open()) {
      if (waiting.readIndex !== null) this.#settleBarrier(waiting);
      else if (waiting.done !== null) this.#settleDone(waiting, waiting.done);
      else if (raft.role === "leader") this.#lead(waiting);
      else if (raft.leader !== null && raft.leader !== raft.self) {
        this.#forward(waiting, raft.leader);
      }
    }
    this.#drain();
  }

  #lead(waiting: PendingRequest): void {
    const { self } = this.#parts.raft;
    if (waiting.to === self) return;
    waiting.to = self;
    // The request is now in this node's log and is answered when its entry is applied, so it no
    // longer needs to be polled.
    this.proposals.setOpen(waiting, false);
    const { id, want } = waiting;
    if (want.want === "barrier") {
      addBarrier(this.#parts.raft, (ok, index) => {
        const still = this.proposals.get(id);
        if (still === undefined) return;
        if (ok) still.readIndex = index;
        else still.to = null;
        this.proposals.setOpen(still, true);
        this.#settleBarrier(still);
      });
      return;
    }
    if (!isRepeatable(want) && waiting.sent > 0) return;
    if (want.want === "transfer") {
      waiting.sent++;
      return startTransfer(this.#parts.raft, want.to, (refused) => this.#onHandedOver(id, refused));
    }
    const refused = this.accept(want, { local: id }, self);
    if (refused !== null) this.#refuseWaiting(waiting, refused);
  }

  #onHandedOver(id: number, refused: Problem | null): void {
    const waiting = this.proposals.get(id);
    if (waiting === undefined) return;
    if (refused !== null) return this.#refuseWaiting(waiting, refused);
    this.proposals.remove(id);
    const { applied: index, stateCrc: crc32 } = this.#parts.raft;
    this.#tell(waiting.tag, { ok: true, index, crc32 });
  }

  #forward(waiting: PendingRequest, leader: NodeId): void {
    const { now, timing } = this.#parts.raft;
    const again = waiting.to !== leader || now - waiting.sentAt >= timing.electionMinMs;
    if (!again || (!isRepeatable(waiting.want) && waiting.sent > 0)) return;
    waiting.to = leader;
    waiting.sentAt = now;
    if (waiting.want.want !== "barrier") waiting.sent++;
    const ask = askOf(waiting.want, (form) => this.dialect.isRead(form));
    this.#parts.raft.send(leader, { kind: "forward", id: waiting.id, ask }, true);
  }

  /**
   * Accepts a request for the leader's log and returns null, or returns the reason to refuse it.
   * All writes accepted while one event is being handled are appended together afterwards; those
   * that do not fit in the log are queued.
   */
  accept(
    want: Extract<ClientRequest, { want: "propose" | "change" }>,
    requester: Requester,
    writer: NodeId,
  ): Problem | null {
    const raft = this.#parts.raft;
    if (want.want === "change") {
      if (raft.commit < raft.termStart && this.#early.length < EARLY_MAX) {
        this.#early.push({ want, requester });
        return null;
      }
      const next = changeSpec(raft, want.change);
      if ("code" in next) return next;
      const refused = next.spec.profile === raft.spec.profile ? null : this.#profileFault();
      if (refused !== null) return refused;
      this.append({ kind: "spec", spec: next.spec, highest: next.highest }, requester);
      return null;
    }
    const { transaction, patch } = want;
    const body = encodeEntry({ kind: "transaction", writer, transaction });
    if (body.length > ENTRY_BYTES_MAX) return problem("config.too-large", `${body.length} bytes`);
    const diff = diffOf(transaction).join("; ").slice(0, 200);
    const write = patch === undefined ? { writer, transaction } : { writer, transaction, patch };
    const waiter = { requester, body, diff, write };
    if (this.#backlog.push(waiter)) return null;
    return problem("api.busy", "too much data is waiting to be committed");
  }

  /**
   * Refuses a change of timing profile unless all log entries have been applied and HA is disarmed.
   * Nodes learn of the change at different times, and while HA is armed they rely on each other's
   * timeouts.
   */
  #profileFault(): Problem | null {
    const { raft, applied, rows } = this.#parts;
    if (applied() < raft.log.last) {
      return problem("config.membership-busy", "other writes are being committed");
    }
    if (isDisarmed(rows())) return null;
    return problem("heartbeat.profile-refused", "HA is not disarmed");
  }

  /** Appends an entry to the leader's log immediately; usually no client waits for it. */
  append(entry: Entry, requester: Requester = NOBODY): void {
    const body = encodeEntry(entry);
    this.#backlog.added(body.length);
    this.#append([{ requester, body, diff: "" }]);
  }

  /**
   * Appends an entry with another member's lock commands, behind any writes from that member that
   * are still queued. Returns false if the queue is full.
   */
  appendBehind(node: NodeId, entry: Entry): boolean {
    if (!this.#backlog.hasOf(node)) return this.append(entry), true;
    const waiter = { requester: NOBODY, body: encodeEntry(entry), diff: "", locksOf: node };
    return this.#backlog.push(waiter);
  }

  /** Appends waiting entries to the log, until the limit of uncommitted entries is reached. */
  #drain(): void {
    const { raft } = this.#parts;
    if (raft.role !== "leader" || raft.leadTransfer !== null) return;
    this.#drainEarly();
    const ready: QueuedWrite[] = [];
    for (let next = this.#backlog.shift(); next !== null; next = this.#backlog.shift()) {
      const { requester, body, locksOf } = next;
      // If the request has expired, its client was told that nothing was written, so drop the
      // write.
      const gone = "local" in requester && requester.local !== NOBODY.local &&
        this.proposals.get(requester.local) === undefined;
      const isVoid = locksOf !== undefined && !memberOf(raft.spec, locksOf);
      if (gone || isVoid) this.#backlog.committed(body.length);
      else ready.push(next);
    }
    if (ready.length > 0) this.#append(ready);
  }

  #drainEarly(): void {
    const raft = this.#parts.raft;
    if (this.#early.length === 0 || raft.commit < raft.termStart) return;
    for (const { want, requester } of this.#early.splice(0)) {
      if ("local" in requester && this.proposals.get(requester.local) === undefined) continue;
      const refused = this.accept(want, requester, raft.self);
      if (refused === null) continue;
      if ("node" in requester) this.#answer(requester.node, requester.id, refusalOf(refused));
      else this.#refuseWaiting(this.proposals.get(requester.local), refused);
    }
  }

  #append(waiters: readonly QueuedWrite[]): void {
    const raft = this.#parts.raft;
    const next = raft.log.last + 1;
    const bodies = waiters.map((waiter, at) => this.#bodyOf(waiter, next + at));
    const added = raft.append(bodies.map((body) => ({ term: raft.term, body })));
    // Write first, so that the write has ended when a follower answers, and needs no wake-up.
    raft.persist({ entries: added }, { polled: awaitsPeers(raft, next) });
    replicateAll(raft);
    waiters.forEach(({ requester, diff }, at) => {
      const entry = added[at];
      assert(entry !== undefined, "Every entry was appended");
      this.#askers.set(entry.index, { requester, term: entry.term });
      if ("node" in requester) this.#underway.add(keyOf(requester));
      else this.proposals.noteSent(requester.local);
      if (diff !== "") raft.say(`txn_id=${txnText(entry.index)}, diff=${diff}`, null);
    });
  }

  /**
   * Returns the entry to append at an index. A patch is converted into operations here, because the
   * file content that it applies to is not known any earlier.
   */
  #bodyOf({ body, write }: QueuedWrite, index: number): Uint8Array {
    if (write === undefined) return body;
    const { writer, transaction, patch } = write;
    if (patch !== undefined && this.#isCurrent(patch, writer)) {
      const place = this.#forecast.place(patch, this.#parts.rows());
      const laid = { ...transaction, ...planOf(patch, place) };
      const longer = encodeEntry({ kind: "transaction", writer, transaction: laid });
      // If a file was renamed to a much longer path after a write to it was proposed, the log entry
      // rebuilt with the new path may exceed the size limit. In that case the original transaction
      // is appended. It still names the old path, so it is refused, and the node that proposed it
      // retries.
      if (longer.length <= ENTRY_BYTES_MAX) {
        this.#forecast.note(index, laid);
        this.#backlog.added(longer.length - body.length);
        return longer;
      }
    }
    this.#forecast.note(index, transaction);
    return body;
  }

  /**
   * True if the node `writer` still has the file locks that it held when it created a patch, or if
   * it held none.
   */
  #isCurrent({ incarnation }: FilePatch, writer: NodeId): boolean {
    if (incarnation === null) return true;
    const { raft, locks } = this.#parts;
    const known = locks().incarnation(writer);
    // Until this node has applied everything that earlier leaders committed, its lock table may be
    // outdated.
    return raft.applied >= raft.termStart && known?.incarnation === incarnation && !known.gone;
  }

  /** Called when another node forwards a request from one of its clients. */
  onForward(from: NodeId, { id, ask }: MessageOf<"forward">): void {
    const raft = this.#parts.raft;
    // If this node is not the leader, ignore the request: the sender will discover the new leader
    // and resend it there.
    if (raft.role !== "leader") return;
    const want = wantOf(ask);
    if (want.want === "barrier") {
      addBarrier(raft, (ok, index) => this.#answer(from, id, { kind: "barrier", ok, index }));
      return;
    }
    if (want.want === "transfer") {
      return startTransfer(raft, want.to, (refused) => {
        const done: Answer = { kind: "done", index: 0, crc32: 0 };
        this.#answer(from, id, refused === null ? done : refusalOf(refused));
      });
    }
    const requester = { node: from, id };
    // Ignore a retry: the sender gets its answer once the entry is applied.
    if (this.#underway.has(keyOf(requester)) || this.#backlog.has(requester)) return;
    const refused = wantFault(want) ?? this.accept(want, requester, from);
    if (refused !== null) this.#answer(from, id, refusalOf(refused));
  }

  /** Called when the leader has answered a forwarded request. */
  onForwardReply({ id, answer }: MessageOf<"forward-reply">): void {
    const waiting = this.proposals.get(id);
    // Ignore the answer to a retry if the first attempt has already been answered.
    if (waiting === undefined || waiting.done !== null) return;
    if ((answer.kind === "barrier") !== (waiting.want.want === "barrier")) return;
    this.proposals.setOpen(waiting, true);
    if (answer.kind === "barrier") {
      if (answer.ok) waiting.readIndex = answer.index;
      else waiting.to = null;
      return;
    }
    if (answer.kind === "refused") {
      const code = isProblemCode(answer.code) ? answer.code : "bug";
      return this.#refuseWaiting(waiting, problem(code, answer.why), 1);
    }
    const { index, crc32 } = answer;
    waiting.done = { ok: true, index, crc32 };
  }

  #settleDone(waiting: PendingRequest, done: Extract<Outcome, { ok: true }>): void {
    if (done.index > this.#parts.applied()) return;
    this.proposals.remove(waiting.id);
    this.#tell(waiting.tag, done);
  }

  /**
   * Completes a request that was refused. A "busy" refusal does not rule out that an earlier
   * attempt reached a log. So if the request was sent more than `tries` times, the client is told
   * that the outcome is unknown instead.
   */
  #refuseWaiting(waiting: PendingRequest | undefined, refused: Problem, tries = 0): void {
    if (waiting === undefined) return;
    this.proposals.remove(waiting.id);
    const open = refused.code === "api.busy" && waiting.sent > tries;
    this.#refuse(waiting.tag, open ? problem("config.unknown-outcome", refused.why) : refused);
  }

  #settleBarrier(waiting: PendingRequest): void {
    if (waiting.readIndex === null || waiting.readIndex > this.#parts.applied()) return;
    this.proposals.remove(waiting.id);
    this.#answerBarrier(waiting.tag, true, waiting.readIndex);
  }

  /**
   * Called when an entry has been applied: counts its bytes as committed, and answers the request
   * that produced it.
   */
  onApplied({ index, term, body }: StoredEntry, outcome: Outcome): void {
    this.#backlog.committed(body.length);
    this.#forecast.applied(index);
    const asked = this.#askers.get(index);
    if (asked === undefined) return;
    this.#askers.delete(index);
    if ("node" in asked.requester) this.#underway.delete(keyOf(asked.requester));
    // If the terms differ, another leader has overwritten the request's entry at this log index, so
    // `outcome` belongs to a different entry.
    if (asked.term !== term) return;
    const { requester } = asked;
    if ("node" in requester) {
      // Send the commit index before the reply, because the node that forwarded the request answers
      // its client only once it has applied the entry.
      if (outcome.ok) sendCommit(this.#parts.raft, requester.node);
      return this.#answer(requester.node, requester.id, answerOf(outcome));
    }
    const waiting = this.proposals.get(requester.local);
    if (waiting === undefined) return;
    this.proposals.remove(requester.local);
    this.#tell(waiting.tag, outcome);
  }

  #answer(to: NodeId, id: number, answer: Answer): void {
    const message: Message = { kind: "forward-reply", id, answer };
    this.#parts.raft.send(to, message, true);
  }

  #answerBarrier(tag: Tag, ok: boolean, index: number): void {
    if (this.#parts.barrierToMount(tag)) return;
    this.#parts.raft.tell({ fact: "config.barrier", tag, ok, index });
  }

  #refuse(tag: Tag, refused: Problem): void {
    this.#tell(tag, refusedBy(refused));
  }

  #tell(tag: Tag, outcome: Outcome): void {
    if (this.#parts.toMount(tag, outcome)) return;
    this.#parts.raft.tell({ fact: "config.outcome", tag, outcome });
  }
}

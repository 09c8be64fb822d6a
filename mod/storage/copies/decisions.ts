/**
 * Applies the rules of `judge.ts` on one node: decides which record of a disk's copies to store,
 * and what to tell DRBD once it is stored. Pure: each decision is a generator that yields whenever
 * it needs the host or a majority of the cluster to act, and resumes with the result.
 *
 * @module
 */
import { isOwnedByOther } from "../../base/replication/sole_owner.ts";
import {
  ALREADY_WRITER,
  type PROMOTION,
  type ReplicatedDisk,
  unequalDevices,
} from "../../base/cluster/replicated_disk.ts";
import type { CopyNode, ProofStep } from "./copy_node.ts";
import { CopyProofs } from "./disk_proofs.ts";
import { isAttached } from "./disk_states.ts";
import { type DrbdState, DrbdStates } from "./drbd_states.ts";
import {
  ANSWERS,
  copiesCompared,
  copiesSeen,
  isOverruled,
  judgeAlone,
  judgePromotion,
  judgeResync,
} from "./judge.ts";
import { isToBeMade } from "../../base/cluster/disk_place.ts";

/**
 * How long pentad waits for DRBD to make progress before it retries a connection or a request, or
 * demotes a writer.
 */
const PATIENCE_MS = 10_000;

/**
 * Operations on a replicated disk that need the daemon's permission. DRBD asks before it continues
 * without its peer or starts a resynchronization, and pentad asks before it promotes a copy.
 */
export type CopyEvent =
  | "fence-peer"
  | "before-resync-source"
  | "before-resync-target"
  | typeof PROMOTION;

/**
 * A request for permission to perform an operation on a replicated disk, such as a promotion. The
 * requesting process waits for the reply.
 */
export interface CopyQuestion {
  readonly event: CopyEvent;
  /** Unique to each request. */
  readonly id: string;
  /** How the requester identifies the disk: by its name, or `minor-N`. */
  readonly about: string;
}

/**
 * The steps that a {@link CopyDecision} generator yields to its caller:
 *
 * - `change`: resumes with true if a majority has stored the change.
 * - `barrier`: resumes once this node knows everything that was committed earlier; aborts if no
 *   majority confirms that.
 * - `confirm`: resumes with true if a fresh query of DRBD shows that the peer has every write.
 * - `inspect`: resumes once `take` has received the output of `drbdsetup get-gi`, or that has failed.
 * - `answer`, `first-sync`, `use-old`, `command`, `report`: resumes once the reply was sent, the
 *   DRBD command was issued, or the line was logged.
 */
export type CopyStep<Question extends CopyQuestion> =
  | ProofStep
  | { readonly step: "barrier"; readonly name: string }
  | { readonly step: "confirm"; readonly name: string }
  | {
    readonly step: "answer";
    readonly name: string;
    readonly question: Question;
    readonly status: number;
  }
  | { readonly step: "first-sync"; readonly name: string }
  | { readonly step: "use-old"; readonly name: string }
  | { readonly step: "command"; readonly name: string; readonly verb: DrbdVerb }
  | {
    readonly step: "report";
    readonly name: string;
    readonly code: "storage.copies-split" | "storage.writer-replaced";
    readonly text: string;
  };

/** A drbdadm(8) command. */
export type DrbdVerb = "connect" | "disconnect" | "secondary";

/**
 * A generator that decides what to do about a disk's copies. It yields each step that the caller
 * must perform, and resumes with the result.
 */
export type CopyDecision<Question extends CopyQuestion, Result = void> = Generator<
  CopyStep<Question>,
  Result,
  boolean
>;

/**
 * Retry state for a disk on which DRBD is stuck: when it got stuck or was last sent a drbdadm
 * command, and how many commands it has been sent.
 */
interface Idle {
  readonly since: number;
  readonly commands: number;
}

export class CopyDecisions<Question extends CopyQuestion> {
  readonly #node: CopyNode;
  /** The state that DRBD reports on this host. */
  readonly states = new DrbdStates();
  /** Whether this node's copies hold the data that their records expect. */
  readonly proofs: CopyProofs;
  /**
   * The exit status that was sent in reply to each request, by request ID; kept until the
   * requesting process exits.
   */
  #answered = new Map<string, number>();
  /** When each pending request was first seen, by request id. */
  #since = new Map<string, number>();
  /** The disks whose writer is waiting for permission to continue without its peer. */
  #asked: ReadonlySet<string> = new Set();
  /** The disks that need a drbdadm command, because DRBD will not make progress on its own. */
  readonly #idle = new Map<string, Idle>();
  /** The disks whose copies are known to have diverged. */
  readonly #split = new Set<string>();

  constructor(node: CopyNode) {
    this.#node = node;
    this.proofs = new CopyProofs(node, this.states);
  }

  /** Drops the state of a removed disk, or a new one of that name would be connected during its setup. */
  forget(name: string): void {
    this.#idle.delete(name);
    this.#split.delete(name);
  }

  /**
   * Answers every request for permission (to promote a copy, for example) that can be decided now.
   * `questions` lists all requests whose processes are still waiting.
   */
  *answerAll(questions: readonly Question[]): CopyDecision<Question> {
    const ids = new Set(questions.map(({ id }) => id));
    this.#answered = new Map([...this.#answered].filter(([id]) => ids.has(id)));
    const now = this.#node.now();
    this.#since = new Map([...ids].map((id) => [id, this.#since.get(id) ?? now]));
    this.#asked = new Set(
      questions.filter(({ event }) => event === "fence-peer").map(({ about }) => about),
    );

    // Without a majority, any other request ends this pass, so those of a sole owner come first.
    const rank = ({ about }: Question) =>
      Number(this.#node.read(about).disk?.sole?.node !== this.#node.self);
    for (const question of questions.toSorted((a, b) => rank(a) - rank(b))) {
      yield* this.#answer(question);
    }
  }

  /**
   * Replies to one request. The reply is resent for as long as the requesting process is alive,
   * because another process may have consumed it: all processes that ask about a disk share its
   * pipe.
   */
  *#answer(question: Question): CopyDecision<Question> {
    const { about, id } = question;
    const minor = /^minor-(\d+)$/.exec(about)?.[1];
    const name = minor === undefined ? about : this.states.named(Number(minor));
    if (name === null) return;
    const status = this.#answered.get(id) ?? (yield* this.#judge(name, question));
    if (status === null) return;
    this.#answered.set(id, status);
    yield { step: "answer", name, question, status };
  }

  /**
   * Decides a request for permission, and returns the exit status for the requesting process. If
   * the decision changes the disk's record of current copies, a majority stores that change first.
   */
  *#judge(name: string, { event, id }: Question): CopyDecision<Question, number | null> {
    const { self } = this.#node;
    const { disk, version } = this.#node.read(name);
    const state = this.states.of(name);
    const isWriter = state?.isPrimary === true;
    const peer = disk?.nodes.find((node) => node !== self) ?? "";
    const target = event === "before-resync-target" ? self : peer;
    const now = this.#node.now();
    // After a boot, a copy waits its turn to be attached, which says nothing about its data.
    const isQueued = !isAttached(state?.own ?? "") && !disk?.faults[self];
    if (event === "before-promotion" && isQueued) this.#since.set(id, now);
    const isOverdue = Math.abs(now - (this.#since.get(id) ?? now)) >= PATIENCE_MS;
    const lacksProof = disk !== null && needsProof(disk, { self, event, isWriter }) &&
      !this.proofs.isProven(name, disk);
    if (lacksProof) return isOverdue && !mustAwaitProof(disk, event) ? ANSWERS.beOld : null;
    const { first, answer } = event === "fence-peer"
      ? judgeAlone(disk, { self, isWriter, isContested: this.#node.isContested?.(name), now })
      : event === "before-promotion"
      ? { first: null, answer: judgePromotion(disk, self, state) }
      : judgeResync(disk, { self, target, now, isOverdue, peer: state?.peer });
    if (answer === null) {
      // A sole owner that has let go of the disk is about to release it. Any other may never do so.
      const isIdle = state?.isReached === true && !state.isPeerPrimary;
      const isFutile = disk !== null && isOwnedByOther(disk, self) && !isIdle;
      return isFutile && isOverdue && !isWriter ? ANSWERS.beOld : null;
    }
    const yes = event === "before-promotion" && isWriter ? ALREADY_WRITER : 0;
    const status = answer === true ? yes : answer;
    if (first !== null) {
      const reason = event === "fence-peer"
        ? `${peer} is not responding`
        : `the copy on ${target} is being overwritten`;
      const isStored = yield { step: "change", name, change: { version, disk: first, reason } };
      return isStored ? status : null;
    }
    // Before refusing a request, have a majority confirm that this node has read the newest record
    // of the disk's current copies.
    yield { step: "barrier", name };
    return this.#node.read(name).version === version ? status : null;
  }

  /**
   * Updates the record of a disk's current copies when DRBD shows that the copies are equal again,
   * or that one is old.
   */
  *record(name: string): CopyDecision<Question> {
    const state = this.states.of(name);
    const { disk, version } = this.#node.read(name);
    const { self } = this.#node;
    if (state === null || disk === null || disk.rejected.includes(self)) return;
    yield* this.#mend(name, { state, disk });
    yield* this.#report(name, { state, disk });
    if (isOwnedByOther(disk, self)) return;
    // Until both nodes have reported their devices, it is unknown whether anything must be copied.
    const isEmpty = (isBlank(state) && !Object.values(disk.devices).some(isToBeMade)) ||
      isBlankAlone(state, disk, self);
    if (isEmpty && disk.isNew && disk.current.join() === self && isSizeSettled(disk)) {
      // Without the peer, only the record tells a new copy from one that is half synchronized.
      if (!state.isReached) yield { step: "barrier", name };
      if (this.#node.read(name).version === version) yield { step: "first-sync", name };
      return;
    }
    if (needsForce(disk, self, state)) {
      yield { step: "barrier", name };
      if (this.#node.read(name).version === version) yield { step: "use-old", name };
      return;
    }
    const now = this.#node.now();
    const seen = copiesSeen(disk, self, state, now) ?? copiesCompared(disk, state, now);
    // A new disk becomes usable, and stops counting as new, once this node's copy is complete.
    const isNew = disk.isNew && state.own !== "UpToDate";
    if (seen === null && isNew === disk.isNew) return;
    // DRBD's events can lag behind: they may still show a connection just after this node was
    // allowed to continue alone. So query DRBD again before marking another copy as current.
    const gains = seen?.current.some((node) => !disk.current.includes(node)) === true;
    if (gains && state.own === "UpToDate" && !this.proofs.isProven(name, disk)) return;
    if (gains && !(yield { step: "confirm", name })) return;
    const reason = isNew === disk.isNew ? "as reported by DRBD" : "the first copy is complete";
    const next = { ...(seen ?? disk), isNew };
    yield { step: "change", name, change: { version, disk: next, reason } };
  }

  /**
   * Retries what DRBD does not retry on its own: a connection that it has abandoned, and a request
   * whose process has died. Without a reply, the writer would stay blocked until its peer is back.
   *
   * If a writer is blocked and its copy is no longer recorded as current, its peer has replaced it.
   * DRBD reconnects the two only once the blocked writer has released the disk, which it cannot do
   * while a program is using the device.
   */
  *#mend(
    name: string,
    { state: { isFrozen, isStandAlone, isSplit }, disk }: Shown,
  ): CopyDecision<Question> {
    const { self } = this.#node;
    const isReplaced = isFrozen && disk.current.length > 0 && !disk.current.includes(self);
    const isForgotten = isFrozen && !this.#asked.has(name);
    // If the copies have diverged, only the node with the current copy listens for a connection, so
    // that the two reconnect as soon as the old copy is replaced. A running `drbdadm adjust` connects
    // the copy itself, and fails if another command has done so first.
    const mayConnect = (!isSplit || disk.current.join() === self) &&
      this.#node.isAdjusting?.(name) !== true;
    const isIdle = isStandAlone ? mayConnect && (!isFrozen || isForgotten) : isForgotten;
    if (!isIdle && !isReplaced) return void this.#idle.delete(name);
    const now = this.#node.now();
    const { since, commands } = this.#idle.get(name) ?? { since: now, commands: 0 };
    // Use the absolute difference, because the clock may have been set back.
    const isDue = Math.abs(now - since) >= PATIENCE_MS;
    this.#idle.set(name, isDue ? { since: now, commands: commands + 1 } : { since, commands });
    if (!isDue) return;
    if (isReplaced) {
      yield { step: "command", name, verb: "secondary" };
      if (isStandAlone && !isSplit) yield { step: "command", name, verb: "connect" };
      if (commands !== 1) return;
      const text = `writes on ${self} are blocked because ${disk.current.join()} has continued ` +
        `without it; restart ${self}, or stop whatever is using the disk there`;
      return void (yield { step: "report", name, code: "storage.writer-replaced", text });
    }
    yield { step: "command", name, verb: isStandAlone ? "connect" : "disconnect" };
  }

  /**
   * Reports once that the copies are diverging, which happens only if an administrator overrides
   * pentad.
   */
  *#report(name: string, { state, disk }: Shown): CopyDecision<Question> {
    const { self } = this.#node;
    const why = isOverruled(disk, self, state)
      ? `${self} is writing to an old copy because an administrator has overridden pentad`
      : state.isSplit
      ? "each copy has writes that the other one lacks, so they stay disconnected"
      : null;
    if (why === null) return void this.#split.delete(name);
    if (this.#split.has(name)) return;
    this.#split.add(name);
    yield { step: "report", name, code: "storage.copies-split", text: why };
  }
}

/** A disk's state according to DRBD, and the cluster's record of its copies. */
interface Shown {
  readonly state: DrbdState;
  readonly disk: ReplicatedDisk;
}

/**
 * True if the answer to a request could rest on the data of this node's copy. A writer's copy has
 * been attached ever since its promotion, and a target that gives way to a current copy loses nothing.
 */
function needsProof(
  { current }: ReplicatedDisk,
  { self, event, isWriter }: {
    readonly self: string;
    readonly event: CopyEvent;
    readonly isWriter: boolean;
  },
): boolean {
  if (event === "fence-peer" && isWriter) return false;
  if (event === "before-resync-target") return current.join() === self;
  return current.includes(self) || (current.length === 0 && event === "before-resync-source");
}

/**
 * True if a refusal would do lasting harm to a copy that may yet be proven, as when a host that has
 * just booted is slow to attach it. After `fence-peer`, DRBD would mark the copy as old. After a
 * promotion, the manager would give this node up, which helps only if the other copy can be used.
 */
function mustAwaitProof({ current }: ReplicatedDisk, event: CopyEvent): boolean {
  return event === "fence-peer" || (event === "before-promotion" && current.length === 1);
}

/**
 * True if an administrator has chosen to use this node's old copy, but DRBD still marks that copy
 * as outdated, so it must be promoted by force. This is safe, because pentad does not use the
 * rejected copy again until it has been overwritten.
 */
function needsForce(
  { current, rejected }: ReplicatedDisk,
  self: string,
  { own, isReached, isPrimary }: DrbdState,
): boolean {
  return rejected.length > 0 && current.join() === self && own === "Outdated" && !isReached &&
    !isPrimary;
}

/** True if both nodes are connected, and neither has a complete copy: the disk is new. */
function isBlank({ isReached, own, peer }: DrbdState): boolean {
  return isReached && own === "Inconsistent" && peer === "Inconsistent";
}

/**
 * True if this node's copy is new and recorded, and the other node has yet to get a device for its own.
 * A volume that is protected in place never waits for that node, because its service is paused.
 */
function isBlankAlone(
  { isReached, own }: DrbdState,
  { relocating, devices, inPlace }: ReplicatedDisk,
  self: string,
): boolean {
  return !isReached && own === "Inconsistent" &&
    (inPlace !== undefined || relocating.some((node) => node !== self)) &&
    !isToBeMade(devices[self] ?? "");
}

/** True once a new disk can no longer be rejected for having backing devices of different sizes. */
function isSizeSettled(disk: ReplicatedDisk): boolean {
  if (disk.size !== null) return true;
  return disk.nodes.every((node) => disk.offered[node] !== undefined) &&
    unequalDevices(disk) === null;
}

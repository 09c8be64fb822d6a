/**
 * Applies the rules of `judge.ts` on one node: decides which record of a disk's copies is stored, and
 * what DRBD is told only after that. Pure: each decision pauses where it needs the host or a majority,
 * and continues with the result.
 *
 * @module
 */
import {
  type PROMOTION,
  type ReplicatedDisk,
  unequalDevices,
} from "../../base/cluster/replicated_disk.ts";
import { type DrbdState, DrbdStates } from "./drbd_states.ts";
import { copiesSeen, isOverruled, judgeAlone, judgePromotion, judgeResync } from "./judge.ts";

/** How long DRBD is left alone before pentad repeats a connection or a question, or ends a writer. */
const PATIENCE_MS = 10_000;

/** What is asked before it happens: the first three by DRBD, the last one by pentad. */
export type CopyEvent =
  | "fence-peer"
  | "before-resync-source"
  | "before-resync-target"
  | typeof PROMOTION;

/** A question of a process that waits for the answer. */
export interface CopyQuestion {
  readonly event: CopyEvent;
  /** Differs between any two questions. */
  readonly id: string;
  /** The disk in the words of who asks: its name, or `minor-N`. */
  readonly about: string;
}

/** A disk as this node knows it, and the version of its file; 0 if there is none. */
export interface KnownDisk {
  readonly disk: ReplicatedDisk | null;
  readonly version: number;
}

/** What the decisions read of their node. */
export interface CopyNode {
  /** The name of the node. */
  readonly self: string;
  read(name: string): KnownDisk;
  /** Milliseconds since 1970. */
  now(): number;
}

/** A change of a disk's file, made only if the file still has this version. */
export interface DiskChange {
  readonly version: number;
  readonly disk: ReplicatedDisk;
  readonly reason: string;
}

/**
 * What a decision waits for:
 *
 * - `change`: continues with whether a majority has stored it.
 * - `barrier`: continues once this node knows everything that was committed before; ends if no
 *   majority confirms that.
 * - `confirm`: continues with whether DRBD, asked now, says that the peer has every write.
 * - `answer`, `first-sync`, `use-old`, `command`, `report`: continues once the process has its answer,
 *   DRBD its command, or the log its line.
 */
export type CopyStep<Question extends CopyQuestion> =
  | { readonly step: "change"; readonly name: string; readonly change: DiskChange }
  | { readonly step: "barrier" }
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

/** A command of drbdadm(8). */
export type DrbdVerb = "connect" | "disconnect" | "secondary";

/** A decision under way. */
export type CopyDecision<Question extends CopyQuestion, Result = void> = Generator<
  CopyStep<Question>,
  Result,
  boolean
>;

/** Since when a disk needs a command, or when it had the last one, and how many it had. */
interface Idle {
  readonly since: number;
  readonly commands: number;
}

export class CopyDecisions<Question extends CopyQuestion> {
  readonly #node: CopyNode;
  /** What DRBD on this host says. */
  readonly states = new DrbdStates();
  /** The answers to the questions of processes that still wait, by the question's id. */
  #answered = new Map<string, number>();
  /** When each question of a process that still waits was first seen, by the question's id. */
  #since = new Map<string, number>();
  /** The disks about which a writer's question waits. */
  #asked: ReadonlySet<string> = new Set();
  /** The disks that need a command, because DRBD does nothing more by itself. */
  readonly #idle = new Map<string, Idle>();
  /** The disks whose copies are known to have gone apart. */
  readonly #split = new Set<string>();

  constructor(node: CopyNode) {
    this.#node = node;
  }

  /** Answers all questions that can be answered now; `questions` are those of all living processes. */
  *answerAll(questions: readonly Question[]): CopyDecision<Question> {
    const ids = new Set(questions.map(({ id }) => id));
    this.#answered = new Map([...this.#answered].filter(([id]) => ids.has(id)));
    const now = this.#node.now();
    this.#since = new Map([...ids].map((id) => [id, this.#since.get(id) ?? now]));
    this.#asked = new Set(
      questions.filter(({ event }) => event === "fence-peer").map(({ about }) => about),
    );
    for (const question of questions) yield* this.#answer(question);
  }

  /**
   * An answer is repeated as long as the process lives, because another one may have read it: all
   * processes that ask about a disk share its pipe.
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

  /** Returns the exit status that answers a question, once a majority has stored what it rests on. */
  *#judge(name: string, { event, id }: Question): CopyDecision<Question, number | null> {
    const { self } = this.#node;
    const { disk, version } = this.#node.read(name);
    const state = this.states.of(name);
    const isWriter = state?.isPrimary === true;
    const peer = disk?.nodes.find((node) => node !== self) ?? "";
    const target = event === "before-resync-target" ? self : peer;
    const now = this.#node.now();
    const isOverdue = Math.abs(now - (this.#since.get(id) ?? now)) >= PATIENCE_MS;
    const { first, answer } = event === "fence-peer"
      ? judgeAlone(disk, { self, isWriter, now })
      : event === "before-promotion"
      ? { first: null, answer: judgePromotion(disk, self, state) }
      : judgeResync(disk, { self, target, now, isOverdue });
    if (answer === null) return null;
    const status = answer === true ? 0 : answer;
    if (first !== null) {
      const reason = event === "fence-peer"
        ? `${peer} does not answer`
        : `${target} is overwritten`;
      const isStored = yield { step: "change", name, change: { version, disk: first, reason } };
      return isStored ? status : null;
    }
    // A refusal must rest on the newest record, which a majority confirms.
    yield { step: "barrier" };
    return this.#node.read(name).version === version ? status : null;
  }

  /** Records what DRBD shows: that the copies are equal again, or that one is old. */
  *record(name: string): CopyDecision<Question> {
    const state = this.states.of(name);
    const { disk, version } = this.#node.read(name);
    const { self } = this.#node;
    if (state === null || disk === null || disk.rejected.includes(self)) return;
    yield* this.#mend(name, { state, disk });
    yield* this.#report(name, { state, disk });
    if (isBlank(state) && disk.isNew && disk.current.join() === self && isSizeSettled(disk)) {
      yield { step: "first-sync", name };
      return;
    }
    if (needsForce(disk, self, state)) {
      yield { step: "barrier" };
      if (this.#node.read(name).version === version) yield { step: "use-old", name };
      return;
    }
    const seen = copiesSeen(disk, self, state, this.#node.now());
    // The disk can be used as soon as one copy is complete.
    const isNew = disk.isNew && state.own !== "UpToDate";
    if (seen === null && isNew === disk.isNew) return;
    // DRBD's events may come later than its question. They then still show a connection, although this
    // node has just been allowed to go on alone.
    const gains = seen?.current.some((node) => !disk.current.includes(node)) === true;
    if (gains && !(yield { step: "confirm", name })) return;
    const reason = isNew === disk.isNew ? "as DRBD shows" : "the first copy is complete";
    const next = { ...(seen ?? disk), isNew };
    yield { step: "change", name, change: { version, disk: next, reason } };
  }

  /**
   * Repeats what DRBD does not repeat by itself: a connection that it has given up, and a question whose
   * process has died. Without an answer, the writer would stand still until its peer is back.
   *
   * A frozen writer that the record no longer names was replaced by the other one. DRBD connects the two
   * only once this one has given the disk back, which it cannot while a program uses the device.
   */
  *#mend(
    name: string,
    { state: { isFrozen, isStandAlone, isSplit }, disk }: Shown,
  ): CopyDecision<Question> {
    const { self } = this.#node;
    const isReplaced = isFrozen && !disk.current.includes(self);
    const isForgotten = isFrozen && !this.#asked.has(name);
    // Copies that have gone apart meet again once the old one is replaced, if this one waits for it.
    const mayConnect = !isSplit || disk.current.join() === self;
    const isIdle = isStandAlone ? mayConnect && (!isFrozen || isForgotten) : isForgotten;
    if (!isIdle && !isReplaced) return void this.#idle.delete(name);
    const now = this.#node.now();
    const { since, commands } = this.#idle.get(name) ?? { since: now, commands: 0 };
    // The clock may have been set back.
    const isDue = Math.abs(now - since) >= PATIENCE_MS;
    this.#idle.set(name, isDue ? { since: now, commands: commands + 1 } : { since, commands });
    if (!isDue) return;
    if (isReplaced) {
      yield { step: "command", name, verb: "secondary" };
      if (isStandAlone && !isSplit) yield { step: "command", name, verb: "connect" };
      if (commands !== 1) return;
      const text = `writes on ${self} stand still, because ${disk.current.join()} has gone on ` +
        `without it; start ${self} again, or end what uses the disk there`;
      return void (yield { step: "report", name, code: "storage.writer-replaced", text });
    }
    yield { step: "command", name, verb: isStandAlone ? "connect" : "disconnect" };
  }

  /** Says once that the copies go apart: only somebody who overrules pentad can do that. */
  *#report(name: string, { state, disk }: Shown): CopyDecision<Question> {
    const { self } = this.#node;
    const why = isOverruled(disk, self, state)
      ? `${self} writes to an old copy, because somebody has overruled pentad`
      : state.isSplit
      ? "each copy has writes that the other one lacks, so they stay apart"
      : null;
    if (why === null) return void this.#split.delete(name);
    if (this.#split.has(name)) return;
    this.#split.add(name);
    yield { step: "report", name, code: "storage.copies-split", text: why };
  }
}

/** What DRBD shows of a disk, and the record. */
interface Shown {
  readonly state: DrbdState;
  readonly disk: ReplicatedDisk;
}

/**
 * True if a person has put the old copy of this node to use, and DRBD still refuses it. The newer copy
 * is kept from use until it has been overwritten, so the two cannot both be written to.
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

/** False while a new disk could still be refused because of the sizes of its devices. */
function isSizeSettled(disk: ReplicatedDisk): boolean {
  if (disk.size !== null) return true;
  return disk.nodes.every((node) => disk.offered[node] !== undefined) &&
    unequalDevices(disk) === null;
}

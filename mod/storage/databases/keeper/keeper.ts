/**
 * Keeps this host's instance of one database in its role: either the writer, which waits for its
 * followers to receive each transaction, or a follower, which replicates from the writer. The
 * decisions are made in the directory above. Pure: the daemon and the simulator both run it.
 *
 * @module
 */
import { notesOf, withNotes } from "../../../base/cluster/database_lineage.ts";
import type { ReplicatedDatabase } from "../../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Millis } from "../../../base/time.ts";
import { DATABASE_ANSWERS, type DatabaseEvent } from "../../../base/databases/database_events.ts";
import { awaitsRelease, refusalByRecord } from "../claim.ts";
import { isAwaitedByWriter } from "../follower.ts";
import { FollowerProgress, STALL_MS } from "../progress.ts";
import {
  expectsFollower,
  FOLLOWER_RETURN_MS,
  nextOfWriter,
  withSent,
  type WriterStep,
} from "../writer.ts";
import { claimWriter } from "./claim.ts";
import { FollowerWork } from "./follower.ts";
import {
  type Instance,
  type KeptInstance,
  type KeptServer,
  type Moment,
  UNMARKED,
} from "./instance.ts";
import { type DatabaseQuestion, type KeeperParts, reasonOf, updateRecord } from "./parts.ts";
import { attempt, wait, type Work } from "./work.ts";

/** How often to check a database instance when nothing changes in the cluster. */
const LOOK_MS: Millis = 1000;
/** On a host so busy that a check is slow, the next one waits twice as long as it took, up to this. */
const REST_MS_MAX: Millis = 5000;
/** Minimum and maximum delay before a failed step is retried. */
const PAUSE_MS = { min: 500, max: 10_000 } as const;
/**
 * Number of consecutive failures before an error is reported. A single failure is not worth
 * reporting, because the database server may just be exiting.
 */
const FAILURES_TOLD = 3;
/**
 * How often a writer records a new position, at most. Each time is a change of the configuration,
 * and takes a place in its history.
 */
const POSITION_MS: Millis = 300_000;

export class InstanceKeeper {
  readonly #parts: KeeperParts;
  readonly #progress = new FollowerProgress();
  /** The server that was last worked on, which may hold connections. */
  #server: KeptServer | null = null;
  readonly #follower: FollowerWork;
  #isBusy = false;
  /** Set if {@link work} was called during the work in progress, which may have missed the cause. */
  #again: KeptInstance | null = null;
  #lookAt = -Infinity;
  #pausedAt = -Infinity;
  #seen = 0;
  /**
   * True if an update of the database's record that this node proposed got no reply, and may still
   * be committed. Initially true, because an earlier daemon may have left such an update behind.
   */
  #isUncertain = true;
  /** The number of consecutive failed steps. */
  #failures = 0;
  #againAt = -Infinity;
  /** The parts of the record that make a retry worthwhile as soon as they change. */
  #situation = "";
  /** True while this node runs the database's resource. */
  #isInCharge = false;
  /** True if the server has just been demoted, which may have stopped it. */
  #isDemoted = false;
  /** The runs of the followers that the server was last told to wait for. */
  #runs = "";
  /** The followers that the writer's server was last seen to wait for. */
  #waitsFor: readonly string[] = [];
  #storedAt: Millis;
  #isClosed = false;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
    this.#storedAt = parts.monotonicNow();
    this.#follower = new FollowerWork(parts);
  }

  /** Does all the work that is possible now. Must be called frequently, and after each event. */
  *work(local: KeptInstance | null): Work {
    this.#refuseOld();
    this.#again = local;
    while (this.#again !== null && !this.#isBusy && !this.#isClosed) {
      const next = this.#again;
      this.#again = null;
      if (next.server !== this.#server) this.#server?.close?.();
      this.#server = next.server;
      this.#isBusy = true;
      try {
        yield* this.#goOn(next);
      } finally {
        this.#isBusy = false;
        if (this.#isClosed) this.#server.close?.();
      }
    }
  }

  /** True while a call of {@link work} is in progress. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Called instead of {@link work} while the server is frozen, so that no delay outlasts the pause. */
  onPaused(): void {
    this.#pausedAt = this.#parts.monotonicNow();
    this.#progress.onPaused(this.#pausedAt);
    this.#server?.onPaused?.();
    this.#failures = 0;
    this.#againAt = this.#lookAt = -Infinity;
  }

  /** From now on, asks the writer to go on without this instance. */
  leave(): void {
    this.#follower.isLeaving = true;
    this.#seen = 0;
    this.#againAt = -Infinity;
  }

  /** True if commits on another node may wait when this instance stops. */
  get isAwaited(): boolean {
    const { database } = this.#parts.read();
    if (database === null || database.writer === this.#parts.self) return false;
    // The work in progress may be announcing the instance.
    return this.#isBusy || isAwaitedByWriter(database, this.#parts);
  }

  /** Takes no further step, and closes the connections once the work in progress has ended. */
  close(): void {
    this.#isClosed = true;
    if (!this.#isBusy) this.#server?.close?.();
  }

  /**
   * Refuses promotion requests right away if this instance's data is old, without waiting for the
   * work in progress. Catching up may take a long time, and no other node can take over until the
   * request is answered.
   */
  #refuseOld(): void {
    const { self, read, questions, answer } = this.#parts;
    const { database } = read();
    if (!this.#isBusy || database === null) return;
    if (refusalByRecord(database, self) === null) return;
    for (const question of questions()) {
      if (question.event === "claim") answer(question, DATABASE_ANSWERS.no);
    }
  }

  *#goOn(local: KeptInstance): Work {
    try {
      for (const question of this.#parts.questions()) yield* this.#reply(question, local);
      yield* wait(local.tendRestarts?.());
      const now = this.#parts.monotonicNow();
      const { database, version } = this.#parts.read();
      if (now < this.#lookAt && version === this.#seen && !this.#isBlocked) return;
      const situation = this.#situationOf(database);
      if (now < this.#againAt && situation === this.#situation) return;
      [this.#lookAt, this.#seen, this.#situation] = [now + LOOK_MS, version, situation];
      local.agent.trimLog?.();
      let steps = 0;
      while (!this.#isClosed && (yield* this.#doNext(local))) steps++;
      const end = this.#parts.monotonicNow();
      const rest = steps > 0 || this.#hasJustResumed ? 0 : Math.min(2 * (end - now), REST_MS_MAX);
      this.#lookAt = Math.max(this.#lookAt, end + rest);
    } catch (error) {
      // A ProblemError means that the cluster has no majority. Ignore it: the work is retried until
      // a majority is restored.
      if (!(error instanceof ProblemError)) throw error;
    }
  }

  /** True if commits may wait for a node that is silent. Releasing them comes before all other work. */
  get #isBlocked(): boolean {
    const { isAlive, isSuspected } = this.#parts;
    return this.#waitsFor.some((node) => !isAlive(node) || isSuspected?.(node));
  }

  /** True while commits may wait for a connection that has stood still since a pause. */
  get #hasJustResumed(): boolean {
    return this.#parts.monotonicNow() - this.#pausedAt < STALL_MS;
  }

  #situationOf(database: ReplicatedDatabase | null): string {
    if (database === null) return "";
    const { generation, survey, claim, rejected } = database;
    const { isDiscarded } = notesOf(database, this.#parts.self);
    const isLeftAlone = this.#parts.isLeftAlone();
    return [generation, survey, claim === undefined, rejected, isDiscarded, isLeftAlone].join();
  }

  *#reply(question: DatabaseQuestion, local: KeptInstance): Work {
    const { answer, say, read } = this.#parts;
    if (question.event === "claim" && awaitsRelease(read().database, this.#parts)) return;
    try {
      answer(question, DATABASE_ANSWERS[yield* this.#judge(question.event, local)]);
    } catch (error) {
      if (error instanceof ProblemError) throw error;
      say(reasonOf(error, local), "storage.database-fault");
      answer(question, DATABASE_ANSWERS.failed);
    }
  }

  *#judge(event: DatabaseEvent, local: KeptInstance): Work<"yes" | "no"> {
    switch (event) {
      case "claim":
        return (yield* this.#claim(local)) ? "yes" : "no";
      case "begin":
        return (yield* this.#begin(local)) ? "yes" : "no";
      case "flush":
        yield* this.#flush(local);
        return "yes";
      case "configure": {
        const { database } = this.#parts.read();
        if (database !== null) yield* this.#configure(database, local, "request");
        return "yes";
      }
      case "hand-over":
        if (this.#follower.isLeaving) yield* this.#awaitFollower(local);
        yield* this.#handOver(local);
        yield* wait(local.onDemoted?.());
        return "yes";
      case "find":
        this.#isInCharge = yield* this.#findWriter(local);
        return this.#isInCharge ? "yes" : "no";
    }
  }

  /** A server that refuses pentad's login is the writer if the record names this very process. */
  *#findWriter(local: KeptInstance): Work<boolean> {
    try {
      return (yield* wait(local.observe())).role === "writer";
    } catch (error) {
      const { self, read } = this.#parts;
      const found = (yield* wait(local.findProcess?.())) ?? null;
      const { database } = read();
      const isRecorded = database?.writer === self && found !== null &&
        notesOf(database, self).proven === found.run;
      if (isRecorded && (yield* wait(local.server.answers?.()))) return true;
      throw error;
    }
  }

  *#claim(local: KeptInstance): Work<boolean> {
    const { database } = this.#parts.read();
    if (database !== null) yield* this.#configure(database, local, "claim");
    this.#isInCharge = yield* claimWriter(this.#parts, local);
    // A granted claim has raised the record's version, which cancels every change in flight.
    if (this.#isInCharge) this.#isUncertain = false;
    return this.#isInCharge;
  }

  /** Records the promotion, and returns once the writer no longer waits for absent followers. */
  *#begin(local: KeptInstance): Work<boolean> {
    for (;;) {
      const instance = yield* wait(local.observe());
      const { database, version } = this.#parts.read();
      if (instance.role !== "writer") throw new Error("The server has stopped");
      if (database === null || this.#isClosed) return false;
      const step = this.#nextOfWriter(database, instance);
      const isRecorded = database.claim === undefined;
      if (step === null || (isRecorded && step.step === "mark")) return true;
      yield* this.#carryOut(step, { database, version }, local);
      if (step.step === "end") return false;
      if (step.step === "wait-for") return true;
    }
  }

  /** Prepares for a hand-over. If that fails, the hand-over merely takes longer. */
  *#flush({ server }: KeptInstance): Work {
    const isPatient = () => this.#parts.questions().map(({ event }) => event).join() === "flush";
    yield* attempt(server.flush?.(isPatient));
  }

  /**
   * Goes on as the writer while its follower restarts, as after an edit of the configuration. Once
   * this host is off, that follower can neither catch up nor take over.
   */
  *#awaitFollower(local: KeptInstance): Work {
    const { self, read, isAlive } = this.#parts;
    const end = this.#parts.monotonicNow() + FOLLOWER_RETURN_MS;
    while (this.#parts.monotonicNow() < end && !this.#isClosed) {
      const instance = yield* wait(local.observe());
      const { database, version } = read();
      if (instance.role !== "writer" || database?.writer !== self) return;
      const connected = [...instance.followers.keys()];
      if (!expectsFollower(database, { connected, isAlive, now: this.#parts.wallNow() })) return;

      if (!(yield* this.#write({ database, version }, instance, local))) {
        yield* wait(this.#parts.pause(PAUSE_MS.min));
      }
    }
  }

  /**
   * Makes this node's instance a follower so that another instance can take over without data loss.
   */
  *#handOver({ server, config }: KeptInstance): Work {
    const { self } = this.#parts;
    this.#isInCharge = false;
    const { role, position, isMarkDue } = yield* wait(server.look());
    if (role !== "writer") return;
    // The next writer learns from the marker what is not replicated otherwise.
    if (isMarkDue && position?.id) yield* attempt(server.mark(position));
    const sent = yield* wait(server.settle());
    yield* updateRecord(
      this.#parts,
      `${self} hands over`,
      (database) => withSent(database, { self, sent, now: this.#parts.wallNow() }),
    );
    yield* wait(server.demote());
    if ((yield* wait(server.look())).role === "writer") {
      throw new Error("The server still accepts writes");
    }
    this.#isDemoted = true;
    const { database } = this.#parts.read();
    // The move may be meant to put an edit into effect.
    if (database !== null) yield* wait(config?.keep(database, "hand-over"));
  }

  /** Returns false while a new instance has to wait for the writer's configuration. */
  *#configure(
    database: ReplicatedDatabase,
    { server, config }: KeptInstance,
    moment: Moment,
  ): Work<boolean> {
    if (config === undefined) return true;
    const { self, isLeftAlone } = this.#parts;
    const { isNew = false } = notesOf(database, self);
    // A new host may have a server of its own, whose configuration must stay.
    if (isNew && !(yield* wait(server.isEmpty?.()))) {
      yield* wait(config.keep(database, "admission"));
      return true;
    }
    const isFirst = isNew || database.generation === 0;
    if (isFirst || database.writer === self || !isLeftAlone()) {
      yield* wait(config.keep(database, moment));
    }
    return !isFirst || config.hasArrived;
  }

  /** Runs the next step; returns false if there is nothing more to do now. */
  *#doNext(local: KeptInstance): Work<boolean> {
    const { self, read } = this.#parts;
    const { database, version } = read();
    const check = database?.checks[self];
    if (database === null || check === undefined) return false;
    const isUrgent = this.#isBlocked || this.#hasJustResumed;
    this.#waitsFor = [];
    try {
      if (!isUrgent && !(yield* this.#configure(database, local, "rest"))) {
        if (local.config?.warning) yield* this.#check(local.config.warning);
        return false;
      }
      if (notesOf(database, self).isNew) return yield* this.#admit({ database, version }, local);
      // Check the instance's initial setup once. Repeat a failed check only until the database has
      // its first writer: from then on the instances can swap roles, so the check no longer
      // applies.
      if (check === null || (check !== "" && database.generation === 0)) {
        const hasData = self in database.current || database.basis === "restored";
        const why = (yield* wait(local.server.fault(hasData))) ?? "";
        if (why !== "") this.#againAt = this.#parts.monotonicNow() + PAUSE_MS.max;
        yield* this.#check(local.agent.masked(why));
        return false;
      }
      if (this.#isDemoted) {
        this.#isDemoted = false;
        if (!this.#follower.isLeaving) yield* wait(local.server.prepare(false));
      }
      const instance = yield* wait(local.observe());
      const isWriter = instance.role === "writer";
      if (isWriter) this.#waitsFor = instance.waitsFor ?? [];
      // The server was already running when its resource was added, or the record was replaced.
      if (isWriter && database.writer === null && this.#isInCharge) {
        return yield* this.#claim(local);
      }
      const goesOn = isWriter && database.writer === self
        ? yield* this.#write({ database, version }, instance, local)
        : yield* this.#follower.next({ database, version }, instance, local);
      this.#failures = 0;
      if (!goesOn && isWriter) yield* this.#confirmLineage();
      const warning = instance.warning ?? local.config?.warning;
      if (!goesOn) {
        yield* this.#check(warning ?? (yield* wait(local.lackOfRoom?.(instance.folder))) ?? "");
      }
      return goesOn;
    } catch (error) {
      if (error instanceof ProblemError) throw error;
      const pause = Math.min(PAUSE_MS.max, PAUSE_MS.min * 2 ** this.#failures++);
      this.#againAt = this.#parts.monotonicNow() + pause;
      const why = reasonOf(error, local);
      if (this.#failures >= FAILURES_TOLD || check === null) yield* this.#check(why);
      return false;
    }
  }

  /**
   * Answers a follower that awaits the lineage. A sole owner cannot remove that note alone, so the
   * change commits all its epochs. It comes last, because no other step may wait for a majority.
   */
  *#confirmLineage(): Work {
    const { self, isAlive } = this.#parts;
    yield* updateRecord(this.#parts, `${self} confirms its lineage`, (database) => {
      const asking = Object.keys(database.checks)
        .find((node) => notesOf(database, node).awaitsLineage && isAlive(node));
      if (asking === undefined || database.writer !== self) return null;
      return withNotes(database, asking, { awaitsLineage: undefined });
    });
  }

  /**
   * Lets the instance on a host that has replaced this node take part. An empty one gets a new copy.
   * Any other is left alone until it passes the check of a follower, and is then judged like one.
   */
  *#admit(
    { database, version }: { readonly database: ReplicatedDatabase; readonly version: number },
    { server, agent }: KeptInstance,
  ): Work<boolean> {
    const { self, change, barrier } = this.#parts;
    const isEmpty = (yield* wait(server.isEmpty?.())) ?? false;
    const why = isEmpty ? null : yield* wait(server.fault(false));
    if (why !== null) {
      this.#againAt = this.#parts.monotonicNow() + PAUSE_MS.max;
      yield* this.#check(agent.masked(why));
      return false;
    }
    const next = {
      ...withNotes(database, self, { isNew: undefined, isDiscarded: isEmpty || undefined }),
      checks: { ...database.checks, [self]: "" },
    };
    if (!(yield* wait(change(next, version, `the new host ${self} can run its instance`)))) {
      yield* wait(barrier());
    }
    return true;
  }

  *#write(
    known: { readonly database: ReplicatedDatabase; readonly version: number },
    instance: Instance,
    local: KeptInstance,
  ): Work<boolean> {
    const partial = Object.keys(known.database.checks)
      .filter((node) => notesOf(known.database, node).isPartial && this.#parts.isAlive(node));
    if (instance.position !== null) local.server.offerCopies?.(partial, instance.position.epoch);
    const step = this.#nextOfWriter(known.database, instance);
    if (step === null) return false;
    if (step.step === "mark" && known.database.claim === undefined) {
      // A marker that is late only makes a restore harder to notice. It must not cause a pause, in
      // which the writer would keep waiting for a follower that has gone.
      yield* attempt(local.server.mark(step.marker));
      return false;
    }
    yield* this.#carryOut(step, known, local);
    return step.step !== "end";
  }

  #nextOfWriter(database: ReplicatedDatabase, instance: Instance): WriterStep | null {
    const { self, isAlive } = this.#parts;
    const { epoch, index } = instance.position ?? UNMARKED;
    const followers = this.#progress.selectResponsive(
      { at: this.#parts.monotonicNow(), epoch, index, followers: instance.followers },
      Object.keys(database.current),
      this.#parts.isSuspected,
    );
    return nextOfWriter(database, {
      ...instance,
      self,
      now: this.#parts.wallNow(),
      saved: { ...instance.position ?? UNMARKED, index: instance.savedIndex },
      isPositionDue: this.#parts.monotonicNow() - this.#storedAt >= POSITION_MS,
      isUncertain: this.#isUncertain,
      runs: this.#runs,
      followers: new Map([...followers].filter(([node]) => isAlive(node))),
    });
  }

  *#carryOut(
    step: WriterStep,
    { database, version }: { readonly database: ReplicatedDatabase; readonly version: number },
    { server, agent }: KeptInstance,
  ): Work {
    const { change, barrier, say } = this.#parts;
    switch (step.step) {
      case "renew":
        if (!(yield* wait(change(database, version, "cancel any pending changes")))) {
          yield* wait(barrier());
        }
        this.#isUncertain = false;
        return;
      case "store": {
        this.#isUncertain = true;
        const isStored = yield* wait(change(step.next, version, step.why));
        this.#isUncertain = false;
        if (!isStored) return yield* wait(barrier());
        this.#storedAt = this.#parts.monotonicNow();
        if (step.next.current === database.current) return;
        const names = Object.keys(step.next.current).toSorted().join(" and ");
        return say(`${step.why}; current: ${names}`, "storage.database-current");
      }
      case "wait-for":
        yield* wait(server.waitFor(step.nodes));
        this.#runs = step.runs;
        return;
      case "mark":
        return yield* wait(server.mark(step.marker));
      case "end":
        say(step.why, "storage.database-refused");
        return yield* wait(agent.kill());
    }
  }

  /**
   * Records why this instance cannot fulfil its role as writer or follower; an empty `why` means
   * that it can.
   */
  *#check(why: string): Work {
    const { self, read, change, say } = this.#parts;
    const { database, version } = read();
    if (database === null) return;
    const known = database.checks[self] ?? null;
    // The record cuts long texts.
    const isKnown = known !== null && (known === "" ? why === "" : why.startsWith(known));
    if (isKnown && Object.hasOwn(database.instances ?? {}, self)) return;
    if (why !== "") say(`${self} cannot run its instance: ${why}`, "storage.database-fault");
    // Having notes tells the other nodes that this one answers surveys.
    const next = { ...withNotes(database, self, {}), checks: { ...database.checks, [self]: why } };
    yield* wait(change(next, version, why || `${self} can run its instance`));
  }
}

/**
 * Keeps this host's instance of one database in its role: either the writer, which waits for its
 * followers to receive each transaction, or a follower, which replicates from the writer. The
 * decisions are made in `mod/storage/databases/`.
 *
 * @module
 */
import { notesOf, withNotes } from "../../base/cluster/database_lineage.ts";
import type { ReplicatedDatabase } from "../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Millis } from "../../base/time.ts";
import { DATABASE_ANSWERS, type DatabaseEvent } from "../../ha/mod.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import {
  awaitsRelease,
  expectsFollower,
  FOLLOWER_RETURN_MS,
  FollowerProgress,
  isAwaitedByWriter,
  nextOfWriter,
  refusalByRecord,
  withSent,
  type WriterStep,
} from "../../storage/mod.ts";
import { serverProcess, ServerRestarts } from "../control/server_restarts.ts";
import { claimWriter } from "./claim.ts";
import { FollowerWork } from "./follower.ts";
import { ServerMonitor } from "./monitor.ts";
import {
  type DatabaseParts,
  type DatabaseQuestion,
  type LocalDatabase,
  type Moment,
  reasonOf,
  updateRecord,
} from "./parts.ts";
import { type Instance, lackOfRoom, UNMARKED } from "./server.ts";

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

export class DatabaseKeeper {
  readonly restarts = new ServerRestarts();
  readonly monitor = new ServerMonitor();
  readonly #parts: DatabaseParts;
  readonly #progress = new FollowerProgress();
  /** The instance that was last worked on; its server may hold connections. */
  #local: LocalDatabase | null = null;
  readonly #follower: FollowerWork;
  #work: Promise<void> | null = null;
  /** Set if {@link work} was called during the work in progress, which may have missed the cause. */
  #again: LocalDatabase | null = null;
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
  #storedAt = performance.now();
  #isClosed = false;

  constructor(parts: DatabaseParts) {
    this.#parts = parts;
    this.#follower = new FollowerWork(parts);
  }

  /** Does all the work that is possible now. Must be called frequently, and after each event. */
  async work(local: LocalDatabase | null): Promise<void> {
    this.#refuseOld();
    this.#again = local;
    while (this.#again !== null && this.#work === null && !this.#isClosed) {
      const next = this.#again;
      this.#again = null;
      if (next !== this.#local) this.#local?.server.close?.();
      this.#local = next;
      this.#work = this.#goOn(next).finally(() => this.#work = null);
      await this.#work;
    }
  }

  /** Called instead of {@link work} while the server is frozen, so that no delay outlasts the pause. */
  onPaused(): void {
    this.#pausedAt = performance.now();
    this.#progress.onPaused(this.#pausedAt);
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
    return this.#work !== null || isAwaitedByWriter(database, this.#parts);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#work?.catch(() => {});
    this.#local?.server.close?.();
  }

  /**
   * Refuses promotion requests right away if this instance's data is old, without waiting for the
   * work in progress. Catching up may take a long time, and no other node can take over until the
   * request is answered.
   */
  #refuseOld(): void {
    const { self, read, questions, answer } = this.#parts;
    const { database } = read();
    if (this.#work === null || database === null) return;
    if (refusalByRecord(database, self) === null) return;
    for (const question of questions()) {
      if (question.event === "claim") answer(question, DATABASE_ANSWERS.no);
    }
  }

  async #goOn(local: LocalDatabase): Promise<void> {
    try {
      for (const question of this.#parts.questions()) await this.#reply(question, local);
      await this.restarts.tend(local);
      const now = performance.now();
      const { database, version } = this.#parts.read();
      if (now < this.#lookAt && version === this.#seen) return;
      const situation = this.#situationOf(database);
      if (now < this.#againAt && situation === this.#situation) return;
      [this.#lookAt, this.#seen, this.#situation] = [now + LOOK_MS, version, situation];
      local.agent.trimLog();
      let steps = 0;
      while (!this.#isClosed && await this.#doNext(local)) steps++;
      const end = performance.now();
      const rest = steps > 0 || this.#pausedAt > now ? 0 : Math.min(2 * (end - now), REST_MS_MAX);
      this.#lookAt = Math.max(this.#lookAt, end + rest);
    } catch (error) {
      // A ProblemError means that the cluster has no majority. Ignore it: the work is retried until
      // a majority is restored.
      if (!(error instanceof ProblemError)) throw error;
    }
  }

  #situationOf(database: ReplicatedDatabase | null): string {
    if (database === null) return "";
    const { generation, survey, claim, rejected } = database;
    const { isDiscarded } = notesOf(database, this.#parts.self);
    const isLeftAlone = this.#parts.isLeftAlone();
    return [generation, survey, claim === undefined, rejected, isDiscarded, isLeftAlone].join();
  }

  async #reply(question: DatabaseQuestion, local: LocalDatabase): Promise<void> {
    const { answer, say, read } = this.#parts;
    if (question.event === "claim" && awaitsRelease(read().database, this.#parts)) return;
    try {
      answer(question, DATABASE_ANSWERS[await this.#judge(question.event, local)]);
    } catch (error) {
      if (error instanceof ProblemError) throw error;
      say(reasonOf(error, local), "storage.database-fault");
      answer(question, DATABASE_ANSWERS.failed);
    }
  }

  async #judge(event: DatabaseEvent, local: LocalDatabase): Promise<"yes" | "no"> {
    switch (event) {
      case "claim":
        return await this.#claim(local) ? "yes" : "no";
      case "begin":
        return await this.#begin(local) ? "yes" : "no";
      case "flush":
        await this.#flush(local);
        return "yes";
      case "configure": {
        const { database } = this.#parts.read();
        if (database !== null) await this.#configure(database, local, "request");
        return "yes";
      }
      case "hand-over":
        if (this.#follower.isLeaving) await this.#awaitFollower(local);
        await this.#handOver(local);
        await this.restarts.onDemoted(local);
        return "yes";
      case "find":
        this.#isInCharge = await this.#findWriter(local);
        return this.#isInCharge ? "yes" : "no";
    }
  }

  /** A server that refuses pentad's login is the writer if the record names this very process. */
  async #findWriter(local: LocalDatabase): Promise<boolean> {
    try {
      return (await this.monitor.look(local)).role === "writer";
    } catch (error) {
      const { self, read } = this.#parts;
      const [found, { database }] = [await serverProcess(local.agent), read()];
      const isRecorded = database?.writer === self && found !== null &&
        notesOf(database, self).proven === found.run;
      if (isRecorded && await local.server.answers?.()) return true;
      throw error;
    }
  }

  async #claim(local: LocalDatabase): Promise<boolean> {
    const { database } = this.#parts.read();
    if (database !== null) await this.#configure(database, local, "claim");
    this.#isInCharge = await claimWriter(this.#parts, local);
    // A granted claim has raised the record's version, which cancels every change in flight.
    if (this.#isInCharge) this.#isUncertain = false;
    return this.#isInCharge;
  }

  /** Records the promotion, and returns once the writer no longer waits for absent followers. */
  async #begin(local: LocalDatabase): Promise<boolean> {
    for (;;) {
      const instance = await this.monitor.look(local);
      const { database, version } = this.#parts.read();
      if (instance.role !== "writer") throw new Error("The server has stopped");
      if (database === null || this.#isClosed) return false;
      const step = this.#nextOfWriter(database, instance);
      const isRecorded = database.claim === undefined;
      if (step === null || (isRecorded && step.step === "mark")) return true;
      await this.#carryOut(step, { database, version }, local);
      if (step.step === "end") return false;
      if (step.step === "wait-for") return true;
    }
  }

  /** Prepares for a hand-over. If that fails, the hand-over merely takes longer. */
  async #flush({ server }: LocalDatabase): Promise<void> {
    const isPatient = () => this.#parts.questions().map(({ event }) => event).join() === "flush";
    await server.flush?.(isPatient).catch(() => {});
  }

  /**
   * Goes on as the writer while its follower restarts, as after an edit of the configuration. Once
   * this host is off, that follower can neither catch up nor take over.
   */
  async #awaitFollower(local: LocalDatabase): Promise<void> {
    const { self, read, isAlive } = this.#parts;
    const end = performance.now() + FOLLOWER_RETURN_MS;
    while (performance.now() < end && !this.#isClosed) {
      const instance = await this.monitor.look(local);
      const { database, version } = read();
      if (instance.role !== "writer" || database?.writer !== self) return;
      const connected = [...instance.followers.keys()];
      if (!expectsFollower(database, { connected, isAlive, now: Date.now() })) return;

      if (!await this.#write({ database, version }, instance, local)) await pause(PAUSE_MS.min);
    }
  }

  /**
   * Makes this node's instance a follower so that another instance can take over without data loss.
   */
  async #handOver({ server, config }: LocalDatabase): Promise<void> {
    const { self } = this.#parts;
    this.#isInCharge = false;
    const { role, position, isMarkDue } = await server.look();
    if (role !== "writer") return;
    // The next writer learns from the marker what is not replicated otherwise.
    if (isMarkDue && position?.id) await server.mark(position).catch(() => {});
    const sent = await server.settle();
    await updateRecord(
      this.#parts,
      `${self} hands over`,
      (database) => withSent(database, { self, sent, now: Date.now() }),
    );
    await server.demote();
    if ((await server.look()).role === "writer") throw new Error("The server still accepts writes");
    this.#isDemoted = true;
    const { database } = this.#parts.read();
    // The move may be meant to put an edit into effect.
    if (database !== null) await config?.keep(database, "hand-over");
  }

  /** Returns false while a new instance has to wait for the writer's configuration. */
  async #configure(
    database: ReplicatedDatabase,
    { server, config }: LocalDatabase,
    moment: Moment,
  ): Promise<boolean> {
    if (config === undefined) return true;
    const { self, isLeftAlone } = this.#parts;
    const { isNew = false } = notesOf(database, self);
    // A new host may have a server of its own, whose configuration must stay.
    if (isNew && !await server.isEmpty?.()) return true;
    const isFirst = isNew || database.generation === 0;
    if (isFirst || database.writer === self || !isLeftAlone()) await config.keep(database, moment);
    return !isFirst || config.hasArrived;
  }

  /** Runs the next step; returns false if there is nothing more to do now. */
  async #doNext(local: LocalDatabase): Promise<boolean> {
    const { self, read } = this.#parts;
    const { database, version } = read();
    const check = database?.checks[self];
    if (database === null || check === undefined) return false;
    try {
      if (!await this.#configure(database, local, "rest")) {
        if (local.config?.warning) await this.#check(local.config.warning);
        return false;
      }
      if (notesOf(database, self).isNew) return await this.#admit({ database, version }, local);
      // Check the instance's initial setup once. Repeat a failed check only until the database has
      // its first writer: from then on the instances can swap roles, so the check no longer
      // applies.
      if (check === null || (check !== "" && database.generation === 0)) {
        const hasData = self in database.current || database.basis === "restored";
        const why = await local.server.fault(hasData) ?? "";
        if (why !== "") this.#againAt = performance.now() + PAUSE_MS.max;
        await this.#check(local.agent.masked(why));
        return false;
      }
      if (this.#isDemoted) {
        this.#isDemoted = false;
        if (!this.#follower.isLeaving) await local.server.prepare(false);
      }
      const instance = await this.monitor.look(local);
      const isWriter = instance.role === "writer";
      // The server was already running when its resource was added, or the record was replaced.
      if (isWriter && database.writer === null && this.#isInCharge) return await this.#claim(local);
      const goesOn = isWriter && database.writer === self
        ? await this.#write({ database, version }, instance, local)
        : await this.#follower.next({ database, version }, instance, local);
      this.#failures = 0;
      const warning = instance.warning ?? local.config?.warning;
      if (!goesOn) await this.#check(warning ?? await lackOfRoom(instance.folder) ?? "");
      return goesOn;
    } catch (error) {
      if (error instanceof ProblemError) throw error;
      const pause = Math.min(PAUSE_MS.max, PAUSE_MS.min * 2 ** this.#failures++);
      this.#againAt = performance.now() + pause;
      const why = reasonOf(error, local);
      if (this.#failures >= FAILURES_TOLD || check === null) await this.#check(why);
      return false;
    }
  }

  /**
   * Lets the instance on a host that has replaced this node take part. An empty one gets a new copy.
   * Any other is left alone until it passes the check of a follower, and is then judged like one.
   */
  async #admit(
    { database, version }: { readonly database: ReplicatedDatabase; readonly version: number },
    { server, agent }: LocalDatabase,
  ): Promise<boolean> {
    const { self, change, barrier } = this.#parts;
    const isEmpty = await server.isEmpty?.() ?? false;
    const why = isEmpty ? null : await server.fault(false);
    if (why !== null) {
      this.#againAt = performance.now() + PAUSE_MS.max;
      await this.#check(agent.masked(why));
      return false;
    }
    const next = {
      ...withNotes(database, self, { isNew: undefined, isDiscarded: isEmpty || undefined }),
      checks: { ...database.checks, [self]: "" },
    };
    if (!await change(next, version, `the new host ${self} can run its instance`)) await barrier();
    return true;
  }

  async #write(
    known: { readonly database: ReplicatedDatabase; readonly version: number },
    instance: Instance,
    local: LocalDatabase,
  ): Promise<boolean> {
    const partial = Object.keys(known.database.checks)
      .filter((node) => notesOf(known.database, node).isPartial && this.#parts.isAlive(node));
    if (instance.position !== null) local.server.offerCopies?.(partial, instance.position.epoch);
    const step = this.#nextOfWriter(known.database, instance);
    if (step === null) return false;
    if (step.step === "mark" && known.database.claim === undefined) {
      // A marker that is late only makes a restore harder to notice. It must not cause a pause, in
      // which the writer would keep waiting for a follower that has gone.
      await local.server.mark(step.marker).catch(() => {});
      return false;
    }
    await this.#carryOut(step, known, local);
    return step.step !== "end";
  }

  #nextOfWriter(database: ReplicatedDatabase, instance: Instance): WriterStep | null {
    const { self, isAlive } = this.#parts;
    const { epoch, index } = instance.position ?? UNMARKED;
    const followers = this.#progress.selectResponsive(
      { at: performance.now(), epoch, index, followers: instance.followers },
      Object.keys(database.current),
    );
    return nextOfWriter(database, {
      ...instance,
      self,
      now: Date.now(),
      saved: { ...instance.position ?? UNMARKED, index: instance.savedIndex },
      isPositionDue: performance.now() - this.#storedAt >= POSITION_MS,
      isUncertain: this.#isUncertain,
      runs: this.#runs,
      followers: new Map([...followers].filter(([node]) => isAlive(node))),
    });
  }

  async #carryOut(
    step: WriterStep,
    { database, version }: { readonly database: ReplicatedDatabase; readonly version: number },
    { server, agent }: LocalDatabase,
  ): Promise<void> {
    const { change, barrier, say } = this.#parts;
    switch (step.step) {
      case "renew":
        if (!await change(database, version, "cancel any pending changes")) await barrier();
        this.#isUncertain = false;
        return;
      case "store": {
        this.#isUncertain = true;
        const isStored = await change(step.next, version, step.why);
        this.#isUncertain = false;
        if (!isStored) return await barrier();
        this.#storedAt = performance.now();
        if (step.next.current === database.current) return;
        const names = Object.keys(step.next.current).toSorted().join(" and ");
        return say(`${step.why}; current: ${names}`, "storage.database-current");
      }
      case "wait-for":
        await server.waitFor(step.nodes);
        this.#runs = step.runs;
        return;
      case "mark":
        return await server.mark(step.marker);
      case "end":
        say(step.why, "storage.database-refused");
        return await agent.kill();
    }
  }

  /**
   * Records why this instance cannot fulfil its role as writer or follower; an empty `why` means
   * that it can.
   */
  async #check(why: string): Promise<void> {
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
    await change(next, version, why || `${self} can run its instance`);
  }
}

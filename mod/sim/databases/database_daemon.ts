/**
 * How one simulated daemon manages its host's instance of a database: the counterpart of
 * `mod/daemon/databases/`, with the same decisions. The daemon can be frozen or killed at each
 * `yield`, and a command that it has started runs all the same.
 *
 * @module
 */
import { notesOf, withNotes } from "../../base/cluster/database_lineage.ts";
import { type ReplicatedDatabase, withDiscarded } from "../../base/cluster/replicated_database.ts";
import type { Millis } from "../../base/time.ts";
import { DATABASE_ANSWERS, type DatabaseEvent } from "../../ha/mod.ts";
import { openDatabaseRecords } from "../../runtime/mod.ts";
import {
  awaitsRelease,
  type Claimant,
  isAwaitedByWriter,
  judgeClaim,
  judgeFollowing,
  LEAVE_MS,
  nextOfFollower,
  nextOfWriter,
  type RecordStore,
  withSent,
  type WriterStep,
} from "../../storage/mod.ts";
import type { Fact } from "../../streams.ts";
import { type DaemonParts, RecordRequests, type Resume } from "../host/record_requests.ts";
import { draw, type Range } from "../options.ts";
import { claimOfRelease, openRecordsOfRelease, sentOfRelease } from "./release.ts";
import { DATABASE, type Server, type SimServers } from "./servers.ts";

const TICK_MS: Millis = 100;
const COMMAND_MS: Range = [2, 40];
const TRIES_MAX = 16;

/** A driver's request, whose process waits for the exit status. */
export interface Question {
  readonly event: DatabaseEvent;
  readonly answer: (status: number) => void;
}

export interface DatabaseDaemonParts extends DaemonParts {
  readonly servers: SimServers;
  readonly server: Server;
  /** The requests that are waiting on this host. They outlive a daemon. */
  readonly questions: Set<Question>;
  /** True if the daemon is of release 0.1.0. */
  readonly isReleased: boolean;
  readonly isAlive: (node: string) => boolean;
}

interface Known {
  readonly database: ReplicatedDatabase;
  readonly version: number;
}

/** Yields whatever it has to wait for. It is abandoned if a request finds no majority. */
type Work<Result = void> = Generator<(resume: Resume) => void, Result, boolean>;

export class DatabaseDaemon {
  readonly store: RecordStore<ReplicatedDatabase>;
  readonly #parts: DatabaseDaemonParts;
  readonly #requests: RecordRequests;
  readonly #self: string;
  #isUncertain = true;
  #runs = "";
  #isLeaving = false;

  constructor(parts: DatabaseDaemonParts) {
    this.#parts = parts;
    this.#requests = new RecordRequests(parts);
    this.store = (parts.isReleased ? openRecordsOfRelease : openDatabaseRecords)(
      parts.runtime,
      this.#requests,
    );
    this.#self = parts.node.name;
    this.#rest();
  }

  onFact(fact: Fact): void {
    this.#requests.onFact(fact);
    this.store.onFact(fact);
  }

  read(): Known | null {
    const { record: database, version } = this.store.read(DATABASE);
    return database && { database, version };
  }

  /** Runs `pentad database overwrite` for this node, if its instance is set aside. */
  overwrite(): void {
    const work = this.#update(
      "an administrator overwrites it",
      (database) =>
        database.rejected.includes(this.#self) ? withDiscarded(database, this.#self) : null,
    );
    this.#requests.after(0, () => carryOut(work, () => {}));
  }

  /** Begins a shutdown, and calls `done` once that may go on. */
  leave(done: () => void, leftMs = LEAVE_MS): void {
    const { isAlive, isReleased } = this.#parts;
    this.#isLeaving = !isReleased;
    this.store.leave();
    const known = this.read();
    const isAwaited = known && isAwaitedByWriter(known.database, { self: this.#self, isAlive });
    if ((!isAwaited && this.store.isSettled) || leftMs <= 0) return done();
    this.#requests.after(TICK_MS, () => this.leave(done, leftMs - TICK_MS));
  }

  #rest(): void {
    const tickMs = TICK_MS * this.#parts.world.options.pollScale;
    this.#requests.after(tickMs, () => carryOut(this.#work(), () => this.#rest()));
  }

  *#work(): Work {
    const { questions, server, isAlive } = this.#parts;
    this.store.tendSoon();
    if (this.read() === null || server.isFrozen) return;
    for (const question of [...questions]) {
      const mustWait = awaitsRelease(this.read()?.database ?? null, { self: this.#self, isAlive });
      if (question.event === "claim" && mustWait) continue;
      const isYes = yield* this.#judge(question.event);
      if (questions.delete(question)) question.answer(DATABASE_ANSWERS[isYes ? "yes" : "no"]);
    }
    const known = this.read();
    if (known === null) return;
    if (!this.#parts.isReleased && !Object.hasOwn(known.database.instances ?? {}, this.#self)) {
      yield* this.#change(withNotes(known.database, this.#self, {}), known, "it can run");
    } else if (server.role === "writer" && known.database.writer === this.#self) {
      yield* this.#write(known);
    } else yield* this.#follow(known);
  }

  *#judge(event: DatabaseEvent): Work<boolean> {
    if (event === "claim") return yield* this.#claim();
    if (event === "begin") return yield* this.#begin();
    if (event === "find") return this.#parts.server.role === "writer";
    if (event === "flush" || event === "configure") return true;
    yield* this.#handOver();
    return true;
  }

  *#claim(): Work<boolean> {
    const { server, isReleased, say } = this.#parts;
    yield* this.#barrier();
    if (server.role === "writer") yield* this.#command(() => server.stop());
    yield* this.#prepare();
    let reports: Claimant["reports"] = null;
    for (let tries = 1; tries <= TRIES_MAX; tries++) {
      const { run, position, role } = server;
      const known = this.read();
      if (known === null || role === "down") return false;
      const self = this.#self;
      const claimant: Claimant = {
        self,
        run,
        position,
        reports,
        isDurable: true,
        isSynchronous: true,
      };
      const claim = (isReleased ? claimOfRelease : judgeClaim)(known.database, claimant);
      if (claim.verdict === "compare") reports = yield* this.#survey(claim.nodes);
      else if (claim.verdict !== "grant") {
        say(claim.why);
        return false;
      } else if (yield* this.#change(claim.next, known, `${self} becomes the writer`)) {
        this.#isUncertain = false;
        yield* this.#command(() => {
          server.reserved = claim.next.claim?.epoch ?? 0;
          server.waitFor(Object.keys(claim.next.current).filter((node) => node !== self));
        });
        return server.run === run;
      } else yield* this.#barrier();
    }
    return false;
  }

  /** Takes the positions from the servers within reach, instead of asking through the record. */
  *#survey(nodes: readonly string[]): Work<Claimant["reports"]> {
    const { servers, server } = this.#parts;
    yield* this.#barrier();
    const reached = servers.all.filter((each) =>
      nodes.includes(each.name) && each.role === "follower" && servers.canTalk(server, each)
    );
    return new Map(reached.map(({ name, position }) => [name, position]));
  }

  /** A follower of PostgreSQL stays attached until its promotion. */
  *#prepare(): Work {
    const { server, servers } = this.#parts;
    yield* this.#command(() => {
      server.start();
      if (servers.engine === "mariadb") server.detach();
    });
  }

  *#begin(): Work<boolean> {
    for (;;) {
      const known = this.read();
      if (known === null || this.#parts.server.role !== "writer") return false;
      const step = yield* this.#write(known);
      if (step === "end") return false;
      if (step === null || step === "wait-for") return true;
    }
  }

  *#handOver(): Work {
    const { server, servers, isReleased } = this.#parts;
    if (server.role !== "writer") return;
    const sent = [...servers.followersOf(server)].filter(([, { isComplete }]) => isComplete)
      .map(([node]) => node);
    yield* this.#command(() => {});
    const scene = { self: this.#self, sent, now: 0 };
    yield* this.#update(
      `${this.#self} hands over`,
      (database) => (isReleased ? sentOfRelease : withSent)(database, scene),
    );
    yield* this.#command(() => server.stop());
  }

  *#write(known: Known): Work<WriterStep["step"] | null> {
    const { server, say } = this.#parts;
    const step = this.#nextOfWriter(known.database);
    if (step?.step === "wait-for") {
      yield* this.#command(() => server.waitFor(step.nodes));
      this.#runs = step.runs;
    } else if (step?.step === "end") {
      say(step.why);
      yield* this.#command(() => server.stop());
    } else if (step !== null) {
      const [next, why] = step.step === "store" ? [step.next, step.why] : [known.database, "renew"];
      this.#isUncertain = true;
      if (!(yield* this.#change(next, known, why))) yield* this.#barrier();
      this.#isUncertain = false;
    }
    return step?.step ?? null;
  }

  #nextOfWriter(database: ReplicatedDatabase): WriterStep | null {
    const { server, servers, isAlive, isReleased } = this.#parts;
    const { run, position, waitsFor } = server;
    return nextOfWriter(database, {
      self: this.#self,
      run,
      isDurable: true,
      now: 0,
      saved: { ...position, id: isReleased ? "" : position.id, index: position.origin },
      isMarkDue: false,
      isPositionDue: false,
      isUncertain: this.#isUncertain,
      waitsFor,
      runs: this.#runs,
      followers: new Map([...servers.followersOf(server)].filter(([node]) => isAlive(node))),
    });
  }

  *#follow(known: Known): Work {
    const { server, servers, isAlive, isReleased } = this.#parts;
    const { role, run, connection } = server;
    const writer = known.database.writer ?? "";
    // A follower of PostgreSQL does not tell whom it follows.
    const isFollowing = connection !== null &&
      (servers.engine === "postgresql" || connection.writer.name === writer);
    const scene = { self: this.#self, role, run, isFollowing, isWriterAlive: isAlive(writer) };
    const step = nextOfFollower(known.database, { ...scene, isLeaving: this.#isLeaving });
    if (step?.step === "end") yield* this.#command(() => server.stop());
    if (step?.step === "store" && !isReleased) yield* this.#change(step.next, known, step.why);
    if (step?.step === "detach" && servers.engine === "mariadb") yield* this.#prepare();
    if (step?.step === "follow") yield* this.#attach(known.database);
  }

  *#attach(database: ReplicatedDatabase): Work {
    const { server, servers } = this.#parts;
    const self = this.#self;
    const { isDiscarded, isPartial } = notesOf(database, self);
    const isSame = (newest?: ReplicatedDatabase) => newest?.generation === database.generation;
    yield* this.#prepare();
    const judged = { self, position: server.position };
    if (!isDiscarded && !isPartial && judgeFollowing(database, judged) !== null) {
      const aside = (newest: ReplicatedDatabase) =>
        isSame(newest) ? judgeFollowing(newest, judged)?.next ?? null : null;
      return void (yield* this.#update(`${self} is set aside`, aside));
    }
    yield* this.#barrier();
    const writer = servers.writers.find(({ name }) => name === database.writer);
    if (!isSame(this.read()?.database) || !writer || !servers.canTalk(server, writer)) return;
    if (!server.isBehind(writer)) {
      const { data } = writer;
      const partial = (newest: ReplicatedDatabase) =>
        isSame(newest) && !(self in newest.current)
          ? withNotes(newest, self, { isPartial: true })
          : null;
      if (!(yield* this.#update(`${self} is being overwritten`, partial))) return;
      yield* this.#command(() => server.data = data);
    }
    const sources = servers.engine === "postgresql" ? servers.all : [writer];
    yield* this.#command(() => server.sources = sources.map(({ name }) => name));
  }

  *#update(
    reason: string,
    edit: (database: ReplicatedDatabase) => ReplicatedDatabase | null,
  ): Work<boolean> {
    for (let tries = 1; tries <= TRIES_MAX; tries++) {
      const known = this.read();
      const next = known && edit(known.database);
      if (known === null || next === null) break;
      if (yield* this.#change(next, known, reason)) return true;
      yield* this.#barrier();
    }
    return false;
  }

  *#change(next: ReplicatedDatabase, { version }: Known, reason: string): Work<boolean> {
    const isStored = yield (resume) =>
      this.store.change(DATABASE, { next, version, reason }, resume);
    if (isStored) this.#parts.say(`${reason}; current: ${Object.keys(next.current).toSorted()}`);
    return isStored;
  }

  *#barrier(): Work {
    yield (resume) => this.store.barrier(DATABASE, resume);
  }

  /** Runs a program of the database, which ends only with the host. */
  *#command(effect: () => void): Work {
    const { world, prng, node: { host } } = this.#parts;
    const boot = host.hostBoot;
    yield (resume) =>
      world.after(draw(prng, COMMAND_MS), () => {
        if (host.powered && host.hostBoot === boot) effect();
        this.#requests.after(0, () => resume(true));
      });
  }
}

function carryOut(work: Work<unknown>, done: () => void): void {
  const go: Resume = (result) => {
    const next = result === null ? null : work.next(result);
    if (next === null || next.done === true) return done();
    next.value(go);
  };
  go(true);
}

/** A model of how release 0.1.0 keeps a database, for clusters with mixed versions. @module */
import {
  DURABLE,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
} from "../../../../mod/base/cluster/replicated_database.ts";
import { DATABASE_ANSWERS, type DatabaseEvent } from "../../../../mod/ha/mod.ts";
import type { NodeRuntime } from "../../../../mod/runtime/mod.ts";
import {
  type KeptInstance,
  type MajorityRequests,
  OWNABLE_DATABASE,
  perform,
  RecordStore,
  UNMARKED,
} from "../../../../mod/storage/mod.ts";
import { describeRecordHost } from "../../../../mod/runtime/record_stores.ts";
import { nextOfFollower } from "../../../../mod/storage/databases/follower.ts";
import { nextOfWriter } from "../../../../mod/storage/databases/writer.ts";
import { type KeeperParts, updateRecord } from "../../../../mod/storage/databases/keeper/parts.ts";
import { attempt, wait, type Work } from "../../../../mod/storage/databases/keeper/work.ts";

/** The release knows no other fields, and drops them when it rewrites the record. */
function recordOfRelease(database: ReplicatedDatabase): ReplicatedDatabase {
  const { writer, current, generation, at, rejected, checks } = database;
  return { writer, current, generation, at, rejected, checks };
}

/** Opens the records as the release sees them. It never asks to be a sole owner. */
export function openRecordsOfRelease(
  runtime: NodeRuntime,
  requests: MajorityRequests,
): RecordStore<ReplicatedDatabase> {
  const parse = (bytes: Uint8Array) => {
    const database = parseDatabase(bytes);
    return database && recordOfRelease(database);
  };
  const print = (database: ReplicatedDatabase) => printDatabase(recordOfRelease(database));
  const host = describeRecordHost(runtime, () => false);
  return new RecordStore({ ...OWNABLE_DATABASE, parse, print }, host, requests);
}

/** The release goes by the list alone, and knows neither pauses nor an announced shutdown. */
export class KeeperOfRelease {
  readonly isAwaited = false;
  readonly #parts: KeeperParts;
  #isBusy = false;
  #isUncertain = true;
  #runs = "";

  constructor(parts: KeeperParts) {
    this.#parts = parts;
  }

  onPaused(): void {}

  leave(): void {}

  *work(local: KeptInstance): Work {
    if (this.#isBusy) return;
    this.#isBusy = true;
    yield* attempt(perform(this.#goOn(local)));
    this.#isBusy = false;
  }

  *#goOn(local: KeptInstance): Work {
    for (const question of this.#parts.questions()) {
      const isYes = yield* this.#judge(question.event, local);
      this.#parts.answer(question, DATABASE_ANSWERS[isYes ? "yes" : "no"]);
    }
    yield* this.#write(local);
    yield* this.#follow(local);
  }

  *#judge(event: DatabaseEvent, local: KeptInstance): Work<boolean> {
    const isWriter = (yield* wait(local.observe())).role === "writer";
    if (event === "claim" && isWriter) yield* wait(local.agent.kill());
    if (event === "claim") return yield* this.#claim(local);
    if (event === "hand-over" && isWriter) yield* this.#handOver(local);
    return isWriter || (event !== "find" && event !== "begin");
  }

  /** A claimant becomes the only current instance at once, before its promotion. */
  *#claim({ server }: KeptInstance): Work<boolean> {
    const { self, barrier } = this.#parts;
    yield* wait(barrier());
    yield* wait(server.prepare(false));

    const isGranted = yield* updateRecord(this.#parts, `${self} becomes the writer`, (database) => {
      if (!(self in database.current)) return null;
      const generation = database.generation + 1;
      return { ...database, writer: self, current: { [self]: DURABLE }, generation };
    });
    if (isGranted) yield* wait(server.waitFor([]));
    return isGranted;
  }

  /** A writer that hands over does not check that it is still the writer. */
  *#handOver({ server }: KeptInstance): Work {
    const { self } = this.#parts;
    const kept = [self, ...yield* wait(server.settle())];
    yield* updateRecord(this.#parts, `${self} hands over`, (database) => {
      const left = Object.entries(database.current).filter(([node]) => kept.includes(node));
      return { ...database, current: Object.fromEntries(left) };
    });
    yield* wait(server.demote());
  }

  *#write({ server, agent }: KeptInstance): Work {
    const { self, read, change, barrier, isAlive } = this.#parts;
    const instance = yield* wait(server.look());
    const { database, version } = read();
    if (database === null || instance.role !== "writer") return;

    const step = nextOfWriter(database, {
      ...instance,
      self,
      now: 0,
      saved: UNMARKED,
      isPositionDue: false,
      isUncertain: this.#isUncertain,
      runs: this.#runs,
      followers: new Map([...instance.followers].filter(([node]) => isAlive(node))),
    });
    if (step?.step === "end") yield* wait(agent.kill());
    else if (step?.step === "wait-for") {
      yield* wait(server.waitFor(step.nodes));
      this.#runs = step.runs;
    } else if (step !== null) {
      const { next, why } = step.step === "store" ? step : { next: database, why: "renew" };
      this.#isUncertain = true;
      if (!(yield* wait(change(next, version, why)))) yield* wait(barrier());
      this.#isUncertain = false;
    }
  }

  *#follow({ server }: KeptInstance): Work {
    const { self, read, barrier, isAlive } = this.#parts;
    const instance = yield* wait(server.look());
    const { database } = read();
    if (!database?.writer) return;

    const { writer, generation } = database;
    const isFollowing = instance.isFollowing && (instance.source ?? writer) === writer;
    const scene = { ...instance, self, isFollowing, isWriterAlive: isAlive(writer) };
    const { step } = nextOfFollower(database, scene) ?? {};
    if (step === "detach" || step === "follow") yield* wait(server.prepare(false));
    if (step !== "follow") return;

    yield* wait(barrier());
    if (read().database?.generation !== generation) return;
    yield* wait(server.follow(writer, {
      sinceMs: 0,
      epoch: null,
      isDiscarded: false,
      isPartial: false,
      willOverwrite: () => perform(this.#mustBeOld(generation)),
    }));
  }

  *#mustBeOld(generation: number): Work {
    const { self } = this.#parts;
    const isOld = yield* updateRecord(
      this.#parts,
      `${self} is being overwritten`,
      (newest) => newest.generation === generation && !(self in newest.current) ? newest : null,
    );
    if (!isOld) throw new Error("Its data may still be needed");
  }
}

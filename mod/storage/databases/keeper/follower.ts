/**
 * Looks after this host's instance of a database while it is not the writer. The decisions are made
 * in `mod/storage/databases/follower.ts`.
 *
 * @module
 */
import { notesOf, withNotes } from "../../../base/cluster/database_lineage.ts";
import type { ReplicatedDatabase } from "../../../base/cluster/replicated_database.ts";
import { refusalByRecord } from "../claim.ts";
import { judgeFollowing, judgeTail, nextOfFollower } from "../follower.ts";
import { DOWN, type Instance, type KeptInstance, type KeptServer } from "./instance.ts";
import { type KeeperParts, updateRecord } from "./parts.ts";
import { perform, wait, type Work } from "./work.ts";

export class FollowerWork {
  /** True once the node is shutting down. */
  isLeaving = false;
  readonly #parts: KeeperParts;
  /**
   * The generation of the writer that the instance was told to follow after its data had been
   * judged, and when that was; null once it follows, so that it is judged again if it ever stops.
   */
  #attached: { readonly generation: number; readonly since: number } | null = null;
  /** The run of the server, and the nodes that it was last told to wait for after a promotion. */
  #awaited = "";
  /** True if the sole owner has been asked for its lineage during this attempt to follow. */
  #hasAsked = false;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
  }

  /** Runs the next step; returns true if another may be possible at once. */
  *next(
    { database, version }: { readonly database: ReplicatedDatabase; readonly version: number },
    instance: Instance,
    local: KeptInstance,
  ): Work<boolean> {
    const { self, isAlive, addressOf, change, barrier } = this.#parts;
    const { role, run, source } = instance;
    const writer = database.writer ?? "";
    const isFollowing = instance.isFollowing && (source ?? addressOf(writer)) === addressOf(writer);
    if (isFollowing) this.#attached = null;
    const scene = { self, role, run, isFollowing, isWriterAlive: isAlive(writer) };
    const step = nextOfFollower(database, { ...scene, isLeaving: this.isLeaving });
    if (step?.step !== "follow") this.#hasAsked = false;
    if (step === null && isFollowing) yield* this.#waitAhead(database, run, local);
    if (step === null) return false;
    if (step.step === "follow") return yield* this.#follow(database, instance, local);
    if (step.step === "store") {
      if (!(yield* wait(change(step.next, version, step.why)))) yield* wait(barrier());
      return true;
    }
    this.#attached = null;
    if (step.step === "end") yield* wait(local.agent.kill());
    if (step.step === "report") yield* this.#report(database, step.survey, instance, local);
    if (step.step === "detach" && source !== null) yield* wait(local.server.prepare(false));
    return false;
  }

  /** Gives a current follower the setting that its claim would otherwise have to wait for. */
  *#waitAhead(
    { current }: ReplicatedDatabase,
    run: string,
    { server }: KeptInstance,
  ): Work {
    const { self } = this.#parts;
    const others = Object.keys(current).filter((node) => node !== self);
    const awaited = `${run} ${others}`;
    if (!server.canWaitAhead || !Object.hasOwn(current, self) || awaited === this.#awaited) return;
    this.#awaited = awaited;
    yield* wait(server.waitFor(others));
  }

  *#report(
    database: ReplicatedDatabase,
    survey: number,
    { role }: Instance,
    { server }: KeptInstance,
  ): Work {
    const { self, isLeftAlone } = this.#parts;
    const canTell = !notesOf(database, self).isPartial && !(role === "down" && isLeftAlone());
    // A claimant asks only after its own data has passed.
    const mayDiscard = judgeTail(database, { self, isCovered: true }) === "drop";
    const seen = canTell ? yield* prepareAndLook(server, mayDiscard) : DOWN;
    // A restarted asynchronous writer can show only its last marker. An instance that cannot take
    // over must not stop it with the few writes since then.
    const isCoarse = !server.isSynchronous && refusalByRecord(database, self) !== null;
    const position = seen.position === null || !isCoarse
      ? seen.position
      : { ...seen.position, index: seen.savedIndex };
    yield* updateRecord(
      this.#parts,
      `${self} reports its position`,
      (newest) => withNotes(newest, self, { report: { survey, position } }),
    );
  }

  *#follow(
    database: ReplicatedDatabase,
    { role }: Instance,
    local: KeptInstance,
  ): Work<boolean> {
    const { self, addressOf, isLeftAlone, barrier, read, say } = this.#parts;
    const { generation, writer, lineage } = database;
    const { isDiscarded = false, isPartial = false } = notesOf(database, self);
    if (role === "down" && isLeftAlone()) {
      throw new Error("It is stopped, and stays so during maintenance and while HA is disarmed");
    }
    if (role === "down" || this.#attached?.generation !== generation) {
      this.#attached = null;
      if (!isDiscarded && !isPartial && !(yield* this.#mayFollow(database, role, local))) {
        return true;
      }
      // The data was judged against a record that a node without a majority may not know to be old.
      yield* wait(barrier());
      const { database: newest } = read();
      if (newest?.generation !== generation || newest.survey !== undefined) return true;
      if (!isDiscarded && !isPartial && !(yield* this.#knowsLineage(newest))) return false;
    }
    const since = this.#attached?.since ?? this.#parts.monotonicNow();
    const isNew = this.#attached === null;
    this.#attached = { generation, since };
    yield* wait(local.server.follow(addressOf(writer ?? ""), {
      sinceMs: this.#parts.monotonicNow() - since,
      epoch: lineage?.epochs.at(-1)?.epoch ?? null,
      isDiscarded,
      isPartial,
      willOverwrite: () => perform(this.#willOverwrite(generation)),
      onKept: (folder) => say(`${self} gets a new copy; its old data is in "${folder}"`, null),
    }));
    return isNew && (yield* wait(local.server.look())).isFollowing;
  }

  /**
   * True if the record has all the writer's epochs. A barrier does not show those that a sole owner has
   * begun alone, perhaps on restored data, so that owner is asked to commit them.
   */
  *#knowsLineage(database: ReplicatedDatabase): Work<boolean> {
    const { self } = this.#parts;
    if (database.sole === undefined) return true;
    if (this.#hasAsked) return !notesOf(database, self).awaitsLineage;

    this.#hasAsked = yield* updateRecord(
      this.#parts,
      `${self} asks the sole owner for its lineage`,
      (newest) => withNotes(newest, self, { awaitsLineage: true }),
    );
    return false;
  }

  /** Examines the instance's data, and sets it aside if following would lose any of it. */
  *#mayFollow(
    database: ReplicatedDatabase,
    role: Instance["role"],
    { server }: KeptInstance,
  ): Work<boolean> {
    const { self, say } = this.#parts;
    yield* wait(server.prepare(role === "down" && (yield* this.#mayDiscard(database, server))));
    const { position } = yield* wait(server.look());
    if (position === null) throw new Error("Its server has stopped");
    const aside = judgeFollowing(database, { self, position });
    if (aside === null) return true;
    const isSetAside = yield* updateRecord(
      this.#parts,
      `${aside.why}; it is set aside`,
      (newest) =>
        newest.generation === database.generation && !newest.rejected.includes(self)
          ? judgeFollowing(newest, { self, position })?.next ?? null
          : null,
    );
    if (isSetAside) say(`${aside.why}; it is set aside`, "storage.database-aside");
    return false;
  }

  /** Throws while the instance has to stay stopped. */
  *#mayDiscard(database: ReplicatedDatabase, server: KeptServer): Work<boolean> {
    const { self, addressOf } = this.#parts;
    if (server.isWriterAt === undefined) return false;
    const isCovered = yield* wait(server.isWriterAt(addressOf(database.writer ?? "")));
    const tail = judgeTail(database, { self, isCovered });
    if (tail === "wait") {
      throw new Error(`It stays stopped until it reaches a writer on ${database.writer}`);
    }
    return tail === "drop";
  }

  *#willOverwrite(generation: number): Work {
    const { self } = this.#parts;
    const isRecorded = yield* updateRecord(
      this.#parts,
      `${self} is being overwritten`,
      (newest) => {
        const isNeeded = Object.hasOwn(newest.current, self) || newest.rejected.includes(self);
        if (isNeeded || newest.generation !== generation) return null;
        return withNotes(newest, self, { isPartial: true });
      },
    );
    if (!isRecorded) throw new Error("Its data may still be needed, so it is not overwritten");
  }
}

function* prepareAndLook(server: KeptServer, mayDiscard: boolean): Work<Instance> {
  try {
    yield* wait(server.prepare(mayDiscard));
    return yield* wait(server.look());
  } catch {
    // The claimant is waiting. Why the server does not start is reported once it should follow.
    return DOWN;
  }
}

/**
 * A model of a replicated database whose nodes fail, and whose administrator has accidents: which
 * transactions each instance has, and which were confirmed. It checks three things:
 *
 * - Without accidents, no instance becomes the writer that lacks a confirmed transaction.
 * - With them, none does that lacks one which an instance within reach has.
 * - No instance loses a confirmed transaction by following a writer that lacks it.
 */
import assert from "node:assert/strict";
import { notesOf, type Position, withNotes } from "../../../mod/base/cluster/database_lineage.ts";
import {
  newDatabase,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
  withDiscarded,
  withLoss,
} from "../../../mod/base/cluster/replicated_database.ts";
import type { Prng } from "../../../mod/base/prng.ts";
import { DATABASE_KIND } from "../../../mod/operations/databases/kind.ts";
import { isUndoable } from "./undo.ts";
import { judgeClaim } from "../../../mod/storage/databases/claim.ts";
import { judgeFollowing, nextOfFollower } from "../../../mod/storage/databases/follower.ts";
import { nextOfWriter } from "../../../mod/storage/databases/writer.ts";

interface Data extends Omit<Position, "index"> {
  readonly log: readonly number[];
}

const EMPTY: Data = { id: "", epoch: 0, origin: 0, log: [] };

class Instance {
  role: "writer" | "follower" | "down" = "follower";
  data: Data = { ...EMPTY, id: "shop" };
  readonly backups: Data[] = [];
  run = 1;
  /** The followers that must have a transaction before this writer confirms it. */
  waitsFor: readonly string[] = [];
  runs = "";
  /** The length of its log when it began to wait for them. */
  since = 0;
  /** True if it has given up waiting for the answer to a change. */
  isUncertain = false;
  /** True if this follower receives the transactions of the writer. */
  isConnected = false;

  constructor(readonly name: string, readonly isDurable: boolean) {}

  get identity() {
    return { run: `run-${this.run}`, isDurable: this.isDurable };
  }

  get position(): Position {
    const { id, epoch, origin, log } = this.data;
    return { id, epoch, origin, index: log.length };
  }

  lacks(numbers: Iterable<number>): number[] {
    const own = new Set(this.data.log);
    return [...numbers].filter((number) => !own.has(number));
  }
}

export class DatabaseCluster {
  readonly seen = new Map<string, number>();
  readonly #random: Prng;
  readonly #instances: readonly Instance[];
  readonly #hasAccidents: boolean;
  /** The confirmed transactions that some instance has, and that nobody has given up. */
  #confirmed = new Set<number>();
  /** Those that the present writer must have. */
  #expected = new Set<number>();
  #record: ReplicatedDatabase;
  #version = 1;
  #last = 0;
  #backup: ReplicatedDatabase | null = null;
  /** The record before its newest change, if that change made an instance old. */
  #beforeLeaving: ReplicatedDatabase | null = null;
  /** A change to the record that has not reached a majority yet. */
  #change: { readonly next: ReplicatedDatabase; readonly version: number } | null = null;

  constructor(random: Prng, hasAccidents: boolean) {
    this.#random = random;
    this.#hasAccidents = hasAccidents;
    const isDurable = hasAccidents || random.chance(0.5);
    const names = ["nodeA", "nodeB", "nodeC"].slice(0, 2 + random.between(0, 1));
    this.#instances = names.map((name) => new Instance(name, isDurable));
    this.#record = names.reduce((all, name) => withNotes(all, name, {}), newDatabase(names, 1));
  }

  step(): void {
    this.#undo();
    const one = this.#pick(this.#instances);
    const writer = this.#instances.find(({ role }) => role === "writer");
    const kind = this.#random.between(0, 29);
    if (kind === 0) this.#die(one);
    else if (kind === 1) one.isConnected = false;
    else if (kind === 2) this.#accident(one);
    else if (kind === 3) this.#decide(one, writer);
    else if (kind < 12) this.#follow(one, writer);
    else if (kind < 17) this.#arrive();
    // The manager starts a writer only after the previous one has stopped.
    else if (writer === undefined) this.#claim(one);
    else if (kind < 25) this.#tend(writer);
    else this.#write(writer);
  }

  #pick<T>(all: readonly T[]): T {
    const one = all[this.#random.between(0, all.length - 1)];
    assert.ok(one !== undefined);
    return one;
  }

  #count(what: string): void {
    this.seen.set(what, (this.seen.get(what) ?? 0) + 1);
  }

  #die(one: Instance): void {
    if (one.role === "writer") this.#instances.forEach((each) => each.isConnected = false);
    one.role = "down";
    one.isConnected = false;
    one.run++;
    if (!one.isDurable) this.#replace(one, EMPTY);
  }

  /** Replaces the data of an instance behind the cluster's back. */
  #replace(one: Instance, data: Data): void {
    one.data = data;
    const left = new Set(this.#instances.flatMap((each) => each.data.log));
    this.#confirmed = this.#confirmed.intersection(left);
  }

  #accident(one: Instance): void {
    if (!this.#hasAccidents || this.#record.lineage === undefined) return;
    const kind = this.#random.between(0, 9);
    if (kind < 4 && !notesOf(this.#record, one.name).isPartial) one.backups.push(one.data);
    else if (kind === 4) this.#backup = this.#record;
    else if (kind === 5 && this.#backup !== null) this.#restore(this.#backup, one);
    else if (kind > 5) {
      this.#die(one);
      this.#replace(one, this.#pick([EMPTY, ...one.backups.slice(-2)]));
    }
  }

  /** The restored cluster has one member, and forgets the others before they join again. */
  #restore(backup: ReplicatedDatabase, member: Instance): void {
    // Only the record knows of half overwritten data; the manual names that limit.
    if (this.#instances.some(({ data }) => data.log.includes(-1))) return;
    for (const each of this.#instances) this.#die(each);
    const restored = this.#instances.filter((each) => each !== member).reduce(
      (record, { name: node }) =>
        withNotes(DATABASE_KIND.withoutNode(record, { node, now: 1 }), node, {}),
      DATABASE_KIND.afterRestore(backup),
    );
    this.#store(restored);
    this.#count("configuration restored");
  }

  /** Some writes later, the administrator tries to undo the change that made an instance old. */
  #undo(): void {
    const before = this.#beforeLeaving;
    if (!this.#hasAccidents || before === null || !this.#random.chance(0.1)) return;
    this.#beforeLeaving = null;
    this.#count("undo");
    if (isUndoable(before, this.#record)) this.#store(before);
  }

  /** The administrator ends a standstill, and gives up whatever that costs. */
  #decide(one: Instance, writer: Instance | undefined): void {
    const { rejected, claim } = this.#record;
    if (writer !== undefined && claim === undefined && rejected.includes(one.name)) {
      for (const number of writer.lacks(one.data.log)) this.#confirmed.delete(number);
      one.backups.length = 0;
      this.#backup = null;
      this.#store(withDiscarded(this.#record, one.name));
    }
    if (writer !== undefined || !this.#hasAccidents || !this.#random.chance(0.2)) return;
    if (one.data.id === "" || notesOf(this.#record, one.name).isPartial) return;
    this.#store(withLoss(this.#record, { node: one.name, now: 1 }));
    this.#expected.clear();
    this.#confirmed = this.#confirmed.intersection(new Set(one.data.log));
    this.#backup = null;
  }

  #follow(one: Instance, writer: Instance | undefined): void {
    if (one.role === "writer") return;
    const { name: self, role, identity: { run }, isConnected: isFollowing } = one;
    const scene = { self, role, run, isFollowing, isWriterAlive: true };
    const step = nextOfFollower(this.#record, scene);
    if (step?.step === "end") this.#die(one);
    if (step?.step === "store") this.#store(step.next);
    // A follower that has connected needs a moment to catch up.
    if (one.isConnected && writer !== undefined) one.data = writer.data;
    if (step?.step !== "follow" || writer?.name !== step.writer) return;
    one.role = "follower";
    const { isDiscarded, isPartial } = notesOf(this.#record, self);
    const aside = isDiscarded || isPartial
      ? null
      : judgeFollowing(this.#record, { self, position: one.position });
    if (aside !== null) {
      this.#count("set aside");
      return this.#store(aside.next);
    }
    const own = writer.lacks(one.data.log);
    const lost = own.filter((number) => this.#confirmed.has(number));
    if (!isDiscarded) assert.deepEqual(lost, [], `${self} loses confirmed transactions`);
    if (own.length > 0 || one.data.id === "") return this.#overwrite(one, writer);
    one.isConnected = true;
  }

  #overwrite(one: Instance, writer: Instance): void {
    if (one.name in this.#record.current) return;
    this.#store(withNotes(this.#record, one.name, { isPartial: true }));
    this.#count("overwritten");
    // The power may fail halfway, which leaves a mixture that names the writer's position.
    one.isConnected = this.#random.chance(0.8);
    const { data } = writer;
    this.#replace(one, one.isConnected ? data : { ...data, log: data.log.map(() => -1) });
  }

  #write(writer: Instance): void {
    writer.data = { ...writer.data, log: [...writer.data.log, ++this.#last] };
    const receivers = this.#instances.filter(({ isConnected, name }) =>
      isConnected && (writer.waitsFor.includes(name) || this.#random.chance(0.5))
    );
    for (const each of receivers) each.data = writer.data;
    const names = receivers.map(({ name }) => name);
    if (!writer.waitsFor.every((name) => names.includes(name))) return;
    this.#confirmed.add(this.#last);
    this.#expected.add(this.#last);
    this.#count("confirmed");
  }

  #claim(one: Instance): void {
    if (one.role === "down") one.role = "follower";
    const { name: self, identity, position } = one;
    const claimant = { ...identity, self, position, isSynchronous: true, reports: null };
    let claim = judgeClaim(this.#record, claimant);
    const asked = claim.verdict === "compare" ? claim.nodes : [];
    const reached = this.#instances.filter(({ name }) => {
      const { rejected } = this.#record;
      const canTell = !rejected.includes(name) && !notesOf(this.#record, name).isPartial;
      return name !== self && canTell && this.#random.chance(0.6);
    });
    if (claim.verdict === "compare") {
      const answers = reached.filter(({ name }) => asked.includes(name));
      const reports = new Map(answers.map((each) => [each.name, each.position]));
      claim = judgeClaim(this.#record, { ...claimant, reports });
    }
    if (claim.verdict !== "grant") return this.#count("refused");
    assert.ok(!one.data.log.includes(-1), `${self} is half overwritten`);
    const isChosen = this.#record.basis === "accepted";
    const missing = one.lacks(this.#expected);
    const nearby = isChosen ? [] : reached.filter(({ name }) => {
      return !notesOf(this.#record, name).isDiscarded;
    }).flatMap((each) => each.data.log);
    const wrong = this.#hasAccidents ? missing.filter((each) => nearby.includes(each)) : missing;
    assert.deepEqual(wrong, [], `${self} lacks transactions`);
    if (this.#record.basis === "restored") this.#count("compared");
    this.#store(claim.next);
    // The promotion may fail.
    if (this.#random.chance(0.2)) return;
    for (const number of missing) this.#expected.delete(number);
    const { log } = one.data;
    one.data = { id: one.data.id || "new", epoch: claim.next.claim.epoch, origin: log.length, log };
    one.role = "writer";
    one.waitsFor = Object.keys(claim.next.current).filter((node) => node !== self);
    one.isUncertain = false;
    this.#count("claimed");
  }

  #tend(writer: Instance): void {
    // It waits for the answer to a change, but not forever.
    if (this.#change !== null && !writer.isUncertain) {
      writer.isUncertain = this.#random.chance(0.3);
      return;
    }
    const followers = new Map(
      this.#instances.filter(({ isConnected }) => isConnected).map((each) => {
        const { index } = each.position;
        const isComplete = writer.waitsFor.includes(each.name) && index >= writer.since &&
          each.data.epoch === writer.data.epoch;
        return [each.name, { ...each.identity, isComplete, index }];
      }),
    );
    const { waitsFor, runs, identity, name: self, isUncertain, position: saved } = writer;
    const due = { isMarkDue: false, isPositionDue: this.#random.chance(0.1) };
    const scene = { self, isUncertain, waitsFor, runs, followers, saved, now: 1 };
    const step = nextOfWriter(this.#record, { ...identity, ...scene, ...due });
    if (step?.step === "store") this.#change ??= { next: step.next, version: this.#version };
    if (step?.step === "end") this.#die(writer);
    if (step?.step === "renew") {
      this.#store(this.#record);
      writer.isUncertain = false;
    }
    if (step?.step !== "wait-for") return;
    writer.waitsFor = step.nodes;
    writer.runs = step.runs;
    writer.since = writer.data.log.length;
  }

  #arrive(): void {
    const change = this.#change;
    this.#change = null;
    if (change === null || change.version !== this.#version) return;
    const [before = 0, after = 0] = [this.#record, change.next]
      .map(({ current }) => Object.keys(current).length);
    this.#store(change.next);
    if (after !== before) this.#count(after > before ? "joined" : "left");
  }

  #store(next: ReplicatedDatabase): void {
    const stored = parseDatabase(printDatabase(next));
    assert.ok(stored !== null, `this record does not parse: ${JSON.stringify(next)}`);
    const hasLeft = Object.keys(this.#record.current).some((node) => !(node in stored.current));
    this.#beforeLeaving = hasLeft ? this.#record : null;
    this.#record = stored;
    this.#version++;
  }
}

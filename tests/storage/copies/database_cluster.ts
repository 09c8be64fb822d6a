/**
 * A model of a replicated database whose nodes fail: which transactions each instance has, and which
 * were confirmed. Checks that no instance becomes the writer without all of the latter.
 */
import assert from "node:assert/strict";
import {
  newDatabase,
  type ReplicatedDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import type { Prng } from "../../../mod/base/prng.ts";
import { judgeClaim, nextOfWriter } from "../../../mod/storage/mod.ts";

class Instance {
  role: "writer" | "follower" | "down" = "follower";
  log: readonly number[] = [];
  run = 1;
  /** The followers that must have a transaction before this writer confirms it. */
  waitsFor: readonly string[] = [];
  /** The length of its log when it began to wait for them. */
  since = 0;
  /** True if it has given up waiting for the answer to a change. */
  isUncertain = false;
  /** True if this follower receives each transaction of the writer. */
  isConnected = false;

  constructor(readonly name: string, readonly isDurable: boolean) {}

  get identity() {
    return { run: `run-${this.run}`, isDurable: this.isDurable };
  }

  die(): void {
    this.role = "down";
    this.isConnected = false;
    this.run++;
    if (!this.isDurable) this.log = [];
  }
}

export class DatabaseCluster {
  readonly seen = new Map<string, number>();
  readonly #random: Prng;
  readonly #instances: readonly Instance[];
  readonly #confirmed: number[] = [];
  #record: ReplicatedDatabase;
  #version = 1;
  #last = 0;
  /** A change to the record that has not reached a majority yet. */
  #change: { readonly next: ReplicatedDatabase; readonly version: number } | null = null;

  constructor(random: Prng) {
    this.#random = random;
    const isDurable = random.between(0, 1) === 0;
    const names = ["nodeA", "nodeB", "nodeC"].slice(0, 2 + random.between(0, 1));
    this.#instances = names.map((name) => new Instance(name, isDurable));
    const record = newDatabase(names, 1);
    const [first = ""] = names;
    this.#record = isDurable ? record : { ...record, current: { [first]: "run-1" } };
  }

  step(): void {
    const one = this.#instances[this.#random.between(0, this.#instances.length - 1)];
    assert.ok(one !== undefined);
    const writer = this.#instances.find(({ role }) => role === "writer");
    switch (this.#random.between(0, 11)) {
      case 0:
        return one.die();
      case 1:
        one.isConnected = false;
        return;
      case 2:
      case 3:
        return this.#return(one, writer);
      case 4:
      case 5:
        return this.#arrive();
      case 6:
        // The manager starts a writer only after the previous one has stopped.
        return writer === undefined ? this.#claim(one) : undefined;
      case 7:
      case 8:
      case 9:
        return writer === undefined ? undefined : this.#tend(writer);
      default:
        return writer === undefined ? undefined : this.#write(writer);
    }
  }

  #count(what: string): void {
    this.seen.set(what, (this.seen.get(what) ?? 0) + 1);
  }

  /** An instance follows the writer, and gets what it lacks. Without a writer, it waits. */
  #return(one: Instance, writer: Instance | undefined): void {
    if (one.role === "writer") return;
    one.role = "follower";
    if (writer === undefined) return;
    one.isConnected = true;
    one.log = writer.log;
  }

  #write(writer: Instance): void {
    const number = ++this.#last;
    writer.log = [...writer.log, number];
    const receivers = this.#instances.filter(({ isConnected }) => isConnected);
    for (const each of receivers) each.log = writer.log;
    const names = receivers.map(({ name }) => name);
    if (!writer.waitsFor.every((name) => names.includes(name))) return;
    this.#confirmed.push(...writer.log.filter((each) => !this.#confirmed.includes(each)));
    this.#count("confirmed");
  }

  #claim(one: Instance): void {
    const { next } = judgeClaim(this.#record, { ...one.identity, self: one.name, now: 1 });
    if (one.role === "down" || next === null) return this.#count("refused");
    this.#store({ next });
    const missing = this.#confirmed.filter((each) => !one.log.includes(each));
    assert.deepEqual(missing, [], `${one.name} lacks transactions`);
    for (const each of this.#instances) each.isConnected = false;
    one.role = "writer";
    one.waitsFor = [];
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
        const isComplete = writer.waitsFor.includes(each.name) && each.log.length >= writer.since;
        return [each.name, { ...each.identity, isComplete }];
      }),
    );
    const { waitsFor, identity, name: self, isUncertain } = writer;
    const scene = { self, isUncertain, waitsFor, followers, now: 1 };
    const step = nextOfWriter(this.#record, { ...identity, ...scene });
    if (step?.step === "store") this.#change ??= { next: step.next, version: this.#version };
    if (step?.step === "end") writer.die();
    if (step?.step === "renew") {
      this.#store({ next: this.#record });
      writer.isUncertain = false;
    }
    if (step?.step !== "wait-for") return;
    writer.waitsFor = step.nodes;
    writer.since = writer.log.length;
  }

  #arrive(): void {
    const change = this.#change;
    this.#change = null;
    if (change === null || change.version !== this.#version) return;
    const [before, after] = [this.#record, change.next].map(({ current }) => Object.keys(current));
    this.#store(change);
    this.#count((after?.length ?? 0) > (before?.length ?? 0) ? "joined" : "left");
  }

  #store({ next }: { readonly next: ReplicatedDatabase }): void {
    this.#record = next;
    this.#version++;
  }
}

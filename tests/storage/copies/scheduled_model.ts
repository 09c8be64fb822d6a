/**
 * A model of three hosts with a scheduled copy, and of the record that a majority stores.
 *
 * It promises no more than a cluster does: the resource is placed on another node only after it has
 * stopped on the previous one. Everything else may happen at any time: hosts lose power between any
 * two steps, replicas lag, changes are stored late and their outcome is lost, links are cut,
 * drivers give up waiting, and no two clocks agree.
 */
import assert from "node:assert/strict";
import type { HeldSnapshot, ScheduledCopy } from "../../../mod/base/cluster/scheduled_copy.ts";
import type { Prng } from "../../../mod/base/prng.ts";
import {
  dispensable,
  nextStep,
  type ScheduledStep,
  timeHere,
  withReceived,
  withTaken,
} from "../../../mod/storage/copies/scheduled.ts";

/** One step of the model takes this long. */
const STEP_MS = 300;
const EVERY_MS = 60_000;
const MAX_LOSS_MS = 2 * EVERY_MS;

/** Writes, by their numbers. */
type Content = ReadonlySet<number>;

/** The record that a majority has stored. */
interface Stored {
  readonly copy: ScheduledCopy;
  readonly version: number;
  readonly runsOn: string | null;
}

interface Change {
  readonly by: Host;
  readonly life: number;
  readonly expect: number;
  readonly next: ScheduledCopy;
  readonly claims: boolean;
  readonly decidedAt: number;
}

class Host {
  readonly name: string;
  readonly clockOffset: number;
  isUp = true;
  life = 1;
  known: Stored;
  data: Set<number> | null = null;
  isReadOnly = false;
  readonly snapshots = new Map<string, Content>();
  /** Data that was set aside. */
  readonly rescued: Content[] = [];
  start: "none" | "asked" | "claimed" = "none";
  isRunning = false;
  /** The host's current action; it decides again only after finishing it. */
  doing: (() => void) | null = null;
  isStoring = false;

  constructor(name: string, clockOffset: number, known: Stored) {
    this.name = name;
    this.clockOffset = clockOffset;
    this.known = known;
  }
}

export class ScheduledModel {
  readonly #prng: Prng;
  readonly #hosts: readonly Host[];
  /** Pairs of hosts that do not reach each other. */
  readonly #cut = new Set<string>();
  readonly #writtenAt = new Map<number, number>();
  /** Writes that a takeover has left behind, with permission. */
  readonly #left = new Set<number>();
  #changes: Change[] = [];
  #stored: Stored;
  #now = 10_000_000;
  #isCalm = false;
  /** How often something fails, and how often a majority is slow; both vary by run. */
  readonly #failures: number;
  readonly #delays: number;
  /** Counts of the events that a test must have covered. */
  readonly seen = {
    whole: 0,
    lossy: 0,
    accepted: 0,
    refusals: 0,
    rescues: 0,
    discards: 0,
    late: 0,
  };

  constructor(prng: Prng) {
    this.#prng = prng;
    this.#failures = 0.15 * prng.fraction();
    this.#delays = prng.fraction();
    const copy: ScheduledCopy = {
      ...{ path: "/srv/shop", everyMs: EVERY_MS, maxLossMs: MAX_LOSS_MS, since: 1 },
      ...{ source: "a", term: 1, origin: null, accepted: null },
      ...{ hasRun: false, isWhole: false, isFinal: false },
      ...{ snapshots: { a: null, b: null, c: null }, faults: {} },
    };
    this.#stored = { copy, version: 1, runsOn: null };
    this.#hosts = ["a", "b", "c"].map((name) =>
      new Host(name, prng.between(0, 9_000_000), this.#stored)
    );
    this.#host("a").data = new Set();
  }

  /** Performs one random step, anywhere. */
  step(): void {
    this.#now += STEP_MS;
    const host = this.#any();
    const usual = [
      () => this.#write(),
      () => this.#write(),
      () => this.#work(host),
      () => this.#work(host),
      () => this.#work(host),
      () => this.#work(host),
      () => this.#decide(),
      () => this.#decide(),
      () => this.#learn(host),
      () => this.#learn(host),
      () => this.#ask(host),
      () => this.#recover(),
    ];
    const failures = [
      () => this.#power(host),
      () => this.#restart(host),
      () => this.#move(),
      () => this.#flip(host, this.#any()),
      () => void (host.isStoring = false),
      () => void (host.isRunning || (host.start = "none")),
      () => this.#accept(host),
    ];
    const isFailure = !this.#isCalm && this.#prng.chance(this.#failures);
    this.#prng.pick(isFailure ? failures : usual)?.();
  }

  /** Repairs everything; returns whether the resource runs again, and every node has a copy. */
  recovers(): boolean {
    this.#isCalm = true;
    this.#cut.clear();
    for (const host of this.#hosts) host.isUp = true;
    if (this.#stored.runsOn === null) this.#move();
    for (let round = 0; round < 3000; round++) {
      this.step();
      for (const host of this.#hosts) host.isStoring &&= this.#changes.length > 0;
    }
    this.#assertNothingRemoved();
    const { copy } = this.#stored;
    return this.#hosts.some(({ isRunning }) => isRunning) &&
      this.#hosts.every(({ name }) => copy.snapshots[name] !== null);
  }

  #any(): Host {
    return this.#prng.pick(this.#hosts) ?? this.#host("a");
  }

  #host(name: string): Host {
    const host = this.#hosts.find((each) => each.name === name);
    assert.ok(host !== undefined);
    return host;
  }

  #reaches(one: Host, other: Host): boolean {
    const isCut = this.#cut.has([one.name, other.name].toSorted().join());
    return one.isUp && other.isUp && !isCut;
  }

  #clock(host: Host): number {
    return this.#now + host.clockOffset;
  }

  #write(): void {
    for (const host of this.#hosts) {
      if (!host.isRunning) continue;
      assert.ok(
        host.data !== null && !host.isReadOnly,
        `${host.name} runs on data that is not open`,
      );
      const write = this.#writtenAt.size + 1;
      host.data.add(write);
      this.#writtenAt.set(write, this.#now);
    }
  }

  /** A host starts its next step, or finishes the current one. */
  #work(host: Host): void {
    if (!host.isUp || host.isStoring) return;
    if (host.doing !== null) {
      const { doing } = host;
      host.doing = null;
      return doing();
    }
    const { copy, version, runsOn } = host.known;
    const here = [...host.snapshots.keys()];
    for (const id of dispensable(copy, { self: host.name, here })) host.snapshots.delete(id);
    const source = this.#host(copy.source);
    const step = nextStep(copy, {
      ...{ self: host.name, now: this.#clock(host), runsOn },
      isSourceAlive: this.#hosts.some((each) => each !== source && this.#reaches(each, source)),
      data: host.data === null ? "none" : host.isReadOnly ? "read-only" : "writable",
      ...{ snapshots: [...host.snapshots.keys()], start: host.start },
    });
    if (step?.step === "store") return this.#propose(host, step.next, version, step.claims);
    if (step !== null) host.doing = () => this.#carryOut(host, step, this.#now);
  }

  #carryOut(host: Host, step: Exclude<ScheduledStep, { step: "store" }>, begunAt: number): void {
    const at = begunAt - STEP_MS + host.clockOffset;
    switch (step.step) {
      case "answer":
        return this.#answer(host, step.refusal);
      case "open":
      case "close":
        assert.ok(
          !host.isRunning || step.step === "open",
          "the data of a resource that runs is closed",
        );
        host.isReadOnly = step.step === "close";
        return;
      case "restore":
        assert.equal(host.data, null);
        host.data = new Set(host.snapshots.get(step.id));
        host.isReadOnly = false;
        return;
      case "set-aside":
        assert.ok(!host.isRunning, "the data of a resource that runs is taken away");
        if (step.keeps) host.rescued.push(host.data ?? new Set());
        this.seen[step.keeps ? "rescues" : "discards"]++;
        host.data = null;
        for (const id of step.covers) host.snapshots.delete(id);
        return;
      case "keep":
        host.rescued.push(host.snapshots.get(step.id) ?? new Set());
        for (const id of [step.id, ...step.covers]) host.snapshots.delete(id);
        return;
      case "take":
        assert.ok(!host.snapshots.has(step.id), "two snapshots have the same name");
        host.snapshots.set(step.id, new Set(host.data));
        return this.#record(host, (copy) => withTaken(copy, host.name, { ...step, at }));
      case "receive":
        return this.#receive(host, step.newest);
      case "fail":
        assert.fail(step.why);
    }
  }

  #receive(host: Host, { id, at: takenAt }: HeldSnapshot): void {
    const source = this.#host(host.known.copy.source);
    const content = source.snapshots.get(id);
    if (!this.#reaches(host, source) || content === undefined) return;
    const askedAt = this.#clock(host);
    const sourceNow = this.#clock(source);
    const arrive = () => {
      if (this.#prng.chance(0.7)) return void (host.doing = arrive);
      const isTorn = this.#prng.chance(0.2);
      if (isTorn) return;
      host.snapshots.set(id, content);
      const at = timeHere({ askedAt, sourceNow, takenAt });
      this.#record(host, (copy) => withReceived(copy, host.name, { id, at }));
    };
    host.doing = arrive;
  }

  #record(host: Host, change: (copy: ScheduledCopy) => ScheduledCopy | null): void {
    const next = change(host.known.copy);
    if (next !== null) this.#propose(host, next, host.known.version, false);
  }

  #propose(by: Host, next: ScheduledCopy, expect: number, claims: boolean): void {
    by.isStoring = true;
    this.#changes.push({ by, life: by.life, expect, next, claims, decidedAt: this.#now });
  }

  /** A majority answers one of the pending changes, in any order. */
  #decide(): void {
    if (!this.#isCalm && this.#prng.chance(this.#delays)) return;
    const [change] = this.#changes.splice(this.#prng.between(0, this.#changes.length), 1);
    if (change === undefined) return;
    const { by, life, expect, next, claims } = change;
    const isWaiting = by.isUp && by.life === life && by.isStoring;
    if (expect === this.#stored.version) {
      if (next.source !== this.#stored.copy.source) this.#assertPermitted(change);
      if (!isWaiting) this.seen.late++;
      this.#stored = { ...this.#stored, copy: next, version: expect + 1 };
      if (isWaiting) {
        this.#learn(by);
        if (claims && by.start === "asked") by.start = "claimed";
      }
      this.#assertHeld();
    }
    if (isWaiting) by.isStoring = false;
  }

  /** A takeover may leave behind only what is permitted, or what an administrator has accepted. */
  #assertPermitted({ next, by, decidedAt }: Change): void {
    const { copy } = this.#stored;
    const origin = by.snapshots.get(next.origin ?? "");
    assert.ok(origin !== undefined, `${by.name} takes over without the snapshot ${next.origin}`);
    const missing = [...this.#writtenAt].filter(([write]) =>
      !origin.has(write) && !this.#left.has(write)
    );
    const isAccepted = copy.accepted?.node === by.name;
    const old = missing.filter(([, at]) => at < decidedAt - MAX_LOSS_MS);
    if (!isAccepted) assert.deepEqual(old, [], `${by.name} takes over without old writes`);
    if (next.isWhole) assert.deepEqual(missing, [], `${by.name} does not have everything`);
    for (const [write] of missing) this.#left.add(write);
    this.seen[next.isWhole ? "whole" : isAccepted ? "accepted" : "lossy"]++;
  }

  /** The record names only data that a host has. */
  #assertHeld(): void {
    for (const host of this.#hosts) {
      const id = this.#stored.copy.snapshots[host.name]?.id;
      assert.ok(id === undefined || host.snapshots.has(id), `${host.name} does not have ${id}`);
    }
  }

  /** Data that a takeover has left behind still exists on a host. */
  #assertNothingRemoved(): void {
    const kept = this.#hosts.flatMap((
      { data, rescued },
    ) => [data ?? new Set<number>(), ...rescued]);
    const gone = [...this.#left].filter((write) => !kept.some((content) => content.has(write)));
    assert.deepEqual(gone, [], "what nobody took over was removed");
  }

  #learn(host: Host): void {
    if (host.isUp) host.known = this.#stored;
  }

  /** The resource's driver asks, on the node on which the cluster has placed it. */
  #ask(host: Host): void {
    if (host.isUp && !host.isRunning && host.known.runsOn === host.name && host.start === "none") {
      if (this.#stored.runsOn === host.name) host.start = "asked";
    }
  }

  #answer(host: Host, refusal: string | null): void {
    // The driver may have given up, and may even ask again.
    if (host.start === "none") return;
    host.start = "none";
    if (refusal !== null) {
      this.seen.refusals++;
      if (this.#isCalm) this.#move();
      return;
    }
    const { data } = host;
    assert.ok(data !== null && !host.isReadOnly, `${host.name} starts without open data`);
    const wrong = [...this.#writtenAt.keys()].filter((write) =>
      data.has(write) === this.#left.has(write)
    );
    assert.deepEqual(wrong, [], `${host.name} starts with other data than the cluster's`);
    host.isRunning = true;
  }

  /**
   * The cluster stops the resource, or knows that it has stopped, and places it on another node.
   */
  #move(): void {
    const { runsOn } = this.#stored;
    const former = this.#host(runsOn ?? "a");
    former.isRunning = false;
    former.start = "none";
    const next = this.#prng.pick(this.#hosts.filter(({ isUp }) => isUp));
    this.#stored = { ...this.#stored, runsOn: next?.name ?? null };
  }

  /** The cluster finds out that the resource's node is dead. */
  #recover(): void {
    const owner = this.#hosts.find(({ name }) => name === this.#stored.runsOn);
    if (owner?.isUp !== true && this.#prng.chance(0.2)) this.#move();
  }

  #power(host: Host): void {
    if (host.isUp && this.#prng.chance(0.5)) return;
    host.isUp = !host.isUp;
    if (host.isUp) return;
    this.#restart(host);
    host.isRunning = false;
  }

  /** The daemon restarts while the resource keeps running. */
  #restart(host: Host): void {
    host.life++;
    host.isStoring = false;
    host.start = "none";
    host.doing = null;
  }

  #flip(one: Host, other: Host): void {
    const line = [one.name, other.name].toSorted().join();
    if (!this.#cut.delete(line)) this.#cut.add(line);
  }

  /** An administrator accepts the data loss of a takeover by this host. */
  #accept({ name }: Host): void {
    const { copy, version } = this.#stored;
    const held = copy.snapshots[name] ?? null;
    if (held === null || copy.source === name || this.#prng.chance(0.7)) return;
    const accepted = { node: name, id: held.id };
    this.#stored = { ...this.#stored, copy: { ...copy, accepted }, version: version + 1 };
  }
}

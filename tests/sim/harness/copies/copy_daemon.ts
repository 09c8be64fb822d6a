/**
 * How one simulated daemon manages the copies on its host: the counterpart of `mod/daemon/copies/`,
 * with the same decision logic.
 *
 * @module
 */
import { diskPath, type ReplicatedDisk } from "../../../../mod/base/cluster/replicated_disk.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { openDiskRecords } from "../../../../mod/runtime/mod.ts";
import {
  type CopyDecision,
  CopyDecisions,
  type CopyQuestion,
  type CopyStep,
  type KnownDisk,
  type RecordStore,
  showsPeerCurrent,
  withComparison,
} from "../../../../mod/storage/mod.ts";
import type { Fact } from "../../../../mod/streams.ts";
import { type DaemonParts, RecordRequests, type Resume } from "../host/record_requests.ts";
import { draw, type Range } from "../../../../mod/sim/options.ts";
import { uuidOf } from "./drbd.ts";
import { DISK, type SimReplicatedDisk } from "./replicated_disk.ts";
import type { CopyNode } from "../../../../mod/storage/copies/copy_node.ts";

/** Time until the daemon learns that DRBD's state has changed. */
const STATE_MS: Range = [0.5, 40];
/**
 * How often the daemon rechecks unanswered queries from DRBD's handlers, as in
 * `mod/daemon/copies/service.ts`.
 */
const AGAIN_MS: Millis = 1000;

export type ReportCode = Extract<CopyStep<CopyQuestion>, { readonly step: "report" }>["code"];

export interface CopyDaemonParts extends DaemonParts {
  readonly disk: SimReplicatedDisk;
  /** Called when the daemon reports something that an administrator must decide or do. */
  readonly onReport: (code: ReportCode) => void;
}

export class CopyDaemon implements CopyNode {
  readonly store: RecordStore<ReplicatedDisk>;
  readonly #parts: CopyDaemonParts;
  readonly #at: number;
  readonly #decisions = new CopyDecisions<CopyQuestion>(this);
  readonly #requests: RecordRequests;
  #isBusy = false;
  #isChecking = false;
  /**
   * True if `look()`, which answers DRBD's queries, was called again before it had finished, so
   * that it must run once more.
   */
  #isBehind = false;

  constructor(parts: CopyDaemonParts) {
    this.#parts = parts;
    this.#requests = new RecordRequests("disk", parts);
    this.store = openDiskRecords(parts.runtime, this.#requests, this.#decisions.states);
    this.#at = parts.node.host.index;
    const place = parts.disk.places[this.#at];
    if (place === undefined) return;
    const delayMs = draw(parts.prng, STATE_MS);
    place.onState = (lines) => this.#requests.after(delayMs, () => this.#take(lines));
    place.helpers.onQuestion = () => this.#requests.after(0, () => this.look());
    place.onState(place.lines);
    this.#tick();
  }

  #take(lines: string): void {
    for (const line of lines.split("\n")) this.#decisions.states.take(line);
    this.store.tendSoon();
    this.look();
  }

  get self(): string {
    return this.#parts.node.name;
  }

  get boot(): string {
    return uuidOf(this.#parts.node.host.boots);
  }

  now(): number {
    return Math.round(this.#parts.world.now);
  }

  read(name: string): KnownDisk {
    const { record: disk, version } = this.store.read(name);
    return { disk, version };
  }

  onFact(fact: Fact): void {
    this.#requests.onFact(fact);
    this.store.onFact(fact);
    if (fact.fact !== "config.applied") return;
    if (!fact.whole && !fact.changes.some(({ path }) => path === diskPath(DISK))) return;
    this.#requests.after(0, () => {
      if (this.read(DISK).disk?.nodes.includes(this.self) !== true) return;
      this.#parts.disk.setUp(this.#at, (seal) => this.#decisions.proofs.seals.noteSeal(DISK, seal));
      this.look();
    });
  }

  /**
   * Answers the pending queries from DRBD's handlers, and updates the record of current copies if
   * necessary. Only one such check runs at a time.
   */
  look(): void {
    const place = this.#parts.disk.places[this.#at];
    if (place !== undefined) this.#check();
    this.#isBehind = this.#isBusy;
    if (this.#isBusy || place === undefined) return;
    this.#isBusy = true;
    const { questions } = place.helpers;
    this.#carryOut(this.#decisions.answerAll(questions), (isDone) => {
      if (!isDone) return this.#rest();
      this.#carryOut(this.#decisions.record(DISK), () => this.#rest());
    });
  }

  /** Detaches and seals the copy, just before its host goes down; returns whether it did. */
  seal(): boolean {
    return this.#decisions.proofs.seals.maySeal(DISK) && this.#parts.disk.seal(this.#at, this.boot);
  }

  /** Ends a requested comparison, if this node is the writer. Blocks are not modelled, so none differ. */
  compare(): void {
    const { disk, version } = this.read(DISK);
    const state = this.#decisions.states.of(DISK);
    if (disk?.comparison?.ended !== null || !state?.isPrimary || !state.isConnected) return;
    const outcome = { self: this.self, asked: disk.comparison.asked, differed: 0, now: this.now() };
    const change = { version, disk: withComparison(disk, outcome), reason: "they were compared" };
    this.#perform({ step: "change", name: DISK, change }, () => this.look());
  }

  /** Checks this host's copy beside the answers, as the daemon does. */
  #check(): void {
    if (this.#isChecking) return;
    this.#isChecking = true;
    this.#carryOut(this.#decisions.proofs.check(DISK), () => this.#isChecking = false);
  }

  #rest(): void {
    this.#isBusy = false;
    if (this.#isBehind) this.look();
  }

  #tick(): void {
    this.#requests.after(AGAIN_MS, () => {
      this.look();
      this.store.tendSoon();
      this.#tick();
    });
  }

  /**
   * Runs the steps that the generator `decision` yields, then tells `done` whether all of them were
   * carried out.
   */
  #carryOut(decision: CopyDecision<CopyQuestion>, done: (isDone: boolean) => void): void {
    const go: Resume = (result) => {
      if (result === null) return done(false);
      const next = decision.next(result);
      if (next.done === true) return done(true);
      this.#perform(next.value, go);
    };
    go(true);
  }

  #perform(step: CopyStep<CopyQuestion>, resume: Resume): void {
    const { disk, prng, say } = this.#parts;
    switch (step.step) {
      case "answer":
        say(`${step.question.event}: answer ${step.status}`);
        disk.places[this.#at]?.helpers.answer(step.question.id, step.status);
        return resume(true);
      case "confirm": {
        const isCurrent = showsPeerCurrent(disk.places[this.#at]?.lines ?? "", step.name);
        return this.#requests.after(draw(prng, STATE_MS), () => resume(isCurrent));
      }
      case "inspect":
        return this.#inspect(step.take, resume);
      case "first-sync":
        // The simulated disk is never new.
        return resume(null);
      case "use-old": {
        const drbd = disk.places[this.#at]?.drbd;
        if (drbd?.isWhole) drbd.own = "UpToDate";
        return resume(true);
      }
      case "command":
        say(`drbdadm ${step.verb}`);
        disk.command(this.#at, step.verb);
        return resume(true);
      case "report":
        say(step.text);
        this.#parts.onReport(step.code);
        return resume(true);
      case "barrier":
        return this.store.barrier(step.name, resume);
      case "change": {
        const { version, disk: next, reason } = step.change;
        say(`current=${next.current}, because ${reason}`);
        return this.store.change(
          step.name,
          { next, version, reason },
          (isStored) => resume(isStored === true),
        );
      }
    }
  }

  #inspect(take: (output: string) => void, resume: Resume): void {
    const { disk, prng } = this.#parts;
    const drbd = disk.places[this.#at]?.drbd;
    if (drbd?.isUp === true && drbd.own !== "Diskless") take(drbd.metadata);
    this.#requests.after(draw(prng, STATE_MS), () => {
      resume(true);
      this.look();
    });
  }
}

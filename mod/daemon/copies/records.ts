/**
 * Carries out the decisions of `mod/storage/copies/` on this host: answers DRBD's queries, and
 * records in the configuration tree which copies are current.
 *
 * @module
 */
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { openDiskRecords } from "../../runtime/mod.ts";
import { nameOf } from "../../base/cluster/cluster.ts";
import {
  type CopyDecision,
  CopyDecisions,
  type CopySeals,
  type CopyStep,
  type DiskChange,
  type DrbdStates,
  type KnownDisk,
  type RecordStore,
  showsPeerCurrent,
} from "../../storage/mod.ts";
import { runBounded } from "../../host/linux/system/command.ts";
import type { TreeParts } from "../members/edit_tree_file.ts";
import type { Recorder } from "../recorder/event_log.ts";
import type { AnswerPipes, AskedQuestion } from "./pipes.ts";
import { must, run } from "./programs.ts";
import { awaitOutcome, majorityRequests } from "./record_requests.ts";
import { readBoot } from "./sealing.ts";
import { beginFirstSync, useOldCopy } from "./setup.ts";

const COMMAND = { limitMs: 60_000, bytesMax: 10_000 };

/** What {@link CopyRecords} needs from the running member. */
export interface RecordParts extends TreeParts {
  readonly recorder: Pick<Recorder, "write">;
}

export class CopyRecords {
  readonly boot = readBoot();
  readonly store: RecordStore<ReplicatedDisk>;
  /** The service of the volumes replaces this, because it knows their guests. */
  isContested: (name: string) => boolean = () => false;
  readonly #parts: RecordParts;
  readonly #pipes: AnswerPipes;
  readonly #decisions: CopyDecisions<AskedQuestion>;
  readonly #adjusting = new Set<string>();

  constructor(parts: RecordParts, pipes: AnswerPipes) {
    this.#parts = parts;
    this.#pipes = pipes;
    this.#decisions = new CopyDecisions(this);
    this.store = openDiskRecords(parts.runtime, majorityRequests(parts), this.states);
  }

  /** The name of this node. */
  get self(): string {
    const { spec, self } = this.#parts.runtime;
    return nameOf(spec, self);
  }

  /** The states that DRBD reports on this host. */
  get states(): DrbdStates {
    return this.#decisions.states;
  }

  get seals(): CopySeals {
    return this.#decisions.proofs.seals;
  }

  now(): number {
    return Date.now();
  }

  read(name: string): KnownDisk {
    const { record: disk, version } = this.store.read(name);
    return { disk, version };
  }

  /** Updates a disk's record if it still has the given version; returns whether it did. */
  change(name: string, { version, disk: next, reason }: DiskChange): Promise<boolean> {
    return new Promise((resolve) =>
      this.store.change(name, { next, version, reason }, (isStored) => resolve(isStored === true))
    );
  }

  /** Waits until this node knows whether it may use a disk. Throws if that needs a missing majority. */
  async barrier(name: string): Promise<void> {
    await awaitOutcome((done) => this.store.barrier(name, done));
  }

  forget(name: string): void {
    this.#decisions.forget(name);
  }

  /** Has DRBD apply a disk's resource file, which attaches and connects the copy. */
  async adjust(name: string): Promise<void> {
    this.#adjusting.add(name);
    await must("drbdadm", "adjust", name).finally(() => this.#adjusting.delete(name));
  }

  isAdjusting(name: string): boolean {
    return this.#adjusting.has(name);
  }

  /** Answers all queries that can be answered now. */
  async answerAll(): Promise<void> {
    await this.#carryOut(this.#decisions.answerAll(this.#pipes.waiting()));
  }

  /** Records what DRBD reports: that the copies are in sync again, or that one is old. */
  async record(name: string): Promise<void> {
    await this.#carryOut(this.#decisions.record(name));
  }

  /** True if this node's copy is known to hold what the record expects. */
  isProven(name: string): boolean {
    const { disk } = this.read(name);
    return disk !== null && this.#decisions.proofs.isProven(name, disk);
  }

  /** Checks that this node's copy holds what the record expects, and records what it holds. */
  async check(name: string): Promise<void> {
    await this.#carryOut(this.#decisions.proofs.check(name));
  }

  async #carryOut(decision: CopyDecision<AskedQuestion>): Promise<void> {
    let next = decision.next();
    // deno-lint-ignore no-await-in-loop -- each step waits for the result of the one before
    while (next.done !== true) next = decision.next(await this.#perform(next.value));
  }

  async #perform(step: CopyStep<AskedQuestion>): Promise<boolean> {
    switch (step.step) {
      case "change":
        return await this.change(step.name, step.change);
      case "barrier":
        await this.barrier(step.name);
        return true;
      case "confirm":
        return showsPeerCurrent(await must("drbdsetup", "events2", "--now", step.name), step.name);
      case "inspect": {
        const { code, output } = await run("drbdsetup", "get-gi", String(step.minor));
        if (code === 0) step.take(output);
        return true;
      }
      case "first-sync":
        await beginFirstSync(step.name, this.read(step.name).disk);
        return true;
      case "use-old":
        await useOldCopy(step.name);
        return true;
      case "command":
        // Do not wait for drbdadm: it might not exit until the daemon has answered a query from
        // DRBD, and waiting here would block that answer.
        runBounded(["drbdadm", step.verb, step.name], COMMAND).catch(() => {});
        return true;
      case "answer":
        this.#pipes.answer(step.name, step.question, step.status);
        return true;
      case "report": {
        const { code } = step;
        const text = `disk ${step.name}: ${step.text}`;
        this.#parts.recorder.write({ stream: "storage", text, routine: false, code });
        return true;
      }
    }
  }
}

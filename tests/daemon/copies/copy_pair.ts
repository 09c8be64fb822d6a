/** The keepers of a scheduled copy on two hosts, and a record that they share in place of the cluster's. */
import type { ScheduledCopy } from "../../../mod/base/cluster/scheduled_copy.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { CopyKeeper } from "../../../mod/daemon/copies/scheduled/keeper.ts";
import type { ShellPrefix } from "../../../mod/daemon/copies/scheduled/volume.ts";
import { pause } from "../../support/local_cluster.ts";

const LIMIT_SECONDS = 60;

export const NAMES = ["a", "b"] as const;
export type Name = typeof NAMES[number];

/** How scripts run on the two hosts. */
export interface Shells {
  readonly here: (name: Name) => ShellPrefix;
  /** From the other host. */
  readonly there: (name: Name, port?: number) => ShellPrefix;
}

function refuseWithoutMajority(): Promise<never> {
  return Promise.reject(new ProblemError("config.no-quorum", "there is no majority"));
}

export class CopyPair {
  readonly #shells: Shells;
  readonly #limitSeconds: number;
  readonly #keepers = new Map<Name, CopyKeeper>();
  #version = 1;
  #clock = Date.now();
  copy: ScheduledCopy;
  /** The node on which the cluster has placed the resource. */
  runsOn: Name | null = "a";
  /** The nodes that are alive. */
  readonly alive = new Set<string>(NAMES);
  /** Without a majority, the record can be read, but not changed. */
  hasMajority = true;
  /** The driver's pending request, by node. */
  readonly #questions = new Map<Name, string>();
  readonly answers = new Map<Name, string | null>();
  readonly said: string[] = [];

  constructor(path: string, shells: Shells, limitSeconds = LIMIT_SECONDS) {
    this.#shells = shells;
    this.#limitSeconds = limitSeconds;
    this.copy = {
      ...{ path, everyMs: 900_000, maxLossMs: 1_800_000, since: this.#clock },
      ...{ source: "a", term: 1, origin: null, accepted: null },
      ...{ hasRun: false, isWhole: false, isFinal: false },
      ...{ snapshots: { a: null, b: null }, faults: {} },
    };
  }

  async endKeepers(): Promise<void> {
    for (const keeper of this.#keepers.values()) await keeper.close();
  }

  /** Changes the record, as a command does. */
  write(copy: ScheduledCopy): void {
    this.copy = copy;
    this.#version++;
  }

  /** Lets time pass. */
  pass(minutes: number): void {
    this.#clock += minutes * 60_000;
  }

  /** Makes a request on a node, as the resource's driver does. */
  ask(name: Name): void {
    this.#questions.set(name, crypto.randomUUID());
    this.answers.delete(name);
  }

  /** Terminates a node's daemon, as in a crash. */
  forget(name: Name): void {
    this.#keepers.delete(name);
  }

  /** Runs the nodes until the condition holds. */
  async until(what: string, isSo: () => boolean, names: readonly Name[] = NAMES): Promise<void> {
    const end = performance.now() + this.#limitSeconds * 1000;
    while (!isSo()) {
      if (performance.now() > end) throw new Error(`${what}: ${JSON.stringify(this.copy)}`);
      await Promise.all(names.map((name) => this.#keeper(name).work()));
      await pause(20);
      this.#clock += 20;
    }
  }

  /** Waits until there is a new snapshot, and every node has it. */
  async copied(): Promise<void> {
    const before = this.copy.snapshots[this.copy.source]?.id;
    await this.until("all nodes have a snapshot", () => {
      const ids = NAMES.map((name) => this.copy.snapshots[name]?.id);
      return ids[0] !== undefined && ids[0] !== before && new Set(ids).size === 1;
    });
  }

  /** Tries to start the resource on a node; returns why it may not start, or null. */
  async starts(name: Name): Promise<string | null> {
    this.runsOn = name;
    this.ask(name);
    const alive = NAMES.filter((each) => this.alive.has(each));
    await this.until(`it starts on ${name}`, () => this.answers.has(name), alive);
    return this.answers.get(name) ?? null;
  }

  #keeper(name: Name): CopyKeeper {
    const keeper = this.#keepers.get(name) ?? new CopyKeeper("shop", {
      self: name,
      read: () => ({ copy: this.copy, version: this.#version, runsOn: this.runsOn }),
      change: (next, version) => {
        if (!this.hasMajority) return refuseWithoutMajority();
        if (version !== this.#version) return Promise.resolve(false);
        this.copy = next;
        this.#version++;
        return Promise.resolve(true);
      },
      barrier: () => this.hasMajority ? Promise.resolve() : refuseWithoutMajority(),
      isAlive: (node) => this.alive.has(node),
      questions: () => [this.#questions.get(name) ?? []].flat(),
      answer: (questions, refusal) => {
        if (questions.length === 0) return;
        this.#questions.delete(name);
        this.answers.set(name, refusal);
      },
      say: (text) => void this.said.push(text),
      here: this.#shells.here(name),
      there: (node, port) => this.#shells.there(node as Name, port),
      now: () => this.#clock,
    });
    this.#keepers.set(name, keeper);
    return keeper;
  }
}

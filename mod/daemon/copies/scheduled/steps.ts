/** Carries out the individual steps of a scheduled copy on this host. @module */
import {
  type HeldSnapshot,
  isThinPath,
  type ScheduledCopy,
  type SnapshotId,
} from "../../../base/cluster/scheduled_copy.ts";
import {
  type CopyScene,
  dispensable,
  type HostData,
  mustAskOthers,
  nextStep,
  type ScheduledStep,
  type SnapshotLists,
  timeHere,
  withReceived,
  withTaken,
} from "../../../storage/mod.ts";
import { Subvolume } from "./subvolume.ts";
import { ThinVolume } from "./thin_volume.ts";
import { briefly, receive } from "./transfer.ts";
import type { CopyVolume, ShellPrefix } from "./volume.ts";

/**
 * Maximum number of attempts to update a copy's record in the configuration tree when other nodes
 * change it concurrently.
 */
const TRIES_MAX = 8;

/**
 * A scheduled copy's record, and the node to which its resource was assigned when the record was
 * read.
 */
export interface KnownCopy {
  /**
   * The copy's record in the configuration tree; null if there is none, or if it cannot be read.
   */
  readonly copy: ScheduledCopy | null;
  readonly version: number;
  /**
   * The node on which the disk's resource is running, or may still be running; null if there is
   * none.
   */
  readonly runsOn: string | null;
}

/** What a scheduled copy needs from its node. */
export interface CopyParts {
  /** The name of this node. */
  readonly self: string;
  readonly read: () => KnownCopy;
  /**
   * Updates the copy's record in the configuration tree, provided that it still has the given
   * version; returns false if the version differs. Throws a ProblemError if the outcome is unknown,
   * or if there is no majority.
   */
  readonly change: (next: ScheduledCopy, version: number, reason: string) => Promise<boolean>;
  /** Waits until this node has applied all changes committed so far. */
  readonly barrier: () => Promise<void>;
  /** True if any node receives signs of life from the given node. */
  readonly isAlive: (node: string) => boolean;
  /**
   * The unanswered queries from resource drivers that are waiting for permission to start the
   * resource.
   */
  readonly questions: () => readonly string[];
  /** Answers start requests from resource drivers; `refusal` is null if the resource may start. */
  readonly answer: (questions: readonly string[], refusal: string | null) => void;
  /** Logs an event. `code` is null for events that are part of normal operation. */
  readonly say: (text: string, code: string | null) => void;
  /** The command prefix that runs a script on this host. */
  readonly here: ShellPrefix;
  /** The same for another host. `port` is that of its sshd, if the record has one. */
  readonly there: (node: string, port?: number) => ShellPrefix;
  /** Returns the current time, in milliseconds since 1970. */
  readonly now: () => number;
}

/** A step, and the state that it is based on. */
export interface Decision {
  readonly step: ScheduledStep;
  readonly copy: ScheduledCopy;
  readonly version: number;
  readonly questions: readonly string[];
}

export class CopySteps {
  readonly #name: string;
  readonly #parts: CopyParts;
  /**
   * The requests to start the resource that were pending when a majority recorded this node as the
   * source of the scheduled copy.
   */
  #claimed: readonly string[] = [];

  constructor(name: string, parts: CopyParts) {
    this.#name = name;
    this.#parts = parts;
  }

  #host(copy: ScheduledCopy, shell = this.#parts.here): CopyVolume {
    const Volume = isThinPath(copy.path) ? ThinVolume : Subvolume;
    return new Volume(this.#name, copy, shell);
  }

  #there(copy: ScheduledCopy, node: string): ShellPrefix {
    return this.#parts.there(node, copy.sshPorts?.[node]);
  }

  /** Decides what to do next; null if there is nothing. Throws an Error if this host cannot take part. */
  async decide(): Promise<Decision | null> {
    const { self, now, isAlive } = this.#parts;
    const { copy, version, runsOn } = this.#parts.read();
    if (copy === null || !Object.hasOwn(copy.snapshots, self)) return null;
    const questions = this.#parts.questions();
    const isClaimed = questions.every((id) => this.#claimed.includes(id));
    const scene: CopyScene = {
      ...await this.#look(copy),
      ...{ self, runsOn, now: now(), isSourceAlive: isAlive(copy.source) },
      start: questions.length === 0 ? "none" : isClaimed ? "claimed" : "asked",
    };
    const alone = nextStep(copy, scene);
    const step = mustAskOthers(copy, alone)
      ? nextStep(copy, { ...scene, others: await this.#lookAtOthers(copy), now: now() })
      : alone;
    return step === null ? null : { step, copy, version, questions };
  }

  /** Lists the snapshots of the other hosts. One that does not answer compares itself later. */
  async #lookAtOthers(copy: ScheduledCopy): Promise<SnapshotLists> {
    const { self, here, isAlive } = this.#parts;
    const nodes = Object.keys(copy.snapshots).filter((node) => node !== self && isAlive(node));
    const lists = nodes.map(async (node) => {
      const host = this.#host(copy, briefly(here, this.#there(copy, node)));
      const state = await host.look().catch(() => null);
      return [node, state?.snapshots ?? []] as const;
    });
    return new Map(await Promise.all(lists));
  }

  /** Inspects the data and snapshots on this host, and sets the host up on first use. */
  async #look(copy: ScheduledCopy): Promise<HostData> {
    const { path, source } = copy;
    const { self } = this.#parts;
    const host = this.#host(copy);
    const { data, isSetUp, ...rest } = await host.look();
    if (data === "other") throw new Error(`"${path}" is not ${host.kind}`);
    if (isSetUp) return { data, ...rest };
    // An administrator has put data on a new host, and has chosen it.
    const isChosen = copy.chosen === self && data !== "none";
    if (copy.snapshots[self] !== null && !isChosen) {
      throw new Error(
        `"${host.place}" is missing: check whether its storage is available; if that was ` +
          `replaced, run ${host.resetCommand}`,
      );
    }
    if (source === self && data === "none") throw new Error(`"${path}" does not exist`);
    if (source !== self && data !== "none" && !isChosen) {
      throw new Error(`"${path}" already exists, and the copy would replace it`);
    }
    await host.setUp();
    return { data, ...rest };
  }

  /** Throws an Error with the reason if the step fails. `signal` aborts a transfer. */
  async carryOut(decision: Decision, signal: AbortSignal): Promise<void> {
    const { step, copy, questions } = decision;
    const { self, now, answer } = this.#parts;
    const host = this.#host(copy);
    switch (step.step) {
      case "store":
        return await this.#store(step, decision);
      case "answer":
        return answer(questions, step.refusal);
      case "open":
      case "close":
        return await host.setReadOnly(step.step === "close");
      case "restore":
        return await host.restore(step.id);
      case "set-aside":
        if (step.keeps) this.#tellKept(copy, await host.keepData(new Date(now())));
        else await host.discard();
        return;
      case "keep":
        this.#tellKept(copy, await host.keepSnapshot(step.id, new Date(now())));
        return await host.remove(step.covers);
      case "take": {
        const { id, isFinal } = step;
        // Without a majority the snapshot could not be recorded, and each look would take another.
        await this.#parts.barrier();
        const held = { id, at: now() };
        await host.take(held);
        const seen = await this.#look(copy);
        return await this.#record(id, (each) => withTaken(each, self, { ...held, isFinal }, seen));
      }
      case "receive": {
        const held = await this.#receive(step, copy, signal).catch((error) => {
          // Ignore a failed transfer if the source node has a newer snapshot by now: it has removed
          // the one that was requested.
          if (this.#parts.read().copy?.snapshots[copy.source]?.id !== step.newest.id) return null;
          throw error;
        });
        if (held === null) return;
        return await this.#record(held.id, (each) => withReceived(each, self, held));
      }
      case "fail":
        throw new Error(step.why);
    }
  }

  /** Removes the snapshots that no node needs any more. */
  async removeOld(copy: ScheduledCopy): Promise<void> {
    const host = this.#host(copy);
    const { snapshots: here } = await host.look();
    // Ignore failures: a snapshot cannot be removed while it is being sent, so it is removed later.
    await host.remove(dispensable(copy, { self: this.#parts.self, here })).catch(() => {});
  }

  async #store(
    { next, claims, why }: Extract<ScheduledStep, { step: "store" }>,
    { version, questions, copy }: Decision,
  ): Promise<void> {
    const { change, barrier, say } = this.#parts;
    // If another node has changed the copy's record, wait for the new version, and choose the next
    // step from that.
    if (!await change(next, version, why)) return await barrier();
    if (claims) this.#claimed = questions;
    if (next.term !== copy.term) say(why, "storage.copy-taken-over");
    else if (next.doubt !== copy.doubt) say(why, "storage.none-current");
  }

  /**
   * Updates the copy's record after this host has obtained a snapshot; `change` returns null if the
   * update is obsolete.
   */
  async #record(
    id: SnapshotId,
    change: (copy: ScheduledCopy) => ScheduledCopy | null,
  ): Promise<void> {
    const { read, barrier, self } = this.#parts;
    for (let tries = 1; tries <= TRIES_MAX; tries++) {
      const { copy, version } = read();
      const next = copy === null ? null : change(copy);
      if (next === null) return;
      if (await this.#parts.change(next, version, `${self} has snapshot ${id}`)) return;
      await barrier();
    }
  }

  async #receive(
    { newest, bases }: Extract<ScheduledStep, { step: "receive" }>,
    copy: ScheduledCopy,
    signal: AbortSignal,
  ): Promise<HeldSnapshot> {
    const { here, now } = this.#parts;
    const host = this.#host(copy);
    const { id, at: takenAt } = newest;
    // Skip the transfer if this host already has the snapshot, even though the copy's record does
    // not list it yet.
    if (bases.includes(id)) return { id, at: await host.timeOf(id) };
    await host.clean();
    const askedAt = now();
    const sourceNow = await receive({
      ...{ scripts: host.scripts(id, bases), signal, here, there: this.#there(copy, copy.source) },
    });
    const held = { id, at: timeHere({ askedAt, sourceNow, takenAt }) };
    await host.complete(held);
    return held;
  }

  #tellKept({ source }: ScheduledCopy, place: string): void {
    const { self, say } = this.#parts;
    const what = source === self
      ? `an earlier snapshot of the data on ${self}`
      : `data that was written on ${self} but never reached ${source}`;
    say(`${what} has been saved in ${place}`, "storage.copy-kept");
  }
}

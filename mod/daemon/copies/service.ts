/**
 * Keeps the copies of replicated disks from diverging: sets up this host's copies, tracks DRBD's
 * state, and answers DRBD when it asks for permission to use one copy without the other. Does
 * nothing on a host without such disks.
 *
 * @module
 */
import { touches } from "../../base/tree_paths.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { parseAddress } from "../../base/address.ts";
import { diskAt, DISKS_FOLDER, type ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Settings } from "../../base/settings.ts";
import type { Fact } from "../../streams.ts";
import type { DiskStatus } from "../../node/view.ts";
import type { TreeParts } from "../members/edit_tree_file.ts";
import type { Recorder } from "../recorder/event_log.ts";
import { BlockWorks } from "./block_work.ts";
import { diskStatus } from "./disk_status.ts";
import { DISK_EVENTS } from "./helper.ts";
import { AnswerPipes } from "./pipes.ts";
import { type CopyPlaces, copyPlaces } from "./places.ts";
import { CopyRecords } from "./records.ts";
import { disksHere } from "./marker.ts";
import { pairOf } from "./resource_file.ts";
import {
  configuredPair,
  EmptyDeviceError,
  prepareHost,
  type SetUpCopy,
  setUpCopy,
  takeDownCopy,
} from "./setup.ts";

/** Retry interval for unanswered queries and failed changes. */
const AGAIN_MS = 1000;
/** Retry interval for a copy that could not be set up: its device may appear later. */
const REPAIR_MS = 10_000;

/**
 * The line that `drbdsetup events2` prints once it has listed the initial state of all resources.
 */
const ALL_KNOWN = "exists -";

/** What {@link ReplicatedDisks} needs from the running member. */
export interface CopiesParts extends TreeParts {
  readonly settings: Pick<Settings, "run" | "state">;
  readonly recorder: Pick<Recorder, "write">;
}

export class ReplicatedDisks {
  readonly #parts: CopiesParts;
  readonly #places: CopyPlaces;
  readonly #pipes: AnswerPipes;
  readonly #records: CopyRecords;
  readonly #work: BlockWorks;
  /**
   * The disks that have a copy on this host, each with the last reported list of current copies.
   */
  readonly #own = new Map<string, string>();
  /** The disks whose local copy is not fully set up yet. */
  readonly #unfinished = new Set<string>();
  /**
   * For each disk, the id of the node pair ({@link pairOf}) in this host's DRBD configuration.
   */
  readonly #pairs = new Map<string, string>();
  #repairedAt = 0;
  /** Serializes the work on this host's disks. */
  #lane: Promise<void> = Promise.resolve();
  #events: Deno.ChildProcess | null = null;
  #watcher: Deno.FsWatcher | null = null;
  #timer: ReturnType<typeof setInterval> | undefined;
  #isBusy = false;
  /**
   * True if another check for DRBD queries and state changes was requested during the current one,
   * and must run after it.
   */
  #isBehind = false;
  #isClosed = false;
  #lastFault = "";

  constructor(parts: CopiesParts) {
    this.#parts = parts;
    this.#places = copyPlaces(parts.settings);
    this.#pipes = new AnswerPipes(this.#places.run, DISK_EVENTS);
    this.#records = new CopyRecords(parts, this.#pipes);
    this.#work = new BlockWorks(this.#records, (text, code) => this.#say(text, code));
  }

  /** Called for every fact (notification) that the node's runtime emits. */
  onFact(fact: Fact): void {
    if (fact.fact !== "config.applied" || !touches(fact, DISKS_FOLDER)) return;
    const changed = fact.whole
      ? this.#parts.runtime.node.config.list(DISKS_FOLDER) ?? []
      : fact.changes;
    const names = changed.flatMap(({ path }) => diskAt(path) ?? []);
    // On a full load of the configuration, also check the disks that are set up on this host: one
    // may have been removed while this node was offline.
    const before = fact.whole ? disksHere(this.#places) : [];
    for (const name of new Set([...names, ...before])) this.#enqueue(name);
  }

  /** Returns this node's view of the cluster's replicated disks. */
  status(): readonly DiskStatus[] {
    const entries = this.#parts.runtime.node.config.list(DISKS_FOLDER) ?? [];
    return entries.flatMap(({ path }) => {
      const name = diskAt(path);
      const { disk } = name === null ? { disk: null } : this.#records.read(name);
      if (name === null || disk === null) return [];
      const { self, states } = this.#records;
      return [diskStatus(name, disk, { self, state: states.of(name), work: this.#work.of(name) })];
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#timer);
    this.#watcher?.close();
    this.#events?.kill();
    await this.#events?.status;
    await this.#lane;
    this.#pipes.close();
  }

  #enqueue(name: string): void {
    this.#lane = this.#lane.then(() => this.#settle(name)).catch((error) => this.#fail(error));
  }

  /**
   * Brings this host's copy into the state that the disk's record in the configuration tree
   * describes.
   */
  async #settle(name: string): Promise<void> {
    if (this.#isClosed) return;
    const { self } = this.#records;
    const { disk, version } = this.#records.read(name);
    if (disk?.nodes.includes(self) !== true) {
      // Leave the copy running if the disk's record exists but cannot be parsed.
      if (disk === null && version > 0) return;
      this.#pairs.delete(name);
      this.#own.delete(name);
      this.#unfinished.delete(name);
      return await takeDownCopy(name, this.#places);
    }
    if (!this.#pairs.has(name)) this.#pairs.set(name, configuredPair(name) ?? pairOf(name, disk));
    this.#report(name, disk);
    const copy = await this.#setUp(name, disk).catch((error: Error) => error);
    if (!(copy instanceof Error)) this.#pairs.set(name, pairOf(name, disk));
    const fault = copy instanceof Error ? copy.message : "";
    if (copy instanceof Error || !copy.isComplete) this.#unfinished.add(name);
    else this.#unfinished.delete(name);
    const next = settled(disk, self, copy);
    if (next === disk) return;
    const reason = fault || `the copy on ${self} is set up`;
    await this.#records.change(name, { version, disk: next, reason });
  }

  async #setUp(name: string, disk: ReplicatedDisk): Promise<SetUpCopy> {
    this.#timer ??= setInterval(() => this.#look(), AGAIN_MS);
    if (this.#events === null) {
      await prepareHost(this.#places);
      await this.#follow();
      this.#watch().catch((error) => this.#fail(error));
    }
    await this.#pipes.open(name);
    const { members } = this.#parts.runtime.spec;
    const hosts = Object.fromEntries(
      members.map(({ name: node, peer }) => [
        node,
        disk.addresses[node] ?? parseAddress(peer)?.hostname ?? "",
      ]),
    );
    const { self, states } = this.#records;
    const state = states.of(name);
    return await setUpCopy(name, disk, { places: this.#places, hosts, self, state });
  }

  /** Reports which copies are current, if that has changed. */
  #report(name: string, { current, nodes }: ReplicatedDisk): void {
    const said = current.join();
    const before = this.#own.get(name);
    this.#own.set(name, said);
    if (before === undefined || before === said) return;
    const old = nodes.filter((node) => !current.includes(node));
    const [text, code] = old.length === 0
      ? ["both copies are current", "storage.copies-current"]
      : [`the copy on ${old.join()} is old; only ${said} has all the data`, "storage.copy-old"];
    this.#say(`disk ${name}: ${text}`, code);
  }

  /**
   * Tracks DRBD's state; restarts `drbdsetup events2` if it exits. Returns once the state of
   * all resources is known.
   */
  async #follow(): Promise<void> {
    const known = Promise.withResolvers<void>();
    const child = this.#events = new Deno.Command("drbdsetup", {
      args: ["events2"],
      ...{ stdin: "null", stdout: "piped", stderr: "null" },
    }).spawn();
    this.#take(child.stdout, known.resolve).catch((error) => this.#fail(error)).finally(() => {
      known.resolve();
      setTimeout(() => {
        if (!this.#isClosed) this.#follow().catch((error) => this.#fail(error));
      }, AGAIN_MS);
    });
    await known.promise;
  }

  async #take(
    output: ReadableStream<Uint8Array<ArrayBuffer>>,
    onKnown: () => void,
  ): Promise<void> {
    let rest = "";
    for await (const text of output.pipeThrough(new TextDecoderStream())) {
      const lines = `${rest}${text}`.split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) this.#records.states.take(line);
      if (lines.includes(ALL_KNOWN)) onKnown();
      this.#look();
    }
  }

  /**
   * Watches for new queries from DRBD. They must be noticed immediately, because all writes to the
   * disk are suspended until they are answered.
   */
  async #watch(): Promise<void> {
    this.#watcher = Deno.watchFs(this.#places.run, { recursive: false });
    for await (const { kind } of this.#watcher) if (kind === "modify") this.#look();
  }

  /** Checks for queries to answer and records to update. */
  #look(): void {
    this.#isBehind = this.#isBusy;
    if (this.#isBusy || this.#isClosed) return;
    this.#isBusy = true;
    this.#lookAtAll().catch((error) => this.#fail(error)).finally(() => {
      this.#isBusy = false;
      if (this.#isBehind) this.#look();
    });
  }

  async #lookAtAll(): Promise<void> {
    if (this.#unfinished.size > 0 && performance.now() - this.#repairedAt > REPAIR_MS) {
      this.#repairedAt = performance.now();
      for (const name of this.#unfinished) this.#enqueue(name);
    }
    if (this.#events === null) return;
    await this.#records.answerAll();
    for (const name of this.#own.keys()) {
      // Skip a disk whose other copy has just moved to a different node: DRBD may still be
      // connected to the former peer, whose state says nothing about the new copy.
      const { disk } = this.#records.read(name);
      if (disk !== null && this.#pairs.get(name) !== pairOf(name, disk)) continue;
      await this.#records.record(name);
    }
    // Track resyncs and comparisons in the background, so that replies to DRBD are never delayed.
    this.#work.lookAt([...this.#own.keys()]).catch((error) => this.#fail(error));
  }

  /**
   * Logs an error unless it repeats the previous one. The lack of a majority is not logged, because
   * the work is retried until a majority is restored.
   */
  #fail(error: unknown): void {
    const why = messageOf(error);
    if (error instanceof ProblemError || this.#isClosed || why === this.#lastFault) return;
    this.#lastFault = why;
    this.#say(`replicated disks: ${why}`, null);
  }

  #say(text: string, code: string | null): void {
    this.#parts.recorder.write({ stream: "storage", text, routine: false, code });
  }
}

/**
 * Returns a disk's record, updated with the outcome (`copy`) of the attempt by the node `self` to
 * set up its copy. Returns the same object if nothing has changed.
 */
function settled(disk: ReplicatedDisk, self: string, copy: SetUpCopy | Error): ReplicatedDisk {
  if (!(copy instanceof Error)) {
    const { place } = copy;
    const offered = copy.offered === null
      ? disk.offered
      : { ...disk.offered, [self]: copy.offered };
    const isKnown = disk.devices[self] === place && !disk.overwritten.includes(self) &&
      disk.offered[self] === offered[self];
    if (disk.faults[self] === undefined && isKnown) return disk;
    const { [self]: _, ...faults } = disk.faults;
    const overwritten = disk.overwritten.filter((node) => node !== self);
    return { ...disk, faults, overwritten, offered, devices: { ...disk.devices, [self]: place } };
  }
  const others = disk.current.filter((node) => node !== self);
  // If this node's copy is lost and the other copy is current, remove this node from the list of
  // current copies: a node creates a new copy only if it is not on that list.
  const isReplaced = copy instanceof EmptyDeviceError && others.length > 0;
  if (disk.faults[self] === copy.message && !isReplaced) return disk;
  const faults = { ...disk.faults, [self]: copy.message };
  return { ...disk, faults, ...(isReplaced && { current: others, at: Date.now() }) };
}

/**
 * Keeps the copies of replicated disks from diverging: sets up this host's copies, tracks DRBD's
 * state, and answers DRBD when it asks for permission to use one copy without the other. Does
 * nothing on a host without such disks.
 *
 * @module
 */
import { isOwnedByOther } from "../../base/replication/sole_owner.ts";
import { volumePath, VOLUMES_FOLDER } from "../../base/volumes/volume.ts";
import { touches } from "../../base/tree_paths.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { parseAddress } from "../../base/address.ts";
import { withFlaw } from "../../base/cluster/disk_facts.ts";
import {
  diskAt,
  DISKS_FOLDER,
  distrustOtherCopy,
  PROMOTION,
  type ReplicatedDisk,
} from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Settings } from "../../base/settings.ts";
import type { Millis } from "../../base/time.ts";
import { commandOf } from "../../host/linux/system/command.ts";
import { readVolume } from "../../operations/volumes/stored.ts";
import type { Fact } from "../../streams.ts";
import type { DiskStatus } from "../../node/view.ts";
import type { TreeParts } from "../members/edit_tree_file.ts";
import type { Recorder } from "../recorder/event_log.ts";
import { AttachBackoff } from "./attach_backoff.ts";
import { Attention } from "./attention.ts";
import { diskStatus } from "./disk_status.ts";
import { DISK_EVENTS } from "./helper.ts";
import { AnswerPipes } from "./pipes.ts";
import { type CopyPlaces, copyPlaces } from "./places.ts";
import { Peers } from "./peers.ts";
import { QUEUE_HOST } from "./queue/host.ts";
import { DiskQueue } from "./queue/queue.ts";
import { CopyRecords } from "./records.ts";
import { disksHere } from "./marker.ts";
import { NotYetError } from "./metadata.ts";
import { describeSecretBasis, peerSecret } from "./peer_secret.ts";
import { pairOf } from "./resource_file.ts";
import { isSameOrder, settled } from "./settled.ts";
import {
  claimDetachedCopy,
  configuredPair,
  prepareHost,
  type SetUpCopy,
  setUpCopy,
  takeDownCopy,
} from "./setup.ts";
import { sealCopies } from "./shutdown.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { HostWatch } from "./host/host_watch.ts";
import { showDiskName, VolumeLabels } from "../../base/volumes/labels.ts";

/** Retry interval for unanswered queries and failed changes. */
const AGAIN_MS = 1000;
/** Retry interval for a copy that could not be set up: its device may appear later. */
const REPAIR_MS = 10_000;
const HOST_WATCH_MS = 30_000;
/** How many times the outcome of a setup is stored while the other node changes the record, too. */
const STORE_TRIES = 4;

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
  /** Called when DRBD has reported a change. */
  onEvent: () => void = () => {};
  /** The service of volumes keeps this index up to date. */
  readonly labels = new VolumeLabels();
  readonly #parts: CopiesParts;
  readonly #places: CopyPlaces;
  readonly #pipes: AnswerPipes;
  readonly #records: CopyRecords;
  readonly #hostWatch: HostWatch;
  readonly #peers: Peers;
  readonly #work: DiskQueue;
  readonly #attention: Attention;
  readonly #backoff = new AttachBackoff();
  /** The status of the disks that are at rest. */
  readonly #resting = new Map<string, DiskStatus>();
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
  /** For each disk, the secret that its latest setup was to use, if that was certain. */
  readonly #secrets = new Map<string, string>();
  /** The disks whose latest setup has failed. */
  readonly #failed = new Set<string>();
  /** The disks whose metadata is being checked, each with whether it must be checked once more. */
  readonly #checking = new Map<string, boolean>();
  #secretBasis = "";
  #repairedAt = 0;
  #hostWatchDueAt = 0;
  /** Serializes the work on this host's disks. */
  #lane: Promise<void> = Promise.resolve();
  /** The disks that wait in the lane. One setup serves all changes that precede it. */
  readonly #queued = new Set<string>();
  #events: Deno.ChildProcess | null = null;
  #watcher: Deno.FsWatcher | null = null;
  #timer: ReturnType<typeof setInterval> | undefined;
  #isBusy = false;
  /**
   * True if another check for DRBD queries and state changes was requested during the current one,
   * and must run after it.
   */
  #isBehind = false;
  #isCheckDue = false;
  #isClosed = false;
  #isSealed = false;
  #lastFault = "";

  constructor(parts: CopiesParts) {
    this.#parts = parts;
    this.#places = copyPlaces(parts.settings);
    this.#pipes = new AnswerPipes(this.#places.run, DISK_EVENTS);
    this.#records = new CopyRecords(parts, this.#pipes);
    this.#hostWatch = new HostWatch(this.#records);
    this.#peers = new Peers(parts);
    this.#attention = new Attention(this.#records);
    this.#work = new DiskQueue({
      host: QUEUE_HOST,
      records: this.#records,
      say: (text, code) => this.#say(text, code),
      fail: (error) => this.#fail(error),
    });
  }

  get records(): CopyRecords {
    return this.#records;
  }

  /** The program that asks whether this node's copy of a disk may be used. */
  get helper(): string {
    return this.#places.helper;
  }

  /** Resolves once this host's copy has been set up or taken down again, or that has failed. */
  settle(name: string): Promise<void> {
    this.#enqueue(name);
    return this.#lane;
  }

  /** Answers in the place of {@link helper}, for a replicated disk that is set up on this host. */
  ask([event, name = ""]: readonly string[], limitMs: Millis): Promise<number | null | "declined"> {
    const isKnown = this.#own.has(name) && !this.#unfinished.has(name);
    if (event !== PROMOTION || !isKnown) return Promise.resolve("declined");
    const answer = this.#pipes.ask(name, event, limitMs);
    this.#look();
    return answer;
  }

  /** Called for every fact (notification) that the node's runtime emits. */
  onFact(fact: Fact): void {
    this.#peers.onFact(fact);
    this.#records.store.onFact(fact);
    // DRBD's configuration contains the addresses of the members.
    if (fact.fact === "config.spec") {
      this.#resting.clear();
      for (const name of this.#own.keys()) this.#enqueue(name);
    }
    if (fact.fact === "config.applied" && touches(fact, VOLUMES_FOLDER)) this.#resting.clear();
    if (fact.fact !== "config.applied" || !touches(fact, DISKS_FOLDER)) return;
    const changed = fact.whole
      ? this.#parts.runtime.node.config.list(DISKS_FOLDER) ?? []
      : fact.changes;
    const names = changed.flatMap(({ path }) => diskAt(path) ?? []);
    for (const name of new Set(names)) this.#enqueue(name);
    if (fact.whole) this.#enqueueOthers(names).catch((error) => this.#fail(error));
    // An answer may have lost the race against this change, and must not wait for the next tick.
    if (this.#events !== null) setTimeout(() => this.#look());
  }

  /** Checks the other disks that are set up on this host: one may have been removed meanwhile. */
  async #enqueueOthers(names: readonly string[]): Promise<void> {
    for (const name of await disksHere(this.#places)) {
      if (!names.includes(name)) this.#enqueue(name);
    }
  }

  /** Returns this node's view of the cluster's replicated disks. */
  status(): readonly DiskStatus[] {
    const entries = this.#parts.runtime.node.config.list(DISKS_FOLDER) ?? [];
    return entries.flatMap(({ path }) => {
      const name = diskAt(path);
      const status = name === null ? null : this.#resting.get(name) ?? this.#describe(name);
      return status === null ? [] : { ...status, ...this.labels.describe(status.name) };
    });
  }

  /** Detaches the copies before the host goes down. DRBD's queries are still answered meanwhile. */
  async seal(): Promise<void> {
    this.#isSealed = true;
    await this.#lane;
    const say = (text: string) => this.#say(text, null);
    await sealCopies([...this.#own.keys()], { records: this.#records, places: this.#places, say });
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

  #describe(name: string): DiskStatus | null {
    const { disk } = this.#records.read(name);
    const { self, states } = this.#records;
    if (disk === null) return null;
    const shown = this.#peers.lacksOwner(disk) ? distrustOtherCopy(disk) : disk;
    const status = diskStatus(name, shown, {
      self,
      state: states.of(name),
      work: this.#work.describe(name),
      volume: readVolume(this.#parts.runtime.node.config, name),
      hosts: this.#hosts,
    });
    // What is shown depends on whether another sole owner is alive, which changes no record.
    if (!this.#attention.has(name) && !isOwnedByOther(disk, self)) this.#resting.set(name, status);
    return status;
  }

  get #hosts(): Readonly<Record<string, string>> {
    const { members } = this.#parts.runtime.spec;
    return Object.fromEntries(
      members.map(({ name, peer }) => [name, parseAddress(peer)?.hostname ?? ""]),
    );
  }

  #wake(name: string | null): void {
    if (name === null) return;
    this.#attention.draw(name);
    this.#resting.delete(name);
  }

  #enqueue(name: string): void {
    this.#wake(name);
    if (this.#queued.has(name)) return;
    this.#queued.add(name);
    this.#lane = this.#lane.then(() => this.#settle(name)).catch((error) => this.#fail(error));
  }

  /**
   * Brings this host's copy into the state that the disk's record in the configuration tree
   * describes.
   */
  async #settle(name: string): Promise<void> {
    this.#queued.delete(name);
    if (this.#isClosed || this.#isSealed) return;
    if (this.#parts.runtime.node.ha.pause.isAbandoning(name)) {
      return void this.#unfinished.add(name);
    }
    const { self } = this.#records;
    const { disk, version } = this.#records.read(name);
    if (disk?.nodes.includes(self) !== true) {
      // Leave the copy running if the disk's record exists but cannot be parsed.
      if (disk === null && version > 0) return;
      this.#pairs.delete(name);
      this.#own.delete(name);
      this.#unfinished.delete(name);
      this.#failed.delete(name);
      this.#backoff.forget(name);
      this.#records.forget(name);
      return await takeDownCopy(name, this.#places);
    }
    if (!this.#pairs.has(name)) {
      this.#pairs.set(name, await configuredPair(name) ?? pairOf(name, disk));
    }
    this.#report(name, disk);
    this.#unfinished.add(name);
    const copy = await this.#setUp(name, disk, version).catch((error: Error) => error);
    this.#wake(name);
    if (copy instanceof Error) this.#failed.add(name);
    else {
      this.#failed.delete(name);
      this.#pairs.set(name, pairOf(name, disk));
    }
    if (copy instanceof NotYetError || copy instanceof ProblemError) return;
    const isStored = await this.#store(name, disk, copy);
    if (isStored && !(copy instanceof Error) && copy.isComplete) this.#unfinished.delete(name);
  }

  /** Stores the outcome of a setup that followed the record `ordered`; returns whether it did. */
  async #store(name: string, ordered: ReplicatedDisk, copy: SetUpCopy | Error): Promise<boolean> {
    const { self } = this.#records;
    const reason = copy instanceof Error ? copy.message : `the copy on ${self} is set up`;
    for (let tries = 0; tries < STORE_TRIES; tries++) {
      const { disk, version } = this.#records.read(name);
      if (disk === null || !isSameOrder(disk, ordered, self)) return false;
      const next = settled(disk, { self, copy, now: Date.now() });
      if (next === null) return true;
      if (await this.#records.change(name, { version, disk: next, reason })) return true;
      await this.#parts.member.barrier();
    }
    return false;
  }

  async #setUp(name: string, disk: ReplicatedDisk, version: number): Promise<SetUpCopy> {
    this.#timer ??= setInterval(() => this.#tick(), AGAIN_MS);
    if (this.#events === null) {
      await prepareHost(this.#places);
      await this.#follow();
      this.#watch().catch((error) => this.#fail(error));
    }
    await this.#pipes.open(name);
    const { self, states } = this.#records;
    const secret = peerSecret(this.#parts.runtime, name, disk);
    if (secret.isCertain) this.#secrets.set(name, secret.value);
    const giveUpCopy = () => {
      const next = withFlaw(disk, { node: self, flaw: "incomplete", now: Date.now() });
      const reason = `the copy on ${self} is being overwritten`;
      return this.#records.change(name, { version, disk: next, reason });
    };
    const newVolume = disk.isNew ? readVolume(this.#parts.runtime.node.config, name) : null;
    return await setUpCopy(name, disk, {
      places: this.#places,
      hosts: this.#hosts,
      self,
      state: () => states.of(name),
      secret,
      isRetry: this.#failed.has(name),
      backoff: this.#backoff,
      adjust: () => this.#records.adjust(name),
      isVolume: this.#parts.member.entry(volumePath(name)) !== null,
      mayFill: newVolume?.isReplacement === true,
      origin: newVolume?.origin,
      giveUpCopy,
      onSeal: (boot) => this.#records.seals.noteSeal(name, boot),
    }).catch(async (error) => {
      if (disk.inPlace) await claimDetachedCopy(name).catch((cause) => this.#fail(cause));
      throw error;
    });
  }

  /** Reports which copies are current, if that has changed. */
  #report(name: string, { current, nodes }: ReplicatedDisk): void {
    const said = current.join();
    const before = this.#own.get(name);
    this.#own.set(name, said);
    if (before === undefined || before === said) return;
    const old = nodes.filter((node) => !current.includes(node));
    const [text, code] = current.length === 0
      ? ["neither copy is known to have all the data", "storage.none-current"]
      : old.length === 0
      ? ["both copies are current", "storage.copies-current"]
      : [`the copy on ${old.join()} is old; only ${said} has all the data`, "storage.copy-old"];
    this.#say(`disk ${showDiskName(this.labels.describe(name))}: ${text}`, code);
  }

  /**
   * Tracks DRBD's state; restarts `drbdsetup events2` if it exits. Returns once the state of
   * all resources is known.
   */
  async #follow(): Promise<void> {
    const known = Promise.withResolvers<void>();
    const child = this.#events = commandOf(["drbdsetup", "events2"], {
      stdin: "null",
      stdout: "piped",
      stderr: "null",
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
      for (const line of lines) this.#wake(this.#records.states.take(line));
      if (lines.includes(ALL_KNOWN)) onKnown();
      this.#records.store.tendSoon();
      this.#look();
      this.onEvent();
    }
  }

  /**
   * Watches for new queries from DRBD. They must be noticed immediately, because all writes to the
   * disk are suspended until they are answered.
   */
  async #watch(): Promise<void> {
    this.#watcher = inMemory(this.#places.run, (run) => Deno.watchFs(run, { recursive: false }));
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
    const names = this.#attention.names.filter((name) => this.#own.has(name));
    const isCheckDue = this.#isCheckDue;
    this.#isCheckDue = false;
    for (const name of names) {
      // DRBD never attaches a failed copy again, and the record of an old one does not change.
      if (this.#records.states.of(name)?.own === "Diskless") this.#unfinished.add(name);
      if (isCheckDue || !this.#isSteady(name)) this.#check(name);
    }
    // Replies to DRBD come first, but the queue must also advance while they lack a majority.
    await this.#records.answerAll().finally(() => this.#work.lookAt(names));
    for (const name of names) {
      // Skip a disk whose other copy has just moved to a different node: DRBD may still be
      // connected to the former peer, whose state says nothing about the new copy.
      const { disk } = this.#records.read(name);
      if (disk !== null && this.#pairs.get(name) !== pairOf(name, disk)) continue;
      if (disk?.sole?.node === this.#records.self) this.#report(name, disk);
      await this.#records.record(name);
    }
  }

  /** Equal copies begin no generation. So a move's changes of role leave their check to the next tick. */
  #isSteady(name: string): boolean {
    const { isConnected, own, peer } = this.#records.states.of(name) ?? {};
    const { disk } = this.#records.read(name);
    const isEqual = isConnected === true && own === "UpToDate" && peer === "UpToDate";
    const isRecorded = disk?.nodes.every((node) => node in disk.generations) === true;
    return isEqual && isRecorded && this.#records.isProven(name);
  }

  /** Checks this host's copy in the background, so that replies to DRBD are never delayed. */
  #check(name: string): void {
    if (this.#checking.has(name)) return void this.#checking.set(name, true);
    this.#checking.set(name, false);
    const before = this.#records.isProven(name);
    this.#records.check(name).catch((error) => this.#fail(error)).finally(() => {
      const isBehind = this.#checking.get(name) === true;
      this.#checking.delete(name);
      if (!before && this.#records.isProven(name)) this.#look();
      else if (isBehind && !this.#isClosed) this.#check(name);
    });
  }

  /** Also notices if a secret changes, with the cluster key or with the version of a peer. */
  #tick(): void {
    const { runtime } = this.#parts;
    this.#attention.review(this.#own.keys(), runtime.node.config.view().quorate);
    this.#records.store.tendSoon();
    const basis = describeSecretBasis(runtime);
    const names = basis === this.#secretBasis ? [] : this.#own.keys();
    this.#secretBasis = basis;
    for (const name of names) {
      const { disk } = this.#records.read(name);
      const secret = disk === null ? null : peerSecret(this.#parts.runtime, name, disk);
      if (secret?.isCertain !== true || secret.value === this.#secrets.get(name)) continue;
      this.#secrets.set(name, secret.value);
      this.#enqueue(name);
    }
    this.#isCheckDue = true;
    this.#look();
    if (performance.now() < this.#hostWatchDueAt) return;
    this.#hostWatchDueAt = Infinity;
    this.#hostWatch.record([...this.#own.keys()]).catch((error) => this.#fail(error))
      .finally(() => this.#hostWatchDueAt = performance.now() + HOST_WATCH_MS);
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

/**
 * Runs resources as Linux processes. Each resource of kind `exec` runs in its own session, outlives
 * the daemon, and is killed by the keeper when the lease ends.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { secretsOfProgram } from "../../../base/text/secrets.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import { boottime, SIGTERM } from "../../ffi/pidfd.ts";
import type {
  AgentPlaces,
  Held,
  MainProcess,
  Operation,
  OperationResult,
  Preload,
} from "../../process_port.ts";
import type { ProcessHealth, ProcessPort, ProcessSpec, Stage } from "../../process_port.ts";
import { agentPlaces } from "./ocf_environment.ts";
import { UNDO_LIMIT_MS } from "./cleanup_records.ts";
import { Holdings } from "./cleanup.ts";
import type { Keeper } from "../keeper/client.ts";
import type { KeeperRequest } from "../keeper/protocol.ts";
import { KIND_OF, type OperationOwner, runOperation } from "./agent_operation.ts";
import { MainWatches } from "./exit_events.ts";
import { ExitWatch } from "./exit_watch.ts";
import { hasMemory, isAlive, lookAt, type ProcessName, readStat } from "./proc.ts";
import { UNREAD } from "./proc_file.ts";
import { describeLeft, KILL_LIMIT_MS, livingOf, pause } from "./process_tracker.ts";
import { ProcessHunt, signalAll } from "./process_tracker.ts";
import { LINUX_EXT4 } from "../disk/ext4.ts";
import { LINUX_POOLS } from "../pool/activation.ts";
import { LinuxPause } from "../pause/port.ts";
import { LinuxMounts } from "./mounts.ts";
import { PreloadedProcesses } from "./preloaded.ts";
import { lastLine } from "./output.ts";
import { runPaths } from "./run_directory.ts";
import { boundLog, readRecords, rotateLog, runMonitor } from "./session.ts";
import { startFault, startSession, writeRecords } from "./session.ts";
import { readAges } from "./resource_ages.ts";
import { readStages, writeStage } from "./stage_records.ts";
import { findPmxcfs } from "../fs/pmxcfs.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { messageOf } from "../../../base/problem/message_of.ts";

/** How often the daemon checks processes that are not its children. */
const ADOPTED_LOOK_MS: Millis = 250;
/** Longest interval between checks on processes that were asked to exit. */
const STOP_LOOK_MS: Millis = 20;
/** Time limit for the keeper to kill all resources, clean up and reply. */
const KEEPER_KILL_MS: Millis = KILL_LIMIT_MS + UNDO_LIMIT_MS + 2000;
/** A keeper that is silent for this share of a lease is not trusted to freeze anything. */
const HUNG_KEEPER_SHARE = 0.25;

interface Entry {
  readonly main: ProcessName;
  /** Checksum of the resource definition that the process was started with, if known. */
  readonly sum: string | undefined;
  /** True if the process's exit is expected or has already been reported. */
  quiet: boolean;
}

/**
 * A command that the daemon carries out itself. Resolves with null if it runs out of time, and with
 * `declined` if the program of that name must run after all.
 */
export type BuiltInCommand = (
  words: readonly string[],
  limitMs: Millis,
) => Promise<number | null | "declined">;

/** Runs the resources of a Linux host. */
export class LinuxProcessPort implements ProcessPort {
  readonly places: AgentPlaces;
  readonly ext4 = LINUX_EXT4;
  readonly pools = LINUX_POOLS;
  readonly mounts: LinuxMounts;
  readonly pause: LinuxPause;
  readonly #keeper: Keeper;
  readonly #hunt: ProcessHunt;
  /** Trackers for the processes that monitor resources or clean up after them. */
  readonly #asides: Readonly<Record<"monitor" | "undo" | "hook", ProcessHunt>>;
  readonly #holdings: Holdings;
  readonly #preloaded = new PreloadedProcesses();
  readonly #entries = new Map<ResourceId, Entry>();
  readonly #children = new Set<Deno.ChildProcess>();
  /** The main processes that an earlier run of the daemon started. */
  readonly #exits = new ExitWatch<readonly [ResourceId, Entry]>();
  readonly #watches = new MainWatches();
  readonly #builtIns = new Map<string, BuiltInCommand>();
  readonly #listeners: ((id: ResourceId, how: string) => void)[] = [];
  /**
   * For each resource, the promise of its most recently queued operation, such as a start or a
   * stop. Operations on one resource run one after the other.
   */
  readonly #lanes = new Map<ResourceId, Promise<void>>();
  /**
   * For each resource, the promise of its most recently queued health check. Checks have their own
   * queue, because they must not wait until a start is finished. They wait for each other, because
   * when a check finishes, all remaining check processes of that resource are killed.
   */
  readonly #looks = new Map<ResourceId, Promise<unknown>>();
  /** Resolves when the processes that an earlier daemon left behind have been found. */
  readonly #adopted: Promise<void>;
  readonly #ready: Promise<void>;
  readonly #hasPmxcfs = findPmxcfs().catch(() => false);
  readonly #timer: ReturnType<typeof setInterval>;
  #lease: Instant | null = null;
  #closed = false;
  #kills = 0;
  #killing = 0;

  constructor(keeper: Keeper, options: { readonly ocf?: string } = {}) {
    this.#keeper = keeper;
    this.#hunt = new ProcessHunt("resource", keeper.token);
    this.#asides = {
      monitor: new ProcessHunt("monitor", keeper.token),
      undo: new ProcessHunt("undo", keeper.token),
      hook: new ProcessHunt("hook", keeper.token),
    };
    this.#holdings = new Holdings(keeper, () => ({
      kills: this.#kills,
      killing: this.#killing > 0,
      lease: this.#lease,
    }));
    this.mounts = new LinuxMounts(this.#holdings);
    this.pause = new LinuxPause(keeper, (done) => void this.#killAll(true).then(done));
    this.places = agentPlaces(this.#paths.standIns, options.ocf);
    inMemory(this.#paths.logs, (logs) => Deno.mkdirSync(logs, { recursive: true, mode: 0o700 }));
    this.#adopted = this.#adopt();
    keeper.onConnect(() => this.#replay());
    this.#ready = this.#begin();
    this.#timer = setInterval(() => this.#lookAtAdopted(), ADOPTED_LOOK_MS);
  }

  start(spec: ProcessSpec, done: (failure: string | null) => void): void {
    this.#inLane(spec.id, () => this.#start(spec), done);
  }

  stop(
    id: ResourceId,
    graceMs: Millis,
    done: (failure: string | null, killed: boolean) => void,
  ): void {
    let killed = false;
    const onKill = () => killed = true;
    this.#inLane(id, () => this.#stop(id, graceMs, onKill), (failure) => done(failure, killed));
  }

  monitor(
    ask: {
      readonly id: ResourceId;
      readonly command: readonly string[] | null;
      readonly timeoutMs: Millis;
    },
    done: (result: ProcessHealth) => void,
  ): void {
    this.#monitor(ask).then(done);
  }

  operate(operation: Operation, done: (result: OperationResult) => void): void {
    const { id, role, command: [program = "", ...words], timeoutMs } = operation;
    const builtIn = this.#builtIns.get(program);
    const run = () => this.#operate(operation);
    const launch = () => (role === "look" ? this.#look(id, run) : this.#ready.then(run)).then(done);
    if (builtIn === undefined) return void launch();

    const late = { absent: false, why: `it did not finish in ${timeoutMs} ms` };
    this.#ready.then(() => builtIn(words, timeoutMs)).then((status) => {
      if (status === "declined") launch();
      else done({ status, failure: status === null ? late : null, output: "" });
    });
  }

  /** Makes {@link operate} call `run` in place of the program with this name. */
  provide(program: string, run: BuiltInCommand): void {
    this.#builtIns.set(program, run);
  }

  watch(id: ResourceId, main: MainProcess, onExit: () => void): void {
    if (!this.#closed) void this.#watches.add(id, main, onExit);
  }

  preload(preload: Preload): () => void {
    return this.#preloaded.add(preload, this.#ownerOf(preload));
  }

  isIdle(id: ResourceId): boolean {
    return !this.#entries.has(id) && this.#hunt.groups?.isBusy(id) === false;
  }

  hold(held: Held, done: (failure: string | null) => void): void {
    this.#inLane(held.id, () => this.#holdings.hold(held), done);
  }

  amend(held: Held): void {
    this.#holdings.amend(held);
  }

  renew(id: ResourceId): void {
    this.#holdings.renew(id);
  }

  fault(command: readonly string[], done: (why: string | null) => void): void {
    startFault({ command, environment: {}, directory: null }).catch(messageOf).then(done);
  }

  refusal(id: ResourceId): string | null {
    return this.#holdings.refusal(id);
  }

  made(id: ResourceId): void {
    this.#holdings.made(id);
  }

  note(id: ResourceId): string | null {
    return this.#holdings.note(id);
  }

  listHeld(prefix: string): readonly ResourceId[] {
    return this.#holdings.list(prefix);
  }

  undo(id: ResourceId, done: (failure: string | null) => void): void {
    this.#ready.then(() => this.#holdings.undo(id)).then(done);
  }

  free(id: ResourceId): void {
    this.#watches.delete(id);
    this.#holdings.free(id);
  }

  killAll(done: (failure: string | null) => void): void {
    this.#killAll(false).then(done);
  }

  list(done: (running: readonly ResourceId[], hasPmxcfs: boolean) => void): void {
    Promise.all([this.#hasPmxcfs, this.#ready]).then(async ([hasPmxcfs]) => {
      const found = await this.#hunt.find({ environments: true });
      const held = this.#holdings.ids();
      if (held !== null) {
        done([...new Set([...found.map(({ id }) => id), ...held])].sort(), hasPmxcfs);
      }
    });
  }

  sumOf(id: ResourceId): string | null {
    return this.#entries.get(id)?.sum ?? null;
  }

  mainPid(id: ResourceId): number | null {
    const entry = this.#entries.get(id);
    return entry === undefined || entry.quiet ? null : entry.main.pid;
  }

  readAges(ids: readonly ResourceId[]): ReadonlyMap<ResourceId, Millis> {
    return readAges(this.#paths.held, ids.map((id) => [id, this.#entries.get(id)?.main]));
  }

  recordStage(id: ResourceId, stage: Stage | null): void {
    writeStage(this.#paths.stages, id, stage);
  }

  stages(): ReadonlyMap<ResourceId, Stage> {
    return readStages(this.#paths.stages);
  }

  onExit(listener: (id: ResourceId, how: string) => void): void {
    this.#listeners.push(listener);
  }

  guardUntil(until: Instant): void {
    this.#lease = until;
    this.#keeper.renewLease(until);
    if (this.#killing === 0) void this.#keeper.replaceIfOutdated();
  }

  readInheritedLease(): Instant | null {
    return this.#keeper.inheritedLease;
  }

  /**
   * Releases everything that this object uses, except the keeper client. The resources keep
   * running, and the keeper keeps watching them.
   */
  close(): void {
    this.#closed = true;
    clearInterval(this.#timer);
    this.#exits.close();
    this.#watches.close();
    this.#preloaded.close();
    for (const entry of this.#entries.values()) entry.quiet = true;
    for (const child of this.#children) child.unref();
  }

  get #paths() {
    return runPaths(this.#keeper.runDirectory);
  }

  async #begin(): Promise<void> {
    const monitors = this.#asides.monitor.killAll({}, KILL_LIMIT_MS);
    await this.#adopted;
    const connected = await this.#keeper.connect();
    // If `close()` was called in the meantime, a failed connection to the keeper does not mean that
    // the resources were unsupervised, so they must not be killed.
    if (this.#closed) return;
    // A keeper that never received a lease has not been supervising the resources on this host, so
    // they are all killed.
    const unguarded = connected === null || connected.fresh;
    if (unguarded && this.#lease === null) await this.#sweep();
    else for (const ask of this.#replay()) this.#keeper.tell(ask);
    await monitors;
  }

  #replay(): KeeperRequest[] {
    const sentAt = boottime();
    const lease: KeeperRequest[] = this.#lease === null
      ? []
      : [{ verb: "guard", until: this.#lease, sentAt }];
    // Send the keeper each resource's main process, even if it may have exited. The keeper compares
    // start times, so a reused pid cannot make it kill the wrong process.
    const mains = [...this.#entries].map(([id, { main }]) => ({ verb: "main" as const, id, main }));
    const plan = this.pause.isPlanned && this.#keeper.canPause ? [{ verb: "plan" } as const] : [];
    return [...lease, ...plan, ...mains, ...this.#holdings.replay()];
  }

  async #adopt(): Promise<void> {
    for (const { id, main, sum } of readRecords(this.#paths.records)) {
      if (await isAlive(main) === false) continue;
      this.#hunt.know({ ...main, id });
      this.#entries.set(id, { main, sum, quiet: false });
    }
    // Search for processes that are missing from the list of running resources: the previous daemon
    // may have died after it started a process and before it recorded it.
    const found = await this.#hunt.find({ environments: true });
    for (const { id, pid, start } of found.toSorted((a, b) => a.start - b.start)) {
      if (this.#entries.has(id) || !await isLeader(pid)) continue;
      const main = { pid, start };
      this.#entries.set(id, { main, sum: undefined, quiet: false });
    }
    if (this.#closed) return;
    for (const [id, entry] of this.#entries) this.#exits.add([id, entry], entry.main.pid);
  }

  #inLane(
    id: ResourceId,
    work: () => Promise<string | null>,
    done: (failure: string | null) => void,
  ): void {
    const before = this.#lanes.get(id) ?? this.#ready;
    const lane = before.then(work).catch(messageOf).then((failure) => {
      if (this.#lanes.get(id) === lane) this.#lanes.delete(id);
      done(failure);
    });
    this.#lanes.set(id, lane);
  }

  /** Runs a check of a resource after the previous check has finished. */
  async #look<T>(id: ResourceId, run: () => Promise<T>): Promise<T> {
    const look = (this.#looks.get(id) ?? this.#ready).then(run);
    this.#looks.set(id, look);
    const result = await look;
    if (this.#looks.get(id) === look) this.#looks.delete(id);
    return result;
  }

  async #operate(operation: Operation): Promise<OperationResult> {
    return await runOperation(operation, this.#ownerOf(operation));
  }

  #ownerOf({ id, role }: Pick<Operation, "id" | "role">): OperationOwner {
    const kind = KIND_OF[role];
    const start = {
      refusal: () => this.refusal(id),
      create: this.#holdings.create.bind(this.#holdings, id),
      forked: (main: ProcessName) => {
        this.#holdings.forked(id);
        this.#keeper.tell({ verb: "main", id, main });
      },
    };
    return {
      token: this.#keeper.token,
      logs: this.#paths.logs,
      hunt: kind === "resource" ? this.#hunt : this.#asides[kind],
      preloaded: this.#preloaded,
      ...(role === "start" ? start : {}),
    };
  }

  async #start(spec: ProcessSpec): Promise<string | null> {
    const { id } = spec;
    const kills = this.#kills;
    const present = this.#entries.get(id);
    if (present !== undefined && await isAlive(present.main) !== false) return null;
    const left = await this.#hunt.find({ environments: true, id });
    if (left.length > 0) return `"${id}" still has a running process: ${left[0]?.pid}`;
    const fault = await startFault(spec);
    if (fault !== null) return fault;
    const refused = await this.#keeper.ask({ verb: "add", id });
    if (refused !== null) return `The keeper process refused permission: ${refused}`;
    const failure = this.#launch(spec, kills);
    if (failure !== null) this.#keeper.tell({ verb: "gone", id });
    return failure;
  }

  /**
   * Starts the resource's process. Synchronous, so that nothing else happens between the lease
   * check and the fork.
   */
  #launch(spec: ProcessSpec, kills: number): string | null {
    const { id } = spec;
    if (kills !== this.#kills || this.#killing > 0) return "Everything is being killed";
    if (this.#lease === null || boottime() >= this.#lease) return "The lease is not held";
    const log = this.#logOf(id);
    let child: Deno.ChildProcess;
    try {
      rotateLog(log);
      inMemory(log, () => Deno.writeTextFileSync(log, "", { mode: 0o600 }));
      const { groups } = this.#hunt;
      child = startSession(spec, { token: this.#keeper.token, kind: "resource", log, groups });
    } catch (error) {
      return messageOf(error);
    }
    const main = { pid: child.pid, start: readStat(child.pid)?.start ?? 0 };
    this.#holdings.forked(id);
    this.#keeper.tell({ verb: "main", id, main });
    this.#hunt.know({ ...main, id });
    const entry: Entry = { main, sum: spec.sum, quiet: false };
    this.#entries.set(id, entry);
    this.#children.add(child);
    child.status.then((status) => {
      this.#children.delete(child);
      const words = lastLine(log, secretsOfProgram(spec));
      this.#onEnd(id, entry, words === "" ? howOf(status) : `${howOf(status)}: ${words}`);
    });
    this.#record();
    return null;
  }

  async #stop(id: ResourceId, graceMs: Millis, onKill: () => void): Promise<string | null> {
    const entry = this.#entries.get(id);
    if (entry !== undefined) entry.quiet = true;
    const end = performance.now() + graceMs;
    let left: readonly ProcessName[] = await this.#hunt.find({ environments: true, id });
    await signalAll(left, SIGTERM);
    const askedAt = performance.now();
    for (left = await livingOf(left); left.length > 0; left = await livingOf(left)) {
      if (performance.now() >= end) break;
      // Most processes exit at once, and a move waits for that.
      await pause(Math.min(STOP_LOOK_MS, 1 + performance.now() - askedAt));
    }
    if (left.length > 0) onKill();
    left = await this.#hunt.killAll({ id }, KILL_LIMIT_MS);
    if (left.length > 0) return describeLeft(left);
    this.#forget(id, entry);
    return null;
  }

  async #monitor(ask: Parameters<ProcessPort["monitor"]>[0]): Promise<ProcessHealth> {
    await this.#ready;
    const { id, command, timeoutMs } = ask;
    const entry = this.#entries.get(id);
    boundLog(this.#logOf(id));
    if (entry === undefined || !await mayRun(entry)) {
      const left = await this.#hunt.find({ environments: true, id });
      if (left.length === 0) return { state: "stopped" };
      return {
        state: "failed",
        why: `The main process has exited, but other processes (${left.length}) are still running`,
      };
    }
    if (command === null) return { state: "running" };
    const spec: ProcessSpec = { id, command, environment: {}, directory: null };
    const log = this.#logOf(id);
    const { token } = this.#keeper;
    const hunt = this.#asides.monitor;
    const owner = { token, kind: "monitor", log, hunt, timeoutMs } as const;
    const seen = await this.#look(id, () => runMonitor(spec, owner));
    if (seen !== null) return seen;
    return { state: await isAlive(entry.main) === false ? "stopped" : "running" };
  }

  async #killAll(mayPause: boolean): Promise<string | null> {
    this.#kills++;
    this.#killing++;
    this.#holdings.callOff();
    const failure = await (mayPause ? this.#pauseOrSweep() : this.#sweep());
    this.#killing--;
    return failure;
  }

  /** Has the keeper carry out its plan. If it has none or may be hung, everything is killed. */
  async #pauseOrSweep(): Promise<string | null> {
    const patienceMs = this.#keeper.canPause ? this.pause.read()?.plan.patienceMs : undefined;
    if (patienceMs === undefined) return await this.#sweep();

    const planned = this.pause.members;
    for (const [id, entry] of this.#entries) entry.quiet ||= !planned.has(id);
    const answer = this.#keeper.ask({ verb: "attend" }, patienceMs * HUNG_KEEPER_SHARE);
    const result = this.#keeper.ask({ verb: "pause-all" }, KEEPER_KILL_MS);
    if (await answer !== null) return await this.#sweep();
    const why = await result;
    if (why !== null) return why;

    const paused = this.pause.members;
    // A record that has been lost does not show that nothing is frozen.
    if (paused.size === 0 && this.#holdings.ids()?.length !== 0) return await this.#sweep();
    for (const [id, entry] of [...this.#entries]) if (!paused.has(id)) this.#forget(id, entry);
    return null;
  }

  /**
   * Kills all resources, both from this process and through the keeper at the same time, because
   * either may be slow.
   */
  async #sweep(): Promise<string | null> {
    await this.#adopted;
    if (this.pause.isPlanned) this.pause.plan(null, {});
    const entries = [...this.#entries];
    for (const [, entry] of entries) entry.quiet = true;
    const keeper = this.#keeper.process === null
      ? Promise.resolve(null)
      : this.#keeper.ask({ verb: "kill-all" }, KEEPER_KILL_MS);
    const left = await this.#hunt.killAll({}, KILL_LIMIT_MS);
    // Wait until the keeper has finished, so that it cannot kill anything that is started later.
    const why = await keeper;
    if (left.length > 0) {
      const living = new Set(left.map(({ id }) => id));
      if (this.#keeper.process === null) await this.#holdings.undoAll(living);
      return describeLeft(left);
    }
    for (const [id, entry] of entries) this.#forget(id, entry);
    if (this.#holdings.ids()?.length === 0) return null;
    if (this.#keeper.process === null) return await this.#holdings.undoAll();
    return why ?? "The last run has not been cleaned up yet";
  }

  #onEnd(id: ResourceId, entry: Entry, how: string): void {
    if (this.#entries.get(id) !== entry || entry.quiet) return;
    entry.quiet = true;
    for (const listener of this.#listeners) listener(id, how);
  }

  async #lookAtAdopted(): Promise<void> {
    await this.#adopted;
    // Stop checking once no process from an earlier daemon is left. Every process that is added
    // later is a child of this daemon, so its exit is reported without polling.
    if (this.#exits.isEmpty) clearInterval(this.#timer);
    for (const suspect of this.#exits.suspects()) {
      const [id, entry] = suspect;
      const alive = !entry.quiet && await isAlive(entry.main);
      if (alive === true) this.#exits.onAlive(suspect);
      if (alive !== false) continue;
      this.#exits.delete(suspect);
      this.#onEnd(id, entry, "exit status unknown");
    }
  }

  #forget(id: ResourceId, entry: Entry | undefined): void {
    this.#keeper.tell({ verb: "gone", id });
    if (entry === undefined || this.#entries.get(id) !== entry) return;
    this.#entries.delete(id);
    this.#record();
  }

  #record(): void {
    const records = [...this.#entries].map(([id, { main, sum }]) => ({
      ...{ id, main },
      ...(sum !== undefined && { sum }),
    }));
    try {
      writeRecords(this.#paths.records, records);
    } catch {
      // If the list of running resources cannot be written, the processes are still found by their
      // marker environment variables.
    }
  }

  #logOf(id: ResourceId): string {
    return `${this.#paths.logs}/${id}.log`;
  }
}

/** Describes how a main process ended, for example `exit status 3` or `killed by SIGKILL`. */
function howOf({ code, signal }: Deno.CommandStatus): string {
  return signal === null ? `exit status ${code}` : `killed by ${signal}`;
}

/**
 * False if a main process is known to be gone. Every exit is reported, so until then the pid is not
 * another process's, and the cheap look is enough.
 */
async function mayRun({ main, quiet }: Entry): Promise<boolean> {
  return (!quiet && hasMemory(main.pid)) || await isAlive(main) !== false;
}

async function isLeader(pid: number): Promise<boolean> {
  const stat = await lookAt(pid);
  return stat !== UNREAD && stat?.leader === true;
}

/**
 * The ground truth about resources: which of them runs on which hosts now. Checks read it;
 * daemons cannot.
 *
 * @module
 */
import type { ResourceId } from "../base/id.ts";
import type { Millis } from "../base/time.ts";
import type { ProcessSpec, Stage } from "../host/ports.ts";
import { isDeafCommand, isFailingCommand, type Proc } from "./host/proc.ts";
import { draw } from "./options.ts";
import type { World } from "./world.ts";

/**
 * Maximum time to wait until all processes are gone after SIGKILL, as in
 * `host/linux/process/process_tracker.ts`.
 */
const KILL_LIMIT_MS: Millis = 10_000;
/** The first of the ports that are assigned to virtual machines for incoming live migrations. */
const FIRST_PORT = 40_000;

/**
 * Called when a resource starts or stops on a host. `how` is the exit reason; it is null if the
 * process is running, or if its host lost power.
 */
type OnChange = (id: ResourceId, host: number, runs: boolean, how: string | null) => void;

type Command = Pick<ProcessSpec, "id" | "command" | "sum">;

/** Records that a process has started or stopped running. */
type Note = (proc: Proc, runs: boolean, how?: string) => void;

/** The exit reason of a virtual machine that is paused because it continues on another host. */
export const PAUSED_HOW = "paused";
/** The exit reason of a resource that the keeper has frozen. If it is then killed, it exits again. */
export const FROZEN_HOW = "frozen";

/** All resources of a simulation. */
export class SimPlant {
  readonly world: World;
  readonly #running = new Map<ResourceId, Set<number>>();
  readonly #hosts = new Map<number, HostProcesses>();
  readonly #listeners: OnChange[] = [];
  /** How many times each resource was started or resumed, on any host. */
  readonly #ages = new Map<ResourceId, number>();
  /** That count for each paused resource, as of its freeze. */
  readonly #frozenAges = new WeakMap<Proc, number | undefined>();
  /** Virtual machines that are waiting for an incoming live migration, by port. */
  readonly #awaited = new Map<number, { readonly proc: Proc; readonly processes: HostProcesses }>();
  /** Whether live migrations fail at random. Set to false once all injected faults are repaired. */
  migrationsFail = true;
  /**
   * Called when a virtual machine is resumed with outdated memory, because it has run elsewhere
   * since that memory was copied.
   */
  onPast: ((id: ResourceId, host: number) => void) | null = null;

  constructor(world: World) {
    this.world = world;
  }

  /**
   * The hosts on which each resource is running. A resource that never ran is absent; one that no
   * longer runs has an empty set.
   */
  running(): ReadonlyMap<ResourceId, ReadonlySet<number>> {
    return this.#running;
  }

  /** Calls `listener` after each start and stop of a resource. */
  onChange(listener: OnChange): void {
    this.#listeners.push(listener);
  }

  /** Crashes the resource's process on `host` or, if `host` is null, wherever it runs. */
  crashProcess(id: ResourceId, host: number | null = null): void {
    for (const each of host === null ? [...this.#running.get(id) ?? []] : [host]) {
      this.#hosts.get(each)?.crash(id);
    }
  }

  /**
   * Makes the resource's monitor on this host fail from now on, for the reason `why`; null lets it
   * succeed again.
   */
  sicken(id: ResourceId, host: number, why: string | null): void {
    this.#hosts.get(host)?.sicken(id, why);
  }

  /** Adds a host and returns its processes. */
  addHost(host: number, name: string): HostProcesses {
    const note: Note = (proc, runs, how) => this.#note(proc, host, { runs, how: how ?? null });
    const processes = new HostProcesses(this.world, name, note);
    this.#hosts.set(host, processes);
    return processes;
  }

  /**
   * Makes a virtual machine wait for an incoming live migration; returns the port on which it
   * listens.
   */
  await(proc: Proc, processes: HostProcesses): number {
    const port = FIRST_PORT + this.#awaited.size;
    this.#awaited.set(port, { proc, processes });
    proc.migration.port = port;
    return port;
  }

  /**
   * The virtual machine that is waiting for an incoming migration on this port; null if it is gone.
   */
  awaitedAt(port: number): Proc | null {
    const { proc, processes } = this.#awaited.get(port) ?? {};
    return proc !== undefined && processes?.get(proc.id) === proc ? proc : null;
  }

  /**
   * Delivers the memory of a virtual machine to its copy on the target host. If the source keeps
   * running, the copy becomes outdated.
   */
  deliver(proc: Proc): void {
    proc.migration.status = "completed";
    proc.migration.age = this.#ages.get(proc.id) ?? 0;
  }

  /**
   * Marks any memory that a migration has copied from a virtual machine as outdated, because the
   * virtual machine has run since then.
   */
  outlive(id: ResourceId): void {
    this.#ages.set(id, (this.#ages.get(id) ?? 0) + 1);
  }

  #note(
    proc: Proc,
    host: number,
    { runs, how }: { readonly runs: boolean; readonly how: string | null },
  ): void {
    const { id, migration } = proc;
    if (how === FROZEN_HOW) this.#frozenAges.set(proc, this.#ages.get(id));
    if (runs) {
      const hasRunSince = this.#frozenAges.get(proc) !== this.#ages.get(id);
      if (this.#frozenAges.delete(proc) && hasRunSince) this.onPast?.(id, host);
      if (migration.waits && migration.age !== (this.#ages.get(id) ?? 0)) this.onPast?.(id, host);
      this.outlive(id);
    }
    let hosts = this.#running.get(id);
    if (hosts === undefined) this.#running.set(id, hosts = new Set());
    if (runs) hosts.add(host);
    else hosts.delete(host);
    this.world.note(id, host, runs ? 1 : 0);
    for (const listener of this.#listeners) listener(id, host, runs, how);
  }
}

/**
 * A program that a daemon runs on its host. Reports its exit status (null: killed by a signal) and
 * its output, now or later; returns a function that kills it.
 */
export type Program = (
  args: readonly string[],
  done: (status: number | null, output?: string) => void,
) => () => void;

/** The processes on one host. They outlive daemons, but not a power cut. */
export class HostProcesses {
  readonly world: World;
  readonly #prng;
  readonly #note: Note;
  readonly #procs = new Map<ResourceId, Proc>();
  /** The resources that fail to start on this host, each with the error message. */
  readonly #refused = new Map<ResourceId, string>();
  /** The stages that the daemons have recorded since the host booted. */
  readonly stages = new Map<ResourceId, Stage>();
  /** True if the host runs Proxmox VE. */
  hasPmxcfs = false;
  /** Custom simulated programs, by name, for behaviour that `agent.ts` does not simulate. */
  readonly programs = new Map<string, Program>();
  /** Tells the current daemon that a process has exited. */
  #onExit: ((proc: Proc, how: string) => void) | null = null;

  constructor(world: World, name: string, note: Note) {
    this.world = world;
    this.#prng = world.prng(`processes ${name}`);
    this.#note = note;
  }

  get(id: ResourceId): Proc | null {
    return this.#procs.get(id) ?? null;
  }

  list(): readonly ResourceId[] {
    return [...this.#procs.keys()].sort();
  }

  all(): readonly Proc[] {
    return [...this.#procs.values()];
  }

  /** Reports exits to the current daemon from now on. */
  listen(onExit: (proc: Proc, how: string) => void): void {
    this.#onExit = onExit;
  }

  /** Makes every start of this resource fail on this host, or lets it succeed again. */
  refuse(id: ResourceId, refused: boolean, why = "It cannot be started"): void {
    if (refused) this.#refused.set(id, why);
    else this.#refused.delete(id);
  }

  /** Returns why the resource fails to start on this host; null if it starts. */
  refusalOf(id: ResourceId): string | null {
    return this.#refused.get(id) ?? null;
  }

  /** Starts a process, which counts as running from now on. */
  run({ id, command, sum }: Command, incarnation: number): void {
    const proc = this.#begin(id, incarnation, null);
    proc.sum = sum ?? null;
    proc.deaf = isDeafCommand(command);
    if (!isFailingCommand(command)) return;
    const delay = draw(this.#prng, this.world.options.processStartMs);
    this.world.after(delay, () => this.#end(proc, "exit status 1"));
  }

  /**
   * Adds a resource that the daemon creates itself, after recording how to clean it up (`note`),
   * instead of starting it as a command. It counts as running from now on, unless it is a virtual
   * machine that is waiting for an incoming migration.
   */
  hold(id: ResourceId, incarnation: number, note: string): void {
    this.#begin(id, incarnation, note);
  }

  /**
   * Makes the resource ignore all signals until {@link free} is called. With `jammed` false,
   * signals work again, and the resource exits if it was killed in the meantime.
   */
  jam(id: ResourceId, jammed = true): void {
    const proc = this.#procs.get(id);
    if (proc === undefined || proc.jammed === jammed) return;
    proc.jammed = jammed;
    if (jammed || !proc.killed) return;
    const delay = draw(this.#prng, this.world.options.processKillMs);
    this.world.after(delay, () => proc.jammed || this.#end(proc, "SIGKILL"));
  }

  /** Removes a resource from this host once the daemon has cleaned up after it. */
  free(id: ResourceId): void {
    const proc = this.#procs.get(id);
    if (proc === undefined) return;
    proc.quiet = true;
    this.#end(proc, "undone");
  }

  /** Sends SIGTERM: most processes exit after a while, whether or not the daemon waits for that. */
  terminate(proc: Proc): void {
    const { processStopHangs, processStopMs } = this.world.options;
    if (this.#prng.chance(processStopHangs) || proc.deaf) return;
    const delay = draw(this.#prng, processStopMs);
    this.world.after(delay, () => proc.jammed || this.#end(proc, "SIGTERM"));
  }

  /** Sends SIGKILL. */
  kill(proc: Proc): void {
    if (proc.killed) return;
    proc.killed = true;
    const delay = draw(this.#prng, this.world.options.processKillMs);
    this.world.after(delay, () => proc.jammed || this.#end(proc, "SIGKILL"));
  }

  /**
   * Sends SIGKILL to all processes but the `spared`. `done` gets null when all are gone, or the reason why some are
   * not; it is always called asynchronously.
   */
  killAll(done: (failure: string | null) => void, spared: readonly ResourceId[] = []): void {
    const doomed = this.all().filter(({ id }) => !spared.includes(id));
    let left = doomed.length + 1;
    const one = () => {
      if (--left === 0) done(null);
    };
    if (doomed.some(({ jammed }) => jammed)) {
      this.world.after(KILL_LIMIT_MS, () => {
        if (left <= 0) return;
        done(`${left} processes did not exit`);
        left = 0;
      });
    }
    this.world.after(draw(this.#prng, this.world.options.processListMs), one);
    for (const proc of doomed) {
      proc.onGone.push(one);
      this.kill(proc);
    }
  }

  crash(id: ResourceId): void {
    const proc = this.#procs.get(id);
    if (proc !== undefined) this.#end(proc, "SIGSEGV");
  }

  quit(id: ResourceId): void {
    const proc = this.#procs.get(id);
    if (proc !== undefined) proc.hasQuit = true;
  }

  sicken(id: ResourceId, why: string | null): void {
    const proc = this.#procs.get(id);
    if (proc !== undefined) proc.sick = why;
  }

  powerOff(): void {
    this.#onExit = null;
    this.stages.clear();
    for (const proc of this.all()) {
      this.#procs.delete(proc.id);
      if (!proc.halted) this.#note(proc, false);
    }
  }

  /** Pauses or resumes a virtual machine, or notes `how` an address has left its resource. */
  halt(proc: Proc, halted: boolean, how = PAUSED_HOW): void {
    if (this.#procs.get(proc.id) !== proc || proc.halted === halted) return;
    proc.halted = halted;
    // No process is needed for an address to answer.
    if (!halted && proc.id.startsWith("ip:")) proc.isPaused = false;
    if (halted) this.#note(proc, false, how);
    else this.#note(proc, true);
    if (!halted) proc.migration.waits = false;
  }

  /** Freezes or thaws a resource. An address is removed instead, and only the daemon adds it again. */
  freeze(id: ResourceId, isPaused: boolean): void {
    const proc = this.#procs.get(id);
    if (proc === undefined || (proc.isPaused ?? false) === isPaused) return;
    proc.isPaused = isPaused;
    if (proc.halted) return;
    if (!isPaused) return this.#note(proc, true);
    proc.halted = id.startsWith("ip:");
    this.#note(proc, false, FROZEN_HOW);
  }

  #begin(id: ResourceId, incarnation: number, note: string | null): Proc {
    const waits = note?.includes('"received":true') === true;
    const proc: Proc = {
      ...{
        id,
        incarnation,
        note,
        sum: null,
        quiet: false,
        killed: false,
        deaf: false,
        jammed: false,
        sick: null,
        onGone: [],
        halted: waits,
      },
      since: this.world.now,
      migration: { status: "none", port: 0, age: null, waits, key: "" },
    };
    this.#procs.set(id, proc);
    if (!waits) this.#note(proc, true);
    return proc;
  }

  #end(proc: Proc, how: string): void {
    if (this.#procs.get(proc.id) !== proc) return;
    this.#procs.delete(proc.id);
    if (!proc.halted) this.#note(proc, false, how);
    this.#onExit?.(proc, how);
    for (const gone of proc.onGone) gone();
  }
}

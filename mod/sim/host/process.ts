/**
 * Resources as the daemon on one host sees them. Calls about the same resource run one after
 * another. Steps that the daemon itself has to take (completing a start, or sending SIGKILL after
 * the grace period) do not happen while it is paused.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import type { Prng } from "../../base/prng.ts";
import type { Instant, Millis } from "../../base/time.ts";
import type { Held, Operation, OperationResult } from "../../host/ports.ts";
import type { ProcessHealth, ProcessPort, ProcessSpec, Stage } from "../../host/ports.ts";
import { answerOf } from "./agent.ts";
import type { HostClock } from "./clock.ts";
import type { HostKeeper } from "./keeper.ts";
import type { Incarnation } from "./incarnation.ts";
import { draw, type Range } from "../options.ts";
import type { HostProcesses, Program } from "../plant.ts";
import { SimPause } from "./pause_port.ts";
import { isDeafCommand, isFailingCommand, parseNeeded, type Proc, readyAfterMs } from "./proc.ts";
import type { World } from "../world.ts";

type Done = (failure: string | null) => void;

/** The parts of a simulated host that {@link SimProcesses} uses. */
export interface ProcessParts {
  readonly incarnation: Incarnation;
  readonly clock: HostClock;
  readonly keeper: HostKeeper;
  readonly processes: HostProcesses;
  readonly prng: Prng;
}

/** Lets one daemon process start, stop and monitor resources on its host. */
export class SimProcesses implements ProcessPort {
  readonly places = { ocf: "/usr/lib/ocf", path: "/usr/bin" };
  readonly pause: SimPause;
  readonly #world: World;
  readonly #parts: ProcessParts;
  readonly #lanes = new Map<ResourceId, (() => void)[]>();
  /**
   * For each resource registered with `hold`, the value of `#kills` (how often this daemon has
   * killed all resources) at registration. If `#kills` is higher now, the resource has been killed
   * since.
   */
  readonly #holdings = new Map<ResourceId, number>();
  readonly #listeners: ((id: ResourceId, how: string) => void)[] = [];
  /**
   * The lease expiry time that this daemon last reported to the keeper; null before the first
   * report.
   */
  #lease: Instant | null = null;
  #kills = 0;
  #killing = 0;

  constructor(world: World, parts: ProcessParts) {
    this.#world = world;
    this.#parts = parts;
    this.pause = new SimPause(parts, (done) => this.#stopAll("pauseAll", done));
    for (const proc of parts.processes.all()) proc.quiet = false;
    parts.processes.listen((proc, how) => this.#onGone(proc, how));
  }

  start(spec: ProcessSpec, done: Done): void {
    if (!this.#parts.incarnation.act()) return;
    this.#inLane(spec.id, (end) => this.#start(spec, end), done);
  }

  stop(
    id: ResourceId,
    graceMs: Millis,
    done: (failure: string | null, killed: boolean) => void,
  ): void {
    if (!this.#parts.incarnation.act()) return;
    const proc = this.#parts.processes.get(id);
    const tell: Done = (failure) => done(failure, proc?.killed ?? false);
    this.#inLane(id, (end) => this.#stop(id, graceMs, end), tell);
  }

  monitor(
    ask: {
      readonly id: ResourceId;
      readonly command: readonly string[] | null;
      readonly timeoutMs: Millis;
    },
    done: (result: ProcessHealth) => void,
  ): void {
    if (!this.#parts.incarnation.act()) return;
    this.#later(this.#world.options.processMonitorMs, () => {
      const proc = this.#parts.processes.get(ask.id);
      const needed = parseNeeded(ask.command ?? []);
      const isMet = needed === null || this.#parts.processes.get(needed) !== null;
      const command = isMet ? ask.command : ["false"];
      done(proc === null ? { state: "stopped" } : healthOf(proc, command, this.#world.now));
    });
  }

  operate(operation: Operation, done: (result: OperationResult) => void): void {
    const { incarnation, processes, prng } = this.#parts;
    if (!incarnation.act()) return;
    const { processStartMs, processMonitorMs, processStartFails } = this.#world.options;
    const { id, role } = operation;
    const program = role === "hook" || isDeafCommand(operation.command)
      ? hookProgram(operation.command)
      : processes.programs.get(operation.command[0] ?? "");
    if (program !== undefined) return this.#run(program, operation, done);
    const refused = role === "start" ? this.refusal(id) : null;
    const error = role === "start" ? processes.refusalOf(id) : null;
    const fails = role === "start" && (prng.chance(processStartFails) || error !== null);
    this.#later(role === "start" ? processStartMs : processMonitorMs, () => {
      const proc = processes.get(id);
      if (refused === null) return done(answerOf(operation, { proc, fails, error }));
      done({ status: null, failure: { absent: false, why: refused }, output: "" });
    });
  }

  #run(
    program: Program,
    { id, command, role, timeoutMs }: Operation,
    done: (result: OperationResult) => void,
  ): void {
    const { clock, incarnation } = this.#parts;
    this.#later(this.#world.options.processListMs, () => {
      const failed = (why: string) => ({
        ...{ status: null, failure: { absent: false, why }, output: "" },
      });
      const refused = role === "start" ? this.refusal(id) : null;
      if (refused !== null) return done(failed(refused));
      let end: typeof done | null = done;
      const tell = (result: OperationResult) => {
        const first = end;
        end = null;
        if (first !== null) incarnation.deliver(() => first(result));
      };
      const kill = program(command.slice(1), (status, output = "") => {
        tell(
          status === null ? failed("it was killed by a signal") : { status, failure: null, output },
        );
      });
      this.#world.after(clock.worldSpan(timeoutMs), () => {
        if (end !== null) kill();
        tell(failed(`it did not finish in ${timeoutMs} ms`));
      });
    });
  }

  hold(held: Held, done: Done): void {
    if (!this.#parts.incarnation.act()) return;
    this.#inLane(held.id, (end) => this.#hold(held, end), done);
  }

  /** Replaces only the note: in the simulation, every cleanup succeeds regardless of its steps. */
  amend({ id, note }: Held): void {
    const proc = this.#parts.processes.get(id);
    if (proc !== null && proc.note !== null) proc.note = note;
  }

  renew(id: ResourceId): void {
    if (this.#killing === 0 && this.note(id) !== null) this.#holdings.set(id, this.#kills);
  }

  fault(_command: readonly string[], done: Done): void {
    done(null);
  }

  refusal(id: ResourceId): string | null {
    const same = this.#holdings.get(id) === this.#kills;
    if (!same || this.#killing > 0) return "Everything is being killed";
    const held = this.#lease !== null && this.#parts.clock.now() < this.#lease;
    return held ? null : "The lease is not held";
  }

  made(): void {
    if (this.#parts.incarnation.act()) this.#parts.keeper.started();
  }

  note(id: ResourceId): string | null {
    return this.#parts.processes.get(id)?.note ?? null;
  }

  undo(_id: ResourceId, done: Done): void {
    if (!this.#parts.incarnation.act()) return;
    this.#later(this.#world.options.processListMs, () => done(null));
  }

  free(id: ResourceId): void {
    if (!this.#parts.incarnation.act()) return;
    this.#holdings.delete(id);
    this.#parts.processes.free(id);
  }

  killAll(done: Done): void {
    this.#stopAll("killAll", done);
  }

  #stopAll(how: "killAll" | "pauseAll", done: Done): void {
    const { incarnation, keeper, processes } = this.#parts;
    if (!incarnation.act()) return;
    this.#kills++;
    this.#killing++;
    keeper[how]((failure) =>
      incarnation.deliver(() => {
        this.#killing--;
        done(failure);
      })
    );
    for (const proc of processes.all()) proc.quiet ||= proc.killed;
  }

  list(done: (running: readonly ResourceId[], hasPmxcfs: boolean) => void): void {
    if (!this.#parts.incarnation.act()) return;
    const { processes } = this.#parts;
    this.#later(
      this.#world.options.processListMs,
      () => done(processes.list(), processes.hasPmxcfs),
    );
  }

  sumOf(id: ResourceId): string | null {
    return this.#parts.processes.get(id)?.sum ?? null;
  }

  recordStage(id: ResourceId, stage: Stage | null): void {
    if (!this.#parts.incarnation.act()) return;
    if (stage === null) this.#parts.processes.stages.delete(id);
    else this.#parts.processes.stages.set(id, stage);
  }

  stages(): ReadonlyMap<ResourceId, Stage> {
    return new Map(this.#parts.processes.stages);
  }

  onExit(listener: (id: ResourceId, how: string) => void): void {
    this.#listeners.push(listener);
  }

  guardUntil(until: Instant): void {
    if (!this.#parts.incarnation.act()) return;
    this.#lease = until;
    this.#parts.keeper.tell(until);
  }

  readInheritedLease(): Instant | null {
    const { keeper } = this.#parts;
    return keeper.hidesLease ? null : keeper.lease;
  }

  #start(spec: ProcessSpec, end: Done): void {
    const { processes, keeper, prng } = this.#parts;
    const kills = this.#kills;
    this.#later(this.#world.options.processListMs, () => {
      const error = processes.refusalOf(spec.id);
      if (error !== null) return end(error);
      if (processes.get(spec.id) !== null) return end(null);
      if (spec.command.length === 0) return end("The command is empty");
      if (!keeper.held) return end("The keeper process denied permission: the lease is not held");
      const fails = prng.chance(this.#world.options.processStartFails);
      if (fails) return end("It cannot be started");
      this.#later(this.#world.options.processStartMs, () => end(this.#launch(spec, kills)));
    });
  }

  #hold({ id, note }: Held, end: Done): void {
    const { incarnation, keeper, processes } = this.#parts;
    const kills = this.#kills;
    this.#later(this.#world.options.processListMs, () => {
      if (processes.get(id) !== null) return end(`"${id}" still has a running process`);
      if (!keeper.held) return end("The keeper process denied permission: the lease is not held");
      this.#holdings.set(id, kills);
      const why = this.refusal(id);
      if (why !== null) return end(why);
      processes.hold(id, incarnation.number, note);
      keeper.started();
      end(null);
    });
  }

  #launch(spec: ProcessSpec, kills: number): string | null {
    const { incarnation, clock, keeper, processes } = this.#parts;
    if (kills !== this.#kills || this.#killing > 0) return "Everything is being killed";
    if (this.#lease === null || clock.now() >= this.#lease) return "The lease is not held";
    processes.run(spec, incarnation.number);
    keeper.started();
    return null;
  }

  #stop(id: ResourceId, graceMs: Millis, end: Done): void {
    const { incarnation, clock, processes } = this.#parts;
    const proc = processes.get(id);
    if (proc === null) return this.#later(this.#world.options.processListMs, () => end(null));
    proc.quiet = true;
    proc.onGone.push(() => incarnation.deliver(() => end(null)));
    processes.terminate(proc);
    const grace = clock.worldSpan(graceMs);
    this.#world.after(grace, () => incarnation.deliver(() => processes.kill(proc)));
  }

  #onGone(proc: Proc, how: string): void {
    const { incarnation } = this.#parts;
    const { processAdoptedMs, timerLateMs } = this.#world.options;
    this.#later(proc.incarnation === incarnation.number ? timerLateMs : processAdoptedMs, () => {
      if (proc.quiet) return;
      proc.quiet = true;
      for (const listener of this.#listeners) listener(proc.id, how);
    });
  }

  #later(delay: Range, tell: () => void): void {
    const { incarnation, prng } = this.#parts;
    this.#world.after(draw(prng, delay), () => incarnation.deliver(tell));
  }

  #inLane(id: ResourceId, work: (end: Done) => void, done: Done): void {
    let lane = this.#lanes.get(id);
    if (lane === undefined) this.#lanes.set(id, lane = []);
    const waiting = lane;
    const end: Done = (failure) => {
      waiting.shift();
      if (waiting.length === 0) this.#lanes.delete(id);
      else waiting[0]?.();
      done(failure);
    };
    waiting.push(() => work(end));
    if (waiting.length === 1) waiting[0]?.();
  }
}

/** The hook or reload `deaf` hangs, the hook `false` fails, and every other succeeds. */
function hookProgram(command: readonly string[]): Program {
  return (_args, done) => {
    if (!isDeafCommand(command)) done(isFailingCommand(command) ? 1 : 0);
    return () => {};
  };
}

function healthOf(proc: Proc, command: readonly string[] | null, now: number): ProcessHealth {
  if (proc.hasQuit) return { state: "stopped", isOrderly: true };
  if (command === null) return { state: "running" };
  const isEarly = now - proc.since < readyAfterMs(command);
  if (isEarly || isFailingCommand(command)) return { state: "failed", why: "exit status 1" };
  return proc.sick === null ? { state: "running" } : { state: "failed", why: proc.sick };
}

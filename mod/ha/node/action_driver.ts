/**
 * Carries out the HA core's actions (start, stop, monitor) through the driver for each kind of
 * resource, and measures the host's load.
 *
 * @module
 */
import { JOB_PREFIX, type ResourceId } from "../../base/id.ts";
import { type Millis, NEVER } from "../../base/time.ts";
import type { LoadPort, ProcessHealth } from "../../host/ports.ts";
import type { Action } from "../agents/action.ts";
import type { ExecDriver } from "../agents/exec/exec_driver.ts";
import {
  CALLED_OFF,
  type Done,
  type HostDrivers,
  type KindDriver,
  type MigrationDriver,
  NOT_FOUND,
  once,
  readNote,
  type Starting,
  type StartSpec,
  undoHeld,
} from "../agents/agent_driver.ts";
import type { Arrival } from "../agents/migration.ts";
import type { Failure } from "../agents/ocf/ocf.ts";
import { noReload } from "../agents/reload.ts";
import type { HaEffect, HaEvent } from "../events.ts";
import { GateDriver } from "../gate/gate_driver.ts";
import { isGuest, kindOf, KINDS } from "../kinds.ts";
import { JobRuns } from "../ownership/job_runs.ts";
import { StandingDriver } from "../ownership/standing_driver.ts";
import { PauseDriver, type PauseEffect } from "../pause/pause_driver.ts";
import type { HostInspector, InspectionPorts } from "../readiness/inspection.ts";
import { InspectorDriver } from "../readiness/inspector_driver.ts";

type Kind =
  | ("sample" | "start" | "stop" | "monitor" | "look" | "list" | "kill-all" | "guard-until")
  | ("hook" | "record-stage" | "record-guests" | "reload")
  | ("inspect" | "reinspect" | "reach" | "prepare" | "unprepare" | "prepare-stop")
  | ("receive" | "hand-over" | "transfer" | "call-off" | "resume");
export type ActionEffect = Extract<HaEffect, { readonly kind: Kind }> | PauseEffect;
type Stop = Extract<HaEffect, { readonly kind: "stop" }>;
/**
 * Called when an action has finished. After a `receive` action, which creates the target of a live
 * migration, `arrival` says where that virtual machine listens.
 */
type Ending = (failure: Failure | null, arrival?: Arrival) => void;

/**
 * Looks for a program in the network namespace of this host, so that instances in containers do not
 * count (pgrep(1)).
 */
const RUNS_HERE = 'exec pgrep --ns $$ --nslist net --exact "$0"';
/** The exit status of pgrep(1) if there is no such process. */
const NONE_RUNS = 1;
const LOOK_MS: Millis = 10_000;
/** Maximum number of characters that an event quotes from the output of a hook. */
const HOOK_WORDS_MAX = 200;
const CANNOT_MIGRATE = "This kind of resource cannot be migrated live";

/** The host interfaces that the action driver uses. */
export interface ActionPorts extends InspectionPorts {
  readonly load: LoadPort;
  readonly inspector?: HostInspector | undefined;
}

/** Stands in for the migration of a kind that has none, should the manager ever ask for one. */
const NO_MIGRATION: MigrationDriver = {
  receive: (_spec, _on, done) => done(once(CANNOT_MIGRATE)),
  resume: (_spec, done) => done(once(CANNOT_MIGRATE)),
  handOver: (_ask, done) => done(once(CANNOT_MIGRATE)),
  callOff: () => {},
};

/**
 * Carries out actions on this node's resources, using the appropriate driver for each kind of
 * resource.
 */
export class ActionDriver {
  readonly #ports: ActionPorts;
  readonly #feed: (event: HaEvent) => void;
  /** The driver of each kind, by its name. */
  readonly #drivers: ReadonlyMap<string, KindDriver>;
  /** Also stops resources of which nothing was recorded, because they have only processes. */
  readonly #exec: ExecDriver;
  readonly #jobs: JobRuns;
  readonly #gates: GateDriver;
  readonly #pause: PauseDriver;
  readonly #inspector: InspectorDriver;
  readonly #standing: StandingDriver | undefined;
  /** True if the host has its own driver for guests, which does not depend on pmxcfs. */
  readonly #hasGuestDriver: boolean;
  /**
   * Each resource's queue of running and pending actions; its starts and stops run one at a time.
   */
  readonly #lanes = new Map<ResourceId, (() => void)[]>();
  /** For each resource that this node is preparing for, the function that ends that. */
  readonly #preparations = new Map<ResourceId, () => void>();
  /** Number of times that all resources on this node have been killed. */
  #kills = 0;

  constructor(ports: ActionPorts, feed: (event: HaEvent) => void, hostDrivers?: HostDrivers) {
    this.#ports = ports;
    this.#feed = feed;
    const own = hostDrivers?.(ports);
    this.#drivers = new Map(
      KINDS.map((kind) => [kind.name, own?.get(kind.name) ?? kind.driver(ports)]),
    );
    this.#hasGuestDriver = own?.has("vm") === true;
    const standingStep = own?.get("vm")?.standingStep;
    this.#standing = standingStep && new StandingDriver(ports.process, standingStep);
    this.#exec = this.#drivers.get("exec") as ExecDriver;
    this.#jobs = new JobRuns(ports.process);
    this.#gates = new GateDriver(ports, (gates) => feed({ kind: "gates", gates }));
    this.#pause = new PauseDriver({
      onResume: (id) => this.#gates.resume(id),
      processes: ports.process,
      drivers: this.#drivers,
      feed,
      callOff: (spared) => this.#callOff(spared),
    });
    this.#inspector = new InspectorDriver(ports, feed, ports.inspector);
    ports.process.onExit((id, how) => {
      const isSuspicion = this.#drivers.get(kindOf(id)?.name ?? "")?.onSuspected !== undefined;
      feed(isSuspicion ? { kind: "suspected", id } : { kind: "exited", id, how });
    });
    for (const driver of this.#drivers.values()) {
      driver.onLost?.((id, why) => feed({ kind: "lost", id, why }));
      driver.onSuspected?.((id) => feed({ kind: "suspected", id }));
      driver.onProgress?.((id, text) => feed({ kind: "start-progress", id, text }));
      driver.onForcedStop?.((id, why) => feed({ kind: "forced-stop", id, why }));
      driver.expiry?.onChange((ids) => feed({ kind: "expiring", ids }));
    }
  }

  perform(effect: ActionEffect): void {
    const feed = this.#feed;
    const { process: processes, load } = this.#ports;
    switch (effect.kind) {
      case "sample":
        return load.sample((now) => feed({ kind: "sampled", ...now }));
      case "prepare":
        return this.#prepare(effect.spec);
      case "unprepare":
        return this.#unprepare(effect.id);
      case "prepare-stop":
        return this.#prepareStop(effect.id, effect.tag);
      case "start": {
        const driver = this.#of(effect.spec.action);
        return this.#behindGate(effect, (spec, done) => driver.start(spec, done));
      }
      case "receive": {
        const { on } = effect;
        return this.#behindGate(
          effect,
          (spec, done) => this.#moverOf(spec.id).receive(spec, on, done),
        );
      }
      case "resume":
        return this.#behindGate(
          effect,
          (spec, done) => this.#moverOf(spec.id).resume(spec, done),
        );
      case "hand-over": {
        const { id, live, to } = effect;
        return this.#inLane(
          id,
          effect.tag,
          (done) => this.#migrationOf(id).handOver({ id, live, to }, done),
        );
      }
      case "transfer":
        return this.#transfer(effect);
      case "call-off":
        return this.#moverOf(effect.id).callOff(effect.id);
      case "stop":
        return this.#stopAfterJobs(effect);
      case "reload":
        return this.#reload(effect);
      case "monitor":
        return this.#monitor(effect);
      case "look":
        return this.#look(effect);
      case "inspect":
        return this.#inspector.define(effect);
      case "reinspect":
        return this.#inspector.sweep(effect.scope);
      case "reach":
        return this.#inspector.reach(effect);
      case "list":
        return this.#list();
      case "hook":
        return this.#hook(effect);
      case "record-stage":
        return processes.recordStage(effect.id, effect.stage);
      case "record-guests":
        return this.#recordGuests(effect);
      case "kill-all":
        return this.killAll((failure) => feed({ kind: "done", tag: effect.tag, failure }));
      case "guard-until":
        return this.#guard(effect);
      default:
        return this.#pause.perform(effect);
    }
  }

  /** Kills all resources on this node, and cancels starts in progress. */
  killAll(done: (failure: string | null) => void): void {
    this.#callOff([]);
    this.#ports.process.killAll(done);
  }

  #callOff(spared: readonly ResourceId[]): void {
    this.#kills++;
    this.#gates.onKilled();
    for (const driver of this.#drivers.values()) driver.onKilled?.(spared);
  }

  #monitor(effect: Extract<HaEffect, { readonly kind: "monitor" }>): void {
    const { tag } = effect;
    // Check the resource using the settings that it was started with, even if its definition
    // has changed since.
    const { action: defined } = effect.spec;
    const action = readNote(this.#ports.process.note(effect.spec.id) ?? "")?.action ?? defined;
    const tell = (health: ProcessHealth) => this.#feed({ kind: "monitored", tag, health });
    const closed = this.#reviewGate(effect.spec);
    if (closed !== null) return tell(closed);
    this.#of(action).monitor({ ...effect.spec, action, defined }, tell);
  }

  /** Like {@link ActionDriver.#unlessKilled}, for work that may create the resource's links. */
  #behindGate(
    effect: { readonly spec: StartSpec; readonly tag: number },
    work: (spec: Starting, done: Ending) => void,
  ): void {
    const { gated } = this.#of(effect.spec.action);
    if (gated === undefined) return this.#unlessKilled(effect, work);
    this.#unlessKilled(effect, (spec, done) => {
      const gate = this.#gates.begin(spec, gated);
      if (typeof gate === "string") return done(once(gate));
      work({ ...spec, gate }, (failure, arrival) => {
        // The definition may have changed during the start, so this creates and opens nothing.
        if (failure === null && !spec.calledOff()) {
          this.#reviewGate({ ...spec, hasGate: undefined });
        }
        done(failure, arrival);
      });
    });
  }

  #reviewGate(spec: StartSpec): ProcessHealth | null {
    const { gated } = this.#of(spec.action);
    if (gated === undefined) return null;
    const { action } = readNote(this.#ports.process.note(spec.id) ?? "") ?? spec;
    return this.#gates.review({ ...spec, action }, gated);
  }

  /** An agent's reload may start the service, so a stop must wait for it, and a kill cancel it. */
  #reload(effect: Extract<HaEffect, { readonly kind: "reload" }>): void {
    const work = (spec: Starting, done: Done) => {
      const { action } = readNote(this.#ports.process.note(spec.id) ?? "") ?? spec;
      const driver = this.#of(action);
      if (driver.reload === undefined) done(noReload(`the kind ${action.kind} has no reload`));
      else driver.reload({ ...spec, action, reload: effect.reload }, done);
    };
    this.#unlessKilled(effect, work);
  }

  #prepare(spec: StartSpec): void {
    const end = this.#of(spec.action).prepare?.(spec);
    if (end !== undefined) this.#preparations.set(spec.id, end);
  }

  /** Runs outside the resource's lane, so that a stop after a failure does not wait for it. */
  #prepareStop(id: ResourceId, tag: number): void {
    const done = () => this.#feed({ kind: "done", tag, failure: null });
    const spec = readNote(this.#ports.process.note(id) ?? "");
    const driver = spec === null ? undefined : this.#of(spec.action);
    if (spec === null || driver?.prepareStop === undefined) done();
    else driver.prepareStop(spec, done);
  }

  #unprepare(id: ResourceId): void {
    this.#preparations.get(id)?.();
    this.#preparations.delete(id);
  }

  #guard(effect: Extract<HaEffect, { readonly kind: "guard-until" }>): void {
    const { until, keepsAddresses, liftsGates } = effect;
    this.#gates.follow(liftsGates ? NEVER : until);
    this.#ports.process.guardUntil(until);
    for (const { expiry } of this.#drivers.values()) expiry?.follow(keepsAddresses ? NEVER : until);
  }

  /**
   * Queues a start, and cancels it if all resources on this node are killed before it completes.
   */
  #unlessKilled(
    { spec, tag }: { readonly spec: StartSpec; readonly tag: number },
    work: (spec: Starting, done: Ending) => void,
  ): void {
    const kills = this.#kills;
    const calledOff = () => kills !== this.#kills;
    this.#inLane(spec.id, tag, (done) => {
      if (calledOff()) return done(once(CALLED_OFF));
      work({ ...spec, calledOff }, done);
    });
  }

  /**
   * Calls `next` unless the cluster software that managed the resource before pentad is still
   * running on this host.
   */
  #unlessManaged({ id, former }: StartSpec, done: Done, next: () => void): void {
    if (former === undefined) return next();
    const { process: processes } = this.#ports;
    const environment = { PATH: processes.places.path, LC_ALL: "C" };
    const command = ["sh", "-c", RUNS_HERE, former];
    processes.operate(
      { id, command, environment, timeoutMs: LOOK_MS, role: "look", output: "all" },
      ({ status, failure, output }) => {
        if (status === NONE_RUNS) return next();
        const why = status === 0 ? "it is still running here" : failure?.why ?? output.trim();
        done(once(`${former} must be stopped first: ${why}`));
      },
    );
  }

  /**
   * Stops a resource using the settings that were saved when it was started, even if its definition
   * has changed since.
   */
  #stop({ id, graceMs, defined, release, unrecorded }: Stop, done: Done): void {
    const { process: processes } = this.#ports;
    const note = processes.note(id);
    if (note === null && unrecorded === undefined) return this.#exec.stop({ id }, graceMs, done);
    const spec = note === null ? unrecorded ?? null : readNote(note);
    const driver = spec === null ? undefined : this.#of(spec.action);
    if (spec === null || driver === undefined) return undoHeld(processes, id, done);
    if (release && driver.release !== undefined) return driver.release({ ...spec, id }, done);
    driver.stop({ ...spec, id, ...(defined && { defined }) }, graceMs, done);
  }

  #stopAfterJobs(effect: Stop): void {
    const { id, tag } = effect;
    const stop = (done: Done) =>
      this.#stop(effect, (failure) => {
        if (failure === null) this.#gates.end(id, effect.release === true);
        done(failure);
      });
    this.#inLane(id, tag, (done) => this.#jobs.endBefore(id, () => stop(done), done));
  }

  #transfer(effect: Extract<HaEffect, { readonly kind: "transfer" }>): void {
    const { transfers } = this.#of(effect.spec.action);
    this.#unlessKilled(effect, (spec, done) => {
      if (transfers === undefined) done(once(CANNOT_MIGRATE));
      else transfers.transfer(spec, effect.order, done);
    });
  }

  #look(effect: Extract<HaEffect, { readonly kind: "look" }>): void {
    const { process: processes } = this.#ports;
    const driver = this.#of(effect.spec.action);
    this.#unlessKilled(effect, (spec, done) => {
      const held = processes.note(spec.id) !== null;
      // If a virtual machine has not been cleaned up yet, report it as running: its leftover
      // processes might still write to its disks.
      if (held && isGuest(effect.spec.action)) return done(null);
      if (held) {
        return done(once("An instance that pentad started here has not been cleaned up yet"));
      }
      if (driver.find === undefined) return done(once(NOT_FOUND));
      this.#unlessManaged(effect.spec, done, () => driver.find?.(spec, done));
    });
  }

  #hook({ kind: role, tag, ...call }: Extract<HaEffect, { readonly kind: "hook" }>): void {
    this.#ports.process.operate({ ...call, role, output: "all" }, ({ status, failure, output }) => {
      const how = failure?.why ?? `exit status ${status}`;
      const last = output.trimEnd().split("\n").at(-1)?.slice(0, HOOK_WORDS_MAX) ?? "";
      const why = last === "" ? how : `${how}: ${last}`;
      this.#feed({ kind: "done", tag, failure: status === 0 ? null : why });
    });
  }

  #recordGuests(effect: Extract<HaEffect, { readonly kind: "record-guests" }>): void {
    this.#standing?.record(effect, (failure) => {
      this.#feed({ kind: "guests-recorded", tag: effect.tag, failure });
    });
  }

  #list(): void {
    this.#ports.process.list((found, hasPmxcfs) => {
      const running = found.filter((id) => !id.startsWith(JOB_PREFIX));
      this.#feed(this.#listed(running, hasPmxcfs));
      for (const id of running) this.#drivers.get(kindOf(id)?.name ?? "")?.expiry?.inherit(id);
    });
  }

  #listed(found: readonly ResourceId[], hasPmxcfs = false): HaEvent {
    const { running = found, standing } = this.#standing?.inherit(found) ?? {};
    const stages = this.#ports.process.stages();
    const sums = this.#sumsOf(running);
    const ages = this.#ports.process.readAges?.(running);
    const pause = this.#pause.read();
    const leaseEnd = this.#ports.process.readInheritedLease?.() ?? NEVER;
    const event = {
      kind: "listed",
      running,
      sums,
      ...(pause && { pause }),
      ...(leaseEnd !== NEVER && { leaseEnd }),
      ...(ages && { ages }),
      ...(standing && { standing }),
      ...(stages.size > 0 && { stages }),
    } as const;
    if (this.#drivers.get("vm")?.transfers !== undefined) {
      return { ...event, transfersGuests: true };
    }
    return hasPmxcfs && !this.#hasGuestDriver ? { ...event, pinsGuests: true } : event;
  }

  /** The checksums of the definitions with which resources were started, where they are known. */
  #sumsOf(ids: readonly ResourceId[]): ReadonlyMap<ResourceId, string> {
    const { process: processes } = this.#ports;
    return new Map(ids.flatMap((id) => {
      const sum = processes.sumOf(id) ?? readNote(processes.note(id) ?? "")?.sum;
      return sum === undefined ? [] : [[id, sum]];
    }));
  }

  #of({ kind }: Action): KindDriver {
    return this.#drivers.get(kind) as KindDriver;
  }

  #migrationOf(id: ResourceId): MigrationDriver {
    return this.#drivers.get(kindOf(id)?.name ?? "")?.migration ?? NO_MIGRATION;
  }

  /** The driver of the steps that a live migration and a transfer have in common. */
  #moverOf(id: ResourceId): Omit<MigrationDriver, "handOver"> {
    return this.#drivers.get(kindOf(id)?.name ?? "")?.transfers ?? this.#migrationOf(id);
  }

  #inLane(id: ResourceId, tag: number, work: (done: Ending) => void): void {
    let lane = this.#lanes.get(id);
    if (lane === undefined) this.#lanes.set(id, lane = []);
    const waiting = lane;
    waiting.push(() =>
      work((failed, arrival) => {
        waiting.shift();
        const next = waiting[0];
        if (next === undefined) this.#lanes.delete(id);
        else next();
        const failure = failed?.why ?? null;
        const more = { ...(failed && { scope: failed.scope }), ...(arrival && { arrival }) };
        this.#feed({ kind: "done", tag, failure, ...more });
      })
    );
    if (waiting.length === 1) waiting[0]?.();
  }
}

/** Driver for resources of kind `ocf`: unmodified agents of the Open Cluster Framework. @module */
import type { ResourceId } from "../../../base/id.ts";
import type { Millis } from "../../../base/time.ts";
import type { OperationResult, ProcessHealth, ProcessPort } from "../../../host/ports.ts";
import type { OcfAction } from "../action.ts";
import { askBoot, exclusiveMount } from "../systemd/boot.ts";
import { agentFault } from "../exec/exec_client.ts";
import { type Done, endHeld, holdFor, type KindDriver, type MonitorSpec } from "../agent_driver.ts";
import { NOT_FOUND, once, type Starting, type StartSpec, takeOver } from "../agent_driver.ts";
import { CALLED_OFF, unchecked } from "../agent_driver.ts";
import { noReload, RELOAD_MS, reloadFailure } from "../reload.ts";
import { DatabaseDriver } from "./database_driver.ts";
import { FileSystemCheck } from "./file_system_check.ts";
import type { Failure } from "./ocf.ts";
import { agentPath, failureOf, forcedParameters, healthOf, isCertainlyDown } from "./ocf.ts";
import { isNeverStarted, isRefusal, type OcfCall, ocfEnvironment, verdictOf } from "./ocf.ts";
import { advisedTimeout, isPromotable, type OcfMetadata, parameterDoubts } from "./metadata.ts";
import { misspelled, parseMetadata, pidFileOf } from "./metadata.ts";
import { findOwnMount, findServiceDisk, isServiceMount, OWN_MOUNT_METADATA } from "./own_mount.ts";
import { agentCommand, engineOf, ENGINES, findBuiltInAgent, pidFile } from "./promotable.ts";
import { showUnits } from "../systemd/systemd_driver.ts";

/**
 * The operation timeout if neither the resource nor the agent sets one; the same as Pacemaker's
 * default.
 */
const TIMEOUT_MS: Millis = 20_000;
const METADATA_TIMEOUT_MS: Millis = 30_000;
/** A pool whose metadata must be checked first takes the longest. */
const ACTIVATION_MS: Millis = 120_000;

type Operate = (result: OperationResult) => void;

export class OcfDriver implements KindDriver<OcfAction> {
  readonly #processes: ProcessPort;
  readonly #databases: DatabaseDriver;
  readonly #fileSystems: FileSystemCheck;
  /** Agent metadata for each resource that was started or monitored in this incarnation. */
  readonly #metadata = new Map<ResourceId, OcfMetadata>();
  /**
   * What is wrong with a resource's parameters according to its agent's metadata. The agent itself
   * may still accept them.
   */
  readonly #doubts = new Map<ResourceId, string>();
  /** Resources whose agents refused to start them, and which therefore cannot be running. */
  readonly #refused = new Set<ResourceId>();
  #onSuspected: (id: ResourceId) => void = () => {};

  constructor(processes: ProcessPort) {
    this.#processes = processes;
    this.#databases = new DatabaseDriver(processes);
    this.#fileSystems = new FileSystemCheck(processes);
  }

  onProgress(listener: (id: ResourceId, text: string) => void): void {
    this.#fileSystems.onProgress = listener;
  }

  onSuspected(listener: (id: ResourceId) => void): void {
    this.#onSuspected = listener;
  }

  start(spec: Starting<OcfAction>, tell: Done): void {
    const done: Done = (failure) => {
      if (failure === null) this.#watch(spec);
      tell(failure);
    };
    const why = agentFault(spec.action);
    if (why !== null) return done({ why, scope: "everywhere" });
    this.#describe(spec, (metadata) => {
      if ("why" in metadata) return done(metadata);
      const engine = engineOf(spec.action);
      if (engine !== null) return this.#databases.start(spec, engine, done);
      this.#judge(spec, (fault) => {
        if (fault !== null) return done(fault);
        this.#activate(spec, (active) => {
          if ("why" in active) return done(active);
          this.#fileSystems.start({ ...spec, action: active }, {
            mount: (next) => this.#start(spec, { metadata, active }, next),
            unmount: (next) => this.stop(spec, null, next),
          }, done);
        });
      });
    });
  }

  /** If a service's disk has snapshots, this gives the action their pool's volume as its device. */
  #activate(spec: Starting<OcfAction>, done: (active: OcfAction | Failure) => void): void {
    const { action } = spec;
    const [disk, { pools }] = [findServiceDisk(action), this.#processes];
    if (disk === null || pools === undefined) return done(action);

    // A short timeout is meant for the mount, and must not cut off the check of a pool.
    pools.activate(disk.source, Math.max(spec.timeoutMs ?? 0, ACTIVATION_MS), (outcome) => {
      if ("why" in outcome) return done({ why: outcome.why, scope: "node" });
      done({ ...action, parameters: { ...action.parameters, device: outcome.source } });
    });
  }

  /** The cleanup record keeps the defined device, by which every version's keeper orders its steps. */
  #start(
    spec: Starting<OcfAction>,
    { metadata, active: action }: { readonly metadata: OcfMetadata; readonly active: OcfAction },
    done: Done,
  ): void {
    const timeoutMs = spec.timeoutMs ?? advisedTimeout(metadata, "start") ?? TIMEOUT_MS;
    holdFor(this.#processes, { spec, undo: [this.#undoOf(spec, metadata)] }, (refused) => {
      if (refused !== null) return done(once(refused));
      this.#refused.delete(spec.id);
      this.#tryCall("mount", { ...spec, action, timeoutMs }, (outcome) => {
        if (outcome !== "declined") return done(outcome);
        this.#run({ ...spec, action, operation: "start", timeoutMs }, "start", (result) => {
          if (isRefusal(result)) this.#refused.add(spec.id);
          done(failureOf("start", result));
        });
      });
    });
  }

  /** Does the agent's work with a system call, if the resource is one of pentad's own mounts. */
  #tryCall(
    verb: "mount" | "unmount",
    { id, action, timeoutMs }: StartSpec<OcfAction> & { readonly timeoutMs: Millis },
    done: (outcome: Failure | null | "declined") => void,
  ): void {
    const [own, { mounts }] = [findOwnMount(action), this.#processes];
    if (own === null || mounts === undefined) return done("declined");
    mounts[verb]({ id, ...own }, timeoutMs, (outcome) => {
      if (outcome !== "late") return done(outcome === "done" ? null : outcome);
      done(once(`the kernel did not ${verb} ${own.target} in ${timeoutMs} ms`));
    });
  }

  /**
   * Reports why the resource must not be started on this node: its agent rejects the parameters, or
   * systemd itself mounts the same disk at boot. Reports null if it may be started.
   */
  #judge(spec: Starting<OcfAction>, done: Done): void {
    const doubt = this.#doubts.get(spec.id);
    if (doubt === undefined) return this.#askBoot(spec, done);
    const call = { ...spec, operation: "validate-all", timeoutMs: TIMEOUT_MS } as const;
    this.#run(call, "look", (result) => {
      const fault = verdictOf(result);
      if (fault === null) this.#askBoot(spec, done);
      else done({ ...fault, why: `${doubt}; ${fault.why}` });
    });
  }

  /**
   * Checks whether systemd mounts the resource's disk at boot. That is unsafe: if this node booted
   * while another node had the disk mounted, both would write to it and destroy the filesystem.
   */
  #askBoot({ id, action }: Starting<OcfAction>, done: Done): void {
    const unit = exclusiveMount(action);
    // DRBD lets nobody mount the copy of a host that has just booted.
    if (unit === null || findOwnMount(action) !== null) return done(null);
    const show = showUnits(this.#processes, id);
    show([unit], (units) => {
      // If systemd does not respond, assume that it will not mount the disk at boot.
      const [state] = "why" in units ? [] : units;
      if (state === undefined) return done(null);
      askBoot(show, state, (why) => done(why === null ? null : { why, scope: "node" }));
    });
  }

  find(spec: Starting<OcfAction>, done: Done): void {
    const engine = engineOf(spec.action);
    if (engine !== null) return this.#databases.find(spec, engine, done);
    this.#describe(spec, (described) => {
      const metadata = "why" in described ? NOTHING : described;
      const timeoutMs = advisedTimeout(metadata, "monitor") ?? TIMEOUT_MS;
      // Probe at check level 0: the question is only whether the resource is running, and a running
      // resource may fail a deeper check.
      const action = { ...spec.action, checkLevel: 0 };
      const probe = { ...spec, action, operation: "monitor", timeoutMs, intervalMs: 0 } as const;
      this.#run(probe, "look", (seen) => {
        if (isNeverStarted(seen)) return done(once(NOT_FOUND));
        const health = healthOf(seen);
        if (health.state === "failed") return done(once(health.why));
        // Do not take over a running resource if its agent or its parameters are unusable for
        // pentad.
        if ("why" in described) return done(described);
        this.#refused.delete(spec.id);
        takeOver(this.#processes, { spec, undo: [this.#undoOf(spec, metadata)] }, done);
      });
    });
  }

  /** Some agents reload by starting the service again, so the action runs like a start. */
  reload(spec: Starting<OcfAction>, done: Done): void {
    const { provider, type } = spec.action;
    this.#describe(spec, (metadata) => {
      if ("why" in metadata) return done(metadata);
      if (!metadata.operations.some(({ name }) => name === "reload")) {
        return done(noReload(`the agent ${provider}:${type} has no action "reload"`));
      }
      if (spec.calledOff()) return done(once(CALLED_OFF));
      this.#processes.renew(spec.id);
      const call = { ...spec, operation: "reload", timeoutMs: RELOAD_MS } as const;
      this.#run(call, "start", (result) => done(reloadFailure(result)));
    });
  }

  prepareStop(spec: StartSpec<OcfAction>, done: () => void): void {
    const own = findOwnMount(spec.action);
    if (own === null) return this.#databases.prepareStop(spec, done);
    // Otherwise the unmount would write all that the service has left in the cache.
    this.#processes.operate({
      id: spec.id,
      command: ["sync", "-f", own.type === "bind" ? own.source : own.target],
      environment: { PATH: this.#processes.places.path },
      timeoutMs: TIMEOUT_MS,
      role: "look",
      output: "all",
    }, () => done());
  }

  stop(spec: StartSpec<OcfAction>, graceMs: Millis | null, done: Done): void {
    if (engineOf(spec.action) !== null) return this.#databases.stop(spec, graceMs, done);
    const { id } = spec;
    const advised = advisedTimeout(this.#metadata.get(id) ?? NOTHING, "stop");
    const timeoutMs = graceMs ?? advised ?? TIMEOUT_MS;
    this.#tryCall("unmount", { ...spec, timeoutMs }, (outcome) => {
      if (outcome === "declined") return this.#stop(spec, timeoutMs, done);
      if (outcome === null) this.#processes.free(id);
      done(outcome);
    });
  }

  #stop(spec: StartSpec<OcfAction>, timeoutMs: Millis, done: Done): void {
    const { id } = spec;
    const end = () => endHeld(this.#processes, id, done);
    this.#run({ ...spec, operation: "stop", timeoutMs }, "undo", (result) => {
      const failure = failureOf("stop", result);
      if (failure === null) return end();
      if (!isRefusal(result)) return done(failure);
      // The agent rejected the stop, perhaps because its program is not installed, so check whether
      // the resource is running. "Not installed" counts as stopped only if the start was refused
      // too: if the program was removed after a successful start, a mount may be left behind.
      this.#run({ ...spec, operation: "monitor", timeoutMs }, "undo", (seen) => {
        if (isCertainlyDown(seen, this.#refused.has(id))) end();
        else done(failure);
      });
    });
  }

  /** Has the resource checked as soon as its main process exits, if its PID file is known. */
  #watch({ id, action }: StartSpec<OcfAction>): void {
    const engine = engineOf(action);
    const metadata = this.#metadata.get(id) ?? NOTHING;
    const file = engine === null ? pidFileOf(metadata, action.parameters) : pidFile(action, engine);
    if (file !== null) this.#processes.watch?.(id, { pidFile: file }, () => this.#onSuspected(id));
  }

  monitor(spec: MonitorSpec<OcfAction>, done: (health: ProcessHealth) => void): void {
    this.#monitor(spec, (health) => {
      if (health.state !== "running") return done(health);
      this.#fileSystems.monitor(spec, (remark) => {
        done(remark === undefined ? health : { ...health, why: remark || health.why || "" });
      });
    });
  }

  #monitor(spec: MonitorSpec<OcfAction>, tell: (health: ProcessHealth) => void): void {
    const { id, action, intervalMs } = spec;
    const own = findOwnMount(action);
    if (own && this.#processes.mounts?.isMounted({ id, ...own })) return tell({ state: "running" });
    const done = (health: ProcessHealth) => {
      if (health.state === "running") this.#watch(spec);
      tell(health);
    };
    const ask = (metadata: OcfMetadata) => {
      const advised = advisedTimeout(metadata, "monitor", action.checkLevel);
      const timeoutMs = spec.timeoutMs ?? advised ?? TIMEOUT_MS;
      if (engineOf(action) !== null) return this.#databases.monitor({ ...spec, timeoutMs }, done);
      const call = { ...spec, operation: "monitor", timeoutMs, intervalMs } as const;
      this.#run(call, "look", (result) => {
        const { failure } = result;
        if (failure?.unstarted) return done(unchecked(`cannot run here: ${failure.why}`));
        const [health, why] = [healthOf(result), this.#doubts.get(id)];
        done(health.state === "running" && why !== undefined ? { ...health, why } : health);
      });
    };
    const known = this.#metadata.get(id);
    if (known !== undefined) return ask(known);
    // The resource was started in an earlier incarnation, so its agent's metadata has not been read
    // yet.
    this.#describe(spec, (metadata) => ask("why" in metadata ? NOTHING : metadata));
  }

  /**
   * Reads the agent's metadata, or reports why pentad cannot use the agent with the resource's
   * parameters.
   */
  #describe(spec: StartSpec<OcfAction>, tell: (metadata: OcfMetadata | Failure) => void): void {
    const { id, action } = spec;
    const name = `ocf:${action.provider}:${action.type}`;
    const call = { ...spec, operation: "meta-data", timeoutMs: METADATA_TIMEOUT_MS } as const;
    const builtIn = isServiceMount(action)
      ? { metadata: OWN_MOUNT_METADATA }
      : findBuiltInAgent(action);
    const read = (done: Operate) =>
      builtIn !== null
        ? done({ status: 0, failure: null, output: builtIn.metadata })
        : this.#run(call, "look", done);
    read((result) => {
      const { status, failure, output } = result;
      if (failure?.absent) {
        return tell({ why: `"${name}" is not installed: ${failure.why}`, scope: "node" });
      }
      if (status !== 0) {
        const why = failure?.why ?? `the agent exited with ${status}`;
        return tell({ why: `"${name}" returned no meta-data: ${why}`, scope: "node" });
      }
      const metadata = parseMetadata(output);
      if (typeof metadata === "string") {
        return tell({ why: `"${name}" has invalid meta-data: ${metadata}`, scope: "node" });
      }
      if (isPromotable(metadata) && engineOf(action) === null) {
        const known = Object.values(ENGINES).map(({ agent }) => agent).join(", ");
        const why = `"${name}" is an unsupported promotable agent; pentad supports only ${known}`;
        return tell({ why, scope: "everywhere" });
      }
      const wrong = misspelled(metadata, action.parameters);
      if (wrong.length > 0) {
        return tell({ why: `"${name}": ${wrong.join("; ")}`, scope: "everywhere" });
      }
      const doubts = parameterDoubts(metadata, action.parameters, action.checkLevel);
      if (doubts.length === 0) this.#doubts.delete(id);
      else this.#doubts.set(id, `according to its meta-data, "${name}" ${doubts.join(", ")}`);
      this.#metadata.set(id, metadata);
      tell(metadata);
    });
  }

  #undoOf(spec: StartSpec<OcfAction>, metadata: OcfMetadata) {
    const timeoutMs = advisedTimeout(metadata, "stop") ?? TIMEOUT_MS;
    const parameters = forcedParameters(spec.action, metadata.parameters);
    const action = { ...spec.action, parameters };
    const call = { ...spec, action, operation: "stop", timeoutMs } as const;
    const { places } = this.#processes;
    return {
      undo: "command",
      command: [agentPath(spec.action, places), "stop"],
      environment: ocfEnvironment(call, places),
      timeoutMs,
    } as const;
  }

  #run(call: OcfCall, role: "start" | "look" | "undo", done: Operate): void {
    const { id, action, operation, timeoutMs } = call;
    const { places } = this.#processes;
    this.#processes.operate({
      id,
      command: agentCommand(action, places, operation),
      environment: ocfEnvironment(call, places),
      timeoutMs,
      role,
      output: operation === "meta-data" ? "stdout" : "all",
    }, done);
  }
}

const NOTHING: OcfMetadata = { name: "", parameters: [], operations: [] };

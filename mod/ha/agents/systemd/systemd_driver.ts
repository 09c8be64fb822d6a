/**
 * Driver for resources of kind `systemd`: systemd runs the unit, and pentad decides on which node.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { AWAITS_SHUTDOWN, CRASHING } from "../../../base/problem/running_faults.ts";
import type { Millis } from "../../../base/time.ts";
import type { Held, OperationResult, ProcessHealth, ProcessPort } from "../../../host/ports.ts";
import type { SystemdAction } from "../action.ts";
import { askBoot, type ShowUnits } from "./boot.ts";
import {
  type Done,
  endCommands,
  GRACE_MS,
  holdFor,
  type KindDriver,
  type MonitorSpec,
  NOT_FOUND,
  once,
  type Starting,
  type StartSpec,
  type StopSpec,
  takeOver,
  unchecked,
} from "../agent_driver.ts";
import { type Failure, failureOf } from "../ocf/ocf.ts";
import { RELOAD_MS } from "../reload.ts";
import { type Look, ProtectedUnit, showWithChildren } from "./protected_unit.ts";
import { reloadCommand, unitReloadFailure } from "./reload.ts";
import { findSlowUnit, showStopLimits, type SlowUnit } from "./stop_limit.ts";
import {
  isDown,
  isWithoutSystemd,
  NOT_LOADED,
  readUnit,
  readUnits,
  SYSTEMCTL,
  unitFault,
  unitHealth,
  type UnitState,
} from "./unit.ts";

/** The limits for a start and a stop exceed systemd's own defaults of 90 s. A unit may extend the second. */
export const SYSTEMD_TIMEOUTS = { start: 100_000, stop: null, monitor: 20_000 } as const;
const STOP_MS: Millis = 100_000;

const LOOK_MS: Millis = 20_000;
const QUOTE_MS: Millis = 3000;

export class SystemdDriver implements KindDriver<SystemdAction> {
  readonly #processes: ProcessPort;
  /** Running resources whose unit has a problem that has already been reported. */
  readonly #remarked = new Set<ResourceId>();
  readonly #protected = new Map<ResourceId, ProtectedUnit>();
  /** The units that are on their way here, and that {@link #check} has found in order. */
  readonly #checked = new Map<ResourceId, string>();
  /** The units that pentad has told to stop since their last check. Their exit is no news. */
  readonly #stopped = new Set<ResourceId>();
  #onSuspected: (id: ResourceId) => void = () => {};
  #onProgress: (id: ResourceId, text: string) => void = () => {};

  constructor(processes: ProcessPort) {
    this.#processes = processes;
  }

  onSuspected(listener: (id: ResourceId) => void): void {
    this.#onSuspected = listener;
  }

  onProgress(listener: (id: ResourceId, text: string) => void): void {
    this.#onProgress = listener;
  }

  /** Only a good result is kept, because a unit's file may come with a disk that is yet to move. */
  prepare(spec: StartSpec<SystemdAction>): () => void {
    let isOver = false;
    this.#check(spec, (fault) => {
      if (fault === null && !isOver) this.#checked.set(spec.id, JSON.stringify(spec.action));
    });
    const command = startCommand(spec);
    const environment = this.#environment;
    const dismiss = this.#processes.preload?.({ id: spec.id, role: "start", command, environment });
    return () => {
      isOver = true;
      dismiss?.();
      this.#checked.delete(spec.id);
    };
  }

  start(spec: Starting<SystemdAction>, done: Done): void {
    const timeoutMs = spec.timeoutMs ?? SYSTEMD_TIMEOUTS.start;
    this.#protected.delete(spec.id);
    const launch: Done = (fault) => {
      if (fault !== null) return done(fault);
      holdFor(this.#processes, { spec, undo: this.#undoOf(spec) }, (refused) => {
        if (refused !== null) return done(once(refused));
        const command = startCommand(spec);
        this.#run({ spec, command, timeoutMs, role: "start" }, (result) => {
          if (failureOf("start", result) === null) done(null);
          else this.#explainStart(spec, result, done);
        });
      });
    };

    const isChecked = this.#checked.get(spec.id) === JSON.stringify(spec.action);
    this.#checked.delete(spec.id);
    if (isChecked) launch(null);
    else this.#check(spec, launch);
  }

  /** Asks systemd whether pentad may start the unit. */
  #check(spec: StartSpec<SystemdAction>, done: Done): void {
    const command = SYSTEMCTL.show(spec.action.unit);
    this.#run({ spec, command, timeoutMs: LOOK_MS, role: "look" }, (seen) => {
      const state = readUnit(seen);
      if ("why" in state) done(state);
      else this.#judge(spec, state, done);
    });
  }

  /** systemctl only refers to the journal, which may be on another host by the time somebody looks. */
  #explainStart(spec: StartSpec<SystemdAction>, failed: OperationResult, done: Done): void {
    if (!failed.output.includes("journalctl")) return done(once(wordsOf("start", failed)));
    const command = SYSTEMCTL.quote(spec.action.unit);
    this.#run({ spec, command, timeoutMs: QUOTE_MS, role: "look" }, ({ status, output }) => {
      const said = status === 0 ? output.trim().replaceAll("\n", "; ") : "";
      done(once(wordsOf("start", said === "" ? failed : { ...failed, output: said })));
    });
  }

  find(spec: Starting<SystemdAction>, done: Done): void {
    const command = SYSTEMCTL.show(spec.action.unit);
    this.#run({ spec, command, timeoutMs: LOOK_MS, role: "look" }, (seen) => {
      if (isWithoutSystemd(seen)) return done(once(NOT_FOUND));
      const state = readUnit(seen);
      if ("why" in state) return done(state);
      if (isDown(state)) return done(once(NOT_FOUND));
      takeOver(this.#processes, { spec, undo: this.#undoOf(spec) }, done);
    });
  }

  stop(spec: StartSpec<SystemdAction>, graceMs: Millis | null, done: Done): void {
    const command = SYSTEMCTL.stop(spec.action.unit, spec.service !== undefined);
    this.#stopped.add(spec.id);
    const conclude = (result: OperationResult) => {
      const { status } = result;
      if (status !== 0 && status !== NOT_LOADED) return done(once(wordsOf("stop", result)));
      endCommands(this.#processes, spec.id, done);
    };

    this.#run({ spec, command, timeoutMs: graceMs ?? STOP_MS, role: "undo" }, (result) => {
      if (graceMs !== null || result.status !== null) return conclude(result);
      this.#findSlowUnit(spec, (slow) => {
        if (slow === null) return conclude(result);
        this.#onProgress(spec.id, `${spec.id} ${AWAITS_SHUTDOWN} ${slow.unit}`);
        this.#run({ spec, command, timeoutMs: slow.limitMs, role: "undo" }, conclude);
      });
    });
  }

  #findSlowUnit(spec: StartSpec<SystemdAction>, done: (slow: SlowUnit | null) => void): void {
    const parts = this.#protected.get(spec.id)?.parts ?? [];
    const command = showStopLimits([spec.action.unit, ...spec.service?.children ?? [], ...parts]);
    this.#run({ spec, command, timeoutMs: LOOK_MS, role: "look" }, (seen) => {
      const states = readUnits(seen);
      done("why" in states ? null : findSlowUnit(states));
    });
  }

  reload(spec: StartSpec<SystemdAction>, done: Done): void {
    const { unit } = spec.action;
    const ask = { spec, command: reloadCommand(unit), timeoutMs: RELOAD_MS, role: "look" } as const;
    this.#run(ask, (result) => done(unitReloadFailure(unit, result)));
  }

  monitor(spec: MonitorSpec<SystemdAction>, done: (health: ProcessHealth) => void): void {
    const timeoutMs = spec.timeoutMs ?? LOOK_MS;
    this.#stopped.delete(spec.id);
    const { service, action: { unit } } = spec;
    const watched = service && (this.#protected.get(spec.id) ?? new ProtectedUnit());
    if (watched) this.#protected.set(spec.id, watched);
    const children = [...service?.children ?? [], ...watched?.parts ?? []];
    const command = service ? showWithChildren(unit, [...new Set(children)]) : SYSTEMCTL.show(unit);
    this.#run({ spec, command, timeoutMs, role: "look" }, (seen) => {
      const [state, states] = [readUnit(seen), readUnits(seen)];
      if ("why" in state) return done(unchecked(`has no result: ${state.why}`));
      const conclude = (health: ProcessHealth) => {
        if (health.state !== "running") return done(health);
        this.#watch(spec, Number(state.get("MainPID") ?? 0));
        if (health.why !== undefined) return done(health);
        this.#judge(spec, state, (fault) => done({ ...health, ...this.#remark(spec.id, fault) }));
      };
      if (watched === undefined || "why" in states) conclude(unitHealth(state));
      else if (watched.noteParts(state).some((each) => !children.includes(each))) {
        this.monitor(spec, done);
      } else this.#monitorProtected(spec, { unit: watched, states }, conclude);
    });
  }

  #monitorProtected(
    spec: MonitorSpec<SystemdAction>,
    { unit, states }: { readonly unit: ProtectedUnit; readonly states: readonly UnitState[] },
    done: (health: ProcessHealth) => void,
  ): void {
    const look: Look = (command, tell) =>
      this.#run({ spec, command, timeoutMs: LOOK_MS, role: "look" }, ({ status, output }) => {
        tell(status === 0 ? output : null);
      });
    unit.judge(states, { look, mayBeSilent: spec.service?.mayBeSilent === true }, (health) => {
      // The reason for a failure outlasts the restart, and this one would remain a warning.
      const isCrashing = health.state === "failed" && health.why === CRASHING;
      if (isCrashing || "held" in health || (health.state === "running" && health.why)) {
        this.#remarked.add(spec.id);
      }
      done(health);
    });
  }

  /**
   * Has a unit checked as soon as its main process has crashed. An exit alone is not enough, because
   * systemd or an administrator may be restarting the unit.
   */
  #watch({ id, action }: StartSpec<SystemdAction>, pid: number): void {
    if (!(pid > 0)) return;
    this.#processes.watch?.(id, { pid }, () => {
      if (this.#stopped.has(id)) return;
      showUnits(this.#processes, id)([action.unit], (units) => {
        if (!("why" in units) && units[0]?.get("ActiveState") === "failed") this.#onSuspected(id);
      });
    });
  }

  /** Reports why pentad must not start the resource's unit; null if it may. */
  #judge(spec: StopSpec<SystemdAction>, state: UnitState, done: Done): void {
    const { mayStartAtBoot = false } = spec.defined?.kind === "systemd"
      ? spec.defined
      : spec.action;
    const fault = unitFault(spec.action.unit, state, mayStartAtBoot);
    if (fault !== null || mayStartAtBoot) return done(fault);
    askBoot(
      showUnits(this.#processes, spec.id),
      state,
      (why) => done(why === null ? null : { why, scope: "node" }),
    );
  }

  /**
   * Reports when a running unit has a problem that would prevent its next start, and again when the
   * problem is gone. The unit keeps running.
   */
  #remark(id: ResourceId, fault: Failure | null): { readonly why?: string } {
    if (fault === null) return this.#remarked.delete(id) ? { why: "" } : {};
    this.#remarked.add(id);
    return { why: fault.why };
  }

  #undoOf({ action, service }: StartSpec<SystemdAction>): Held["undo"] {
    return [{
      undo: "command",
      command: SYSTEMCTL.end(action.unit, service !== undefined),
      environment: this.#environment,
      timeoutMs: GRACE_MS,
    }];
  }

  get #environment(): Record<string, string> {
    return environmentOf(this.#processes);
  }

  #run(
    ask: {
      readonly spec: StartSpec;
      readonly command: readonly string[];
      readonly timeoutMs: Millis;
      readonly role: "start" | "look" | "undo";
    },
    done: (result: OperationResult) => void,
  ): void {
    const { spec, command, timeoutMs, role } = ask;
    const environment = this.#environment;
    this.#processes.operate(
      { id: spec.id, command, environment, timeoutMs, role, output: "all" },
      done,
    );
  }
}

/** Returns a function that asks this host's systemd about units, on behalf of a resource. */
export function showUnits(processes: ProcessPort, id: ResourceId): ShowUnits {
  const environment = environmentOf(processes);
  const ask = { id, environment, timeoutMs: LOOK_MS, role: "look", output: "all" } as const;
  return (units, done) => {
    const command = SYSTEMCTL.show(...units);
    processes.operate({ ...ask, command }, (seen) => done(readUnits(seen)));
  };
}

function startCommand({ action: { unit }, service }: StartSpec<SystemdAction>): readonly string[] {
  return service?.children ? SYSTEMCTL.startWrapper(unit) : SYSTEMCTL.start(unit);
}

function environmentOf({ places }: ProcessPort): Record<string, string> {
  return { PATH: places.path, LC_ALL: "C", SYSTEMD_COLORS: "0" };
}

function wordsOf(what: string, { status, failure, output }: OperationResult): string {
  const last = output.trim().split("\n").at(-1)?.slice(0, 240) ?? "";
  return `systemctl ${what}: ${failure?.why ?? `it exited with ${status}`}: ${last}`;
}

/**
 * Carries out the restart policies of a stored project, which the engine must not know. A container
 * is restarted alone, because many projects rely on that while their database is starting.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import type { Millis } from "../../../base/time.ts";
import type { ProcessHealth, ProcessPort } from "../../../host/ports.ts";
import { type MonitorSpec, once } from "../agent_driver.ts";
import type { Failure } from "../ocf/ocf.ts";
import type { ContainerAction, StoredProject } from "./container.ts";
import { type Container, type Engine, engineFailure, LABELS, restartFault } from "./engine.ts";
import { storeCall } from "./store.ts";

const RESTART_MS: Millis = 60_000;
/** The project fails when this many consecutive checks find that one container has crashed. */
export const CRASHES_MAX = 6;
/** How long a container may take to pass its health check for the first time, as in a migration. */
export const WARM_UP_MS: Millis = 900_000;

/** What earlier checks have found out about one container. */
export interface Past {
  readonly crashes: number;
  /** How much longer a failing health check is tolerated. */
  readonly patienceMs: Millis;
}

const NEW: Past = { crashes: 0, patienceMs: WARM_UP_MS };

/** The outcome of one check. */
export interface Verdict {
  /** Why the project as a whole has failed; null if it has not. */
  readonly fault: string | null;
  readonly restarts: readonly string[];
  readonly pasts: ReadonlyMap<string, Past>;
}

/** Decides what to do about a project's containers, `intervalMs` after the previous check. */
export function judge(
  all: readonly Container[],
  before: ReadonlyMap<string, Past>,
  intervalMs: Millis,
): Verdict {
  const containers = all.filter(({ labels }) => labels[LABELS.oneOff] !== "True");
  const pasts = new Map(containers.map((each) => {
    return [each.name, nextPast(each, before.get(each.name) ?? NEW, intervalMs)];
  }));
  const faults = containers.map((each) => faultOf(each, pasts.get(each.name) ?? NEW));
  const wanted = Number(containers[0]?.labels[LABELS.count] ?? 0);
  const fault = faults.find((each) => each !== null) ?? restartFault(containers) ??
    (containers.length < wanted ? `only ${containers.length} of ${wanted} containers exist` : null);
  const restarts = containers.filter(wantsRestart).map(({ name }) => name);
  return { fault, restarts, pasts };
}

function nextPast({ running, exitCode, health }: Container, past: Past, passedMs: Millis): Past {
  if (!running) return { crashes: exitCode === 0 ? 0 : past.crashes + 1, patienceMs: WARM_UP_MS };
  return { crashes: 0, patienceMs: health === "healthy" ? 0 : past.patienceMs - passedMs };
}

function wantsRestart({ running, exitCode, labels }: Container): boolean {
  const policy = labels[LABELS.restart];
  return !running && (policy === "always" || (policy === "on-failure" && exitCode !== 0));
}

function faultOf(container: Container, { crashes, patienceMs }: Past): string | null {
  const { name, running, exitCode, health, labels } = container;
  if (labels[LABELS.restart] === undefined) {
    return `container "${name}" was not created by pentad; apply changes with pentad ha update`;
  }
  if (running) {
    const isFailing = health === "unhealthy" && patienceMs <= 0;
    return isFailing ? `the health check of container "${name}" is failing` : null;
  }
  if (exitCode === 0) return null;
  if (!wantsRestart(container)) return `container "${name}" exited with ${exitCode}`;
  return crashes < CRASHES_MAX ? null : `container "${name}" keeps exiting with ${exitCode}`;
}

/** One run of a project, from its start to its stop. */
interface Run {
  pasts: ReadonlyMap<string, Past>;
  isEnding: boolean;
  /** While a restart is under way, those who wait for it. */
  waiting: (() => void)[] | null;
  /** False once a restart has had no answer, because the engine may yet carry it out. */
  isSettled: boolean;
}

type Report = (health: ProcessHealth) => void;

export class Supervisor {
  readonly #processes: ProcessPort;
  readonly #engine: Engine;
  readonly #runs = new Map<ResourceId, Run>();

  constructor(processes: ProcessPort, engine: Engine) {
    this.#processes = processes;
    this.#engine = engine;
  }

  /** Called with the containers that a start has created; returns why it has failed. */
  begin(id: ResourceId, containers: readonly Container[]): Failure | null {
    const why = judge(containers, new Map(), 0).fault ??
      (containers.some(({ running }) => running) ? null : "none of its containers is running");
    if (why !== null) return once(why);
    this.adopt(id);
    return null;
  }

  /** Allows restarts from now on. */
  adopt(id: ResourceId): void {
    this.#runs.set(id, newRun());
  }

  /** Called before all resources are killed. */
  endAll(): void {
    for (const run of this.#runs.values()) run.isEnding = true;
  }

  /** Forbids further restarts, and calls `done` once none is under way. */
  end(id: ResourceId, done: (isSettled: boolean) => void): void {
    const run = this.#runOf(id);
    run.isEnding = true;
    if (run.waiting === null) done(run.isSettled);
    else run.waiting.push(() => done(run.isSettled));
  }

  /**
   * Called before a check lists the containers; returns the function that takes the list. A check
   * may overlap with a stop and the next start, and must not act on a later run.
   */
  watch(
    spec: MonitorSpec<ContainerAction>,
    runs: StoredProject,
  ): (containers: readonly Container[], done: Report) => void {
    const { id, action: { name }, intervalMs } = spec;
    const run = this.#runOf(id);
    return (containers, done) => {
      const { fault, restarts, pasts } = judge(containers, run.pasts, intervalMs);
      run.pasts = pasts;
      const isAllowed = !run.isEnding && run.waiting === null && run === this.#runs.get(id) &&
        this.#processes.note(id) !== null;
      const hasWork = isAllowed && restarts.length > 0;
      if (!hasWork && !containers.some(({ running }) => running)) return done({ state: "stopped" });
      if (fault !== null) return done({ state: "failed", why: fault });
      if (!hasWork) return done({ state: "running" });
      run.waiting = [];
      // An earlier daemon may have started the project.
      this.#processes.renew(id);
      const call = { ...storeCall("restart", { name, runs }, restarts), id, timeoutMs: RESTART_MS };
      this.#engine.run({ ...call, role: "start", output: "all" }, (result) => {
        const waiting = run.waiting ?? [];
        run.waiting = null;
        if (result.status === null) run.isSettled = false;
        done(
          result.status === 0
            ? { state: "running", why: `restarted ${firstOf(restarts, 3)}` }
            : { state: "failed", why: engineFailure("restart", result).why },
        );
        for (const next of waiting) next();
      });
    };
  }

  #runOf(id: ResourceId): Run {
    const run = this.#runs.get(id) ?? newRun();
    this.#runs.set(id, run);
    return run;
  }
}

function newRun(): Run {
  return { pasts: new Map(), isEnding: false, waiting: null, isSettled: true };
}

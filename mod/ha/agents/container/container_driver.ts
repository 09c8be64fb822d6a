/**
 * Driver for resources of kind `container`: podman or docker runs the containers, and pentad decides on
 * which node. The driver only sends requests to the engine, so a container outlives both its client
 * and the daemon: when the node's lease ends, the keeper has the engine kill it.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import type { OperationResult, ProcessHealth, ProcessPort } from "../../../host/ports.ts";
import {
  type Done,
  endHeld,
  GRACE_MS,
  holdFor,
  type KindDriver,
  type MonitorSpec,
  NOT_FOUND,
  once,
  type ReloadSpec,
  type Starting,
  type StartSpec,
  type StopSpec,
  takeOver,
  UNABLE,
  unchecked,
} from "../agent_driver.ts";
import {
  type ContainerAction,
  isStored,
  type SingleContainer,
  type StoredProject,
} from "./container.ts";
import { type Container, Engine, engineFailure, filterOf, healthOf } from "./engine.ts";
import { DAMAGED, readContainers, restartFault } from "./engine.ts";
import { Images } from "./images.ts";
import { haveAnonymousVolumes, inheritedVolumes, LocalVolumes } from "./local_volumes.ts";
import { storeCall } from "./store.ts";
import { Supervisor } from "./supervisor.ts";
import { reloadContainer } from "./reload.ts";

/** The stop timeout matches the default grace period of docker and podman, 10 s. */
export const CONTAINER_TIMEOUTS = { start: 60_000, stop: 10_000, monitor: 20_000 } as const;

const LOOK_MS: Millis = 20_000;
/** Extra time that stopping a container may take beyond the container's grace period. */
const MARGIN_MS: Millis = 15_000;

type Spec = StartSpec<ContainerAction>;

export class ContainerDriver implements KindDriver<ContainerAction> {
  readonly #processes: ProcessPort;
  readonly #engine: Engine;
  readonly #images: Images;
  readonly #volumes: LocalVolumes;
  readonly #supervisor: Supervisor;

  constructor(processes: ProcessPort) {
    this.#processes = processes;
    this.#engine = new Engine(processes);
    this.#images = new Images(this.#engine);
    this.#volumes = new LocalVolumes(this.#engine);
    this.#supervisor = new Supervisor(processes, this.#engine);
  }

  start(spec: Starting<ContainerAction>, done: Done): void {
    this.#listFormer(spec, (containers) => {
      if ("why" in containers) return done(containers);
      const { runs } = spec.action;
      const isRunning = containers.some(({ running }) => running);
      if (isStored(runs) && !isRunning) {
        return this.#hold(spec, () => this.#startStored(spec, runs, done), done);
      }
      const why = restartFault(containers);
      if (why !== null) return done({ why, scope: "node" });
      if (isRunning) {
        return done(once(`a container named "${spec.action.name}" is already running here`));
      }
      if ("compose" in runs) {
        return this.#images.checkProject(spec, runs.compose, (failure) => {
          if (failure !== null) return done(failure);
          this.#hold(spec, () => this.#startProject(spec, containers, done), done);
        });
      }
      this.#images.find(spec.id, runs.image, (image) => {
        if (image === null) return done({ why: "its image is not on this node", scope: "node" });
        if (typeof image !== "string") return done(image);
        // A stranger's container may have the same name by chance, so its data is left alone.
        const old = containers.filter((each) => each.isOwn || each.image === image);
        const single = { ...runs, image, inherited: inheritedVolumes(old, runs.options) };
        this.#hold(spec, () => this.#startSingle(spec, single, done), done);
      });
    });
  }

  #startSingle(
    spec: Spec,
    { image, options, command, paths, inherited }: SingleContainer & {
      readonly inherited: readonly string[];
    },
    done: Done,
  ): void {
    const { id, node, action } = spec;
    const label = `pentad=${id}@${node}`;
    const { others, variables } = withoutVariables(options);
    const words = [
      ...[
        inherited.length === 0 ? "run" : "rerun",
        filterOf(action),
        label,
        paths.join("\n"),
        action.name,
      ],
      ...["--detach", "--name", action.name, "--label", label, "--pull", "never"],
      ...inherited,
      ...[...others, image, ...command],
    ];
    this.#change(spec, words, done, variables);
  }

  /**
   * Starts a compose project in steps: its old containers are removed, because they may come from
   * an older version of the compose file, and the new ones start once the engine has confirmed that
   * none has a restart policy. Old containers with anonymous volumes are left to the compose program
   * instead, because new ones would get empty volumes.
   */
  #startProject(spec: Spec, old: readonly Container[], done: Done): void {
    const keepsOld = haveAnonymousVolumes(old);
    const up = [...projectWords(spec.action, "up"), ...(keepsOld ? ["--remove-orphans"] : [])];
    const then = (next: () => void): Done => (failure) => failure === null ? next() : done(failure);
    const start = () =>
      this.#change(spec, [...up, "--detach"], then(() => this.#confirm(spec, done)));
    const create = () => {
      this.#change(
        spec,
        [...up, "--no-start"],
        then(() => {
          this.#list(spec, (containers) => {
            const why = "why" in containers ? null : restartFault(containers);
            if (why === null) start();
            else done({ why, scope: "everywhere" });
          });
        }),
      );
    };
    if (keepsOld) return create();
    this.#change(spec, ["clear", filterOf(spec.action)], then(create));
  }

  #startStored(spec: Spec, runs: StoredProject, done: Done): void {
    const { id, action: { name }, timeoutMs } = spec;
    const call = {
      ...storeCall("start", { name, runs }),
      id,
      timeoutMs: timeoutMs ?? CONTAINER_TIMEOUTS.start,
      role: "start",
      output: "all",
    } as const;
    this.#engine.run(call, (result) => {
      if (result.status !== 0) return done(engineFailure("start", result));
      this.#list(spec, (containers) => {
        done("why" in containers ? containers : this.#supervisor.begin(id, containers));
      });
    });
  }

  /**
   * Checks that the containers are really running, because some versions of podman-compose report
   * success even when they fail.
   */
  #confirm(spec: Spec, done: Done): void {
    this.#list(spec, (containers) => {
      if ("why" in containers) return done(containers);
      const health = healthOf(containers);
      if (health.state === "running") return done(null);
      done(once(health.state === "failed" ? health.why : "none of its containers is running"));
    });
  }

  find(spec: Starting<ContainerAction>, done: Done): void {
    this.#listFormer(spec, (containers) => {
      if (containers === DAMAGED) return done(once(`${UNABLE}${DAMAGED.why}`));
      if ("why" in containers) return done(containers);
      if (!containers.some(({ running }) => running)) {
        return this.#images.lacking(
          spec,
          (why) => done(why === null ? once(NOT_FOUND) : once(why)),
        );
      }
      const why = restartFault(containers);
      if (why !== null) return done({ why, scope: "node" });
      if (isStored(spec.action.runs)) this.#supervisor.adopt(spec.id);
      takeOver(
        this.#processes,
        { spec, undo: [this.#engine.killing(spec.action, GRACE_MS)] },
        done,
      );
    });
  }

  stop(spec: StopSpec<ContainerAction>, graceMs: Millis | null, done: Done): void {
    const { id, action } = spec;
    const limitMs = graceMs ?? CONTAINER_TIMEOUTS.stop;
    const grace = String(Math.ceil(limitMs / 1000));
    const timeoutMs = limitMs + MARGIN_MS;
    this.#volumes.forget(id);
    const end = (verb: "end" | "purge") => {
      const words = [verb, filterOf(action), grace];
      this.#engine.run({ id, words, timeoutMs, role: "undo", output: "all" }, (result) => {
        if (result.status !== 0) return done(engineFailure("stop", result));
        endHeld(this.#processes, id, done);
      });
    };
    const { name, runs } = action;
    if (!("compose" in runs)) return end("end");
    if (isStored(runs)) {
      const call = { ...storeCall("stop", { name, runs }, [grace]), id, timeoutMs };
      return this.#supervisor.end(id, (isSettled) => {
        const next = () => end(isSettled ? "end" : "purge");
        this.#engine.run({ ...call, role: "undo", output: "all" }, next);
      });
    }
    // The compose file defines the order in which its containers stop. Any containers that remain
    // are then found by their label and stopped.
    const words = [...projectWords(action, "stop"), "-t", grace];
    this.#engine.run({ id, words, timeoutMs, role: "undo", output: "all" }, () => end("end"));
  }

  reload(spec: ReloadSpec<ContainerAction>, done: Done): void {
    reloadContainer(this.#processes, spec, done);
  }

  monitor(spec: MonitorSpec<ContainerAction>, done: (health: ProcessHealth) => void): void {
    const { runs } = spec.action;
    const watch = isStored(runs) ? this.#supervisor.watch(spec, runs) : null;
    this.#list(spec, (containers) => {
      if ("why" in containers) return done(unchecked(`has no result: ${containers.why}`));
      if (watch !== null) {
        return watch(containers, (health) => {
          if (health.state !== "running" || health.why !== undefined) done(health);
          else this.#check(spec, done);
        });
      }
      const health = healthOf(containers);
      if (health.state !== "running") return done(health);
      this.#check(spec, (result) => {
        if (result.state !== "running" || result.why !== undefined) return done(result);
        this.#volumes.remark(
          spec.id,
          containers,
          (why) => done(why === null ? result : { ...result, why }),
        );
      });
    });
  }

  onKilled(): void {
    this.#supervisor.endAll();
  }

  onResume(id: Spec["id"]): void {
    this.#supervisor.adopt(id);
  }

  /** Runs the monitor command, if the administrator has configured one. */
  #check(spec: MonitorSpec<ContainerAction>, done: (health: ProcessHealth) => void): void {
    const { monitor } = spec.defined?.kind === "container" ? spec.defined : spec.action;
    if (monitor === null) return done({ state: "running" });
    const { id, timeoutMs } = spec;
    const environment = { PATH: this.#processes.places.path, PENTAD_NODE_NAME: spec.node };
    this.#processes.operate({
      ...{ id, command: monitor, environment, timeoutMs: timeoutMs ?? LOOK_MS, role: "look" },
      output: "all",
    }, (result) => done(checked(result)));
  }

  #list({ id, action }: Spec, done: (containers: readonly Container[] | Unknown) => void): void {
    const words = ["list", filterOf(action)];
    this.#engine.run({ id, words, timeoutMs: LOOK_MS, role: "look" }, (result) => {
      done(readContainers(result));
    });
  }

  /**
   * Lists what is there before a start. A stored project gets new containers, so damaged ones do not
   * count. Any other container may be the only record of which volumes hold its data.
   */
  #listFormer(spec: Spec, done: (containers: readonly Container[] | Unknown) => void): void {
    this.#list(spec, (found) => done(found === DAMAGED && isStored(spec.action.runs) ? [] : found));
  }

  #hold(spec: Starting<ContainerAction>, start: () => void, done: Done): void {
    const undo = [this.#engine.killing(spec.action, GRACE_MS)];
    holdFor(this.#processes, { spec, undo }, (refused) => {
      if (refused === null) start();
      else done(once(refused));
    });
  }

  #change(
    { id, timeoutMs }: Spec,
    words: readonly string[],
    done: Done,
    variables: readonly string[] = [],
  ): void {
    const limitMs = timeoutMs ?? CONTAINER_TIMEOUTS.start;
    const call = {
      id,
      words,
      variables,
      timeoutMs: limitMs,
      role: "start",
      output: "all",
    } as const;
    this.#engine.run(call, (result) => {
      done(result.status === 0 ? null : engineFailure("start", result));
    });
  }
}

type Unknown = Exclude<ReturnType<typeof readContainers>, readonly Container[]>;

/**
 * Takes each `--env NAME=VALUE` out of the options, because every user of the host can read a
 * program's arguments. The engine reads them from a pipe instead: in its own environment, a PATH or
 * HOME that is meant for the container would affect the engine.
 */
function withoutVariables(
  options: readonly string[],
): { readonly others: readonly string[]; readonly variables: readonly string[] } {
  const isVariable = (at: number) =>
    options[at - 1] === "--env" && /^[A-Za-z_][\w.-]*=.*$/.test(options[at] ?? "");
  const variables = options.filter((_, at) => isVariable(at));
  const others = options.filter((_, at) => !isVariable(at) && !isVariable(at + 1));
  // As the last file, it overrides the user's own files, as --env would.
  if (variables.length > 0) others.push("--env-file", "/dev/stdin");
  return { others, variables };
}

function projectWords({ name, runs }: ContainerAction, verb: "up" | "stop"): readonly string[] {
  const file = "compose" in runs ? runs.compose : "";
  return ["compose", "--project-name", name, "--file", file, verb];
}

/** Evaluates the result of the monitor command that the administrator configured. */
function checked({ status, failure, output }: OperationResult): ProcessHealth {
  if (status === 0) return { state: "running" };
  if (failure?.unstarted) return unchecked(`cannot run here: ${failure.why}`);
  const last = output.trim().split("\n").at(-1)?.slice(0, 240) ?? "";
  return {
    state: "failed",
    why: `its check failed: ${failure?.why ?? `exit status ${status}`}: ${last}`,
  };
}

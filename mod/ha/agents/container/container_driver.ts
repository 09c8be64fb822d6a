/**
 * Driver for resources of kind `container`: podman or docker runs the containers, and pentad decides on
 * which node. The driver only sends requests to the engine, so a container outlives both its client
 * and the daemon: when the node's lease ends, the keeper has the engine kill it.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import type { OperationResult, ProcessHealth, ProcessPort } from "../../../host/ports.ts";
import { KIND_TIMEOUTS } from "../action.ts";
import {
  type Done,
  endHeld,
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
import type { ContainerAction, SingleContainer } from "./container.ts";
import { type Container, Engine, engineFailure, filterOf, healthOf } from "./engine.ts";
import { readContainers, restartFault } from "./engine.ts";
import { Images } from "./images.ts";

const LOOK_MS: Millis = 20_000;
/** Extra time that stopping a container may take beyond the container's grace period. */
const MARGIN_MS: Millis = 15_000;

type Spec = StartSpec<ContainerAction>;

export class ContainerDriver implements KindDriver<ContainerAction> {
  readonly #processes: ProcessPort;
  readonly #engine: Engine;
  readonly #images: Images;

  constructor(processes: ProcessPort) {
    this.#processes = processes;
    this.#engine = new Engine(processes);
    this.#images = new Images(this.#engine);
  }

  start(spec: Starting<ContainerAction>, done: Done): void {
    this.#list(spec, (containers) => {
      if ("why" in containers) return done(containers);
      const why = restartFault(containers);
      if (why !== null) return done({ why, scope: "node" });
      if (containers.some(({ running }) => running)) {
        return done(once(`a container named "${spec.action.name}" is already running here`));
      }
      const { runs } = spec.action;
      if ("compose" in runs) return this.#hold(spec, () => this.#startProject(spec, done), done);
      this.#images.find(spec.id, runs.image, (image) => {
        if (image === null) return done({ why: "its image is not on this node", scope: "node" });
        this.#hold(spec, () => this.#startSingle(spec, { ...runs, image }, done), done);
      });
    });
  }

  #startSingle(spec: Spec, { image, options, command, paths }: SingleContainer, done: Done): void {
    const { id, node, action } = spec;
    const label = `pentad=${id}@${node}`;
    const words = [
      ...["run", filterOf(action), label, paths.join("\n"), action.name],
      ...["--detach", "--name", action.name, "--label", label, "--pull", "never"],
      ...[...options, image, ...command],
    ];
    this.#change(spec, words, done);
  }

  /**
   * Starts a compose project in steps: its old containers are removed, because they may come from
   * an older version of the compose file, and the new ones start once the engine has confirmed that
   * none has a restart policy.
   */
  #startProject(spec: Spec, done: Done): void {
    const up = projectWords(spec.action, "up");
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
    this.#change(spec, ["clear", filterOf(spec.action)], then(create));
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
    this.#list(spec, (containers) => {
      if ("why" in containers) return done(containers);
      if (!containers.some(({ running }) => running)) {
        return this.#images.lacking(
          spec,
          (why) => done(why === null ? once(NOT_FOUND) : once(why)),
        );
      }
      const why = restartFault(containers);
      if (why !== null) return done({ why, scope: "node" });
      takeOver(
        this.#processes,
        { spec, undo: [this.#engine.killing(spec.action, GRACE_MS)] },
        done,
      );
    });
  }

  stop(spec: StopSpec<ContainerAction>, graceMs: Millis | null, done: Done): void {
    const { id, action } = spec;
    const limitMs = graceMs ?? KIND_TIMEOUTS.container.stop ?? GRACE_MS;
    const grace = String(Math.ceil(limitMs / 1000));
    const timeoutMs = limitMs + MARGIN_MS;
    const end = () => {
      const words = ["end", filterOf(action), grace];
      this.#engine.run({ id, words, timeoutMs, role: "undo", output: "all" }, (result) => {
        if (result.status !== 0) return done(engineFailure("stop", result));
        endHeld(this.#processes, id, done);
      });
    };
    if (!("compose" in action.runs)) return end();
    // The compose file defines the order in which its containers stop. Any containers that remain
    // are then found by their label and stopped.
    const words = [...projectWords(action, "stop"), "-t", grace];
    this.#engine.run({ id, words, timeoutMs, role: "undo", output: "all" }, end);
  }

  monitor(spec: MonitorSpec<ContainerAction>, done: (health: ProcessHealth) => void): void {
    this.#list(spec, (containers) => {
      if ("why" in containers) return done(unchecked(`has no result: ${containers.why}`));
      const health = healthOf(containers);
      const { monitor } = spec.defined?.kind === "container" ? spec.defined : spec.action;
      if (health.state !== "running" || monitor === null) return done(health);
      const { id, timeoutMs } = spec;
      const environment = { PATH: this.#processes.places.path, PENTAD_NODE_NAME: spec.node };
      this.#processes.operate({
        ...{ id, command: monitor, environment, timeoutMs: timeoutMs ?? LOOK_MS, role: "look" },
        output: "all",
      }, (result) => done(checked(result)));
    });
  }

  #list({ id, action }: Spec, done: (containers: readonly Container[] | Unknown) => void): void {
    const words = ["list", filterOf(action)];
    this.#engine.run({ id, words, timeoutMs: LOOK_MS, role: "look" }, (result) => {
      done(readContainers(result));
    });
  }

  #hold(spec: Starting<ContainerAction>, start: () => void, done: Done): void {
    const undo = [this.#engine.killing(spec.action, GRACE_MS)];
    holdFor(this.#processes, { spec, undo }, (refused) => {
      if (refused === null) start();
      else done(once(refused));
    });
  }

  #change({ id, timeoutMs }: Spec, words: readonly string[], done: Done): void {
    const limitMs = timeoutMs ?? KIND_TIMEOUTS.container.start ?? LOOK_MS;
    const call = { id, words, timeoutMs: limitMs, role: "start", output: "all" } as const;
    this.#engine.run(call, (result) => {
      done(result.status === 0 ? null : engineFailure("start", result));
    });
  }
}

type Unknown = Exclude<ReturnType<typeof readContainers>, readonly Container[]>;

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

/**
 * Driver for resources of kind `exec`: a command that pentad supervises from start to exit.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import type { Millis } from "../../../base/time.ts";
import type { Held, ProcessHealth, ProcessPort } from "../../../host/ports.ts";
import type { ExecAction } from "../action.ts";
import { clientFault, clientIn, supervise, unproven } from "./exec_client.ts";
import {
  type Done,
  GRACE_MS,
  holdFor,
  type KindDriver,
  type MonitorSpec,
  type ReloadSpec,
} from "../agent_driver.ts";
import {
  once,
  printNote,
  readNote,
  type Starting,
  type StartSpec,
  type StopSpec,
  undoHeld,
} from "../agent_driver.ts";
import { reloadAsDefined } from "../reload.ts";

export const EXEC_TIMEOUTS = { start: 20_000, stop: 10_000, monitor: 20_000 } as const;

/** The resource to stop; `action` is absent if nothing was recorded about its start. */
type Ended = Pick<StopSpec, "id"> & Partial<Pick<StopSpec<ExecAction>, "action" | "defined">>;

/** Time limit for a resource's cleanup command; the keeper allows less when the lease ends. */
const CLEANUP_MS: Millis = 30_000;

/**
 * Runs commands. Most of them do their work in their own processes. Others are clients of a service
 * that does the work, such as docker: when they are stopped, a cleanup command must stop that work.
 * If no cleanup command is known, only a client that exits on its own proves that its work has
 * ended. So if this node has to kill such a client, the watchdog resets the node.
 */
export class ExecDriver implements KindDriver<ExecAction> {
  readonly #processes: ProcessPort;
  /**
   * Resources whose client program (such as docker) was killed, and for which no command is known
   * that stops what the client started.
   */
  readonly #orphaned = new Set<ResourceId>();
  readonly #stopping = new Set<ResourceId>();
  /**
   * Resources that this incarnation started with a command that does its own work, rather than
   * delegating it to a service such as dockerd. Their definitions may have changed since.
   */
  readonly #plain = new Set<ResourceId>();

  constructor(processes: ProcessPort) {
    this.#processes = processes;
  }

  start(spec: Starting<ExecAction>, done: Done): void {
    const { action } = spec;
    const why = clientFault(action.command);
    if (why !== null) return done({ why, scope: "everywhere" });
    if (action.cleanup === undefined) return this.#begin(spec, done);
    // Check that the cleanup command can run before starting the resource. If it turned out to be
    // unusable during a stop, this node would have to be reset and would lose all its resources.
    this.#processes.fault(action.cleanup, (why) => {
      if (why === null) return this.#begin(spec, done);
      done({ why: `its cleanup command cannot run here: ${why}`, scope: "node" });
    });
  }

  #begin(spec: Starting<ExecAction>, done: Done): void {
    const { action } = spec;
    const supervised = supervise(action, spec);
    if (supervised === null) {
      this.#plain.add(spec.id);
      return this.#launch(spec, action.command, done);
    }
    this.#plain.delete(spec.id);
    const { command, cleanup } = supervised;
    this.#hold(spec, { ...action, command, cleanup: cleanup ?? [] }, (refused) => {
      if (refused !== null) return done(once(refused));
      this.#orphaned.delete(spec.id);
      this.#launch(spec, command, done);
    });
  }

  stop(spec: Ended, graceMs: Millis | null, done: Done): void {
    const { id } = spec;
    this.#correct(spec);
    this.#stopping.add(id);
    this.#processes.stop(id, graceMs ?? GRACE_MS, (why, killed) => {
      this.#stopping.delete(id);
      if (why !== null) return done(once(why));
      // Look up the resource's cleanup command only after its processes have stopped, because a
      // concurrent monitor operation may have recorded one in the meantime.
      const action = this.#heldAction(id);
      if (action === null) return done(null);
      if (action.cleanup?.length !== 0) return undoHeld(this.#processes, id, done);
      if (killed) this.#orphaned.add(id);
      if (this.#orphaned.has(id)) return done(once(unproven(id, action.command)));
      this.#processes.free(id);
      done(null);
    });
  }

  reload(spec: ReloadSpec<ExecAction>, done: Done): void {
    const pid = this.#processes.mainPid?.(spec.id) ?? null;
    const means = {
      signalCommand: (signal: string) => ["/bin/sh", "-c", 'kill -s "$0" "$MAINPID"', signal],
      environment: pid === null ? {} : { MAINPID: String(pid) },
    };
    reloadAsDefined(this.#processes, { spec, means }, done);
  }

  monitor(spec: MonitorSpec<ExecAction>, done: (health: ProcessHealth) => void): void {
    const { id, action } = spec;
    this.#correct(spec);
    const timeoutMs = spec.timeoutMs ?? EXEC_TIMEOUTS.monitor;
    // Use the monitor command from the current definition, so that a mistake in an edited command
    // shows up now rather than at the resource's next start.
    const { monitor } = spec.defined?.kind === "exec" ? spec.defined : action;
    this.#processes.monitor({ id, command: monitor, timeoutMs }, (health) => {
      if (health.state !== "running" || this.#stopping.has(id)) return done(health);
      const held = this.#heldAction(id);
      const isUnknown = held === null && !this.#plain.has(id);
      if (isUnknown && clientIn(action.command) !== null) return this.#adopt(spec, done);
      const isUnproven = held?.cleanup?.length === 0;
      done(isUnproven ? { ...health, why: unproven(id, held.command) } : health);
    });
  }

  /**
   * Records how to clean up a running resource that an older version of pentad started as an
   * ordinary command, although it is a client of another service, such as docker. Its containers
   * have no label, so only the cleanup command in the definition can stop them.
   */
  #adopt(spec: MonitorSpec<ExecAction>, done: (health: ProcessHealth) => void): void {
    const { id } = spec;
    const action = { ...spec.action, cleanup: spec.action.cleanup ?? [] };
    this.#hold({ ...spec, calledOff: () => false }, action, (refused) => {
      if (refused === null) this.#processes.made(id);
      const why = action.cleanup.length === 0 ? { why: unproven(id, action.command) } : {};
      done({ state: "running", ...why });
    });
  }

  /**
   * Replaces the recorded cleanup command if the definition was corrected after the start, because
   * the old command may never succeed. The resource's main command must still be the same.
   */
  #correct({ id, action, defined }: Ended): void {
    if (action === undefined || defined?.kind !== "exec") return;
    const { cleanup } = defined;
    if (cleanup === undefined || isSame(cleanup, action.cleanup)) return;
    if (!isSame(action.command, defined.command)) return;
    const spec = readNote(this.#processes.note(id) ?? "");
    if (spec !== null) this.#processes.amend(heldAs(spec, { ...action, cleanup }));
  }

  #heldAction(id: ResourceId): ExecAction | null {
    const action = readNote(this.#processes.note(id) ?? "")?.action;
    return action?.kind === "exec" ? action : null;
  }

  #hold(
    spec: Starting<ExecAction>,
    action: ExecAction & { readonly cleanup: readonly string[] },
    done: (refused: string | null) => void,
  ): void {
    holdFor(this.#processes, { spec, ...heldAs(spec, action) }, done);
  }

  #launch({ id, node, sum }: StartSpec, command: readonly string[], done: Done): void {
    const environment = { PENTAD_NODE_NAME: node };
    const spec = { id, command, environment, directory: null, ...(sum !== undefined && { sum }) };
    this.#processes.start(spec, (why) => done(why === null ? null : once(why)));
  }
}

/**
 * Builds the information that is saved at the start of a resource that needs a cleanup command to
 * stop it.
 */
function heldAs(
  { id, node, timeoutMs }: StartSpec,
  action: ExecAction & { readonly cleanup: readonly string[] },
): Held {
  const { cleanup, command } = action;
  const undo = {
    undo: "command",
    command: cleanup.length > 0 ? cleanup : [...REFUSE, unproven(id, command)],
    environment: { PENTAD_NODE_NAME: node },
    timeoutMs: CLEANUP_MS,
  } as const;
  return { id, undo: [undo], note: printNote({ id, node, timeoutMs, action }) };
}

function isSame(a: readonly string[], b: readonly string[] | undefined): boolean {
  return a.length === b?.length && a.every((word, at) => word === b[at]);
}

/** A cleanup command that always fails, and prints why; recorded if no working one is known. */
const REFUSE = ["/bin/sh", "-c", 'echo "$1"; exit 1', "sh"];

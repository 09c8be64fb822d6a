/**
 * Driver for replicated databases: the resource represents the role of writer. Each node that has a
 * database instance keeps it running as a follower, independently of the resource
 * (`mod/daemon/databases/`), and only the node that runs the resource promotes its instance.
 *
 * The driver asks the daemon before it promotes an instance, because only a record committed by a
 * majority shows whether the instance is current. Demotion is left entirely to the daemon, because a
 * driver's processes are killed when the resource stops.
 *
 * @module
 */
import { DATABASE_COMMAND } from "../../../base/cluster/replicated_database.ts";
import type { Millis } from "../../../base/time.ts";
import type { OperationResult, ProcessHealth, ProcessPort, Undo } from "../../../host/ports.ts";
import type { OcfAction } from "../action.ts";
import {
  type Done,
  endCommands,
  holdFor,
  type MonitorSpec,
  NOT_FOUND,
  once,
  type Starting,
  type StartSpec,
  takeOver,
  unchecked,
  undoHeld,
} from "../agent_driver.ts";
import {
  DATABASE_ANSWERS,
  DATABASE_MONITOR,
  type DatabaseEvent,
} from "../../../base/databases/database_events.ts";
import { type Failure, failureOf, ocfEnvironment } from "./ocf.ts";
import { agentCommand, type Engine, killCommand } from "./promotable.ts";

/**
 * How long to wait for permission to become the writer. A database server may have a long log to
 * replay before it is ready.
 */
const CLAIM_MS: Millis = 300_000;
const PROMOTE_MS: Millis = 60_000;
const HAND_OVER_MS: Millis = 60_000;
const FLUSH_MS: Millis = 60_000;
const FIND_MS: Millis = 20_000;
const KILL_MS: Millis = 10_000;

type Spec = StartSpec<OcfAction>;

export class DatabaseDriver {
  readonly #processes: ProcessPort;

  constructor(processes: ProcessPort) {
    this.#processes = processes;
  }

  start(spec: Starting<OcfAction>, engine: Engine, done: Done): void {
    const timeoutMs = spec.timeoutMs ?? CLAIM_MS;
    this.#ask("claim", spec, timeoutMs, (result) => {
      const refusal = refusalOf(result, spec);
      if (refusal !== null) return done(refusal);
      holdFor(this.#processes, { spec, undo: [this.#kill(spec, engine)] }, (refused) => {
        if (refused !== null) return done(once(refused));
        this.#promote(spec, done);
      });
    });
  }

  #promote(spec: Spec, done: Done): void {
    const { id, action } = spec;
    const timeoutMs = spec.timeoutMs ?? PROMOTE_MS;
    const { places } = this.#processes;
    this.#processes.operate({
      ...{ id, timeoutMs, role: "start", output: "all" },
      command: agentCommand(action, places, "promote"),
      environment: ocfEnvironment({ ...spec, operation: "promote", timeoutMs }, places),
    }, (result) => {
      const failure = failureOf("promote", result);
      if (failure !== null) return done(failure);
      this.#ask("begin", spec, timeoutMs, (begun) => done(refusalOf(begun, spec)));
    });
  }

  prepareStop(spec: Spec, done: () => void): void {
    this.#ask("flush", spec, FLUSH_MS, () => done());
  }

  /**
   * Demotes the database instance, or kills it if that fails. Killing is safe: the cluster's record
   * of which instances are up to date does not depend on a clean shutdown.
   */
  stop(spec: Spec, graceMs: Millis | null, done: Done): void {
    this.#ask("hand-over", spec, graceMs ?? HAND_OVER_MS, ({ status }) => {
      if (status === DATABASE_ANSWERS.yes) endCommands(this.#processes, spec.id, done);
      else undoHeld(this.#processes, spec.id, done);
    });
  }

  monitor(
    spec: MonitorSpec<OcfAction> & { readonly timeoutMs: Millis },
    done: (health: ProcessHealth) => void,
  ): void {
    this.#ask(DATABASE_MONITOR, spec, spec.timeoutMs, ({ status, failure }) => {
      const { yes, no, silent } = DATABASE_ANSWERS;
      if (status === yes) return done({ state: "running" });
      if (status === no) return done({ state: "stopped" });
      const isSilent = status === silent || (status === null && !failure?.unstarted);
      if (isSilent) return done({ state: "failed", ...once("its server does not answer") });
      done(unchecked("cannot examine the server"));
    });
  }

  find(spec: Starting<OcfAction>, engine: Engine, done: Done): void {
    this.#ask("find", spec, FIND_MS, ({ status, failure }) => {
      const { yes, no, noInstance } = DATABASE_ANSWERS;
      if (status === no || status === noInstance || failure?.absent) return done(once(NOT_FOUND));
      if (status !== yes) return done(once(failure?.why ?? "the instance is not responding"));
      takeOver(this.#processes, { spec, undo: [this.#kill(spec, engine)] }, done);
    });
  }

  #ask(
    event: DatabaseEvent | typeof DATABASE_MONITOR,
    { id }: Pick<Spec, "id">,
    timeoutMs: Millis,
    done: (result: OperationResult) => void,
  ): void {
    const command = [DATABASE_COMMAND, event, id.slice(id.indexOf(":") + 1)];
    const environment = { PATH: this.#processes.places.path, LC_ALL: "C" };
    // Handing over the writer role is part of stopping the resource, so it runs as a cleanup step:
    // such steps are allowed even while all resources of this node are being killed.
    const role = event === "hand-over" ? "undo" : "look";
    this.#processes.operate({ id, command, environment, timeoutMs, role, output: "all" }, done);
  }

  #kill({ action }: Spec, engine: Engine): Undo {
    return {
      undo: "command",
      command: killCommand(action, engine),
      environment: { PATH: this.#processes.places.path, LC_ALL: "C" },
      timeoutMs: KILL_MS,
    };
  }
}

/** Returns why this node's instance is not allowed to become the writer; null if it is. */
function refusalOf({ status, failure }: OperationResult, { id, node }: Spec): Failure | null {
  const name = id.slice(id.indexOf(":") + 1);
  switch (status) {
    case DATABASE_ANSWERS.yes:
      return null;
    case DATABASE_ANSWERS.no:
      return {
        why: `the instance on ${node} is old or has lost data, and must not accept writes`,
        scope: "node",
      };
    case DATABASE_ANSWERS.failed:
      return {
        why: `the instance on ${node} fails to start; see pentad ha show ${id}`,
        scope: "node",
      };
    case null:
      if (!failure?.absent) return once(`the daemon is not responding: ${failure?.why}`);
  }
  const why = `${node} has no instance of "${name}": add the resource with --on NODE,NODE`;
  return { why, scope: "node" };
}

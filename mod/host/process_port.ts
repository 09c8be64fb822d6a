/**
 * The processes of resources on this host, and whatever else the resources created here, such as IP
 * addresses.
 *
 * @module
 */
import type { ResourceId } from "../base/id.ts";
import type { Instant, Millis } from "../base/time.ts";

/** How to run a resource that consists of one command. */
export interface ProcessSpec {
  readonly id: ResourceId;
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly directory: string | null;
  /**
   * Checksum of the definition with which the resource starts, for {@link ProcessPort.sumOf}; at
   * most {@link SUM_MAX} characters.
   */
  readonly sum?: string;
}

export const SUM_MAX = 16;

/** A command that runs for a resource until it exits. */
export interface Operation {
  readonly id: ResourceId;
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** After this time the command gets SIGTERM, and SIGKILL soon after. */
  readonly timeoutMs: Millis;
  /**
   * `start`: processes that the command leaves running belong to the resource; allowed only after
   * {@link ProcessPort.hold}. `look`: a check, which leaves no process running. `undo`: a cleanup,
   * which leaves no process running, and continues when the resources are killed.
   */
  readonly role: "start" | "look" | "undo";
  /** `stdout` omits the error output, for results that are parsed. */
  readonly output: "all" | "stdout";
}

/** The result of an operation. */
export interface OperationResult {
  /** The command's exit status; null if it did not exit normally. */
  readonly status: number | null;
  /**
   * Why there is no exit status. `absent`: this host does not have the program. `unstarted`: the
   * command did not run at all, so the result says nothing about the resource.
   */
  readonly failure: null | {
    readonly absent: boolean;
    readonly unstarted?: true;
    readonly why: string;
  };
  /** The end of the command's output, at most {@link OPERATION_OUTPUT_MAX} characters. */
  readonly output: string;
}

/** Maximum number of characters that are kept from an operation's output. */
export const OPERATION_OUTPUT_MAX = 256 * 1024;

/**
 * One step in the removal of a resource, for something other than a process. It can be repeated
 * safely.
 */
export type Undo =
  /** Removes an address from an interface. */
  | { readonly undo: "address"; readonly interface: string; readonly address: string }
  /** Runs a command, which must exit with status 0. */
  | {
    readonly undo: "command";
    readonly command: readonly string[];
    readonly environment: Readonly<Record<string, string>>;
    readonly timeoutMs: Millis;
  };

/** A resource that consists of more than processes, with the steps that remove the rest. */
export interface Held {
  readonly id: ResourceId;
  readonly undo: readonly Undo[];
  /**
   * A record of how the resource was started, for the driver that started it. Stored unchanged; at
   * most 64 KiB.
   */
  readonly note: string;
}

/** Where resource agents and their helpers are installed on this host. */
export interface AgentPlaces {
  /** The value of OCF_ROOT. */
  readonly ocf: string;
  /**
   * PATH for the programs that agents run. It begins with pentad's replacements for cluster tools.
   */
  readonly path: string;
}

/**
 * The processes of resources, identified by a token in their environment and a control group, and
 * the list of what else was created for each resource. All of it outlives the daemon, but is killed
 * or removed when the keeper's deadline passes.
 */
export interface ProcessPort {
  readonly places: AgentPlaces;
  /** Starts the resource in its own session; on failure, returns the reason. */
  start(spec: ProcessSpec, done: (failure: string | null) => void): void;
  /**
   * Stops a resource: sends SIGTERM, then SIGKILL after `graceMs`. Calls `done` once all its
   * processes are gone, or with the reason for a failure. `killed`: SIGTERM did not terminate all
   * of them.
   */
  stop(
    id: ResourceId,
    graceMs: Millis,
    done: (failure: string | null, killed: boolean) => void,
  ): void;
  /**
   * Checks whether the resource is running. If there is a `command`, runs it too (exit status 0
   * means healthy).
   */
  monitor(
    ask: {
      readonly id: ResourceId;
      readonly command: readonly string[] | null;
      readonly timeoutMs: Millis;
    },
    done: (result: ProcessHealth) => void,
  ): void;
  /**
   * Checks whether a command could be started on this host; `done` receives null if it could, else
   * the reason.
   */
  fault(command: readonly string[], done: (why: string | null) => void): void;
  /** Runs a command until it exits. Never retries. */
  operate(operation: Operation, done: (result: OperationResult) => void): void;
  /**
   * Records how to remove a resource, before any part of it is created; refused if the node does
   * not hold its lease. From then on the resource counts as running, until {@link free} is called
   * or everything is killed.
   */
  hold(held: Held, done: (failure: string | null) => void): void;
  /** Replaces the record that {@link hold} created for a resource. */
  amend(held: Held): void;
  /**
   * Called before a resource creates something other than a process, such as an address. Returns
   * why it must not be created, or null.
   */
  refusal(id: ResourceId): string | null;
  /**
   * Called after a resource has created something other than a process. Not needed after an
   * operation with the role `start`.
   */
  made(id: ResourceId): void;
  /** The note of a recorded resource; null if there is none. */
  note(id: ResourceId): string | null;
  /**
   * Performs the steps given to {@link hold}; calls `done` when all have succeeded. Keeps the
   * record.
   */
  undo(id: ResourceId, done: (failure: string | null) => void): void;
  /** Deletes the record of a resource that has nothing left on this host. */
  free(id: ResourceId): void;
  /**
   * Kills all processes of all resources immediately and removes whatever else the resources
   * created; calls `done` when everything is gone.
   */
  killAll(done: (failure: string | null) => void): void;
  /**
   * Lists the resources that run or are recorded here now, whichever process started them. If the
   * records cannot be read, `done` is not called, and the caller retries.
   */
  list(done: (running: readonly ResourceId[]) => void): void;
  /**
   * The checksum with which a running command was started; null if that is not known, for example
   * because an older version started it.
   */
  sumOf(id: ResourceId): string | null;
  /** Registers a listener, which is called whenever a resource's main process exits on its own. */
  onExit(listener: (id: ResourceId, how: string) => void): void;
  /** Tells the keeper, a separate process, when to kill all resources unless told a later time. */
  guardUntil(until: Instant): void;
}

/**
 * The scope of a failure. `once`: the operation may be retried on this node. `node`: only on
 * other nodes. `everywhere`: on no node.
 */
export type FailureScope = "once" | "node" | "everywhere";

/** Whether a resource is running, as its monitor found. */
export type ProcessHealth =
  /** `why`: a remark that should be reported although the resource is running. */
  | { readonly state: "running"; readonly why?: string }
  | { readonly state: "stopped" }
  | { readonly state: "failed"; readonly why: string; readonly scope?: FailureScope };

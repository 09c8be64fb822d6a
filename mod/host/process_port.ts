/**
 * The processes of resources on this host, and whatever else the resources created here, such as IP
 * addresses.
 *
 * @module
 */
import type { ResourceId } from "../base/id.ts";
import type { Instant, Millis } from "../base/time.ts";
import type { PausePort } from "./pause_port.ts";

/** How to run a resource that consists of one command. */
export interface ProcessSpec {
  readonly id: ResourceId;
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly directory: string | null;
  /**
   * Checksum of the resource definition that is being started, for {@link ProcessPort.sumOf}; at
   * most {@link SUM_MAX} characters.
   */
  readonly sum?: string;
}

export const SUM_MAX = 16;

export const STAGES = ["starting", "started", "restarting"] as const;
/**
 * What the next daemon must know about a resource. `starting`: it has not passed its first check.
 * `started`: a hook is owed when it goes down. `restarting`: it is to stop, and then start again.
 */
export type Stage = (typeof STAGES)[number];

/** A command that is run to completion on behalf of a resource. */
export interface Operation {
  readonly id: ResourceId;
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** After this time the command gets SIGTERM, and SIGKILL soon after. */
  readonly timeoutMs: Millis;
  /**
   * The command's purpose. `start`: processes that the command leaves running belong to the
   * resource; allowed only after {@link ProcessPort.hold}. `look`: a check, which leaves no process
   * running. `undo`: a cleanup, which leaves no process running, and is not interrupted when all
   * resources are killed. `hook`: like `undo`, but independent of the resource's cleanup.
   */
  readonly role: "start" | "look" | "undo" | "hook";
  /** Which output to capture. `stdout` omits stderr, for output that will be parsed. */
  readonly output: "all" | "stdout";
  /** The line that the {@link Preload.waiter} of this operation reads; by default an empty one. */
  readonly request?: string;
}

/** An operation that may come soon, with all of its output. */
export interface Preload extends Pick<Operation, "id" | "command" | "environment"> {
  readonly role: "start" | "undo";
  /** Does the same as `command` once it has read a line, and changes nothing before that. */
  readonly waiter?: readonly string[];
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
 * One cleanup step, which removes something other than a process, such as an IP address. It is safe
 * to repeat.
 */
export type Undo =
  /** Removes an address from an interface. */
  | { readonly undo: "address"; readonly interface: string; readonly address: string }
  /** Takes down the interface that is a container's only connection to the network. */
  | { readonly undo: "link"; readonly interface: string }
  /** Runs a command, which must exit with status 0. */
  | {
    readonly undo: "command";
    readonly command: readonly string[];
    readonly environment: Readonly<Record<string, string>>;
    readonly timeoutMs: Millis;
  };

/**
 * The cleanup record for a resource that creates something other than processes, such as an IP
 * address or a container. It lists the steps that remove those things.
 */
export interface Held {
  readonly id: ResourceId;
  readonly undo: readonly Undo[];
  /**
   * A record of how the resource was started, for the driver that started it. Stored unchanged; at
   * most 64 KiB.
   */
  readonly note: string;
}

/** The main process of a resource, if an agent or a service manager has started it. */
export type MainProcess = { readonly pidFile: string } | { readonly pid: number };

/** Where resource agents and their helpers are installed on this host. */
export interface AgentPlaces {
  /** The value of OCF_ROOT. */
  readonly ocf: string;
  /**
   * PATH for the programs that agents run. It begins with pentad's replacements for cluster tools.
   */
  readonly path: string;
  /** The variables with which a script finds the data worker. */
  readonly worker?: Readonly<Record<string, string>>;
}

/** An ext4 file system, or a directory that is shown at a second path. */
export interface MountSpec {
  readonly id: ResourceId;
  readonly type: "ext4" | "bind";
  readonly source: string;
  readonly target: string;
}

/** `declined`: the case is not an ordinary one, or the kernel has refused. `late`: the call still runs. */
export type MountOutcome = "done" | "declined" | "late";

/** Mounts by system call. It ends no process and explains no failure; an agent does that. */
export interface MountPort {
  isMounted(spec: MountSpec): boolean;
  /** Allowed only after {@link ProcessPort.hold}. */
  mount(spec: MountSpec, limitMs: Millis, done: (outcome: MountOutcome) => void): void;
  unmount(spec: MountSpec, limitMs: Millis, done: (outcome: MountOutcome) => void): void;
}

export interface MountedExt4 {
  /** The kernel has met this many errors since the last check. */
  readonly errorCount: number;
  /** True if it would go on writing after an error. */
  readonly ignoresErrors: boolean;
}

/** `source` is the device that holds a replicated disk's file system. */
export type Activation = { readonly source: string } | { readonly why: string };

/** Activates the pool of a disk with snapshots. The disk's demotion takes that back. */
export interface PoolPort {
  /** A plain disk is its own source. */
  activate(device: string, limitMs: Millis, done: (outcome: Activation) => void): void;
}

/** Reads what ext4 has recorded about its own errors. */
export interface Ext4Port {
  /** Answers false for a device that cannot be read, whose mount then says why. */
  needsCheck(device: string, done: (isDue: boolean) => void): void;
  /** Returns null unless ext4 is mounted there. It never waits for the disk. */
  inspect(target: string): MountedExt4 | null;
}

/**
 * Manages the resources' processes, which are identified by a control group and a token in their
 * environment, and records anything else that was created for each resource. All of this outlives
 * the daemon, but the keeper kills or removes it when the lease expires.
 */
export interface ProcessPort {
  readonly places: AgentPlaces;
  readonly mounts?: MountPort;
  readonly ext4?: Ext4Port;
  readonly pools?: PoolPort;
  readonly pause?: PausePort;
  /** Starts the resource in its own session; on failure, returns the reason. */
  start(spec: ProcessSpec, done: (failure: string | null) => void): void;
  /**
   * Stops a resource: sends SIGTERM, then SIGKILL after `graceMs`. Calls `done` once all its
   * processes are gone, or with the reason for a failure. `killed` is true if SIGTERM did not
   * terminate all of them.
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
   * Checks whether a command could be started on this host; `done` receives null if it could, and
   * otherwise the reason why not.
   */
  fault(command: readonly string[], done: (why: string | null) => void): void;
  /** Runs a command until it exits. Never retries. */
  operate(operation: Operation, done: (result: OperationResult) => void): void;
  /**
   * Records how to remove a resource, before any part of it is created; refused if the node does
   * not hold its lease. From then on the resource counts as running, until {@link free} is called
   * or all resources are killed.
   */
  hold(held: Held, done: (failure: string | null) => void): void;
  /** Replaces the cleanup record that {@link hold} created for a resource. */
  amend(held: Held): void;
  /**
   * Allows operations with the role `start` for a resource that has a cleanup record, even if an
   * earlier daemon wrote that. Does nothing if there is no record.
   */
  renew(id: ResourceId): void;
  /**
   * Checks whether a resource is still allowed to create something other than a process, such as an
   * IP address. Returns null if so, otherwise the reason, such as an expired lease.
   */
  refusal(id: ResourceId): string | null;
  /**
   * Tells the keeper that a resource has created something other than a process, such as an IP
   * address. Not needed after an operation with the role `start`.
   */
  made(id: ResourceId): void;
  /**
   * Returns the note that a resource's driver stored in its cleanup record; null if there is no
   * record.
   */
  note(id: ResourceId): string | null;
  /** Returns the IDs with this prefix that may have a cleanup record. */
  listHeld?(prefix: string): readonly ResourceId[];
  /**
   * Performs the cleanup steps that were passed to {@link hold}, and calls `done` when all have
   * succeeded. The cleanup record is kept.
   */
  undo(id: ResourceId, done: (failure: string | null) => void): void;
  /** Deletes the cleanup record of a resource that has nothing left on this host. */
  free(id: ResourceId): void;
  /**
   * Kills all processes of all resources immediately and removes whatever else the resources
   * created; calls `done` when everything is gone.
   */
  killAll(done: (failure: string | null) => void): void;
  /**
   * Lists the resources that are running or have a cleanup record on this host, whichever process
   * started them. If the records cannot be read, `done` is not called, and the caller retries.
   * `hasPmxcfs` is true on a Proxmox VE host, whose guests cannot start on any other host.
   */
  list(done: (running: readonly ResourceId[], hasPmxcfs?: boolean) => void): void;
  /**
   * Returns the checksum of the resource definition that a running command was started with; null
   * if that is not known, for example because an older version started it.
   */
  sumOf(id: ResourceId): string | null;
  /** Returns the ID of the process that {@link start} created; null once that has exited. */
  mainPid?(id: ResourceId): number | null;
  /** Returns how long ago these resources were started, also by an earlier daemon, where known. */
  readAges?(ids: readonly ResourceId[]): ReadonlyMap<ResourceId, Millis>;
  /** Records a resource's stage until the host reboots; null removes the record. */
  recordStage(id: ResourceId, stage: Stage | null): void;
  /** Returns the recorded stages, also those of resources that are no longer running. */
  stages(): ReadonlyMap<ResourceId, Stage>;
  /** Registers a listener, which is called whenever a resource's main process exits on its own. */
  onExit(listener: (id: ResourceId, how: string) => void): void;
  /**
   * Calls `onExit` when this process exits. That is only a reason to check the resource, because the
   * pid may be outdated. Does nothing while a process is being watched for the resource, which lasts
   * until its exit or until {@link free}.
   */
  watch?(id: ResourceId, main: MainProcess, onExit: () => void): void;
  /**
   * Starts the process of an operation ahead of time, and returns the function that dismisses it. The
   * next {@link operate} with the same resource, role and command uses it, if it is still there.
   */
  preload?(preload: Preload): () => void;
  /** True if the resource has no main process, and its control group is empty; false without groups. */
  isIdle?(id: ResourceId): boolean;
  /**
   * Tells the keeper, a separate process, to kill all resources at `until`, unless this deadline is
   * extended first.
   */
  guardUntil(until: Instant): void;
  /** Returns that deadline as an earlier daemon has left it; null if unknown. Valid after a listing. */
  readInheritedLease?(): Instant | null;
}

/**
 * The scope of a failure. `once`: the operation may be retried on this node. `node`: only on
 * other nodes. `everywhere`: on no node.
 */
export type FailureScope = "once" | "node" | "everywhere";

/** Whether a resource is running, according to its monitor. */
export type ProcessHealth =
  /**
   * `why` is a status message to report even though the resource is running. `repair` says, for the
   * log, what the check has put right or found out. `booting` says what the resource still lacks to
   * serve its clients, which is no failure.
   */
  | {
    readonly state: "running";
    readonly why?: string;
    readonly repair?: string;
    readonly booting?: string;
  }
  /**
   * `isOrderly`: it has shut down or rebooted by itself, which is no failure. `held`: its administrator
   * has stopped it, so it stays as it is; the text is for the status.
   */
  | { readonly state: "stopped"; readonly isOrderly?: true; readonly held?: string }
  | {
    readonly state: "failed";
    readonly why: string;
    readonly scope?: FailureScope;
    /** Present if the resource is an address whose only fault is that its link is down. */
    readonly isLinkDown?: true;
  };

/** What the drivers of all kinds of resources have in common. @module */
import { isResourceId, type ResourceId } from "../../base/id.ts";
import { UNCHECKED } from "../../base/problem/running_faults.ts";
import type { Instant, Millis } from "../../base/time.ts";
import type {
  AddressPort,
  ClockPort,
  GateLinks,
  GatePort,
  GuestPort,
  Held,
  ProcessHealth,
  ProcessPort,
  Undo,
} from "../../host/ports.ts";
import type { Action, FormerManager } from "./action.ts";
import type { Arrival, MigrationGround, MigrationTarget, TransferOrder } from "./migration.ts";
import type { Failure } from "./ocf/ocf.ts";

/** Default time that a resource gets to stop before it is killed. */
export const GRACE_MS: Millis = 10_000;

/** The host interfaces that drivers may use. */
export interface DriverPorts {
  readonly process: ProcessPort;
  readonly address: AddressPort;
  readonly gate?: GatePort | undefined;
  readonly guest: GuestPort;
  readonly clock: ClockPort;
  /** Derives the key of a live migration from the cluster's key; both nodes get the same one. */
  readonly migrationKey: (name: string) => Uint8Array;
}

/** A resource to start, and how to start it. */
export interface StartSpec<Of extends Action = Action> {
  readonly id: ResourceId;
  /** Name of this node. */
  readonly node: string;
  readonly action: Of;
  /** Time limit for the operation; if null, the one that the resource agent recommends. */
  readonly timeoutMs: Millis | null;
  /**
   * The cluster manager that ran the resource before pentad, if any. pentad does not take the
   * resource over while that program is still running here.
   */
  readonly former?: FormerManager;
  /** The checksum of the definition that the resource is started with; see `startSum`. */
  readonly sum?: string;
  /** Set for an address with a provider if a failed start sends it back to a node where it worked. */
  readonly isMove?: true;
  /** Present if the resource belongs to a service that `pentad protect` has set up. */
  readonly service?: MonitoredService;
  /** Whether it is to have a network gate; absent if that is to stay as it is. */
  readonly hasGate?: boolean | undefined;
}

/** The gate that each link of a starting resource must get before it is connected. */
export interface StartingGate {
  /** The number by which another process attaches it. */
  readonly program: number;
  /** True if the start must fail without it, because the manager may count on it already. */
  readonly isRequired: boolean;
  /** Attaches it to the links that exist. Returns null, or why the start must fail. */
  readonly cover: () => string | null;
}

/** What the gate of a resource needs from its kind's driver; see `gate/DESIGN.md`. */
export interface GatedKind<Of extends Action = Action> {
  listLinks(spec: StartSpec<Of>): GateLinks;
  /** Returns how the running resource could act past its gate; null if it cannot. */
  findExit(spec: StartSpec<Of>): string | null;
}

/** A start that was requested, and may still be cancelled. */
export interface Starting<Of extends Action = Action> extends StartSpec<Of> {
  /**
   * True if all resources of this node were killed after the start was requested. The resource must
   * then not be started, because the HA core no longer tracks it and would never stop it.
   */
  readonly calledOff: () => boolean;
  readonly gate?: StartingGate | undefined;
}

/** A resource to stop or monitor; `action` holds the settings that it was started with. */
export interface StopSpec<Of extends Action = Action> extends StartSpec<Of> {
  /** How the resource would be run according to its current definition. */
  readonly defined?: Action;
}

export interface MonitoredService {
  /** Its own, without those that an administrator has tied to it. */
  readonly units?: readonly string[];
  /** The units that do the work of its wrapper units. */
  readonly children?: readonly string[];
  /** True if its owner has waived the check of its ports. */
  readonly mayBeSilent?: boolean;
  /** Present for a whole server. */
  readonly server?: ServerExpectations;
}

/** What the source of a whole server had, apart from what the server's owner has waived. */
export interface ServerExpectations {
  /** Such as `tcp/80`. */
  readonly ports: readonly string[];
  /** They have no prefix lengths. */
  readonly addresses: readonly string[];
}

export interface MonitorSpec<Of extends Action = Action> extends StopSpec<Of> {
  readonly intervalMs: Millis;
  /** True if the check must repair nothing, because HA is disarmed. */
  readonly isReadOnly?: boolean;
}

/** A resource to reload; `action` holds the settings that it was started with. */
export interface ReloadSpec<Of extends Action = Action> extends Starting<Of> {
  /** The property `reload` of its present definition: a signal, or a command. */
  readonly reload: readonly string[] | undefined;
}

export type Done = (failure: Failure | null) => void;

/**
 * The driver of one kind of resource. For any one resource, its methods are called one at a time,
 * except `monitor`, which may overlap with the others. `stop` stops what was started, as recorded
 * at the start, even if the definition has changed since.
 */
export interface KindDriver<Of extends Action = Action> {
  start(spec: Starting<Of>, done: Done): void;
  stop(spec: StopSpec<Of>, graceMs: Millis | null, done: Done): void;
  monitor(spec: MonitorSpec<Of>, done: (health: ProcessHealth) => void): void;
  /**
   * Takes over a resource that was started outside pentad on this node. Fails with
   * {@link NOT_FOUND} only if the resource is known not to be running. After any other failure it
   * may be running here, so it is not started on any other node. A running virtual machine is
   * reported but not taken over. This method exists only for the resource kinds that pentad probes
   * before it starts them.
   */
  find?(spec: Starting<Of>, done: Done): void;
  /**
   * Does the part of a start that is harmless while the resource runs elsewhere, and returns the
   * function that ends it (`node/preparations.ts`). It needs no lease, so it must create nothing. A
   * start may or may not follow, and must be safe without it.
   */
  prepare?(spec: StartSpec<Of>): () => void;
  /**
   * Does the slow part of a stop while the resource still serves, if its kind has `preparesStop`. It
   * must call `done` within a time limit, and the stop must be safe without it.
   */
  prepareStop?(spec: StartSpec<Of>, done: () => void): void;
  /** Makes a running resource read its configuration again; see `reload.ts`. */
  reload?(spec: ReloadSpec<Of>, done: Done): void;
  /** Forgets a resource without stopping it. A driver without this method stops it. */
  release?(spec: StopSpec<Of>, done: Done): void;
  /** Present for a kind that the kernel takes away when the lease has ended. */
  readonly expiry?: ExpiryDriver;
  /** Present for a kind that can have a network gate. */
  readonly gated?: GatedKind<Of>;
  /** Called just before all resources of this node are killed, or paused if they are `spared`. */
  onKilled?(spared: readonly ResourceId[]): void;
  /** Called under a new lease, just before a paused resource is thawed. */
  onResume?(id: ResourceId): void;
  /** Registers who is told when the driver sees, between two checks, that a resource is gone. */
  onLost?(listener: (id: ResourceId, why: string) => void): void;
  /**
   * Registers who is told when a resource should be checked at once. For a driver with this method,
   * the exit of a process that it started is only such a suspicion, not a failure.
   */
  onSuspected?(listener: (id: ResourceId) => void): void;
  /** Registers who is told what a long start or stop is busy with. */
  onProgress?(listener: (id: ResourceId, text: string) => void): void;
  /** Registers who is told that a stop has killed the resource, or a part of it, at a time limit. */
  onForcedStop?(listener: (id: ResourceId, why: string) => void): void;
  /** Present for a kind that can move while it runs. */
  readonly migration?: MigrationDriver<Of>;
  /** Present, in place of `migration`, for guests whose host moves their definitions itself. */
  readonly transfers?: TransferDriver<Of>;
  /** Present if the host can start guests by itself: the cleanup step of the standing record. */
  readonly standingStep?: (guests: readonly ResourceId[]) => Undo;
}

/** Makes resources expire with the lease. */
export interface ExpiryDriver {
  /** Called with the end of each lease; `NEVER` makes the resources permanent. */
  follow(until: Instant): void;
  /** Called for each resource of this kind that an earlier daemon has left. */
  inherit(id: ResourceId): void;
  /** Registers who is told which resources expire with the lease. */
  onChange(listener: (ids: readonly ResourceId[]) => void): void;
}

/** Creates the drivers that replace those of some kinds on one host, by the name of the kind. */
export type HostDrivers = (ports: DriverPorts) => ReadonlyMap<string, KindDriver>;

/** The steps of a live migration: `receive` and `resume` on the target, the others on the source. */
export interface MigrationDriver<Of extends Action = Action> {
  receive(
    spec: Starting<Of>,
    on: MigrationGround,
    done: (failure: Failure | null, arrival?: Arrival) => void,
  ): void;
  resume(spec: Starting<Of>, done: Done): void;
  handOver(
    ask: { readonly id: ResourceId; readonly live: number; readonly to: MigrationTarget },
    done: Done,
  ): void;
  callOff(id: ResourceId): void;
}

/** Moves guests with their definitions. The target takes part only if the guest runs meanwhile. */
export interface TransferDriver<Of extends Action = Action>
  extends Omit<MigrationDriver<Of>, "handOver"> {
  /**
   * Calls `done` once nothing is moving the guest any more, not even a task that an earlier daemon
   * began. Succeeds only if the definition has left. The core then stops the resource, unless a
   * live transfer has failed and the definition is still here.
   */
  transfer(spec: Starting<Of>, order: TransferOrder, done: Done): void;
}

/** Error message for a resource that a check has shown not to be running here. */
export const NOT_FOUND = "It is not running here";

/**
 * Prefix of the error message for a resource that is known not to be running here and cannot start
 * here either. The reason follows.
 */
export const UNABLE = "It is not running here, and cannot start here: ";

/**
 * Prefix of the error message for a resource that is known not to be running here, and might not
 * start. Either it needs files that this node lacks, which may be on a disk that moves to this node
 * first, or a check has not answered in time. The reason follows the prefix.
 */
export const DOUBTFUL = "It is not running here, and perhaps cannot start here: ";

/** Serializes the settings that a resource is started with; they are kept until it has stopped. */
export function printNote(spec: StartSpec): string {
  return JSON.stringify(spec);
}

/**
 * Parses the note that was saved when a resource was started; returns null if another version of
 * pentad wrote it in a different format.
 */
export function readNote(text: string): StartSpec | null {
  // Most monitors find no note, and an exception would cost more than the monitor.
  if (text === "") return null;
  try {
    const spec = JSON.parse(text) as StartSpec | null;
    const fine = typeof spec?.id === "string" && isResourceId(spec.id) &&
      typeof spec.node === "string" && typeof spec.action?.kind === "string";
    return fine ? spec : null;
  } catch {
    return null;
  }
}

/** Error message for a start that was cancelled because all resources of this node were killed. */
export const CALLED_OFF = "Everything was killed after this start was requested";

/**
 * Records how to clean up a resource that is about to be started (see `ProcessPort.hold`). The
 * checks that precede this call, such as those of an OCF agent, may take a long time. If all
 * resources of this node were killed in the meantime, the start is cancelled: the HA core no longer
 * knows about it, so nothing would ever stop the resource.
 */
export function holdFor(
  processes: ProcessPort,
  { spec, undo, note = printNote(spec) }: {
    readonly spec: Starting;
    readonly undo: Held["undo"];
    readonly note?: string;
  },
  done: (refused: string | null) => void,
): void {
  if (spec.calledOff()) return done(CALLED_OFF);
  processes.hold({ id: spec.id, undo, note }, done);
}

/**
 * Records how to clean up a resource that was started outside pentad and is already running.
 */
export function takeOver(
  processes: ProcessPort,
  { spec, undo }: { readonly spec: Starting; readonly undo: Held["undo"] },
  done: Done,
): void {
  holdFor(processes, { spec, undo }, (refused) => {
    if (refused === null) processes.made(spec.id);
    done(refused === null ? null : once(refused));
  });
}

/** Stops a resource of any kind by running the cleanup steps that were recorded when it started. */
export function undoHeld(processes: ProcessPort, id: ResourceId, done: Done): void {
  processes.undo(id, (why) => why === null ? endHeld(processes, id, done) : done(once(why)));
}

/**
 * Kills any remaining processes of a resource, and deletes the cleanup steps that were recorded for
 * it. Called once those steps have succeeded.
 */
export function endHeld(processes: ProcessPort, id: ResourceId, done: Done): void {
  processes.stop(id, 0, (why) => {
    if (why === null) processes.free(id);
    done(why === null ? null : once(why));
  });
}

/**
 * Like {@link endHeld}, for a resource whose only processes are pentad's own commands. Those stay in
 * their control group, so an empty group spares the searches of /proc.
 */
export function endCommands(processes: ProcessPort, id: ResourceId, done: Done): void {
  if (processes.isIdle?.(id) !== true) return endHeld(processes, id, done);
  processes.free(id);
  done(null);
}

/**
 * Returns the health of a resource whose check gave no result. A missing result does not show that
 * the resource has failed, so it still counts as running.
 */
export function unchecked(why: string): ProcessHealth {
  return { state: "running", why: `${UNCHECKED} ${why}` };
}

/** Returns a failure that might be transient, so the operation can be retried on this node. */
export function once(why: string): Failure {
  return { why, scope: "once" };
}

/**
 * Pausing services instead of killing them when the lease ends; see `mod/ha/pause/DESIGN.md`.
 *
 * @module
 */
import type { ResourceId } from "../base/id.ts";
import type { Millis } from "../base/time.ts";

/** Resources that pause together or not at all, and the replicated disks that they write to. */
export interface PausableService {
  readonly members: readonly ResourceId[];
  readonly disks: readonly { readonly name: string; readonly minor: number }[];
}

/** What pauses when the lease ends. It also holds what a later daemon needs to resume it. */
export interface PausePlan {
  readonly services: readonly PausableService[];
  /** A version of the manager's decisions under which the services ran here. */
  readonly version: number;
  readonly isSoleOwner: boolean;
  /** The keeper kills the paused services if no daemon attends to them for this long. */
  readonly patienceMs: Millis;
}

/** Where the processes of a resource are. `processes`: pentad has started them itself. */
export type FreezeTarget =
  | { readonly by: "nothing" | "processes" }
  | { readonly by: "unit"; readonly unit: string }
  | { readonly by: "containers"; readonly filter: string };

/** How far a plan has got. Once the pause is confirmed, it lacks the services that were killed. */
export interface PauseRecord {
  readonly phase: "planned" | "paused" | "ending";
  readonly plan: PausePlan;
}

/** Pauses and resumes services. Killing all resources ends the pause, and drops the plan. */
export interface PausePort {
  /** Replaces the plan. The keeper takes it only while the lease is held and nothing is paused. */
  plan(plan: PausePlan | null, targets: Readonly<Record<ResourceId, FreezeTarget>>): void;
  /** Returns the keeper's record, which outlives the daemon. */
  read(): PauseRecord | null;
  /** Registers who is told when the keeper begins or ends a pause by itself. */
  onChange(listener: () => void): void;
  /** Succeeds once each resource is either gone, or frozen and without its address. */
  begin(done: (failure: string | null) => void): void;
  /** Thaws what is paused; refused without a lease. The plan stays in force. */
  resume(done: (failure: string | null) => void): void;
  /** Kills the paused service with this member, and leaves the others paused. */
  drop(id: ResourceId): void;
  /** Tells the keeper that this daemon still watches over the pause. */
  attend(): void;
  /** Fails the blocked requests of a disk whose service is ending, as a power cut would. */
  abandon(minor: number): void;
  /** Does the same for a kill in progress, unless one of its `targets` would go on answering. */
  unblockKill(
    minors: readonly number[],
    targets: ReadonlyMap<ResourceId, FreezeTarget>,
    done: (failure: string | null) => void,
  ): void;
}

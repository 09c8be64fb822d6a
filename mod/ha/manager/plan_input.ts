/** The input and output types of the manager's planner. @module */
import type { ClusterSpec } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { Reason } from "../../base/reason.ts";
import type { Instant, Millis } from "../../base/time.ts";
import type { Timing } from "../../base/timing.ts";
import type { DeathProof, MemberHealth, Vitals, WitnessReach } from "../../streams.ts";
import type { CheckResults } from "../checks/results.ts";
import type { Command } from "../files/commands.ts";
import type { Words } from "./death.ts";
import type { Sizes } from "../load/sizes.ts";
import type { Scheduling } from "../files/datacenter.ts";
import type { RemovedResources } from "../files/removed_resources.ts";
import type { Machines } from "../files/vm_definitions.ts";
import type { Mode } from "../files/mode.ts";
import type { ProtectedService } from "../files/protected_services.ts";
import type { Definitions } from "../files/resources.ts";
import type { RuleBook } from "../rules/lookup.ts";
import type { MigrationNews } from "../migration_wire.ts";
import type { ManagerStatus } from "../files/manager_status.ts";
import type { GateEvidence } from "../gate/reports.ts";
import type { DataRecords } from "../readiness/data_records.ts";
import type { Survey } from "../readiness/exchange.ts";
import type { ReadinessFacts } from "../readiness/obstacle.ts";
import type { Report } from "../wire.ts";

/** A move back that a resource could make now; `to` is null if there is none. */
export interface Failback {
  readonly id: ResourceId;
  readonly from: NodeId;
  readonly to: NodeId | null;
}

/**
 * Where a retry that is due may take place. `in-place`: a member of a group is tried beside the
 * members that run, so that they are not interrupted. `anywhere`: they move with it if necessary.
 */
export type RetryScope = "in-place" | "anywhere";

/** All input that the manager needs to compute a plan. */
export interface Situation {
  readonly self: NodeId;
  readonly spec: ClusterSpec;
  readonly timing: Timing;
  readonly isPaddingOff?: boolean;
  /** True if the resource omits the padding although the others keep it. */
  readonly isUnpadded?: (id: ResourceId) => boolean;
  /**
   * The manager's previous decisions, as this node currently sees them; the plan starts from them.
   */
  readonly status: ManagerStatus;
  readonly statusVersion: number;
  readonly definitions: Definitions;
  readonly removed: Pick<RemovedResources, "formerIds" | "unknown">;
  readonly rules: RuleBook;
  readonly machines: Machines;
  readonly scheduling: Scheduling;
  /**
   * True if a stopped virtual machine starts on the best node, rather than on the one that holds
   * its definition.
   */
  readonly rebalanceOnStart?: boolean;
  /**
   * The memory and CPU cores that nodes have and resources need; absent if no node has reported its
   * size.
   */
  readonly sizes?: Sizes;
  /** The health checks and their results; absent if there are none. */
  readonly checks?: CheckResults;
  /** What keeps each node from starting a resource; absent if nothing is known to. */
  readonly readiness?: ReadinessFacts;
  /** The records of replicated disks and databases. */
  readonly records?: Pick<DataRecords, "mirror" | "database">;
  /** What the node's last incarnation has reported about its host; null for a released version. */
  readonly survey?: (node: NodeId) => Pick<Survey, "hasSharedDisks"> | null;
  /** True unless this host has been running ever since a member or a wait cleared it to start. */
  readonly mayHaveBeenOff?: () => boolean;
  readonly witnessReach?: () => WitnessReach;
  /** The resources that `pentad protect` has set up, each with its service. */
  readonly protectedResources?: ReadonlyMap<ResourceId, ProtectedService>;
  /** The resources that do not wait for a node that reboots. */
  readonly handedOver?: { has(id: ResourceId): boolean };
  readonly mode: Mode;
  readonly commands: readonly Command[];
  /**
   * Names of the nodes that were removed by force and may be alive. No resource starts while any
   * such node is listed.
   */
  readonly out: ReadonlyMap<NodeId, string>;
  /**
   * Returns the health of another member; null if it was never heard from, and for this node
   * itself.
   */
  health(node: NodeId): MemberHealth | null;
  vitals(node: NodeId): Vitals | null;
  /**
   * Returns the newest report of an online node, from its current incarnation; null if there is
   * none, or if the report is based on an `ha/manager_status` that a user has since deleted.
   */
  present(node: NodeId): Report | null;
  /**
   * Returns the newest report of an online node, but only if the node has applied the decisions
   * from which this plan starts. Only such a report is conclusive evidence that a resource no
   * longer runs there.
   */
  report(node: NodeId): Report | null;
  /** Returns what an online node reports about live migrations, in its current incarnation. */
  news(node: NodeId): MigrationNews | null;
  /** When the node was barred from starting resources; see `FenceTimes.since`. */
  fencedSince(node: NodeId): Instant;
  /** Time since this node learned that a former member was removed; see `HaContext.goneFor`. */
  goneFor(node: NodeId): Millis;
  /** How long an online member, or this node itself, has held no lease. */
  leaseless(node: NodeId): Millis;
  /**
   * True if the node keeps losing its lease, so that anything started there will soon be killed.
   */
  readonly unsteady?: (node: NodeId) => boolean;
  /**
   * How long this resource has been waiting, across successive plans, for all nodes to check
   * whether it runs there.
   */
  unseenFor(id: ResourceId): Millis;
  /** How long this move back has been possible, across successive plans. */
  readonly failbackPossibleFor?: (failback: Failback) => Millis;
  /** How long the resource's instance on a node has been in its state. */
  readonly instanceAge?: (id: ResourceId, node: NodeId) => Millis;
  /** True if the node's last incarnation has said that the address expires with its lease. */
  readonly expires?: (node: NodeId, id: ResourceId) => boolean;
  /** What the nodes have reported about their network gates. */
  readonly gates?: GateEvidence;
  words(node: NodeId): Words | null;
  /**
   * When the node's fence devices were queried and reported it powered off; null if they have not
   * reported that.
   */
  offAt(node: NodeId): Instant | null;
  /**
   * True if the node's SCSI registration was removed from these shared disks (from all, if `luns`
   * is empty) since the node entered `fence`.
   */
  storageFenced(node: NodeId, luns: readonly string[]): boolean;
  /** Returns where a resource in `error` may be tried again now; null while it must wait. */
  readonly retry?: (id: ResourceId) => RetryScope | null;
  /** True if the resource has been healthy long enough for earlier failures to be cleared. */
  steady(id: ResourceId): boolean;
}

/** A resource that another node takes over because its node died. */
export interface Takeover {
  readonly id: ResourceId;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly proof: DeathProof;
}

/** The decisions that a plan proposes. */
export interface Plan {
  readonly status: ManagerStatus;
  readonly mode: Mode;
  /** The nodes that were removed by force, and that no user has confirmed dead yet. */
  readonly out: ReadonlyMap<NodeId, string>;
  readonly said: readonly { readonly text: string; readonly because: Reason }[];
  readonly takeovers: readonly Takeover[];
  /**
   * The nodes to lock out of shared disks, to prove that they can no longer write there, each with
   * the UUIDs of the disks; null stands for all disks.
   */
  readonly eject: ReadonlyMap<NodeId, readonly string[] | null>;
  /** Silent nodes that must be proven dead before some resource can start elsewhere. */
  readonly awaited: ReadonlySet<NodeId>;
}

/**
 * Returns a copy of the planner's input in which the information about each node is read once, in
 * advance, so that it cannot change while the plan is being computed.
 */
export function remembered(situation: Situation): Situation {
  const asked = {
    health: once(situation.health),
    vitals: once(situation.vitals),
    present: once(situation.present),
    report: once(situation.report),
    news: once(situation.news),
    words: once(situation.words),
    fencedSince: once(situation.fencedSince),
    goneFor: once(situation.goneFor),
    leaseless: once(situation.leaseless),
  };
  for (const { id } of situation.spec.members) for (const ask of Object.values(asked)) ask(id);
  const { unsteady } = situation;
  return { ...situation, ...asked, ...(unsteady && { unsteady: once(unsteady) }) };
}

/** Memoizes a function that takes a node. */
export function once<T>(ask: (node: NodeId) => T): (node: NodeId) => T {
  const answers = new Map<NodeId, T>();
  return (node) => {
    if (answers.has(node)) return answers.get(node) as T;
    const answer = ask(node);
    answers.set(node, answer);
    return answer;
  };
}

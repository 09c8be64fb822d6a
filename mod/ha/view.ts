/** A read-only view of the HA state. @module */
import type { WatchdogProof } from "../base/platform/watchdog_proof.ts";
import { perNode } from "../base/instances.ts";
import type { NodeId, ResourceId } from "../base/id.ts";
import type { ProblemCode } from "../base/problem/problem.ts";
import type { Instant } from "../base/time.ts";
import type { StatusReports } from "./node/reports.ts";
import type { Arming } from "./node/watchdog.ts";
import type { ResourceBoard, Shown } from "./manager/resource_view.ts";
import { type Gate, readinessOf } from "./manager/eligibility.ts";
import type { Readiness } from "./readiness/obstacle.ts";
import { type CheckView, checkViews } from "./checks/view.ts";
import type { Restarts } from "./policy/restarts.ts";
import type { Retries } from "./policy/retries.ts";
import type { Fencing } from "./fencing/fencing.ts";
import type { FenceDeviceView } from "./fencing/view.ts";
import type { Sizes } from "./load/sizes.ts";
import type { FileFault } from "./files/last_good.ts";
import { batteriesOf, type Battery, type PoweredMember } from "./files/power_supply.ts";
import type { HaFiles } from "./files/ha_files.ts";
import type { MisnamedFile } from "./files/misnamed.ts";
import type { Duty } from "./node/lease_suspension.ts";
import type { Guard } from "./node/lease.ts";
import type { Mode } from "./files/mode.ts";
import { listUngated, type UngatedResource } from "./gate/view.ts";
import { kindOfAction } from "./kinds.ts";
import type { OwnFence } from "./manager/death.ts";
import { ownFenceOf } from "./manager/own_fences.ts";
import type { Situation } from "./manager/plan_input.ts";
import type { Surroundings, Verdict } from "./protection/gap.ts";
import { verdictsOf } from "./protection/verdict.ts";
import type { NodeEntry } from "./files/manager_status.ts";

/** The HA state that `pentad status`, `pentad ha show` and the metrics need. */
export interface HaView {
  readonly dc: NodeId | null;
  readonly epoch: number;
  readonly guard: {
    readonly held: boolean;
    /**
     * True if HA is disarmed, in which case this node's resources keep running even without a
     * lease.
     */
    readonly suspended: boolean;
    readonly until: Instant;
    /**
     * Describes processes on this node that could not be killed; null if there are none. This node
     * gets no new lease until they are gone.
     */
    readonly left: string | null;
    /** The resources that are paused on this node, and may yet resume. */
    readonly paused: readonly ResourceId[];
  };
  /** True if this node needs no majority to start the resource again. */
  readonly restartsLocally: (id: ResourceId) => boolean;
  readonly armed: boolean;
  /** True if this node's standing record lists guests, which may run in any state. */
  readonly listsGuests: boolean;
  /** Whether HA is armed, disarmed or being armed again, cluster-wide. */
  readonly mode: Mode;
  readonly isPaddingOff: boolean;
  readonly hasUnpaddedServices: boolean;
  /** Identity of this node's watchdog; null if it has none. */
  readonly watchdog: string | null;
  /** Why there is no watchdog, if that is known. */
  readonly watchdogWhy: string | null;
  /** What the proof of this node's death rests on, if it has a watchdog device. */
  readonly watchdogProof?: WatchdogProof | undefined;
  readonly resources: readonly Shown[];
  /**
   * Resources that should run but that the manager has not placed yet, because a silent node may be
   * running them.
   */
  readonly undecided: readonly ResourceId[];
  readonly nodes: readonly ({ readonly node: NodeId } & NodeEntry)[];
  /** Errors in user-edited files. */
  readonly faults: readonly FileFault[];
  readonly misnamed: readonly MisnamedFile[];
  /**
   * Nodes that were removed by force, and that are not confirmed dead. Until they are, no resource
   * starts.
   */
  readonly out: readonly { readonly node: NodeId; readonly name: string }[];
  readonly fenceDevices: readonly FenceDeviceView[];
  /**
   * Returns the sizes (memory and CPU cores) of nodes and resources; null if no node has reported
   * its size.
   */
  readonly sizes: () => Sizes | null;
  /** Returns whether a node could start a resource now. */
  readonly readiness: (id: ResourceId, node: NodeId) => Readiness;
  /** The result of each health check on each node. */
  readonly checks: readonly CheckView[];
  /** Returns a function that says whether a resource survives the loss of its host. */
  readonly verdicts: (surroundings: Surroundings) => (id: ResourceId) => Verdict;
  /** Returns the resources that wait for a silent node, but only for a fence of their own. */
  readonly ownFences: (node: NodeId) => readonly (OwnFence & { readonly id: ResourceId })[];
  /** Returns the servers and guests whose takeover a network gate does not shorten. */
  readonly listUngated: () => readonly UngatedResource[];
  /** Returns where clients find a resource, such as its address; null if its kind does not say. */
  readonly endpoint: (id: ResourceId) => string | null;
  /** Returns the names of the replicated disks that a resource writes to. */
  readonly disksOf: (id: ResourceId) => readonly string[];
  /** Returns the resources that must share a node with this one. */
  readonly together: (id: ResourceId) => readonly ResourceId[];
  /** True once a node has looked for a watchdog in vain. It looks only when it has a lease. */
  readonly lacksWatchdog: (node: NodeId) => boolean;
  /** Returns how often a resource has failed on each node, and how often it has been retried. */
  readonly restartsOf: Restarts["of"];
  readonly retriesOf: Retries["countOf"];
  /** The nodes that run on battery. */
  readonly batteries: ReadonlyMap<NodeId, Battery>;
  /** Nodes that reported a failure and have not come back since. */
  readonly failures: readonly { readonly node: NodeId; readonly code: ProblemCode }[];
}

/**
 * Returns the resources that run on a node according to the manager's decisions, or may still be
 * running there. Resources in the `error` state are left out.
 */
export function busyOn(
  { resources }: Pick<HaView, "resources">,
  node: NodeId,
): readonly Shown[] {
  return perNode(resources).filter((each) =>
    (each.node === node && !IDLE.has(each.state)) || each.arrivesAt === node
  );
}

const IDLE: ReadonlySet<string> = new Set(["stopped", "error"]);

/** The components of the HA core that its view is made from. */
export interface HaViewParts {
  readonly gate: Gate;
  readonly members: readonly PoweredMember[];
  readonly sizes: () => Sizes | null;
  readonly situation: () => Situation;
  readonly files: HaFiles;
  readonly guard: Guard;
  readonly duty: Duty;
  readonly restartsLocally: HaView["restartsLocally"];
  readonly paused: readonly ResourceId[];
  readonly listsGuests: boolean;
  readonly arming: Arming;
  readonly board: ResourceBoard;
  readonly fencing: Fencing;
  readonly restarts: Restarts;
  readonly retries: Retries;
  readonly reports: StatusReports;
}

/** Builds a read-only view of the HA state from the components of the HA core. */
export function viewOf(parts: HaViewParts): HaView {
  const { files, guard, duty, arming, board, fencing, reports, sizes, members, gate } = parts;
  const { lock, mode, status, definitions, faults, misnamed, out } = files;
  const { held, suspended, until, left } = guard;
  return {
    dc: lock?.holder ?? null,
    epoch: lock?.epoch ?? 0,
    guard: { held, suspended: suspended || duty.waits, until, left, paused: parts.paused },
    restartsLocally: parts.restartsLocally,
    armed: arming.armed,
    listsGuests: parts.listsGuests,
    mode,
    isPaddingOff: files.isPaddingOff,
    hasUnpaddedServices: files.hasUnpaddedServices,
    watchdog: arming.identity,
    watchdogWhy: arming.why,
    ...(arming.proof !== null && { watchdogProof: arming.proof }),
    // List the resources only on request: there may be thousands, and most readers of the view need
    // none.
    get resources() {
      return board.all(files.status);
    },
    get undecided() {
      return [...definitions.resources.values()]
        .filter(({ id, wanted }) => wanted === "started" && !status.services.has(id))
        .map(({ id }) => id);
    },
    nodes: [...status.nodes].map(([node, entry]) => ({ node, ...entry })),
    ...{ faults, misnamed },
    out: [...out].map(([node, name]) => ({ node, name })),
    fenceDevices: fencing.view(),
    sizes,
    readiness: (id, node) => readinessOf(gate, id, node),
    get checks() {
      return gate.checks === undefined ? [] : checkViews(gate.checks, gate.spec);
    },
    verdicts: (surroundings) =>
      verdictsOf({
        ...surroundings,
        situation: parts.situation(),
        shown: (id) => board.get(id),
        restartsOf: parts.restarts.of,
      }),
    ownFences: (node) => waitingFences(files, node, parts.situation),
    listUngated: () => listUngated(definitions.resources.values(), parts.situation),
    endpoint(id) {
      const action = definitions.resources.get(id)?.action;
      return action === undefined ? null : kindOfAction(action).endpoint?.(action) ?? null;
    },
    disksOf: (id) => gate.readiness?.disksOf?.(id) ?? [],
    together: (id) => files.rules.together(id),
    lacksWatchdog: (node) => gate.present(node)?.watchdog === "none",
    restartsOf: parts.restarts.of,
    retriesOf: parts.retries.countOf,
    batteries: batteriesOf(files.power, members),
    failures: reports.failures(),
  };
}

function waitingFences(
  { status }: HaFiles,
  node: NodeId,
  situationNow: () => Situation,
): ReturnType<HaView["ownFences"]> {
  if (status.nodes.get(node)?.state !== "fence") return [];
  let situation: Situation | null = null;
  return [...status.services].flatMap(([id, entry]) => {
    if (entry.node !== node || entry.state !== "fence") return [];
    const fence = ownFenceOf(situation ??= situationNow(), node, id);
    return fence === null ? [] : [{ ...fence, id }];
  });
}

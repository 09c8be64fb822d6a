/** What `protect` must know about one kind of service. Pure. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import type { Asking } from "../calls.ts";
import type { Cluster } from "../operation.ts";
import type { Handover } from "./handover/handover.ts";
import type { Lack } from "./host_calls.ts";
import type { Plan, PlanType, ProtectRequest, Service } from "./plan.ts";
import type { Direction, Preflight } from "./preflight.ts";
import type { Task } from "./task.ts";

const NAME_MAX = 32;

/** `Details` is the recipe's own part of a plan. It is stored as JSON, and must hold no secret. */
export interface Recipe<Details> {
  /** That of its {@link PlanType}. */
  readonly name: string;
  recognizes(service: string): boolean;
  /** Runs on the host of the service, and changes nothing. Throws {@link cannotProtect}. */
  inspect(request: ProtectRequest, cluster: Cluster): Asking<Service<Details>>;
  /** Like `inspect`, for a protected service. Returns it with only the units and directories to add. */
  inspectAgain?(
    request: ProtectRequest,
    before: Plan<Details>,
    cluster: Cluster,
  ): Asking<Service<Details>>;
  /** Adds those. */
  extend?(plan: Plan<Details>): readonly Task[];
  /** Runs on that host and then on the standby, and changes nothing. */
  inspectHost?(plan: Plan<Details>, cluster: Cluster): Asking<readonly Lack[]>;
  /** The directory in which both hosts keep the data, if the service itself replicates. */
  locateData?(plan: Plan<Details>): string;
  /** The TCP ports on which the service itself replicates. */
  listPorts?(plan: Plan<Details>): readonly number[];
  /** The recipe's own lines of the printed plan. */
  describe?(plan: Plan<Details>): readonly string[];
  /** Replaces the printed plan of either operation, if the usual sentences do not fit. */
  describeAll?(plan: Plan<Details>, direction: Direction): readonly string[];
  protect(plan: Plan<Details>): readonly Task[];
  /** The node that keeps the service, if that is not simply the one that runs it. */
  keeperOf?(plan: Plan<Details>, cluster: Cluster): string | null;
  /** Runs on the node that keeps the service, for the plan of `unprotect`. Changes nothing. */
  inspectWayBack?(plan: Plan<Details>): Asking<Preflight>;
  /** In this plan, `source` is the node that keeps the service. */
  unprotect(plan: Plan<Details>): readonly Task[];
  readonly handover: Handover<Details>;
}

/** Declares a recipe, and erases its type so that all fit in one table. */
export function recipe<Details>(
  type: PlanType<Details>,
  declared: Omit<Recipe<NoInfer<Details>>, "name">,
): Recipe<unknown> {
  return { name: type.recipe, ...declared } as Recipe<unknown>;
}

export function cannotProtect(why: string): ProblemError {
  return new ProblemError("ha.cannot-protect", why);
}

/** The name that the user has chosen, or else one like `usual` that a disk can have. */
export function nameFor({ name }: ProtectRequest, usual: string): string {
  const plain = usual.replace(/[^\w-]+/g, "-").replace(/^[^A-Za-z]+/, "").slice(0, NAME_MAX);
  return name ?? (plain || "service");
}

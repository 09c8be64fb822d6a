/** What `service unmanage` and `service manage` need from a recipe, and share. Pure. @module */
import * as z from "zod";
import { predates } from "../../../base/build/build.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { isThere } from "../../../node/votes.ts";
import type { Asking } from "../../calls.ts";
import { mustBeArmed } from "../../cluster/ha_mode.ts";
import { resourceIn, ruleIn } from "../../files/definitions.ts";
import type { Cluster, Ground, Step } from "../../operation.ts";
import type { Lack } from "../host_calls.ts";
import { listLivePlans } from "../outline.ts";
import type { Plan, Service, Unmanaged } from "../plan.ts";
import type { Task } from "../task.ts";
import { advance, type ListStep, type Position } from "../task_list.ts";

/** An older daemon would start and kill the administrator's database server. */
const FIRST_VERSION = "0.3.0";

/** Where a service is, and what it consists of. */
export interface Layout {
  /** The node that runs it, or else the one with its newest data. */
  readonly host: string;
  /** The nodes that could run it. */
  readonly nodes: readonly string[];
  /** The resources that the administrator takes over. */
  readonly programs: readonly string[];
  /** Those that pentad keeps running: the disk, the mounts and the address. */
  readonly supports: readonly string[];
  /** The node-affinity rule that keeps them on the host. It need not exist yet. */
  readonly rule: string;
}

/** One run of either operation. It is stored. */
export interface Transfer<Details = unknown> extends Omit<Layout, "host" | "nodes"> {
  /** Its source is the administrator's host. */
  readonly plan: Plan<Details> & { readonly unmanaged: Unmanaged };
  /** The time of this run, as a part of file names. */
  readonly stamp: string;
  /** What an undo restores. */
  readonly found: {
    readonly plan: Plan<Details>;
    readonly states: Readonly<Record<string, string>>;
    readonly allowed: string | null;
  };
}

export interface ReleaseOptions {
  /** True if the service runs now, and so is started again for its administrator. */
  readonly isRunning: boolean;
  readonly wantsCopy: boolean;
  /** True if it goes on with the standby's data. */
  readonly isMoving: boolean;
}

export interface Handover<Details> {
  locate(plan: Plan<Details>, cluster: Cluster): Layout;
  /** Says what is kept of the present state, and where; null if nothing. */
  describeKept(
    transfer: Transfer<Details>,
    options: ReleaseOptions,
    cluster: Cluster,
  ): string | null;
  unmanage(transfer: Transfer<Details>, options: ReleaseOptions): readonly Task[];
  /** Runs on the host, and changes nothing. Returns the service as it is now. */
  inspect(transfer: Transfer<Details>, cluster: Cluster): Asking<Service<Details>>;
  /** Runs on the host and then on the standby, and changes nothing. */
  inspectHost?(transfer: Transfer<Details>, cluster: Cluster): Asking<readonly Lack[]>;
  manage(transfer: Transfer<Details>): readonly Task[];
}

export function buildResultSchema() {
  return z.strictObject({
    name: z.string(),
    resource: z.string().meta({ description: "The resource or group that stands for the service" }),
    node: z.string().nullable().meta({ description: "Null if nothing had to be done" }),
  });
}

export type Result = z.infer<ReturnType<typeof buildResultSchema>>;

export function describeResult({ service: { name, resource }, unmanaged }: Plan): Result {
  return { name, resource, node: unmanaged?.node ?? null };
}

export function cannotHandOver(why: string): ProblemError {
  return new ProblemError("ha.cannot-hand-over", why);
}

/** Throws unless the service exists, and the cluster can hand it over. */
export function findService(given: string, cluster: Cluster): Plan {
  mustBeArmed(cluster);
  const old = cluster.status.nodes.find(({ version }) => predates(version, FIRST_VERSION));
  if (old !== undefined) {
    throw cannotHandOver(`${old.name} runs an older version of pentad; run pentad upgrade --all`);
  }
  const plans = listLivePlans(cluster.files);
  const plan = plans.find(({ service }) => [service.name, service.resource].includes(given));
  if (plan !== undefined) return plan;
  const names = plans.map(({ service }) => service.name).join(", ") || "none";
  throw cannotHandOver(`"${given}" is not among the protected services: ${names}`);
}

export function isPresent(node: string, { status }: Ground): boolean {
  return status.nodes.some(({ name, state }) => name === node && isThere(state));
}

/** Throws unless `node` can run the disk and the address. */
export function beginTransfer(
  plan: Plan,
  { host: node, nodes, programs, supports, rule }: Layout,
  cluster: Cluster,
): Transfer {
  const standby = nodes.find((each) => each !== node) ?? plan.standby;
  const state = cluster.status.nodes.find(({ name }) => name === node)?.state ?? "no member";
  if (state === "maintenance") {
    throw cannotHandOver(`${node} is in maintenance; run pentad node maintenance ${node} off`);
  }
  if (!isPresent(node, cluster)) {
    throw cannotHandOver(
      `its host ${node} is ${state}; if that is lost for good, run pentad service unmanage ` +
        `${plan.service.name} --on ${standby} --accept-loss`,
    );
  }
  const allowed = ruleIn(cluster, rule)?.get("nodes") ?? null;
  const states = Object.fromEntries(
    [...supports, ...programs].map((
      id,
    ) => [id, resourceIn(cluster, id)?.get("state") ?? "started"]),
  );
  const unmanaged = { allowed, kept: null, ...plan.unmanaged, node, isComplete: false };
  return {
    plan: { ...plan, source: node, standby, unmanaged },
    programs,
    supports,
    rule,
    stamp: new Date(cluster.now).toISOString().replace(/:|\.\d+/g, ""),
    found: { plan, states, allowed },
  };
}

/** Turns a step of the task list into one of the operation. */
export function settleStep<State extends { readonly transfer: Transfer }>(
  state: State,
  step: ListStep,
): Step<State & { readonly position: Position }, Result> {
  if ("wait" in step) return step;
  if ("isDone" in step) return { result: describeResult(state.transfer.plan), did: "done" };
  return advance(state, step);
}

/**
 * The start and stop order of resources, according to `ordering` rules: a resource starts once the
 * resources before it in the rule run, and stops before they do. With `strict`, it also runs only
 * while they run. Both the manager and each node use these functions, based on what they know.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import type { ProtectedService } from "../files/protected_services.ts";
import type { Definitions } from "../files/resources.ts";
import type { Neighbour, RuleBook } from "../rules/lookup.ts";
import type { ServiceEntry } from "../files/manager_status.ts";
import type { LocalState } from "../wire.ts";

/** What is known about the resources when their order is evaluated. */
export interface OrderView {
  readonly rules: RuleBook;
  readonly definitions: Definitions;
  readonly protectedResources?: ReadonlyMap<ResourceId, ProtectedService> | undefined;
  entry(id: ResourceId): ServiceEntry | undefined;
  /** The state of a resource as a node reports it; `unknown` while that node is silent. */
  stateOn(id: ResourceId, node: NodeId): LocalState | "unknown";
}

/** Reported states in which no part of a resource is running on that node. */
export const DOWN: ReadonlySet<LocalState | "unknown"> = new Set(["stopped", "failed", "invalid"]);
/**
 * Reported states of a resource that is stopping or has failed. `stopped` is left out because it is
 * inconclusive right after a live migration: the resource's new node might not have reported it as
 * running yet.
 */
const ENDING: ReadonlySet<string> = new Set(["stopping", "stuck", "failed", "invalid"]);
/**
 * If the manager has decided on one of these states, the resource does not run anywhere until the
 * next decision.
 */
const AT_REST: ReadonlySet<string> = new Set(["stopped", "error", "recovery"]);

/** What a resource waits for before it starts. */
export interface Blocker {
  readonly because: Reason;
  /** True if the node of the resource that must run first is silent. */
  readonly unknown: boolean;
  /** True if the resource must never run without its dependency. */
  readonly strict: boolean;
}

/** Returns the dependency that keeps a resource from starting; null if there is none. */
export function blockerOf(view: OrderView, id: ResourceId): Blocker | null {
  for (const { id: other, by: rule, strict } of earlier(view, id)) {
    if (isRunByHand(view, id, other)) continue;
    const entry = view.entry(other);
    const state = stateOf(view, other);
    // Under a `strict` rule, a running dependency does not count if it is about to stop, or if it
    // runs on another node although it must be colocated with this resource.
    const isOfUse = !strict || !(ends(view, other) || areParted(view, id, other));
    if (state === "running" && isOfUse) continue;
    // Without `strict`, a resource waits for a dependency only if the dependency is about to run,
    // which is not the case if it is stuck stopping.
    const comes = wanted(view, other) && state !== "stuck" &&
      (entry?.state === "started" || entry?.state === "relocate");
    if (!strict && !comes) continue;
    // Once the manager is fencing the dependency's node, the dependency's state no longer counts as
    // unknown: it will not be started until the manager reassigns it.
    const unknown = state === "unknown" && entry?.state !== "fence";
    return { because: reason("ha.waits-for", { id, other, rule }), unknown, strict };
  }
  return null;
}

/**
 * Returns why a running resource must stop now: a resource that it needs stops, moves or restarts.
 * Returns null if it may keep running.
 */
export function endsFor(view: OrderView, id: ResourceId): Reason | null {
  for (const { id: other, by: rule, strict } of view.rules.before(id)) {
    if (strict && ends(view, other)) return reason("ha.needs", { id, other, rule });
  }
  return null;
}

/**
 * Returns why a resource must not run anywhere for now: one of its dependencies is meant to be
 * stopped or is unable to run. Returns null otherwise. A resource that is already running without
 * that dependency keeps running, so that adding a rule stops nothing.
 */
export function restsFor(view: OrderView, id: ResourceId, runs: boolean): Reason | null {
  for (const { id: other, by: rule, strict } of view.rules.before(id)) {
    const entry = view.entry(other);
    if (!strict || view.definitions.resources.get(other)?.wanted === "ignored") continue;
    const rests = entry === undefined || AT_REST.has(entry.state);
    if (rests ? !runs : !wanted(view, other)) return reason("ha.needs", { id, other, rule });
  }
  return null;
}

/**
 * Returns a dependency that must be colocated with this resource but runs on another node, in which
 * case this resource can never start where it is.
 */
export function neededElsewhere(view: OrderView, id: ResourceId): ResourceId | null {
  const found = view.rules.before(id).find(({ id: other, strict }) =>
    strict && areParted(view, id, other) && stateOf(view, other) === "running" &&
    // Ignore a dependency that is being moved, even live: it might be moving to this resource's
    // node.
    !ends(view, other) && view.entry(other)?.state !== "relocate"
  );
  return found?.id ?? null;
}

/** Returns the resources that start after `id`, and stop before it. */
export function laterOnes(view: OrderView, id: ResourceId): Iterable<Neighbour> {
  return reach(view, id, (each) => view.rules.after(each));
}

/** True if the resource is stopping, or must stop according to the manager's decisions. */
export function isEnding(view: OrderView, id: ResourceId): boolean {
  const { state, live } = view.entry(id) ?? {};
  return state === "request_stop" || (state === "relocate" && live === undefined) ||
    stateOf(view, id) === "stopping";
}

/** Returns the state of a resource as its node reports it; `stopped` if no node has it. */
export function stateOf(view: OrderView, id: ResourceId): LocalState | "unknown" {
  const { node = null, state = "stopped" } = view.entry(id) ?? {};
  return node === null || AT_REST.has(state) ? "stopped" : view.stateOn(id, node);
}

/**
 * True if a resource is migrating live and its assigned node reports it as stopped, which means
 * that it is running at the other end of the migration or is about to resume.
 */
export function isInTransit(view: OrderView, id: ResourceId): boolean {
  return view.entry(id)?.live !== undefined && stateOf(view, id) === "stopped";
}

/** True if a resource stops, moves or restarts, so that what needs it must stop. */
export function ends(view: OrderView, id: ResourceId): boolean {
  const entry = view.entry(id);
  if (entry === undefined || view.definitions.resources.get(id)?.wanted === "ignored") return false;
  if (entry.state === "request_stop" || entry.state === "freeze") return true;
  if (entry.state === "relocate") return entry.live === undefined;
  if (entry.state !== "started") return false;
  const state = stateOf(view, id);
  return entry.live === undefined ? state !== "running" && state !== "unknown" : ENDING.has(state);
}

/** True if `id` is an address of an unmanaged service, whose administrator runs `other`. */
function isRunByHand(view: OrderView, id: ResourceId, other: ResourceId): boolean {
  return view.protectedResources?.get(other)?.unmanaged !== undefined && id.startsWith("ip:") &&
    view.definitions.resources.get(other)?.wanted === "ignored";
}

/** True if two resources that must be together are on different nodes. */
function areParted(view: OrderView, id: ResourceId, other: ResourceId): boolean {
  const [entry, theirs] = [view.entry(id), view.entry(other)];
  if (entry?.instances !== undefined) return false;
  return entry?.state === "started" && entry.node !== theirs?.node &&
    view.rules.together(id).includes(other);
}

function earlier(view: OrderView, id: ResourceId): Iterable<Neighbour> {
  return reach(view, id, (each) => view.rules.before(each));
}

/**
 * Yields the resources directly before or after `id` (depending on `next`) in its `ordering` rules.
 * If such a neighbour is down, the next resource in the same rule counts as well, so that the other
 * resources keep their order.
 */
function* reach(
  view: OrderView,
  id: ResourceId,
  next: (id: ResourceId) => readonly Neighbour[],
): Generator<Neighbour> {
  const open = [...next(id)];
  const seen = new Set<string>();
  for (let each = open.shift(); each !== undefined; each = open.shift()) {
    const { id: other, by } = each;
    if (seen.has(`${by} ${other}`)) continue;
    seen.add(`${by} ${other}`);
    yield each;
    if (DOWN.has(stateOf(view, other))) {
      open.push(...next(other).filter((further) => further.by === by));
    }
  }
}

function wanted({ definitions }: OrderView, id: ResourceId): boolean {
  return definitions.resources.get(id)?.wanted === "started";
}

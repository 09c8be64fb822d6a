/**
 * Decides whether a healthy resource should move. A command, a rule, maintenance or the end
 * of maintenance can move it, but a better score never does: `load/balancer.ts` balances the load,
 * with commands of its own.
 *
 * @module
 */
import { memberOf, nameOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import { isHeard } from "../../streams.ts";
import { prioritiesOf } from "../checks/gate.ts";
import { eviction, isSettled, noteCarriers, weightReason, whyEvicted } from "../checks/moves.ts";
import { blamed, type Draft } from "./plan_state.ts";
import { barring } from "./failure_policy.ts";
import { closedTo, unable, unableToReceive, unfit } from "./eligibility.ts";
import { formatShortage, isTight, roomFor } from "../load/room.ts";
import { vmidOf } from "../files/vm_definitions.ts";
import { localOf } from "../ordering/plan_order.ts";
import { candidates, choose, highestTier, preferredOf } from "./placement.ts";
import { isUnread, type Resource } from "../files/resources.ts";
import type { Situation } from "./plan_input.ts";
import type { Score } from "./score.ts";
import type { ServiceEntry } from "../files/manager_status.ts";
import { pinnedAway } from "../ownership/pinned.ts";
import { isFailbackDelayed } from "../policy/failback_timers.ts";

/** A planned move of a resource to another node. */
export interface Move {
  readonly target: NodeId;
  /** The node to which the resource returns once that is possible; null if it does not return. */
  readonly home: NodeId | null;
  readonly because: Reason;
  /**
   * How a user requested the move: `live` to migrate live where possible, or `cold` to stop and
   * restart the resource; null if no user requested it.
   */
  readonly asked: "live" | "cold" | null;
  /** True if the move is optional: a resource that would have to stop for it stays where it is. */
  readonly soft: boolean;
  /** Set if the resource only follows the other members of its group. */
  readonly isFollowing?: true;
}

/** A resource and the node it runs on. */
export interface Placed {
  readonly id: ResourceId;
  readonly node: NodeId;
  /** Nodes on which the resource has failed since it last ran successfully. */
  readonly tried: readonly NodeId[];
  /**
   * The node on which the resource ran before it was moved away; null if it does not return there.
   */
  readonly home: NodeId | null;
}

/**
 * Returns the move that a user requested for the resource or its group, or why the move is refused;
 * null if there is no such command.
 */
export function orderedMove(
  situation: Situation,
  draft: Draft,
  { id, node }: Placed,
): Move | { readonly refused: Reason } | null {
  const { spec, commands, rules } = situation;
  const group = rules.group(id);
  const order = commands.findLast((each) =>
    each.order === "migrate" &&
    (each.id === id || (group !== null && rules.group(each.id) === group))
  );
  if (order?.order !== "migrate" || order.node === node) return null;
  const to = nameOf(spec, order.node);
  const refuse = (why: string) => ({ refused: reason("ha.order-refused", { id, node: to, why }) });
  const hindrance = order.gain === undefined ? unableToReceive : unable;
  const fault = unfit(situation, draft, order.node) ?? hindrance(situation, id, order.node) ??
    pinnedAway(situation, id)(order.node);
  if (fault !== null) return refuse(`${to} ${fault}`);
  if (situation.unsteady?.(order.node) === true) return refuse(`${to} keeps losing its lease`);
  const closed = closedTo(situation, draft, { id, when: "now" })({ id: order.node, name: to });
  if (closed !== null) return refuse(`rule "${closed.rule}": ${closed.why}`);
  const room = roomFor(situation, draft, id)(order.node);
  if (isTight(room)) return refuse(`${to} ${formatShortage(room)}`);
  const there = { id, node: order.node, tried: [], home: null };
  const better = failbackTarget(situation, draft, there);
  if (better !== null) {
    const by = better.rule === "" ? "the weights of its checks" : `rule "${better.rule}"`;
    return refuse(`${by} would immediately move it back to ${better.name}`);
  }
  const from = nameOf(spec, node);
  const why = `an administrator requested it${order.id === id ? "" : ` for ${order.id}`}`;
  const because = order.gain === undefined
    ? reason("ha.migrated", { id, from, node: to, why })
    : reason("ha.rebalanced", { id, from, node: to, gain: order.gain });
  return {
    target: order.node,
    home: null,
    because,
    asked: order.cold === true ? "cold" : "live",
    soft: false,
  };
}

/**
 * Cancels a resource's pending return to its previous node (`home`) if a user's command says that
 * the resource should stay where it is.
 */
export function settled(
  { commands }: Situation,
  id: ResourceId,
  entry: ServiceEntry,
): ServiceEntry {
  if (entry.home === null) return entry;
  const stays = commands.some((each) =>
    each.order === "maintenance"
      ? each.stay === true && each.node === entry.home
      : each.order === "migrate" && each.id === id && each.node === entry.node
  );
  return stays ? { ...entry, home: null } : entry;
}

/**
 * Returns the status entry for a resource that stays where it is: old failures are cleared, and if
 * maintenance should have moved the resource, the entry says why it did not.
 */
export function stayed(
  situation: Situation,
  draft: Draft,
  { id, node, old }: { readonly id: ResourceId; readonly node: NodeId; readonly old: ServiceEntry },
): ServiceEntry {
  const entry = situation.steady(id) ? forgiven(situation, draft, { id, node, old }) : old;
  const { maintenance, shutdown } = draft.nodes.get(node) ?? {};
  const maintained = maintenance === true || shutdown?.how === "migrate";
  const isTold = old.why?.code === "ha.kept";
  if (maintained === isTold) return entry;
  const name = nameOf(situation.spec, node);
  if (!maintained) return { ...entry, why: reason("ha.started", { id, node: name }) };
  const { node: target, because } = choose(situation, draft, { id, except: [node] });
  if (target !== null) return entry;
  const why = String(because.args.why);
  return { ...entry, why: reason("ha.kept", { id, node: name, why }) };
}

/**
 * Clears the failures of a resource that has been healthy for a while, so that it may be placed
 * again on the nodes where it failed. However, it is still not moved back automatically to such a
 * node, even if a rule prefers the node or it ran there before maintenance: it would be stopped
 * over and over, only to fail there again.
 */
function forgiven(
  situation: Situation,
  draft: Draft,
  { id, node, old }: { readonly id: ResourceId; readonly node: NodeId; readonly old: ServiceEntry },
): ServiceEntry {
  const { rules, spec } = situation;
  const { barred: before = [] } = old;
  const told = old.why?.code === "ha.barred" ? old.why.args.others : null;
  if (old.tried.length + before.length === 0 && told === null) return old;
  const name = nameOf(spec, node);
  const rule = prioritiesOf(situation, id);
  const rank = (each: NodeId) => rule?.nodes.get(nameOf(spec, each)) ?? -1;
  const group = rules.group(id);
  const beside = (each: NodeId) => group === null ? 0 : draft.gathered(group, each, id);
  const draws = (each: NodeId) =>
    each === old.home || rank(each) > rank(node) || beside(each) > beside(node) ||
    // If a member of the resource's group has failed on the resource's current node, every other
    // node is a possible target, because the whole group tries to move away.
    (group !== null && draft.wasTried(id, node));
  const next = barring(old, (each) => each !== node && draws(each));
  const { barred = [] } = next;
  const others = barred.map((each) => nameOf(spec, each)).join(" and ");
  const isTold = others === (told ?? "") || old.why?.code === "ha.kept";
  if (isTold && old.tried.length === 0 && barred.length === before.length) return old;
  const why = barred.length > 0
    ? reason("ha.barred", { id, node: name, others })
    : told !== null
    ? reason("ha.started", { id, node: name })
    : old.why;
  return { ...next, why };
}

/**
 * If a node reports that a resource is failing to stop, copies the reason into `ha/manager_status`,
 * so that it survives any node failure.
 */
export function unended(situation: Situation, id: ResourceId, old: ServiceEntry): ServiceEntry {
  const { node } = old;
  if (node === null || old.why?.code === "ha.stop-failed") return old;
  const { state, why } = localOf(situation, id, node);
  if (state !== "stuck") return old;
  const name = nameOf(situation.spec, node);
  return { ...old, why: reason("ha.stop-failed", { id, node: name, why }) };
}

/**
 * Returns the reason for each command that has no effect. A command is carried out immediately or
 * not at all.
 */
export function idleOrders(situation: Situation): Reason[] {
  const { commands, spec, health, self } = situation;
  return commands.flatMap((each) => {
    if (each.order === "migrate") {
      const why = immovable(situation, each);
      const node = nameOf(spec, each.node);
      return why === null ? [] : [reason("ha.order-refused", { id: each.id, node, why })];
    }
    if (each.order !== "confirm-dead" || memberOf(spec, each.node) === undefined) return [];
    if (each.node !== self && !isHeard(health(each.node)?.state ?? "unknown")) return [];
    const name = nameOf(spec, each.node);
    return [reason("ha.order-dropped", { order: `confirm-dead ${name}`, why: `${name} is alive` })];
  });
}

/**
 * Returns why a command to move the resource to this node has no effect. Returns null if the
 * resource can be moved (it runs or is starting, or it is a stopped virtual machine), or if it is
 * already moving there.
 */
function immovable(
  { status, definitions, spec }: Situation,
  { id, node }: { readonly id: ResourceId; readonly node: NodeId },
): string | null {
  if (isUnread(definitions, id)) return "its definition cannot be read";
  const wanted = definitions.resources.get(id)?.wanted;
  if (wanted === undefined) return "it is not defined";
  const { state, target, instances, node: holder = null } = status.services.get(id) ?? {};
  if (instances !== undefined) return "it has instances, which do not move";
  // The definition of a virtual machine can move even while it is stopped.
  if (wanted !== "ignored" && vmidOf(id) !== null && state === "stopped") return null;
  if (wanted !== "started") return `its wanted state is ${wanted}`;
  if (state === "started" || state === "request_start") return null;
  if (state === "relocate" && target === node) return null;
  if (state === "freeze" && holder !== null) {
    const name = nameOf(spec, holder);
    return `its state is freeze; if ${name} stays off, run pentad node confirm-dead ${name}`;
  }
  return state === undefined ? "it has not been placed yet" : `its state is ${state}`;
}

/** Returns the move that rules or maintenance require; null if the resource stays. */
export function wantedMove(situation: Situation, draft: Draft, placed: Placed): Move | null {
  const { spec, rules } = situation;
  const { id, node, tried } = placed;
  const from = nameOf(spec, node);
  const closed = closedTo(situation, draft, { id, when: "then" })({ id: node, name: from });
  const entry = draft.nodes.get(node);
  const stops = entry?.shutdown?.how === "migrate";
  const maintained = entry?.maintenance === true || stops;
  if (closed !== null && !maintained && othersGiveWay(situation, draft, placed)) return null;
  if (closed !== null || maintained) {
    const except = maintained ? [node] : [node, ...tried];
    const { node: target } = choose(situation, draft, { id, except });
    if (target === null) return null;
    const to = nameOf(spec, target);
    const because = maintained
      ? reason(stops ? "ha.parted" : "ha.drained", { id, from, node: to })
      : reason("ha.rule-moved", {
        id,
        from,
        node: to,
        rule: closed?.rule ?? "",
        why: closed?.why ?? "",
      });
    const home = maintained ? placed.home ?? node : null;
    return { target, home, because, asked: null, soft: false };
  }
  noteCarriers(situation, id);
  const failure = whyEvicted(situation, id, node);
  if (failure !== null) {
    const way = eviction(situation, draft, placed, failure);
    return way && { ...way, home: null, asked: null, soft: false };
  }
  const former = homeTarget(situation, draft, placed);
  const isReturning = former !== null && isSettled(situation, { id, from: node, to: former });
  const home = isReturning ? former : null;
  const back = home === null ? failbackTarget(situation, draft, placed) : null;
  const failback = { id, from: node, to: home ?? back?.target ?? null };
  const isDelayed = isFailbackDelayed(situation, draft, failback);
  if (home !== null && !isDelayed) {
    draft.place(home);
    const because = reason("ha.home", { id, from, node: nameOf(spec, home) });
    return { target: home, home: null, because, asked: null, soft: true };
  }
  if (back !== null && !isDelayed) {
    const to = nameOf(spec, back.target);
    draft.place(back.target);
    const because = weightReason(situation, { id, from: node, to: back.target }) ??
      reason("ha.failback", { id, from, node: to, rule: back.rule });
    return { target: back.target, home: null, because, asked: null, soft: true };
  }
  const group = rules.group(id);
  if (group === null) return null;
  const { rows } = candidates(situation, draft, { id, except: tried });
  // A group's resources must share a node. If one of them has failed on their current node, it
  // cannot return there, so the others leave as well if they can.
  const refuges = refugesOf(situation, draft, { id, node, rows });
  const here = refuges.length > 0 ? -1 : draft.gathered(group, node, id);
  const beside = preferredOf(situation, draft, { id, rows: refuges.length > 0 ? refuges : rows });
  const barred = [node, ...draft.get(id)?.barred ?? []];
  const [best] = beside.filter((row) =>
    !barred.includes(row.node) && draft.gathered(group, row.node, id) > here
  );
  if (best === undefined) return null;
  draft.place(best.node);
  const why = "the rule's other resources are on that node";
  const because = reason("ha.rule-moved", { id, from, node: best.name, rule: group.by, why });
  const { home: later } = placed;
  return { target: best.node, home: later, because, asked: null, soft: true, isFollowing: true };
}

/**
 * Returns the nodes among `rows` to which a group can go after a member has failed on `node`; none
 * if it need not or cannot leave. If each has seen a failure, those of members in `error` do not
 * count: such a member runs nowhere, and must not keep the others apart.
 */
function refugesOf(
  situation: Situation,
  draft: Draft,
  { id, node, rows: all }: Pick<Placed, "id" | "node"> & { readonly rows: readonly Score[] },
): readonly Score[] {
  if (!draft.wasTried(id, node)) return [];
  const { rules } = situation;
  // Leaving is of no use unless the members that have failed here can start there.
  const failed = rules.together(id).filter((each) => blamed(draft.get(each)).includes(node));
  const rows = all.filter((row) => failed.every((each) => !unable(situation, each, row.node)));
  const untried = rows.filter((row) => !draft.wasTried(id, row.node));
  if (untried.length > 0) return untried;
  const entries = rules.together(id).map((each) => draft.get(each));
  const failedOn = new Set(entries.filter((entry) => entry?.state !== "error").flatMap(blamed));
  return failedOn.has(node) ? rows.filter((row) => !failedOn.has(row.node)) : [];
}

/**
 * True if `placed` shares its node with a resource that a rule requires to be on a different node,
 * and that other resource is the one that has to move. The first choice is a resource that should
 * move anyway, then one that has only just started, and finally the one with the lower priority.
 */
function othersGiveWay(situation: Situation, draft: Draft, placed: Placed): boolean {
  const { spec, rules, definitions } = situation;
  const { id, node } = placed;
  const here = nameOf(spec, node);
  const isClosed = (each: ResourceId) =>
    rules.bound(each).nodeRules.some(({ nodes }) => !nodes.has(here));
  // If a node rule excludes the resource's current node, the resource itself must move in any case.
  if (isClosed(id)) return false;
  const claim = (each: Placed): readonly number[] => {
    const isDrawn = isClosed(each.id) || homeTarget(situation, draft, each) !== null ||
      failbackTarget(situation, draft, each) !== null;
    const priority = definitions.resources.get(each.id)?.priority ?? 0;
    return [isDrawn ? 0 : 1, situation.steady(each.id) ? 1 : 0, priority];
  };
  const ours = claim(placed);
  const group = new Set(rules.together(id));
  const others = new Set(rules.bound(id).apart.flatMap(({ resources }) => resources));
  return [...others.difference(group)].some((other) => {
    const entry = draft.get(other);
    if (entry?.state !== "started" || entry.node !== node) return false;
    if (localOf(situation, other, node).state !== "running") return true;
    const theirs = claim({ id: other, node, tried: entry.tried, home: entry.home });
    const at = ours.findIndex((value, place) => value !== theirs[place]);
    return at >= 0 && (ours[at] ?? 0) > (theirs[at] ?? 0);
  });
}

/**
 * Returns a resource's previous node, if the resource is allowed to move back there and no rule
 * prefers another node; otherwise null.
 */
export function homeTarget(
  situation: Situation,
  draft: Draft,
  { id, node, tried, home }: Placed,
): NodeId | null {
  const { rules, definitions } = situation;
  if (home === null || home === node) return null;
  const { rows } = candidates(situation, draft, { id, except: tried });
  const fresh = rows.filter((row) => !draft.wasTried(id, row.node));
  if (!highestTier(prioritiesOf(situation, id), fresh).some((row) => row.node === home)) {
    return null;
  }
  const willing = rules.together(id).every((each) => {
    const entry = draft.get(each);
    const same = entry?.home === home || (entry?.state === "relocate" && entry.target === home);
    return same && mayFailBack(definitions.resources.get(each));
  });
  return willing ? home : null;
}

/**
 * Returns a node that has a higher priority in the resource's rule than its current node; null
 * if there is none.
 */
function failbackTarget(
  situation: Situation,
  draft: Draft,
  { id, node, tried }: Placed,
): { readonly target: NodeId; readonly name: string; readonly rule: string } | null {
  const { rules, definitions, spec } = situation;
  const rule = prioritiesOf(situation, id);
  if (rule === null) return null;
  const { rows } = candidates(situation, draft, { id, except: tried });
  const fresh = rows.filter((row) => !draft.wasTried(id, row.node));
  const tier = highestTier(rule, fresh).filter(({ name }) => rule.nodes.has(name))
    .filter((row) => isSettled(situation, { id, from: node, to: row.node }));
  const [first] = tier;
  if (first === undefined) return null;
  const here = rule.nodes.get(nameOf(spec, node)) ?? -1;
  if ((rule.nodes.get(first.name) ?? 0) <= here) return null;
  const willing = rules.together(id).every((each) => mayFailBack(definitions.resources.get(each)));
  if (!willing) return null;
  const [best = first] = preferredOf(situation, draft, { id, rows: tier });
  return { target: best.node, name: best.name, rule: rule.id };
}

function mayFailBack(resource: Resource | undefined): boolean {
  return resource?.failback !== false;
}

/**
 * Decides on which node a resource should run: which nodes may run it, and which of them is best.
 *
 * @module
 */
import { formerName, nameOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import { prioritiesOf } from "../checks/gate.ts";
import type { Draft } from "./plan_state.ts";
import { type Closed, closedTo, fitMembers, obstaclesOf, unable, unfit } from "./eligibility.ts";
import { ifAny, type Score, scores } from "./score.ts";
import type { Situation } from "./plan_input.ts";
import { formatShortage, isTight, type Room, roomFor } from "../load/room.ts";
import { strainOf, withLoad } from "../load/strain.ts";
import { formatBytes } from "../../base/size.ts";
import { pointsByLeaders } from "../instances/leaders.ts";
import { followable, wished } from "../instances/wishes.ts";
import { isRunningOn } from "../instances/nodes.ts";
import { pinnedAway } from "../ownership/pinned.ts";

/** The chosen node with the reason; `node` is null if no node may run the resource. */
export interface Choice {
  readonly node: NodeId | null;
  readonly because: Reason;
}

/** A resource to place, with constraints and preferences. */
export interface PlacementRequest {
  readonly id: ResourceId;
  /** Nodes that must not be chosen. */
  readonly except: readonly NodeId[];
  /** A node that is chosen if strict rules allow it, even if another node has a better score. */
  readonly preferred?: NodeId | null;
  /**
   * The resource's previous node, which is chosen unless the resource's rules prefer another one.
   */
  readonly home?: NodeId | null;
  /**
   * The node on which the resource ran until now. If no other node may run the resource, it stays
   * on that node, even if the node is in maintenance.
   */
  readonly from?: NodeId | null;
  /**
   * True if the resource is not running. If no node has enough free memory, such a resource may
   * still start on the node with the most; if none is ready, on one that is not.
   */
  readonly idle?: boolean;
}

/** Maximum number of nodes listed in the explanation of a placement. */
const TOLD_MAX = 8;

/** The nodes that can take a resource now, best first, and the nodes that strict rules exclude. */
export interface Table {
  readonly rows: readonly Score[];
  /**
   * Nodes that could take the resource if they had more free memory, sorted by free memory in
   * descending order.
   */
  readonly tight: readonly (Score & { readonly room: Room })[];
  /** Nodes that are not ready, but would be tried if the resource could run nowhere else. */
  readonly unready: readonly Score[];
  readonly closed: readonly ({ readonly name: string } & Closed)[];
}

/** Returns the nodes that can take a resource now, and the nodes that strict rules exclude. */
export function candidates(
  situation: Situation,
  draft: Draft,
  ask: PlacementRequest,
): Table {
  const { id, except } = ask;
  const closedFor = closedTo(situation, draft, { id, when: "now" });
  const closed: ({ readonly name: string } & Closed)[] = [];
  const pinned = pinnedAway(situation, id);
  const hindered = new Set<NodeId>();
  // A node that was removed by force might still be running the resource, so no other node is
  // allowed to start it.
  const able = situation.out.size > 0 ? [] : fitMembers(situation, draft).filter((member) => {
    if (except.includes(member.id)) return false;
    if (pinned(member.id) !== null) return false;
    if (unable(situation, id, member.id) !== null) {
      if (obstaclesOf(situation, id, member.id).some(({ isBinding }) => isBinding)) return false;
      hindered.add(member.id);
    }
    const by = closedFor(member);
    if (by !== null) closed.push({ name: member.name, ...by });
    return by === null;
  });
  const lean = leaningOf(situation, draft, id);
  const roomOn = roomFor(situation, draft, id);
  const strainOn = strainOf(situation, id, able);
  const ranked = scores(able.map((member) => ({
    node: member.id,
    name: member.name,
    vitals: withLoad(loadOf(situation, draft, member.id), strainOn(member.id)),
    resources: draft.held(member.id),
    placed: draft.placed.get(member.id) ?? 0,
    lean: lean(member),
  })));
  const all = ranked.filter(({ node }) => !hindered.has(node));
  const tight = all.flatMap((row) => {
    const room = roomOn(row.node);
    return isTight(room) ? [{ ...row, room }] : [];
  });
  const without = new Set(tight.map(({ node }) => node));
  const rows = all.filter(({ node }) => !without.has(node));
  // Choose a node that keeps losing its lease only if no other node can run the resource.
  const steady = ifAny(
    rows,
    ({ node }) => situation.unsteady?.(node) !== true || isAnchored(situation, draft, { id, node }),
  );
  return {
    rows: followable(situation, ask, steady),
    tight: tight.sort((a, b) => b.room.free - a.room.free),
    unready: ranked.filter(({ node }) => hindered.has(node)),
    closed,
  };
}

/** True if a resource must be together with one that runs on this node, and stays there. */
export function isAnchored(
  situation: Situation,
  draft: Draft,
  { id, node }: { readonly id: ResourceId; readonly node: NodeId },
): boolean {
  return situation.rules.together(id).some((other) => {
    const entry = draft.get(other);
    return other !== id && entry?.state === "started" && entry.node === node &&
      isRunningOn(situation, other, node);
  });
}

/** Returns a node's load, including resources that are assigned to it but not yet running. */
function loadOf({ scheduling, vitals }: Situation, draft: Draft, node: NodeId) {
  const measured = scheduling === "basic" ? null : vitals(node);
  if (measured === null) return null;
  const { memory, coming } = draft.spokenFor(node);
  if (memory <= measured.memory && coming === 0) return measured;
  return {
    ...measured,
    load: measured.load + coming,
    memory: Math.max(measured.memory, memory),
  };
}

/**
 * Narrows a resource's candidate nodes to the preferred ones. The criteria, in order: the resource
 * has not failed there; the node has the most members of the resource's group; the node has the
 * highest priority in the resource's rule.
 */
export function preferredOf(
  situation: Situation,
  draft: Draft,
  { id, rows }: { readonly id: ResourceId; readonly rows: readonly Score[] },
): readonly Score[] {
  const group = situation.rules.group(id);
  const some = ifAny(rows, ({ node }) => !draft.wasTried(id, node));
  if (group === null) return highestTier(prioritiesOf(situation, id), some);
  const most = Math.max(0, ...some.map(({ node }) => draft.gathered(group, node, id)));
  const beside = most === 0
    ? some
    : some.filter(({ node }) => draft.gathered(group, node, id) === most);
  return highestTier(prioritiesOf(situation, id), beside);
}

/**
 * Returns the nodes to which the rule gives the highest priority; all nodes if the rule names none
 * of them.
 */
export function highestTier(
  rule: { readonly nodes: ReadonlyMap<string, number> } | null,
  rows: readonly Score[],
): readonly Score[] {
  if (rule === null) return rows;
  const named = rows.filter(({ name }) => rule.nodes.has(name));
  if (named.length === 0) return rows;
  const highest = Math.max(...named.map(({ name }) => rule.nodes.get(name) ?? 0));
  return named.filter(({ name }) => rule.nodes.get(name) === highest);
}

/**
 * Chooses the best node for a resource, or the caller's preferred node (`ask.preferred`) if that
 * node may run the resource.
 */
export function choose(situation: Situation, draft: Draft, ask: PlacementRequest): Choice {
  const { id } = ask;
  const table = candidates(situation, draft, ask);
  const liked = wished(
    situation,
    draft,
    ask,
    preferredOf(situation, draft, { id, rows: table.rows }),
  );
  const back = liked.find((row) => row.node === ask.home);
  const best = table.rows.find((row) => row.node === ask.preferred) ?? back ?? liked[0];
  if (best === undefined) {
    const because = noNode(situation, draft, { ask, table });
    return keptBy(situation, draft, { ask, because }) ??
      (ask.idle === true ? squeezed(situation, draft, { id, table }) : null) ??
      (ask.idle === true ? lastResort(situation, draft, { ask, table }) : null) ??
      { node: null, because };
  }
  draft.place(best.node, id);
  const { name } = best;
  const told = liked.includes(best) ? liked : table.rows;
  const more = told.length > TOLD_MAX ? ` and ${told.length - TOLD_MAX} more` : "";
  // Format only the nodes that are shown: there may be thousands of resources to place on many
  // nodes.
  const all = told.slice(0, TOLD_MAX).map(printRow).join(", ") + more +
    printRoom(roomFor(situation, draft, id)(best.node), table.tight);
  const code = best === liked[0] ? "ha.placed" : best === back ? "ha.returned" : "ha.sent";
  return { node: best.node, because: reason(code, { id, node: name, candidates: all }) };
}

/**
 * Chooses a node for a resource when no node has enough free memory for it: among the nodes that
 * the rules prefer, the one with the most free memory. See `load/room.ts` for the reason.
 */
function squeezed(
  situation: Situation,
  draft: Draft,
  { id, table: { tight } }: { readonly id: ResourceId; readonly table: Table },
): Choice | null {
  const liked = new Set(preferredOf(situation, draft, { id, rows: tight }).map(({ node }) => node));
  const best = tight.find(({ node }) => liked.has(node));
  if (best === undefined) return null;
  draft.place(best.node, id);
  const { needed, free } = best.room;
  const sizes = { needed: formatBytes(needed), free: formatBytes(free) };
  return { node: best.node, because: reason("ha.squeezed", { id, node: best.name, ...sizes }) };
}

/**
 * Chooses a node that is not ready, for a resource that would otherwise run nowhere. A check may be
 * wrong or outdated, and a failed start costs less than a needless outage.
 */
function lastResort(
  situation: Situation,
  draft: Draft,
  { ask: { id, preferred }, table: { unready } }: {
    readonly ask: PlacementRequest;
    readonly table: Table;
  },
): Choice | null {
  const isUnhindered = ({ node }: Score) => obstaclesOf(situation, id, node).length === 0;
  // A member of a group goes to the others, even if it is the one for which their node is not ready.
  const group = situation.rules.group(id);
  const isBeside = ({ node }: Score) => group !== null && draft.gathered(group, node, id) > 0;
  const rows = ifAny(ifAny(unready, isBeside), isUnhindered);
  const best = rows.find(({ node }) => node === preferred) ??
    preferredOf(situation, draft, { id, rows })[0];
  if (best === undefined) return null;
  draft.place(best.node, id);
  // Released versions show this reason too, so it has no code of its own.
  const told = `${printRow(best, 0)}; no node is ready, so it is tried anyway: ` +
    `${best.name} ${unable(situation, id, best.node)}`;
  return {
    node: best.node,
    because: reason("ha.placed", { id, node: best.name, candidates: told }),
  };
}

/** Describes how much memory the resource needs, and which nodes have too little. */
function printRoom(room: Room | null, tight: Table["tight"]): string {
  if (room === null) return "";
  const { needed, free } = room;
  const short = tight.slice(0, TOLD_MAX).map(({ name, room }) =>
    `${name} has only ${formatBytes(room.free)}`
  );
  const text = `; it needs ${formatBytes(needed)} of memory, and ${formatBytes(free)} is free`;
  return short.length === 0 ? text : `${text} (${short.join(", ")})`;
}

/**
 * If a resource was stopped so that it could move, but no other node can take it any more, returns
 * it to its old node. Returns null if the old node is not allowed to run it either.
 */
function keptBy(
  situation: Situation,
  draft: Draft,
  { ask: { id, except, from = null }, because }: {
    readonly ask: PlacementRequest;
    readonly because: Reason;
  },
): Choice | null {
  if (from === null || except.includes(from) || situation.out.size > 0) return null;
  const name = nameOf(situation.spec, from);
  const closed = closedTo(situation, draft, { id, when: "now" })({ id: from, name });
  if (closed !== null || unfit(situation, draft, from, true) !== null) return null;
  draft.place(from, id);
  const why = String(because.args.why);
  return { node: from, because: reason("ha.kept", { id, node: name, why }) };
}

/**
 * Formats a score with everything that changed it, for example
 * `nodeB 75 of 100 (load 22 %, memory 3 %)`. Only the first score in a list is followed by "of
 * 100".
 */
function printRow(row: Score, at: number): string {
  const { name, score, load, memory, ioDelay, placed, lean } = row;
  const terms = [
    { points: load, text: `load ${load} %` },
    { points: memory, text: `memory ${memory} %` },
    { points: ioDelay, text: `I/O delay ${ioDelay} %` },
    { points: placed, text: `${placed} about to start` },
    { points: lean, text: `rules ${lean < 0 ? "−" : "+"}${Math.abs(lean)}` },
  ].filter(({ points }) => points !== 0).map(({ text }) => text);
  if (terms.length === 0) return `${name} ${score}`;
  // Print the score without the suffix "of 100" if rules changed it: it may then exceed 100.
  const most = at === 0 && lean === 0 ? " of 100" : "";
  return `${name} ${score}${most} (${terms.join(", ")})`;
}

/** Returns why no node is eligible to run the resource. */
export function noNode(
  situation: Situation,
  draft: Draft,
  { ask: { id, except }, table: { closed, tight } }: {
    readonly ask: PlacementRequest;
    readonly table: Table;
  },
): Reason {
  const put = [...situation.out].map(([node, name]) => formerName(situation.spec, node, name))
    .join(", ");
  if (put !== "") {
    return reason("ha.no-node", {
      id,
      why: `it may still be running on ${put} (forcibly removed, but not confirmed dead)`,
    });
  }
  const pinned = pinnedAway(situation, id);
  const all = [
    ...closed.map(({ name, rule, why }) => `rule "${rule}" excludes ${name}: ${why}`),
    ...tight.map(({ name, room }) => `${name} ${formatShortage(room)}`),
    ...situation.spec.members.flatMap(({ id: node, name }) => {
      const why = unfit(situation, draft, node) ?? unable(situation, id, node) ?? pinned(node) ??
        (except.includes(node) ? "was already tried" : null);
      return why === null ? [] : [`${name} ${why}`];
    }),
  ];
  const more = all.length > TOLD_MAX ? `; and ${all.length - TOLD_MAX} more nodes` : "";
  return reason("ha.no-node", { id, why: all.slice(0, TOLD_MAX).join("; ") + more });
}

/** Returns a function that computes how much soft rules change a node's score for a resource. */
function leaningOf(
  { rules }: Situation,
  draft: Draft,
  id: ResourceId,
): (node: { readonly id: NodeId; readonly name: string }) => number {
  const nodeRules = rules.leanings(id);
  const gatherings = rules.gatherings(id);
  return (node) => {
    let points = pointsByLeaders(rules, draft, { id, node: node.id });
    for (const { nodes, weight } of nodeRules) if (nodes.has(node.name)) points += weight ?? 0;
    for (const gathering of gatherings) {
      points += (gathering.weight ?? 0) * draft.gathered(gathering, node.id, id);
    }
    return points;
  };
}

/**
 * The memory constraint: a resource is not placed on a node that lacks the memory for it.
 *
 * There is one exception: if no node has enough, a resource that is not running is started anyway,
 * on the node with the most free memory. Sizes are upper limits, which most programs never reach,
 * so waiting would turn a possible shortage into a certain outage. A running resource is never
 * moved to a node that lacks the memory for it.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { formatBytes } from "../../base/size.ts";
import { type Draft, willBeOn } from "../manager/plan_state.ts";
import type { Situation } from "../manager/plan_input.ts";

/** The memory that a resource needs on a node, and what is free there, in bytes. */
export interface Room {
  readonly needed: number;
  readonly free: number;
}

/**
 * Returns a function that compares what a resource needs with what a node has free; it returns null
 * if either is unknown, or if the resource is on that node already. A resource that must stay with
 * others needs room for all of them.
 */
export function roomFor(
  { sizes, rules, definitions }: Situation,
  draft: Draft,
  id: ResourceId,
): (node: NodeId) => Room | null {
  if (sizes === undefined) return unknown;
  const others = rules.together(id).filter((each) =>
    each !== id && definitions.resources.get(each)?.wanted === "started"
  );
  const needed = sizes.resource(id).memory;
  if (needed === 0 && others.length === 0) return unknown;
  const here = willBeOn(draft.get(id));
  return (node) => {
    const free = node === here ? null : draft.freeMemory(node);
    if (free === null) return null;
    const coming = others.filter((each) => willBeOn(draft.get(each)) !== node);
    return {
      needed: coming.reduce((sum, each) => sum + sizes.resource(each).memory, needed),
      free: Math.max(0, free),
    };
  };
}

function unknown(): null {
  return null;
}

export function isTight(room: Room | null): room is Room {
  return room !== null && room.needed > room.free;
}

/** Describes a node's lack of memory for a resource, as a phrase to follow the node's name. */
export function formatShortage({ needed, free }: Room): string {
  return `has ${formatBytes(free)} of memory free, and ${formatBytes(needed)} is needed`;
}

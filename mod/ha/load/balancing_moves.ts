/** Finds and ranks the moves that would balance the load across nodes. @module */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { busyShare, type NodeLoad } from "./node_loads.ts";
import type { Size } from "./sizes.ts";

/** A set of resources that can only move together, and the node that they are running on. */
export interface Unit {
  readonly ids: readonly ResourceId[];
  readonly node: NodeId;
  readonly uses: Size;
}

/** A move that would balance the load; loads are fractions of each node's CPU or memory. */
export interface BalancingMove {
  readonly unit: Unit;
  readonly to: NodeId;
  readonly before: { readonly from: number; readonly to: number };
  readonly after: { readonly from: number; readonly to: number };
}

/**
 * Returns the load difference between the busiest and the least busy node; 0 with fewer than two
 * nodes.
 */
export function imbalanceOf(nodes: readonly NodeLoad[]): number {
  if (nodes.length < 2) return 0;
  const shares = nodes.map(({ has, used }) => busyShare(has, used));
  return Math.max(...shares) - Math.min(...shares);
}

/**
 * Returns up to `most` moves, best first, that reduce the load difference between two nodes by at
 * least `margin` (a fraction of that difference). Moves are ranked by how much they reduce the sum
 * of squared loads.
 */
export function balancingMoves(
  nodes: readonly NodeLoad[],
  units: readonly Unit[],
  { margin, most }: { readonly margin: number; readonly most: number },
): readonly BalancingMove[] {
  const loads = new Map(nodes.map((each) => [each.node, each]));
  const found: { readonly move: BalancingMove; readonly gain: number }[] = [];
  for (const unit of units) {
    const source = loads.get(unit.node);
    if (source === undefined) continue;
    for (const target of nodes) {
      const move = moveOf(unit, source, target);
      if (move === null) continue;
      const { before, after } = move;
      const distance = before.from - before.to;
      if (distance - Math.abs(after.from - after.to) < margin * distance) continue;
      const gain = before.from ** 2 + before.to ** 2 - after.from ** 2 - after.to ** 2;
      if (gain > 0) found.push({ move, gain });
    }
  }
  return found.sort((a, b) => b.gain - a.gain).slice(0, most).map(({ move }) => move);
}

/** Returns a move's effect on both nodes; null unless the target is less busy than the source. */
function moveOf(unit: Unit, source: NodeLoad, target: NodeLoad): BalancingMove | null {
  const shares = (by: 0 | 1) => ({
    from: busyShare(source.has, plus(source.used, unit.uses, -by)),
    to: busyShare(target.has, plus(target.used, unit.uses, by)),
  });
  const before = shares(0);
  if (before.from <= before.to) return null;
  return { unit, to: target.node, before, after: shares(1) };
}

function plus(a: Size, b: Size, times: number): Size {
  return { memory: a.memory + times * b.memory, cores: a.cores + times * b.cores };
}

/**
 * Clears the pulse slots of former members on a witness that is not a disk. Such a witness stores a
 * limited number of blocks, and node ids are never reused, so the slots of all nodes that were ever
 * members would eventually fill it.
 *
 * @module
 */
import type { ClusterSpec } from "../../base/cluster/cluster.ts";
import type { NodeId } from "../../base/id.ts";
import { BLOCK_BYTES, isBlank } from "../layout/block.ts";
import { DISK_NODE_MAX, slotOffset } from "../layout/layout.ts";
import type { Procedure } from "../procedure.ts";
import { slotRanges } from "./pulse.ts";

/**
 * Returns the ids of nodes that were removed from the cluster, in ascending order. Ids above the
 * highest member's are left out: ids are assigned in ascending order, so such an id may belong to a
 * node that joined after this cluster spec was written.
 */
function formerMembers({ members }: ClusterSpec): NodeId[] {
  const ids = new Set<number>(members.map(({ id }) => id));
  const end = Math.min(Math.max(...ids), DISK_NODE_MAX + 1);
  const former: NodeId[] = [];
  for (let id = 1; id < end; id++) if (!ids.has(id)) former.push(id as NodeId);
  return former;
}

/**
 * Clears the pulse slots of former members, which no member reads any more. If a call fails, the
 * next pulse cycle notices and reports it, so this procedure just returns.
 */
export function* clearFormerSlots(spec: ClusterSpec): Procedure<void> {
  for (const { offset, length, nodes } of slotRanges(formerMembers(spec))) {
    const read = yield { call: "read", offset, length };
    if (read.result !== "bytes") return;
    const isUsed = (node: NodeId) => {
      const at = slotOffset(node) - offset;
      return !isBlank(read.bytes.subarray(at, at + BLOCK_BYTES));
    };
    // Clear adjacent pulse slots with a single write, because every write to a witness that is not
    // a disk rewrites its entire contents.
    const runs: { readonly first: NodeId; count: number }[] = [];
    for (const node of nodes.filter(isUsed)) {
      const last = runs.at(-1);
      if (last !== undefined && last.first + last.count === node) last.count += 1;
      else runs.push({ first: node, count: 1 });
    }
    for (const { first, count } of runs) {
      const bytes = new Uint8Array(count * BLOCK_BYTES);
      const written = yield { call: "write", offset: slotOffset(first), bytes };
      if (written.result !== "done") return;
    }
  }
}

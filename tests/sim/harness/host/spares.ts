/** Turns the spare hosts of a simulated cluster into members or clones, and back. @module */
import { assert } from "../../../../mod/base/assert.ts";
import type { ClusterSpec } from "../../../../mod/base/cluster/cluster.ts";
import type { KeyRing } from "../../../../mod/base/cluster/key_ring.ts";
import type { NodeId } from "../../../../mod/base/id.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";
import { storeOf } from "../store/mod.ts";

/** Adds a spare host to the cluster; it starts with an empty database. */
export function admitSpare(
  cluster: SimCluster,
  node: SimNode,
  { id, spec }: { readonly id: NodeId; readonly spec: ClusterSpec },
): void {
  dismiss(node);
  storeOf(node.host).wipe();
  node.id = id;
  node.spec = spec;
  node.keys = keysNow(cluster);
  node.host.powerOn();
}

/**
 * The cluster keys that a member would give to a joining node now. If no member is running,
 * returns null, which stands for the initial key.
 */
function keysNow(cluster: SimCluster): KeyRing | null {
  const runtime = cluster.nodes.find((each) => each.runtime !== null)?.runtime;
  return runtime ? { clusterKey: runtime.node.join.keys.clusterKey } : null;
}

/** Powers a spare host off and makes it a non-member again. */
export function dismiss(node: SimNode): void {
  node.spec = null;
  node.host.powerCut(null);
}

/** Turns the first spare host into a clone of a node as it is now, at an address of its own. */
export function cloneNode(cluster: SimCluster, node: SimNode): void {
  const [spare] = cluster.spares;
  assert(spare !== undefined, "A clone needs a spare host");
  spare.host.powerCut(null);
  spare.id = node.id;
  spare.spec = node.spec;
  spare.keys = node.keys;
  storeOf(spare.host).take(storeOf(node.host));
  spare.host.powerOn();
}

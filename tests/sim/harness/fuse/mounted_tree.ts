/** Lets the daemons of a simulated cluster mount the configuration tree. @module */
import { assert } from "../../../../mod/base/assert.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";
import type { Range } from "../../../../mod/sim/options.ts";
import { HostFuse, SimFuse } from "./fuse.ts";
import type { SimKernel } from "./kernel.ts";

const MOUNT = { target: "/etc/pve", source: "pentad" };
/** Time from a program's file operation until the daemon receives the FUSE request. */
const FUSE_MS: Range = [0.02, 0.2];

/** The mounts of each node's host, which outlive its daemons. */
const HOST_MOUNTS = new WeakMap<SimNode, HostFuse>();

/** Makes every daemon mount the tree as soon as it is ready. Call it before the first boot. */
export function mountTree(cluster: SimCluster): void {
  for (const node of cluster.all) {
    const mounts = new HostFuse();
    HOST_MOUNTS.set(node, mounts);
    node.host.onDaemonGone = () => mounts.crash();
  }

  cluster.onReady = (node, runtime) => {
    const mounts = HOST_MOUNTS.get(node);
    assert(mounts !== undefined, "The node belongs to the cluster");
    const fuse = new SimFuse(mounts, node.host.delayedDelivery(FUSE_MS));
    runtime.mount(
      { fuse, options: MOUNT, onLost: () => {} },
      (failure) => assert(failure === null, "A new daemon can take over a dead mount"),
    );
  };
}

/** The kernel behind a node's mount of the tree; null if nothing is mounted. */
export function kernelOf(node: SimNode): SimKernel | null {
  return HOST_MOUNTS.get(node)?.kernel(MOUNT.target) ?? null;
}

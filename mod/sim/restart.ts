/**
 * Stops a daemon so that a new one starts immediately, as with systemd's `restart` or an
 * upgrade. Its resources are left running for the next one, as in `mod/daemon/lifecycle/leave.ts`.
 *
 * @module
 */
import type { Millis } from "../base/time.ts";
import { busyOn } from "../ha/mod.ts";
import type { SimCluster, SimNode } from "./cluster.ts";

const TAG = "restart";

/**
 * Restarts the node's daemon; does nothing if no daemon is ready. `startMs` is how long the next one
 * takes to start, if that is not random.
 */
export function restartDaemon({ world }: SimCluster, node: SimNode, startMs?: Millis): void {
  const { runtime } = node;
  if (runtime === null) return;
  const { ha, config } = runtime.node;
  const end = () => {
    if (node.incarnation !== runtime) return;
    node.startMs = startMs ?? null;
    node.host.stopDaemon();
  };
  if (busyOn(ha.view(), node.id).length === 0 && !ha.view().listsGuests) {
    runtime.onDrained(end);
    return runtime.request({ request: "ha.shutdown", tag: TAG, how: "restart" });
  }
  const handOver = () => {
    if (node.incarnation !== runtime || config.view().leader !== node.id) return end();
    // Try to transfer leadership first, but stop the daemon even if no other node can become the
    // leader.
    node.answers.set(TAG, () => void world.after(0, end));
    runtime.request({ request: "config.transfer", tag: TAG, to: null });
  };
  runtime.announceRestart(() => void world.after(0, handOver));
}

/**
 * Injects faults and manual DRBD commands into the copies of a replicated disk during a run.
 *
 * @module
 */
import type { Millis } from "../../../../mod/base/time.ts";
import type { SimCluster } from "../../../../mod/sim/cluster.ts";
import type { DrbdHost } from "../copies/drbd.ts";
import type { SimReplicatedDisk } from "../copies/replicated_disk.ts";
import type { CopyFault } from "./copies_plan.ts";
import { strike } from "./faults.ts";

/** Exit status of a shell that cannot find a program. */
const NOT_FOUND = 127;
const LOOK_MS: Millis = 200;
/**
 * An outage of this length is long enough for DRBD to detect the loss of its peer and to resync
 * afterwards.
 */
const NOTICED_MS: Millis = 2600;
/**
 * Duration of a long outage of the replication link. It is used, for example, after killing the
 * helper process through which DRBD asks the daemon whether it may continue without its peer: the
 * peer must stay away for longer than the daemon may take to notice that the helper has died.
 */
const AWAY_MS: Millis = 22_000;

/** Injects a fault into the replicated disk immediately. */
export function strikeCopies(
  cluster: SimCluster,
  disk: SimReplicatedDisk,
  { fault, node, ms }: CopyFault,
): void {
  const { world } = cluster;
  const { pair } = disk;
  const place = disk.places[node];
  if (place === undefined) return;
  const { drbd, helpers } = place;
  switch (fault) {
    case "line":
      return cut(cluster, disk, ms);
    case "helper-killed":
    case "helper-fails":
      helpers.die(fault === "helper-killed" ? null : NOT_FOUND);
      return cut(cluster, disk, AWAY_MS);
    case "gap":
      disk.onGap = () => cut(cluster, disk, NOTICED_MS + ms);
      return cut(cluster, disk, NOTICED_MS);
    case "gap-power":
      disk.onGap = () => {
        const source = pair.hosts.findIndex((each) => each !== pair.target);
        cut(cluster, disk, AWAY_MS);
        world.after(2 * NOTICED_MS, () => {
          if (!disk.isCalm) cluster.node(source).host.powerCut(AWAY_MS);
        });
      };
      return cut(cluster, disk, NOTICED_MS);
    case "disconnect":
      return disk.command(node, "disconnect");
    case "take":
      pair.promote(drbd);
      world.after(ms, () => disk.release(node));
      return disk.settle();
    case "force":
      cut(cluster, disk, ms);
      return overrule(cluster, disk, {
        untilMs: world.now + ms,
        isRight: (each) => !each.isPrimary && !each.isConnected,
        run: (each) => pair.force(each),
      });
    case "resume": {
      const writer = pair.hosts.findIndex(({ isPrimary }) => isPrimary);
      const isolate = { at: world.now, fault: "isolate", node: Math.max(0, writer), ms } as const;
      strike(cluster, isolate, { resources: [], onAcknowledged: () => {} });
      return overrule(cluster, disk, {
        untilMs: world.now + ms,
        isRight: (each) => each.isFrozen,
        run: (each) => pair.resume(each),
      });
    }
  }
}

function cut({ world }: SimCluster, disk: SimReplicatedDisk, ms: Millis): void {
  disk.isCut = true;
  world.after(ms, () => disk.isCut = false);
}

/**
 * Simulates an administrator who waits until DRBD on one host is in the state that `isRight`
 * accepts, runs a command there, and then writes to the disk.
 */
function overrule(
  cluster: SimCluster,
  disk: SimReplicatedDisk,
  how: {
    readonly untilMs: number;
    readonly isRight: (drbd: DrbdHost) => boolean;
    readonly run: (drbd: DrbdHost) => void;
  },
): void {
  const { world } = cluster;
  const place = disk.places.find(({ drbd }) => drbd.isUp && how.isRight(drbd));
  if (place !== undefined) {
    how.run(place.drbd);
    place.isByHand = true;
    disk.settle();
  } else if (world.now < how.untilMs && !disk.isCalm) {
    world.after(LOOK_MS, () => overrule(cluster, disk, how));
  }
}

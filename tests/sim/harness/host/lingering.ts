/**
 * The fault after which a resource still runs when another node takes it over: its host is cut off,
 * and daemon and keeper freeze just before the lease ends, so that only the watchdog is left.
 *
 * @module
 */
import type { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import type { SimCluster } from "../../../../mod/sim/cluster.ts";

const CUTS = ["both", "outgoing", "incoming"] as const;

export interface Lingering {
  readonly at: Millis;
  /** The directions in which the host is cut off. */
  readonly cut: typeof CUTS[number];
  readonly cutMs: Millis;
  /** Time from the cut until daemon and keeper freeze. */
  readonly afterMs: Millis;
  readonly frozenMs: Millis;
}

export function drawLingering(prng: Prng, at: Millis, leaseMs: Millis): Lingering {
  const afterMs = prng.chance(0.3) ? 0 : prng.between(leaseMs / 4, leaseMs - leaseMs / 10);
  return {
    at,
    cut: prng.pick(CUTS) ?? "both",
    // A cut that ends with the freeze leaves the copies in touch with each other.
    cutMs: prng.chance(0.5) ? afterMs : prng.between(afterMs, 3 * leaseMs),
    afterMs,
    frozenMs: prng.between(leaseMs, 3 * leaseMs),
  };
}

/** Strikes the host with the index `at` now. */
export function linger(cluster: SimCluster, at: number, fault: Lingering): void {
  const { world, site: { network } } = cluster;
  const ways = [...cluster.all.keys()].filter((other) => other !== at).flatMap((other) => [
    ...fault.cut === "incoming" ? [] : [{ from: at, to: other }],
    ...fault.cut === "outgoing" ? [] : [{ from: other, to: at }],
  ]);
  for (const way of ways) {
    network.cut(way);
    world.after(fault.cutMs, () => network.mend(way));
  }
  world.after(fault.afterMs, () => cluster.node(at).host.hang(fault.frozenMs));
}

export function printLingering({ at, ...rest }: Lingering): string {
  const words = Object.entries(rest).map(([key, value]) => `${key}=${value}`);
  return `at ${(at / 1000).toFixed(2)} s: the writer lingers ${words.join(" ")}`;
}

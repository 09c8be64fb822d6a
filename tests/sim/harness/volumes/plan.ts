/** What a seed decides about a run with live migrations. @module */
import { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";

/** The points of a migration at which faults are aimed. */
const MOMENTS = ["begun", "expected", "held", "halted", "sent", "renamed", "taking"] as const;
export type Moment = typeof MOMENTS[number];

/**
 * `link`: DRBD's link breaks. `isolation`: all links of a host do. `lag`: its tree falls behind.
 * `stray`: another program activates the volumes. `crash`: its QEMU is killed.
 */
const FAULTS = ["link", "isolation", "power", "restart", "lag", "stray", "crash"] as const;

export interface VolumeFault {
  readonly fault: typeof FAULTS[number];
  readonly side: "source" | "target";
  readonly migration: number;
  readonly moment: Moment;
  readonly delayMs: Millis;
  readonly lastsMs: Millis;
}

export interface VolumePlan {
  readonly seed: number;
  readonly migrations: number;
  /** Whether the first volume is a TPM's, and whether its early write stalls the migration. */
  readonly tpm: "none" | "buffered" | "stalling";
  /** True if a guest outlives its node's lease, as it may with `recover_on storage`. */
  readonly lingers: boolean;
  /** The node of a stopped guest whose volume the guest has borrowed, and which attaches it too. */
  readonly lender?: "a" | "b" | undefined;
  readonly faults: readonly VolumeFault[];
}

export function drawVolumes(seed: number): VolumePlan {
  const prng = new Prng(seed);
  const migrations = prng.between(1, 3);
  const faults = Array.from({ length: prng.between(0, 4 * migrations) }, (): VolumeFault => ({
    fault: prng.pick([...FAULTS, "link"] as const) ?? "link",
    side: prng.chance(0.5) ? "source" : "target",
    migration: prng.between(1, migrations),
    moment: prng.pick(prng.chance(0.5) ? MOMENTS : MOMENTS.slice(-3)) ?? "sent",
    delayMs: prng.between(0, prng.pick([0, 30, 300, 5000]) ?? 0),
    lastsMs: prng.between(100, prng.pick([2000, 7000, 30_000, 90_000]) ?? 100),
  }));
  const tpm = prng.chance(0.5) ? "none" : prng.chance(0.9) ? "buffered" : "stalling";
  const lingers = prng.chance(0.3);
  const lender = prng.chance(0.3) ? prng.pick(["a", "b"] as const) ?? "a" : undefined;
  return { seed, migrations, tpm, lingers, lender, faults };
}

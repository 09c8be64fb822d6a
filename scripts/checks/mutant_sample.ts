/** Which mutants a run takes. @module */
import type { Mutant } from "../mutants/mutant.ts";
import { usesMachine } from "./steps.ts";

/**
 * Returns every Nth mutant, from a place that the seed decides. Mutants of one core are next to each
 * other in the list, so a sample spreads over the cores, and N seeds in a row cover all mutants.
 */
export function sampleOf(mutants: readonly Mutant[], every: number, seed: number): Mutant[] {
  return mutants.filter((_, at) => at % every === seed % every);
}

/** Tells whether a mutant's test depends on real clocks, so that it must not wait for a processor. */
export function kindOf({ shape }: Mutant): "clocks" | "computing" {
  return typeof shape === "string" && usesMachine(shape) ? "clocks" : "computing";
}

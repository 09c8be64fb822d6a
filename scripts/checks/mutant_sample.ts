/** Which mutants a run takes. @module */
import { crc32 } from "node:zlib";
import type { Mutant } from "../mutants/mutant.ts";
import { usesMachine } from "./steps.ts";

/**
 * Returns about one mutant in N; N seeds in a row cover all. Only a mutant's name and the seed decide,
 * so a new mutant does not change which of the others run.
 */
export function sampleOf(mutants: readonly Mutant[], every: number, seed: number): Mutant[] {
  return mutants.filter(({ name }) => crc32(name) % every === seed % every);
}

/** Tells whether a mutant's test depends on real clocks, so that it must not wait for a processor. */
export function kindOf({ shape }: Mutant): "clocks" | "computing" {
  return typeof shape === "string" && usesMachine(shape) ? "clocks" : "computing";
}

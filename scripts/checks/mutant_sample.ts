/** Which mutants a run takes. @module */
import { crc32 } from "node:zlib";
import type { Mutant } from "../mutants/mutant.ts";
import { usesMachine } from "./steps.ts";

export type MutantKind = "clocks" | "computing";

/**
 * Returns about one mutant in N; N seeds in a row cover all. Only a mutant's name and the seed decide,
 * so a new mutant does not change which of the others run.
 */
export function sampleOf(mutants: readonly Mutant[], every: number, seed: number): Mutant[] {
  return mutants.filter(({ name }) => crc32(name) % every === seed % every);
}

/**
 * Returns one of several parts, counted from 1. Mutants that share a test are in the same part,
 * because each part runs its tests once more without a mutant.
 */
export function partOf(mutants: readonly Mutant[], part: number, parts: number): Mutant[] {
  return mutants.filter(({ name, shape, only = "" }) => {
    return crc32(typeof shape === "string" ? shape + only : name) % parts === part - 1;
  });
}

/** Tells whether a mutant's test depends on real clocks, so that it must not wait for a processor. */
export function kindOf({ shape }: Mutant): MutantKind {
  return typeof shape === "string" && usesMachine(shape) ? "clocks" : "computing";
}

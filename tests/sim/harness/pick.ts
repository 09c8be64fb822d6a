/** One of several choices in a random plan. @module */
import type { Prng } from "../../../mod/base/prng.ts";

/** Unlike `Prng.pick`, this is for lists that are never empty, and keeps their literal types. */
export function pick<const T>(prng: Prng, items: readonly T[]): T {
  return items[prng.u32() % items.length] as T;
}

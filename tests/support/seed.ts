/** The seed of a test run. It is the same for every commit, unless the run names another. @module */

/** `deno task test` sets this variable for its steps. Set it to repeat a run's random choices. */
export const SEED_VARIABLE = "PENTAD_SEED";

/** Seeds are at most this, so that a test may add to one and still have a 31-bit number. */
export const SEED_MAX = 1_000_000_000;

const FIXED_SEED = 1;

/** Returns the seed of this run, from 1 to {@link SEED_MAX}. A test that uses it prints it. */
export function testSeed(): number {
  const given = Deno.env.get(SEED_VARIABLE);
  if (given === undefined) return FIXED_SEED;
  const seed = Number(given);
  if (!Number.isInteger(seed) || seed < 1 || seed > SEED_MAX) {
    throw new Error(`${SEED_VARIABLE} must be a whole number from 1 to ${SEED_MAX}: "${given}"`);
  }
  return seed;
}

/** How many cases the slowest tests try. @module */

/** `deno task ok` sets this variable, to finish quickly; `deno task test` tries all cases. */
export const FEWER_RUNS = "PENTAD_FEWER_RUNS";

/** Returns `count`, or a quarter of it if {@link FEWER_RUNS} is set. */
export function runsOf(count: number): number {
  return Deno.env.has(FEWER_RUNS) ? Math.ceil(count / 4) : count;
}

/** Returns `all`, or every fourth item if {@link FEWER_RUNS} is set. */
export function someOf<T>(all: readonly T[]): readonly T[] {
  return Deno.env.has(FEWER_RUNS) ? all.filter((_, at) => at % 4 === 0) : all;
}

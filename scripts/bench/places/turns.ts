/** Compares two rates on a machine whose speed drifts. @module */
import { percentile } from "../machine_limits.ts";

const ROUNDS = 21;

type MeasureRate = () => number | Promise<number>;

/** Returns the median of the ratios, with their quartiles. The sides take turns in going first. */
export async function compareRates(
  own: MeasureRate,
  reference: MeasureRate,
  rounds = ROUNDS,
): Promise<string> {
  const ratios: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const early = round % 2 === 0 ? await reference() : null;
    ratios.push(await own() / (early ?? await reference()));
  }

  const [low, median, high] = [0.25, 0.5, 0.75].map((at) => percentile(ratios, at).toFixed(2));
  return `${median} × (quartiles ${low} to ${high})`;
}

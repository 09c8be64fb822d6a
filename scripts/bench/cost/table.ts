/** The table that `deno task bench cost` prints. @module */
import { median } from "../commits.ts";

const COLUMNS = [
  "pentad",
  "release",
  "etcd",
  "corosync",
  "Pacemaker",
  "skeleton",
  "empty",
] as const;
/** The columns by which pentad's values are divided. */
const DIVISORS = ["release", "etcd", "skeleton", "empty"] as const;

/** The name of a program that is measured. */
export type Column = typeof COLUMNS[number];
/** A value for each program that is installed, and to which the row applies. */
export type Columns<T> = ReadonlyMap<Column, T>;

export function mapColumns<T, U>(
  columns: Columns<T>,
  convert: (value: T, column: Column) => U,
): Columns<U> {
  return new Map([...columns].map(([column, value]) => [column, convert(value, column)]));
}

/** Measures the programs in turns, so that other load on the host affects them alike. */
export async function inRounds<T, U>(
  columns: Columns<T>,
  rounds: number,
  measure: (value: T, round: number) => Promise<U>,
): Promise<Columns<readonly U[]>> {
  const samples = mapColumns(columns, (): U[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [column, value] of columns) samples.get(column)?.push(await measure(value, round));
  }
  return samples;
}

/**
 * Returns the median of each program's samples, followed by the ratios. A ratio is taken within each
 * round first, because the speed of a shared host changes from one round to the next.
 */
export function cellsOf(samples: Columns<readonly number[]>, digits: number): string[] {
  const own = samples.get("pentad") ?? [];
  const ratios = mapColumns(samples, (all) => all.map((value, at) => (own[at] ?? NaN) / value));
  return [
    ...COLUMNS.map((column) => medianText(samples.get(column), digits)),
    ...DIVISORS.map((column) => medianText(ratios.get(column), 2)),
  ];
}

function medianText(values: readonly number[] | undefined, digits: number): string {
  return values === undefined ? "-" : median(values).toFixed(digits);
}

export function printHead(): void {
  print("", [...COLUMNS, ...DIVISORS.map((column) => `× ${column}`)]);
}

export function printRow(name: string, digits: number, samples: Columns<readonly number[]>): void {
  print(name, cellsOf(samples, digits));
}

function print(name: string, cells: readonly string[]): void {
  console.log(name.padEnd(44) + cells.map((cell) => cell.padStart(11)).join(""));
}

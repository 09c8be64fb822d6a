/** The rows about idle nodes: their processor time and their memory. @module */
import { pause } from "../../../tests/support/local_cluster.ts";
import { residentMiB, spentBy } from "../commits.ts";
import { type Columns, mapColumns, printRow } from "./table.ts";

/** The kernel counts processor time in steps of 10 ms, so no observation is shorter than this. */
export const MINUTE_MS = 60_000;
/** pentad releases memory at intervals, so a single sample would depend on its moment. */
const MEMORY_SAMPLES = 30;

/** The IDs of the processes that each program has on one node. */
export type Processes = Columns<readonly number[]>;

function sumOf(pids: readonly number[], measure: (pid: number) => number): number {
  return pids.reduce((sum, pid) => sum + measure(pid), 0);
}

/** Returns the share of one processor that each program uses during the next `ms`, in percent. */
async function shares(processes: Processes, ms: number): Promise<Columns<number[]>> {
  const cpuMs = () => mapColumns(processes, (pids) => sumOf(pids, (pid) => spentBy(pid).cpuMs));
  const before = cpuMs();
  await pause(ms);
  return mapColumns(cpuMs(), (after, column) => [100 * (after - (before.get(column) ?? NaN)) / ms]);
}

/** Samples the memory of each program during the last minute of the next `ms`. */
async function memory(processes: Processes, ms: number): Promise<Columns<number[]>> {
  await pause(ms - MINUTE_MS);
  const samples = mapColumns(processes, (): number[] => []);
  for (let count = 0; count < MEMORY_SAMPLES; count++) {
    await pause(MINUTE_MS / MEMORY_SAMPLES);
    for (const [column, pids] of processes) samples.get(column)?.push(sumOf(pids, residentMiB));
  }
  return samples;
}

/** Measures for `ms`, and prints the rows for both profiles. */
export async function printIdle(
  when: string,
  ms: number,
  profiles: { readonly standard: Processes; readonly fast: Processes },
): Promise<void> {
  const results = await Promise.all(
    Object.entries(profiles).map(([name, processes]) =>
      Promise.all([name, shares(processes, ms), memory(processes, ms)])
    ),
  );
  console.log(`2 idle nodes, ${when}`);
  for (const [name, percent, mebibytes] of results) {
    printRow(`  ${name}: % of a processor`, 2, percent);
    printRow(`  ${name}: memory in the last minute, MiB`, 0, mebibytes);
  }
}

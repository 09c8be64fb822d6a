/** A service that records when it runs, and the check that it never ran twice at once. @module */
import type { LocalCluster } from "./local_cluster.ts";
import { promised } from "./promised.ts";

/**
 * Each run of a service writes the time to its own file, a hundred times a second, until it exits.
 */
export function ledgerOf({ folder }: LocalCluster, id: string): string {
  const loop = `while :; do echo $EPOCHREALTIME >> ${folder}/run-${id.slice(5)}-$$; ` +
    "read -t 0.01 -u 9; done";
  return `bash -c 'exec 9<> <(:); ${loop}'`;
}

/** Throws if two runs of a service overlap; returns how many there were. */
export function assertAlone({ folder }: LocalCluster, id: string): number {
  const names = Array.from(Deno.readDirSync(folder), ({ name }) => name)
    .filter((name) => name.startsWith(`run-${id.slice(5)}-`));
  const runs = names.map((name) => {
    const times = Deno.readTextFileSync(`${folder}/${name}`).trim().split("\n");
    return { from: Number(times[0]), to: Number(times.at(-1)) };
  }).sort((a, b) => a.from - b.from);
  for (const [at, { from }] of runs.entries()) {
    promised((runs[at - 1]?.to ?? 0) < from, `${id} ran twice`);
  }
  return runs.length;
}

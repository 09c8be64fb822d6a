/** The rows about writes: how long they take, and what they cost the leader. @module */
import { crowd, type Measured, median, spentBy } from "../commits.ts";
import { type Columns, inRounds, mapColumns, printRow } from "./table.ts";

const ROUNDS = 9;
/** Rounds before those that count, during which the runtime is still compiling the code in use. */
const WARM_ROUNDS = 3;
/** Number of files that each client writes before memory is measured: about 30,000 in all. */
const FILES_EACH = 470;
const SECONDS = 1.5;
const CLIENTS = 64;

/** The measurements of one burst of writes. */
interface Burst {
  readonly commitMs: number;
  readonly cpuMs: number;
  readonly rate: number;
  /** Number of writes, and the bytes that the leader wrote to disk for them. */
  readonly writes: number;
  readonly diskBytes: number;
}

async function burst({ pid, connect }: Measured, count: number, prefix: string): Promise<Burst> {
  const before = spentBy(pid);
  const { times, rate } = await crowd(connect, { count, prefix, seconds: SECONDS });
  const after = spentBy(pid);
  return {
    commitMs: median(times),
    cpuMs: (after.cpuMs - before.cpuMs) / times.length,
    rate,
    writes: times.length,
    diskBytes: after.disk - before.disk,
  };
}

/**
 * The mean over all rounds. A checkpoint of SQLite falls into about every second round, so a median
 * would count either all of them or none.
 */
function diskKB(bursts: readonly Burst[]): number {
  const sum = (key: keyof Burst) => bursts.reduce((total, each) => total + each[key], 0);
  return sum("diskBytes") / sum("writes") / 1000;
}

/** Measures and prints the rows for clusters of `nodes` nodes. */
export async function printWrites(nodes: number, clusters: Columns<Measured>): Promise<void> {
  const rounds = await inRounds(clusters, WARM_ROUNDS + ROUNDS, async (cluster, round) => ({
    one: await burst(cluster, 1, `one-round-${round}`),
    many: await burst(cluster, CLIENTS, `round-${round}`),
  }));
  const warm = mapColumns(rounds, (all) => all.slice(WARM_ROUNDS));
  const samples = (clients: "one" | "many", key: keyof Burst) =>
    mapColumns(warm, (all) => all.map((round) => round[clients][key]));
  const cold = mapColumns(rounds, ([first]) => [first?.one.commitMs ?? NaN]);
  const disk = mapColumns(warm, (all) => [diskKB(all.map(({ one }) => one))]);
  printRow(`${nodes} nodes: commit of 200 bytes, 1 client, ms`, 2, samples("one", "commitMs"));
  printRow("  the same, right after the start", 2, cold);
  printRow("  processor time of the leader, ms", 2, samples("one", "cpuMs"));
  printRow("  written to the leader's disk, KB", 1, disk);
  printRow(`${nodes} nodes: commits per second, ${CLIENTS} clients`, 0, samples("many", "rate"));
  printRow("  processor time of the leader, ms", 2, samples("many", "cpuMs"));
}

/** Writes the same number of files to each cluster, and to pentad's last. */
export async function fill(clusters: Columns<Measured>): Promise<void> {
  for (const cluster of [...clusters.values()].reverse()) {
    await Promise.all(Array.from({ length: CLIENTS }, async (_, lane) => {
      const writer = cluster.connect();
      for (let at = 0; at < FILES_EACH; at++) await writer.put(`file-${lane}-${at}`);
      writer.close();
    }));
  }
}

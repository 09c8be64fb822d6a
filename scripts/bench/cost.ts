/**
 * `deno task bench cost`: what pentad costs a host, as one table. Each row compares pentad with etcd,
 * if that is installed, and with two baselines on the same runtime (`baseline_node.ts`). Each round
 * measures all of them, one after the other, so that other load on the host affects them alike.
 *
 * @module
 */
import { pause } from "../../tests/support/local_cluster.ts";
import { executable, pentad } from "../../tests/support/pentad_command.ts";
import { startBaseline } from "./baseline.ts";
import { crowd, type Measured, median, residentMiB, spentBy, startPentad } from "./commits.ts";
import { startEtcd } from "./etcd.ts";
import { timeOf } from "./machine_limits.ts";

const ROUNDS = 9;
/** Rounds before those that count, during which the runtime is still compiling the code in use. */
const WARM_ROUNDS = 3;
/** Number of files that each client writes before memory is measured: about 30,000 in all. */
const FILES_EACH = 470;
const SECONDS = 1.5;
const CLIENTS = 64;
/**
 * Time after which a new cluster does nothing but send heartbeats. Until then, each thread still
 * collects the garbage of its start.
 */
const SETTLE_MS = 60_000;
/** Time after which the runtime has compiled most of the code that an idle daemon runs. */
const COMPILED_MS = 600_000;
/** An idle daemon collects garbage and compiles in bursts, so single minutes differ by half. */
const LONG_IDLE_MS = 660_000;
/**
 * The kernel counts processor time in steps of 10 ms, so an idle process is observed for a long
 * time.
 */
const IDLE_MS = 60_000;
const MEMORY_SAMPLES = 30;
const STATUS_RUNS = 41;

/** The columns: pentad, etcd (null if it is not installed), the skeleton, the empty program. */
type Sides = readonly [Measured, Measured | null, Measured, Measured];

function print(name: string, cells: readonly string[]): void {
  console.log(name.padEnd(46) + cells.map((cell) => cell.padStart(11)).join(""));
}

/** Prints one value for each side, and pentad's value divided by each of the others. */
function compare(name: string, digits: number, values: readonly (number | null)[]): void {
  const [own = null, ...others] = values;
  print(name, [
    ...values.map((value) => value?.toFixed(digits) ?? "-"),
    ...others.map((value) => own === null || value === null ? "-" : (own / value).toFixed(2)),
  ]);
}

/** One round's measurements for one side. */
interface Round {
  readonly commitMs: number;
  readonly cpuMs: number;
  /** Number of writes by the single client, and the bytes that the leader wrote to disk for them. */
  readonly writes: number;
  readonly diskBytes: number;
  readonly rate: number;
}

async function playRound({ pid, connect }: Measured, prefix: string): Promise<Round> {
  const before = spentBy(pid);
  const { times } = await crowd(connect, { count: 1, prefix: `one-${prefix}`, seconds: SECONDS });
  const after = spentBy(pid);
  const { rate } = await crowd(connect, { count: CLIENTS, prefix, seconds: SECONDS });
  return {
    commitMs: median(times),
    cpuMs: (after.cpuMs - before.cpuMs) / times.length,
    writes: times.length,
    diskBytes: after.disk - before.disk,
    rate,
  };
}

/**
 * The mean over all rounds. A checkpoint of SQLite falls into about every second round, so a median
 * would count either all of them or none.
 */
function diskKB(rounds: readonly Round[]): number | null {
  const sum = (key: keyof Round) =>
    rounds.slice(WARM_ROUNDS).reduce((total, each) => total + each[key], 0);
  return rounds.length === 0 ? null : sum("diskBytes") / sum("writes") / 1000;
}

async function commits(nodes: number, sides: Sides): Promise<void> {
  const rounds = sides.map((): Round[] => []);
  for (let round = 0; round < WARM_ROUNDS + ROUNDS; round++) {
    for (const [at, side] of sides.entries()) {
      if (side !== null) rounds[at]?.push(await playRound(side, `round-${round}`));
    }
  }
  const medians = (key: keyof Round) =>
    rounds.map((all) =>
      all.length === 0 ? null : median(all.slice(WARM_ROUNDS).map((each) => each[key]))
    );
  compare(`${nodes} nodes: commit of 200 bytes, 1 client, ms`, 2, medians("commitMs"));
  compare("  the same, right after the start", 2, rounds.map((all) => all[0]?.commitMs ?? null));
  compare("  processor time of the leader, ms", 2, medians("cpuMs"));
  compare("  written to the leader's disk, KB", 1, rounds.map(diskKB));
  compare(`  commits per second, ${CLIENTS} clients`, 0, medians("rate"));
}

/** Writes the same number of files to each side, and to pentad last. */
async function fill(sides: Sides): Promise<void> {
  for (const side of sides.filter((each) => each !== null).reverse()) {
    await Promise.all(Array.from({ length: CLIENTS }, async (_, lane) => {
      const writer = side.connect();
      for (let at = 0; at < FILES_EACH; at++) await writer.put(`file-${lane}-${at}`);
      writer.close();
    }));
  }
}

/** Returns the share of one processor that each side uses while it is idle, in percent. */
async function idleShares(sides: Sides, ms: number): Promise<readonly (number | null)[]> {
  const before = sides.map((side) => side && spentBy(side.pid).cpuMs);
  await pause(ms);
  return sides.map((side, at) =>
    side && 100 * (spentBy(side.pid).cpuMs - (before[at] ?? NaN)) / ms
  );
}

function memoryOf(sides: Sides): readonly (number | null)[] {
  return sides.map((side) => side && residentMiB(side.pid));
}

/** pentad releases memory at intervals, so a single sample would depend on its moment. */
async function idleMemory(sides: Sides): Promise<readonly (number | null)[]> {
  const samples: (readonly (number | null)[])[] = [];
  while (samples.length < MEMORY_SAMPLES) {
    await pause(IDLE_MS / MEMORY_SAMPLES);
    samples.push(memoryOf(sides));
  }
  return sides.map((side, at) => side && median(samples.map((sample) => sample[at] ?? NaN)));
}

/** Prints the mean processor time during the next `ms`, and the memory in the last minute of it. */
async function idle(when: string, ms: number, standard: Sides, fast: Sides): Promise<void> {
  const [memory, ...shares] = await Promise.all([
    pause(ms - IDLE_MS).then(() => idleMemory(standard)),
    idleShares(standard, ms),
    idleShares(fast, ms),
  ]);
  print(`2 idle nodes, ${when}`, []);
  compare("  % of a processor, standard", 2, shares[0]);
  compare("  % of a processor, fast", 2, shares[1]);
  compare("  memory in the last minute, MiB", 0, memory);
}

async function status(socket: string): Promise<void> {
  const [own, bare] = [[], []] as [number[], number[]];
  // Tests start the executable through a shell and env(1), which the bare runtime would not need.
  const file = executable();
  const program = file === null ? pentad() : [file];
  for (let run = 0; run < STATUS_RUNS; run++) {
    own.push(await timeOf([...program, "status", "--socket", socket]));
    bare.push(await timeOf([Deno.execPath(), "eval", "--no-config", "console.log(0)"]));
  }
  compare("pentad status, ms", 0, [median(own), null, null, median(bare)]);
}

/** Measures and prints the table. */
export async function benchCost(): Promise<void> {
  const running: Measured[] = [];
  const start = async (nodes: number, profile: "standard" | "fast", hasPeer = true) => {
    const own = await startPentad(nodes, { profile });
    running.push(own);
    const peer = hasPeer ? await startEtcd(nodes) : null;
    if (peer !== null) running.push(peer);
    const skeleton = await startBaseline(nodes, { form: "skeleton", profile });
    running.push(skeleton);
    const empty = await startBaseline(nodes, { form: "empty", profile });
    running.push(empty);
    return [own, peer, skeleton, empty] as const;
  };
  const closeAll = () => Promise.all(running.splice(0).map((each) => each.close()));
  print("", ["pentad", "etcd", "skeleton", "empty", "× etcd", "× skeleton", "× empty"]);
  try {
    for (const nodes of [3, 2]) {
      await commits(nodes, await start(nodes, "standard"));
      await closeAll();
    }
    const [standard, fast] = [await start(2, "standard"), await start(2, "fast", false)];
    const compiledAt = performance.now() + COMPILED_MS;
    const loaded = await start(2, "standard");
    await fill(loaded);
    await pause(SETTLE_MS);
    compare("memory a minute after 30,000 new files, MiB", 0, memoryOf(loaded));
    await idle("in their second minute", IDLE_MS, standard, fast);
    await pause(compiledAt - performance.now());
    await idle("in minutes 11 to 21", LONG_IDLE_MS, standard, fast);
    await status(standard[0].leader.socket);
  } finally {
    await closeAll();
  }
}

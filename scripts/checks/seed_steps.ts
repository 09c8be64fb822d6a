/** The steps that simulate clusters, each with a series of seeds that begins at `first`. @module */
import { RUN_SEEDS, type Step } from "./steps.ts";

/** A kind of simulation. */
interface Series {
  readonly name: string;
  /** The simulator, as a path below `scripts/`, and its flags. */
  readonly command: string;
  readonly count: number;
}

/** Each of these takes a few seconds. */
const SHORT_SERIES: readonly Series[] = [
  { name: "early takeovers of replicated disks", command: "sim/copies.ts --recovery", count: 10 },
  { name: "databases", command: "sim/databases.ts", count: 15 },
  { name: "addresses that expire", command: "sim/addresses.ts", count: 14 },
];

/** These are the first seeds of two steps of {@link listPairSeries}. */
const PAIR_SAMPLES: readonly Series[] = [
  { name: "orders in which a pair loses its parts", command: "sim/pairs.ts --orders", count: 15 },
  { name: "pairs", command: "sim/pairs.ts", count: 20 },
];

const FURTHER_SERIES: readonly Series[] = [
  { name: "shared disks", command: "sim/disks.ts", count: 30 },
  { name: "the witness moves", command: "sim/disks.ts --moves", count: 20 },
  { name: "the witness is no disk", command: "sim/disks.ts --remote", count: 30 },
  { name: "replicated disks", command: "sim/copies.ts", count: 60 },
  { name: "accidents with replicated disks", command: "sim/copies.ts --accidents", count: 15 },
  { name: "reboots with replicated disks", command: "sim/copies.ts --reboots", count: 10 },
  { name: "live migrations of volumes", command: "sim/volumes.ts", count: 500 },
  { name: "health checks", command: "sim/checks.ts", count: 10 },
  { name: "crowds, on 3 nodes and on 2 and witness", command: "sim.ts --usual --crowd", count: 20 },
  // On five nodes, a node may be reachable from only some of the others.
  { name: "crowds on 5 nodes", command: "sim.ts --crowd --nodes 5", count: 10 },
  {
    name: "groups, on 3 nodes and on 2 and witness",
    command: "sim.ts --usual --groups",
    count: 30,
  },
  { name: "instances and followers", command: "sim.ts --usual --instances", count: 10 },
];

/** The long series about pairs has 3,000 seeds. */
const PAIR_SERIES = { parts: 6, count: 500 };

/** Simulates `count` seeds on three nodes, and as many on a pair with a witness. */
export function usualSeeds(first: number, count: number): Step {
  return stepOf({ name: "3 nodes, and 2 and witness", command: "sim.ts --usual", count }, first);
}

/** The simulations of the first tier. */
export function listShortSeeds(first: number): Step[] {
  return SHORT_SERIES.map((series) => stepOf(series, first));
}

/** Simulates a few pairs that lose their parts. */
export function listPairSamples(first: number): Step[] {
  return PAIR_SAMPLES.map((series) => stepOf(series, first));
}

/** Simulates all other kinds of clusters. */
export function furtherSeeds(first: number): Step[] {
  return FURTHER_SERIES.map((series) => stepOf(series, first));
}

/** Plays every order in which a pair loses its parts, and a long series of seeds about pairs. */
export function listPairSeries(first: number): Step[] {
  const orders = {
    name: "every order in which a pair loses its parts",
    arguments: [...RUN_SEEDS, "scripts/sim/pairs.ts", "--orders", "--seed", String(first)],
  };
  const { parts, count } = PAIR_SERIES;
  const seeds = Array.from({ length: parts }, (_, at) => {
    const name = `pairs, ${at + 1} of ${parts}`;
    return stepOf({ name, command: "sim/pairs.ts", count }, first + at * count);
  });
  return [orders, ...seeds];
}

function stepOf({ name, command, count }: Series, first: number): Step {
  const words = `scripts/${command} --seed ${first} --count ${count}`.split(" ");
  return { name: `${count} seeds: ${name}`, arguments: [...RUN_SEEDS, ...words], show: true };
}

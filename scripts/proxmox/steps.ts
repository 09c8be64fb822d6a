/** Plays one step, which is a command, a power cut or a host's return, and checks its result. @module */
import { nameProgram } from "../../mod/base/proxmox/drives.ts";
import { poll, sleep } from "../../mod/host/waiting.ts";
import { must } from "../lab/shell.ts";
import { awaitSides, type Cluster, mapSides, type Side, type Twins } from "./cluster.ts";
import { findAcceptedRefusal } from "./differences.ts";
import type { DrawnStep } from "./draw.ts";
import { type Guests, TREE } from "./guests.ts";
import type { CommandResult } from "./host.ts";
import { takeInventory } from "./inventory.ts";
import { compareListings, compareResults, hasFailed } from "./judge.ts";
import type { Difference, Pairs } from "./pairs.ts";
import type { Pair } from "./situation.ts";
import type { Verdict } from "./state.ts";
import { listCurrentDrives } from "./writes.ts";

const WRITES_BEFORE_CUT_MS = 4000;
const RETURN_PATIENCE = { limitMs: 900_000, everyMs: 5000 };

export interface TimedResult extends CommandResult {
  readonly command: string;
  readonly node: string;
  readonly seconds: number;
}

export interface Outcome {
  readonly differences: readonly Difference[];
  readonly results?: Twins<TimedResult>;
  /** The verdict if there is no difference; `same` by default. */
  readonly verdict?: Verdict;
  /** The pairs that are no longer twins, although nothing is wrong. */
  readonly diverged?: readonly number[];
}

export function listTouched({ pair, others = [] }: DrawnStep): number[] {
  return [...pair ? [pair.number] : [], ...others];
}

export function formatCommand(cluster: Cluster, step: DrawnStep, side: Side): string {
  const idOf = (pair = NaN) => cluster.vmid(pair, side);
  return step.command({
    program: step.pair ? nameProgram(step.pair) : "",
    storage: cluster.storages[side].id,
    id: idOf(step.pair?.number),
    newId: idOf(step.others?.[0]),
    idOf,
    volume: ({ guests }, key) => listCurrentDrives(guests[side], new RegExp(`^${key}$`))[0]?.source,
  }).trim();
}

export async function playCommand(pairs: Pairs, step: DrawnStep): Promise<Outcome> {
  const { cluster, state, guests: before } = pairs;
  const { pair, kind } = step;
  const touched = listTouched(step);
  if (pair && step.needsHa) await pairs.addToHa(pair);
  if (pair?.isRunning) await pairs.write(pair);

  const { value: results, lost } = await whileCounting(
    pairs,
    pair && step.underWrites ? [pair] : [],
    async () => {
      const results = await awaitSides((side) => runCommand(cluster, step, side));
      if (Object.values(results).some(hasFailed)) await pairs.refresh();
      else await pairs.settle(touched, step.target);
      return results;
    },
  );

  const isRefused = hasFailed(results.candidate);

  if (pair && step.isBackup) {
    const { number, kind, node } = pair;
    state.backups = state.backups.filter((each) => each.number !== number);
    if (!isRefused) state.backups.push({ number, kind, node, isOrphan: false });
  }

  const unequal = compareResults(results);
  const isAccepted = isRefused &&
    findAcceptedRefusal(`${kind}: ${results.candidate.command}`, results.candidate.output) !==
      undefined;
  if (pair && step.rewinds && !isAccepted) pairs.rewind(pair.number);
  const areTwins = unequal.length === 0 || step.isCandidateOnly === true;
  const texts = [
    ...isAccepted ? [] : unequal,
    ...kind === "pvesm list" ? compareListings(results) : [],
    ...isRefused ? [] : touched.flatMap((number) => listNewFailures(pairs, number, before)),
  ];
  const differences = [
    ...texts.flatMap((text) => touched.map((pair) => ({ pair, text }))),
    ...lost,
    ...await pairs.check(touched, { areTwins }),
  ];
  const verdict = isAccepted
    ? "accepted"
    : isRefused === (step.mustFail ?? false)
    ? "same"
    : "untested";
  return { differences, results, verdict, diverged: areTwins ? [] : touched };
}

/** Cuts the second host's power while its guests write, and waits for them on the first. */
export async function cutPower(
  pairs: Pairs,
  all: readonly Pair[],
  command: string,
): Promise<Outcome> {
  const { cluster } = pairs;
  const running = all.filter(({ isRunning }) => isRunning);
  for (const pair of running) {
    if (pair.node === cluster.second.name) await pairs.addToHa(pair);
  }
  for (const pair of running) await pairs.write(pair);

  const { lost } = await whileCounting(pairs, running, async (stopCounting) => {
    await sleep(WRITES_BEFORE_CUT_MS);
    await must("sh", "-c", command);
    cluster.isSecondOff = true;
    stopCounting();
    await cluster.second.disconnect();
  });

  const numbers = all.map(({ number }) => number);
  await pairs.settle(numbers, cluster.first.name);
  return { differences: [...lost, ...await pairs.check(numbers)] };
}

/** Boots the second host, which must catch up with all that has happened. */
export async function restorePower(
  pairs: Pairs,
  numbers: readonly number[],
  command: string,
): Promise<Outcome> {
  const { cluster } = pairs;
  await must("sh", "-c", command);
  cluster.isSecondOff = false;

  const hasCaughtUp = async () => {
    await cluster.second.must(`test -e ${TREE}storage.cfg`);
    const { volumes } = await takeInventory(cluster);
    return volumes.every(({ id, copies }) =>
      !id.startsWith(`${cluster.storages.candidate.id}:`) || copies.length === 2
    );
  };
  await poll(() => hasCaughtUp().catch(() => false), RETURN_PATIENCE);
  await pairs.settle(numbers);
  return { differences: await pairs.check(numbers) };
}

async function runCommand(cluster: Cluster, step: DrawnStep, side: Side): Promise<TimedResult> {
  const { first, second, isSecondOff } = cluster;
  if (side === "reference" && step.isCandidateOnly) {
    return { code: 0, output: "", command: "", node: first.name, seconds: 0 };
  }

  // New candidates go to the second host, so that twins do not compete for a processor.
  const node = side === "reference" || isSecondOff
    ? first.name
    : step.pair?.node ?? step.node ?? second.name;
  if (step.pair?.kind === "vm" && step.pair.isRunning) {
    // After a restart, the cleanup for the former QEMU may hold this lock for 30 s, without a task.
    const lock = `/var/lock/qemu-server/lock-${cluster.vmid(step.pair.number, side)}.conf`;
    await cluster.host(node).run(`flock --wait 60 ${lock} true`);
  }

  const command = formatCommand(cluster, step, side);
  const began = performance.now();
  const result = await cluster.host(node).run(command);
  return { ...result, command, node, seconds: (performance.now() - began) / 1000 };
}

async function whileCounting<Value>(
  pairs: Pairs,
  writers: readonly Pair[],
  work: (stopCounting: () => void) => Promise<Value>,
) {
  const controller = new AbortController();
  const counting = Promise.all(writers.map((pair) => pairs.keepCounting(pair, controller.signal)));
  const stop = () => controller.abort();
  const value = await work(stop).finally(stop);
  return { value, lost: (await counting).flat() };
}

/** HA repeats a task that has failed, which no exit code shows. */
function listNewFailures(pairs: Pairs, number: number, before: Guests): string[] {
  const { reference, candidate } = mapSides((side) => {
    const known = pairs.find(number, before)[side]?.failedTasks;
    return pairs.find(number)[side]?.failedTasks.filter((task) =>
      known?.includes(task) === false
    ) ?? [];
  });
  return reference.length > 0 ? [] : candidate.map((task) => `a task has failed: ${task}`);
}

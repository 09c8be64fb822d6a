/** One comparison: decides which step comes next, reports each, and cleans up. @module */
import { Prng } from "../../mod/base/prng.ts";
import { VMID_COUNT } from "./cluster.ts";
import { type DrawnStep, drawStep, listPossibleSteps, type PastStep } from "./draw.ts";
import { removeFolder } from "./fixtures.ts";
import type { Pairs } from "./pairs.ts";
import { type Situation, SPARE_PAIR } from "./situation.ts";
import { countCommands, saveState, type Verdict } from "./state.ts";
import { cutPower, listTouched, type Outcome, playCommand, restorePower } from "./steps.ts";
import { canCount } from "./writes.ts";

export const POWER_STEPS: readonly string[] = ["power cut", "power on"];

const PAIRS_MAX = 8;
const RUNNING_MAX = 3;
const OUTPUT_LINES = 12;

export interface RunOptions extends Pick<Situation, "template" | "rootMib"> {
  readonly seed: number;
  readonly commands: number;
  /** The kind of each step; null if they are drawn. */
  readonly steps: readonly string[] | null;
  /** The host is off for a third of each `period` commands. */
  readonly power: { readonly cut: string; readonly boot: string; readonly period: number } | null;
  readonly statePath: string;
  readonly stopsAtDifference: boolean;
  readonly isVerbose: boolean;
}

export class Run {
  readonly #pairs: Pairs;
  readonly #options: RunOptions;

  constructor(pairs: Pairs, options: RunOptions) {
    this.#pairs = pairs;
    this.#options = options;
  }

  /** Returns false if it has stopped at a difference. */
  async play(signal: AbortSignal): Promise<boolean> {
    const { state } = this.#pairs;
    let unremovable = 0;
    await this.#pairs.refresh();
    while (countCommands(state) < this.#options.commands && !signal.aborted) {
      if (state.spoiled.length > unremovable) {
        await this.#pairs.removeSpoiled();
        await this.#pairs.refresh();
        unremovable = state.spoiled.length;
      }
      const verdict = await this.#playNext();
      if (verdict === undefined) break;
      if (verdict === "DIFFERENT" && this.#options.stopsAtDifference) return false;
    }
    return true;
  }

  /** Checks all pairs once more, and removes them. Returns false if a guest or a volume is left. */
  async finish(): Promise<boolean> {
    const pairs = this.#pairs;
    const { cluster, state } = pairs;
    if (cluster.isSecondOff) await this.#restorePower();
    else {
      const numbers = this.#listSound();
      await this.#record(
        { kind: "last check", circumstances: [] },
        numbers,
        async () => ({ differences: await pairs.check(numbers) }),
      );
    }

    let isClean = false;
    await this.#record({ kind: "cleanup", circumstances: [] }, state.owned, async () => {
      const left = await pairs.removeSpoiled();
      isClean = left.length === 0;
      return {
        differences: [
          ...left.map((id) => ({ text: `${id} cannot be removed` })),
          ...await pairs.check([]),
        ],
        diverged: state.spoiled,
      };
    });
    if (isClean) await removeFolder(cluster);
    return isClean;
  }

  async #playNext(): Promise<Verdict | undefined> {
    const { cluster, state } = this.#pairs;
    const { power, steps } = this.#options;
    if (steps !== null) return await this.#playGiven(steps[state.history.length]);
    if (power !== null) {
      const sinceCut = countCommands(state) - (state.cutAt ?? -power.period / 2);
      if (cluster.isSecondOff && sinceCut >= power.period / 3) return await this.#restorePower();
      if (sinceCut >= power.period) {
        await this.#startWriters();
        return await this.#cutPower();
      }
    }
    const step = drawStep(this.#describe(), state.history);
    return step && await this.#playCommand(step);
  }

  async #playGiven(kind: string | undefined): Promise<Verdict | undefined> {
    if (kind === undefined) return undefined;
    if (kind === "power cut") return await this.#cutPower();
    if (kind === "power on") return await this.#restorePower();
    const step = drawStep(this.#describe({ isUnlimited: true }), this.#pairs.state.history, kind);
    if (step !== undefined) return await this.#playCommand(step);
    return await this.#record(
      { kind, circumstances: ["impossible"] },
      [],
      () => Promise.resolve({ differences: [], verdict: "untested" }),
    );
  }

  #playCommand(step: DrawnStep): Promise<Verdict> {
    const { state } = this.#pairs;
    const touched = listTouched(step);
    state.owned = [...new Set([...state.owned, ...touched])];
    return this.#record(step, touched, () => playCommand(this.#pairs, step));
  }

  /** Makes sure that the second host has a machine and a container that write. */
  async #startWriters(): Promise<void> {
    const { cluster } = this.#pairs;
    for (const kind of ["vm", "ct"]) {
      const now = this.#describe({ isUnlimited: true });
      const pairs = now.pairs.filter(({ node, guests, ...pair }) =>
        pair.kind === kind && node === cluster.second.name &&
        canCount({ ...guests.candidate, isRunning: true })
      );
      const step = listPossibleSteps({ ...now, pairs }).findLast((each) =>
        [`${kind} create`, `${kind} start`].includes(each.kind)
      );
      if (step && !pairs.some(({ isRunning }) => isRunning)) await this.#playCommand(step);
    }
  }

  #cutPower(): Promise<Verdict> {
    const { state } = this.#pairs;
    const all = this.#pairs.list();
    state.cutAt = countCommands(state);
    return this.#record(
      { kind: "power cut", circumstances: [] },
      this.#listSound(),
      () => cutPower(this.#pairs, all, this.#options.power?.cut ?? ""),
    );
  }

  #restorePower(): Promise<Verdict> {
    const numbers = this.#listSound();
    return this.#record(
      { kind: "power on", circumstances: [] },
      numbers,
      () => restorePower(this.#pairs, numbers, this.#options.power?.boot ?? ""),
    );
  }

  #listSound(): number[] {
    const { owned, spoiled } = this.#pairs.state;
    return owned.filter((number) => !spoiled.includes(number));
  }

  #describe({ isUnlimited = false } = {}): Situation {
    const { cluster, state } = this.#pairs;
    const { seed, template, rootMib } = this.#options;
    const number = state.history.length + 1;
    const random = new Prng(seed * 2 ** 20 + number);
    // A guest rests while another one uses its volume.
    const pairs = this.#pairs.list().filter((pair) =>
      cluster.isOn(pair.node) && (pair.isTemplate || !pair.hasDependents)
    );
    const freePair = Array(VMID_COUNT / 2).keys().find((each) =>
      !state.owned.includes(each) && !Object.values(this.#pairs.find(each)).some(Boolean)
    );
    // The guests that wait for the second host count too, in part.
    const hasRoom = pairs.length < (cluster.isSecondOff ? PAIRS_MAX - 3 : PAIRS_MAX);
    return {
      number,
      nodes: cluster.hosts.map(({ name }) => name),
      pairs,
      backups: state.backups.filter(({ node }) => cluster.isOn(node)),
      spares: state.spares,
      areSparesLent: this.#pairs.listDependents(SPARE_PAIR).length > 0,
      freePair: isUnlimited || hasRoom ? freePair : undefined,
      mayStart: isUnlimited || pairs.filter(({ isRunning }) => isRunning).length < RUNNING_MAX,
      reference: cluster.storages.reference.id,
      isZfs: cluster.storages.reference.poolKind === "zfs",
      folder: cluster.folder,
      template,
      rootMib,
      pick: (items) => random.pick(items),
    };
  }

  /** Plays a step. Its pairs count as spoiled meanwhile, in case the run is killed. */
  async #record(
    { kind, circumstances }: PastStep,
    touched: readonly number[],
    play: () => Promise<Outcome>,
  ): Promise<Verdict> {
    const { cluster, state } = this.#pairs;
    const { spoiled } = state;
    state.spoiled = [...spoiled, ...touched];
    saveState(this.#options.statePath, state);

    const began = performance.now();
    const outcome = await play().catch((error): Outcome => ({
      differences: [{ text: error.message }],
      diverged: touched,
    }));
    const { differences, diverged = [], results } = outcome;
    const verdict = differences.length > 0 ? "DIFFERENT" : outcome.verdict ?? "same";
    const suspects = [...spoiled, ...diverged, ...differences.map(({ pair }) => pair)];
    state.spoiled = state.owned.filter((number) => suspects.includes(number));
    state.isSecondOff = cluster.isSecondOff;
    state.history.push({ kind, circumstances, verdict });
    saveState(this.#options.statePath, state);

    const vmids = touched.length > 2
      ? []
      : touched.map((number) => cluster.vmid(number, "candidate"));
    const times = [
      results?.reference.seconds,
      results?.candidate.seconds,
      (performance.now() - began) / 1000,
    ];
    console.log([
      String(state.history.length).padStart(4),
      new Date().toTimeString().slice(0, 8),
      ...times.map((seconds) => (seconds ? seconds.toFixed(1) : "-").padStart(6)),
      verdict.padEnd(9),
      kind,
      ...vmids,
      ...circumstances,
    ].join(" "));
    if (this.#options.isVerbose || !["same", "accepted"].includes(verdict)) printEvidence(outcome);
    return verdict;
  }
}

function printEvidence({ differences, results }: Outcome): void {
  const lines = [...new Set(differences.map(({ text }) => `! ${text}`))];
  for (const { node, command, output } of results ? Object.values(results) : []) {
    if (command !== "") {
      lines.push(`${node}# ${command}`, ...output.trim().split("\n").slice(-OUTPUT_LINES));
    }
  }
  for (const line of lines) console.log(`       ${line}`);
}

/**
 * Tries the cells of the table of features against states, and compares the table with what
 * happened and with what `pentad status` printed.
 *
 * @module
 */
import { EXIT } from "../../../mod/base/problem/exit.ts";
import {
  type Availability,
  type FeatureName,
  FEATURES,
  PAIR_STATES,
  type PairState,
} from "../../../mod/explain/states/feature_table.ts";
import { pause } from "../../support/local_cluster.ts";

/** How long a feature that should work may take on a busy machine. */
const WORKS_LIMIT_S = 240;
const POLL_MS = 500;
/** Matches the error of a command that has waited until the end of its `--wait`. */
const GAVE_UP = /\bcode +(node\.timeout|ha\.not-reached)|\bwhy +waiting for/;

/** Uses one feature on a pair that is in some state, and returns what became of it. */
export type Trial<Pair> = (pair: Pair, cell: Cell) => Promise<Availability>;

type Effect = () => boolean | Promise<boolean>;

export interface CommandResult {
  readonly code: number;
  readonly said: string;
}

/** One feature in one state. The table only decides how long to watch, never the outcome. */
export class Cell {
  readonly expected: Availability;
  /** The last error of a command, for the log. */
  detail = "";

  constructor(feature: FeatureName, state: PairState) {
    this.expected = FEATURES[feature].cells[state];
  }

  /** `patienceS` must be longer than the feature takes when it works. */
  async watch(effect: Effect, patienceS: number): Promise<Availability> {
    const end = performance.now() + 1000 * this.#chooseLimitS(patienceS);
    while (!await effect()) {
      if (performance.now() > end) return "waits";
      await pause(POLL_MS);
    }
    return "works";
  }

  /** Gives a command, with the seconds for its `--wait`, and watches for its effect. */
  async command(
    run: (waitS: string) => Promise<CommandResult>,
    effect: Effect,
    patienceS = 15,
  ): Promise<Availability> {
    const { code, said } = await run(`${this.#chooseLimitS(patienceS)}`);
    // A command may do its work, and then say that the service is not protected.
    if (code === EXIT.ok || code === EXIT.degraded) return await this.watch(effect, patienceS);

    this.detail = said.replace(/\s+/g, " ").slice(-400);
    if (await effect()) throw new Error(`the command failed, but had its effect: ${said}`);
    return GAVE_UP.test(said) ? "waits" : "refuses";
  }

  #chooseLimitS(patienceS: number): number {
    return this.expected === "works" ? Math.max(WORKS_LIMIT_S, patienceS) : patienceS;
  }
}

/** Collects the cells of one state that are wrong. */
export class StateVisit<Pair> {
  readonly faults: string[] = [];
  readonly #pair: Pair;
  readonly #state: PairState;
  readonly #status: string;

  /** `status` is what `pentad status` prints in this state. */
  constructor(pair: Pair, state: PairState, status: string) {
    this.#pair = pair;
    this.#state = state;
    this.#status = status;
  }

  async tryTogether(trials: Partial<Record<FeatureName, Trial<Pair>>>): Promise<void> {
    await Promise.all(listTrials(trials).map(([feature, trial]) => this.#try(feature, trial)));
  }

  async tryInTurn(trials: Partial<Record<FeatureName, Trial<Pair>>>): Promise<void> {
    for (const [feature, trial] of listTrials(trials)) await this.#try(feature, trial);
  }

  async #try(feature: FeatureName, trial: Trial<Pair>): Promise<void> {
    const [cell, began] = [new Cell(feature, this.#state), performance.now()];
    const seen = await Promise.try(trial, this.#pair, cell).catch((error) =>
      `fails: ${error}`.slice(0, 1500)
    );
    const announced = readAnnouncement(this.#status, FEATURES[feature].title);
    const seconds = Math.round((performance.now() - began) / 1000);

    const name = `${this.#state}, ${feature}`;
    if (seen === cell.expected && seen === announced) {
      return console.log(`${name}: ${seen} (${seconds} s) ${cell.detail.slice(-60)}`.trim());
    }
    const fault = `${name}: ${seen}, but the table says "${cell.expected}", and status says ` +
      `"${announced}" (${seconds} s) ${cell.detail}`;
    console.log(`WRONG ${fault}`);
    this.faults.push(fault);
  }
}

function listTrials<Pair>(trials: Partial<Record<FeatureName, Trial<Pair>>>) {
  return Object.entries(trials) as [FeatureName, Trial<Pair>][];
}

/** Reads from the output of `pentad status` what becomes of a feature, as its reader would. */
export function readAnnouncement(status: string, title: string): Availability {
  const notes = [...status.matchAll(/ha\.features-limited +(.*?) +fix:/g)];
  for (const clause of notes.flatMap(([, note = ""]) => note.split("; "))) {
    const titles = clause.replace(/ wait$/, "").split(/, | and |pentad refuses /);
    if (titles.includes(title)) return clause.endsWith(" wait") ? "waits" : "refuses";
  }
  return "works";
}

/** Returns the states that the command line names after `--`; all of them if it names none. */
export function selectStates(states: readonly PairState[]): readonly PairState[] {
  // With a misspelled name, a walk would visit nothing, and pass.
  const unknown = Deno.args.find((word) => !Object.hasOwn(PAIR_STATES, word));
  if (unknown !== undefined) throw new Error(`there is no state "${unknown}"`);

  return states.filter((state) => Deno.args.length === 0 || Deno.args.includes(state));
}

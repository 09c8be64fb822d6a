/**
 * Simulates the helper script in `mod/daemon/copies/helper.ts`, which asks the daemon about a
 * replicated disk and waits for the answer. DRBD runs it as a handler, and pentad runs it before
 * making a host the primary.
 *
 * @module
 */
import type { Prng } from "../../../../mod/base/prng.ts";
import type { CopyEvent, CopyQuestion } from "../../../../mod/storage/mod.ts";
import { draw, type Range } from "../../../../mod/sim/options.ts";
import type { World } from "../../../../mod/sim/world.ts";

const START_MS: Range = [1, 60];
/** Time from the daemon's answer until a process has read it. */
const ANSWER_MS: Range = [0.1, 15];

interface Helper {
  readonly question: CopyQuestion;
  /** Receives the exit status; null if the process was killed by a signal. */
  readonly onEnd: (status: number | null) => void;
}

export class HelperProcesses {
  readonly #world: World;
  readonly #prng: Prng;
  #waiting: readonly Helper[] = [];
  #started = 0;
  /**
   * If set, the next helper process exits immediately with this status (null means killed by a
   * signal). If undefined, it runs normally.
   */
  #death: number | null | undefined;
  /** Number of helper processes that have died before receiving an answer. */
  deaths = 0;
  /**
   * Called whenever a helper process sends a new query. The simulated daemon sets this callback.
   */
  onQuestion: () => void = nothing;

  constructor(world: World, host: string) {
    this.#world = world;
    this.#prng = world.prng(`helpers ${host}`);
  }

  get questions(): readonly CopyQuestion[] {
    return this.#waiting.map(({ question }) => question);
  }

  /** Starts a helper process; returns a function that kills it. */
  start(
    { event, about }: { readonly event: CopyEvent; readonly about: string },
    onEnd: Helper["onEnd"],
  ): () => void {
    const helper = { question: { event, about, id: String(++this.#started) }, onEnd };
    let isKilled = false;
    this.#world.after(draw(this.#prng, START_MS), () => {
      if (isKilled) return;
      this.#waiting = [...this.#waiting, helper];
      if (this.#death === undefined) return this.onQuestion();
      const status = this.#death;
      this.#death = undefined;
      this.die(status);
    });
    return () => {
      isKilled = true;
      this.#waiting = this.#waiting.filter((each) => each !== helper);
    };
  }

  /**
   * Delivers the daemon's answer. All helper processes read from the same pipe, so a random one
   * receives it, and discards it if it was meant for another process.
   */
  answer(id: string, status: number): void {
    this.#world.after(draw(this.#prng, ANSWER_MS), () => {
      const reader = this.#prng.pick(this.#waiting);
      if (reader?.question.id === id) this.#end(reader, status);
    });
  }

  /**
   * Makes a waiting helper process (or, if there is none, the next one to start) exit with this
   * status; null kills it with a signal.
   */
  die(status: number | null): void {
    const [helper] = this.#waiting;
    if (helper === undefined) return void (this.#death = status);
    this.deaths++;
    this.#end(helper, status);
  }

  powerOff(): void {
    this.#waiting = [];
    this.#death = undefined;
  }

  #end(helper: Helper, status: number | null): void {
    this.#waiting = this.#waiting.filter((each) => each !== helper);
    helper.onEnd(status);
  }
}

function nothing(): void {
  // Intentionally empty: this is the callback when no daemon is running.
}

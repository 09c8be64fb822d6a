/** Sequential programs in virtual time, so that a model reads like the code that it follows. @module */
import type { Millis } from "../../../../mod/base/time.ts";
import type { World } from "../../../../mod/sim/world.ts";

/** Yields how long it sleeps. */
export type Task<Result = void> = Generator<Millis, Result, void>;

/** A failure that the simulated program expects, unlike a bug in the model. */
export class Refusal extends Error {}

export interface Job {
  outcome: "done" | "failed" | null;
}

/** Tasks that die together. */
export class TaskGroup {
  readonly #world: World;
  readonly #jobs = new Set<Job>();

  constructor(world: World) {
    this.#world = world;
  }

  spawn(task: Task<unknown>): Job {
    const job: Job = { outcome: null };
    const steps = attempt(task);
    const next = this.#world.after(0, () => {
      if (job.outcome !== null) return;
      const step = steps.next();
      if (!step.done) return this.#world.move(next, this.#world.now + step.value);
      job.outcome = step.value ? "done" : "failed";
      this.#jobs.delete(job);
    });
    this.#jobs.add(job);
    return job;
  }

  kill(): void {
    for (const job of this.#jobs) job.outcome = "failed";
    this.#jobs.clear();
  }
}

/** Runs tasks one at a time. */
export class Queue {
  readonly #group: TaskGroup;
  #last: Job = { outcome: "done" };
  #offered: Task<unknown> | null = null;

  constructor(group: TaskGroup) {
    this.#group = group;
  }

  add(task: Task<unknown>): Job {
    return this.#last = this.#group.spawn(this.#follow(this.#last, task));
  }

  /** Adds a task, unless an offered one is still waiting. */
  offer(task: Task<unknown>): void {
    if (this.#offered === null) this.add(this.#offered = task);
  }

  *#follow(before: Job, task: Task<unknown>): Task {
    yield* waitUntil(() => before.outcome !== null);
    if (task === this.#offered) this.#offered = null;
    yield* task;
  }
}

/** Waits for a job of another group, and fails with it. */
export function* join(job: Job): Task {
  yield* waitUntil(() => job.outcome !== null);
  if (job.outcome === "failed") throw new Refusal();
}

/** Returns false if the task is refused. */
export function* attempt(task: Task<unknown>): Task<boolean> {
  try {
    yield* task;
    return true;
  } catch (error) {
    if (error instanceof Refusal) return false;
    throw error;
  }
}

/** Returns false if the time has run out. Looks ever more rarely, which keeps long waits cheap. */
export function* waitUntil(isMet: () => boolean, limitMs = Infinity): Task<boolean> {
  for (let waited = 0; !isMet();) {
    if (waited > limitMs) return false;
    const pause = Math.min(5 + waited / 2, 250);
    waited += pause;
    yield pause;
  }
  return true;
}

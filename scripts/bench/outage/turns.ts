/** Shares the processors among clusters that run side by side. @module */

/** Lets a few busy tasks run together, and a sensitive one alone. */
export class Turns {
  readonly #places: number;
  readonly #waiting: { readonly places: number; readonly admit: () => void }[] = [];
  #taken = 0;

  constructor(places: number) {
    this.#places = places;
  }

  /** Runs `task` once there are enough free places. */
  shared<T>(task: () => Promise<T>, places = 1): Promise<T> {
    return this.#run(places, task);
  }

  /** Runs `task` while no other one runs. */
  alone<T>(task: () => Promise<T>): Promise<T> {
    return this.#run(this.#places, task);
  }

  async #run<T>(places: number, task: () => Promise<T>): Promise<T> {
    await new Promise<void>((admit) => {
      this.#waiting.push({ places, admit });
      this.#admit();
    });
    try {
      return await task();
    } finally {
      this.#taken -= places;
      this.#admit();
    }
  }

  /**
   * The oldest task goes first. If it is a shared one, younger shared ones go with it, so that no
   * place stays empty in front of a task that runs alone.
   */
  #admit(): void {
    const [oldest] = this.#waiting;
    for (const task of this.#waiting.filter(({ places }) => places === oldest?.places)) {
      if (this.#taken + task.places > this.#places) return;
      this.#taken += task.places;
      this.#waiting.splice(this.#waiting.indexOf(task), 1);
      task.admit();
    }
  }
}

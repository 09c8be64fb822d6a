/** Distinguishes a quiet stream from a hung daemon. @module */
import { ProblemError } from "../../base/problem/problem.ts";

/** Aborts a stream on which no data has arrived for `limitMs`. */
export class Silence {
  readonly #limitMs: number;
  readonly #controller = new AbortController();
  #timer: ReturnType<typeof setTimeout>;

  constructor(limitMs: number) {
    this.#limitMs = limitMs;
    this.#timer = this.#start();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Passes bytes through unchanged; each chunk restarts the timeout. */
  watch(): TransformStream<Uint8Array, Uint8Array> {
    return new TransformStream({
      transform: (piece, controller) => {
        this.end();
        this.#timer = this.#start();
        controller.enqueue(piece);
      },
      flush: () => this.end(),
      cancel: () => this.end(),
    });
  }

  end(): void {
    clearTimeout(this.#timer);
  }

  #start(): ReturnType<typeof setTimeout> {
    return setTimeout(() => {
      const why = `no data or keepalive for ${this.#limitMs / 1000} s`;
      this.#controller.abort(new ProblemError("node.timeout", why));
    }, this.#limitMs);
  }
}

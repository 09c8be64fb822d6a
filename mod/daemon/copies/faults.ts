/** Reports the errors of a service that retries all its work on the next tick. @module */
import type { Recorder } from "../recorder/event_log.ts";

export class RepeatedFaults {
  readonly #recorder: Pick<Recorder, "write">;
  readonly #what: string;
  #last = "";

  /** Creates an error reporter for one service; `what` is the service's name in log messages. */
  constructor(recorder: Pick<Recorder, "write">, what: string) {
    this.#recorder = recorder;
    this.#what = what;
  }

  /** Reports an error, unless it is the same as the previous one. */
  report(error: unknown): void {
    const why = error instanceof Error ? error.message : String(error);
    if (why === this.#last) return;
    this.#last = why;
    const text = `${this.#what}: ${why}`;
    this.#recorder.write({ stream: "storage", text, routine: false, code: null });
  }
}

/**
 * Sequences of disk calls, written as generators: `yield` a call and receive its result. Nothing
 * here blocks: a procedure is suspended until the result of its call arrives as an event. So the
 * order of events alone determines what happens, in the daemon and in the simulator alike.
 *
 * @module
 */
import { after, earliest, type Instant, type Millis, NEVER } from "../base/time.ts";
import type { ReservationState } from "../host/ports.ts";
import type { DiskCall, DiskResult } from "./events.ts";

/**
 * What a procedure (a generator of disk calls) can yield: a call on its own disk or on another one,
 * or a pause.
 */
export type ProcedureStep =
  | DiskCall
  | { readonly call: "pause"; readonly ms: Millis }
  | { readonly call: "at"; readonly disk: number; readonly what: DiskCall };
/** A sequence of calls that returns a `T`. */
export type Procedure<T> = Generator<ProcedureStep, T, DiskResult>;

interface Running {
  readonly disk: number;
  readonly procedure: Procedure<void>;
}

/** Provides the current time, and performs the disk calls that generator functions yield. */
export interface CallSink {
  now(): Instant;
  call(disk: number, tag: number, call: DiskCall): void;
}

/** Runs procedures (generators that yield disk calls); each has at most one call outstanding. */
export class Procedures {
  readonly #sink: CallSink;
  readonly #calls = new Map<number, Running>();
  #pauses: { readonly at: Instant; readonly running: Running }[] = [];
  #tag = 0;

  constructor(sink: CallSink) {
    this.#sink = sink;
  }

  /** Starts `procedure` on `disk`; its first call is issued before this returns. */
  start(disk: number, procedure: Procedure<void>): void {
    const running = { disk, procedure };
    this.#take(running, procedure.next({ result: "done" }));
  }

  /** Resumes the procedure that made the call `tag`; an unknown tag is ignored. */
  answer(tag: number, result: DiskResult): void {
    const running = this.#calls.get(tag);
    if (running === undefined) return;
    this.#calls.delete(tag);
    this.#take(running, running.procedure.next(result));
  }

  /** Resumes every paused sequence of disk calls whose delay has elapsed. */
  wake(): void {
    const due = this.#pauses.filter(({ at }) => at <= this.#sink.now());
    this.#pauses = this.#pauses.filter(({ at }) => at > this.#sink.now());
    for (const { running } of due) this.#take(running, running.procedure.next({ result: "done" }));
  }

  /** The earliest time at which a paused sequence of disk calls is due to resume. */
  deadline(): Instant {
    return this.#pauses.reduce((first, { at }) => earliest(first, at), NEVER);
  }

  #take(running: Running, next: IteratorResult<ProcedureStep, void>): void {
    if (next.done === true) return;
    if (next.value.call === "pause") {
      this.#pauses.push({ at: after(this.#sink.now(), next.value.ms), running });
      return;
    }
    this.#tag += 1;
    this.#calls.set(this.#tag, running);
    const step = next.value;
    const [disk, call] = step.call === "at" ? [step.disk, step.what] : [running.disk, step];
    this.#sink.call(disk, this.#tag, call);
  }
}

/** Runs `procedure` on `disk`, as part of a procedure that belongs to another disk. */
export function* on<T>(disk: number, procedure: Procedure<T>): Procedure<T> {
  let next = procedure.next({ result: "done" });
  while (next.done !== true) {
    const step = next.value;
    const own = step.call === "pause" || step.call === "at";
    next = procedure.next(yield own ? step : { call: "at", disk, what: step });
  }
  return next.value;
}

/** Explains, as a clause, why a call did not return what was expected. */
export function failureText(result: DiskResult): string {
  return result.result === "failed"
    ? `${result.failure.failure}: ${result.failure.detail}`
    : `the response was "${result.result}"`;
}

/** True if the disk does not support the command. */
export function isUnsupported(result: DiskResult): boolean {
  return result.result === "failed" && result.failure.failure === "unsupported";
}

/** True if the disk may have carried out the command, or may still do so. */
export function isUnanswered(result: DiskResult): boolean {
  return result.result === "failed" && ["hung", "io"].includes(result.failure.failure);
}

/** True if the target answered RESERVATION CONFLICT. */
export function isConflict(result: DiskResult): boolean {
  return result.result === "failed" && result.failure.failure === "conflict";
}

/** Reads the reservations; returns the failed result if that is not possible. */
export function* readReservations(): Procedure<ReservationState | DiskResult> {
  const result = yield { call: "reservations" };
  return result.result === "reservations" ? result.state : result;
}

/** True if {@link readReservations} succeeded. */
export function isState(result: ReservationState | DiskResult): result is ReservationState {
  return "keys" in result;
}

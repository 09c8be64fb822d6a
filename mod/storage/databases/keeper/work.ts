/**
 * Lets one procedure run both on promises and in virtual time. The simulator never returns to the event
 * loop, so it cannot run an async function. A generator takes its place, with `yield* wait(…)` for
 * `await`. Pure.
 *
 * @module
 */

/** A result that arrives later: a promise, or the simulator's equivalent. It is waited for once. */
export interface Pending<Result = void> {
  then(resolve: (result: Result) => void, reject: (error: unknown) => void): unknown;
}

/** A procedure that yields whatever it waits for. */
export type Work<Result = void> = Generator<Pending<unknown>, Result, unknown>;

/** Returns the result of a call, or throws its error. The call of an optional method may be absent. */
export function wait<Result>(call: Pending<Result>): Work<Result>;
export function wait<Result>(call: Pending<Result> | undefined): Work<Result | undefined>;
export function* wait(call: Pending<unknown> | undefined): Work<unknown> {
  return call === undefined ? undefined : yield call;
}

/** Waits for a call whose failure does no harm. */
export function* attempt(call: Pending<unknown> | undefined): Work {
  if (call !== undefined) yield { then: (resolve) => call.then(resolve, resolve) };
}

/** Returns the result of a procedure, which begins when somebody waits for that result. */
export function perform<Result>(work: Work<Result>): Pending<Result> {
  return {
    then(resolve, reject) {
      const advance = (resume: () => IteratorResult<Pending<unknown>, Result>): void => {
        let next;
        try {
          next = resume();
        } catch (error) {
          return reject(error);
        }

        if (next.done === true) return resolve(next.value);
        next.value.then(
          (result) => advance(() => work.next(result)),
          (error) => advance(() => work.throw(error)),
        );
      };
      advance(() => work.next());
    },
  };
}

/**
 * Assertions that stay enabled in production: a failure means that this program has a bug.
 *
 * @module
 */

/** Thrown by {@link assert}. It always means a bug in pentad, never an external event. */
export class AssertionFailure extends Error {
  override readonly name = "AssertionFailure";
}

/** Throws unless `condition` holds. `message` states the invariant. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionFailure(`Expected: ${message}`);
}

/** Marks code that the type checker considers unreachable; `value` is what reached it anyway. */
export function unreachable(value: never): never {
  throw new AssertionFailure(`Unreachable value ${JSON.stringify(value)}`);
}

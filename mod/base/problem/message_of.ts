/** Turns whatever was thrown into text. @module */

/** The message of an error, or any other thrown value as a string. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Returns the error that came first, which a failed disposal has hidden. */
export function findFirstError(error: unknown): unknown {
  return error instanceof SuppressedError ? findFirstError(error.suppressed) : error;
}

/** Keeps untrusted text from driving a terminal. @module */

/**
 * Matches control characters, line separators, and characters that change the direction of text
 * (UAX #9).
 */
export const STEERING = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu;

/** Makes control characters visible, so that untrusted text has no effect on a terminal. */
export function safeText(text: string): string {
  return text.replace(
    STEERING,
    (char) => `\\x${(char.codePointAt(0) ?? 0).toString(16).padStart(2, "0")}`,
  );
}

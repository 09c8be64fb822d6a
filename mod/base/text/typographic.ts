/**
 * Finds characters that word processors, chat apps and wikis substitute for the ones that were
 * typed.
 *
 * @module
 */

/** Maps typographic marks that may begin a word to the characters that were originally typed. */
const MARKS: ReadonlyMap<string, string> = new Map([
  ...[..."“”„‟«»"].map((mark) => [mark, '"'] as const),
  ...[..."‘’‚‛"].map((mark) => [mark, "'"] as const),
  ...[..."‐‑‒–—―−"].map((mark) => [mark, "-"] as const),
]);
/** Characters that have no width, and that no program expects in a word. */
const INVISIBLE = /[\u00ad\u200b-\u200f\u2060\ufeff]/;

/**
 * Describes a typographic mark (such as a curly quote) or an invisible character in a pasted
 * command; null if there is none. Marks inside a word are accepted, because they may be
 * intentional, as in `--title "It’s up"`.
 */
export function typographicFault(words: readonly string[]): string | null {
  for (const word of words) {
    const mark = word.charAt(0);
    const typed = MARKS.get(mark);
    if (typed !== undefined) return `has the typographic character ${mark} instead of ${typed}`;
    const code = INVISIBLE.exec(word)?.[0].codePointAt(0);
    if (code !== undefined) {
      return `has an invisible character (U+${code.toString(16).padStart(4, "0").toUpperCase()})`;
    }
  }
  return null;
}

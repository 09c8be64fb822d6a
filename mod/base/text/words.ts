/** Splits a list into items, and a command line into words as a shell does, expanding nothing. @module */
import { shellWord } from "./shell_word.ts";

/**
 * Characters that a backslash escapes in double quotes; before any other character, the backslash
 * is literal (POSIX, XCU 2.2.3).
 */
const ESCAPED = /[$`"\\\n]/;

/**
 * Returns the words, or null if a quote is not closed. `escaped` matches the characters that a
 * backslash escapes in double quotes.
 */
export function splitWords(line: string, escaped = ESCAPED): readonly string[] | null {
  const words: string[] = [];
  let word: string | null = null;
  let quote = "";
  for (let at = 0; at < line.length; at++) {
    const char = line[at] ?? "";
    if (quote === "'") {
      if (char === "'") quote = "";
      else word += char;
    } else if (char === "\\" && at + 1 < line.length) {
      const next = line[++at] ?? "";
      const stays = quote === '"' && !escaped.test(next);
      // A backslash at the end of a line joins it with the next one.
      if (next !== "\n") word = (word ?? "") + (stays ? char : "") + next;
    } else if (quote === '"') {
      if (char === '"') quote = "";
      else word += char;
    } else if (char === "'" || char === '"') {
      quote = char;
      word ??= "";
    } else if (/\s/.test(char)) {
      if (word !== null) words.push(word);
      word = null;
    } else word = (word ?? "") + char;
  }
  if (quote !== "") return null;
  if (word !== null) words.push(word);
  return words;
}

/**
 * Applies `changes` to `line`, a list of NAME=VALUE words: `NAME=` removes a
 * word, and words that are not mentioned are kept.
 */
export function withChangedWords(line: string, changes: readonly string[]): string {
  const named = [...splitWords(line) ?? [], ...changes];
  const all = new Map(named.map((each) => [each.split("=", 1)[0] ?? "", each]));
  const left = [...all].filter(([name, each]) => each !== `${name}=`);
  return left.map(([, each]) => shellWord(each)).join(" ");
}

/** Splits a list whose items are separated by spaces, commas or semicolons. */
export function splitItems(text = ""): string[] {
  return text.split(/[\s,;]+/).filter((item) => item !== "");
}

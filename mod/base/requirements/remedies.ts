/**
 * Root pastes the commands in a finding into a shell, and a service's user may have chosen the names
 * in them. So each name must arrive as it is, and run nothing on either host. Pure.
 *
 * @module
 */
import { encodeText, toHex } from "../codec/bytes.ts";
import { shellWord } from "../text/shell_word.ts";

/** The remedy for whatever two commands cannot mend: a whole server takes everything along. */
export const PROTECT_WHOLE_SERVER = "protect the whole server instead (see pentad protect --help)";

/** Quotes a word for bash. Control characters are spelled out, because no terminal is sent any. */
export function quoteForPasting(word: string): string {
  return shellWord(word).replace(
    /\p{Cc}+/gu,
    (characters) => `'$'${toHex(encodeText(characters)).replace(/../g, "\\x$&")}''`,
  );
}

/** Returns the command that fetches files from a node. With `-s`, no shell there sees their names. */
export function formatFetch(node: string, paths: readonly string[]): string {
  const sources = paths.map((path) => `${node}:${path.split("/").map(escapeWildcards).join("/")}`);
  return `rsync -saRL ${sources.map(quoteForPasting).join(" ")} /`;
}

/**
 * rsync still expands wildcards, and takes a backslash as an escape only in a name that has one. It
 * refuses a path with both, however that is quoted.
 */
function escapeWildcards(name: string): string {
  return /[*?[]/.test(name) ? name.replace(/[*?[\\]/g, "\\$&") : name;
}

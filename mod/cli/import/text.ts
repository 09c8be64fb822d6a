/** Decodes configuration files in whatever encoding they were saved in. @module */
import { decodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Place } from "./plan.ts";

const ENCODINGS = [
  { mark: [0xff, 0xfe], name: "utf-16le" },
  { mark: [0xfe, 0xff], name: "utf-16be" },
] as const;

/** Matches control characters that never occur in a configuration file. */
// deno-lint-ignore no-control-regex -- the pattern matches control characters
const ODD = /[\x00-\x08\x0e-\x1f\x7f]/;

/** An error in a configuration that is imported, with its location. */
export function unreadableAt({ file, line }: Place, why: string): ProblemError {
  return new ProblemError("import.unreadable", `${file} line ${line}: ${why}`);
}

/**
 * Returns the text of a file without a byte order mark. Falls back to Latin-1, which old files may
 * use in their comments. Throws if the file contains no text.
 */
export function textOf(file: string, bytes: Uint8Array): string {
  const wide = ENCODINGS.find(({ mark }) => mark.every((byte, at) => bytes[at] === byte));
  const text = wide !== undefined
    ? new TextDecoder(wide.name).decode(bytes)
    : decodeText(bytes) ?? new TextDecoder("latin1").decode(bytes);
  const at = text.search(ODD);
  if (at >= 0) {
    const line = text.slice(0, at).split("\n").length;
    // Report NUL characters separately: a file copy interrupted by a power cut often ends in them.
    const what = text[at] === "\0" ? "NUL characters" : "control characters, such as colour codes";
    throw unreadableAt({ file, line }, `the file contains ${what}, so it is not an exact copy`);
  }
  return text.replace(/^\ufeff/, "");
}

/** Splits text at Unix, Windows and classic Mac OS line endings. */
export function linesOf(text: string): string[] {
  return text.split(/\r\n|\n|\r/);
}

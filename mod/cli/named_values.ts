/**
 * Reads NAME=VALUE parameters from the command line, and secret ones from standard input.
 *
 * @module
 */
import { decodeText } from "../base/codec/bytes.ts";
import { ProblemError } from "../base/problem/problem.ts";
import type { Cli } from "./cli.ts";

const SECRETS_BYTES_MAX = 64 * 1024;

export function parametersIn(words: readonly string[]): Record<string, string> {
  return Object.fromEntries(words.map((word, at) => {
    const equals = word.indexOf("=");
    if (equals > 0) return [word.slice(0, equals).trim(), word.slice(equals + 1)];
    // Do not quote the argument in the message, because it may be part of a password.
    throw new ProblemError("cli.usage", `parameter ${at + 1} is not of the form NAME=VALUE`);
  }));
}

/**
 * Reads one NAME=VALUE parameter from each line of standard input; reads nothing unless `wanted` is
 * true.
 */
export async function secretsOf(
  cli: Cli,
  wanted: true | undefined,
): Promise<Record<string, string>> {
  if (wanted !== true) return {};
  const bytes = await cli.io.stdin(SECRETS_BYTES_MAX);
  const text = bytes === null ? null : decodeText(bytes);
  if (text === null) throw new ProblemError("cli.usage", "stdin is too long, or not UTF-8");
  return parametersIn(text.split(/\r?\n/).filter((line) => line !== "" && !line.startsWith("#")));
}

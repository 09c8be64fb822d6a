/** Splits a stream into lines of limited length. @module */
import { ProblemError } from "../problem/problem.ts";

/**
 * Yields the lines without their line endings; text after the last newline also counts as a line.
 */
export async function* readLines(
  stream: ReadableStream<Uint8Array>,
  charactersMax: number,
): AsyncGenerator<string> {
  const within = (line: string) => {
    if (line.length <= charactersMax) return line;
    const why = `a line is longer than ${charactersMax} characters`;
    throw new ProblemError("node.strange-answer", why);
  };
  let rest = "";
  for await (const text of stream.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = within(lines.pop() ?? "");
    for (const line of lines) yield within(line);
  }
  if (rest !== "") yield rest;
}

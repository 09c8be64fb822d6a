/** Reads an answer that the user types at the terminal. @module */
import { decodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";

const ANSWER_BYTES_MAX = 256;

/** One line of standard input without its line ending; "" at the end of the input. */
export async function ask(): Promise<string> {
  const buffer = new Uint8Array(ANSWER_BYTES_MAX);
  const count = await Deno.stdin.read(buffer);
  return count === null ? "" : (decodeText(buffer.subarray(0, count)) ?? "").trim();
}

/** Asks for a password, which the terminal does not show. */
export async function askSecretly({ io }: Cli, question: string): Promise<string> {
  const [buffer, decoder] = [new Uint8Array(ANSWER_BYTES_MAX), new TextDecoder()];
  let typed = "";
  Deno.stdin.setRaw(true);
  io.err(`${question} `);
  try {
    // Ctrl-C and Ctrl-D end the input as any other control character does, except for a backspace.
    while (!/[^\P{Cc}\b\x7f]/u.test(typed)) {
      const count = await Deno.stdin.read(buffer);
      typed += count === null ? "\0" : decoder.decode(buffer.subarray(0, count), { stream: true });
    }
  } finally {
    Deno.stdin.setRaw(false);
    io.err("\n");
  }

  const kept: string[] = [];
  for (const character of typed) {
    if (/[\r\n]/.test(character) && kept.length > 0) return kept.join("").trim();
    if (/[\b\x7f]/.test(character)) kept.pop();
    else if (/\p{Cc}/u.test(character)) break;
    else kept.push(character);
  }
  throw new ProblemError("operation.cancelled", "you have entered no password");
}

export async function agrees({ io }: Cli, question: string): Promise<boolean> {
  io.err(`${question} [yes/no] `);
  return /^y(es)?$/i.test(await ask());
}

/** Throws unless the user agrees to the plan that was just printed. */
export async function mustAgree(cli: Cli): Promise<void> {
  if (!cli.io.inputTerminal) {
    throw new ProblemError(
      "cli.usage",
      "nothing was changed; to go on without a terminal, add --yes",
    );
  }
  if (!await agrees(cli, "Go on?")) {
    throw new ProblemError("operation.cancelled", "you did not agree to the plan");
  }
}

/** Reads an answer that the user types at the terminal. @module */
import { decodeText } from "../../base/codec/bytes.ts";

const ANSWER_BYTES_MAX = 256;

/** One line of standard input without its line ending; "" at the end of the input. */
export async function ask(): Promise<string> {
  const buffer = new Uint8Array(ANSWER_BYTES_MAX);
  const count = await Deno.stdin.read(buffer);
  return count === null ? "" : (decodeText(buffer.subarray(0, count)) ?? "").trim();
}

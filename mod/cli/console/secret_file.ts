/** Reads a password, a key or a certificate from a file. @module */
import { decodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { unreadable } from "../io.ts";

const BYTES_MAX = 64 * 1024;

/** Returns the text of a file, or of standard input for `-`. */
export async function readSecret({ io }: Cli, file: string): Promise<string> {
  const bytes = await (file === "-" ? io.stdin(BYTES_MAX) : io.readFile(file, BYTES_MAX))
    .catch((cause) => {
      throw new ProblemError("cli.usage", `"${file}" ${unreadable(cause)}`, { cause });
    });
  const text = bytes && decodeText(bytes);
  if (text !== null) return text.replace(/^\uFEFF/, "");
  throw new ProblemError("cli.usage", `"${file}" is not text of at most ${BYTES_MAX} bytes`);
}

/**
 * Runs the programs that do the data worker's heavy work. Their lists may name millions of files, in
 * any encoding, so a list is a stream of NUL-terminated records with one character for each byte.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { linkAt } from "../fs/files.ts";
import { commandOf, outputOf, textOf } from "../system/command.ts";

const ERROR_BYTES_MAX = 4096;
/** A list may come from another machine. */
const RECORD_BYTES_MAX = 1024 ** 2;
/** sort(1) and comm(1) must agree on the order of any bytes. */
const ENVIRONMENT = { LC_ALL: "C" };

/** A program has ended with the exit status `code`. */
export class ProgramError extends Error {
  readonly code: number;

  constructor(message: string, code: number) {
    super(message);
    this.code = code;
  }
}

/** Returns a program's output; throws its first complaint if it fails. */
export async function run(...command: readonly string[]): Promise<string> {
  const { code, out, err } = await outputOf(command, { env: ENVIRONMENT });
  if (code === 0) return out;
  throw toError(command, code, err);
}

/** Yields the records that a program prints, in batches; throws if it fails. */
export async function* readRecords(...command: readonly string[]): AsyncGenerator<string[]> {
  const streams = { stdin: "null", stdout: "piped", stderr: "piped" } as const;
  await using child = commandOf(command, { ...streams, env: ENVIRONMENT }).spawn();
  const complaints = textOf(child.stderr, ERROR_BYTES_MAX);

  let rest = "";
  for await (const chunk of child.stdout) {
    const records = (rest + Buffer.from(chunk).toString("latin1")).split("\0");
    rest = records.pop() ?? "";
    if (rest.length > RECORD_BYTES_MAX) throw new Error("A list of files has an overlong entry");
    yield records;
  }

  const [{ code }, err] = await Promise.all([child.status, complaints]);
  if (code !== 0) throw toError(command, code, err);
}

/** Returns the bytes of records that {@link readRecords} has yielded. */
export function encodeRecords(records: readonly string[]): Uint8Array {
  return Buffer.from(records.map((record) => `${record}\0`).join(""), "latin1");
}

/** Replaces the pinned paths in a message by the real ones, which must still be open. */
function unpinPaths(message: string): string {
  return message.replace(/\/proc\/\d+\/fd\/\d+/g, (pinned) => linkAt(pinned) || pinned);
}

function toError([program]: readonly string[], code: number, err: string): Error {
  const complaint = err.trim().split("\n")[0] || `${program} exited with ${code}`;
  return new ProgramError(unpinPaths(complaint), code);
}

/** Runs a local program and captures its output. @module */

/** Limits for one run of a program. */
export interface RunBounds {
  readonly limitMs: number;
  /** Maximum number of bytes that are kept from each output stream. */
  readonly bytesMax: number;
  /** Environment variables that the program gets in addition to those that it inherits. */
  readonly env?: Readonly<Record<string, string>>;
}

/** The exit code and the output of a program. */
export interface BoundedResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs a program to completion. Throws if it is not installed, or if it takes too long. */
export async function resultOf(
  [program = "", ...args]: readonly string[],
  { limitMs, bytesMax, env = {} }: RunBounds,
): Promise<BoundedResult> {
  const signal = AbortSignal.timeout(limitMs);
  const child = new Deno.Command(program, {
    args,
    env,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
    signal,
  }).spawn();
  const [out, err, { code }] = await Promise.all([
    textOf(child.stdout, bytesMax),
    textOf(child.stderr, bytesMax),
    child.status,
  ]);
  if (signal.aborted) throw new Error(`"${program}" took more than ${limitMs / 1000} s`);
  return { code, out, err };
}

/**
 * Returns what a program printed, stderr after stdout, and its exit code unless that is 0. Throws
 * if this host has no such program, or if it takes too long.
 */
export async function runBounded(command: readonly string[], bounds: RunBounds): Promise<string> {
  const { code, out, err } = await resultOf(command, bounds);
  return `${out}${err}${code === 0 ? "" : `\n"${command[0]}" exited with ${code}\n`}`;
}

/**
 * Reads an output stream to its end, so that the program can exit, but keeps only the beginning.
 */
export async function textOf(
  stream: ReadableStream<Uint8Array>,
  bytesMax: number,
): Promise<string> {
  const decoder = new TextDecoder();
  let [text, bytes] = ["", 0];
  for await (const chunk of stream) {
    bytes += chunk.length;
    if (bytes <= bytesMax) text += decoder.decode(chunk, { stream: true });
  }
  return bytes > bytesMax ? `${text}\n(${bytes} bytes in total)\n` : text;
}

/**
 * A command's access to the terminal and to files; tests substitute their own implementation.
 *
 * @module
 */
import { concat } from "../base/codec/bytes.ts";
import { ProblemError } from "../base/problem/problem.ts";

/** The standard streams, files and environment that a command uses. */
export interface Io {
  out(data: string | Uint8Array): void;
  err(text: string): void;
  /** True if standard output is a terminal. */
  readonly terminal: boolean;
  /** True if standard input is a terminal, so that nothing is piped in. */
  readonly inputTerminal: boolean;
  readonly columns: number;
  env(name: string): string | undefined;
  /** Reads all of standard input; null if it is longer than `bytesMax`. */
  stdin(bytesMax: number): Promise<Uint8Array | null>;
  /** Reads a whole file; null if it is longer than `bytesMax`. Throws Deno's errors. */
  readFile(path: string, bytesMax: number): Promise<Uint8Array | null>;
  /**
   * True for a device, and for a FIFO, which blocks when it is opened until a writer opens it.
   */
  isSpecial(path: string): boolean;
  /** True if users other than the owner and the group may read the file. */
  openToOthers(path: string): boolean;
  /** Aborted to cancel a command that otherwise runs until the user stops it (`-f`, `-w`). */
  readonly signal: AbortSignal;
  /** Aborted when a write finds that standard output has no reader any more. */
  readonly outputClosed: AbortSignal;
}

const COLUMNS_DEFAULT = 100;
const READ_BYTES = 65_536;
/** The mode bit that lets other users read a file (stat(2)). */
const OTHERS_READ = 0o004;

/** The terminal, files and environment of this process. */
export function realIo(): Io {
  const encoder = new TextEncoder();
  const closed = new AbortController();
  return {
    out: (data) => print(typeof data === "string" ? encoder.encode(data) : data, closed),
    err: (text) => complain(encoder.encode(text)),
    terminal: Deno.stdout.isTerminal(),
    inputTerminal: Deno.stdin.isTerminal(),
    // Without a terminal this throws and catches an error, which takes milliseconds.
    get columns() {
      return columns();
    },
    env: (name) => Deno.env.get(name),
    stdin: (bytesMax) => readAtMost(Deno.stdin, bytesMax),
    async readFile(path, bytesMax) {
      using file = await Deno.open(path);
      return await readAtMost(file, bytesMax);
    },
    // A pipe from a shell's process substitution (`<(…)`) does not count as a special file, because
    // opening it never blocks.
    isSpecial(path) {
      if (/^\/(dev\/stdin$|(dev|proc\/self)\/fd\/)/.test(path)) return false;
      const { isFile, isDirectory } = Deno.statSync(path);
      return !isFile && !isDirectory;
    },
    openToOthers: (path) => ((Deno.statSync(path).mode ?? 0) & OTHERS_READ) !== 0,
    signal: new AbortController().signal,
    outputClosed: closed.signal,
  };
}

/**
 * Reads up to `bytesMax` bytes; null if there are more. Does not read further, because a device or
 * a pipe may never end.
 */
export async function readAtMost(
  from: { read(buffer: Uint8Array): Promise<number | null> },
  bytesMax: number,
): Promise<Uint8Array | null> {
  const parts: Uint8Array[] = [];
  let length = 0;
  while (length <= bytesMax) {
    const buffer = new Uint8Array(READ_BYTES);
    const count = await from.read(buffer);
    if (count === null) return concat(...parts);
    parts.push(buffer.subarray(0, count));
    length += count;
  }
  return null;
}

/** Why a file could not be read, as a phrase to follow its name, such as "does not exist". */
export function unreadable(error: unknown): string {
  if (error instanceof Deno.errors.NotFound) return "does not exist";
  if (error instanceof Deno.errors.PermissionDenied) return "cannot be read by this user";
  if (error instanceof Deno.errors.IsADirectory) return "is a directory";
  return `cannot be read: ${error instanceof Error ? error.message : String(error)}`;
}

function print(data: Uint8Array, closed: AbortController): void {
  if (closed.signal.aborted) return;
  try {
    writeAll(Deno.stdout, data);
  } catch (error) {
    // The reader has closed the pipe, as in `pentad status | head -1`. Exiting here would lose the
    // command's exit code, and could leave a change half done.
    if (error instanceof Deno.errors.BrokenPipe) return closed.abort();
    const why = error instanceof Error ? error.message : String(error);
    throw new ProblemError("cli.output", `standard output: ${why}`, { cause: error });
  }
}

/**
 * Writes to standard error. If that is closed, the error is ignored: the exit code must suffice.
 */
function complain(data: Uint8Array): void {
  try {
    writeAll(Deno.stderr, data);
  } catch {
    return;
  }
}

function writeAll(to: { writeSync(data: Uint8Array): number }, data: Uint8Array): void {
  for (let at = 0; at < data.length;) at += to.writeSync(data.subarray(at));
}

function columns(): number {
  try {
    return Deno.consoleSize().columns;
  } catch {
    return COLUMNS_DEFAULT;
  }
}

/**
 * `pentad witness serve`: the only command that runs permanently on a small host. It loads nothing
 * that only other commands need, and releases the memory used during startup.
 *
 * @module
 */
import { EXIT, ProblemError } from "../../base/problem/problem.ts";
import { WitnessServer } from "../../host/witness/serve/server.ts";
import { VolumeFiles } from "../../host/witness/serve/volume_files.ts";
import type { Io } from "../io.ts";
import { refuseMember } from "./member.ts";
import { type WitnessOptions, witnessSettings } from "./settings.ts";
import { keepSmall } from "./small_memory.ts";

const LOCK_TRIES = 10;
const LOCK_PAUSE_MS = 50;

/**
 * Parses a command line that consists only of `--listen` and `--state`; null if it contains
 * anything else, such as `--help`.
 */
export function plainOptions(words: readonly string[]): WitnessOptions | null {
  const options: { listen?: string; state?: string } = {};
  for (let at = 0; at < words.length; at += 2) {
    const [name, value] = words.slice(at, at + 2);
    if (value === undefined || value.startsWith("-")) return null;
    if (name === "--listen") options.listen = value;
    else if (name === "--state") options.state = value;
    else return null;
  }
  return options;
}

/** Runs the witness server until a signal stops it; returns the exit code. Throws ProblemErrors. */
export async function serveWitness(io: Io, options: WitnessOptions): Promise<number> {
  const { listen, state } = witnessSettings(options);
  refuseMember();
  // Log to standard error, because a failed write to standard output would terminate the program.
  const log = (line: string) => io.err(`${line}\n`);
  const files = new VolumeFiles(state);
  const refuse = (why: string) => new ProblemError("witness.no-server", why);
  let server: WitnessServer;
  let lock: Deno.FsFile | null = null;
  try {
    Deno.mkdirSync(state, { recursive: true, mode: 0o700 });
    lock = await lockOf(files);
    if (lock === null) throw refuse(`another witness server is using "${state}"`);
    // Clear the address that a previous server left in the lock file; this one is not listening
    // yet.
    files.announce(lock, "");
    files.clear();
    server = new WitnessServer({ files, listen, log });
  } catch (error) {
    lock?.close();
    if (error instanceof ProblemError) throw error;
    const why = error instanceof Error ? error.message : String(error);
    throw refuse(`cannot listen on ${listen} or use the directory "${state}": ${why}`);
  }
  files.announce(lock, server.address);
  log(`pentad witness: ${files.ids().length} volumes in "${state}", on ${server.address}`);
  const rest = keepSmall();
  await ended(io.signal);
  rest();
  await server.close();
  lock.close();
  return EXIT.ok;
}

/**
 * Takes the server's lock. Retries, because a command that checks for a running server holds the
 * lock for a moment.
 */
async function lockOf(files: VolumeFiles): Promise<Deno.FsFile | null> {
  for (let tries = 1; tries < LOCK_TRIES; tries++) {
    const lock = files.lockServer();
    if (lock !== null) return lock;
    await new Promise((resolve) => setTimeout(resolve, LOCK_PAUSE_MS));
  }
  return files.lockServer();
}

/** Resolves when a signal or the caller stops the server. */
function ended(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      for (const name of ["SIGTERM", "SIGINT"] as const) Deno.removeSignalListener(name, end);
      resolve();
    };
    for (const name of ["SIGTERM", "SIGINT"] as const) Deno.addSignalListener(name, end);
    signal.addEventListener("abort", end, { once: true });
  });
}

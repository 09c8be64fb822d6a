/** Starts the data worker for one typed verb. @module */
import {
  type DataRequest,
  type DataResult,
  type DataVerb,
  parseDataResult,
  REQUEST_VARIABLE,
  type WorkerCall,
} from "../../../base/shell/data_verbs.ts";
import { startTied } from "../process/tied_command.ts";
import { textOf } from "../system/command.ts";
import { findSelfCommand } from "./worker_command.ts";

const OUTPUT_BYTES_MAX = 8 * 1024 ** 2;

/** A verb has failed. The worker exits with this status, and its caller gets the same error. */
export class DataWorkerError extends Error {
  readonly exitCode: number;

  constructor(message: string, exitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** A program with its arguments, and the variables that it needs. */
export interface Invocation {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** Returns how to start the worker for a call. */
export function prepareWorkerCall({ verb, request, env, hasOwnMounts }: WorkerCall): Invocation {
  const wrapper = hasOwnMounts ? ["unshare", "--mount", "--propagation=slave"] : [];
  return {
    command: [...wrapper, ...findSelfCommand(), "data-worker", "call", verb],
    env: { LC_ALL: "C", ...env, [REQUEST_VARIABLE]: JSON.stringify(request) },
  };
}

/**
 * Runs a verb, and returns its result; throws a {@link DataWorkerError}. The worker and its children
 * end with this process, or when `signal` aborts.
 */
export async function callDataWorker<Verb extends DataVerb>(
  verb: Verb,
  request: DataRequest<Verb>,
  signal?: AbortSignal,
): Promise<DataResult<Verb>> {
  signal?.throwIfAborted();
  const { command, env } = prepareWorkerCall({ verb, request } as WorkerCall);
  const child = startTied(command, { env, stderr: "piped" });
  // Closing fails if the input is closed already.
  const end = () => child.stdin.close().catch(() => {});
  signal?.addEventListener("abort", end);

  const [out, err, { code }] = await Promise.all([
    textOf(child.stdout, OUTPUT_BYTES_MAX),
    textOf(child.stderr, OUTPUT_BYTES_MAX),
    child.status.finally(end),
  ]);
  signal?.removeEventListener("abort", end);

  if (code === 0) return parseDataResult<Verb>(out);
  signal?.throwIfAborted();
  throw new DataWorkerError(err.trim().split("\n").at(-1) || `"${verb}" exited with ${code}`, code);
}

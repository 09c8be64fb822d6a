/** Asks the daemon for an operation, follows it, and prints what it has to say. @module */
import type { OperationDocument } from "../../api/operations/document.ts";
import { EXIT, type ProblemCode, ProblemError, PROBLEMS } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import type { ProgressBar } from "../output/progress_bar.ts";
import { READ_LIMIT_MS } from "./client.ts";
import { isProblem } from "./config_change.ts";
import { withOutlook } from "./outcome.ts";

export { IF_MISSING_HELP } from "./if_missing.ts";
export type { OperationDocument };

export const DRY_RUN_HELP = "only show what would change; exit code 10 if there would be changes";

/** A little more than the time that the daemon allows for a simulation. */
export const SIMULATION_MS = 660_000;

const PAUSE_MS = { min: 20, max: 300 } as const;
const UNDOING = "the cluster undoes the operation, or completes it if it has gone too far";

export interface OperationCall {
  readonly method: "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly input?: Readonly<Record<string, unknown>>;
  readonly dryRun?: boolean | undefined;
  /** True if the command prints JSON of its own, instead of the operation. */
  readonly printsJson?: boolean;
  /** How long the command follows the operation; by default, until it ends. */
  readonly followMs?: number;
  /** For an operation that may take the quorum away for a while. */
  readonly noQuorumMs?: number;
  /** Time for the first answer in addition to `--wait`, if the first step has slow checks. */
  readonly checkMs?: number;
  /** What the cluster does after Ctrl-C, if there is more to say than that it undoes the operation. */
  readonly undoing?: string;
  readonly bar?: ProgressBar;
  /** Called with the first answer, before its notes are printed. */
  readonly onBegun?: (first: OperationDocument) => void;
}

/** When a command stops following an operation that has not ended. */
interface Following<Result> {
  readonly followMs?: number | undefined;
  /** How long the node may lack a quorum; default: as long as `--wait`. */
  readonly noQuorumMs?: number | undefined;
  /** How long the daemon may be away, for an operation that restarts it. */
  readonly noDaemonMs?: number;
  /** Shows the progress, which otherwise gets a line for each change. */
  readonly bar?: ProgressBar;
  /** True if the command has seen enough, and succeeds. */
  readonly isEnough?: (now: OperationDocument<Result>) => boolean;
}

/** Returns the operation once it is done, or planned. Throws its problem if it is not. */
export async function runOperation<Result>(
  cli: Cli,
  call: OperationCall,
): Promise<OperationDocument<Result>> {
  const { method, path, input = {}, dryRun = false, printsJson = false, checkMs = 0 } = call;
  const json = { ...input, ...timeoutOf(cli), ...(dryRun && { dry_run: true }) };
  const limitMs = Math.max(cli.waitMs, 1000) + checkMs;
  const answer = method === "DELETE"
    ? cli.client.change<OperationDocument<Result>>(method, `${path}?${queryOf(json)}`, { limitMs })
    : cli.client.change<OperationDocument<Result>>(method, path, { json, limitMs });
  const first = await answer.catch(mustBeOffered);
  call.onBegun?.(first);
  const ended = await succeeded(cli, await followOperation(cli, first, call));
  if (dryRun && ended.changed) cli.exit = EXIT.changes;
  if (cli.print.format === "json" && !printsJson) cli.print.json(ended);
  return ended;
}

/** Like {@link runOperation}, but Ctrl-C cancels the operation, even before the daemon has answered. */
export async function runUnlessInterrupted<Result>(
  cli: Cli,
  { method, path, input, checkMs = 0, undoing }: OperationCall,
  following: Following<Result>,
): Promise<OperationDocument<Result>> {
  let cancelling: Promise<void> | null = null;
  const onInterrupt = () => {
    // A second Ctrl-C ends the command at once.
    Deno.removeSignalListener("SIGINT", onInterrupt);
    cancelling = cancelAndExit(cli, answer, undoing);
  };
  Deno.addSignalListener("SIGINT", onInterrupt);
  const json = { ...input, ...timeoutOf(cli) };
  const answer = cli.client.send(method, path, { json, limitMs: cli.waitMs + checkMs })
    .then(({ bytes }): OperationDocument<Result> => JSON.parse(new TextDecoder().decode(bytes)));
  try {
    const first = await answer.catch(mustBeOffered);
    return await succeeded(cli, await follow(cli, first, following));
  } finally {
    Deno.removeSignalListener("SIGINT", onInterrupt);
    await cancelling;
  }
}

async function cancelAndExit(
  cli: Cli,
  begun: Promise<OperationDocument>,
  undoing = UNDOING,
): Promise<void> {
  cli.io.err("interrupted; cancelling the operation\n");
  const id = (await begun.catch(() => null))?.id ?? null;
  if (id !== null) {
    const said = await cli.client.send("DELETE", `/v1/operations/${id}`).then(
      () =>
        `cancelled: ${undoing}\nthis goes on without this terminal; ` +
        `to see how it ends, run pentad operation show ${id} --follow`,
      (error) => `${error.message}; if it is still open, run pentad operation cancel ${id}`,
    );
    cli.io.err(`${said}\n`);
  }
  Deno.kill(Deno.pid, "SIGINT");
}

/** Like {@link mustSucceed}; a timeout that names a silent node also says what will become of it. */
async function succeeded<Result>(
  cli: Cli,
  ended: OperationDocument<Result>,
): Promise<OperationDocument<Result>> {
  if (ended.problem?.code !== "node.timeout") return mustSucceed(ended);
  throw new ProblemError("node.timeout", await withOutlook(cli, ended.problem.why));
}

/** Without `--wait`, each kind of operation has its own time limit. */
function timeoutOf(cli: Cli): { readonly timeout_s?: number } {
  return cli.waits ? { timeout_s: cli.waitMs / 1000 } : {};
}

/** Prints an operation's notes as they appear, until it ends. Ctrl-C only stops following it. */
export async function followOperation<Result>(
  cli: Cli,
  first: OperationDocument<Result>,
  following: Following<Result> = {},
): Promise<OperationDocument<Result>> {
  const onInterrupt = () => {
    cli.io.err(`interrupted; ${goesOn(first)}\n`);
    Deno.removeSignalListener("SIGINT", onInterrupt);
    // Raised again, so that the shell sees that the command was interrupted.
    Deno.kill(Deno.pid, "SIGINT");
  };
  Deno.addSignalListener("SIGINT", onInterrupt);
  try {
    return await follow(cli, first, following);
  } finally {
    Deno.removeSignalListener("SIGINT", onInterrupt);
  }
}

function goesOn({ id }: OperationDocument): string {
  return `the cluster goes on with it: see pentad operation show ${id}, or undo it ` +
    `with pentad operation cancel ${id}`;
}

async function follow<Result>(
  cli: Cli,
  first: OperationDocument<Result>,
  following: Following<Result>,
): Promise<OperationDocument<Result>> {
  try {
    return await poll(cli, first, following);
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    const { code, why } = error.problem;
    throw new ProblemError(code, `${why}; ${goesOn(first)}`, { cause: error });
  }
}

async function poll<Result>(
  cli: Cli,
  first: OperationDocument<Result>,
  following: Following<Result>,
): Promise<OperationDocument<Result>> {
  const { followMs: limitMs = Infinity, noQuorumMs = cli.waitMs, noDaemonMs = 0, isEnough } =
    following;
  const began = performance.now();
  let quorateAt = began;
  let told = { notes: 0, progress: "" };
  for (let now = first;;) {
    if (now.notes.length > told.notes) following.bar?.clear();
    for (const note of now.notes.slice(told.notes)) cli.print.note(note);
    if (now.status !== "running" && now.status !== "undoing") return now;
    if (isEnough?.(now) === true) return now;
    if (now.progress !== told.progress && cli.io.terminal) {
      if (following.bar === undefined) cli.print.note(now.progress);
      else following.bar.show(now.progress);
    }
    told = { notes: now.notes.length, progress: now.progress };
    if (cli.io.signal.aborted) {
      throw new ProblemError("node.timeout", "stopped following the operation");
    }
    if (performance.now() - began > limitMs) throw new ProblemError("node.timeout", now.progress);
    const pauseMs = Math.min(PAUSE_MS.max, Math.max(PAUSE_MS.min, (performance.now() - began) / 8));
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    // The operation itself may keep the host so busy that an answer takes longer than usual.
    const ask = { limitMs: Math.max(cli.waitMs, READ_LIMIT_MS) };
    const answer = await cli.client.send("GET", `/v1/operations/${first.id}`, ask).catch(
      (error) => {
        if (performance.now() - quorateAt >= noDaemonMs) throw error;
      },
    );
    if (answer === undefined) continue;
    const { headers, bytes } = answer;
    now = JSON.parse(new TextDecoder().decode(bytes));
    // Each step has its own time limit, but without a quorum no step is taken.
    if (headers.get("Pentad-Quorate") !== "false") quorateAt = performance.now();
    else if (performance.now() - quorateAt > noQuorumMs) {
      throw new ProblemError("config.no-quorum", "this node lost its quorum during the operation");
    }
  }
}

/** With `--json`, prints the document of a command that has no result of its own. */
export function printDone({ print }: Cli, changed: boolean): void {
  if (print.format === "json") print.json({ schema: "pentad.done/1", done: true, changed });
}

/** Throws the problem of an operation that was undone or has failed. */
export function mustSucceed<Result>(ended: OperationDocument<Result>): OperationDocument<Result> {
  if (ended.problem === null) return ended;
  const { code, why } = ended.problem;
  if (Object.hasOwn(PROBLEMS, code)) throw new ProblemError(code as ProblemCode, why);
  throw new ProblemError("node.strange-answer", `${code}: ${why}`);
}

/** Use in `catch`: explains the refusal of a daemon that does not have a route yet. */
export function mustBeOffered(error: unknown): never {
  if (!isProblem(error, "api.no-such-route") && !isProblem(error, "api.method-not-allowed")) {
    throw error;
  }
  throw new ProblemError("operation.old-daemon", "it does not offer this request", {
    cause: error,
  });
}

function queryOf(fields: Readonly<Record<string, unknown>>): string {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return String(new URLSearchParams(given.map(([key, value]) => [key, String(value)])));
}

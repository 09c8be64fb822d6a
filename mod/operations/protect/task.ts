/** One step of `protect` or `unprotect`, and how it reaches a host. Pure. @module */
import {
  type Distribution,
  OS_RELEASE,
  parseDistribution,
} from "../../base/platform/distribution.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  type DataRequest,
  type DataResult,
  type DataVerb,
  parseDataResult,
  type WorkerCall,
} from "../../base/shell/data_verbs.ts";
import { NOTE, TRY_AGAIN } from "../../base/shell/data_worker.ts";
import { parseWorkerProblem } from "../../base/shell/worker_problem.ts";
import { ask, type Asking } from "../calls.ts";
import { type Cluster, type Stepping, type Wait, waitOrFail } from "../operation.ts";
import type { HostCommand, HostJob, ScriptResult } from "./host_calls.ts";
import type { Plan } from "./plan.ts";

/** A task has ended. `output` is what it has found out, which its operation may store. */
export interface Done<Output = undefined> {
  readonly isDone: true;
  readonly output: Output;
}

export const DONE: Done = { isDone: true, output: undefined };
export type TaskStep<Output = undefined> = Wait | Done<Output>;

export { NOTE, TRY_AGAIN };
const ERROR_LINES = 3;
const ERROR_CHARACTERS_MAX = 600;

/**
 * `run` and `undo` may be repeated, also after half of their work, and `undo` may be called although
 * `run` has not begun. Unlike a step, either may write and then wait: it is called again once that
 * has been committed.
 */
export interface Task<Name extends string = string, Output = undefined> {
  /** Shown as the progress, and unique in its list. Stored, so every version must spell it alike. */
  readonly name: Name;
  /** The node whose daemon takes the task; by default, any. */
  readonly node?: string;
  /** Like `node`, for a task whose undo must not wait for that node. */
  readonly runsOn?: string;
  /** Like `node`, for whichever node runs this resource at the time. */
  readonly follows?: string;
  /** Like `node`, for one that depends on the state of the cluster. */
  findNode?(cluster: Cluster): string;
  /** Throws if the task would be refused. Called before anything changes; its writes are dropped. */
  check?(cluster: Cluster): void;
  /** Throws if the task can no longer succeed. Called before each `run`, and while its node is away. */
  guard?(cluster: Cluster): void;
  run(cluster: Cluster): Stepping<TaskStep<Output>>;
  /** Takes the place of `run` if the task's node is away, or has left the cluster. */
  defer?(cluster: Cluster): void;
  /** `mayHaveServed` is true if the point of no return had begun. */
  undo?(cluster: Cluster, undoing: { readonly mayHaveServed: boolean }): Stepping<TaskStep>;
  /** A cancellation lets this task end. If it fails, all is undone; once it succeeds, nothing is. */
  readonly isPointOfNoReturn?: true;
}

/** Runs a script that changes nothing on this node's host, and returns its output. */
export function* look(script: string, ...args: readonly string[]): Asking<string> {
  return yield* readOutput({ script, args });
}

/** Calls a verb of the data worker that changes nothing on this node's host. */
export function* askDataWorker<Verb extends DataVerb>(
  verb: Verb,
  request: DataRequest<Verb>,
): Asking<DataResult<Verb>> {
  return parseDataResult<Verb>(yield* readOutput({ verb, request } as WorkerCall));
}

function* readOutput(command: HostCommand): Asking<string> {
  const result = yield* ask("lookAtHost", command);
  if (result.code === 0) return result.out;
  throw findOwnProblem(result) ??
    new ProblemError("ha.task-failed", `inspecting the host: ${errorOf(result)}`);
}

/** Like {@link look}; returns the lines that are not empty. */
export function* lookForLines(script: string, ...args: readonly string[]): Asking<string[]> {
  return (yield* look(script, ...args)).split("\n").filter((line) => line !== "");
}

export function* lookAtDistribution(): Asking<Distribution> {
  return parseDistribution(yield* look(`cat ${OS_RELEASE} || :`));
}

/** Starts a job on this node's host, or looks after the one that runs. There is no time limit. */
export function* runJob(
  { service }: { readonly service: { readonly name: string } },
  job: HostJob,
  cluster: Cluster,
): Asking<TaskStep> {
  const state = yield* ask("runOnHost", { ...job, name: `${service.name}: ${job.name}` });
  if ("progress" in state) {
    return { wait: state.progress === "" ? job.name : `${job.name}: ${state.progress}` };
  }
  if (state.code === 0) {
    const notes = state.err.split("\n").filter((line) => line.startsWith(NOTE));
    for (const line of notes) cluster.note(line.slice(NOTE.length));
    return DONE;
  }
  const why = `${job.name}: ${errorOf(state)}`;
  if (state.code === TRY_AGAIN) return waitOrFail(cluster, why);
  throw findOwnProblem(state) ?? new ProblemError("ha.task-failed", why);
}

/** Returns the error of a worker that has failed with a code and a remedy of its own. */
export function findOwnProblem({ err }: Pick<ScriptResult, "err">): ProblemError | null {
  const problem = parseWorkerProblem(err);
  return problem && new ProblemError(problem.code, problem.why.slice(0, ERROR_CHARACTERS_MAX));
}

interface HostWork<Name> {
  readonly name: Name;
  readonly node: string;
  readonly run: HostCommand;
  readonly undo?: HostCommand;
}

/** A task that consists of one job. Even without an `undo`, undoing it ends that job. */
export function hostTask<Name extends string>(plan: Plan, work: HostWork<Name>): Task<Name> {
  const { name, node, run, undo } = work;
  const back = undo ?? { script: ":", args: [] };
  return {
    name,
    node,
    run: (cluster) => runJob(plan, { ...run, name }, cluster),
    undo: (cluster) => runJob(plan, { ...back, name: `undoing "${name}"` }, cluster),
  };
}

export function errorOf({ code, err }: Omit<ScriptResult, "out">): string {
  const lines = err.split("\n").map((line) => line.trim()).filter((line) => line !== "");
  const said = lines.slice(-ERROR_LINES).join("; ").slice(0, ERROR_CHARACTERS_MAX);
  return said === "" ? `a command exited with ${code}` : said;
}

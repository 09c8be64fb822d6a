/** Takes a list of tasks forwards, or backwards to undo them, each on its node. Pure. @module */
import { assert } from "../../base/assert.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { isThere } from "../../node/votes.ts";
import type { Asking } from "../calls.ts";
import { Draft } from "../draft.ts";
import {
  type Advance,
  type Cluster,
  OverdueError,
  type Stepping,
  UNDONE,
  type Wait,
  waitOrFail,
} from "../operation.ts";
import { DONE, type Task, type TaskStep } from "./task.ts";

/** How far a list has got. */
export interface Position {
  readonly task: string;
  /** Present once the tasks are being undone. */
  readonly undoing?: { readonly mayHaveServed: boolean };
}

/** The operation goes on at `position`, on `node` if there is one. */
export interface Move<Output = undefined> {
  readonly position: Position;
  readonly progress: string;
  readonly node?: string;
  /** Of the task that has just ended. */
  readonly output?: Output;
}

export type ListStep<Output = undefined> = Move<Output> | TaskStep<Output | undefined>;

type Tasks<Output = unknown> = readonly Task<string, Output>[];

/** Throws if one of the tasks would be refused. */
export function checkTasks(tasks: Tasks, cluster: Cluster): void {
  const { files } = cluster;
  const scratch = new Draft({
    entry: (path) => files.read(path) === null ? null : { version: 1 },
    read: (path) => files.read(path),
    list: (folder) => files.list(folder).map(({ path }) => path),
  });
  for (const task of tasks) task.check?.({ ...cluster, files: scratch, note: () => {} });
}

export function moveTo({ name }: Pick<Task, "name">, undoing?: Position["undoing"]): Move<never> {
  if (undoing === undefined) return { position: { task: name }, progress: name };
  return { position: { task: name, undoing }, progress: `undoing "${name}"` };
}

export function moveToFirst([first]: Tasks): Move<never> {
  assert(first !== undefined, "A list has a task");
  return moveTo(first);
}

/** Returns the step of an operation that stores `state` with its new position. */
export function advance<State>(
  state: State,
  { position, progress, node }: Move<unknown>,
): Advance<State & { readonly position: Position }, never> {
  return { progress, ...node !== undefined && { node }, state: { ...state, position } };
}

/** True once nothing is undone any more. */
export function isPastReturn(tasks: Tasks, position: Position): boolean {
  return tasks.slice(0, findTask(tasks, position).at).some((task) => task.isPointOfNoReturn);
}

export function* runTasks<Output>(
  tasks: Tasks<Output>,
  position: Position,
  cluster: Cluster,
): Asking<ListStep<Output>> {
  const { task, at } = findTask(tasks, position);
  const next = tasks[at + 1];
  task.guard?.(cluster);
  if (
    task.defer &&
    !cluster.status.nodes.some(({ name, state }) => name === task.node && isThere(state))
  ) {
    task.defer(cluster);
    return next === undefined ? DONE : moveTo(next);
  }
  const away = follow(task, cluster) ?? handOver(task.node ?? task.runsOn, cluster);
  if (away !== null) {
    if ("node" in away) return { ...moveTo(task), ...away };
    return isPastReturn(tasks, position) ? away : waitOrFail(cluster, away.wait);
  }
  const step = yield* taken(task.run(cluster));
  if ("wait" in step) return hasWritten(cluster) ? moveTo(task) : step;
  return next === undefined ? step : { ...moveTo(next), output: step.output };
}

/** Undoes the current task and those before it, or else completes a list that has gone too far. */
export function* undoTasks<Output>(
  tasks: Tasks<Output>,
  position: Position,
  cluster: Cluster,
): Asking<ListStep<Output> | typeof UNDONE> {
  const { task, at } = findTask(tasks, position);
  const { undoing } = position;
  if (undoing === undefined) return yield* turnAround(tasks, position, cluster);
  if (task.undo !== undefined) {
    // No time limit: what a host still has to take back stays harmful however long it is away.
    const away = follow(task, cluster) ?? handOver(task.node, cluster);
    if (away !== null) return "node" in away ? { ...moveTo(task, undoing), ...away } : away;
    const step = yield* taken(task.undo(cluster, undoing));
    if ("wait" in step) return hasWritten(cluster) ? moveTo(task, undoing) : step;
  }
  const previous = tasks.slice(0, at).findLast(({ undo }) => undo !== undefined);
  return previous === undefined ? UNDONE : moveTo(previous, undoing);
}

function* turnAround<Output>(
  tasks: Tasks<Output>,
  position: Position,
  cluster: Cluster,
): Asking<ListStep<Output>> {
  const { task, at } = findTask(tasks, position);
  const isPast = isPastReturn(tasks, position);
  if (!isPast && !task.isPointOfNoReturn) return moveTo(task, { mayHaveServed: false });
  try {
    return yield* runTasks(tasks, position, cluster);
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    if (!isPast) return moveTo(task, { mayHaveServed: true });
    const left = tasks.slice(at).map(({ name }) => name).join(", ");
    const why = `it is too late for that, and ${error.problem.why}; still to do: ${left}`;
    // The runner would take any other timeout for a passing one, and repeat the task for ever.
    if (error instanceof OverdueError) throw new OverdueError(why);
    throw new ProblemError(error.problem.code, why);
  }
}

/** Returns the node to hand the operation to, or what to wait for; null if this is that node. */
export function handOver(
  node: string | undefined,
  { status }: Cluster,
): { readonly node: string } | Wait | null {
  if (node === undefined || node === status.node?.name) return null;
  const state = status.nodes.find(({ name }) => name === node)?.state;
  if (state === undefined) {
    throw new ProblemError("ha.no-such-node", `${node} has left the cluster`);
  }
  return isThere(state) ? { node } : { wait: `waiting for ${node}, which is ${state}` };
}

function follow(
  { follows, findNode }: Tasks[number],
  cluster: Cluster,
): ReturnType<typeof handOver> {
  if (follows === undefined) return handOver(findNode?.(cluster), cluster);
  const { state, node } = cluster.status.resources.find(({ id }) => id === follows) ?? {};
  return state === "started" && node
    ? handOver(node, cluster)
    : { wait: `waiting for ${follows} to start` };
}

/** The only way from a stored name to a task. */
function findTask<Output>(tasks: Tasks<Output>, position: Position) {
  const at = tasks.findIndex(({ name }) => name === position.task);
  const task = tasks[at];
  if (task !== undefined) return { task, at };
  throw new ProblemError("ha.task-failed", `this version of pentad has no task "${position.task}"`);
}

function hasWritten({ files }: Cluster): boolean {
  return files.changed().length > 0;
}

export function* taken<Output>(step: Stepping<TaskStep<Output>>): Asking<TaskStep<Output>> {
  return Symbol.iterator in step ? yield* step : step;
}

/** `restore` and `restore paths`: a service, or some of its files, as a snapshot has them. Pure. @module */
import * as z from "zod";
import { encodeText } from "../../base/codec/bytes.ts";
import { type Problem, problem } from "../../base/problem/problem.ts";
import { formatWorkerProblem, isKeptCode } from "../../base/shell/worker_problem.ts";
import type { Snapshot } from "../../base/snapshots/catalog.ts";
import { describeSnapshot, isTimeZone } from "../../base/snapshots/choice.ts";
import type { Asking } from "../calls.ts";
import {
  type Advance,
  type Cluster,
  type FirstStep,
  type GiveUp,
  operation,
  type Step,
  UNDONE,
  type UndoStep,
  waitOrFail,
} from "../operation.ts";
import { COMPOSE_PLAN } from "../protect/compose/details.ts";
import { lookAtContainers } from "../protect/compose/survey.ts";
import { partsOfService, rootOf, storageOf } from "../protect/group/members.ts";
import { isServer, type Plan, PROTECT_LOCK } from "../protect/plan.ts";
import { isTaskFailure } from "../protect/server/source_tasks.ts";
import { unitsOf } from "../protect/survey.ts";
import { askDataWorker } from "../protect/task.ts";
import {
  advance,
  handOver,
  isPastReturn,
  type ListStep,
  type Move,
  moveToFirst,
  type Position,
  runTasks,
  undoTasks,
} from "../protect/task_list.ts";
import { findSnapshotService, readSummary } from "../snapshots/stored.ts";
import {
  buildPathCheck,
  cannotRestore,
  describeRestore,
  formatUndo,
  hasFailed,
  isIgnored,
  listPaths,
  PATHS_UNCHECKED,
  planRestore,
  type RestorePlan,
  type RestoreRequest,
} from "./plan.ts";
import { findHolder, listTasks, type Outcome, resumeService } from "./tasks.ts";

const PATHS_MAX = 100;
const NAME_BYTES_MAX = 255;
/** The request reaches the worker in one variable, which the kernel limits to 128 KiB. */
const PATHS_BYTES_MAX = 16 * 1024;
const READING = "reading the list of snapshots";

/** The state of a restore whose plan is made. */
interface Run {
  readonly plan: RestorePlan;
  readonly lines: readonly string[];
  readonly position: Position;
  readonly outcome: Outcome;
}

type State = Run | { readonly request: RestoreRequest };

type Restored = z.infer<ReturnType<typeof buildResultSchema>>;

const COMMON = {
  method: "POST",
  result: buildResultSchema,
  problems: [
    "cli.usage",
    "ha.no-such-resource",
    "ha.cannot-restore",
    "ha.restore-incomplete",
    "ha.task-failed",
    "ha.disarmed",
    "ha.bad-file",
    "storage.snapshots-unavailable",
    "storage.no-such-snapshot",
    "storage.pool-full",
  ],
  timeoutS: 900,
  subject: ({ name }: RestoreRequest) => name,
  locks: ({ plan_only: isPlanOnly }: RestoreRequest) => isPlanOnly ? [] : [PROTECT_LOCK],
  begin,
  steps: { next, undo },
} as const;

export const RESTORE_OPERATIONS = [
  operation({
    ...COMMON,
    name: "restore",
    path: "/v1/services/{name}/restore",
    summary: "Returns a service to one of its snapshots; what that replaces becomes a snapshot",
    input: buildInputShape,
  }),
  operation({
    ...COMMON,
    name: "restore paths",
    path: "/v1/services/{name}/restore-paths",
    summary: "Gives a running service some files back from a snapshot, after taking another one",
    input: () => ({ ...buildInputShape(), paths: buildPathsSchema() }),
  }),
];

function buildInputShape() {
  return {
    name: z.string().min(1).max(100),
    to: z.string().min(1).max(100).meta({
      description: 'The ID or the name of a snapshot, or a time such as "yesterday 14:00"',
    }),
    imported: z.boolean().optional().meta({
      description: "True if to is the snapshot of a restore-import with the same paths",
    }),
    time_zone: z.string().max(64).refine(isTimeZone, "no such time zone").default("UTC").meta({
      description: "For a time without an offset, and for the plan; such as Europe/Berlin",
    }),
    plan_only: z.boolean().optional().meta({
      description: "End with the plan. Unlike dry_run, this asks the disk's host for its snapshots",
    }),
    agreed: z.boolean().optional().meta({
      description: "True if the user has seen the plan, which the notes then do not repeat",
    }),
  };
}

export function buildPathsSchema() {
  const isName = (name: string) =>
    !name.includes("\0") && encodeText(name).length <= NAME_BYTES_MAX;
  const path = z.string().refine(
    (each) => each.split("/").every(isName),
    "no file has such a name",
  );
  return z.array(path).min(1).max(PATHS_MAX)
    .refine((all) => encodeText(JSON.stringify(all)).length <= PATHS_BYTES_MAX, "too long")
    .meta({
      description: "Files and directories, by the full paths at which the service sees them",
    });
}

function buildResultSchema() {
  return z.strictObject({
    name: z.string(),
    snapshot: z.strictObject({ id: z.number(), name: z.string().nullable(), taken_at: z.string() }),
    plan: z.array(z.string()).readonly(),
    undo: z.strictObject({ snapshot: z.number(), command: z.string() }).nullable().meta({
      description: "The snapshot that holds what was replaced; null until something was",
    }),
  });
}

function* begin(request: RestoreRequest, cluster: Cluster): Asking<FirstStep<State, Restored>> {
  const host = findListHost(findSnapshotService(request.name, cluster), cluster);
  const isElsewhere = host !== null && host !== cluster.status.node?.name;
  if (isElsewhere && !cluster.isDryRun) return { state: { request }, progress: READING };
  return yield* makePlan(request, cluster);
}

/** Returns the node that has the disk, and so its present list of snapshots; null if none has. */
function findListHost(plan: Plan, cluster: Cluster): string | null {
  return findHolder(storageOf(plan)[1], cluster);
}

function* listSnapshots(
  plan: Plan,
  isHere: boolean,
  cluster: Cluster,
): Asking<readonly Snapshot[]> {
  try {
    if (isHere) return (yield* askDataWorker("read-pool", { root: rootOf(plan) }))?.snapshots ?? [];
  } catch (error) {
    // Each retry of a service that fails takes the disk to the other host.
    if (!isTaskFailure(error) || !hasFailed(plan, cluster)) throw error;
  }
  const { snapshots = [], imports = [] } = readSummary(cluster.files, plan.service.name) ?? {};
  return [...snapshots, ...imports];
}

function* makePlan(request: RestoreRequest, cluster: Cluster): Asking<FirstStep<State, Restored>> {
  const service = findSnapshotService(request.name, cluster);
  const isHere = findListHost(service, cluster) === cluster.status.node?.name;
  const snapshots = yield* listSnapshots(service, isHere, cluster);

  const plan = planRestore(service, { request, snapshots }, cluster);
  const needsRest = plan.paused.length > 0 && (isHere || !cluster.isDryRun);
  if (needsRest) yield* mustNotRunByHand(service, isHere, cluster);

  const isPreview = request.plan_only || cluster.isDryRun;
  const caveats = isPreview ? yield* checkPaths(plan, isHere) : [];
  const lines = [...describeRestore(plan, service, cluster), ...caveats];
  const run = { plan, lines, outcome: {} };
  if (request.plan_only) return { result: describeResult(run), did: "planned" };
  for (const line of request.agreed ? [] : lines) cluster.note(line);
  return proceed(run, moveToFirst(listTasks(plan, {})));
}

/** Throws for a path that the restore would refuse. If it cannot look, returns a line that says so. */
function* checkPaths(plan: RestorePlan, isHere: boolean): Asking<readonly string[]> {
  if (plan.paths.length === 0) return [];
  if (!isHere || plan.isFailing) return [PATHS_UNCHECKED];

  const refusal = yield* askDataWorker("check-paths", buildPathCheck(plan));
  if (refusal !== null) throw cannotRestore(refusal);
  return [];
}

/** pentad does not stop what its administrator has started, and must not unmount that one's files. */
function* mustNotRunByHand(plan: Plan, isHere: boolean, cluster: Cluster): Asking<void> {
  const { name, resource, units } = plan.service;
  if (!partsOfService(cluster, resource).some((id) => isIgnored(cluster, id))) return;
  if (!isHere) throw cannotRestore(`${name} is unmanaged, and its disk is not mounted`);
  if (isServer(plan.request)) throw cannotRestore(`pentad ignores it; run pentad start ${name}`);

  const runs = COMPOSE_PLAN.matches(plan)
    ? (yield* lookAtContainers(plan.service.details.location)).some(({ pid }) => pid)
    : (yield* unitsOf(units)).some(({ isActive }) => isActive);
  if (!runs) return;
  const tool = COMPOSE_PLAN.matches(plan)
    ? "its compose program"
    : `systemctl stop ${units.join(" ")}`;
  const host = cluster.status.node?.name;
  throw cannotRestore(`${name} is unmanaged, and runs; first stop it on ${host}, with ${tool}`);
}

function* next(state: State, cluster: Cluster): Asking<Step<State, Restored>> {
  if ("plan" in state) return yield* goOn(state, cluster);

  const host = findListHost(findSnapshotService(state.request.name, cluster), cluster);
  const away = handOver(host ?? undefined, cluster);
  if (away === null) return yield* makePlan(state.request, cluster);
  return "node" in away ? { state, progress: READING, ...away } : waitOrFail(cluster, away.wait);
}

function* undo(state: State, cluster: Cluster): Asking<UndoStep<State, Restored>> {
  if (!("plan" in state)) return UNDONE;
  if (isCommitting(state) || isCommitted(state)) return yield* goOn(state, cluster);

  const step = yield* undoTasks(listTasks(state.plan, {}), state.position, cluster);
  return "isUndone" in step ? step : settle(state, step);
}

/** Takes the current task. From the replacement on, no failure may leave the service stopped. */
function* goOn(run: Run, cluster: Cluster): Asking<Step<State, Restored>> {
  const { plan, position, outcome } = run;
  try {
    const step = yield* runTasks(listTasks(plan, outcome), position, cluster);
    if ("wait" in step) return step;

    if (typeof step.output?.replaced === "number" && outcome.replaced === undefined) {
      cluster.note(`the replaced state is snapshot ${step.output.replaced}`);
    }
    return settle({ ...run, outcome: { ...outcome, ...step.output } }, step);
  } catch (error) {
    if (!isTaskFailure(error)) throw error;
    if (isCommitted(run)) {
      resumeService(plan, cluster);
      return giveUp(run, describeFault(error.problem));
    }
    if (!isCommitting(run)) throw error;

    const failed = { ...run, outcome: { ...outcome, fault: error.problem } };
    const tasks = listTasks(plan, failed.outcome);
    const rest = tasks.slice(tasks.findIndex((each) => each.isPointOfNoReturn) + 1);
    return proceed(failed, moveToFirst(rest));
  }
}

function isCommitting({ plan, position }: Run): boolean {
  return listTasks(plan, {}).some((task) => task.isPointOfNoReturn && task.name === position.task);
}

function isCommitted({ plan, outcome, position }: Run): boolean {
  return isPastReturn(listTasks(plan, outcome), position);
}

function settle(run: Run, step: ListStep<unknown>): Step<State, Restored> {
  if ("wait" in step) return step;
  if (!("isDone" in step)) return proceed(run, step);
  if (typeof run.outcome.replaced !== "number") return giveUp(run);
  return { result: describeResult(run), did: "done" };
}

function proceed(run: Omit<Run, "position">, move: Move<unknown>): Advance<State, Restored> {
  return { ...advance(run, move), preview: describeResult(run) };
}

/** Says what is the case, and the way back. `later` is what has failed after the replacement. */
function giveUp({ plan, outcome: { replaced, fault } }: Run, later?: string): GiveUp {
  const { name, paths, snapshot, zone } = plan;
  if (replaced === null) {
    const causes = [fault?.why, later, `${name} has its files from before the command`];
    const code = fault !== undefined && isKeptCode(fault.code) ? fault.code : "ha.cannot-restore";
    const why = causes.filter(Boolean).join("; ");
    return { problem: problem(code, why), isUndone: later === undefined };
  }

  const faults = [fault && describeFault(fault), later].filter(Boolean).join("; ");
  const chosen = describeSnapshot(snapshot, zone);
  const subject = paths.length === 0 ? name : listPaths(plan);
  const why = replaced === undefined
    ? `${faults}; ${
      paths.length > 1 ? "each of " : ""
    }${subject} is either as before, or as in ${chosen}`
    : `${subject} is now as in ${chosen}, but ${later}; to undo that, run ${
      formatUndo(plan, replaced)
    }`;
  return { problem: problem("ha.restore-incomplete", why), isUndone: false };
}

/** The error of an incomplete restore has another remedy, so the pool's goes into the cause. */
function describeFault(fault: Problem): string {
  return fault.code.startsWith("ha.") ? fault.why : formatWorkerProblem(fault);
}

function describeResult({ plan, lines, outcome: { replaced } }: Omit<Run, "position">): Restored {
  const { id, name, takenAt } = plan.snapshot;
  const isDone = typeof replaced === "number";
  return {
    name: plan.name,
    snapshot: { id, name, taken_at: new Date(takenAt).toISOString() },
    plan: lines,
    undo: isDone ? { snapshot: replaced, command: formatUndo(plan, replaced) } : null,
  };
}

/** `ha update`: applies the files of a protected compose project, with its newest images. Pure. @module */
import * as z from "zod";
import { ProblemError } from "../../../base/problem/problem.ts";
import { isLocal } from "../../../ha/agents/container/images.ts";
import { textOf } from "../../../ha/agents/container/mounts.ts";
import type { Asking } from "../../calls.ts";
import { mustBeArmed } from "../../cluster/ha_mode.ts";
import { setResource } from "../../files/definitions.ts";
import {
  type Cluster,
  type FirstStep,
  operation,
  type Step,
  UNDONE,
  waitOrFail,
} from "../../operation.ts";
import { isDefined, isWanted, mountsOf, stopAll, untilStarted } from "../group/members.ts";
import { type Plan, PROTECT_LOCK } from "../plan.ts";
import { mustBeManaged, plansIn, writeRecord } from "../record.ts";
import { DONE, look, runJob, type Task } from "../task.ts";
import {
  advance,
  handOver,
  isPastReturn,
  type ListStep,
  moveToFirst,
  type Position,
  runTasks,
  undoTasks,
} from "../task_list.ts";
import {
  COMPOSE_PLAN,
  type Details,
  detailsOf,
  findOutside,
  planOn,
  type Survey,
} from "./details.ts";
import { defaultFiles, type Location } from "./location.ts";
import { checkExternals } from "./preflight.ts";
import { inspectImages, lookAtImages, lookAtProject } from "./survey.ts";
import {
  adoptTask,
  archiveTask,
  containerOf,
  fetchScript,
  revisionTask,
  storeOf,
  updateContainer,
} from "./tasks.ts";
import { planJobWait } from "../../jobs/waiting.ts";

type ComposePlan = Plan<Details>;

/** In `plan`, the source is the node that has the disk. */
type State =
  | { readonly phase: "reading"; readonly plan: ComposePlan; readonly pulls: boolean }
  | { readonly phase: "fetching"; readonly plan: ComposePlan; readonly wanted: Wanted }
  | { readonly phase: "applying"; readonly plan: ComposePlan; readonly position: Position };

interface Wanted {
  readonly images: readonly string[];
  /** The images that the project builds. */
  readonly built: readonly string[];
}

interface Updated {
  readonly id: string;
  readonly node: string;
}

const IS_UNNAMED = `grep -qsxF "$(uname -n)" "$1/current/named" || echo yes`;

export const UPDATE = operation({
  name: "ha update",
  method: "POST",
  path: "/v1/ha/resources/{id}/update",
  summary: "Restarts a protected compose project from its present files, with its newest images",
  input: () => ({
    id: z.string().max(100).meta({ description: "The project's resource, group or name" }),
    pull: z.boolean().default(true).meta({
      description: "False keeps the images that the node has",
    }),
  }),
  result: () => z.strictObject({ id: z.string(), node: z.string() }),
  problems: [
    "ha.cannot-update",
    "ha.cannot-protect",
    "ha.service-unmanaged",
    "ha.task-failed",
    "ha.disarmed",
    "ha.bad-file",
  ],
  timeoutS: 1200,
  subject: ({ id }) => id,
  locks: () => [PROTECT_LOCK],
  begin({ id, pull }, cluster): FirstStep<State, Updated> {
    mustBeArmed(cluster);
    const plan = planFor(id, cluster);
    const progress = `reading the project on ${plan.source}`;
    return { state: { phase: "reading", plan, pulls: pull }, progress, preview: resultOf(plan) };
  },
  steps: {
    next,
    *undo(state, cluster) {
      if (state.phase === "reading") return UNDONE;
      if (state.phase === "fetching") return yield* endFetching(state.plan, cluster);
      const step = yield* undoTasks(tasksOf(state.plan), state.position, cluster);
      return "isUndone" in step ? step : settle(state.plan, step);
    },
  },
});

function planFor(id: string, cluster: Cluster): ComposePlan {
  const plans = plansIn(cluster.files).filter(COMPOSE_PLAN.matches)
    .filter(({ service }) => isDefined(cluster, service.resource));
  const plan = plans.find((each) =>
    [each.service.name, each.service.resource, containerOf(each).id].includes(id)
  );
  if (plan === undefined) {
    const names = plans.map(({ service }) => service.name).join(", ") || "none";
    throw cannotUpdate(`"${id}" is not among the protected compose projects: ${names}`);
  }
  mustBeManaged(cluster.files, plan.service.resource);
  const last = cluster.status.resources.find((each) => each.id === mountsOf(plan).at(-1)?.id);
  const started = [containerOf(plan).id].filter((each) => isWanted(cluster, each));
  if (last?.state === "started" && last.node !== null) {
    return { ...plan, source: last.node, started };
  }
  throw cannotUpdate(`its files are not mounted; run pentad ha start ${plan.service.resource}`);
}

function* next(state: State, cluster: Cluster): Asking<Step<State, Updated>> {
  const { plan } = state;
  if (state.phase === "applying") return yield* apply(plan, state.position, cluster);
  const away = handOver(plan.source, cluster);
  if (away !== null) {
    const progress = `going on at ${plan.source}`;
    return "node" in away ? { state, progress, ...away } : waitOrFail(cluster, away.wait);
  }
  if (state.phase === "reading") return yield* read(plan, state.pulls);
  const { images, built } = state.wanted;
  const { details } = plan.service;
  const script = fetchScript(details, images, built.length > 0);
  const step = yield* runJob(plan, { ...script, name: "fetching the images" }, cluster);
  if ("wait" in step) return step;
  yield* mustTrustNames(plan, [...images, ...built]);
  const planned = withDetails(plan, detailsOf(yield* surveyFiles(plan)));
  const [lack] = yield* checkExternals(details.location, planned.service.details.layout.external);
  if (lack !== undefined) throw cannotUpdate(`${lack.what}; ${lack.remedy} on both hosts`);
  noteChanges(details, planned.service.details, cluster);
  return settle(planned, moveToFirst(tasksOf(planned)));
}

/** Finds out which files the project has now, and which of its images a registry may have. */
function* read(given: ComposePlan, pulls: boolean): Asking<Step<State, Updated>> {
  const { location: before, chosen, layout } = given.service.details;
  const files = before.hasDefaultFiles ? yield* defaultFiles(before.files[0] ?? "") : before.files;
  const location: Location = { ...before, files };
  const project = yield* lookAtProject(location, chosen);
  const present = yield* lookAtImages(location, project, { containers: [] });
  const images = project.services.filter(({ name, image, fields }) => {
    if (fields.build !== undefined || isLocal(image)) return false;
    if (textOf(fields.pull_policy) === "never") return false;
    const pinned = layout.images.find((each) => each.name === image);
    // What was built by hand has no digest.
    if (pinned !== undefined) return pulls && pinned.digest !== null;
    return !present.has(name) || (pulls && (present.get(name)?.digests.length ?? 0) > 0);
  }).map(({ image }) => image);
  const built = project.services.filter(({ fields }) => fields.build !== undefined).map((
    { image },
  ) => image);
  const plan = withDetails(given, { location, services: project.services.map(({ name }) => name) });
  const wanted = { images: [...new Set(images)], built };
  return { state: { phase: "fetching", plan, wanted }, progress: "fetching the images" };
}

function* endFetching(plan: ComposePlan, cluster: Cluster) {
  if (handOver(plan.source, cluster) !== null) return UNDONE;
  const step = yield* runJob(plan, { name: "ending the download", script: ":", args: [] }, cluster);
  return "wait" in step ? step : UNDONE;
}

/**
 * A takeover by version 0.2.0 left the images' names as this host once had them. Until the next start,
 * an older image may therefore be an accident instead of a rollback. Those in `fresh` were just fetched.
 */
function* mustTrustNames(plan: ComposePlan, fresh: readonly string[]): Asking<void> {
  const { name, details: { location, layout } } = plan.service;
  if ((yield* look(IS_UNNAMED, storeOf(name))) === "") return;
  for (const pin of layout.images.filter((each) => !fresh.includes(each.name))) {
    const [named, running] = yield* inspectImages(location, [pin.name, pin.tag]);
    if (!named || !running || named.created >= running.created) continue;
    throw cannotUpdate(
      `on this host, ${pin.name} is older than the image that runs, perhaps by accident; run pentad ha ` +
        `restart ${containerOf(plan).id}, which resets that name, and to go back, tag ` +
        `${named.id.slice(0, 12)} again afterwards`,
    );
  }
}

/** Plans the project as its files describe it. Throws if some of its data would stay behind. */
function* surveyFiles({ address, service }: ComposePlan): Asking<Survey> {
  const { location, chosen, layout } = service.details;
  const data = service.directories.map(({ path }) => path);
  const survey = yield* planOn(location, yield* lookAtProject(location, chosen), {
    containers: [],
    pinned: layout.images,
    wishes: { store: storeOf(service.name), address, data, stored: layout.volumes },
  });
  const outside = findOutside(survey, data);
  if (outside === null) return survey;
  throw cannotUpdate(`${outside}, or unprotect the project and protect it again`);
}

function withDetails(plan: ComposePlan, changes: Partial<Details>): ComposePlan {
  const { service } = plan;
  return { ...plan, service: { ...service, details: { ...service.details, ...changes } } };
}

function noteChanges({ layout: before }: Details, { layout }: Details, { note }: Cluster): void {
  for (const { name, id } of layout.images) {
    if (before.images.some((each) => each.name === name && each.id === id)) continue;
    note(`the image ${name} is now ${id.slice(0, 12)}`);
  }
  for (const { name } of layout.volumes) {
    if (!before.volumes.some((each) => each.name === name)) note(`the volume ${name} is new`);
  }
  for (const { type, name } of layout.external) {
    if (before.external.some((each) => each.name === name)) continue;
    note(`create the ${type} ${name} on the other host too`);
  }
}

function tasksOf(plan: ComposePlan): readonly Task[] {
  const { id } = containerOf(plan);
  const restarts: Task[] = [
    ...planJobWait(plan),
    { name: "stopping the project", run: (cluster) => stopAll(cluster, [id]) },
    {
      name: "starting the project",
      run(cluster) {
        if (isWanted(cluster, id)) return untilStarted(cluster, [id]);
        setResource(cluster, id, { state: "started" });
        return { wait: "starting" };
      },
    },
  ];
  return [
    archiveTask(plan),
    adoptTask(plan),
    { ...revisionTask(plan, () => surveyFiles(plan)), isPointOfNoReturn: true },
    {
      name: "recording the images",
      run(cluster) {
        const { details } = plan.service;
        const stored = plansIn(cluster.files).find(({ service }) =>
          service.name === plan.service.name
        );
        writeRecord(cluster.files, withDetails(stored as ComposePlan, details));
        updateContainer(plan, cluster);
        return DONE;
      },
    },
    ...plan.started?.includes(id) ? restarts : [],
  ];
}

/** A version that fails to start stays, because it may have converted the data already. */
function* apply(
  plan: ComposePlan,
  position: Position,
  cluster: Cluster,
): Asking<Step<State, Updated>> {
  const tasks = tasksOf(plan);
  try {
    return settle(plan, yield* runTasks(tasks, position, cluster));
  } catch (error) {
    if (!(error instanceof ProblemError) || !isPastReturn(tasks, position)) throw error;
    const why = `${error.problem.why}; correct the files, and update it again`;
    return { problem: cannotUpdate(why).problem, isUndone: false };
  }
}

function settle(plan: ComposePlan, step: ListStep): Step<State, Updated> {
  if ("wait" in step) return step;
  if ("isDone" in step) return { result: resultOf(plan), did: "done" };
  return advance({ phase: "applying" as const, plan }, step);
}

function resultOf(plan: ComposePlan): Updated {
  return { id: containerOf(plan).id, node: plan.source };
}

function cannotUpdate(why: string): ProblemError {
  return new ProblemError("ha.cannot-update", why);
}

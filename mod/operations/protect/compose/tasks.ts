/** The tasks that `protect`, `unprotect` and `ha update` take for a compose project. Pure. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import type {
  CopyPass,
  ProjectStore,
  ProjectVolumes,
  WorkerCall,
} from "../../../base/shell/data_verbs.ts";
import { STORE } from "../../../base/shell/data_worker.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import type { Asking } from "../../calls.ts";
import { resourceIn, setResource } from "../../files/definitions.ts";
import type { Cluster } from "../../operation.ts";
import { type Member, rootOf } from "../group/members.ts";
import type { HostCommand, Script } from "../host_calls.ts";
import type { Plan } from "../plan.ts";
import { DONE, hostTask, runJob, type Task } from "../task.ts";
import { type Details, type Survey, surveyProject } from "./details.ts";
import { composeWords, projectWords } from "./location.ts";
import { factOf } from "./mounts.ts";
import type { Layout } from "./plan.ts";
import { renderProject } from "./render.ts";
import * as scripts from "./scripts.ts";
import { lookAtContainers, lookAtImages, lookAtProject } from "./survey.ts";

type ComposePlan = Plan<Details>;

/** A start may have to load images, and waits for the services that others depend on. */
const START_TIMEOUT_S = 900;
/** The kernel limits one variable to 128 KiB, and a character takes at most four bytes. */
const PART = /[^]{1,30000}/gu;

export function storeOf(name: string): string {
  return `${rootOf({ service: { name } })}/${STORE}`;
}

export function containerOf({ service: { name, details } }: ComposePlan): Member {
  const { location, layout } = details;
  const words = (all: readonly string[]) => [...new Set(all)].map(shellWord).join(" ") || null;
  return {
    id: `container:${location.name}`,
    properties: {
      store: storeOf(name),
      engine: location.engine,
      images: words(layout.images.flatMap(({ digest }) => digest ?? [])),
      host_files: words(layout.hostFiles),
      start_timeout: START_TIMEOUT_S,
      stop_timeout: layout.graceS,
      failure_threshold: 2,
    },
  };
}

/** Gives the project's resource the images and files of a new revision. */
export function updateContainer(plan: ComposePlan, cluster: Cluster): void {
  const { id, properties: { images, host_files } } = containerOf(plan);
  const own = Number(resourceIn(cluster, id)?.get("stop_timeout") ?? 0);
  const stop_timeout = Math.max(own, plan.service.details.layout.graceS);
  setResource(cluster, id, { images, host_files, stop_timeout });
}

function lines(all: readonly (readonly string[])[]): string {
  return all.map((words) => `${words.join(" ")}\n`).join("");
}

function listsOf({ images, volumes }: Layout): Readonly<Record<string, string>> {
  return {
    IMAGES: lines(images.map(({ tag, id, name }) => [tag, id, name])),
    VOLUMES: lines(
      volumes.map((
        { name, key, anonymous: at },
      ) => [name, key, ...at ? [at.service, at.target] : []]),
    ),
    SOURCES: lines(listExisting(volumes).map(({ name, source }) => [name, source])),
  };
}

function listExisting(volumes: Layout["volumes"]): ProjectVolumes["volumes"] {
  return volumes.flatMap(({ name, source }) => source === null ? [] : [{ name, source }]);
}

function locateStore(plan: ComposePlan): ProjectStore {
  const { engine, name } = plan.service.details.location;
  return { engine, project: name, root: rootOf(plan) };
}

/** A script that works in the store. */
function inStore(plan: ComposePlan, script: string, args: readonly string[]): Script {
  return { script, args: [...projectWords(plan.service.details.location), rootOf(plan), ...args] };
}

/** A script that calls the compose program with the user's own files. */
function withFiles(details: Details, script: string, args: readonly string[] = []): Script {
  const { location, layout, services, chosen } = details;
  return {
    script,
    args: [...projectWords(location), ...args, ...composeWords(location)],
    // Naming a service enables its profile.
    env: { ...listsOf(layout), SERVICES: chosen.length === 0 ? "" : services.join(" ") },
  };
}

function onSource(plan: ComposePlan, name: string, run: HostCommand, undo?: HostCommand): Task {
  return hostTask(plan, { name, node: plan.source, run, ...(undo && { undo }) });
}

export function archiveTask(plan: ComposePlan): Task {
  const args = plan.service.details.layout.images
    .flatMap(({ tag, id, bytes }) => [tag, id, String(bytes)]);
  return onSource(plan, "saving the images", inStore(plan, scripts.ARCHIVE, args));
}

/**
 * The rendered file may hold secrets, so the plan does not have it, and this task reads the project
 * again. `again` must plan it in the same way as before.
 */
export function revisionTask(plan: ComposePlan, again: () => Asking<Survey>): Task {
  const name = "writing the project's definition";
  const essence = ({ directories, volumes, images, hostFiles }: Layout) =>
    JSON.stringify([directories, volumes, images.map(({ tag }) => tag), hostFiles]);
  return {
    name,
    node: plan.source,
    *run(cluster) {
      const survey = yield* again();
      if (essence(survey.plan.layout) !== essence(plan.service.details.layout)) {
        throw new ProblemError("ha.task-failed", "the project has changed meanwhile; try again");
      }
      return yield* runJob(plan, { ...revisionOf(plan, survey), name }, cluster);
    },
    undo: (cluster) => runJob(plan, { name: `undoing "${name}"`, script: ":", args: [] }, cluster),
  };
}

function revisionOf(plan: ComposePlan, survey: Survey): Script {
  const { location: { folder, envFiles }, layout } = plan.service.details;
  const parts = (renderProject(survey).match(PART) ?? []).map((text, at) => [`PART_${at}`, text]);
  const data = survey.plan.mounts.flatMap(({ place, path }) =>
    place === "directory" ? path ?? [] : []
  );
  const missing = [...survey.facts.paths.values()]
    .filter(({ real, type }) => type === "missing" && data.includes(real)).map(({ real }) => real);
  const optional = survey.plan.mounts.filter(({ target }) => target === "env_file")
    .flatMap(({ path }) =>
      path !== null && factOf(path, survey.facts).type === "missing" ? path : []
    );
  const list = (paths: readonly string[]) =>
    lines([...new Set(paths)].filter((path) => !optional.includes(path)).map((path) => [path]));
  // Old versions of podman-compose have no command that only checks a file.
  const isChecked = survey.project.program === "podman-compose" ? "no" : "yes";
  const script = scripts.revisionScript(parts.map(([name]) => `$${name}`).join(""));
  return {
    ...inStore(plan, script, [isChecked, ...envFiles.length > 0 ? envFiles : [`${folder}/.env`]]),
    env: {
      ...Object.fromEntries(parts),
      ...listsOf(layout),
      DIGESTS: lines(
        layout.images.flatMap(({ tag, digest }) => digest === null ? [] : [[tag, digest]]),
      ),
      PATHS: list([...data, ...layout.hostFiles]),
      MISSING: list(missing),
      EXTERNAL: lines(layout.external.map(({ type, name }) => [type, name])),
    },
  };
}

export function adoptTask(plan: ComposePlan): Task {
  const names = listExisting(plan.service.details.layout.volumes).map(({ name }) => name);
  const request = { ...locateStore(plan), names };
  return onSource(plan, "copying new volumes", { verb: "adopt-volumes", request });
}

export function reclaimTask(plan: ComposePlan, stamp: string): Task {
  const volumes = listExisting(plan.service.details.layout.volumes);
  const request = { ...locateStore(plan), volumes, stamp };
  return onSource(plan, "copying new volumes", { verb: "reclaim-volumes", request });
}

/** What `protect` does while the project runs, and what it does to stop it. */
export function protectTasks(
  plan: ComposePlan,
): { readonly prepare: readonly Task[]; readonly stop: readonly Task[] } {
  const { request, service: { name, details } } = plan;
  const { originals, location, layout } = details;
  const copy = (task: string, pass: CopyPass) => {
    const wanted = { ...locateStore(plan), volumes: listExisting(layout.volumes), originals, pass };
    return onSource(plan, task, { verb: "copy-volumes", request: wanted });
  };
  const wishes = { store: storeOf(name), address: plan.address, data: request.data };
  const [stop, undo] = [scripts.STOP, scripts.UNDO_STOP]
    .map((script) => withFiles(details, script, [originals])) as [Script, Script];
  return {
    prepare: [
      revisionTask(plan, () => surveyProject(location, wishes)),
      archiveTask(plan),
      copy("copying the volumes", "live"),
      copy("copying what has changed in the volumes", "live"),
    ],
    stop: [
      onSource(plan, "stopping the project", stop, undo),
      copy("copying the last changes in the volumes", "last"),
    ],
  };
}

/** Fetches what the user's files name but the store cannot supply, while the project still runs. */
function fetchTask(plan: ComposePlan): Task {
  const name = "checking the compose file";
  const { details } = plan.service;
  const { location, chosen, layout } = details;
  return {
    ...onSource(plan, name, { script: ":", args: [] }),
    *run(cluster) {
      const project = yield* lookAtProject(location, chosen);
      const present = yield* lookAtImages(location, project, { containers: [] });
      // An image from an archive can get a tag, but no digest.
      const missing = project.services.filter(({ name, image }) =>
        !present.has(name) &&
        (image.includes("@") || !layout.images.some((each) => each.name === image))
      );
      const pulled = missing.filter(({ fields }) => fields.build === undefined).map(({ image }) =>
        image
      );
      const script = fetchScript(details, pulled, pulled.length < missing.length);
      return yield* runJob(plan, { ...script, name }, cluster);
    },
  };
}

export function fetchScript(details: Details, images: readonly string[], builds: boolean): Script {
  return builds
    ? withFiles(details, scripts.FETCH, [...images, "--"])
    : { script: scripts.FETCH, args: [...projectWords(details.location), ...images] };
}

export function unprotectTasks(
  plan: ComposePlan,
): Readonly<Record<"prepare" | "stopped" | "start", readonly Task[]>> {
  const { details } = plan.service;
  const stage = (pass: CopyPass): WorkerCall => ({
    verb: "stage-volumes",
    request: { ...locateStore(plan), pass },
  });
  const drop: WorkerCall = { verb: "drop-staged-volumes", request: locateStore(plan) };
  return {
    prepare: [
      ...plan.isOrphaned ? expectProjectDown(plan, "looking") : [fetchTask(plan)],
      onSource(plan, "copying the volumes", stage("live"), drop),
      onSource(plan, "copying what has changed in the volumes", stage("live")),
    ],
    stopped: [
      onSource(plan, "copying the last changes in the volumes", stage("last")),
      ...plan.isOrphaned ? expectProjectDown(plan, "looking again") : [],
    ],
    start: [
      onSource(plan, "putting the volumes in place", withFiles(details, scripts.USE_STAGED)),
      onSource(plan, "starting the project", withFiles(details, scripts.START)),
    ],
  };
}

/** Without its resources, nothing has kept the administrator from starting the project by hand. */
function expectProjectDown({ source, standby, service }: ComposePlan, doing: string): Task[] {
  return [...new Set([standby, source])].map((node) => ({
    name: `${doing} for its containers on ${node}`,
    runsOn: node,
    *run() {
      if ((yield* lookAtContainers(service.details.location)).every(({ pid }) => !pid)) return DONE;
      const why =
        `on ${node}, it runs with other data than its disk has; to use that of the disk, first stop it`;
      throw new ProblemError("ha.cannot-unprotect", why);
    },
  }));
}

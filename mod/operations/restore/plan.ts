/** What a restore is about to do with a service, as data and as sentences. Pure. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { isWithin } from "../../base/requirements/places.ts";
import { STORE } from "../../base/shell/data_worker.ts";
import type { Snapshot } from "../../base/snapshots/catalog.ts";
import { chooseImport, chooseSnapshot, describeSnapshot } from "../../base/snapshots/choice.ts";
import type { PathCheck, RestoredPath } from "../../base/snapshots/restore_verbs.ts";
import { firstOf } from "../../base/text/first_of.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import { formatMillis } from "../../base/time.ts";
import { describeRunningJobs } from "../../explain/services/running_jobs.ts";
import { mustBeArmed } from "../cluster/ha_mode.ts";
import { resourceIn } from "../files/definitions.ts";
import type { Cluster, Ground } from "../operation.ts";
import { COMPOSE_PLAN } from "../protect/compose/details.ts";
import { isWanted, partsOfService, placeOf, rootOf, storageOf } from "../protect/group/members.ts";
import { isServer, type Plan } from "../protect/plan.ts";

const SERVER_PLACE = "rootfs";
const PATHS_SHOWN = 10;
/** A server whose programs are destroyed ignores the request to shut down, and would get five minutes. */
export const SHUTDOWN_LIMIT_S = 30;
/** Ends a plan for which nobody could look at the paths. */
export const PATHS_UNCHECKED =
  "whether those paths exist, and whether a program writes to them, is checked only during the restore";

export interface RestoreRequest {
  readonly name: string;
  readonly to: string;
  readonly time_zone: string;
  /** Absent for the whole service. */
  readonly paths?: readonly string[] | undefined;
  /** True if `to` is the result of `restore import`. */
  readonly imported?: boolean | undefined;
  readonly plan_only?: boolean | undefined;
  readonly agreed?: boolean | undefined;
}

/** The tasks of a restore follow from this alone. */
export interface RestorePlan {
  readonly name: string;
  readonly root: string;
  /** Tells this run's work on the disk from that of others. */
  readonly token: string;
  readonly snapshot: Snapshot;
  readonly zone: string;
  /** Empty for the whole service. */
  readonly paths: readonly RestoredPath[];
  /** See `DiskReturn`. */
  readonly places: readonly string[];
  readonly laterPlaces: readonly string[];
  readonly storage: readonly [disk: string, files: string];
  /** The other members of its group, if they stop for the restore. */
  readonly paused: readonly string[];
  /** The wanted states of the resources that the restore starts or stops, as it has found them. */
  readonly states: Readonly<Record<string, string>>;
  /** The server whose shutdown is cut short, with its own `stop_timeout`; null if there is none. */
  readonly hurried: { readonly id: string; readonly stopTimeout: string | null } | null;
  /** True if it does not start. Each new attempt would take the disk to the other host. */
  readonly isFailing: boolean;
}

/** A directory of the service as the user names it, and its place on the disk. */
interface Tree extends RestoredPath {
  /** True if it is mounted by itself, so that the running service would not see a new one. */
  readonly isMounted: boolean;
  readonly addedAt?: number | undefined;
}

/** Chooses the snapshot, and throws if the service cannot return to it. */
export function planRestore(
  plan: Plan,
  { request, snapshots }: { request: RestoreRequest; snapshots: readonly Snapshot[] },
  cluster: Cluster,
): RestorePlan {
  const { now } = cluster;
  const snapshot = request.imported
    ? chooseImport(snapshots, request.to)
    : chooseSnapshot(snapshots, request.to, { now, zone: request.time_zone });
  const trees = listTrees(plan);
  const later = trees.filter(({ addedAt = 0 }) => addedAt > snapshot.takenAt);
  const paths = locatePaths(plan, request.paths ?? [], later);

  const storage = storageOf(plan);
  const isFailing = hasFailed(plan, cluster);
  const stops = isFailing || paths.length === 0 || paths.some((each) => isMountPoint(plan, each));
  const members = partsOfService(cluster, plan.service.resource);
  const paused = members.filter((id) => stops && !storage.includes(id) && !isIgnored(cluster, id));
  const isTouched = stops || !storage.every((id) => isWanted(cluster, id));
  if (isTouched) mustBeArmed(cluster);

  const touched = isTouched ? [...storage, ...paused] : [];
  return {
    name: plan.service.name,
    root: rootOf(plan),
    token: `restore-${now}`,
    snapshot,
    zone: request.time_zone,
    paths,
    places: [...trees.map(({ place }) => place), ...COMPOSE_PLAN.matches(plan) ? [STORE] : []],
    laterPlaces: later.map(({ place }) => place),
    storage,
    paused,
    states: Object.fromEntries(touched.map((id) => [id, readState(cluster, id)])),
    hurried: paths.length === 0 ? findHurried(paused, cluster) : null,
    isFailing,
  };
}

/** The state in which the server ends is given up, and its snapshot may be as after a power cut. */
function findHurried(paused: readonly string[], cluster: Ground): RestorePlan["hurried"] {
  const id = paused.find((each) => each.startsWith("server:"));
  if (id === undefined) return null;
  const stopTimeout = resourceIn(cluster, id)?.get("stop_timeout") ?? null;
  return Number(stopTimeout ?? Infinity) <= SHUTDOWN_LIMIT_S ? null : { id, stopTimeout };
}

/** True for a resource that pentad neither starts nor stops, such as a program that is unmanaged. */
export function isIgnored(cluster: Ground, id: string): boolean {
  return readState(cluster, id) === "ignored";
}

export function readState(cluster: Ground, id: string): string {
  return resourceIn(cluster, id)?.get("state") ?? "started";
}

export function hasFailed({ service }: Plan, cluster: Ground): boolean {
  const members = partsOfService(cluster, service.resource).filter((id) => isWanted(cluster, id));
  return cluster.status.resources.some(({ id, state, retries = 0 }) =>
    members.includes(id) && (state === "error" || (retries > 0 && state !== "started"))
  );
}

export function cannotRestore(why: string): ProblemError {
  return new ProblemError("ha.cannot-restore", why);
}

function listTrees(plan: Plan): readonly Tree[] {
  if (isServer(plan.request)) return [{ path: "/", place: SERVER_PLACE, isMounted: false }];
  return plan.service.directories.map((directory) => {
    const { path, addedAt } = directory;
    return { path, place: placeOf(directory), isMounted: true, addedAt };
  });
}

/** A volume of a compose project has the path that `service paths` prints. */
function locateVolumes(plan: Plan): readonly Tree[] {
  const place = `${STORE}/volumes`;
  return COMPOSE_PLAN.matches(plan)
    ? [{ path: `${rootOf(plan)}/${place}`, place, isMounted: true }]
    : [];
}

function isMountPoint(plan: Plan, { path }: RestoredPath): boolean {
  const volumes = locateVolumes(plan);
  return volumes.some((each) => path.replace(/\/[^/]+$/, "") === each.path) ||
    [...listTrees(plan), ...volumes].some((each) => each.isMounted && each.path === path);
}

/** Leaves out a path that is inside another one. */
function locatePaths(
  plan: Plan,
  given: readonly string[],
  later: readonly Tree[],
): readonly RestoredPath[] {
  const { name } = plan.service;
  const trees = [...listTrees(plan), ...locateVolumes(plan)];
  const paths = [...new Set(given.map(normalizePath))];
  const outermost = paths.filter((path) =>
    !paths.some((other) => other !== path && isWithin(path, other))
  );

  return outermost.map((path) => {
    if (path === "/") throw cannotRestore(`to restore all of ${name}, name no path`);
    const tree = trees.find((each) => isWithin(path, each.path));
    if (tree === undefined) {
      const own = trees.map((each) => each.path).join(", ");
      throw cannotRestore(`${path} is in none of the directories of ${name}: ${own}`);
    }
    if (later.some((each) => isWithin(path, each.path))) {
      throw cannotRestore(`${name} has gained ${tree.path} only after that snapshot`);
    }
    return { path, place: tree.place + (tree.path === "/" ? path : path.slice(tree.path.length)) };
  });
}

/** Only the service's own files could say where `..` leads, so it is refused. */
function normalizePath(path: string): string {
  const names = path.split("/").filter((name) => name !== "" && name !== ".");
  if (path.startsWith("/") && !names.includes("..")) return `/${names.join("/")}`;
  const why = `${JSON.stringify(path)} is not a full path; begin it with /, and leave out ".."`;
  throw new ProblemError("cli.usage", why);
}

/** Returns what the worker needs to judge the paths of a restore. */
export function buildPathCheck(restore: RestorePlan): PathCheck & { readonly id: number } {
  const { root, snapshot: { id, origin }, paths, paused } = restore;
  // Only so can a restore be undone that has brought a deleted file back.
  const mayRemove = origin === "restore";
  return { root, id, paths, mayRemove, stopsFirst: paused.length > 0 };
}

/** Returns the command that takes a restore back. `replaced` is the snapshot that it has taken. */
export function formatUndo({ name, paths }: RestorePlan, replaced: number): string {
  const words = paths.map(({ path }) => shellWord(path));
  return ["pentad restore", name, "--to", replaced, ...words].join(" ");
}

/** Returns the sentences to which the user agrees. */
export function describeRestore(
  restore: RestorePlan,
  plan: Plan,
  { status, now }: Cluster,
): readonly string[] {
  const { name, snapshot, zone, paths, paused } = restore;
  const age = formatMillis(Math.max(0, now - snapshot.takenAt));
  const chosen = `${describeSnapshot(snapshot, zone)}, taken ${age} ago`;

  const lines = paths.length === 0
    ? [`${name} returns to ${chosen}`, ...describeWhole(restore, plan, status)]
    : [`${name} gets ${listPaths(restore)} back from ${chosen}`, ...describePaths(restore)];
  const jobs = paused.length === 0 ? [] : describeRunningJobs(status, { service: name });
  return [
    ...lines,
    describeOutage(restore, plan),
    ...jobs,
    "the present state becomes a snapshot first, so one command undoes this",
  ];
}

export function listPaths({ paths }: RestorePlan): string {
  return firstOf(paths.map(({ path }) => path), PATHS_SHOWN);
}

function describeWhole(
  { name, laterPlaces }: RestorePlan,
  plan: Plan,
  { service_backups: backups = [] }: Cluster["status"],
): readonly string[] {
  const lines = [`${name} loses everything that has been written since then`];
  for (const place of laterPlaces) lines.push(`/${place} was added later, and stays as it is`);

  if (COMPOSE_PLAN.matches(plan)) lines.push("the project runs with the images that it had then");
  else if (!isServer(plan.request)) lines.push("the packages on the hosts stay as they are");
  if (backups.some(({ service, running }) => service === name && running?.task === "backup")) {
    lines.push("the backup that is running is cut off; the earlier backups stay");
  }
  return lines;
}

function describePaths({ snapshot }: RestorePlan): readonly string[] {
  const loss = "whatever has been written or added there since then is lost";
  return snapshot.origin === "restore" ? [`${loss}, also a path that did not exist yet`] : [loss];
}

function describeOutage(restore: RestorePlan, { unmanaged }: Plan): string {
  const { name, paths, paused, states, storage, isFailing } = restore;
  if (storage.some((id) => (states[id] ?? "started") !== "started")) {
    return `${name} stays stopped; its disk is mounted for a moment`;
  }
  if (paused.length === 0) {
    return `${name} keeps running; a program that has read the files needs a reload to notice`;
  }

  if (unmanaged !== undefined) return `${name} stays unmanaged, so start it yourself afterwards`;
  if (isFailing) return `${name} has failed, and is started again afterwards`;
  if (restore.hurried !== null) {
    return `${name} gets ${SHUTDOWN_LIMIT_S} s to shut down, and then starts again`;
  }
  const cause = paths.length === 0 ? "" : ", because a whole directory of it is replaced";
  return `${name} stops and starts again${cause}`;
}

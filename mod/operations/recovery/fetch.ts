/**
 * The operations that fetch an earlier state, and change nothing of the service: `restore copy` makes a
 * copy to look at, and `restore import` turns a backup into a snapshot, to which `restore` then returns.
 * Each is one job of the data worker. Pure.
 *
 * @module
 */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { describeBackup } from "../../base/recovery/choice.ts";
import { COPY_NAME, COPY_NAME_RULE, locateCopy } from "../../base/recovery/copies.ts";
import type { CopyRequest, FoundBackup, ImportRequest } from "../../base/recovery/verbs.ts";
import type { WorkerCall } from "../../base/shell/data_verbs.ts";
import { chooseSnapshot, describeSnapshot } from "../../base/snapshots/choice.ts";
import { listNamedServices } from "../../explain/services/names.ts";
import { ask, type Asking } from "../calls.ts";
import { usage } from "../disks/stored.ts";
import {
  type Cluster,
  type FirstStep,
  type InputOf,
  operation,
  type Step,
  UNDONE,
  type UndoStep,
  waitOrFail,
} from "../operation.ts";
import { rootOf } from "../protect/group/members.ts";
import { listLivePlans } from "../protect/outline.ts";
import { isServer, PROTECT_LOCK } from "../protect/plan.ts";
import { askDataWorker, runJob } from "../protect/task.ts";
import { handOver } from "../protect/task_list.ts";
import { buildPathsSchema } from "../restore/operations.ts";
import { cannotRestore, describeRestore, PATHS_UNCHECKED, planRestore } from "../restore/plan.ts";
import { findHolder, mountDisk } from "../restore/tasks.ts";
import { findSnapshotService, readSummary } from "../snapshots/stored.ts";
import { describeForBackup } from "./definition.ts";
import { cancelMount, endMount, findSite, type Site, type TemporaryMount } from "./mounting.ts";
import {
  type BackupInput,
  buildBackupShape,
  openBackup,
  PENDING_ACCESS_FILE,
  readPendingConfig,
} from "./pending_access.ts";

type Fetched = z.infer<ReturnType<typeof buildResultSchema>>;

type Work =
  | { readonly verb: "make-copy"; readonly request: CopyRequest }
  | { readonly verb: "import-backup"; readonly request: ImportRequest };

interface State {
  readonly work: Work;
  /** `node` is the host that does the work. */
  readonly result: Fetched;
  /** Null if the disk is mounted already, or is not needed. */
  readonly mount: TemporaryMount | null;
  readonly stage: "mounting the disk" | typeof PROGRESS | "unmounting the disk";
}

/** What a request comes to, before its host is certain. */
interface Intent {
  readonly work: Work;
  readonly site: Site;
  readonly result: Omit<Fetched, "node">;
}

const PROGRESS = "fetching the files";
const UNKNOWN_HOST = "the host that mounts the disk";

const COMMON = {
  method: "POST",
  result: buildResultSchema,
  problems: [
    "cli.usage",
    "backup.wrong-password",
    "backup.unreachable",
    "backup.denied",
    "backup.no-such-backup",
    "backup.bad-backup",
    "backup.damaged",
    "ha.no-such-resource",
    "ha.cannot-restore",
    "ha.task-failed",
    "ha.disarmed",
    "storage.snapshots-unavailable",
  ],
  timeoutS: 300,
  hasSecrets: true,
  subject: ({ name }: { readonly name: string }) => name,
  locks: () => [PROTECT_LOCK],
  steps: { next, undo },
} as const;

export const FETCH_OPERATIONS = [
  operation({
    ...COMMON,
    name: "restore copy",
    path: "/v1/services/{name}/restore-copy",
    summary: "Makes a copy of a backup or a snapshot to look at, which has no network",
    input: buildCopyShape,
    begin: beginCopy,
  }),
  operation({
    ...COMMON,
    name: "restore import",
    path: "/v1/services/{name}/restore-import",
    summary: "Makes a snapshot in which a service, or some of its files, are as in a backup",
    input: buildImportShape,
    begin: beginImport,
  }),
];

function buildCopyShape() {
  const as = z.string().max(100).meta({ description: "The name of the copy" });
  return { ...buildBackupShape(), as };
}

function buildImportShape() {
  const agreed = z.boolean().optional().meta({
    description: "True if the user has seen the plan, which the notes then do not repeat",
  });
  return { ...buildBackupShape(), paths: buildPathsSchema().optional(), agreed };
}

function buildResultSchema() {
  return z.strictObject({
    name: z.string(),
    node: z.string(),
    backup: z.string().nullable().meta({ description: "The ID of the backup that is fetched" }),
    snapshot: z.number().nullable().meta({
      description: "What an import has made, for restore with imported; it is in no list",
    }),
    plan: z.array(z.string()).readonly(),
  });
}

function* beginCopy(
  input: InputOf<ReturnType<typeof buildCopyShape>>,
  cluster: Cluster,
): Asking<FirstStep<State, Fetched>> {
  const { name, as: copy } = input;
  checkCopyName(input, cluster);

  const { origin, definition, site, backup, title } = input.repository === undefined
    ? findSnapshotToCopy(input, cluster)
    : describeBackupToCopy(yield* openBackup(input, cluster), input, cluster);
  const { server, disk } = definition;
  const node = site.node ?? UNKNOWN_HOST;
  const plan = [
    `${copy} is a copy of ${name} as in ${title}, in ${locateCopy(copy).root} on ${node}`,
    server === undefined
      ? "it is only files, and no program runs with them"
      : "it boots in the background, without a network or privileges, and has neither jobs nor backups",
    `it lasts until you run pentad restore ${copy} --discard there, or until that host reboots`,
    ...site.mount === null ? [] : [`${name} stays stopped; its disk is mounted for the copy`],
  ];
  const request = { name: copy, token: `copy-${cluster.now}`, origin, server, disk };
  const result = { name: copy, backup, snapshot: null, plan };
  return begin({ work: { verb: "make-copy", request }, result, site }, input, cluster);
}

/** `pentad shell` would enter a service instead of a copy with the same name. */
function checkCopyName(
  { name, as: copy }: { readonly name: string; readonly as: string },
  { files, status }: Cluster,
): void {
  if (!COPY_NAME.test(copy)) throw usage(`the name of a copy ${COPY_NAME_RULE}`);
  const taken = [
    name,
    ...listLivePlans(files).map(({ service }) => service.name),
    ...listNamedServices(status).flatMap(({ words }) => words),
  ];
  if (!taken.includes(copy)) return;
  throw usage(`${copy} is the name of a service; give the copy another one`);
}

function describeBackupToCopy(
  { backup: { id, definitionId, takenAt }, definition }: FoundBackup,
  { time_zone: zone }: BackupInput,
  { status }: Cluster,
) {
  const title = describeBackup({ id, takenAt }, zone);
  const origin = { backup: { id, definitionId } };
  const site = { node: status.node?.name ?? "", mount: null };
  return { origin, definition, site, backup: id, title };
}

function findSnapshotToCopy({ name, to, time_zone: zone }: BackupInput, cluster: Cluster) {
  if (to === undefined) throw usage("name a snapshot with --to, or a repository with --repository");
  const plan = findSnapshotService(name, cluster);
  const snapshots = readSummary(cluster.files, plan.service.name)?.snapshots ?? [];
  const snapshot = chooseSnapshot(snapshots, to, { now: cluster.now, zone });
  return {
    origin: { root: rootOf(plan), snapshot: snapshot.id },
    definition: describeForBackup(plan, cluster.files),
    site: findSite(plan, cluster),
    backup: null,
    title: describeSnapshot(snapshot, zone),
  };
}

function* beginImport(
  input: InputOf<ReturnType<typeof buildImportShape>>,
  cluster: Cluster,
): Asking<FirstStep<State, Fetched>> {
  const service = findSnapshotService(input.name, cluster);
  const { name } = service.service;
  const site = findSite(service, cluster);
  const { backup: { id, definitionId, takenAt }, definition: { server, disk } } = yield* openBackup(
    { ...input, name },
    cluster,
  );
  const title = describeBackup({ id, takenAt }, input.time_zone);
  if (isServer(service.request) !== (server !== undefined)) {
    throw cannotRestore(`${title} is of another kind of service, which had the same name`);
  }

  // The plan is that of a return to a snapshot from the backup's time.
  const snapshot = { id: 0, takenAt, origin: "request", name: null } as const;
  const request = { ...input, to: `${snapshot.id}` };
  const restore = planRestore(service, { request, snapshots: [snapshot] }, cluster);
  const lines = describeRestore(restore, service, cluster);
  const plan = [
    ...lines.map((line) => line.replace(describeSnapshot(snapshot, restore.zone), title)),
    `${site.node ?? UNKNOWN_HOST} first fetches the files into room of its own` +
    (site.mount === null ? `, while ${name} keeps running` : ""),
    ...restore.paths.length === 0 ? [] : [PATHS_UNCHECKED],
  ];

  const isWhole = restore.paths.length === 0;
  const places = isWhole
    ? restore.places.filter((place) => !restore.laterPlaces.includes(place))
    : restore.paths.map(({ place }) => place);
  const wanted = { places, isWhole, isServer: server !== undefined, disk };
  const token = `import-${cluster.now}`;
  const work = { ...wanted, name, root: restore.root, token, backup: { id, definitionId } };
  const result = { name, backup: id, snapshot: null, plan };
  return begin({ work: { verb: "import-backup", request: work }, result, site }, input, cluster);
}

function begin(
  { work, site: { node, mount }, ...given }: Intent,
  { plan_only: isPlanOnly, agreed }: BackupInput & { readonly agreed?: boolean | undefined },
  { note, status }: Cluster,
): FirstStep<State, Fetched> {
  const result = { ...given.result, node: node ?? status.node?.name ?? "" };
  if (isPlanOnly) return { result, did: "planned" };
  for (const line of agreed ? [] : result.plan) note(line);
  return enter({ work, result, mount, stage: mount === null ? PROGRESS : "mounting the disk" });
}

function enter(state: State): FirstStep<State, Fetched> {
  return { state, progress: state.stage, preview: state.result };
}

function* next(state: State, cluster: Cluster): Asking<Step<State, Fetched>> {
  const { mount, stage, result } = state;
  if (mount === null || stage === PROGRESS) return yield* fetchFiles(state, cluster);

  const isEnding = stage === "unmounting the disk";
  const step = isEnding ? endMount(mount, cluster) : mountDisk(mount, cluster);
  // A step that waits may write nothing.
  if ("wait" in step) return cluster.files.changed().length > 0 ? enter(state) : step;
  if (isEnding) return { result, did: "done" };

  const node = findHolder(mount.storage[1], cluster) ?? result.node;
  return enter({ ...state, result: { ...result, node }, stage: PROGRESS });
}

function finish(state: State): Step<State, Fetched> {
  if (state.mount === null) return { result: state.result, did: "done" };
  return enter({ ...state, stage: "unmounting the disk" });
}

function* fetchFiles(state: State, cluster: Cluster): Asking<Step<State, Fetched>> {
  const { work, result } = state;
  const away = handOver(result.node, cluster);
  if (away !== null) {
    return "node" in away ? { state, progress: PROGRESS, ...away } : waitOrFail(cluster, away.wait);
  }

  const access = result.backup === null ? null : readPendingConfig(cluster.files).repository;
  const call = { ...work, request: { ...work.request, access } } as WorkerCall;
  const step = yield* runJob({ service: result }, { ...call, name: PROGRESS }, cluster);
  if ("wait" in step) return step;

  cluster.files.remove(PENDING_ACCESS_FILE);
  if (work.verb === "make-copy") return finish(state);
  const { name, root, token } = work.request;
  yield* ask("callMember", result.node, { kind: "snapshots", name, call: { kind: "refresh" } });
  const snapshot = yield* askDataWorker("find-return", { root, token });
  if (snapshot !== null) return finish({ ...state, result: { ...result, snapshot } });
  throw new ProblemError("ha.task-failed", "the new snapshot has been removed for lack of room");
}

/** Whatever the job has made ends with it, or with its host. */
function* undo({ result, mount }: State, cluster: Cluster): Asking<UndoStep<State, Fetched>> {
  if (result.node === cluster.status.node?.name) {
    const job = { name: "ending the restore", script: ":", args: [] };
    const step = yield* runJob({ service: result }, job, cluster);
    if ("wait" in step) return step;
  }
  cluster.files.remove(PENDING_ACCESS_FILE);
  if (mount !== null) cancelMount(mount, cluster);
  return UNDONE;
}

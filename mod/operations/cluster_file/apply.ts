/** `apply`: makes the cluster what a file says, completely or not at all. Pure. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { PENDING_FILE } from "../../base/tree_paths.ts";
import { ask, type Asking } from "../calls.ts";
import { checkAnswer } from "../files/fence_checks.ts";
import { pinnedImage } from "../files/new_container.ts";
import {
  type Cluster,
  type FirstStep,
  type InputOf,
  operation,
  type Step,
  UNDONE,
  type UndoStep,
} from "../operation.ts";
import { planServices } from "../protect/cluster_file.ts";
import { compare } from "./compare.ts";
import { isPairs, SECTIONS } from "./entries.ts";
import { readGiven } from "./given.ts";
import { Plan, type PlanOptions } from "./plan.ts";
import { type ApplyResult, type Change, resultSchema } from "./result.ts";
import { jsonSchema } from "./schema.ts";
import { about, beginStorage, kindOfStorage, type NewStorage, STORAGE_KINDS } from "./storage.ts";

/** A stored operation lists at most this many changes, effects and unlisted entries. */
const STORED_MAX = 100;
const NOTHING: PlanOptions = { removable: new Set(), created: [], images: {} };

interface Pending {
  readonly file: unknown;
  readonly images: PlanOptions["images"];
  /** What the user was shown. Whatever others define in the meantime is not pruned. */
  readonly removed: readonly string[];
}

interface Preparing {
  readonly created: readonly NewStorage[];
}

/** The operation checks the file itself: in slices, and with the place of each mistake. */
export function fileSchema() {
  return z.unknown().meta(jsonSchema());
}

function inputShape() {
  const ignored = z.unknown().optional().meta({ description: "Ignored" });
  return {
    file: fileSchema(),
    name: z.string().max(100).optional().meta({ description: "The file's name, for the history" }),
    prune: z.boolean().optional().meta({
      description: "Remove what the file lacks. Refused if that includes a disk or a database",
    }),
    unchecked: z.boolean().optional().meta({
      description: "Save fence devices without asking them for their node's power state",
    }),
    schema: ignored,
    warnings: ignored,
  };
}

export const APPLY = operation({
  name: "apply",
  method: "PUT",
  path: "/v1/cluster-file",
  summary: "Makes the cluster what a file says; a refusal has a JSON pointer for each mistake",
  input: inputShape,
  hasSecrets: true,
  result: resultSchema,
  problems: ["apply.invalid", "apply.unsafe", "ha.bad-file"],
  subject: ({ name }) => name ?? "",
  locks: ({ file }) => ["cluster file", ...locksOf(file)],
  begin,
  steps: { next: finish, undo },
});

function locksOf(file: unknown): string[] {
  return STORAGE_KINDS.flatMap(({ section, record }) => {
    const entries = isPairs(file) ? file[section] : null;
    return Object.keys(isPairs(entries) ? entries : {}).map((name) => `${record.noun} ${name}`);
  });
}

/**
 * Without new disks or databases, this is all. With them, it checks everything but writes only their
 * records, so that an undo has nothing else to take back.
 */
function* begin(
  input: InputOf<ReturnType<typeof inputShape>>,
  cluster: Cluster,
): Asking<FirstStep<Preparing, ApplyResult>> {
  const file = yield* readGiven(input.file);
  const records = new Plan(cluster, NOTHING);
  planServices(file, records);
  records.complaints.settle();
  const created = yield* beginStorage(file, records);
  records.complaints.settle();
  records.commit();
  const options: PlanOptions = { ...NOTHING, created, ...(input.prune && { removable: "all" }) };
  const checked = yield* compare(file, cluster, options);
  const images = yield* askNode(checked, input.unchecked === true);
  const hasImages = Object.keys(images).length > 0;
  const plan = hasImages ? yield* compare(file, cluster, { ...options, images }) : checked;
  if (cluster.status.ha.mode === "disarmed" && plan.changes.length > 0) {
    cluster.note("HA is disarmed, so nothing starts, stops or moves until you run pentad ha arm");
  }
  const result = resultOf(plan);
  if (created.length === 0) {
    plan.commit();
    return { result, did: summaryOf(plan.changes) };
  }
  plan.commitNotes();
  const pending: Pending = { file: input.file, images, removed: [...plan.removed] };
  cluster.files.write(PENDING_FILE, JSON.stringify(pending));
  const progress = `preparing ${created.map(({ name }) => name).join(", ")}`;
  return { state: { created }, progress, preview: abridged(result), firstPreview: result };
}

/** Makes the checks that only the node can make. Returns the images with their digests. */
function* askNode(plan: Plan, isUnchecked: boolean): Asking<Record<string, string>> {
  const { cluster, complaints } = plan;
  for (const device of isUnchecked ? [] : plan.devices) {
    const answer = yield* ask("powerState", device);
    const at = ["fence_devices", device.name];
    complaints.check(at, () => checkAnswer(device, answer, cluster.status.nodes));
  }
  const images: Record<string, string> = {};
  for (const [id, container] of plan.containers) {
    const seen = yield* ask("prepareContainer", container);
    const image = complaints.check(["resources", id], () => pinnedImage(id, seen));
    if (image) images[id] = image;
  }
  complaints.settle();
  return images;
}

/** A disk that is ready may hold data, so it outlives a failure of the rest. */
function* finish(state: Preparing, cluster: Cluster): Asking<Step<Preparing, ApplyResult>> {
  try {
    return yield* complete(state, cluster);
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    const { rest, kept } = takeBack(state, cluster);
    if (kept.length === 0) throw error;
    rest.commitWrites();
    const why = `${error.problem.why}; nothing is left but the disks that were ready by then, ` +
      `which may hold data: ${kept.join(", ")}`;
    return { problem: { code: "apply.incomplete", why }, isUndone: false };
  }
}

function* undo(state: Preparing, cluster: Cluster): Asking<UndoStep<Preparing, ApplyResult>> {
  const { rest, kept } = takeBack(state, cluster);
  if (kept.length > 0) return yield* finish(state, cluster);
  rest.commit();
  return UNDONE;
}

/** Returns the writes that take back what can be, and the names of what cannot. */
function takeBack({ created }: Preparing, cluster: Cluster): { rest: Plan; kept: string[] } {
  const rest = new Plan(cluster, NOTHING);
  const kept = created.filter((each) => !kindOfStorage(each).undo(rest.cluster, each.state));
  rest.cluster.files.remove(PENDING_FILE);
  return { rest, kept: kept.map(({ name }) => name) };
}

/** Once all the data is ready, makes every other change in one transaction. */
function* complete({ created }: Preparing, base: Cluster): Asking<Step<Preparing, ApplyResult>> {
  const whole = new Plan(base, NOTHING);
  const { cluster } = whole;
  const waits = created.flatMap((each) => {
    const wait = awaitStorage(each, cluster);
    return wait === null ? [] : [`${each.name}: ${wait}`];
  });
  if (waits.length > 0) return { wait: waits.join("; ") };
  const text = cluster.files.text(PENDING_FILE);
  if (text === "") throw new ProblemError("apply.invalid", `${PENDING_FILE} has been removed`);
  const { file, images, removed }: Pending = JSON.parse(text);
  const options = { removable: new Set(removed), created, images };
  const plan = yield* compare(yield* readGiven(file), cluster, options);
  plan.commitWrites();
  cluster.files.remove(PENDING_FILE);
  whole.commit();
  return { result: abridged(resultOf(plan)), did: summaryOf(plan.changes) };
}

/** Names the disk or database in a failure, because the operation may have several. */
function awaitStorage(storage: NewStorage, cluster: Cluster): string | null {
  try {
    return kindOfStorage(storage).finish(about(storage.name, cluster), storage.state);
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    const { code, why } = error.problem;
    throw new ProblemError(code, `${kindOfStorage(storage).record.noun} ${storage.name}: ${why}`);
  }
}

function resultOf({ changes, effects, unlisted }: Plan): ApplyResult {
  const inOrder = <Each extends Pick<Change, "section">>(items: readonly Each[]) =>
    items.toSorted((a, b) => SECTIONS.indexOf(a.section) - SECTIONS.indexOf(b.section));
  return { changes: inOrder(changes), effects, unlisted: inOrder(unlisted), abridged: false };
}

function abridged({ changes, effects, unlisted }: ApplyResult): ApplyResult {
  return {
    changes: changes.slice(0, STORED_MAX).map((change) => ({ ...change, fields: [] })),
    effects: effects.slice(0, STORED_MAX),
    unlisted: unlisted.slice(0, STORED_MAX),
    abridged: true,
  };
}

/** For the history, which keeps only the beginning. */
function summaryOf(changes: readonly Change[]): string {
  const verbs = { remove: "removed", change: "changed", add: "added" };
  return Object.entries(verbs).flatMap(([action, verb]) => {
    const names = changes.filter((each) => each.action === action).map(({ name }) => name);
    const more = names.length > 3 ? ` and ${names.length - 3} more` : "";
    return names.length === 0 ? [] : [`${verb} ${names.slice(0, 3).join(", ")}${more}`];
  }).join("; ");
}

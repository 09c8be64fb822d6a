/** `protect`: inspects every host, and then takes the tasks of the service's recipe. Pure. @module */
import * as z from "zod";
import { isStablePath } from "../../base/cluster/disk_facts.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { GUEST_ID } from "../../base/proxmox/drives.ts";
import { isAccountNeed } from "../../base/requirements/record.ts";
import { tryPlan } from "../abilities/protect.ts";
import type { Asking } from "../calls.ts";
import { placeText } from "../disks/definition.ts";
import { diskName, membersOf, nodeName } from "../disks/stored.ts";
import {
  type Cluster,
  type Finish,
  type FirstStep,
  operation,
  type Step,
  UNDONE,
  type UndoStep,
  waitOrFail,
} from "../operation.ts";
import { linkText } from "../links/choice.ts";
import { LINE } from "../resource_properties.ts";
import { listConversionTasks } from "../snapshots/conversion.ts";
import { buildSnapshotOptions } from "../snapshots/settings.ts";
import { compareStorage, inspectSourceStorage } from "../storage/protect.ts";
import { describeLacks, describeOutlook } from "./advice.ts";
import { addJobs, amend, planAmendment, recordProof } from "./amendment.ts";
import { findActiveNode, findPlan, isBare, lookAgain, wantsChange } from "./change.ts";
import { firstLook } from "./first_look.ts";
import { growDisk } from "./group/extend.ts";
import { advanceGuest, beginGuest, type GuestState, undoGuest } from "./guests/steps.ts";
import { explainCopy } from "./in_place/planning.ts";
import type { Needs } from "./needs.ts";
import { listLivePlans, listOrphans } from "./outline.ts";
import {
  isConverting,
  isGrowing,
  isRestarting,
  type Plan,
  PROTECT_LOCK,
  type ProtectRequest,
} from "./plan.ts";
import { type Outcome, outcomeOf, outcomeSchema, protectLines } from "./plan_text.ts";
import { cannotProtect } from "./recipe.ts";
import { recipeOf } from "./recipes.ts";
import { listGuestServers, removeRecord, writeRecord } from "./record.ts";
import { planAttempt } from "./server/kept_copy.ts";
import { buildServerOptions } from "./server/options.ts";
import { isCopiedServer } from "./server/plan_types.ts";
import { checkServerOptions, mustAskForSame } from "./server/request.ts";
import { beginRollback, type Rollback, rollBack } from "./server/rollback.ts";
import { survey } from "./survey.ts";
import { DONE, type Task } from "./task.ts";
import {
  advance,
  checkTasks,
  handOver,
  isPastReturn,
  type ListStep,
  moveToFirst,
  type Position,
  runTasks,
  undoTasks,
} from "./task_list.ts";

const PATH_MAX = 1024;

interface Terms {
  readonly isPlanOnly: boolean;
  /** The ID of the plan that the user has agreed to; null if there is none. */
  readonly agreed: string | null;
}

/** A change is on its way to the node that runs the service. */
interface Locating extends Terms {
  readonly plan: Plan;
  readonly request: ProtectRequest;
}

/** The hosts are being inspected; those that are done are in the plan. */
interface Inspecting extends Terms {
  readonly plan: Plan;
  readonly needs: Needs;
  readonly lacks: readonly string[];
  /** The last lines of a refusal, once the standby has been inspected. */
  readonly outlook?: readonly string[];
}

interface Working {
  readonly plan: Plan;
  readonly position: Position;
}

type State = Locating | Inspecting | Working | GuestState | Rollback;

export const PROTECT = operation({
  name: "protect",
  method: "POST",
  path: "/v1/protect",
  summary: "Turns a service that runs on this node's host into one that another node takes over",
  input: () => {
    const paths = z.array(z.string().startsWith("/").max(PATH_MAX)).max(64).default([]);
    const keys = z.array(z.string().min(1).max(400)).max(64).optional();
    return {
      service: z.string().min(1).max(PATH_MAX).meta({
        description: "Such as a systemd unit, server:office, or vm:100",
      }),
      ...buildServerOptions(),
      with: z.array(z.string().min(1).max(256)).max(16).optional().meta({
        description: "Further units, which move with it",
      }),
      jobs: keys.meta({ description: "Timers, and paths of files of cron, that follow it" }),
      disk: z.boolean().optional().meta({
        description: "Use a replicated disk even for a database",
      }),
      waive: keys.meta({ description: "The paths or keys of findings that no longer count" }),
      revoke: keys.meta({ description: "Waivers that end" }),
      proof: z.strictObject({
        node: nodeName(),
        differences: z.array(z.string().max(1024)).max(64),
      })
        .optional().meta({ description: "Only record what a test move has found" }),
      name: diskName().optional().meta({ description: "Of the group and the disk" }),
      data: paths.meta({ description: "Directories with the service's data" }),
      config: paths.meta({ description: "Directories with more of its configuration" }),
      address: z.string().max(64).optional().meta({ description: "Such as 192.0.2.10/24" }),
      interface: LINE.min(1).max(15).optional().meta({
        description: "For an address in none of the hosts' subnets",
      }),
      provider: LINE.min(1).optional().meta({ description: "As the property of an ip resource" }),
      check: LINE.optional().meta({
        description: "A shell command that asks the service at $PENTAD_ADDRESS; empty: none",
      }),
      size: z.string().max(64).optional().meta({
        description: "Default: twice the data, if there is room",
      }),
      ...buildSnapshotOptions(),
      recover_on: z.enum(["death", "storage"]).optional().meta({
        description: "storage: take over as soon as the old host can no longer write to the disk",
      }),
      place: placeText().optional().meta({
        description: "A volume group or directory for the disk",
      }),
      link: linkText().optional(),
      standby: nodeName().optional().meta({ description: "Needed with more than two nodes" }),
      standby_device: z.string().refine(isStablePath, "must be a device under /dev").optional()
        .meta({ description: "An empty device of the standby, for data on a volume of its own" }),
      plan_only: z.boolean().optional().meta({
        description: "End with the plan. Unlike dry_run, this inspects the other hosts too",
      }),
      plan_id: z.string().max(64).optional().meta({
        description: "Refuse unless the plan is still the one with this ID",
      }),
    };
  },
  result: outcomeSchema,
  problems: [
    "cli.usage",
    "ha.cannot-protect",
    "ha.cannot-waive",
    "ha.hosts-unready",
    "ha.service-unmanaged",
    "ha.task-failed",
    "ha.source-parked",
    "ha.guest-task-failed",
    "ha.disarmed",
    "ha.node-silent",
    "storage.disk-used",
    "ha.exists",
    "ha.routing-unsupported",
    "ha.bad-file",
    "storage.disk-exists",
    "storage.no-copy",
    "storage.no-link",
    "storage.copy-unready",
  ],
  timeoutS: 600,
  subject: ({ service }) => service,
  locks: () => [PROTECT_LOCK],
  *begin(input, cluster): Asking<FirstStep<State, Outcome>> {
    if (GUEST_ID.test(input.service)) {
      checkServerOptions(input);
      return beginGuest("protect", input, cluster);
    }
    const {
      plan_only: isPlanOnly = false,
      plan_id: agreed = null,
      revoke: revoked = [],
      proof,
      ...request
    } = input;
    const others = listLivePlans(cluster.files);
    const same = findPlan(others, request);
    checkServerOptions({ ...request, service: same?.request.service ?? request.service });
    const [guest] = same === undefined ? listGuestServers(cluster.files, request.service) : [];
    if (guest !== undefined) {
      mustAskForSame(guest, request);
      return keep(guest, cluster);
    }
    if (proof !== undefined) {
      if (same === undefined) throw cannotProtect(`${request.service} is not protected`);
      if (!isPlanOnly) recordProof(same, proof, cluster);
      return keep(same, cluster, true);
    }
    if (same !== undefined) {
      return yield* beginChange(same, { request, revoked, isPlanOnly, agreed }, cluster);
    }
    const orphan = findPlan(listOrphans(cluster.files), request)?.service.name;
    if (orphan !== undefined && (request.name ?? orphan) === orphan) {
      const why =
        `the disk ${orphan} still holds its data; get that back with pentad unprotect ${orphan}`;
      throw new ProblemError("storage.disk-exists", why);
    }
    const found = yield* firstLook(request, others, cluster);
    return yield* beginInspection(found, { isPlanOnly, agreed }, cluster);
  },
  steps: { next, undo },
});

/** The steps of `protect`, for another operation that begins with {@link beginInspection}. */
export const PROTECT_STEPS = { next, undo };

/** Tries a new service's plan on this host. The next steps visit the others, and then take its tasks. */
export function* beginInspection(
  found: Pick<Inspecting, "plan" | "needs">,
  terms: Terms,
  cluster: Cluster,
): Asking<FirstStep<State, Outcome>> {
  const attempt = planAttempt(found.plan, cluster);
  const tried = yield* tryPlan(yield* inspectSourceStorage(attempt, cluster), cluster);
  const { plan, lacks } = yield* compareStorage(tried.plan, cluster);
  const inspecting = { ...found, ...terms, plan, lacks: [...tried.lacks, ...lacks] };
  const state = yield* inspect(inspecting, cluster);
  // A dry run ends here, and must not hide what this host lacks.
  if (cluster.isDryRun) mustLackNothing(state);
  return { state, progress: "inspecting the hosts", preview: outcome(state.plan) };
}

function keep(plan: Plan, { note }: Cluster, isAmended = false): Finish<Outcome> {
  const { request, service } = plan;
  if (!isAmended) note(`${request.service} is ${service.resource} already; nothing changes`);
  return { result: { ...outcome(plan), plan: [], pause_s: 0 } };
}

/** What needs no host is done at once. Only the host of the service can find out the rest. */
function* beginChange(
  recorded: Plan,
  { request, revoked, ...terms }: Terms & Pick<Locating, "request"> & {
    readonly revoked: readonly string[];
  },
  cluster: Cluster,
): Asking<FirstStep<State, Outcome>> {
  const planned = yield* planAmendment(recorded, { request, revoked }, cluster);
  const amendment = yield* addJobs(planned, request, cluster);
  const { plan, lines, waived } = amendment;
  const wish = { ...request, waive: waived };
  const takesFindings = isBare(request, revoked);
  const isChanging = wantsChange(plan, { request: wish, takesFindings }, cluster);
  if (!terms.isPlanOnly) amend(amendment, cluster);
  if (isChanging) {
    const state = { ...terms, plan, request: wish };
    return {
      state,
      progress: "inspecting the service",
      preview: { ...outcome(plan), plan: lines },
    };
  }
  const { result } = keep(plan, cluster, lines.length > 0);
  return { result: { ...result, plan: lines }, ...(lines.length > 0 && { did: "done" }) };
}

function* locate(state: Locating, cluster: Cluster): Asking<Step<State, Outcome>> {
  const { plan, request, isPlanOnly, agreed } = state;
  const away = handOver(findActiveNode(plan, cluster), cluster);
  const progress = "inspecting the service";
  if (away !== null) {
    return "node" in away ? { state, progress, ...away } : waitOrFail(cluster, away.wait);
  }
  const found = yield* lookAgain(request, plan, cluster);
  const compared = yield* compareStorage(yield* inspectSourceStorage(found.plan, cluster), cluster);
  const inspecting = { ...found, ...compared, isPlanOnly, agreed };
  if (isRestarting(found.plan)) return { state: yield* inspect(inspecting, cluster), progress };
  const hasTasks = isGrowing(found.plan) || isConverting(found.plan);
  return hasTasks ? beginTasks(inspecting, cluster) : keep(plan, cluster);
}

function* next(state: State, cluster: Cluster): Asking<Step<State, Outcome>> {
  if ("guest" in state) return yield* advanceGuest(state, cluster);
  if ("position" in state) {
    return settle(
      state.plan,
      yield* runTasks(tasksOf(state.plan), state.position, cluster),
      cluster,
    );
  }
  if ("request" in state) return yield* locate(state, cluster);
  const { hosts, source } = state.plan;
  const pending = membersOf(cluster).find((node) => !Object.hasOwn(hosts, node));
  const progress = `inspecting ${pending ?? source}`;
  // Back on the source at the end, so that its client sees what the tasks there wait for.
  const away = handOver(pending ?? source, cluster);
  if (away !== null) {
    return "node" in away ? { state, progress, ...away } : waitOrFail(cluster, away.wait);
  }
  if (pending === undefined) return beginTasks(state, cluster);
  return { state: yield* inspect(state, cluster), progress };
}

function* undo(state: State, cluster: Cluster): Asking<UndoStep<State, Outcome>> {
  if ("guest" in state) return yield* undoGuest(state, cluster);
  if (!("position" in state)) return UNDONE;
  if ("isRollback" in state) return yield* rollBack(state, cluster);
  if (isCopiedServer(state.plan) && isPastReturn(tasksOf(state.plan), state.position)) {
    return beginRollback(state.plan, cluster);
  }
  const isFirstCopy = state.plan.inPlace !== undefined && state.plan.before === undefined;
  if (isFirstCopy && isPastReturn(tasksOf(state.plan), state.position)) {
    // Only the wait for the standby's copy is left, which may take hours.
    return settle(state.plan, DONE, cluster);
  }
  const step = yield* undoTasks(tasksOf(state.plan), state.position, cluster);
  return "isUndone" in step ? step : settle(state.plan, step, cluster);
}

/** Adds this node's host to the plan. */
function* inspect(state: Inspecting, cluster: Cluster): Asking<Inspecting> {
  const node = cluster.status.node?.name ?? "";
  const { facts, lacks } = yield* survey(state.plan, node, state.needs);
  const plan = { ...state.plan, hosts: { ...state.plan.hosts, [node]: facts } };
  const isUsed = node === plan.source || node === plan.standby;
  const more = isUsed ? yield* recipeOf(plan).inspectHost?.(plan, cluster) ?? [] : [];
  return {
    ...state,
    plan,
    lacks: [...state.lacks, ...describeLacks([...lacks, ...more ?? []], node)],
    ...node === plan.standby && { outlook: describeOutlook(state, lacks, cluster) },
  };
}

function mustLackNothing({ plan, lacks, outlook = [] }: Inspecting): void {
  if (lacks.length === 0) return;
  throw new ProblemError(
    "ha.hosts-unready",
    [...lacks, ...explainCopy(plan), ...outlook].join("\n"),
  );
}

function beginTasks(state: Inspecting, cluster: Cluster): FirstStep<State, Outcome> {
  const { plan, isPlanOnly, agreed } = state;
  mustLackNothing(state);
  const [tasks, result] = [tasksOf(plan), outcome(plan)];
  checkTasks(tasks, cluster);
  if (isPlanOnly) return { result, did: "planned" };
  if (agreed === null) result.plan.forEach((line) => cluster.note(line));
  else if (agreed !== result.plan_id) {
    throw cannotProtect("the service has changed since the plan was shown");
  }
  if (plan.before === undefined) removeRecord(cluster.files, plan);

  // Until now, the state has had no room for a second copy of thousands of owners.
  const bundles = state.needs.requirements?.filter((need) => need.kind === "bundle") ?? [];
  const owners = [...plan.owners ?? [], ...bundles.filter(isAccountNeed)];
  return { ...advance({ plan: { ...plan, owners } }, moveToFirst(tasks)), preview: result };
}

function settle(plan: Plan, step: ListStep, { files }: Cluster): Step<State, Outcome> {
  if ("wait" in step) return step;
  if ("isDone" in step || isPastReturn(tasksOf(plan), step.position)) writeRecord(files, plan);
  return "isDone" in step ? { result: outcome(plan), did: "done" } : advance({ plan }, step);
}

function tasksOf(plan: Plan): readonly Task[] {
  if (plan.before === undefined) return recipeOf(plan).protect(plan);
  if (isConverting(plan)) return listConversionTasks(plan);
  return [
    ...isGrowing(plan) ? growDisk(plan) : [],
    ...isRestarting(plan) ? recipeOf(plan).extend?.(plan) ?? [] : [],
  ];
}

function outcome(plan: Plan): Outcome {
  const recipe = plan.before === undefined ? recipeOf(plan) : null;
  const lines = recipe?.describeAll?.(plan, "protect") ??
    protectLines(plan, recipe?.describe?.(plan) ?? []);
  return outcomeOf(plan, lines, plan.standby);
}

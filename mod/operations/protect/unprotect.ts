/** `unprotect`: leaves a protected service as a plain one, on the node that runs it. Pure. @module */
import * as z from "zod";
import { assert } from "../../base/assert.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { GUEST_ID } from "../../base/proxmox/drives.ts";
import { isThere } from "../../node/votes.ts";
import type { Asking } from "../calls.ts";
import { mustBeArmed } from "../cluster/ha_mode.ts";
import { diskIn } from "../disks/stored.ts";
import { type Cluster, type FirstStep, operation, type Step, type UndoStep } from "../operation.ts";
import { describeVolumes, measureTrees } from "./directories.ts";
import { isWanted, partsOfService, rootOf } from "./group/members.ts";
import { advanceGuest, beginGuest, type GuestState, undoGuest } from "./guests/steps.ts";
import { chooseReturnedCopy, mustBeReturnable } from "./in_place/tasks.ts";
import { listLivePlans, listOrphans } from "./outline.ts";
import { type Outcome, outcomeOf, outcomeSchema, unprotectLines } from "./plan_text.ts";
import { mustPass } from "./preflight.ts";
import { listCopied, type Plan, PROTECT_LOCK } from "./plan.ts";
import { recipeOf } from "./recipes.ts";
import { listGuestServers, mustBeManaged, removeRecord } from "./record.ts";
import { mustAgreeToRemoval } from "./server/create/consent.ts";
import { mustNotBeKeptCopy } from "./server/kept_copy.ts";
import { noteChangedAddress } from "./server/plan.ts";
import { planGuestReturn } from "./server/proxmox/planning.ts";
import { mustBeReadable } from "./server/unprotect.ts";
import type { Task } from "./task.ts";
import {
  advance,
  checkTasks,
  isPastReturn,
  type ListStep,
  moveToFirst,
  type Position,
  runTasks,
  undoTasks,
} from "./task_list.ts";
import { describeRunningJobs } from "../../explain/services/running_jobs.ts";
import { expectAnswers, LAST_CHECK } from "./units/clients.ts";
import { describeReturnedFiles } from "../storage/protect.ts";
import { isCopiedServer, isCreatedServer, isGuestServer } from "./server/plan_types.ts";

type State = GuestState | { readonly plan: Plan; readonly position: Position };

export const UNPROTECT = operation({
  name: "unprotect",
  method: "POST",
  path: "/v1/unprotect",
  summary: "Turns a service that was protected into a plain one, on the node that runs it",
  input: () => ({
    service: z.string().min(1).max(1024).meta({ description: "Its name, or as given to protect" }),
    remove: z.boolean().optional().meta({
      description: "For a server made with create: shut it down for good. Its volumes are kept",
    }),
    plan_only: z.boolean().optional().meta({
      description: "End with the plan. Unlike dry_run, this inspects the host of a guest",
    }),
    plan_id: z.string().max(64).optional().meta({
      description: "Refuse unless the plan is still the one with this ID",
    }),
  }),
  result: outcomeSchema,
  problems: [
    "cli.usage",
    "ha.cannot-unprotect",
    "ha.cannot-protect",
    "ha.cannot-release-job",
    "ha.service-unmanaged",
    "ha.task-failed",
    "ha.guest-task-failed",
    "ha.disarmed",
    "ha.bad-file",
  ],
  timeoutS: 600,
  subject: ({ service }) => service,
  locks: () => [PROTECT_LOCK],
  *begin(input, cluster): Asking<FirstStep<State, Outcome>> {
    const { service, plan_id: agreed, plan_only: isPlanOnly, remove = false } = input;
    if (GUEST_ID.test(service)) {
      mustAgreeToRemoval(null, remove);
      return beginGuest("unprotect", input, cluster);
    }
    mustBeArmed(cluster);
    const recorded = expectAnswers(chooseReturnedCopy(planFor(service, cluster), cluster), cluster);
    mustAgreeToRemoval(recorded, remove);
    checkTasks(tasksOf(recorded), cluster);
    // A first step cannot travel. On another node, the look just before the stop has to do.
    const plan = cluster.status.node?.name === recorded.source
      ? yield* inspect(recorded, cluster)
      : recorded;
    const tasks = tasksOf(plan);
    const running = describeRunningJobs(cluster.status, { service: plan.service.name });
    const preview = outcomeOf(plan, [...describe(plan), ...running], null);
    if (isPlanOnly) return { result: preview };
    if (agreed === undefined) preview.plan.forEach((line) => cluster.note(line));
    else if (agreed !== preview.plan_id) throw refusal("it has moved since the plan was shown");
    return { ...advance({ plan }, moveToFirst(tasks)), preview };
  },
  steps: {
    *next(state, cluster): Asking<Step<State, Outcome>> {
      if ("guest" in state) return yield* advanceGuest(state, cluster);
      const { plan, position } = state;
      try {
        return settle(plan, yield* runTasks(tasksOf(plan), position, cluster), cluster);
      } catch (error) {
        // After the last task, there is nothing left to undo or to complete.
        if (position.task !== LAST_CHECK || !(error instanceof ProblemError)) throw error;
        return { problem: error.problem, isUndone: false };
      }
    },
    *undo(state, cluster): Asking<UndoStep<State, Outcome>> {
      if ("guest" in state) return yield* undoGuest(state, cluster);
      const { plan, position } = state;
      const step = yield* undoTasks(tasksOf(plan), position, cluster);
      return "isUndone" in step ? step : settle(plan, step, cluster);
    },
  },
});

function planFor(given: string, cluster: Cluster): Plan {
  const orphans = listOrphans(cluster.files);
  const plans = [...listLivePlans(cluster.files), ...orphans];
  const plan = plans.find(({ service }) => [service.name, service.resource].includes(given)) ??
    plans.find(({ request, service }) => [request.service, service.units[0]].includes(given));
  if (plan === undefined) {
    const [guest] = listGuestServers(cluster.files, given);
    if (guest !== undefined) {
      mustBeReadable(guest);
      assert(isGuestServer(guest), "Proxmox VE runs this server");
      return planGuestReturn(guest, cluster);
    }
    mustNotBeKeptCopy(given, cluster);
    const names = plans.map(({ service }) => service.name).join(", ") || "none";
    throw refusal(`"${given}" is not among the services that pentad protect has set up: ${names}`);
  }
  if (isCopiedServer(plan)) mustBeReadable(plan);
  const { resource } = plan.service;
  const parts = partsOfService(cluster, resource);
  if (orphans.includes(plan)) return planRescue(plan, cluster);
  mustBeManaged(cluster.files, resource);
  const source = recipeOf(plan).keeperOf?.(plan, cluster) ??
    cluster.status.resources.find(({ id, state }) => parts.includes(id) && state === "started")
      ?.node ??
    null;
  if (source === null) {
    throw refusal(`no part of ${resource} is running; run pentad ha start ${resource}`);
  }
  const standby = source === plan.standby ? plan.source : plan.standby;
  const started = parts.filter((id) => isWanted(cluster, id));
  const found = { ...plan, service: { ...plan.service, notes: [] }, source, standby, started };
  return isCopiedServer(found) ? noteChangedAddress(found, cluster) : found;
}

/** No node runs the service, so this one gets it. */
function planRescue(plan: Plan, { files, status }: Cluster): Plan {
  const source = status.node?.name ?? "";
  const { current, nodes } = diskIn(files, plan.service.name);
  if (!current.includes(source)) {
    throw refusal(
      `its resources have been removed; run the command on ${
        current.join(" or ")
      }, which has its data`,
    );
  }
  const standby =
    status.nodes.find(({ name, state }) =>
      name !== source && nodes.includes(name) && isThere(state)
    )?.name ?? source;
  const notes = ["its resources have been removed by hand, so its disk is mounted again first"];
  return { ...plan, service: { ...plan.service, notes }, source, standby, isOrphaned: true };
}

function* inspect(plan: Plan, cluster: Cluster): Asking<Plan> {
  if (plan.isOrphaned || isGuestServer(plan) || isCreatedServer(plan)) return plan;
  yield* mustBeReturnable(plan);
  const preflight = recipeOf(plan).inspectWayBack?.(plan);
  const notes = [
    ...preflight === undefined ? [] : mustPass(yield* preflight, "unprotect"),
    ...yield* describeVolumes({ ...plan.service, directories: listCopied(plan) }, "unprotect"),
    ...yield* describeReturnedFiles(plan, cluster),
  ];
  const copied = plan.inPlace ? listCopied(plan) : [{ path: rootOf(plan) }];
  const { sums, notes: losses } = yield* measureTrees(plan.disk === null ? [] : copied);
  const disk = plan.disk && { ...plan.disk, ...sums };
  return { ...plan, service: { ...plan.service, notes: [...notes, ...losses] }, disk };
}

/** The record goes as soon as there is no way back: a second run would bring back old data. */
function settle(plan: Plan, step: ListStep, { files }: Cluster): Step<State, Outcome> {
  if ("wait" in step) return step;
  if ("isDone" in step || isPastReturn(tasksOf(plan), step.position)) {
    removeRecord(files, plan, null);
  }
  return "isDone" in step ? { result: outcome(plan), did: "done" } : advance({ plan }, step);
}

function tasksOf(plan: Plan): readonly Task[] {
  return recipeOf(plan).unprotect(plan);
}

function outcome(plan: Plan): Outcome {
  return outcomeOf(plan, describe(plan), null);
}

function describe(plan: Plan): readonly string[] {
  const lines = recipeOf(plan).describeAll?.(plan, "unprotect") ?? unprotectLines(plan);
  if (plan.disk?.deviceBytes === undefined) return lines;
  return [...lines, "its snapshots go with the disk, also the named ones"];
}

function refusal(why: string): ProblemError {
  return new ProblemError("ha.cannot-unprotect", why);
}

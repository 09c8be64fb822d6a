/** The steps of `protect` and `unprotect` for a guest of Proxmox VE. Pure. @module */
import { predates } from "../../../base/build/build.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { listDrives } from "../../../base/proxmox/drives.ts";
import { THIN_POOL } from "../../../base/proxmox/storages.ts";
import { isThere } from "../../../node/votes.ts";
import { formatFinding, runTrials } from "../../abilities/trials.ts";
import type { Asking } from "../../calls.ts";
import { mustBeArmed } from "../../cluster/ha_mode.ts";
import {
  type Cluster,
  type FirstStep,
  type Step,
  UNDONE,
  type UndoStep,
  waitOrFail,
} from "../../operation.ts";
import type { Outcome } from "../plan_text.ts";
import {
  advance,
  checkTasks,
  handOver,
  type ListStep,
  moveToFirst,
  type Position,
  runTasks,
  undoTasks,
} from "../task_list.ts";
import { chooseLink } from "../../links/choice.ts";
import { compareGuestStorage } from "../../storage/guests.ts";
import {
  buildRefusal,
  type Direction,
  findGuest,
  type Guest,
  listMovingDrives,
  listStrayVolumes,
  readDefinition,
  readStorages,
} from "./guest.ts";
import { IN_PROXMOX } from "../../snapshots/stored.ts";
import { cannotProtect } from "../recipe.ts";
import { inspectHost } from "./inspection.ts";
import { type GuestPlan, planGuest, readHaState } from "./plan.ts";
import { describePlan } from "./plan_text.ts";
import { chooseStandby, type Survey, type Wish } from "./target.ts";
import { isMoving, listTasks } from "./tasks.ts";

/** The first version with the storage. Proxmox VE drops a storage whose plugin it lacks. */
const FIRST_VERSION = "0.3.0";
const ONLY_FOR_SERVICES =
  "with disk revoke proof name data config address interface provider check recover_on size"
    .split(" ");

interface GuestRequest extends Wish {
  readonly service: string;
  readonly snapshots?: boolean | undefined;
  readonly link?: string | undefined;
  readonly waive?: readonly string[] | undefined;
  readonly plan_only?: boolean | undefined;
  readonly plan_id?: string | undefined;
}

interface Inspecting extends Survey {
  readonly isPlanOnly: boolean;
  readonly agreed: string | null;
  readonly waive?: readonly string[] | undefined;
}

export type GuestState = Inspecting | GuestPlan & { readonly position: Position };

export function beginGuest(
  direction: Direction,
  request: GuestRequest,
  cluster: Cluster,
): FirstStep<GuestState, Outcome> {
  const { service, place, standby, plan_only: isPlanOnly = false, plan_id: agreed = null } =
    request;
  const [odd] =
    Object.entries(request).find(([key, value]) =>
      ONLY_FOR_SERVICES.includes(key) && [value ?? []].flat().length > 0
    ) ?? [];
  if (request.snapshots) throw cannotProtect(`${request.service} is a guest; ${IN_PROXMOX}`);
  if (odd !== undefined) {
    throw new ProblemError(
      "cli.usage",
      odd === "with" ? "name one guest at a time" : `--${odd} does not apply to a guest`,
    );
  }
  if (request.link !== undefined) {
    const why = "--link does not apply to a guest; new volumes use the migration network of " +
      "datacenter.cfg, and pentad storage link moves the others";
    throw new ProblemError("cli.usage", why);
  }
  if (place !== undefined && !THIN_POOL.test(place)) {
    throw new ProblemError("cli.usage", `"${place}" is not a thin pool, such as pve/data`);
  }
  const guest = findGuest(service, direction, cluster);
  const state = {
    guest,
    wish: { place, standby },
    hosts: {},
    isPlanOnly,
    agreed,
    waive: request.waive,
  };
  if (direction === "protect" || readHaState(guest, cluster) !== null) mustBeArmed(cluster);
  mustTakePart(guest, listHosts(state, cluster), cluster);
  return { state, progress: "inspecting the hosts" };
}

export function* advanceGuest(
  state: GuestState,
  cluster: Cluster,
): Asking<Step<GuestState, Outcome>> {
  if ("position" in state) {
    return settle(state, yield* runTasks(listTasks(state), state.position, cluster), cluster);
  }
  const { guest, hosts } = state;
  if (
    findGuest(guest.id, guest.direction, cluster).node !== guest.node
  ) {
    throw buildRefusal(guest, `${guest.id} has just moved to another node`);
  }
  const node = listHosts(state, cluster).find((each) => !Object.hasOwn(hosts, each));
  if (node === undefined) {
    yield* mustSupportModule(listHosts(state, cluster), cluster);
    return yield* beginTasks(state, cluster);
  }
  const [away, progress] = [handOver(node, cluster), `inspecting ${node}`];
  if (away !== null) {
    return "node" in away ? { state, progress, ...away } : waitOrFail(cluster, away.wait);
  }
  const host = yield* inspectHost(
    guest,
    listMovingDrives(guest, cluster),
    readStorages(cluster),
    cluster.files,
  );
  return { state: { ...state, hosts: { ...hosts, [node]: host } }, progress };
}

/** No volume moves back: that would take as long again, and could fail for the same reason. */
export function* undoGuest(
  state: GuestState,
  cluster: Cluster,
): Asking<UndoStep<GuestState, Outcome>> {
  if (!("position" in state)) return UNDONE;
  const step = yield* undoTasks(listTasks(state), state.position, cluster);
  if (!("isUndone" in step)) return settle(state, step, cluster);
  const { guest, moves } = state;
  const moved = listDrives(readDefinition(guest, cluster)).filter(({ key, storage }) =>
    moves.some((each) => each.key === key && each.target.id === storage)
  ).map(({ key }) => key);
  if (moved.length > 0) {
    cluster.note(
      `already moved: ${
        moved.join(", ")
      }; pentad protect or unprotect ${guest.id} goes on from there`,
    );
  }
  noteStrayVolumes(guest, cluster);
  return step;
}

function noteStrayVolumes(guest: Guest, cluster: Cluster): void {
  for (const each of listStrayVolumes(guest, cluster)) {
    cluster.note(
      `${each} is not attached to ${guest.id}; if no other guest uses it, destroy it with pvesm free`,
    );
  }
}

/** The guest's own host is the last, because the tasks begin there. */
function listHosts(survey: Survey, cluster: Cluster): readonly string[] {
  const { guest } = survey;
  const isReplicating = listMovingDrives(guest, cluster).length > 0 &&
    guest.direction === "protect";
  return isReplicating ? [chooseStandby(survey, cluster), guest.node] : [guest.node];
}

/** Every kernel of Proxmox VE has the module, but LINSTOR replaces it. A single host replicates nothing. */
function* mustSupportModule(hosts: readonly string[], { status }: Cluster): Asking<void> {
  if (hosts.length < 2) return;
  const { findings } = yield* runTrials(
    new Map(hosts.map((node) => [node, { module: true }])),
    [],
    status,
  );
  const lacks = findings.filter(({ key }) => key === "module-version").map(formatFinding);
  if (lacks.length > 0) throw new ProblemError("ha.hosts-unready", lacks.join("\n"));
}

function mustTakePart(guest: Guest, hosts: readonly string[], { status }: Cluster): void {
  for (const { name, state, version, self } of status.nodes) {
    const mayLeave = guest.direction === "protect" && name === guest.node &&
      state === "maintenance";
    if (mayLeave) throw buildRefusal(guest, `${name} is in maintenance; end that first`);
    if (hosts.includes(name) && !isThere(state)) throw buildRefusal(guest, `${name} is ${state}`);
    if (!self && isThere(state) && predates(version ?? "0.1.0", FIRST_VERSION)) {
      throw buildRefusal(
        guest,
        `${name} runs an older version of pentad; run pentad upgrade --all`,
      );
    }
  }
}

function* beginTasks(state: Inspecting, cluster: Cluster): Asking<FirstStep<GuestState, Outcome>> {
  const { guest, isPlanOnly, agreed } = state;
  if (isMoving(guest, cluster)) throw buildRefusal(guest, `${guest.id} is moving to another node`);
  const moves = planGuest(state, listMovingDrives(guest, cluster), cluster);
  const link = moves.standby === null
    ? null
    : yield* chooseLink({ kind: "disk", nodes: [guest.node, moves.standby] }, cluster);
  const linked = { ...moves, ...link && { link } };
  const plan = { ...linked, notes: yield* compareGuestStorage(linked, state.waive, cluster) };
  const [tasks, result] = [listTasks(plan), describePlan(plan)];
  if (result.plan.length === 0) {
    const how = guest.direction === "protect"
      ? `${plan.isTemplate ? "a template" : "in HA"}, and has no local`
      : "not in HA, and has no replicated";
    cluster.note(`${guest.id} is ${how} volume; nothing changes`);
    return { result };
  }
  checkTasks(tasks, cluster);
  if (isPlanOnly) return { result, did: "planned" };
  if (agreed === null) result.plan.forEach((line) => cluster.note(line));
  else if (agreed !== result.plan_id) {
    throw buildRefusal(guest, "the guest has changed since the plan was shown");
  }
  return { ...advance(plan, moveToFirst(tasks)), preview: result };
}

function settle(plan: GuestPlan, step: ListStep, cluster: Cluster): Step<GuestState, Outcome> {
  if ("wait" in step) return step;
  if ("isDone" in step) {
    noteStrayVolumes(plan.guest, cluster);
    return { result: describePlan(plan), did: "done" };
  }
  return advance(plan, step);
}

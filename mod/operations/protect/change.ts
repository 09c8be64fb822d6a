/** A repeated `protect`: finds the difference between a protected service and what it should be. Pure. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { isWithin } from "../../base/requirements/places.ts";
import { formatBytes, parseSize } from "../../base/size.ts";
import type { Asking } from "../calls.ts";
import { mustBeArmed } from "../cluster/ha_mode.ts";
import { diskIn, usage } from "../disks/stored.ts";
import type { Cluster } from "../operation.ts";
import { GIB, measure, mustBeApart, USABLE } from "./directories.ts";
import { addNeeds, mustAllTakePart } from "./first_look.ts";
import { isWanted, partsOfService, rootOf, storageOf } from "./group/members.ts";
import type { Needs } from "./needs.ts";
import { listLivePlans, readRequirements } from "./outline.ts";
import {
  addEncryption,
  addNotes,
  type DiskPlan,
  isWaived,
  pickRouting,
  type Plan,
  type ProtectRequest,
  type Service,
  SEVERAL_UNITS,
} from "./plan.ts";
import { isPrivileged } from "./server/plan.ts";
import { cannotProtect } from "./recipe.ts";
import { recipeOf } from "./recipes.ts";
import { mustBeManaged } from "./record.ts";
import { lookForLines } from "./task.ts";
import { existingDirectories } from "./units/unit_facts.ts";
import { resourceIn } from "../files/definitions.ts";
import { mustBeConvertible, planChangedPool, wantsConversion } from "../snapshots/conversion.ts";
import { isCreatedServer, NEW_SERVER_PLAN } from "./server/plan_types.ts";

/** A name alone may also be that of a unit, which is then protected under another `--name`. */
export function findPlan(
  plans: readonly Plan[],
  { service: given, name }: ProtectRequest,
): Plan | undefined {
  return plans.find(({ request }) => request.service === given) ??
    plans.find(({ service }) =>
      [service.name, service.resource].includes(given) && name === undefined
    ) ??
    plans.find((plan) => hasUnit(plan, given));
}

export function hasUnit({ service, request }: Plan, unit: string): boolean {
  return [...service.units, ...request.with ?? []].some((each) =>
    [unit, `${unit}.service`].includes(each)
  );
}

/** Asks no host, so that a script may repeat its command at any time. Throws if it cannot be done. */
export function wantsChange(
  plan: Plan,
  { request, takesFindings }: { readonly request: ProtectRequest; readonly takesFindings: boolean },
  cluster: Cluster,
): boolean {
  const { name, resource } = plan.service;
  const defined = resourceIn(cluster, `ip:${name}`);
  for (const [key, value] of Object.entries(pickRouting(request))) {
    if (defined?.get(key) === value) continue;
    const remedy = defined
      ? `pentad ha set ip:${name} --${key} …`
      : `pentad unprotect ${name} first`;
    throw new ProblemError(
      "ha.exists",
      `${name} is protected without this --${key}; run ${remedy}`,
    );
  }
  if (request.privileged && !isPrivileged(name, cluster)) {
    const remedy = `pentad ha set server:${name} --privileges host`;
    throw new ProblemError("ha.exists", `${name} is protected without --privileged; run ${remedy}`);
  }
  if (request.keep_mac && !plan.request.keep_mac) {
    const remedy = `pentad ha set server:${name} --mac ADDRESS`;
    throw new ProblemError("ha.exists", `${name} is protected without --keep-mac; run ${remedy}`);
  }
  if (request.create && !isCreatedServer(plan)) {
    const why = `${name} is the copy of a machine; for a new server, choose another name`;
    throw new ProblemError("ha.exists", why);
  }
  const isSame = (request.name ?? name) === name &&
    [undefined, plan.request.address, plan.address].includes(request.address) &&
    [undefined, plan.request.source].includes(request.source) &&
    [undefined, NEW_SERVER_PLAN.findDetails(plan).release].includes(request.release) &&
    !(request.disk && plan.disk === null && plan.recipe !== "unit");
  if (!isSame && isCreatedServer(plan)) {
    const why = `${name} exists with other options; change them inside it and with ` +
      `pentad ha set server:${name}, or choose another name for a new server`;
    throw new ProblemError("ha.exists", why);
  }
  if (!isSame || (namesMore(plan, request) && !canExtend(plan))) {
    const why = `${request.service} is protected as ${resource}, with other options; to change ` +
      `them, first run pentad unprotect ${name}`;
    throw new ProblemError("ha.exists", why);
  }
  if (wantsConversion(plan, request)) {
    mustBeConvertible(plan, isLarger(plan, request) || namesMore(plan, request), cluster);
    return true;
  }
  const addsFindings = takesFindings && hasCandidates(plan, request, cluster);
  if (!isLarger(plan, request) && !namesMore(plan, request) && !addsFindings) return false;
  // A restore may need a larger disk.
  if (!isLarger(plan, request) || namesMore(plan, request)) mustBeManaged(cluster.files, resource);
  mustBeArmed(cluster);
  mustAllTakePart(cluster, SEVERAL_UNITS);
  return true;
}

function canExtend(plan: Plan): boolean {
  return plan.disk !== null && recipeOf(plan).extend !== undefined;
}

export function hasPath({ request, service }: Plan, path: string): boolean {
  return [...request.data, ...request.config, ...service.directories.map((each) => each.path)]
    .some((each) => isWithin(path, each));
}

function namesMore(plan: Plan, { data, config, with: units = [] }: ProtectRequest): boolean {
  return [...data, ...config].some((path) => !hasPath(plan, path)) ||
    units.some((unit) => !hasUnit(plan, unit));
}

function isLarger({ disk }: Plan, request: ProtectRequest): boolean {
  return disk !== null && readSize(request) > disk.size;
}

/**
 * True for `protect NAME` without any option. Only that asks for what the inspection has found, because
 * a script that repeats its first command expects no restart.
 */
export function isBare(
  { service: _, ...options }: ProtectRequest,
  revoked: readonly string[],
): boolean {
  const { check, snapshots, keep_hourly: hourly, keep_daily: daily } = options;
  return [check, snapshots, hourly, daily].every((value) => value === undefined) &&
    [...Object.values(options), revoked].flat().every((value) => !value);
}

function hasCandidates(plan: Plan, request: ProtectRequest, { files }: Cluster): boolean {
  const { candidates = [] } = readRequirements(files, plan.service.resource).footprint ?? {};
  return canExtend(plan) && candidates.some((path) => !isWaived(path, request));
}

/** Returns 0 if the request names no size, and throws if it is invalid. */
export function readSize({ size: text }: Pick<ProtectRequest, "size">): number {
  const size = text === undefined ? 0 : parseSize(text);
  if (size === null) throw usage(`"${text}" is not a valid size (for example, 100G)`);
  return size;
}

export function findActiveNode(plan: Plan, { status }: Cluster): string {
  const [, files] = storageOf(plan);
  const node = status.resources.find(({ id, state }) => id === files && state === "started")?.node;
  if (typeof node === "string") return node;
  throw cannotProtect(`its disk is not mounted; run pentad ha start ${plan.service.resource}`);
}

/** Runs on the node of the service. Returns the plan of the change, without hosts. */
export function* lookAgain(
  request: ProtectRequest,
  before: Plan,
  cluster: Cluster,
): Asking<{ readonly plan: Plan; readonly needs: Needs }> {
  const { name, resource } = before.service;
  const source = cluster.status.node?.name ?? "";
  const { inspectAgain } = recipeOf(before);
  const isGrowthOnly = wantsConversion(before, request) ||
    (isLarger(before, request) && !namesMore(before, request));
  const service = inspectAgain !== undefined && !isGrowthOnly
    ? yield* inspectAgain(request, before, cluster)
    : { ...before.service, units: [], directories: [], notes: [] };
  mustBeApart(service, listLivePlans(cluster.files));
  // What the recipe has stored on the disk is part of its used room already.
  const addsNothing = inspectAgain === undefined || isGrowthOnly;
  const { disk: added, owners, notes, encryption } = yield* measure(
    addsNothing ? { ...service, extraBytes: 0 } : service,
    undefined,
    before.inPlace?.type,
  );
  const disk = {
    bytes: 0,
    files: 0,
    ...added,
    size: Math.max(readSize(request), before.disk?.size ?? 0),
  };
  if (added !== null) yield* mustFit(disk, before);
  yield* mustKeepCopies(service);
  const standby = diskIn(cluster.files, name).nodes.find((node) => node !== source) ?? "";
  const started = partsOfService(cluster, resource).filter((id) => isWanted(cluster, id));
  // What the first plan has found about encryption does not concern the directories that are added.
  const { encryption: _, ...addition } = service;
  const plan = {
    ...before,
    before,
    request,
    service: addEncryption(addition, encryption),
    source,
    standby,
    hosts: {},
    disk,
    started,
  };
  return yield* addNeeds(yield* planChangedPool(addNotes(plan, notes), cluster), owners, cluster);
}

/** After a change whose start has failed, such a copy may be the only one with some writes. */
function* mustKeepCopies(service: Service): Asking<void> {
  const copies = service.directories.map(({ path }) => rootOf({ service }) + path);
  const [left] = yield* existingDirectories(copies);
  if (left === undefined) return;
  throw cannotProtect(
    `${left} is left from an earlier change; save what you need of it, and delete it`,
  );
}

/** The running service would be the first to suffer from a full disk. */
function* mustFit({ size, bytes, files }: DiskPlan, before: Plan): Asking<void> {
  const [, line = ""] = yield* lookForLines(
    'df -B1 --output=used,size,iused,itotal -- "$1"',
    rootOf(before),
  );
  const [used = 0, room = 0, inodesUsed = 0, inodes = 0] = line.trim().split(/\s+/).map(Number);
  // The administrator may have grown the disk by hand.
  const present = Math.max(room, before.disk?.size ?? 0);
  const needed = present * Math.max((used + bytes) / room, (inodesUsed + files) / inodes);
  if (needed <= USABLE * Math.max(size, present)) return;
  const enough = Math.ceil(2 * needed / GIB);
  const remedy = `first run pentad protect ${before.service.name} --size ${enough}G`;
  throw cannotProtect(`${formatBytes(bytes)} more would fill its disk; ${remedy}`);
}

/** The first step of `protect`: the hosts, the recipe, and what the service consists of. Pure. @module */
import { predates, THIRD_RELEASE } from "../../base/build/build.ts";
import { isHostAddress, parseIp, sameNetwork } from "../../base/ip.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { awaitsPort } from "../../base/requirements/ports.ts";
import { isThere } from "../../node/votes.ts";
import type { Asking } from "../calls.ts";
import { mustBeArmed } from "../cluster/ha_mode.ts";
import { membersOf, mustBeMembers, usage } from "../disks/stored.ts";
import { mustKnowRouting } from "../files/hook_checks.ts";
import type { Cluster } from "../operation.ts";
import { describeVolumes, mustBeApart, mustStay, resolveDirectories } from "./directories.ts";
import { describeCheck } from "./group/check.ts";
import { describeOutlook } from "./advice.ts";
import { planDisk } from "./in_place/planning.ts";
import { addLink } from "./link.ts";
import { describeRecovery } from "./group/recovery.ts";
import { addChecksums, findNeeds, type Needs } from "./needs.ts";
import {
  applyChange,
  isRestarting,
  isServer,
  listCopied,
  pickRouting,
  type Plan,
  type ProtectRequest,
  SEVERAL_UNITS,
} from "./plan.ts";
import { cannotProtect } from "./recipe.ts";
import { recipeFor } from "./recipes.ts";
import { mustBeUnparked } from "./server/source_node.ts";
import { look } from "./task.ts";
import { planJobs } from "../jobs/plan.ts";
import { describeRunningJobs } from "../../explain/services/running_jobs.ts";
import { describeClients } from "./units/clients.ts";

/**
 * Returns a plan without hosts. `others` are the plans of the protected services. A service that a
 * backup describes is `given`, and not inspected.
 */
export function* firstLook(
  request: ProtectRequest,
  others: readonly Plan[],
  cluster: Cluster,
  given?: Pick<Plan, "recipe" | "service">,
): Asking<{ readonly plan: Plan; readonly needs: Needs }> {
  const source = cluster.status.node?.name ?? "";
  if (request.address !== undefined) checkAddress(request.address);
  const [routing] = Object.keys(pickRouting(request));
  if (routing !== undefined) {
    if (request.address === undefined) throw usage(`--${routing} needs --address`);
    mustKnowRouting(cluster.status.nodes, `ignore --${routing}`);
  }
  const standby = standbyOf(request, source, cluster);
  if (!isServer(request)) mustBeUnparked([source, standby], others);
  mustBeArmed(cluster);
  mustAllTakePart(cluster, request.with?.length ? SEVERAL_UNITS : THIRD_RELEASE.version);
  if (request.recover_on === "storage") mustAllTakePart(cluster, SEVERAL_UNITS);
  const address = request.address === undefined ? null : yield* addPrefix(request.address);
  const recipe = recipeFor(request.service, request);
  const found = given?.service ?? (yield* recipe.inspect(request, cluster));
  if (others.some(({ service }) => service.name === found.name)) {
    const why = `a service called "${found.name}" is protected already; choose another --name`;
    throw new ProblemError("ha.exists", why);
  }
  const service = { ...found, directories: yield* resolveDirectories(found.directories) };
  mustBeApart(service, others);
  if (request.place !== undefined) {
    yield* mustStay(request.place, [service, ...others.map((each) => each.service)]);
  }
  const recipeName = given?.recipe ?? recipe.name;
  const outline = { recipe: recipeName, request, service, address, source, standby, hosts: {} };
  const { plan, owners } = yield* planDisk({ ...outline, disk: null }, cluster);
  return yield* addNeeds(yield* addLink(plan, cluster), owners, cluster);
}

export function* addNeeds(
  plan: Plan,
  owners: readonly string[],
  cluster: Cluster,
): Asking<{ readonly plan: Plan; readonly needs: Needs }> {
  const { files, status } = cluster;
  const needs = yield* findNeeds(plan, owners, files);
  const notes = [
    ...plan.service.notes ?? [],
    ...yield* describeVolumes({ ...plan.service, directories: listCopied(plan) }, "protect"),
    ...describeCheck(plan, plan.request.check, cluster),
    ...yield* describeClients(plan, needs.requirements ?? []),
    ...describeOutlook({ plan, needs }, [], cluster),
    ...yield* planJobs(applyChange(plan), plan.before ? [] : plan.request.jobs ?? [], cluster),
    ...isRestarting(plan) ? describeRunningJobs(status, { service: plan.service.name }) : [],
    ...plan.before === undefined ? describeRecovery(plan, plan.request.recover_on, cluster) : [],
  ];
  const seeds = (needs.requirements ?? [])
    .filter((need) => need.kind === "account" || need.kind === "port" || awaitsPort(need));
  const { version } = status.nodes.find(({ name }) => name === plan.standby) ?? {};
  const service = predates(version, SEVERAL_UNITS)
    ? yield* addChecksums(plan, needs, files)
    : plan.service;
  return { plan: { ...plan, service: { ...service, notes }, owners: seeds }, needs };
}

/** Throws unless this is a host's address, with or without a prefix. */
export function checkAddress(address: string): void {
  const [, host = "", prefix = "1"] = /^([^/]*)(?:\/(\d{1,3}))?$/.exec(address) ?? [];
  const bytes = parseIp(host);
  const bits = Number(prefix);
  if (bytes !== null && isHostAddress(bytes) && bits >= 1 && bits <= 8 * bytes.length) return;
  throw usage(`"${address}" is not a valid address (for example, 192.0.2.10/24)`);
}

/** Takes a missing prefix from this host's subnet. Without such a subnet, it needs an interface. */
function* addPrefix(address: string): Asking<string> {
  const bytes = parseIp(address);
  if (bytes === null) return address;
  const shown = yield* look("ip -oneline address || :");
  const prefixes = [...shown.matchAll(/ inet6? (\S+)\/(\d+)/g)].flatMap(([, own = "", bits]) => {
    const [ownBytes, prefix] = [parseIp(own), Number(bits)];
    return ownBytes !== null && prefix > 0 && sameNetwork(ownBytes, bytes, prefix) ? [prefix] : [];
  });
  return prefixes.length === 0 ? address : `${address}/${Math.max(...prefixes)}`;
}

export function standbyOf(
  { standby }: Pick<ProtectRequest, "standby">,
  source: string,
  cluster: Cluster,
): string {
  const members = membersOf(cluster);
  const others = members.filter((name) => name !== source);
  const [only] = others;
  if (only === undefined) {
    throw cannotProtect("there is no second node; add one with pentad deploy HOST");
  }
  if (standby === undefined) {
    if (others.length === 1) return only;
    throw usage(`choose the node that takes over with --standby: ${others.join(", ")}`);
  }
  mustBeMembers(members, [standby]);
  if (standby !== source) return standby;
  throw usage(`${source} runs the service, so the standby must be another node`);
}

/** The operation visits every member, and a daemon older than `oldest` would not understand it. */
export function mustAllTakePart({ status }: Cluster, oldest: string): void {
  for (const { name, state, version, self } of status.nodes) {
    if (!isThere(state)) throw cannotProtect(`${name} is ${state}, and every node must be online`);
    if (self && state === "maintenance") {
      throw cannotProtect(
        `${name} is in maintenance, so the service could not start there; end that first`,
      );
    }
    if (self || (version !== undefined && !predates(version, oldest))) continue;
    throw cannotProtect(`${name} runs an older version of pentad; run pentad upgrade --all`);
  }
}

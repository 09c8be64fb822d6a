/**
 * Decides whether a resource survives the loss of its host. Pure. Everything that tells users so
 * reads this verdict; see `DESIGN.md` in this directory.
 *
 * @module
 */
import { nameOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { findHold, LEFT_DOWN } from "../../base/problem/running_faults.ts";
import { firstOf } from "../../base/text/first_of.ts";
import { checkObstacles } from "../checks/gate.ts";
import { isUnread } from "../files/resources.ts";
import { Draft } from "../manager/plan_state.ts";
import { inOrder } from "../ordering/plan_order.ts";
import { isUncovered } from "../ownership/coverage.ts";
import { groupId, isGroupOrder } from "../rules/resource_groups.ts";
import type { Gathering, RuleBook } from "../rules/lookup.ts";
import { findAddressGap } from "./addresses.ts";
import { exposedByOthers } from "./dependents.ts";
import type { Gap, Grounds, Service, Verdict } from "./gap.ts";
import { type Fate, fatesOf } from "./host_loss.ts";
import { hostOf, instanceHosts } from "./hosts.ts";
import { shortagesOf } from "./needs.ts";
import { Survivors } from "./ratings.ts";
import { obstaclesIn } from "./standby.ts";
import { whyStranded } from "./stranded.ts";

/** Maximum number of nodes that a reason names. */
const NAMED_MAX = 8;
const NOWHERE = { standby: null, outageMs: null, obstacles: [] } as const;

/**
 * Returns a function that gives the verdict on a resource. The loss of a host is played through
 * when the first of its resources is asked for, so nothing is computed until someone asks.
 */
export function verdictsOf(grounds: Grounds): (id: ResourceId) => Verdict {
  const ownVerdict = ownVerdictsOf(grounds);
  let exposed: ReadonlyMap<ResourceId, Gap> | null = null;
  return withShortages(grounds, (id) => {
    const verdict = ownVerdict(id);
    const { unmanaged } = grounds.situation.protectedResources?.get(id) ?? {};
    if (unmanaged !== undefined) {
      const reason = `it is unmanaged on ${unmanaged.node}`;
      const remedy = `when your work is done, run pentad service manage ${unmanaged.name}`;
      return { ...verdict, ...NOWHERE, code: "ha.unprotected", cause: "unmanaged", reason, remedy };
    }
    if (verdict.code !== "ha.protected") return verdict;
    const gap = (exposed ??= exposedByOthers(grounds, ownVerdict)).get(id);
    if (gap === undefined) return verdict;
    return { ...verdict, ...gap, code: "ha.unprotected", outageMs: null };
  });
}

/** Adds what rules with `needs` mean for the verdicts. */
function withShortages(
  grounds: Grounds,
  verdictOf: (id: ResourceId) => Verdict,
): (id: ResourceId) => Verdict {
  const { rules, status, sizes } = grounds.situation;
  if (rules.allNeeds.length === 0) return verdictOf;
  let shortages: ReadonlyMap<ResourceId, Gap> | null = null;
  return (id) => {
    const verdict = verdictOf(id);
    if (verdict.code !== "ha.protected" && verdict.code !== "ha.protection-unknown") return verdict;
    shortages ??= shortagesOf(grounds, {
      draft: new Draft(rules, new Map(status.nodes), status.services, sizes),
      isProtected: (each) => verdictOf(each).code === "ha.protected",
    });
    const gap = shortages.get(id);
    return gap ? { ...verdict, ...gap, code: "ha.unprotected", outageMs: null } : verdict;
  };
}

/** Like {@link verdictsOf}, but without regard to what a resource needs on other hosts. */
function ownVerdictsOf(grounds: Grounds): (id: ResourceId) => Verdict {
  const { rules, status, sizes } = grounds.situation;
  const verdicts = new Map<ResourceId, Verdict>();
  const names = new Map<Gathering, string>();
  const serviceOf = (id: ResourceId): string => {
    const group = rules.group(id);
    if (group === null) return id;
    if (!names.has(group)) names.set(group, serviceName(rules, group));
    return names.get(group) ?? id;
  };
  let hosted: ReadonlyMap<NodeId, ReadonlySet<ResourceId>> | null = null;
  let draft: Draft | null = null;
  const judgeHost = (host: NodeId) => {
    hosted ??= resourcesByHost(grounds);
    draft ??= new Draft(rules, new Map(status.nodes), status.services, sizes);
    const services = servicesOn(grounds, host, hosted.get(host) ?? new Set());
    for (const [service, fate] of fatesOf(grounds, new Survivors(grounds, draft, host), services)) {
      const [code, { cause, reason, remedy }] = findingOf(grounds, service, fate);
      const verdict = {
        code,
        cause,
        reason,
        remedy,
        service: serviceOf(service.id),
        standby: fate.standby?.name ?? null,
        outageMs: code === "ha.protected" && typeof fate.loss === "number" ? fate.loss : null,
        obstacles: obstaclesIn(fate.ratings),
      };
      for (const id of service.members) verdicts.set(id, verdict);
    }
  };
  const strandings = new Map<string, string | null>();
  const judgeHostless = (id: ResourceId): Verdict => {
    const service = serviceOf(id);
    const verdict = { ...withoutHost(grounds, id), service };
    if (status.services.get(id)?.state !== "fence") return verdict;

    draft ??= new Draft(rules, new Map(status.nodes), status.services, sizes);
    if (!strandings.has(service)) strandings.set(service, whyStranded(grounds, draft, id));
    const stranded = strandings.get(service);
    return stranded ? { ...verdict, stranded } : verdict;
  };
  return (id) => {
    const host = verdicts.has(id) ? null : hostOf(grounds, id);
    if (host !== null) judgeHost(host);
    return verdicts.get(id) ?? judgeHostless(id);
  };
}

function resourcesByHost(grounds: Grounds): ReadonlyMap<NodeId, ReadonlySet<ResourceId>> {
  const hosted = new Map<NodeId, Set<ResourceId>>();
  for (const id of grounds.situation.status.services.keys()) {
    const host = hostOf(grounds, id);
    if (host !== null) hosted.set(host, (hosted.get(host) ?? new Set<ResourceId>()).add(id));
  }
  return hosted;
}

/** The services on a host, in the order in which the manager would place them. */
function servicesOn({ situation }: Grounds, host: NodeId, ids: ReadonlySet<ResourceId>): Service[] {
  const services = new Map<ResourceId, Service & { readonly members: ResourceId[] }>();
  for (const id of inOrder(ids, situation)) {
    const [first = id] = situation.rules.together(id);
    const service = services.get(first);
    if (service === undefined) services.set(first, { host, id, members: [id] });
    else service.members.push(id);
  }
  return [...services.values()];
}

/** Names resources that must share a node: after their group, or else after the first to start. */
function serviceName(rules: RuleBook, { members, by }: Gathering): string {
  const orders = members.flatMap((each) => rules.after(each).map((order) => order.by));
  const group = orders.find(isGroupOrder)?.replace(/-order$/, "") ?? by;
  if (group.startsWith("group-")) return groupId(group.slice("group-".length));
  return members.reduce((a, b) => rules.depth(b) < rules.depth(a) ? b : a);
}

function findingOf(
  grounds: Grounds,
  service: Service,
  { standby, gap: own, loss }: Fate,
): readonly [Verdict["code"], Gap] {
  const { id } = service;
  const { rules } = grounds.situation;
  const pin = standby === null && rules.bound(id).nodeRules.find(({ nodes }) => nodes.size === 1);
  if (pin) {
    const reason = `rule "${pin.id}" pins it to ${[...pin.nodes.keys()].join()}`;
    const remedy = `to protect it, allow another node with pentad ha rules set ${pin.id}`;
    return ["ha.pinned", { cause: "rule", reason, remedy }];
  }
  // It runs, but which node has its memory and its local volumes changes at any moment.
  if (service.members.some((each) => grounds.shown(each)?.arrivesAt !== undefined)) {
    const reason = `it is migrating live to ${nameOf(grounds.situation.spec, service.host)}`;
    const remedy = "wait until the migration has ended";
    return ["ha.protection-unknown", { cause: "migrating", reason, remedy }];
  }
  const ofHost = typeof loss === "number" ? null : loss;
  if (own !== null && !own.isUnknown) {
    return ["ha.unprotected", withHostCheck(grounds, service, own)];
  }
  if (ofHost !== null && !ofHost.isUnknown) return ["ha.unprotected", ofHost];
  // The later members only wait for the first.
  const [idle] = rules.together(id).filter((each) => isIdle(grounds, each))
    .sort((a, b) => rules.depth(a) - rules.depth(b));
  if (idle !== undefined) return ["ha.not-running", idleGap(grounds, idle)];
  const doubt = own ?? ofHost ?? coverageGap(grounds, service);
  if (doubt !== null) return ["ha.protection-unknown", doubt];
  const astray = standby && findAddressGap(grounds, service, standby);
  if (astray) return [astray.isUnknown ? "ha.protection-unknown" : "ha.unprotected", astray];
  const reason = `${standby?.name} is ready to take over`;
  return ["ha.protected", { cause: "ready", reason, remedy: "" }];
}

/** The manager takes a guest over only once it has recorded that the host's keeper covers it. */
function coverageGap({ situation }: Grounds, { host, members }: Service): Gap | null {
  const { spec, status: { nodes, services }, definitions: { resources } } = situation;
  const guest = members.find((id) =>
    resources.get(id)?.wanted === "started" && isUncovered(nodes, id, services.get(id))
  );
  if (guest === undefined) return null;
  const reason = `${nameOf(spec, host)} is not yet known to have adopted ${guest}`;
  return { cause: "uncovered", reason, remedy: `see pentad ha log ${guest}` };
}

/** A service stays on a host that fails its check if no node is better, so it is in trouble now. */
function withHostCheck({ situation }: Grounds, { host, members }: Service, gap: Gap): Gap {
  const failed = members.flatMap((id) => checkObstacles(situation, id, host))
    .find(({ cause }) => cause === "check-failed");
  if (failed === undefined) return gap;
  const reason = `${failed.what} on ${nameOf(situation.spec, host)}, where it runs; ${gap.reason}`;
  return { ...gap, reason, remedy: failed.remedy };
}

function isIdle({ situation, shown }: Grounds, id: ResourceId): boolean {
  const wanted = situation.definitions.resources.get(id)?.wanted;
  const { state, detail = "" } = shown(id) ?? {};
  return wanted === "started" && (state !== "started" || findHold(detail) !== undefined);
}

function idleGap({ shown }: Grounds, id: ResourceId): Gap {
  const state = shown(id)?.state;
  const hold = findHold(shown(id)?.detail ?? "");
  if (state === "started" && hold !== undefined) {
    const remedy = hold === LEFT_DOWN ? "run pentad ha arm" : `run pentad ha restart ${id}`;
    return { cause: "held", reason: hold, remedy };
  }
  const reason = state === undefined ? `${id} has no node yet` : `${id} is in state ${state}`;
  return { cause: state ?? "unknown", reason, remedy: `see pentad ha log ${id}` };
}

function withoutHost(grounds: Grounds, id: ResourceId): Omit<Verdict, "service"> {
  const { definitions } = grounds.situation;
  if (isUnread(definitions, id)) {
    const reason = `the definition of ${id} cannot be read, so nothing would start it`;
    const remedy = "correct the line that pentad ha list names";
    return { code: "ha.unprotected", cause: "definition", reason, remedy, ...NOWHERE };
  }
  const wanted = definitions.resources.get(id)?.wanted ?? "removed";
  if (wanted === "started" && instanceHosts(grounds, id).length > 1) {
    return ofInstances(grounds, id);
  }
  if (wanted === "started") return { code: "ha.not-running", ...idleGap(grounds, id), ...NOWHERE };
  const remedy = wanted === "removed" ? "" : `to run and protect it, run pentad ha start ${id}`;
  return { code: "ha.unmanaged", cause: wanted, reason: `it is ${wanted}`, remedy, ...NOWHERE };
}

/** Instances on several nodes need no takeover, but the others must keep their lease. */
function ofInstances(grounds: Grounds, id: ResourceId): Omit<Verdict, "service"> {
  const hosts = instanceHosts(grounds, id);
  const names = hosts.map((host) => nameOf(grounds.situation.spec, host));
  const others = { standby: names.at(-1) ?? null, obstacles: [] };
  for (const host of hosts) {
    const gap = grounds.leaseGap(host);
    if (gap !== null) return { ...gap, ...others, code: "ha.unprotected", outageMs: null };
  }
  const reason = `it runs on ${firstOf(names, NAMED_MAX)}`;
  return { ...others, code: "ha.protected", cause: "instances", reason, remedy: "", outageMs: 0 };
}

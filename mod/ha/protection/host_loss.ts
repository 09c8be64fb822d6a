/** Plays the loss of one host through: which of its services would run elsewhere. @module */
import { nameOf } from "../../base/cluster/cluster.ts";
import type { ResourceId } from "../../base/id.ts";
import { PROXMOX_GUEST } from "../../base/problem/proxmox_host.ts";
import { LOCAL_DATA, UNSTARTABLE } from "../../base/problem/running_faults.ts";
import type { Millis } from "../../base/time.ts";
import { ownerOf } from "../files/vm_definitions.ts";
import { ownFenceOf } from "../manager/own_fences.ts";
import { dependentsOf } from "./dependents.ts";
import { destinationGap } from "./followers.ts";
import type { Gap, Grounds, Service } from "./gap.ts";
import type { Survivors } from "./ratings.ts";
import { type Prospect, prospectOf } from "./standby.ts";

/** What becomes of a service if its host is lost. */
export interface Fate extends Prospect {
  /** How long the proof of the host's death takes, or why the cluster could not act. */
  readonly loss: Millis | Gap;
}

/**
 * Returns the fate of each service of one host. They come in the order in which the manager places
 * them, and each takes its memory from those that follow.
 */
export function fatesOf(
  grounds: Grounds,
  survivors: Survivors,
  services: readonly Service[],
): ReadonlyMap<Service, Fate> {
  const fates = new Map<Service, Fate>();
  for (const service of services) {
    const loss = lossOf(grounds, service);
    const outageMs = typeof loss === "number" ? loss : 0;
    const { standby, gap, ratings } = prospectOf(grounds, survivors, { service, outageMs });
    const own = ownGap(grounds, service);
    fates.set(service, { standby: own ? null : standby, gap: own ?? gap, ratings, loss });
    if (standby !== null) survivors.take(standby.id, service);
  }
  const serviceOf = new Map<ResourceId, Service>();
  for (const service of services) for (const id of service.members) serviceOf.set(id, service);
  const played = { fates, serviceOf };
  for (const service of services) failFollower(grounds, played, { service, survivors });
  failDependents(grounds, played);
  return fates;
}

/** How long the slowest member of a service waits for its proof, or why none would come. */
function lossOf(grounds: Grounds, { host, members }: Service): Millis | Gap {
  const { situation } = grounds;
  let longest = 0;
  for (const id of members) {
    const acceptsStorage = situation.definitions.resources.get(id)?.recoverOn === "storage";
    const loss = grounds.lossOf(host, acceptsStorage);
    if (typeof loss !== "number") return loss;
    const owner = situation.readiness?.soleOwnerOf?.(id) ?? null;
    if (owner !== null) {
      const reason = `${owner} is still the sole owner of its data`;
      return { cause: "sole-owner", reason, remedy: `wait until ${owner} has released it` };
    }
    const fencedMs = ownFenceOf(situation, host, id)?.silenceMs ?? Infinity;
    longest = Math.max(longest, Math.min(loss, fencedMs));
  }
  return longest;
}

/** The fates of one host's services so far, and the service of each of its resources. */
interface Played {
  readonly fates: Map<Service, Fate>;
  readonly serviceOf: ReadonlyMap<ResourceId, Service>;
}

/** Records a gap if the service could not follow one of its leaders to its new host. */
function failFollower(
  grounds: Grounds,
  { fates, serviceOf }: Played,
  { service, survivors }: { readonly service: Service; readonly survivors: Survivors },
): void {
  for (const following of survivors.leadersOf(service).moving) {
    const led = serviceOf.get(following.leader);
    const [own, theirs] = [fates.get(service), led && fates.get(led)];
    if (own === undefined || theirs === undefined || own.standby === null) continue;
    const destinations = theirs.ratings.filter(({ gap, mayBeChosen }) => !gap || mayBeChosen)
      .map(({ member }) => ({
        name: member.name,
        gap: own.ratings.find((rating) => rating.member === member)?.gap ?? null,
      }));
    const gap = destinationGap(grounds, following, destinations);
    if (gap === null) continue;
    fates.set(service, {
      ...own,
      gap,
      standby: gap.isUnknown || gap.isSudden ? own.standby : null,
    });
  }
}

/** Why a service could start on no other node, whatever that node has. */
function ownGap(grounds: Grounds, { members }: Service): Gap | null {
  for (const id of members) {
    const gap = definitionGap(grounds, id) ?? idleDependency(grounds, id);
    if (gap !== null) return gap;
  }
  return null;
}

function definitionGap({ situation, shown }: Grounds, id: ResourceId): Gap | null {
  const detail = shown(id)?.detail ?? "";
  if (detail.startsWith(PROXMOX_GUEST)) {
    const host = nameOf(situation.spec, shown(id)?.node ?? situation.self);
    const reason = `Proxmox VE keeps its definition on ${host}, so no other node can start it`;
    return { cause: "proxmox-guest", reason, remedy: "see pentad explain ha.proxmox-guest" };
  }
  if (detail.includes(LOCAL_DATA)) {
    const remedy = "see pentad explain ha.local-data";
    return { cause: "local-data", reason: `${id}: ${detail}`, remedy };
  }
  const owner = ownerOf(situation, id);
  const why = owner !== null && "why" in owner ? owner.why : null;
  if (why === null && !detail.includes(UNSTARTABLE)) return null;
  const remedy = `correct the definition of ${id}`;
  return { cause: "definition", reason: why ?? `${id}: ${detail}`, remedy };
}

/** A resource may outlive its dependency, but cannot start again without it. */
function idleDependency({ situation, shown }: Grounds, id: ResourceId): Gap | null {
  const { rules, definitions } = situation;
  for (const { id: other, by, strict } of rules.before(id)) {
    if (!strict) continue;
    const wanted = definitions.resources.get(other)?.wanted;
    const { state = "stopped", node = null } = shown(other) ?? {};
    // Nothing ever moves an ignored resource, so it goes down with its host.
    const isLeft = wanted === "ignored" && node === shown(id)?.node;
    const rests = state === "stopped" || state === "error" || state === "recovery";
    if (!isLeft && !rests) continue;
    return {
      cause: "dependency",
      reason: `it needs ${other}, which is ${isLeft ? "ignored" : "not running"}`,
      remedy: `run pentad ha start ${other}, or change the rule with pentad ha rules set ${by}`,
    };
  }
  return null;
}

/**
 * Passes each gap on to the services of the same host that need the affected one, because they
 * could not start elsewhere either. This is a loop, because chains of dependencies can be long.
 */
function failDependents(grounds: Grounds, { fates, serviceOf }: Played): void {
  const open = [...fates].filter(([, fate]) => harmOf(fate) > 0).map(([service]) => service);
  for (let service = open.pop(); service !== undefined; service = open.pop()) {
    const needed = fates.get(service);
    if (needed === undefined) continue;
    for (const id of service.members) {
      for (const later of dependentsOf(grounds, id)) {
        const dependent = serviceOf.get(later);
        const fate = dependent && fates.get(dependent);
        if (!dependent || !fate || harmOf(fate) >= harmOf(needed)) continue;
        fates.set(dependent, inherited(fate, { id, needed }));
        open.push(dependent);
      }
    }
  }
}

/** Orders fates from harmless to certain loss, so that passing one on comes to an end. */
function harmOf({ gap, standby, loss }: Fate): number {
  if (standby === null) return gap?.isUnknown ? 3 : 4;
  if (typeof loss !== "number") return 2;
  return gap === null ? 0 : 1;
}

function inherited(fate: Fate, { id, needed }: { id: ResourceId; needed: Fate }): Fate {
  const { gap, standby, loss } = needed;
  if (gap === null) return { ...fate, loss };
  // The first cause is kept, because the sentence would otherwise grow with the chain.
  const reason = gap.cause === "dependency" ? gap.reason : `it needs ${id}, and ${gap.reason}`;
  return {
    ...fate,
    standby: standby && fate.standby,
    gap: { ...gap, cause: "dependency", reason },
    loss: typeof loss === "number" ? fate.loss : loss,
  };
}

/** A takeover is of no use if clients do not arrive at the service's addresses. @module */
import type { Member } from "../../base/cluster/cluster.ts";
import { OUTDATED, UNROUTED } from "../../base/problem/running_faults.ts";
import { UNREACHABLE } from "../readiness/reachability.ts";
import type { Gap, Grounds, Service } from "./gap.ts";

export function findAddressGap(
  { situation: { definitions, readiness }, shown }: Grounds,
  { members }: Service,
  standby: Member,
): Gap | null {
  const gaps = members.flatMap((id): Gap[] => {
    const action = definitions.resources.get(id)?.action;
    if (action?.kind !== "ip") return [];
    const { state, detail = "" } = shown(id) ?? {};
    if (detail.includes(UNROUTED)) {
      const reason = `the provider has not routed ${action.address} to its host`;
      return [{ cause: "unrouted", reason, remedy: `see pentad ha show ${id}` }];
    }
    const doubt = readiness?.reachDoubt?.(id, standby.id) ?? null;
    // Until its restart, a resource may hold another address than its definition names.
    if (doubt === null || state !== "started" || detail.includes(OUTDATED)) return [];
    if (doubt !== UNREACHABLE) {
      const reason = `${standby.name} has not reached ${action.address} yet`;
      return [{ cause: "unreported", reason, remedy: "wait a moment", isUnknown: true }];
    }
    const route = action.provider === undefined
      ? `if a provider routes it, run pentad ha set ${id} --provider COMMAND`
      : "check its route at the provider";
    return [{
      cause: "unreachable",
      reason: `${standby.name} cannot reach ${action.address}`,
      remedy: `${route}; if a firewall drops pings, name an open TCP port with ` +
        `pentad ha set ${id} --reach-port PORT`,
    }];
  });
  return gaps.find(({ isUnknown }) => !isUnknown) ?? gaps[0] ?? null;
}

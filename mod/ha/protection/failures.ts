/** Where a resource has failed, and has not run steadily since. @module */
import type { Member } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { Gap, Grounds } from "./gap.ts";

/** Stays true during a retry: a program that cannot start is often reported running for a moment. */
export function hasFailedOn(grounds: Grounds, id: ResourceId, node: NodeId): boolean {
  const { instances = [] } = grounds.situation.status.services.get(id) ?? {};
  return instances.some((each) => each.node === node && each.failures !== undefined) ||
    grounds.restartsOf(id).some((each) => each.node === node && each.isGivenUp);
}

export function hasInstances({ shown }: Grounds, id: ResourceId): boolean {
  return shown(id)?.instances !== undefined;
}

export function failureGap(grounds: Grounds, id: ResourceId, { name }: Member): Gap {
  const retry = hasInstances(grounds, id) ? `start ${id}` : `relocate ${id} ${name}`;
  return {
    cause: "failed",
    reason: `it has failed on ${name}`,
    remedy: `find the cause with pentad ha logs ${id} --node ${name}; once it is fixed, ` +
      `run pentad ha ${retry}, and let it run there for a minute; ` +
      "each host on which it has failed must run it once for that long",
  };
}

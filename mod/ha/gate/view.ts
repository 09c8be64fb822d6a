/** Tells users which servers and guests wait for a watchdog, although a gate could spare that. Pure. @module */
import { nameOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { Resource } from "../files/resources.ts";
import { kindOf } from "../kinds.ts";
import { ownFenceOf } from "../manager/own_fences.ts";
import type { Situation } from "../manager/plan_input.ts";
import { toldIn } from "../wire.ts";
import { findDefinedExit, findGateFence, findOlderMember, findStorage } from "./gate_fence.ts";

export interface UngatedResource {
  readonly id: ResourceId;
  /** Why its gate does not count; absent if the definition only has to ask for one. */
  readonly why?: string;
}

/** Leaves out what has a warning of its own, such as an old copy or a missing watchdog. */
export function listUngated(
  resources: Iterable<Resource>,
  readSituation: () => Situation,
): readonly UngatedResource[] {
  let situation: Situation | undefined;
  const ungated: UngatedResource[] = [];
  for (const resource of resources) {
    const { id, hasGate, wanted } = resource;
    if (hasGate === false || wanted !== "started" || kindOf(id)?.findExit === undefined) continue;
    situation ??= readSituation();
    const { state, node = null } = situation.status.services.get(id) ?? {};
    const host = node === null ? undefined : situation.status.nodes.get(node);
    if (node === null || state !== "started" || !host?.armed || host.unguarded) continue;

    const exit = findDefinedExit(situation, resource);
    const why = hasGate ? exit ?? findObstacle(situation, node, id) : null;
    if (why !== null) ungated.push({ id, why });
    else if (!hasGate && exit === null && hasDisks(situation, resource)) ungated.push({ id });
  }
  return ungated;
}

function hasDisks(situation: Situation, resource: Resource): boolean {
  return findStorage(situation, resource)?.disks[0] !== undefined;
}

function findObstacle(situation: Situation, node: NodeId, id: ResourceId): string | null {
  const older = findOlderMember(situation);
  if (older !== null) return `${older} runs an older version of pentad`;
  const flaw = situation.gates?.flawOf(node, id) ?? null;
  const name = nameOf(situation.spec, node);
  if (flaw) return `on ${name}, ${flaw}`;
  const report = situation.present(node);
  const isRunning = report !== null && toldIn(report, id)?.state === "running";
  if (flaw === null && isRunning) return `${name} has not confirmed the gate yet`;

  const own = findGateFence(situation, node, id);
  const allMs = ownFenceOf(situation, node, id)?.silenceMs ?? Infinity;
  const isHeldUp = own !== null && allMs > situation.timing.addressGoneMs;
  return isHeldUp ? "a rule ties it to a resource that has no gate" : null;
}

/**
 * A resource that the manager lists as started may serve nobody: it is paused, or the writes to its
 * data wait. Then its whole service stands still, and no reader may be told that it runs. Pure.
 *
 * @module
 */
import { databaseResource } from "../base/cluster/replicated_database.ts";
import type { ResourceId } from "../base/id.ts";
import type { Gap, HaView } from "../ha/mod.ts";
import type { Overview } from "./view.ts";

/** Why a started resource serves nobody. */
export interface Standstill extends Gap {
  readonly cause: "paused" | "blocked";
}

const PAUSE: Standstill = {
  cause: "paused",
  reason: "it is paused until this node knows that no other has taken over",
  remedy:
    "restore contact with the other node or the witness; a paused service then resumes or moves by itself",
};

const BLOCKAGE: Standstill = {
  cause: "blocked",
  reason: "its writes are blocked, because the other copy does not confirm them",
  remedy: "if this lasts, bring back the other node or the witness; no confirmed write is lost",
};

/** Returns the resources that stand still on this node. */
export function findStandstills(
  ha: HaView,
  { disks = [], databases = [] }: Overview,
): ReadonlyMap<ResourceId, Standstill> {
  const found = new Map<ResourceId, Standstill>();
  const frozen = disks.filter(({ waits }) => waits).map(({ name }) => name);
  const writers = databases.filter(({ waits }) => waits).map(({ name }) => databaseResource(name));

  if (frozen.length + writers.length > 0) {
    for (const { id } of ha.resources) {
      if (!writers.includes(id) && !ha.disksOf(id).some((name) => frozen.includes(name))) continue;
      for (const member of [id, ...ha.together(id)]) found.set(member, BLOCKAGE);
    }
  }

  for (const id of ha.guard.paused) found.set(id, PAUSE);
  return found;
}

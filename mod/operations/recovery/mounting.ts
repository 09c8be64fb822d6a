/** Mounts the disk of a stopped service for as long as a copy or an import needs it. Pure. @module */
import { mustBeArmed } from "../cluster/ha_mode.ts";
import type { Cluster } from "../operation.ts";
import { isWanted, partsOfService, storageOf } from "../protect/group/members.ts";
import type { Plan } from "../protect/plan.ts";
import { DONE, type TaskStep } from "../protect/task.ts";
import { cannotRestore, readState, type RestorePlan } from "../restore/plan.ts";
import { awaitResumption, findHolder, setStates } from "../restore/tasks.ts";

/** The resources of the disk, with the wanted states that they get back. */
export interface TemporaryMount extends Pick<RestorePlan, "storage" | "states"> {
  /** The other members of the service. */
  readonly users: readonly string[];
}

/** Where some work on a service's disk takes place. */
export interface Site {
  /** Null until the temporary mount has a host. */
  readonly node: string | null;
  readonly mount: TemporaryMount | null;
}

/** Throws if the disk is neither mounted nor stopped, as during a move. */
export function findSite(plan: Plan, cluster: Cluster): Site {
  const { name, resource } = plan.service;
  const storage = storageOf(plan);
  const node = findHolder(storage[1], cluster);
  if (node !== null) return { node, mount: null };
  if (storage.every((id) => isWanted(cluster, id))) {
    throw cannotRestore(`its disk is not mounted just now; try again, or run pentad stop ${name}`);
  }

  mustBeArmed(cluster);
  const states = Object.fromEntries(storage.map((id) => [id, readState(cluster, id)]));
  const users = partsOfService(cluster, resource).filter((id) => !storage.includes(id));
  return { node: null, mount: { storage, states, users } };
}

/** Stops the disk again, and waits for that. */
export function endMount(mount: TemporaryMount, cluster: Cluster): TaskStep {
  return isInUse(mount, cluster) ? DONE : awaitResumption(mount, cluster);
}

/** Like {@link endMount}, without the wait. */
export function cancelMount(mount: TemporaryMount, cluster: Cluster): void {
  if (!isInUse(mount, cluster)) setStates(mount.states, cluster);
}

/** The disk stays mounted if somebody has started the service in the meantime. */
function isInUse({ users }: TemporaryMount, cluster: Cluster): boolean {
  return users.some((id) => isWanted(cluster, id));
}

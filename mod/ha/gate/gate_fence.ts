/** The proof `gate`: which resources have it, and why others do not. See `DESIGN.md`. Pure. @module */
import { nameOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { Action } from "../agents/action.ts";
import { findServiceDisk } from "../agents/ocf/own_mount.ts";
import type { Resource } from "../files/resources.ts";
import { kindOfAction } from "../kinds.ts";
import type { OwnFence } from "../manager/death.ts";
import type { Situation } from "../manager/plan_input.ts";
import { disksBefore, hasOtherCopy } from "../manager/replication_fences.ts";

/** The replicated disks of a server or a guest, and the resources that provide them. */
export interface GatedStorage {
  readonly disks: readonly string[];
  readonly members: readonly ResourceId[];
}

/** Returns the fence of a server or a guest behind a gate, and of a server's disk and file system. */
export function findGateFence(situation: Situation, node: NodeId, id: ResourceId): OwnFence | null {
  const { definitions, rules, timing } = situation;
  const isFenced = rules.together(id).some((each) => {
    const resource = definitions.resources.get(each);
    const storage = resource?.hasGate ? findStorage(situation, resource) : null;
    if (resource === undefined || storage === null) return false;
    if (each !== id && !storage.members.includes(id)) return false;
    return isSilenced(situation, node, resource) && isReplicated(situation, node, storage);
  });
  return isFenced ? { proof: "gate", silenceMs: timing.leaseMs + timing.slackMs } : null;
}

/** Returns how a resource could act past a gate, by its definition; null if it could not. */
export function findDefinedExit(situation: Situation, resource: Resource): string | null {
  if (resource.luns.length > 0) return "it uses a shared disk";
  const action = situation.machines.complete(resource.action);
  const exit = kindOfAction(action).findExit?.(action) ?? null;
  if (exit !== null) return exit;

  const disks = findStorage(situation, resource)?.disks;
  const isMirrored = disks?.every((disk) => situation.records?.mirror(disk) !== undefined);
  return isMirrored ? null : "its files are not on a replicated disk";
}

/** Returns an online member that would wait for the watchdog as the manager; null if there is none. */
export function findOlderMember({ self, spec, health, gates }: Situation): string | null {
  const isOlder = (id: NodeId) =>
    id !== self && health(id)?.state === "online" && gates?.isReporting(id) !== true;
  return spec.members.find(({ id }) => isOlder(id))?.name ?? null;
}

/** True if a start may fail only because the proof has been faster than the old writer's end. */
export function mayAwaitWriter(
  { status, definitions, rules }: Pick<Situation, "status" | "definitions" | "rules">,
  id: ResourceId,
): boolean {
  return status.nodes.values().some((node) =>
    node.state === "fence" && node.armed && !node.unguarded
  ) &&
    rules.together(id).some((each) => definitions.resources.get(each)?.hasGate);
}

function isSilenced(situation: Situation, node: NodeId, resource: Resource): boolean {
  if (situation.gates?.flawOf(node, resource.id) !== "") return false;
  // Proxmox VE's task may be copying the guest, or resuming it elsewhere.
  if (situation.status.services.get(resource.id)?.transfer !== undefined) return false;
  return findDefinedExit(situation, resource) === null && findOlderMember(situation) === null;
}

function isReplicated({ spec, records }: Situation, node: NodeId, storage: GatedStorage): boolean {
  return storage.disks.every((name) => {
    const disk = records?.mirror(name);
    return disk !== undefined && hasOtherCopy(disk, nameOf(spec, node));
  });
}

/** Returns null for a server whose root is not the mount of a disk that starts before it. */
export function findStorage(situation: Situation, { id, action }: Resource): GatedStorage | null {
  const { definitions, rules, records, machines } = situation;
  if (action.kind !== "server") {
    return { disks: kindOfAction(action).disks?.(machines.complete(action)) ?? [], members: [] };
  }

  const findMember = (matches: (action: Action) => boolean) =>
    rules.together(id).find((each) => {
      const other = definitions.resources.get(each);
      return other !== undefined && matches(other.action);
    });
  for (const name of disksBefore(situation, id)) {
    const device = `/dev/drbd${records?.mirror(name)?.minor}`;
    const disk = findMember((each) => each.kind === "disk" && each.disk === name);
    const files = findMember((each) => {
      const mount = each.kind === "ocf" ? findServiceDisk(each) : null;
      return mount?.source === device && mount.target === action.root;
    });
    if (disk !== undefined && files !== undefined) return { disks: [name], members: [disk, files] };
  }
  return null;
}

/**
 * Records which guests their node's keeper covers. Proxmox VE can start a guest without pentad, and
 * such a guest outlives its node's lease unless the node's standing record lists it. See `DESIGN.md`
 * in this directory.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { DeathProof } from "../../streams.ts";
import type { NodeEntry, ServiceEntry } from "../files/manager_status.ts";
import { ownerOf } from "../files/vm_definitions.ts";
import { isGuestId } from "../kinds.ts";
import type { Plan, Situation } from "../manager/plan_input.ts";
import { STARTED_BY_HAND } from "../node/unmanaged.ts";
import { localOf } from "../ordering/plan_order.ts";
import { withoutLock } from "./stale_locks.ts";
import { readRecordState } from "./standing_record.ts";

type Nodes = ReadonlyMap<NodeId, NodeEntry>;

/** True if the resource is a guest that may keep running on its node after the lease has expired. */
export function isUncovered(
  nodes: Nodes,
  id: ResourceId,
  entry: ServiceEntry | undefined,
): boolean {
  if (entry === undefined || entry.node === null || entry.covered === true) return false;
  return nodes.get(entry.node)?.transfersGuests === true && isGuestId(id);
}

/** True if a guest may run on its node in spite of this proof of the node's death. */
export function mayOutlive(
  { machines }: Situation,
  nodes: Nodes,
  { id, old, proof }: { id: ResourceId; old: ServiceEntry; proof: DeathProof },
): boolean {
  const node = old.node === null ? undefined : nodes.get(old.node);
  if (node?.transfersGuests !== true || node.confirmed) return false;
  if (proof === "fence-agent" || proof === "storage") return false;
  // Proxmox VE resumes a hibernated machine without asking for a quorum.
  const file = machines.of(id);
  const isHibernated = file !== null && withoutLock(file.data, ["suspended"]) !== null;
  return isHibernated || isUncovered(nodes, id, old);
}

/** Sets or removes `listedOn` and `covered` in each guest's entry of a finished plan. */
export function withCoverage(plan: Plan, situation: Situation): Plan {
  const { nodes } = plan.status;
  const hosts = [...nodes.values(), ...situation.status.nodes.values()];
  if (!hosts.some(({ transfersGuests }) => transfersGuests)) return plan;
  const takenOver = new Set(plan.takeovers.map(({ id }) => id));
  const current = new Set(
    nodes.keys().filter((node) => readRecordState(situation.report(node)) === "current"),
  );
  let services: Map<ResourceId, ServiceEntry> | null = null;
  for (const [id, next] of plan.status.services) {
    if (!isGuestId(id)) continue;
    const guest = { id, next, old: situation.status.services.get(id) };
    const host = findCoveringHost(plan, situation, guest);
    const listedOn = host !== null && nodes.get(host)?.listsGuests ? host : undefined;
    const isConfirmed = listedOn === undefined
      ? hasOwnRecord(situation, guest)
      : guest.old?.listedOn === listedOn && current.has(listedOn);
    const arrivesStopped = takenOver.has(id) || isRecovered(situation, guest);
    const isCovered = host !== null &&
      (isConfirmed || arrivesStopped || staysCovered(guest, host));
    if (isCovered === (next.covered === true) && listedOn === next.listedOn) continue;
    const { covered: _covered, listedOn: _listedOn, ...rest } = next;
    services ??= new Map(plan.status.services);
    services.set(id, {
      ...rest,
      ...(listedOn && { listedOn }),
      ...(isCovered && { covered: true }),
    });
  }
  return services === null ? plan : { ...plan, status: { nodes, services } };
}

/** A guest, with its present and its planned entry. */
interface Guest {
  readonly id: ResourceId;
  readonly old: ServiceEntry | undefined;
  readonly next: ServiceEntry;
}

/** Returns the node with whose lease a guest is to end; null if it may run without pentad. */
function findCoveringHost(plan: Plan, situation: Situation, { id, next }: Guest): NodeId | null {
  const host = next.node ?? findOwner(situation, id);
  const node = host === null ? undefined : plan.status.nodes.get(host);
  if (node?.transfersGuests !== true) return null;
  if (plan.mode === "disarmed" || next.ending === "release") return null;
  // Proxmox VE starts nothing there until the node is online again.
  if (node.state !== "online") return host;
  if (situation.definitions.resources.get(id)?.wanted === "ignored") return null;
  const isAtRest = next.state === "stopped" || next.state === "error";
  return isAtRest && node.listsGuests !== true ? null : host;
}

/** True if the manager itself moves the definition of a guest that stays stopped. */
function isRecovered(situation: Situation, { id, old, next }: Guest): boolean {
  if (old?.state !== "stopped" || next.state !== "stopped" || old.node === next.node) return false;
  return old.node === findOwner(situation, id);
}

function staysCovered({ old }: Guest, host: NodeId): boolean {
  if (old?.covered !== true) return false;
  return host === (old.listedOn ?? old.node) || (old.transfer !== undefined && host === old.target);
}

/** A node of an older version has no standing record, and covers only the guests that it runs. */
function hasOwnRecord(situation: Situation, { id, old, next: { node } }: Guest): boolean {
  if (node === null || old?.node !== node || old.state !== "started") return false;
  const { state, why } = localOf(situation, id, node);
  return state === "running" && why !== STARTED_BY_HAND && findOwner(situation, id) === node;
}

function findOwner(situation: Situation, id: ResourceId): NodeId | null {
  const owner = ownerOf(situation, id);
  return owner !== null && "node" in owner ? owner.node : null;
}

/**
 * The resources that their replication fences: the old node confirms a write only once the copy that
 * takes over has it, and that copy leaves the old node before it confirms anything itself. See
 * "Replication is a fence" in `DESIGN.md`.
 *
 * @module
 */
import { nameOf } from "../../base/cluster/cluster.ts";
import { notesOf } from "../../base/cluster/database_lineage.ts";
import { type ReplicatedDatabase, trustedNodes } from "../../base/cluster/replicated_database.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import { engineOf, ENGINES } from "../agents/ocf/promotable.ts";
import type { OwnFence } from "./death.ts";
import type { Situation } from "./plan_input.ts";

/** The writer of a synchronous database waits for every current follower. */
export function databaseFenceOf(
  situation: Situation,
  node: NodeId,
  id: ResourceId,
): OwnFence | null {
  const database = situation.records?.database(id);
  const action = situation.definitions.resources.get(id)?.action;
  if (database === undefined || action?.kind !== "ocf") return null;
  const engine = engineOf(action);
  if (engine === null || !ENGINES[engine].isSynchronous) return null;
  // A daemon of release 0.1.0 that resumes a hand-over would strike the heir from the record.
  if (!situation.survey?.(node)) return null;
  return hasHeir(database, nameOf(situation.spec, node)) ? afterLease(situation) : null;
}

function hasHeir(database: ReplicatedDatabase, node: string): boolean {
  const { writer, claim, checks, instances = {} } = database;
  const isWriter = writer === node && claim === undefined &&
    notesOf(database, node).proven !== undefined;
  // The writer's check fails if a setting lets it confirm without its followers.
  if (!isWriter || checks[node] !== "" || database.sole !== undefined) return false;
  // A node without notes runs release 0.1.0, which lets any writer overwrite its instance.
  if (!Object.keys(checks).every((each) => Object.hasOwn(instances, each))) return false;
  return trustedNodes(database).some((each) => each !== node);
}

/**
 * DRBD completes no write without its peer unless a majority allows that. The processes may still
 * run, so this counts only with `recover_on=storage`, and only if they can reach no shared disk.
 */
export function diskFenceOf(situation: Situation, node: NodeId, id: ResourceId): OwnFence | null {
  const resource = situation.definitions.resources.get(id);
  if (resource?.recoverOn !== "storage" || resource.luns.length > 0) return null;
  if (situation.survey?.(node)?.hasSharedDisks !== false) return null;
  // A guest names its disks in its own definition, and they may be anywhere.
  if (resource.action.kind === "vm" || resource.action.kind === "ct") return null;
  const name = nameOf(situation.spec, node);
  const disks = disksBefore(situation, id).map((disk) => situation.records?.mirror(disk));
  const isFenced = disks.length > 0 && disks.every((disk) => disk && hasOtherCopy(disk, name));
  if (!isFenced) return null;
  if (resource.action.kind !== "ip") return afterLease(situation);
  // Such an address starts without a probe, so nothing else keeps it from being on two hosts.
  if (situation.expires?.(node, id) !== true) return null;
  return { proof: "replication", silenceMs: situation.timing.addressGoneMs };
}

/** True if a disk's record lets no write on `node` complete without another current copy. */
export function hasOtherCopy(
  { nodes, current, faults, isNew, sole }: ReplicatedDisk,
  node: string,
): boolean {
  const isSetUp = nodes.includes(node) && !isNew && faults[node] === undefined;
  // The heir becomes the sole owner as soon as it has the disk, before the rest of the service starts.
  return isSetUp && sole?.node !== node && current.some((each) => each !== node);
}

/** Returns the disks that are writable on a node before this resource can run there. */
export function disksBefore({ rules, definitions }: Situation, id: ResourceId): readonly string[] {
  const group = rules.group(id);
  const chain = new Set([id]);
  for (const each of chain) {
    for (const earlier of rules.before(each)) {
      const isBeside = group !== null && rules.group(earlier.id) === group;
      if (earlier.strict && isBeside) chain.add(earlier.id);
    }
  }
  return [...chain].flatMap((each) => {
    const action = definitions.resources.get(each)?.action;
    return action?.kind === "disk" ? [action.disk] : [];
  });
}

/** By then a node with a working daemon or keeper has stopped the resource itself. */
function afterLease({ timing }: Situation): OwnFence {
  return { proof: "replication", silenceMs: timing.leaseMs + timing.slackMs };
}

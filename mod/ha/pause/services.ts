/**
 * Chooses the services that pause when the lease ends. A freeze does not stop the writes that the
 * kernel has already accepted, so a service qualifies only if replication holds those back. Pure.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import type { PausableService } from "../../host/ports.ts";
import { hasForeignDevices } from "../agents/vm/disk_links.ts";
import type { HaFiles } from "../files/ha_files.ts";
import { kindOfAction } from "../kinds.ts";

/** What runs on a node. */
export interface NodeResources {
  readonly node: string;
  readonly running: ReadonlySet<ResourceId>;
  /** False while the resource starts, stops or migrates. */
  readonly isSettled: (id: ResourceId) => boolean;
}

/** Returns the node's services on replicated data. Each consists of all that must share its node. */
export function listPausableServices(
  files: HaFiles,
  { node, running, isSettled }: NodeResources,
): readonly PausableService[] {
  const services: PausableService[] = [];
  const seen = new Set<ResourceId>();
  for (const id of running) {
    if (seen.has(id)) continue;
    const members = files.rules.together(id).filter((each) => running.has(each));
    for (const member of members) seen.add(member);

    const service = members.every(isSettled) ? describeService(files, node, members) : null;
    if (service !== null) services.push(service);
  }
  return services;
}

function describeService(
  { definitions, machines, records }: HaFiles,
  node: string,
  members: readonly ResourceId[],
): PausableService | null {
  const disks: PausableService["disks"][number][] = [];
  for (const id of members) {
    const resource = definitions.resources.get(id);
    if (resource?.wanted !== "started" || resource.luns.length > 0) return null;
    // Such a service's heir starts as the lease ends, and cannot wait for a paused writer to let go.
    if (resource.recoverOn === "storage") return null;

    const action = machines.complete(resource.action);
    if (action.kind === "vm" && hasForeignDevices(action)) return null;
    for (const name of kindOfAction(action).disks?.(action) ?? []) {
      const mirror = records.mirror(name);
      if (mirror === undefined) return null;
      disks.push({ name, minor: mirror.minor });
    }
  }

  const service = { members, disks };
  const hasData = disks.length > 0 || members.some((id) => records.database(id) !== undefined);
  return hasData && ownsData(records, node, service) ? service : null;
}

/** Returns the replicated disks that these resources write to. */
export function listDisks(
  { definitions, machines, records }: HaFiles,
  ids: readonly ResourceId[],
): PausableService["disks"] {
  const actions = ids.flatMap((id) => definitions.resources.get(id)?.action ?? [])
    .map((action) => machines.complete(action));
  const names = new Set(actions.flatMap((action) => kindOfAction(action).disks?.(action) ?? []));
  return [...names].flatMap((name) => {
    const mirror = records.mirror(name);
    return mirror === undefined ? [] : [{ name, minor: mirror.minor }];
  });
}

/** True unless the records say that the service's data has moved on without this node. */
export function ownsData(
  records: HaFiles["records"],
  node: string,
  { members, disks }: PausableService,
): boolean {
  const databases = members.flatMap((id) => records.database(id) ?? []);
  return databases.every(({ writer }) => writer === node) &&
    disks.every(({ name }) => records.mirror(name)?.current.includes(node));
}

/** Where the resources run during an update, and whether they are as well as before. Pure. @module */
import { perNode } from "../../base/instances.ts";
import { strandedOn, strandedText } from "../../explain/protection.ts";
import { whyNeeded } from "../../explain/stopping.ts";
import type { ResourceStatus, StatusDocument } from "../../node/view.ts";
import { orderManager } from "../files/definitions.ts";
import type { Ground } from "../operation.ts";

interface Place {
  readonly nodes: readonly string[];
  /** How often the resource has failed so far on other nodes, and on these. */
  readonly failures: number;
  readonly ownFailures: number;
}

/** Where each resource runs. */
export type Placement = Readonly<Record<string, Place>>;

/** A single failed start may be a copy that was not quite ready. */
const FAILURES_MAX = 1;

export function recordPlacement({ resources }: StatusDocument): Placement {
  return Object.fromEntries(
    resources.filter(({ state, wanted }) => state === "started" && wanted === "started")
      .map((each) => [each.id, placeOn(each, listHosts(each))]),
  );
}

/** Returns the placement that has these resources on `node`. */
export function planPlacement(
  { resources }: StatusDocument,
  ids: readonly string[],
  node: string,
): Placement {
  return Object.fromEntries(
    resources.filter(({ id }) => ids.includes(id)).map((each) => [each.id, placeOn(each, [node])]),
  );
}

function placeOn(resource: ResourceStatus, nodes: readonly string[]): Place {
  const failures = countFailuresElsewhere(resource, nodes);
  return { nodes, failures, ownFailures: (resource.restarts ?? 0) - failures };
}

/** A daemon that an update has restarted learns the old counts of the other nodes only later. */
function countFailuresElsewhere(resource: ResourceStatus, nodes: readonly string[]): number {
  return Object.entries(resource.restarts_by_node ?? {})
    .reduce((sum, [node, count]) => nodes.includes(node) ? sum : sum + count, 0);
}

function listHosts(resource: ResourceStatus): string[] {
  return perNode([resource]).flatMap(({ node, state }) => state === "started" ? node ?? [] : []);
}

/** Leaves out what an administrator has stopped or removed since. */
export function listExpected({ resources }: StatusDocument, before: Placement): ResourceStatus[] {
  return resources.filter(({ id, wanted }) => wanted === "started" && Object.hasOwn(before, id));
}

/** The resources that are not meant to leave a node. They go through its update as on one server. */
export function listStaying({ resources, nodes }: StatusDocument, name: string): string[] {
  return resources.filter(({ node, wanted, protection }) =>
    node === name && (wanted === "ignored" || protection?.code === "ha.pinned" ||
      (wanted === "started" && nodes.length === 1))
  ).map(({ id }) => id);
}

/** Returns true for a whole server, which each move reboots. */
export function isWholeServer(id: string): boolean {
  return id.startsWith("server:");
}

/**
 * Returns the resources that stay where an update has moved them, so that a whole server reboots only
 * once. Servers that ran on several hosts are spread again, because they would all end on one.
 */
export function listMovingOnce(status: StatusDocument, before: Placement): ResourceStatus[] {
  const nameService = ({ id, protection }: ResourceStatus) => protection?.service ?? id;
  const expected = listExpected(status, before);
  const servers = expected.filter(({ id, protection }) =>
    isWholeServer(id) && protection?.code !== "ha.pinned"
  );
  const homes = new Set(servers.map(({ id }) => before[id]?.nodes[0]));
  if (homes.size !== 1) return [];

  const services = servers.map(nameService);
  return expected.filter((each) => services.includes(nameService(each)));
}

export function findRebootObstacle(status: StatusDocument, node: string): string | null {
  const staying = listStaying(status, node);
  return staying.length > 0 ? `${staying.join(", ")} cannot leave it` : whyNeeded(status, node);
}

export function findMoveObstacle(status: StatusDocument, node: string): string | null {
  const staying = listStaying(status, node);
  return strandedText(strandedOn(status, node).filter(({ id }) => !staying.includes(id)));
}

/** Names a copy on the node that is not current. `isCopying`: nothing is known to hold it up. */
export function findOldCopy(
  { disks = [], databases = [] }: StatusDocument,
  node: string,
): { readonly why: string; readonly isCopying: boolean } | null {
  const old = [...disks, ...databases]
    .find(({ nodes, current }) => nodes.includes(node) && !current.includes(node));
  if (old === undefined) return null;
  const fault = old.faults.find((each) => each.node === node);
  const why = `the copy of ${old.name} on ${node} is not current${fault ? `: ${fault.why}` : ""}`;
  return { why, isCopying: fault === undefined };
}

export function findFailure(status: StatusDocument, before: Placement): string | null {
  const failed = listExpected(status, before).find((each) => {
    const { nodes = [], failures = 0 } = before[each.id] ?? {};
    return each.state === "error" || countFailuresElsewhere(each, nodes) > failures + FAILURES_MAX;
  });
  if (failed === undefined) return null;
  const { id, detail, reason, restarts_by_node: counts = {} } = failed;
  const node = Object.keys(counts).find((each) => !before[id]?.nodes.includes(each));
  return `${id} fails: ${detail || reason}; see pentad ha logs ${id}${
    node ? ` --node ${node}` : ""
  }`;
}

/** Names a resource that runs on fewer nodes than before, apart from an instance on `drained`. */
export function findMissing(
  status: StatusDocument,
  before: Placement,
  drained?: string,
): string | null {
  const missing = listExpected(status, before).find((each) => {
    const { nodes = [] } = before[each.id] ?? {};
    return listHosts(each).length < Math.max(1, nodes.length - (drained === undefined ? 0 : 1));
  });
  return missing === undefined ? null : `${missing.id} is not running as before: ${missing.reason}`;
}

/** The resources that are not running on their former node, although that could take them. */
export function listDisplaced(status: StatusDocument, before: Placement): ResourceStatus[] {
  return listExpected(status, before).filter(({ id, node, state, instances }) => {
    const home = status.nodes.find(({ name }) => name === before[id]?.nodes[0]);
    return instances === undefined && home !== undefined && home.state !== "down" &&
      (node !== home.name || state !== "started");
  });
}

/** Leaves out the services that now fail on their former node too. No move can help those. */
export function dropHopeless({ resources }: StatusDocument, before: Placement): Placement {
  const nameService = ({ id, protection }: ResourceStatus) => protection?.service ?? id;
  const hopeless = resources.filter((each) => {
    const { nodes = [], ownFailures = 0 } = before[each.id] ?? {};
    return (each.restarts ?? 0) - countFailuresElsewhere(each, nodes) > ownFailures + FAILURES_MAX;
  }).map(nameService);
  const dropped = resources.filter((each) => hopeless.includes(nameService(each))).map(({ id }) =>
    id
  );
  return Object.fromEntries(Object.entries(before).filter(([id]) => !dropped.includes(id)));
}

/** A failed resource is retried only once its group has left, or it would start beside that. */
export function orderReturn(cluster: Ground, before: Placement): void {
  const displaced = listDisplaced(cluster.status, before);
  for (const { id, node, state, protection } of displaced) {
    const home = before[id]?.nodes[0];
    const isAway = (other: ResourceStatus) =>
      other.protection?.service === protection?.service && other.node !== home &&
      (other.state === "started" || other.state === "relocate");
    if (state === "error" && !displaced.some(isAway)) orderManager(cluster, `retry ${id}`);
    if (node !== home && (state === "started" || state === "request_start")) {
      orderManager(cluster, `migrate ${id} ${home}`);
    }
  }
}

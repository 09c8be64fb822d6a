/** The nodes to ask about a resource or a group. @module */
import { isResourceId, resourceIdFault } from "../../base/id.ts";
import { perNode } from "../../base/instances.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Overview, ResourceStatus } from "../../node/view.ts";
import { haFilesOf } from "../ha_files.ts";
import type { RunningNode } from "../node/running_node.ts";
import { groupsOf } from "../resource_groups.ts";

/** A resource on one node. */
export interface Place {
  readonly id: string;
  readonly node: string;
}

/** The states in which no part of a resource is on a node. */
const AT_REST: readonly string[] = ["stopped", "error", "recovery"];

/** Returns the status of a resource, or of the members of a group, in their order. */
export async function resourcesNamed(
  node: RunningNode,
  id: string,
): Promise<readonly ResourceStatus[]> {
  if (!isResourceId(id)) throw new ProblemError("ha.no-such-resource", resourceIdFault(id));
  const group = groupsOf(await haFilesOf(node)).find((each) => each.id === id);
  const found = (group?.members ?? [id]).flatMap((each) => node.resource(each) ?? []);
  if (found.length > 0) return found;
  throw new ProblemError("ha.no-such-resource", `there is no resource "${id}"`);
}

/** The nodes on which a resource runs, starts or stops. */
export function nodesOf(resource: ResourceStatus): readonly string[] {
  return perNode([resource]).flatMap(({ node, state }) =>
    node === null || AT_REST.includes(state) ? [] : [node]
  );
}

/**
 * The nodes that have an instance of the database with this resource; null for other resources. The
 * writer is first, because a shared configuration is edited and corrected there.
 */
export function instancesOf({ databases = [] }: Overview, id: string): readonly string[] | null {
  const database = databases.find(({ name }) => `ocf:${name}` === id);
  if (database === undefined) return null;
  const { nodes, writer } = database;
  return nodes.toSorted((a, b) => Number(b === writer) - Number(a === writer));
}

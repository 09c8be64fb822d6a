/**
 * A protected service stays so while an operation copies its files, and a takeover can then leave the
 * plan's source without the disk. Pure.
 *
 * @module
 */
import { ProblemError } from "../../../base/problem/problem.ts";
import { predates } from "../../../base/build/build.ts";
import type { Cluster } from "../../operation.ts";
import type { Plan } from "../plan.ts";
import type { Task } from "../task.ts";
import { storageOf } from "./members.ts";

/** An older node would hand the operation back to the source. */
const FOLLOWS_SINCE = "0.4.0";

/** Makes the tasks fail once another host has mounted the disk. */
export function failIfMoved<Each extends Task>(plan: Plan, tasks: readonly Each[]): Each[] {
  const { source, service: { name, resource, directories } } = plan;
  // On the new host, the same command would add that host's directories.
  const remedy = plan.before !== undefined && directories.length > 0
    ? `; the files to add are on ${source}, so first run pentad ha relocate ${resource} ${source}`
    : "";
  const guard = (cluster: Cluster) => {
    const host = findHost(plan, cluster);
    if (host === source) return;
    throw new ProblemError(
      "ha.task-failed",
      `${name} has moved to ${host} in the meantime${remedy}`,
    );
  };
  return tasks.map((task) => ({ ...task, guard }));
}

/** Lets a task that writes only to the disk be undone where that is mounted. */
export function undoBesideDisk(plan: Plan, { node: _, ...task }: Task): Task {
  return {
    ...task,
    findNode(cluster) {
      const host = findHost(plan, cluster);
      const version = cluster.status.nodes.find(({ name }) => name === host)?.version;
      return predates(version, FOLLOWS_SINCE) ? plan.source : host;
    },
  };
}

/** Returns the host that has the disk mounted, or else the source. */
function findHost(plan: Plan, { status }: Cluster): string {
  const [, files] = storageOf(plan);
  const mounted = status.resources.find(({ id, state }) => id === files && state === "started");
  return mounted?.node ?? plan.source;
}

/** Puts a node into maintenance for an operation, and takes it out again. Pure. @module */
import { nodeId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import { nodeNamed } from "../../explain/stopping.ts";
import { parseStatus, STATUS_FILE } from "../../ha/mod.ts";
import { pendingCommands } from "../files/commands.ts";
import { orderManager } from "../files/definitions.ts";
import type { Advance, Cluster, Wait } from "../operation.ts";
import { isDisarmed, mustBeArmed } from "./ha_mode.ts";
import { awaitJobs, noteRunningJobs } from "../jobs/waiting.ts";

export interface Maintenance {
  readonly node: string;
  /** False if the node was in maintenance before, in which case it stays there. */
  readonly isOwn: boolean;
  /** True until the jobs on the node have ended; the manager has no command yet. */
  readonly isDeferred?: boolean;
}

export function maintenanceLock(node: string): string {
  return `maintenance ${node.toLowerCase()}`;
}

export function enterMaintenance(cluster: Cluster, node: string): Maintenance {
  if (isInMaintenance(cluster, node)) return { node, isOwn: false };
  mustBeArmed(cluster);
  orderManager(cluster, `maintenance ${node} on`);
  return { node, isOwn: true };
}

/** Enters maintenance in a first step, or defers that if a job is running on the node. */
export function beginMaintenance(cluster: Cluster, node: string): Maintenance {
  if (!noteRunningJobs(cluster, { node })) return enterMaintenance(cluster, node);
  return { node, isOwn: false, isDeferred: true };
}

/** Enters a deferred maintenance as soon as the jobs have ended. */
export function enterAfterJobs<State extends Maintenance>(
  state: State,
  cluster: Cluster,
): Advance<State, never> | Wait {
  const { node } = state;
  return awaitJobs(cluster, { node }) ?? {
    state: { ...state, ...enterMaintenance(cluster, node), isDeferred: false },
    progress: `moving the resources away from "${node}"`,
  };
}

/** Returns null once the node accepts no resources. Throws if it will go on accepting them. */
export function whyNotMaintained(cluster: Cluster, node: string): string | null {
  const { state } = nodeNamed(cluster.status, node);
  const order = pendingOrder(cluster, node);
  if (state === "maintenance" && order === null) return null;
  if (!isInMaintenance(cluster, node)) {
    const why = `the maintenance of "${node}" was turned off, or HA was disarmed, in the meantime`;
    throw new ProblemError("ha.not-reached", why);
  }
  // A silent node gets no resources either, and enters maintenance when it is back.
  return order === null && state !== "online" ? null : `"${node}" is still ${state}`;
}

/**
 * The next step towards the end of an operation's own maintenance; null once it has ended. The
 * manager drops commands while HA is disarmed, so this waits for HA, and checks the effect.
 */
export function leaveMaintenance<State extends Maintenance>(
  state: State,
  cluster: Cluster,
  resources: "return" | "stay" = "return",
): Advance<State, never> | Wait | null {
  const { node, isOwn } = state;
  if (!isOwn) return null;
  const progress = `taking "${node}" out of maintenance`;
  if (pendingOrder(cluster, node) === "off") return { wait: progress };
  if (!isInMaintenance(cluster, node)) return null;
  if (isDisarmed(cluster)) return { wait: `"${node}" leaves maintenance once HA is armed` };
  orderManager(cluster, `maintenance ${node} off${resources === "stay" ? " stay" : ""}`);
  return { state, progress };
}

/** The status lags behind the manager's files, and hides the maintenance of a node that is down. */
function isInMaintenance(cluster: Cluster, name: string): boolean {
  const node = cluster.status.nodes.find((each) => each.name === name);
  if (node === undefined) return false;
  const order = pendingOrder(cluster, name);
  if (order !== null) return order === "on";
  const decisions = parseStatus(cluster.files.read(STATUS_FILE) ?? new Uint8Array());
  return decisions?.nodes.get(nodeId(node.id))?.maintenance ?? node.state === "maintenance";
}

function pendingOrder({ files }: Cluster, node: string): string | null {
  const last = pendingCommands(files.text(COMMANDS_FILE)).findLast(([verb, name, to]) =>
    verb === "maintenance" && name === node && (to === "on" || to === "off")
  );
  return last?.[2] ?? null;
}

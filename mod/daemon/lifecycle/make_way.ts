/**
 * A node whose state disk hangs, is full or is read-only can still run its services, but a pair
 * decides nothing while one of its nodes is online and stores nothing. If that node stops, the other
 * one gets the witness's vote. It stops only if the other one can then run its services. Pure.
 *
 * @module
 */
import { perNode } from "../../base/instances.ts";
import { formatMillis, type Millis } from "../../base/time.ts";
import type { Overview, ResourceStatus } from "../../node/view.ts";
import { isThere, votesWithout } from "../../node/votes.ts";

/** Longer than a snapshot or a storage failover usually takes. */
export const PATIENCE_MS: Millis = 30_000;

/** True if this node, whose state disk is full or read-only, should stop. */
export function shouldMakeWay(overview: Overview, resources: Iterable<ResourceStatus>): boolean {
  // A larger cluster decides without this node, and a disarmed node kills nothing when it stops.
  if (countVoters(overview) > 2 || overview.ha.mode === "disarmed") return true;

  const own = listOwnResources(overview, resources);
  if (own.length === 0 && overview.votes.expected < 3) return true;
  if (!mayPeerTakeOver(overview)) return false;

  const { left, needed } = votesWithout(overview, overview.node?.name ?? "");
  return left >= needed && (own.every(hasStandby) || findStuck(own) !== undefined);
}

/**
 * Returns why this node, whose state disk hangs, should stop; null if it should carry on. Such a disk
 * usually returns by itself, so the node interrupts its resources only for one that is down.
 */
export function whyMakeWay(overview: Overview, resources: Iterable<ResourceStatus>): string | null {
  const { state_disk_wait_ms: waitMs = 0, ha } = overview;
  if (waitMs < PATIENCE_MS || ha.mode === "disarmed") return null;
  // A node whose disk hangs may get no answers from the witness, so it cannot tell who reaches it.
  if (countVoters(overview) !== 2 || !mayPeerTakeOver(overview)) return null;

  const stuck = findStuck(listOwnResources(overview, resources));
  if (stuck === undefined) return null;
  return `no response for ${formatMillis(waitMs)}, and ${stuck.id} cannot be moved meanwhile`;
}

function countVoters({ nodes }: Overview): number {
  return nodes.filter(({ vote }) => vote > 0).length;
}

/** True if the other node is there, the pair has a witness, and this node is no sole owner. */
function mayPeerTakeOver(overview: Overview): boolean {
  const { node, nodes, votes, ha, disks = [], databases = [] } = overview;
  if (node === null || votes.expected < 3 || ha.unguarded.includes(node.name)) return false;

  // A node that can store nothing cannot give up its ownership either.
  const owners = [...disks, ...databases].map((each) => each.sole_owner);
  if (owners.includes(node.name) || ha.sole_owners?.includes(node.name)) return false;
  return nodes.some(({ self, vote, state }) => !self && vote > 0 && isThere(state));
}

function listOwnResources({ node }: Overview, all: Iterable<ResourceStatus>): ResourceStatus[] {
  return perNode([...all]).filter((each) => each.node === node?.name && each.state !== "stopped");
}

function hasStandby({ protection }: ResourceStatus): boolean {
  return typeof protection?.takeover_node === "string" &&
    protection.code !== "ha.protection-unknown";
}

/** Finds a failed resource that the other node could run, unless that would strand another one. */
function findStuck(own: readonly ResourceStatus[]): ResourceStatus | undefined {
  if (!own.every((each) => hasStandby(each) || each.protection?.code === "ha.pinned")) return;
  return own.filter(hasStandby).find(({ state, detail }) =>
    state === "request_start" && detail !== ""
  );
}

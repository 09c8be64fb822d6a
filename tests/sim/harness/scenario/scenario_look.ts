/**
 * What a scenario can check and show: the state of the cluster, and what an administrator would
 * see.
 *
 * @module
 */
import type { ResourceId } from "../../../../mod/base/id.ts";
import type { HaView } from "../../../../mod/ha/mod.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";

/** Finds a node by its name in the scenario; throws if there is none. */
export type Find = (name: string) => SimNode;

/**
 * Checks an expectation, for example `exec:web runs nodeA`, `exec:web runs nowhere`,
 * `exec:web is recovery`, `nodeA quorate yes`, `nodeA manages yes`, `nodeA holds a/path`,
 * `nodeA recovers no` or `nodeA differs no`. Returns null if it is met, otherwise the actual state.
 */
export function expected(
  cluster: SimCluster,
  find: Find,
  [what = "", verb = "", wanted = ""]: readonly string[],
): string | null {
  if (verb === "runs") {
    const hosts = [...cluster.site.plant.running().get(what as ResourceId) ?? []];
    const names = hosts.map((host) => cluster.node(host).name).sort().join("+") || "nowhere";
    return names === wanted ? null : `${what} runs ${names}`;
  }
  if (verb === "is") {
    const state = shownOf(cluster, what)?.state ?? "nothing";
    return state === wanted ? null : `${what} is ${state}`;
  }
  const node = find(what);
  const { runtime } = node;
  if (verb === "holds") {
    const found = runtime?.node.config.stat(wanted) ?? null;
    return found === null ? `${what} does not have ${wanted}` : null;
  }
  if (verb === "recovers" && runtime === null) return `${what} is not running`;
  const is = answerOf(node, verb);
  if (is === null) return `"${verb}" is not a valid expectation`;
  return (is ? "yes" : "no") === wanted ? null : `${what}: ${verb} is ${is ? "yes" : "no"}`;
}

/** The manager, as a node with a majority sees it. */
export function managerOf(cluster: SimCluster): SimNode | null {
  const dc = viewOf(cluster)?.dc ?? null;
  return cluster.nodes.find(({ id }) => id === dc) ?? null;
}

/** What `ha show` prints about a resource: its state and the reason. */
export function shown(cluster: SimCluster, id: string): string {
  const found = shownOf(cluster, id);
  if (found === null) return `${id} is nothing`;
  const name = cluster.nodes.find((node) => node.id === found.node)?.name;
  const detail = found.detail === "" ? "" : `, its node says: ${found.detail}`;
  return `${id} is ${found.state}${name === undefined ? "" : ` on ${name}`}${detail}  ` +
    `(${found.reason})`;
}

/** The errors in the HA configuration files, with their line numbers. */
export function faultsOf(cluster: SimCluster): readonly string[] {
  const faults = viewOf(cluster)?.faults ?? [];
  return faults.map(({ line, why }) => `line ${line}: ${why}`);
}

/**
 * The HA state as a node with a majority sees it, or as any running node does if none has a
 * majority.
 */
function viewOf(cluster: SimCluster): HaView | null {
  const alive = cluster.nodes.filter(({ runtime }) => runtime !== null);
  const best = alive.find(({ runtime }) => runtime?.board.view?.quorate === true) ?? alive[0];
  return best?.runtime?.node.ha.view() ?? null;
}

function shownOf(cluster: SimCluster, id: string): HaView["resources"][number] | null {
  return viewOf(cluster)?.resources.find((each) => each.id === id) ?? null;
}

/**
 * Returns whether a verb such as `leads` or `recovers` is true of a node; null if the verb is
 * unknown.
 */
function answerOf({ id, runtime }: SimNode, verb: string): boolean | null {
  const quorate = runtime?.board.view?.quorate === true;
  switch (verb) {
    case "quorate":
      return quorate;
    case "writable":
      return runtime?.board.position?.writable === true && quorate;
    case "guard":
      return runtime?.node.ha.view().guard.held === true;
    case "manages":
      return runtime?.node.ha.view().dc === id;
    case "leads":
      return runtime?.node.config.view().role === "leader";
    case "removed":
      return runtime?.node.config.view().removed === true;
    case "recovers":
      return (runtime?.node.config.view().recovering ?? null) !== null;
    case "differs":
      return runtime?.node.config.view().diverged === true;
    default:
      return null;
  }
}

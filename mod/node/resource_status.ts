/**
 * The resources in the status document: what the manager decided about each, to the best of this
 * node's knowledge. A cluster may have ten thousand resources, so the description of each is built
 * only when the caller iterates to it. Pure.
 *
 * @module
 */
import { nameOf } from "../base/cluster/cluster.ts";
import { perNode } from "../base/instances.ts";
import { isResourceId, type NodeId, type ResourceId } from "../base/id.ts";
import { clauseOf, type ProblemCode, PROBLEMS } from "../base/problem/problem.ts";
import type { HaView, Sizes } from "../ha/mod.ts";
import { isSilent, type StatusSource } from "./status_source.ts";
import { groundsOf, judgeOf } from "./protection.ts";
import { readinessByNode } from "./readiness.ts";
import {
  ENDED_HERE,
  type InstanceStatus,
  type Overview,
  type ResourceStatus,
  type StatusFailure,
} from "./view.ts";

type Shown = HaView["resources"][number];

/** The rest of the status, on which the verdict on a resource depends. */
interface Rest {
  readonly overview: () => Overview;
  readonly failed: StatusFailure | null;
}

/** States of a resource that is assigned to a node but not known to run there. */
const COMES: ReadonlySet<string> = new Set(["request_start", "relocate", "fence"]);
const KILLED =
  "no majority is receiving this node's heartbeats, so nothing may run here: this resource was " +
  "killed if it was running, and will start once there is a quorum";

/**
 * The reason shown for a resource that is waiting to start on this node while there is no quorum. A
 * node that has just started still holds its lease, but cannot know whether it was removed from the
 * cluster in the meantime and its resources were started elsewhere.
 */
const UNSURE =
  "without a quorum, this node cannot know whether another node is running the resource, which " +
  "will start once there is a quorum";

/** The status of all resources at this moment, in no particular order. */
export function resourcesOf(
  source: StatusSource,
  overview: Overview,
  failed: StatusFailure | null = null,
): Iterable<ResourceStatus> {
  return statusesOf(source, { overview: () => overview, failed }, source.node.ha.view());
}

/**
 * Returns a text that stays the same while {@link resourcesOf} has no news, apart from how long each
 * resource has run. Returns null if that is not known, or if there are too few resources to matter.
 */
export function resourcesStamp({ node: { ha } }: StatusSource, overview: Overview): string | null {
  const grounds = ha.isLarge ? groundsOf(ha.view(), overview) : null;
  return grounds === null ? null : `${ha.revision} ${grounds}`;
}

/** The status of one resource; null if no resource has this ID. */
export function resourceOf(
  source: StatusSource,
  id: string,
  rest: Rest,
): ResourceStatus | null {
  const { resources, undecided } = source.node.ha.view();
  const [found = null] = statusesOf(source, rest, {
    resources: resources.filter((each) => each.id === id),
    undecided: undecided.filter((each) => each === id),
  });
  if (found === null || !isResourceId(id)) return found;
  return { ...found, readiness: readinessByNode(source.node.ha.view(), source.spec, id) };
}

function statusesOf(
  source: StatusSource,
  { overview, failed }: Rest,
  { resources, undecided }: Pick<HaView, "resources" | "undecided">,
): Iterable<ResourceStatus> {
  const [ofDecided, ofUndecided] = [described(source), undescribed(source)];
  if (resources.length + undecided.length === 0) return [];
  const judge = judgeOf(source.node.ha.view(), overview());
  const all = function* (): Generator<ResourceStatus> {
    // Each host is judged as a whole, so this keeps the work of one turn of the event loop small.
    const byHost = Map.groupBy(resources, ({ node }) => node).values().flatMap((some) => some);
    for (const each of byHost) yield Object.assign(ofDecided(each), judge(each.id));
    for (const id of undecided) yield Object.assign(ofUndecided(id), judge(id));
  }();
  return failed === null ? all : all.map((each) => afterFailure(source, each, failed));
}

/** The IDs of the resources that run on each node, sorted. */
export function startedByNode(source: StatusSource): ReadonlyMap<NodeId, readonly string[]> {
  const ids = new Map<NodeId, string[]>();
  for (const { id, node, state } of perNode(source.node.ha.view().resources)) {
    if (node === null || state !== "started" || !isKnownOn(source, node)) continue;
    const others = ids.get(node);
    if (others === undefined) ids.set(node, [id]);
    else others.push(id);
  }
  for (const each of ids.values()) each.sort();
  return ids;
}

/**
 * True if this node knows which resources `node` is running. Without a quorum, it cannot know that
 * for a silent node.
 */
function isKnownOn(source: StatusSource, node: NodeId): boolean {
  return source.board.view?.quorate === true || node === source.self || !isSilent(source, node);
}

/**
 * Returns a function that builds the status of a resource that the manager has already assigned a
 * state to.
 */
function described(source: StatusSource): (shown: Shown) => ResourceStatus {
  const { spec, node: { ha }, self } = source;
  const { guard, endpoint, disksOf } = ha.view();
  const quorate = source.board.view?.quorate === true;
  const lapsed = !guard.held && !guard.suspended;
  const sizes = ha.view().sizes();
  return ({ node, home, runsSince, instances, arrivesAt: _, ...rest }) => {
    const name = node === null ? null : nameOf(spec, node);
    const place = endpoint(rest.id);
    const disks = rest.id.startsWith("disk:") ? [] : disksOf(rest.id);
    const resource = {
      ...rest,
      node: name,
      home: home === null ? null : nameOf(spec, home),
      running_s: runsSince === null ? null : Math.max(0, (source.now() - runsSince) / 1000),
      ...sizeOf(sizes, rest.id),
      ...(instances && { instances: instances.map((each) => instanceOf(source, each)) }),
      ...(place !== null && { endpoint: place }),
      ...(disks.length > 0 && { disks }),
      ...failuresOf(source, rest.id),
    };
    if (!quorate && node === self && lapsed && COMES.has(resource.state)) {
      // For a resource on this node, show the state `unknown` instead of `fence`: it would make no
      // sense for a node to report that it is waiting for proof of its own death.
      const state = resource.state === "fence" ? "unknown" : resource.state;
      return { ...resource, state, reason: KILLED };
    }
    if (!quorate && node === self && resource.state === "request_start" && rest.detail === "") {
      return { ...resource, reason: UNSURE };
    }
    if (node === null || isKnownOn(source, node)) return resource;
    const reason = `${name} is silent, and without a quorum, the cluster cannot decide anything`;
    return { ...resource, state: "unknown", reason };
  };
}

/** What a resource's status says about its past failures; nothing if there were none. */
function failuresOf(
  { spec, node: { ha } }: StatusSource,
  id: ResourceId,
): Pick<ResourceStatus, "restarts" | "restarts_by_node" | "crash_loops" | "retries"> {
  const { restartsOf, retriesOf } = ha.view();
  const [counts, retries] = [restartsOf(id), retriesOf(id)];
  const loops = counts.filter(({ isLooping }) => isLooping).map(({ node }) => nameOf(spec, node));
  const byNode = counts.map(({ node, restarts }) => [nameOf(spec, node), restarts] as const);
  const restarts = counts.reduce((sum, each) => sum + each.restarts, 0);
  return {
    ...(restarts > 0 && { restarts, restarts_by_node: Object.fromEntries(byNode) }),
    ...(loops.length > 0 && { crash_loops: loops }),
    ...(retries > 0 && { retries }),
  };
}

function instanceOf(
  source: StatusSource,
  instance: NonNullable<Shown["instances"]>[number],
): InstanceStatus {
  const node = nameOf(source.spec, instance.node);
  if (isKnownOn(source, instance.node)) return { ...instance, node };
  return { ...instance, node, state: "unknown", reason: `${node} is silent` };
}

/** The memory and cores that a resource needs; absent if unknown. */
function sizeOf(sizes: Sizes | null, id: ResourceId): Pick<ResourceStatus, "size"> {
  const { memory = 0, cores = 0 } = sizes?.resource(id) ?? {};
  return memory + cores === 0 ? {} : { size: { memory_bytes: memory, cores } };
}

/**
 * Returns a function that builds the status of a resource that should run, but that the manager has
 * not processed yet.
 */
function undescribed(source: StatusSource): (id: ResourceId) => ResourceStatus {
  const { spec, node: { ha }, self } = source;
  const [first] = ha.view().nodes.filter(({ node, state, unguarded, restart, sole }) =>
    unguarded && sole === undefined && restart === undefined && state !== "dead" && node !== self &&
    isSilent(source, node)
  ).map(({ node }) => nameOf(spec, node));
  const reason = first === undefined
    ? "the manager has not processed this resource yet"
    : `${first} fell silent while HA was disarmed, and may still be running this resource: bring ` +
      `${first} back or, if it is off for good, run pentad node confirm-dead ${first}`;
  return (id) => ({ id, state: "unknown", wanted: "started", node: null, reason, detail: "" });
}

/**
 * Returns the status to show for a resource after this node has failed: the state is `unknown`,
 * with a reason that explains why.
 */
function afterFailure(
  { spec, self }: StatusSource,
  { instances = [], ...resource }: ResourceStatus,
  { code, mayRun }: StatusFailure,
): ResourceStatus {
  const wasHere = [resource, ...instances].some(({ node, state }) =>
    node === nameOf(spec, self) && state !== "stopped"
  );
  if (wasHere && mayRun) {
    const reason = "the resource may still be running here, unmonitored";
    return { ...resource, state: "unknown", reason };
  }
  const reason = wasHere
    ? endedBy(code)
    : "this node has failed and is inactive until it is repaired; run the command on another node";
  return { ...resource, state: "unknown", node: null, running_s: null, reason, detail: "" };
}

/** Returns the reason to show for a resource that stopped because this node failed. */
export function endedBy(code: ProblemCode): string {
  return `${ENDED_HERE}: ${clauseOf(PROBLEMS[code].title)}`;
}

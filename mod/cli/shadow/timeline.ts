/**
 * Merges the journals of all hosts into one timeline that shows which node was in which state, and
 * which services it ran. The clocks of the hosts should agree. Pure.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import type { Entry } from "./journal.ts";
import type { NodeState, Sight } from "./observe/observer.ts";

/** The state of the cluster from one point in time until the next change. */
export interface Moment {
  readonly at: Millis;
  /**
   * The state of each node. A node is omitted while `pentad shadow` is not observing it from any
   * host.
   */
  readonly nodes: ReadonlyMap<string, NodeState>;
  /** The nodes that run each service. A service is omitted while its location is unknown. */
  readonly services: ReadonlyMap<string, readonly string[]>;
}

/** One host's journal, and the name of its node. */
export interface NodeJournal {
  readonly node: string;
  readonly entries: readonly Entry[];
}

/**
 * The state according to one host's journal from the time `at` onward. `shows` is null if the
 * journal has no information about that period.
 */
interface Step {
  readonly at: Millis;
  readonly shows: Sight | "off" | "lost" | null;
}

const GONE: readonly string[] = ["off", "lost"];
/**
 * If a host's journal ends and a takeover follows within this time, the host is assumed to have
 * gone down when its journal ended.
 */
export const MISSED_MS: Millis = 180_000;
/** Maximum time that a service is assumed to take to move between two hosts. */
const MOVED_MS: Millis = 10_000;

/** Returns the moments at which anything changed, in chronological order. */
export function timelineOf(
  journals: readonly NodeJournal[],
  nodes: readonly string[],
): readonly Moment[] {
  const steps = new Map(journals.map((each) => [each.node, stepsOf(each, journals)]));
  const times = [...new Set([...steps.values()].flat().map(({ at }) => at))].sort((a, b) => a - b);
  const ids = new Set(
    [...steps.values()].flat()
      .flatMap(({ shows }) => isSight(shows) ? Object.keys(shows.services) : []),
  );
  return times.map((at) => {
    const now = new Map([...steps].map(([node, all]) => {
      return [node, all.findLast((each) => each.at <= at)?.shows ?? null];
    }));
    return momentAt(at, { now, nodes, ids });
  });
}

function isSight(shows: Step["shows"]): shows is Sight {
  return shows !== null && typeof shows !== "string";
}

function momentAt(
  at: Millis,
  { now, nodes, ids }: {
    readonly now: ReadonlyMap<string, Step["shows"]>;
    readonly nodes: readonly string[];
    readonly ids: ReadonlySet<string>;
  },
): Moment {
  // Skip observations from hosts without quorum: such a host knows only its own state.
  const sights = [...now.values()].filter(isSight).filter(({ isQuorate }) => isQuorate);
  const states = new Map<string, NodeState>();
  const running = new Map<string, string[]>([...ids].map((id) => [id, []]));
  for (const node of nodes) {
    const own = now.get(node) ?? null;
    const sight = sightFor(node, own, sights);
    const state = typeof own === "string" ? own : sight?.nodes[node];
    if (state === undefined) continue;
    states.set(node, state);
    if (typeof own === "string" || sight === undefined) continue;
    for (const [id, on] of Object.entries(sight.services)) {
      if (on.includes(node)) running.get(id)?.push(node);
    }
  }
  const isComplete = nodes.every((node) => states.has(node));
  const services = [...running].filter(([, on]) => on.length > 0 || isComplete);
  return { at, nodes: states, services: new Map(services) };
}

/**
 * Chooses which host's observation to trust for the state of `node`. Hosts that see the whole
 * cluster notice a change at different times, so for consistency the same host is used for all
 * nodes. If `node` is cut off from the others, its own observation is used instead, because only
 * `node` knows what it is running.
 */
function sightFor(
  node: string,
  own: Step["shows"],
  sights: readonly Sight[],
): Sight | undefined {
  const first = sights.find((each) => each.nodes[node] !== undefined);
  if (!isSight(own)) return first;
  const isCut = !own.isQuorate || GONE.includes(first?.nodes[node] ?? "");
  return isCut ? own : first;
}

function stepsOf(journal: NodeJournal, all: readonly NodeJournal[]): readonly Step[] {
  const { entries } = journal;
  return entries.flatMap((entry, place): Step[] => {
    const { at } = entry;
    const next = entries[place + 1];
    const own: Step[] = "start" in entry
      ? [{ at, shows: null }]
      : "sight" in entry
      ? [{ at, shows: entry.sight }]
      : [];
    if (next !== undefined && !("start" in next)) return own;
    // This is the last entry from one run of `pentad shadow`: either the host went down, or only
    // the command stopped.
    const start = entries.slice(0, place + 1).findLast((each) => "start" in each)?.start;
    const isDown = next === undefined
      ? isMissed(journal, all)
      : "start" in next && next.start.boot !== start?.boot;
    // A clean shutdown stops `pentad shadow`, which writes an `ended` entry; without that entry,
    // the host failed.
    const down = "ended" in entry ? "off" : "lost";
    const end: Step = { at: at + 1, shows: isDown ? down : null };
    const backAt = isDown ? returnOf(journal.node, { from: at, to: next?.at }, all) : null;
    return [...own, end, ...(backAt === null ? [] : [{ at: backAt, shows: null }])];
  });
}

/**
 * Returns when `node` came back up without restarting `pentad shadow`, as inferred from the other
 * hosts' journals; null if they show no sign of that. The node counts as back when another host
 * sees it again, or when a service leaves another host and appears on no watched host, and so has
 * presumably returned to `node`.
 */
function returnOf(
  node: string,
  { from, to = Infinity }: { readonly from: Millis; readonly to?: Millis | undefined },
  all: readonly NodeJournal[],
): Millis | null {
  const others = all.filter((other) => other.node !== node);
  const times = others.flatMap((other) => {
    let isGone = false;
    let had: readonly string[] = [];
    for (const entry of other.entries) {
      if (!("sight" in entry) || entry.at >= to) continue;
      const { nodes, services } = entry.sight;
      const state = nodes[node];
      const isLost = (id: string) =>
        services[id]?.length === 0 && !others.some((each) => runsSoon(each, id, entry.at));
      const isBack = state === undefined
        ? nodes[other.node] === "online" && had.some(isLost)
        : isGone && !GONE.includes(state);
      if (entry.at > from && isBack) return [entry.at];
      isGone ||= entry.at > from && GONE.includes(state ?? "");
      had = Object.keys(services).filter((id) => services[id]?.includes(other.node));
    }
    return [];
  });
  return times.length === 0 ? null : Math.min(...times);
}

/** True if a journal shows its host running the service `id` at the time `at`, or soon after. */
function runsSoon({ node, entries }: NodeJournal, id: string, at: Millis): boolean {
  const sights = entries.filter((each) => "sight" in each);
  const now = sights.findLast((each) => each.at <= at);
  const soon = sights.filter((each) => each.at > at && each.at <= at + MOVED_MS);
  return [now, ...soon].some((each) => each?.sight.services[id]?.includes(node) === true);
}

/**
 * True if, soon after a host's journal ends, another host saw that host go down or saw its services
 * run elsewhere. Without such evidence, the journal may end early only because it was collected
 * before the other journals.
 */
function isMissed({ node, entries }: NodeJournal, all: readonly NodeJournal[]): boolean {
  const end = entries.at(-1)?.at ?? 0;
  const last = entries.findLast((each) => "sight" in each)?.sight;
  const had = Object.entries(last?.services ?? {}).filter(([, on]) => on.includes(node));
  return all.some((other) =>
    other.node !== node && other.entries.some((entry) => {
      if (!("sight" in entry) || entry.at < end || entry.at > end + MISSED_MS) return false;
      const { nodes, services } = entry.sight;
      const isGone = GONE.includes(nodes[node] ?? "");
      return isGone || had.some(([id]) => services[id]?.some((each) => each !== node) === true);
    })
  );
}

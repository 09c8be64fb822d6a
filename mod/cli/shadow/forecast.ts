/**
 * Determines what pentad would have done in an incident, by running the daemon's own decision logic
 * in the simulator. Pure.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import { simulate, type SimulatedEvent, type Simulation } from "../../sim/simulation.ts";
import type { PlacementPlan } from "../import/plan.ts";
import { simulationFile } from "../import/simulation.ts";
import { readSimulation, simulationOf } from "../simulate/file.ts";
import type { Incident, NodeChange } from "./incidents.ts";
import type { NodeState } from "./observe/observer.ts";

/** The settings of the simulated pentad cluster. */
export interface Setup {
  readonly profile: "standard" | "fast";
  /** True if a two-node cluster would have a third vote. */
  readonly witness: boolean;
}

/** What pentad would have done with another cluster manager's service during an incident. */
export interface Forecast {
  /** The node on which the service would end up; null if it would not run anywhere. */
  readonly node: string | null;
  /** How long the service would have been down; null if it would still be down. */
  readonly downMs: Millis | null;
  /** The manager's reason for its last decision. */
  readonly why: string;
}

/**
 * Maximum number of node state changes to simulate; a flapping node can change state every second.
 */
const CHANGES_MAX = 200;
/**
 * How long the simulation runs before the incident begins: long enough to prove the death of any
 * node that was already down.
 */
const BEFORE_SECONDS = { standard: 120, fast: 20 } as const;
const EVENTS: Readonly<Record<NodeState, (node: string, from: NodeState) => SimulatedEvent>> = {
  online: (node, from) =>
    from === "idle"
      ? { event: "maintenance", node, to: "off" }
      : { event: "power", node, to: "on" },
  idle: (node) => ({ event: "maintenance", node, to: "on" }),
  off: (node) => ({ event: "shutdown", node, how: "poweroff" }),
  lost: (node) => ({ event: "power", node, to: "off" }),
};

/**
 * Replays an incident in the simulator, and returns what pentad would have done with each service.
 * `idOf` maps a service of the other cluster manager to the ID of the corresponding pentad
 * resource.
 */
export function forecast(
  plan: PlacementPlan,
  incident: Incident,
  { profile, witness, idOf }: Setup & { readonly idOf: (service: string) => string | null },
): ReadonlyMap<string, Forecast> {
  const { before, nodes, at } = incident;
  const placed = new Map([...before.services].map(([service, on]) => [idOf(service), on[0]]));
  const beginning = [...before.nodes].filter(([, state]) => state !== "online")
    .map(([node, state]) => ({ ...EVENTS[state](node, "online"), at: 0 }));
  const startS = beginning.length === 0 ? 0 : BEFORE_SECONDS[profile];
  const events = nodes.slice(0, CHANGES_MAX).flatMap((change) =>
    eventsOf(change).map((event) => ({ ...event, at: startS + (change.at - at) / 1000 }))
  );
  const resources = plan.resources.map((each) => ({ ...each, node: placed.get(each.id) ?? null }));
  const file = {
    ...simulationFile({ ...plan, parts: [], checks: [], needs: [], resources }),
    ...{ profile, events: [...beginning, ...events] },
    ...(witness && plan.nodes.length === 2 && { witness: "remote" }),
  };
  const result = simulate(simulationOf(readSimulation(JSON.stringify(file))));
  return new Map(result.resources.map(({ id, node, runs, why }) => [id, {
    node: runs ? node : null,
    downMs: runs ? downMsOf(result, id, 1000 * startS) : null,
    why: result.quorate
      ? why
      : "the remaining nodes have no majority; a third vote would give them one",
  }]));
}

/**
 * Converts a node's state change to simulated events. A node that comes back in standby needs two:
 * one to power it on, and one to keep resources off it.
 */
function eventsOf({ node, from, to }: NodeChange): readonly SimulatedEvent[] {
  const isBack = to === "idle" && (from === "off" || from === "lost");
  return isBack ? [EVENTS.online(node, from), EVENTS.idle(node, from)] : [EVENTS[to](node, from)];
}

/** Adds up the times between each stop of a resource and its next start. */
function downMsOf({ lines }: Simulation, id: string, from: Millis): Millis {
  let [on, endedAt, sum]: [string | null, Millis | null, Millis] = [null, null, 0];
  for (const { at, node, text, because } of lines) {
    const isAbout = because?.args.id === id;
    const isGone = on === node && text === "host: power";
    if (isAbout && because.code === "ha.started") {
      if (endedAt !== null && at >= from) sum += at - Math.max(endedAt, from);
      [on, endedAt] = [node, null];
    } else if (isGone || (isAbout && because.code === "ha.stopped" && on === node)) {
      [on, endedAt] = [null, at];
    }
  }
  return Math.round(sum);
}

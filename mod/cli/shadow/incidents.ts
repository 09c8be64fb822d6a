/** Determines what happened to the nodes and services, incident by incident. Pure. @module */
import type { Millis } from "../../base/time.ts";
import type { NodeState } from "./observe/observer.ts";
import type { Moment } from "./timeline.ts";

/** Changes that follow each other within this time belong to one incident. */
const QUIET_MS: Millis = 60_000;
/**
 * Maximum length of an incident. Each incident is replayed in the simulator and must stay short, so
 * hours of flapping are split into several incidents.
 */
const INCIDENT_MS_MAX: Millis = 600_000;

/** A change in the state of a node. */
export interface NodeChange {
  readonly at: Millis;
  readonly node: string;
  readonly from: NodeState;
  readonly to: NodeState;
}

/** What happened to a service. */
export interface ServiceChange {
  readonly id: string;
  readonly from: readonly string[];
  /** The nodes on which the service runs after the last change of the incident. */
  readonly to: readonly string[];
  /** How long the service was down during the incident. */
  readonly downMs: Millis;
  /** How long the service ran on more than one node during the incident. */
  readonly twiceMs: Millis;
}

/** A series of node and service changes that happened close together. */
export interface Incident {
  readonly at: Millis;
  /** The state before the incident. */
  readonly before: Moment;
  readonly nodes: readonly NodeChange[];
  readonly services: readonly ServiceChange[];
}

/** Returns all incidents, in chronological order. */
export function incidentsIn(timeline: readonly Moment[]): readonly Incident[] {
  const moments = filled(timeline);
  /** For each incident, the indexes of its first and its last change. */
  const spans: { readonly first: number; last: number }[] = [];
  for (const [place, { at }] of moments.entries()) {
    if (place === 0 || !differs(moments[place - 1], moments[place])) continue;
    const span = spans.at(-1);
    const sinceMs = at - (moments[span?.last ?? 0]?.at ?? 0);
    const lengthMs = at - (moments[span?.first ?? 0]?.at ?? 0);
    const isNew = sinceMs > QUIET_MS || lengthMs > INCIDENT_MS_MAX;
    if (span === undefined || isNew) spans.push({ first: place, last: place });
    else span.last = place;
  }
  return spans.map(({ first, last }) => incidentOf(moments.slice(first - 1, last + 1)));
}

/** Fills the gaps in a timeline: a state that is unknown at some moment counts as unchanged. */
function filled(timeline: readonly Moment[]): readonly Moment[] {
  let [nodes, services]: [Moment["nodes"], Moment["services"]] = [new Map(), new Map()];
  return timeline.map((moment) => {
    nodes = new Map([...nodes, ...moment.nodes]);
    services = new Map([...services, ...moment.services]);
    return { at: moment.at, nodes, services };
  });
}

/** True if a node's state or a service's location in `before` is no longer the same in `now`. */
function differs(before: Moment | undefined, now: Moment | undefined): boolean {
  if (before === undefined || now === undefined) return false;
  const nodes = [...before.nodes].some(([node, state]) => now.nodes.get(node) !== state);
  return nodes ||
    [...before.services].some(([id, on]) => now.services.get(id)?.join() !== on.join());
}

/**
 * Summarizes one incident. The argument lists the cluster state just before the incident, followed
 * by the states during it.
 */
function incidentOf([before, ...rest]: readonly Moment[]): Incident {
  if (before === undefined) {
    throw new Error("An incident must be preceded by a known cluster state");
  }
  const nodes: NodeChange[] = [];
  let last = before;
  for (const moment of rest) {
    for (const [node, to] of moment.nodes) {
      const from = last.nodes.get(node) ?? to;
      if (from !== to) nodes.push({ at: moment.at, node, from, to });
    }
    last = moment;
  }
  const services = [...before.services].flatMap(([id, from]) => {
    const to = last.services.get(id) ?? [];
    const counts = rest.map(({ services: now }) => now.get(id)?.length ?? 0);
    // If a service was not running before the incident, count downtime only after its first start.
    const begin = from.length > 0 ? 0 : counts.findIndex((count) => count > 0);
    const lasted = (is: (count: number) => boolean) =>
      rest.reduce((sum, { at }, place) => {
        const isCounted = place >= begin && begin >= 0 && is(counts[place] ?? 0);
        return sum + (isCounted ? (rest[place + 1]?.at ?? at) - at : 0);
      }, 0);
    const [downMs, twiceMs] = [lasted((on) => on === 0), lasted((on) => on > 1)];
    const isSame = from.join() === to.join() && downMs + twiceMs === 0;
    return isSame ? [] : [{ id, from, to, downMs, twiceMs }];
  });
  return { at: rest[0]?.at ?? before.at, before, nodes, services };
}

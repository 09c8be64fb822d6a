/**
 * Finds incidents in a node's events: which events belong together, and which one was the
 * cause. Pure, so that it gives the same answer for a running node, a dead node's disk and a
 * support bundle.
 *
 * @module
 */
import type { PastEvent } from "../node/view.ts";
import {
  type Depth,
  depthOf,
  DEPTHS,
  isEffectOf,
  isTelling,
  preventionOf,
  UNWRITABLE,
} from "./causes.ts";

/**
 * Maximum gap between two problems of the same incident. It is long because, with the `standard`
 * profile, a minute passes between a node going silent and the takeover of its resources.
 */
const CALM_MS = 120_000;
/** Only problems within this time of the start of an incident are candidates for its root cause. */
const CAUSE_MS = 60_000;

/** A link outage can still be the cause of a problem for this long after the link has returned. */
const AFTERMATH_MS = 15_000;

/** Longest time between a failure and the takeover that it causes, with any profile. */
const TAKEOVER_MS = 90_000;

/** The clocks of two nodes, which both report events, may differ by this much. */
const SKEW_MS = 5000;

/** Codes of the faults that are noticed within {@link AFTERMATH_MS}. */
const SUDDEN_FAULTS = [
  "heartbeat.silent",
  "heartbeat.no-carrier",
  "config.no-leader",
  "config.no-majority",
  "node.died",
  "node.power",
];

/** Codes of the failures of a service that do nothing to its host. */
const SERVICE_FAILURES = [
  "ha.start-failed",
  "ha.monitor-failed",
  "ha.check-failed",
  "ha.check-failing",
  "ha.crash-loop",
  "ha.gave-up",
  "ha.invalid",
];

/** The problems that end no daemon, unless they also cost it its lease, which is a further event. */
const HARMLESS_TO_HOST = /^(heartbeat\.(silent|link-.*)|config\.no-.*|node\.(stalled|died))$/;

/** An event with the time when it happened, in milliseconds since 1970. */
export interface TimedEvent extends PastEvent {
  readonly ms: number;
}

/** Events that belong together. */
export interface Incident {
  /**
   * Identifies the incident on this node: the lowest sequence number among the incident's events.
   */
  readonly id: number;
  /** The events that describe what happened, oldest first. */
  readonly events: readonly TimedEvent[];
  readonly cause: TimedEvent;
  /** Advice on how to prevent or shorten similar incidents. */
  readonly prevention: readonly string[];
}

/** Returns all incidents, oldest first. */
export function incidentsIn(all: readonly PastEvent[]): readonly Incident[] {
  // Sort the events by when they happened: reports from other members may arrive much later.
  const events = all.map((event): TimedEvent => ({ ...event, ms: timeOf(event) }))
    .toSorted((a, b) => a.ms - b.ms);
  const groups: Group[] = [];
  const deaths = deathsIn(events);
  for (const event of withoutSlowStarts(events)) {
    const isTrouble = troubleIn(event) !== null;
    const last = groups.at(-1);
    const isNear = last !== undefined && event.ms - last.troubledAt <= CALM_MS;
    const isNew = !isNear || last.cannotExplain(event) || (deaths.has(event) && last.isPast(event));
    if (isTrouble && isNew) groups.push(new Group(event.ms));
    if ((isTrouble || isNear) && isTelling(event.code)) groups.at(-1)?.add(event, isTrouble);
  }
  return groups.flatMap((group) => splitAtCause(group.events));
}

/** A cause never lies after its effect, so the problems before it are an incident of their own. */
function splitAtCause(events: readonly TimedEvent[]): Incident[] {
  const incident = incidentOf(events);
  const onset = earliestOnsetOf(incident.cause);
  const earlier = events.filter(({ ms }) => ms < onset);
  const trouble = earlier.filter((event) => troubleIn(event) !== null);
  const isRelated = trouble.some((event) => mayLeadTo(event, incident.cause));
  if (trouble.length === 0 || isRelated) return [incident];
  return [...splitAtCause(earlier), incidentOf(events.slice(earlier.length))];
}

/** True if a problem may be the first step towards a fault, as a failed stop leads to a reset. */
function mayLeadTo({ code }: TimedEvent, fault: TimedEvent): boolean {
  if (fault.code === STALLED || SERVICE_FAILURES.includes(code ?? "")) return false;
  return fault.code !== "node.died" || !HARMLESS_TO_HOST.test(code ?? "");
}

/** The earliest time at which a fault can have begun; -Infinity if it may go unnoticed for long. */
function earliestOnsetOf(event: TimedEvent): number {
  if (event.code === STALLED) return stallBegan(event) - SKEW_MS;
  return SUDDEN_FAULTS.includes(event.code ?? "") ? event.ms - AFTERMATH_MS : -Infinity;
}

/** The reports that a node is silent which no heartbeat soon contradicted, while no other was. */
function deathsIn(events: readonly TimedEvent[]): ReadonlySet<TimedEvent> {
  const deaths = new Set<TimedEvent>();
  const silent = new Map<string, TimedEvent>();
  for (const event of events) {
    const node = String(event.args.node);
    const silence = silent.get(node);
    if (event.code === "heartbeat.silent" && silence === undefined) {
      // A member's final report may call this node silent, which no later event takes back.
      if ([...silent.values()].every((other) => other.node !== event.node)) deaths.add(event);
      silent.set(node, event);
    } else if (event.code === "heartbeat.heard" && silence !== undefined) {
      if (event.ms - silence.ms <= AFTERMATH_MS) deaths.delete(silence);
      silent.delete(node);
    }
  }
  return deaths;
}

/**
 * Omits reports that a joining node is silent, if its first heartbeat followed soon afterwards. On a
 * busy host, it takes longer to start than a member may be silent.
 */
function withoutSlowStarts(events: readonly TimedEvent[]): readonly TimedEvent[] {
  const slow = new Set<TimedEvent>();
  /** For each node that is joining, the reports of its silence so far. */
  const joining = new Map<string, TimedEvent[]>();
  for (const event of events) {
    const node = String(event.args.node);
    if (event.code === "join.learner") joining.set(node, []);
    if (event.code === "heartbeat.silent") joining.get(node)?.push(event);
    if (event.code !== "heartbeat.heard") continue;
    for (const silence of joining.get(node) ?? []) {
      if (event.ms - silence.ms <= AFTERMATH_MS) slow.add(silence);
    }
    joining.delete(node);
  }
  return events.filter((event) => !slow.has(event));
}

/** Codes of events that report that a link or a network interface is down. */
const OUTAGES = ["heartbeat.link-down", "heartbeat.link-one-way", "heartbeat.no-carrier"];
const LOW_DISK = "node.low-disk";
const STALLED = "node.stalled";

/** The events of one incident, while they are being collected. */
class Group {
  readonly events: TimedEvent[] = [];
  /** The time of the latest problem. */
  troubledAt: number;
  readonly #began: number;
  /** The time of the latest problem that was more than a failure of a service. */
  #faultAt: number;
  /** The codes of all problems so far. */
  readonly #codes = new Set<string>();
  /** The links that are still down. */
  readonly #down = new Set<string>();
  #returnedAt = Infinity;

  constructor(began: number) {
    this.#began = this.#faultAt = this.troubledAt = began;
  }

  add(event: TimedEvent, isTrouble: boolean): void {
    const { code, args, ms } = event;
    this.events.push(event);
    if (isTrouble) {
      this.troubledAt = ms;
      this.#codes.add(code ?? "");
      if (!SERVICE_FAILURES.includes(code ?? "")) this.#faultAt = ms;
    }
    // A lost carrier needs no tracking of its own: the links that it takes down are reported too.
    const link = `${args.node} ${args.link}`;
    if (code === "heartbeat.link-down" || code === "heartbeat.link-one-way") this.#down.add(link);
    if (code === "heartbeat.link-up" && this.#down.delete(link)) this.#returnedAt = ms;
  }

  /**
   * True if a problem is unrelated to this incident, although it follows closely. Adding it would
   * hide it behind the incident's cause.
   */
  cannotExplain({ code, ms }: TimedEvent): boolean {
    if (code === null || this.#codes.has(code)) return false;
    // Nothing in the cluster makes a state disk fail. Early on, such a failure is the incident's
    // cause; later, it is a second fault.
    if (UNWRITABLE.includes(code) && ms - this.#began > CAUSE_MS) return true;
    // The same holds for a witness or a shared disk, once the other faults are over.
    if (code === "storage.disk-lost" && ms - this.#faultAt > CAUSE_MS) return true;
    // Low disk space explains nothing but a disk that becomes full.
    if (this.#isOnly([LOW_DISK])) return !UNWRITABLE.includes(code);
    const isOver = this.#down.size === 0 && ms - this.#returnedAt > AFTERMATH_MS;
    return isOver && !OUTAGES.includes(code) && this.#isOnly(OUTAGES);
  }

  /** True if it is too late for an event to become this incident's cause, and no link explains it. */
  isPast({ ms }: TimedEvent): boolean {
    return ms - this.#began > CAUSE_MS && !this.#isOnly(OUTAGES);
  }

  #isOnly(codes: readonly string[]): boolean {
    return [...this.#codes].every((each) => codes.includes(each));
  }
}

/**
 * Classifies the problem that an event reports by whether it is more likely a root cause or an
 * effect; null if the event reports no problem. Not every `node.died` event is a problem: a
 * restarted node also uses that code to report where its resources are now. Likewise,
 * `node.low-disk` also reports the end of the shortage.
 */
function troubleIn({ code, text }: Pick<TimedEvent, "code" | "text">): Depth | null {
  if (code === LOW_DISK && text.endsWith("enough disk space again")) return null;
  return code === "node.died" && text.startsWith("the resources") ? null : depthOf(code);
}

/**
 * When the event actually happened: a node reports its own failure only after it restarts, perhaps
 * hours later.
 */
function timeOf({ at, code, text }: PastEvent): number {
  const isEnd = code === "node.died" || code === "node.power";
  const [, end = ""] = isEnd ? /last seen alive at (\S+Z)/.exec(text) ?? [] : [];
  const ms = Date.parse(end);
  return Number.isNaN(ms) ? Date.parse(at) : ms;
}

/** True if an incident is about this node or resource. */
export function isAbout({ events }: Incident, name: string): boolean {
  return events.some(({ text, args }) => {
    return Object.values(args).includes(name) || text.split(/[^\w.:-]+/).includes(name);
  });
}

/**
 * Narrows an incident down to the events that explain why a resource failed, because other failures
 * may have happened at the same time. If the resource itself did not fail, the explanation is
 * whatever happened to its node.
 */
export function focusedOn(incident: Incident, resource: string): Incident {
  const events = incident.events.filter((event) =>
    isAbout({ ...incident, events: [event] }, resource)
  );
  const cause = events.find((event) => troubleIn(event) === "service");
  if (cause === undefined) return incident;
  const prevention = preventionOf(cause.code);
  return { ...incident, events, cause, prevention: prevention === null ? [] : [prevention] };
}

/** Codes of events that show that a node lost contact with the other nodes. */
const LOSSES = ["heartbeat.silent", "heartbeat.isolated", "heartbeat.unheard", "ha.guard-lapsed"];

/** Codes of events that report a timeout, which a host that is short of CPU time can cause. */
const TIMEOUTS = ["ha.monitor-failed", "ha.check-failed", "config.no-leader", "config.no-majority"];
/** The effects of a daemon stall are noticed while it lasts, or within this time after its end. */
const STALL_NOTICED_MS = 1000;

/**
 * True if the event did not cause the incident. That holds for low disk space beside any other
 * problem, and for a daemon stall beside a problem that it does not explain.
 */
function isAside(
  event: TimedEvent,
  early: readonly TimedEvent[],
  all: readonly TimedEvent[],
): boolean {
  if (event.code === LOW_DISK) return early.some(({ code }) => code !== LOW_DISK);
  if (event.code !== STALLED) return false;
  const others = early.filter(({ code }) => code !== STALLED && code !== LOW_DISK);
  if (others.length === 0) return false;
  const began = stallBegan(event);
  if (others.some(({ code, ms }) => LOSSES.includes(code ?? "") && ms < began)) return true;
  const during = others.filter(({ ms }) => ms >= began && ms <= event.ms + STALL_NOTICED_MS);
  if (during.some((other) => isLossOf(event.node, other))) return false;
  if (during.some((other) => isFalseSilence(other, event, all))) return false;
  const hasTimeout = during.some(({ code }) => TIMEOUTS.includes(code ?? ""));
  return !hasTimeout || others.some(({ code }) => isFault(code));
}

/** True if an event shows that `node` (null: this node) was out of contact with the others. */
function isLossOf(node: string | null, event: TimedEvent): boolean {
  if (event.code === "heartbeat.silent") return event.args.node === node;
  return event.node === node && LOSSES.includes(event.code ?? "");
}

/**
 * True if a node called another one silent only because it was stalled itself: the stall took up
 * most of the silence, and the other node was heard right afterwards.
 */
function isFalseSilence(event: TimedEvent, stall: TimedEvent, all: readonly TimedEvent[]): boolean {
  if (event.code !== "heartbeat.silent" || event.node !== stall.node) return false;
  const isMostlyStall = stall.ms - stallBegan(stall) > Number(event.args.ms) / 2;
  return isMostlyStall &&
    all.some(({ code, args, ms }) =>
      code === "heartbeat.heard" && args.node === event.args.node && ms >= event.ms &&
      ms - event.ms <= AFTERMATH_MS
    );
}

/** True if the code names a fault of a host, a disk or the network, rather than one of its effects. */
function isFault(code: string | null): boolean {
  const depth = depthOf(code);
  return depth !== null && DEPTHS.indexOf(depth) <= DEPTHS.indexOf("contact");
}

/**
 * The start time of a daemon stall, which is only reported when it ends; -Infinity if its duration
 * is unknown.
 */
function stallBegan({ text, ms }: TimedEvent): number {
  const [, length, unit] = /delayed by ([\d.]+) (m?s)\b/.exec(text) ?? [];
  return length === undefined ? -Infinity : ms - Number(length) * (unit === "s" ? 1000 : 1);
}

/**
 * True if a node fell silent only because of packet loss on its link: the node did not restart, and
 * its resources were not taken over.
 */
function isFromLoss(
  { code, args, ms }: TimedEvent,
  early: readonly TimedEvent[],
  all: readonly TimedEvent[],
): boolean {
  if (code !== "heartbeat.silent") return false;
  const isLossy = early.some((other) =>
    other.code === "heartbeat.lossy" && other.args.from === args.node && other.ms <= ms
  );
  return isLossy && !hasLostResources(args.node, all) &&
    !all.some((other) => other.code === "heartbeat.rebooted" && other.args.node === args.node);
}

function hasLostResources(node: unknown, all: readonly TimedEvent[]): boolean {
  return all.some(({ code, args }) => code === "ha.takeover" && args.from === node);
}

/**
 * True if a node's silence cost no resource, and had ended before another node fell silent whose
 * resources were taken over.
 */
function isHarmless(
  { code, args, ms }: TimedEvent,
  early: readonly TimedEvent[],
  all: readonly TimedEvent[],
): boolean {
  if (code !== "heartbeat.silent" || hasLostResources(args.node, all)) return false;
  const back = all.find((other) =>
    other.code === "heartbeat.heard" && other.args.node === args.node && other.ms >= ms
  );
  return back !== undefined &&
    early.some((other) =>
      other.code === "heartbeat.silent" && other.ms > back.ms &&
      hasLostResources(other.args.node, all)
    );
}

/** Returns the problem events that are candidates for the root cause. */
function firstOf(trouble: readonly TimedEvent[]): readonly TimedEvent[] {
  const begin = trouble[0]?.ms ?? 0;
  return trouble.filter(({ ms }) => ms - begin <= CAUSE_MS);
}

/**
 * If an incident began long before its last takeover, returns only the problems shortly before that
 * takeover: a cable that loses packets all day does not explain why a node dies in the evening.
 * Returns null if the incident is short, has no takeover, or none of those problems could have
 * caused it.
 */
function beforeTakeover(
  events: readonly TimedEvent[],
  trouble: readonly TimedEvent[],
): readonly TimedEvent[] | null {
  const taken = events.findLast(({ code }) => code === "ha.takeover")?.ms ?? -Infinity;
  if (taken - (trouble[0]?.ms ?? 0) <= TAKEOVER_MS) return null;
  const near = trouble.filter(({ ms }) => ms <= taken && taken - ms <= TAKEOVER_MS);
  return near.some(({ code }) => isFault(code)) ? near : null;
}

function incidentOf(events: readonly TimedEvent[]): Incident {
  const trouble = events.filter((event) => troubleIn(event) !== null);
  const early = beforeTakeover(events, trouble) ?? firstOf(trouble);
  const serious = early.filter((event) =>
    !isAside(event, early, events) && !isFromLoss(event, early, events) &&
    !isHarmless(event, early, events)
  );
  const first = serious.filter((event) => !serious.some((other) => isEffectOf(event, other)));
  // If two events are equally likely to be the root cause, prefer the one that this node observed
  // itself.
  const rank = (event: TimedEvent) =>
    2 * DEPTHS.indexOf(troubleIn(event) ?? "effect") + (event.node === null ? 0 : 1);
  // The sort is stable: among equally ranked events, the earliest is the cause.
  const [cause] = first.toSorted((a, b) => rank(a) - rank(b));
  if (cause === undefined) throw new Error("An incident contains at least one problem event");
  // Give advice only on an incident's root cause and its final effects, not on intermediate ones.
  const effects = trouble.filter((event) => troubleIn(event) === "effect");
  const prevention = [cause, ...effects].flatMap(({ code }) => preventionOf(code) ?? []);
  const id = Math.min(...events.map(({ seq }) => seq));
  return { id, events, cause, prevention: [...new Set(prevention)] };
}

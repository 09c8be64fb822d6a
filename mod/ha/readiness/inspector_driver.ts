/**
 * Keeps checking whether this host could start each resource. Facts are probed once for all
 * resources, and a resource is judged again only if one of its facts has changed. So at rest, this
 * costs one probe for each distinct fact, and tells the core nothing.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import type { HaEffect, HaEvent } from "../events.ts";
import { kindOfAction } from "../kinds.ts";
import { needProgram, needRoom } from "./files.ts";
import type { Finding, Inspection, InspectionPorts, Probe, Subject } from "./inspection.ts";
import { type HostInspector, UNCHECKED } from "./inspection.ts";
import type { Obstacle } from "./obstacle.ts";

/** Maximum number of probes that run a program at the same time. */
const PROGRAMS_MAX = 2;
/** Maximum number of obstacles that are kept for one resource. */
const OBSTACLES_MAX = 3;
/** With more findings than this, changes are collected until the probes have ended. */
const PROMPT_MAX = 64;

type InspectEffect = Extract<HaEffect, { readonly kind: "inspect" }>;

/** A probe, its latest result, and the resources that depend on it. */
interface Observation {
  readonly probe: Probe<unknown>;
  readonly users: Set<Entry>;
  fact: unknown;
  isRunning: boolean;
}

interface Entry {
  readonly subject: Subject;
  observations: ReadonlySet<Observation>;
}

export class InspectorDriver {
  readonly #ports: InspectionPorts;
  readonly #feed: (event: HaEvent) => void;
  readonly #own: HostInspector | undefined;
  readonly #entries = new Map<ResourceId, Entry>();
  readonly #observations = new Map<string, Observation>();
  readonly #findings = new Map<ResourceId, Finding>();
  /** The resources that must be judged again. */
  readonly #stale = new Set<Entry>();
  /** Probes that wait for their turn to run a program. */
  readonly #waiting = new Set<Observation>();
  #programs = 0;
  #running = 0;
  #node = "";
  #version = 0;
  #isBusy = false;
  #isNews = false;
  #unwatch: (() => void) | null = null;

  constructor(ports: InspectionPorts, feed: (event: HaEvent) => void, own?: HostInspector) {
    this.#ports = ports;
    this.#feed = feed;
    this.#own = own;
    own?.onChange(() => this.#onChange("announced"));
  }

  /** Called when resources were added, changed or removed. */
  define({ node, version, changed, removed }: InspectEffect): void {
    this.#work(() => {
      this.#node = node;
      this.#version = version;
      this.#isNews = true;
      // A user may have installed something just before defining a resource that shares it.
      if (changed.length > 0) this.#repeat("unready");
      for (const id of [...removed, ...changed.map(({ id }) => id)]) this.#forget(id);
      for (const subject of changed) {
        const entry: Entry = { subject, observations: new Set() };
        this.#entries.set(subject.id, entry);
        this.#findings.set(subject.id, UNCHECKED);
        this.#stale.add(entry);
      }
    });
  }

  /** Repeats the probes that are due: of all resources, or of those that are not ready. */
  sweep(scope: "all" | "unready"): void {
    this.#work(() => this.#repeat(scope), true);
  }

  reach({ tag, target }: Extract<HaEffect, { readonly kind: "reach" }>): void {
    this.#ports.inspection.reach?.(target, (isReached) => {
      this.#feed({ kind: "reached", tag, isReached });
    });
  }

  #repeat(scope: "all" | "unready"): void {
    for (const each of this.#observations.values()) {
      const { repeat } = each.probe;
      if (scope === "unready" && repeat === "if-unready") continue;
      if ((scope === "all" && repeat === "regularly") || this.#isUnready(each)) this.#start(each);
    }
  }

  #isUnready({ users }: Observation): boolean {
    return this.#findings.size > 0 &&
      users.values().some(({ subject }) => this.#findings.has(subject.id));
  }

  #onChange(repeat: "network" | "announced"): void {
    this.#work(() => {
      for (const each of this.#observations.values()) {
        if (each.probe.repeat === repeat) this.#start(each);
      }
    }, true);
  }

  /** Makes a change, judges the resources that it affects, and reports. Probes may re-enter. */
  #work(change: () => void, isUrgent = false): void {
    if (this.#isBusy) return change();
    this.#isBusy = true;
    change();
    for (const entry of this.#stale) {
      this.#stale.delete(entry);
      this.#judge(entry);
    }
    this.#isBusy = false;
    const isSettled = this.#running === 0 || this.#findings.size <= PROMPT_MAX;
    if (!this.#isNews || !(isSettled || isUrgent)) return;
    this.#isNews = false;
    this.#feed({
      kind: "inspected",
      version: this.#version,
      findings: [...this.#findings],
      ...(this.#ports.inspection.reach && { canReach: true }),
    });
  }

  #judge(entry: Entry): void {
    const { subject } = entry;
    const asked = new Set<Observation>();
    const obstacles: Obstacle[] = [];
    const doubts: string[] = [];
    inspect({
      subject,
      node: this.#node,
      ports: this.#ports,
      ask: <Fact>(probe: Probe<Fact>) => {
        const observation = this.#observe(probe as Probe<unknown>);
        observation.users.add(entry);
        asked.add(observation);
        return observation.fact as Fact | undefined;
      },
      lacks: (obstacle) => {
        if (obstacles.every(({ what }) => what !== obstacle.what)) obstacles.push(obstacle);
      },
      doubts: (why) => void doubts.push(why),
    }, this.#own);
    this.#release(entry, asked);
    const [doubt] = doubts;
    if (obstacles.length > 0) {
      return this.#note(subject.id, { obstacles: obstacles.slice(0, OBSTACLES_MAX), doubt: null });
    }
    // The former finding stays while a probe is under way, so that the verdict does not flicker.
    if (asked.values().some(({ fact }) => fact === undefined)) return;
    this.#note(subject.id, doubt === undefined ? undefined : { obstacles, doubt });
  }

  #note(id: ResourceId, finding: Finding | undefined): void {
    if (JSON.stringify(finding) === JSON.stringify(this.#findings.get(id))) return;
    if (finding === undefined) this.#findings.delete(id);
    else this.#findings.set(id, finding);
    this.#isNews = true;
  }

  #observe(probe: Probe<unknown>): Observation {
    const known = this.#observations.get(probe.key);
    if (known !== undefined) return known;
    const observation: Observation = { probe, users: new Set(), fact: undefined, isRunning: false };
    this.#observations.set(probe.key, observation);
    if (probe.repeat === "network") {
      this.#unwatch ??= this.#ports.address.watch(() => this.#onChange("network"));
    }
    this.#start(observation);
    return observation;
  }

  #start(observation: Observation): void {
    if (observation.isRunning) return;
    observation.isRunning = true;
    this.#running++;
    if (observation.probe.repeat !== "if-unready") return this.#run(observation, () => {});
    this.#waiting.add(observation);
    this.#runPrograms();
  }

  #runPrograms(): void {
    for (const observation of this.#waiting) {
      if (this.#programs >= PROGRAMS_MAX) return;
      this.#waiting.delete(observation);
      this.#programs++;
      this.#run(observation, () => {
        this.#programs--;
        this.#runPrograms();
      });
    }
  }

  #run(observation: Observation, then: () => void): void {
    observation.probe.run((fact) => {
      this.#work(() => {
        const { fact: before, users } = observation;
        observation.fact = fact;
        observation.isRunning = false;
        this.#running--;
        if (fact !== before && JSON.stringify(fact) !== JSON.stringify(before)) {
          for (const entry of users) this.#stale.add(entry);
        }
        then();
      });
    }, observation.fact);
  }

  #forget(id: ResourceId): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    this.#release(entry, new Set());
    this.#entries.delete(id);
    this.#findings.delete(id);
    this.#stale.delete(entry);
  }

  /** Drops the facts that a resource no longer asks for, unless another one does. */
  #release(entry: Entry, kept: ReadonlySet<Observation>): void {
    for (const each of entry.observations.difference(kept)) {
      each.users.delete(entry);
      if (each.users.size > 0) continue;
      this.#observations.delete(each.probe.key);
      if (this.#waiting.delete(each)) this.#running--;
      if (each.probe.repeat === "network") this.#endWatchIfIdle();
    }
    entry.observations = kept;
  }

  #endWatchIfIdle(): void {
    if (this.#observations.values().some(({ probe }) => probe.repeat === "network")) return;
    this.#unwatch?.();
    this.#unwatch = null;
  }
}

function inspect(host: Inspection, own?: HostInspector): void {
  const { subject: { id, action, isExcluded, usesDrbd }, ports } = host;
  if (isExcluded) return host.doubts("is excluded by a rule");
  if (own?.inspect(host) !== true) kindOfAction(action).inspect?.(action, host);
  needRoom(host);
  if (usesDrbd) {
    needProgram(host, "drbdadm", { path: ports.process.places.path, remedy: "install drbd-utils" });
  }
  if (ports.inspection.imposed === undefined) return;
  const imposed = host.ask<Obstacle | null>({
    key: `imposed ${id}`,
    repeat: "regularly",
    run: (done) => done(ports.inspection.imposed?.(id) ?? null),
  });
  if (imposed) host.lacks(imposed);
}

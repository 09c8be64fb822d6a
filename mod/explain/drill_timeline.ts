/**
 * Follows a drill in the status, and evaluates it. The operation and the command each keep a
 * timeline: the operation's outlives the command, and only the command's goes on without a quorum.
 * Pure.
 *
 * @module
 */
import type { Drill, DrillKind } from "../base/cluster/drill.ts";
import { formatMillis, type Millis } from "../base/time.ts";
import { timingOf } from "../base/timing.ts";
import type { StatusDocument } from "../node/view.ts";
import { isThere } from "../node/votes.ts";
import { profileOf } from "./standing.ts";

/**
 * The expected takeover of one resource, with the time from the node failure to the end of each
 * step.
 */
export interface Move {
  readonly id: string;
  readonly to: string;
  readonly detectedMs: Millis;
  readonly deadMs: Millis;
  readonly startedMs: Millis;
}

/** What is expected of a drill. */
export interface DrillPlan {
  readonly kind: DrillKind;
  readonly node: string;
  /** The resources that are running on the drill's target node. */
  readonly resources: readonly string[];
  readonly moves: readonly Move[];
  /** Why the node's resources will not move during the drill; null if they will. */
  readonly stays: string | null;
}

/** What went wrong, and how to fix it. */
export interface Lesson {
  readonly what: string;
  readonly fix: string;
}

/** A resource that was running on the drill's target node. */
export interface Service {
  readonly id: string;
  /** The node that took over the resource; null if none has. */
  readonly to: string | null;
  readonly startedMs: Millis | null;
}

/**
 * When the target node was found to be silent, was proven dead, and was back, each counted from the
 * beginning of the drill; null if that has not happened yet.
 */
export interface Phases {
  readonly detectedMs: Millis | null;
  readonly deadMs: Millis | null;
  readonly backMs: Millis | null;
}

/** How a node fails in a drill. */
export interface Away {
  readonly ms: Millis;
  /** The node's incarnation before the drill. */
  readonly boot: string | null;
  /** True if the node returns as a new incarnation. */
  readonly restarts: boolean;
  /**
   * How long the node can hang before its watchdog must have reset it; null if it has no watchdog
   * or the drill is not a hang.
   */
  readonly resetMs: Millis | null;
}

/** What a timeline has seen so far, as plain JSON. */
export interface Observed {
  readonly phases: Phases;
  readonly services: readonly Service[];
  readonly hasRestarted: boolean;
}

type Failure = Pick<Drill, "kind" | "node" | "boot" | "seconds" | "host">;

/** How long a node may take to return after a drill: longer if its host reboots. */
const BACK_MS = { daemon: 120_000, host: 1_800_000 } as const;

/** How long a drill is followed at most. */
export function limitOf({ kind, seconds, host }: Failure): Millis {
  return 1000 * seconds + (kind !== "cut" && host ? BACK_MS.host : BACK_MS.daemon);
}

/**
 * Describes how long the node is down in this drill, and whether its daemon restarts or its
 * watchdog resets it.
 */
export function awayIn(status: StatusDocument, { kind, node, boot, seconds }: Failure): Away {
  const { leaseMs, watchdogMs, slackMs } = timingOf(profileOf(status));
  const { armed } = status.nodes.find(({ name }) => name === node) ?? {};
  const resetMs = kind === "hang" && armed === true ? leaseMs + watchdogMs + slackMs : null;
  return { ms: 1000 * seconds, boot, restarts: kind === "kill", resetMs };
}

/** A takeover phase is too slow if it takes longer than `factor` × its expected time + `ms`. */
const SLOW = { factor: 1.25, ms: 3000 } as const;

/** The course of one drill. */
export class Timeline {
  readonly #plan: DrillPlan;
  readonly #away: Away;
  readonly #services = new Map<string, { readonly to: string; readonly startedMs: Millis }>();
  #detectedMs: Millis | null = null;
  #deadMs: Millis | null = null;
  #backMs: Millis | null = null;
  #hadQuorum = true;
  #hasRestarted = false;
  #last: StatusDocument | null = null;

  constructor(plan: DrillPlan, away: Away, observed: Observed | null = null) {
    this.#plan = plan;
    this.#away = away;
    if (observed === null) return;
    this.#detectedMs = observed.phases.detectedMs;
    this.#deadMs = observed.phases.deadMs;
    this.#backMs = observed.phases.backMs;
    this.#hasRestarted = observed.hasRestarted;
    for (const { id, to, startedMs } of observed.services) {
      if (to !== null && startedMs !== null) this.#services.set(id, { to, startedMs });
    }
  }

  get observed(): Observed {
    return { phases: this.phases, services: this.services, hasRestarted: this.#hasRestarted };
  }

  get phases(): Phases {
    return { detectedMs: this.#detectedMs, deadMs: this.#deadMs, backMs: this.#backMs };
  }

  get services(): readonly Service[] {
    return this.#plan.resources.map((id) => {
      return { id, ...(this.#services.get(id) ?? { to: null, startedMs: null }) };
    });
  }

  /** Records the cluster's status as observed `ms` milliseconds into the drill. */
  look(status: StatusDocument, ms: Millis): void {
    const { node: name, resources } = this.#plan;
    this.#last = status;
    const node = status.nodes.find((each) => each.name === name);
    const isHere = isThere(node?.state ?? "");
    if (!isHere) this.#detectedMs ??= ms;
    // A protected service does not wait for the padding, so its proof comes before the node's.
    const isTaken = status.resources.some(({ id, node: to }) =>
      resources.includes(id) && to !== null && to !== name
    );
    if (status.ha.dead.includes(name) || (isTaken && !isHere)) this.#deadMs ??= ms;
    // In a two-node cluster, the survivor has no quorum until the tie-break is over, so record a
    // loss of quorum only after the failed node should have been proven dead.
    const provenMs = this.#plan.moves[0]?.deadMs ?? Infinity;
    if (!status.quorate && ms > provenMs) this.#hadQuorum = false;
    for (const { id, state, node: to } of status.resources) {
      const isOver = state === "started" && to !== null && to !== name;
      if (isOver && resources.includes(id) && !this.#services.has(id)) {
        this.#services.set(id, { to, startedMs: ms });
      }
    }
    // A new incarnation means that the target node has restarted. If its incarnation is unknown,
    // assume no restart: that only means that no node is hearing from it.
    if ((node?.boot ?? this.#away.boot) !== this.#away.boot) this.#hasRestarted = true;
    const isReturned = this.#hasRestarted || (!this.#away.restarts && ms >= this.#away.ms);
    if (isHere && isReturned) this.#backMs ??= ms;
  }

  /** True once the node is back, and everything that should be running is running. */
  get isOver(): boolean {
    return this.#backMs !== null && this.#last !== null && this.#last.quorate &&
      this.#missing.length === 0;
  }

  get #missing() {
    return (this.#last?.resources ?? []).filter(({ wanted, state }) =>
      wanted === "started" && state !== "started"
    );
  }

  /** What went wrong; empty if the drill went as expected. */
  lessons(): readonly Lesson[] {
    const { node, moves } = this.#plan;
    const found: Lesson[] = [];
    const add = (what: string, fix: string) => void found.push({ what, fix });
    if (!this.#hadQuorum) {
      add(
        "the other nodes lost their quorum",
        "add a third vote with pentad storage witness set PLACE",
      );
    }
    for (const move of moves) {
      const { id, to, startedMs, deadMs } = move;
      const real = this.#services.get(id);
      // Expect no takeover if the node was back before its death could be proven.
      if (real === undefined && (this.#backMs ?? Infinity) < deadMs) continue;
      if (real === undefined) {
        add(`${id} did not start on another node`, `pentad explain ${id}`);
        continue;
      }
      const ownMs = real.startedMs - this.#turnOf(real.startedMs, move);
      if (isSlow(ownMs, startedMs - deadMs)) {
        const what = `${id} took ${formatMillis(ownMs)} to start on ${real.to ?? to}`;
        add(what, `check what it was waiting for with pentad ha log ${id}`);
      }
    }
    const wasMeantToMove = this.#away.restarts &&
      moves.some(({ id, deadMs }) =>
        !this.#services.has(id) && (this.#backMs ?? Infinity) < deadMs && deadMs <= this.#away.ms
      );
    if (wasMeantToMove) {
      add(
        `${node} was back before its death was proven, so the takeover was not tried`,
        `run pentad drill kill ${node} --keep-host`,
      );
    }
    const [first] = moves;
    if (first !== undefined && this.#deadMs !== null && isSlow(this.#deadMs, first.deadMs)) {
      const what = `proving that ${node} is dead took ${formatMillis(this.#deadMs)} instead of ` +
        formatMillis(first.deadMs);
      add(what, `pentad explain ${node}`);
    }
    if (moves.length > 0 && this.#detectedMs === null && !this.#hasRestarted) {
      return [{
        what: `${node} did not fail`,
        fix: `run pentad events on ${node} to find out why`,
      }];
    }
    return [...found, ...this.lessonsAtEnd()];
  }

  /**
   * When a resource could begin its start, which ended at `realMs`: after its proof, and after the
   * resources before it. The members of a group would otherwise each be blamed for all earlier ones.
   */
  #turnOf(realMs: Millis, move: Move): Millis {
    const { moves } = this.#plan;
    const afterFirstProofMs = move.deadMs - Math.min(...moves.map(({ deadMs }) => deadMs));
    const provenMs = this.#deadMs === null ? realMs : this.#deadMs + afterFirstProofMs;
    const earlier = moves.filter(({ startedMs }) => startedMs <= move.startedMs)
      .map(({ id }) => this.#services.get(id)?.startedMs ?? realMs).filter((ms) => ms < realMs);
    return Math.max(provenMs, ...earlier);
  }

  /** The lessons that the last status shows, even if nobody has watched the takeover. */
  lessonsAtEnd(): readonly Lesson[] {
    const { node } = this.#plan;
    const { resetMs, ms } = this.#away;
    const found: Lesson[] = [];
    const add = (what: string, fix: string) => void found.push({ what, fix });
    if (resetMs !== null && ms > resetMs && this.#backMs !== null && !this.#hasRestarted) {
      add(`${node} was not reset by its watchdog`, `run pentad check on ${node}`);
    }
    if (this.#backMs === null) {
      add(`${node} has not come back`, `check its console, and run journalctl -u pentad there`);
    }
    for (const { id, state } of this.#missing) add(`${id} is ${state}`, `pentad explain ${id}`);
    return found;
  }
}

function isSlow(real: Millis, expected: Millis): boolean {
  return real > SLOW.factor * expected + SLOW.ms;
}

/** Says how far the drill has come. */
export function stageOf({ phases, services }: Timeline, node: string): string {
  const moved = services.filter(({ to }) => to !== null);
  if (phases.backMs !== null) return `${node} is back`;
  if (moved.length > 0) {
    const next = moved.length < services.length ? "" : `; waiting for ${node} to come back`;
    return `running again: ${moved.map(({ id, to }) => `${id} on ${to}`).join(", ")}${next}`;
  }
  if (phases.deadMs !== null) return `${node} is proven dead`;
  return phases.detectedMs === null ? `${node} still counts as online` : `${node} is silent`;
}

/** Summarizes the result for the event log, for example `worked, 61 s`. */
export function resultOf(
  { services, phases }: Pick<Timeline, "services" | "phases">,
  lessons: readonly Lesson[],
): string {
  const [first] = lessons;
  if (first !== undefined) return `did not go as expected: ${first.what}`;
  const last = Math.max(0, ...services.map(({ startedMs }) => startedMs ?? 0));
  if (last > 0) return `worked, ${Math.round(last / 1000)} s`;
  const seconds = Math.round((phases.backMs ?? 0) / 1000);
  return `worked: the node was back after ${seconds} s, and nothing had to move`;
}

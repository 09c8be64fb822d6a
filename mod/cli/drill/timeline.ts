/** Monitors a drill from another node, and evaluates it. Pure. @module */
import { formatMillis, type Millis } from "../../base/time.ts";
import { isThere } from "../../explain/mod.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { DrillPlan } from "./plan.ts";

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

  constructor(plan: DrillPlan, away: Away) {
    this.#plan = plan;
    this.#away = away;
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
    if (status.ha.dead.includes(name)) this.#deadMs ??= ms;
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
    for (const { id, to, startedMs, deadMs } of moves) {
      const real = this.#services.get(id);
      // Expect no takeover if the node was back before its death could be proven.
      if (real === undefined && (this.#backMs ?? Infinity) < deadMs) continue;
      if (real === undefined) {
        add(`${id} did not start on another node`, `pentad explain ${id}`);
        continue;
      }
      const proof = [this.#deadMs ?? real.startedMs, deadMs] as const;
      const start = [real.startedMs - proof[0], startedMs - deadMs] as const;
      if (isSlow(...start)) {
        const what = `${id} took ${formatMillis(start[0])} to start on ${real.to ?? to}`;
        add(what, `check what it was waiting for with pentad ha log ${id}`);
      }
    }
    const [first] = moves;
    if (first !== undefined && this.#deadMs !== null && isSlow(this.#deadMs, first.deadMs)) {
      const what = `proving that ${node} is dead took ${formatMillis(this.#deadMs)} instead of ` +
        formatMillis(first.deadMs);
      add(what, `pentad explain ${node}`);
    }
    const { resetMs, ms } = this.#away;
    if (moves.length > 0 && this.#detectedMs === null && !this.#hasRestarted) {
      return [{
        what: `${node} did not fail`,
        fix: `run pentad events on ${node} to find out why`,
      }];
    }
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

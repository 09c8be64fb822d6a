/** What happens in a run about a pair, and the text in which an order of events is written. @module */
import { assert } from "../../../../mod/base/assert.ts";
import { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import type { SimEngine } from "../databases/servers.ts";
import { CALM, type WorldOptions } from "../../../../mod/sim/options.ts";
import { type HostRole, ROLES, TOGGLES } from "./topology.ts";

/** What can happen to one host besides a power cut; `DESIGN.md` describes each. */
export const HOST_ACTIONS = ["crash", "restart", "stall", "hang", "shutdown"] as const;
export type HostAction = typeof HOST_ACTIONS[number];

export const OVERRULINGS = [
  "confirm-dead",
  "accept-loss",
  "force-single",
  "replace-witness",
] as const;
export type Overruling = typeof OVERRULINGS[number];

const EVENTS = [
  ...TOGGLES,
  ...HOST_ACTIONS.flatMap((action) => ROLES.map((role) => `${action}-${role}` as const)),
  ...OVERRULINGS,
  "fail",
  "move",
  "snapshot",
  "restore",
  "rollback",
  "upgrade",
] as const;
export type PairEvent = typeof EVENTS[number];

/** Events that happen at the same moment. Without a wait, the pair then gets time to settle. */
export interface PairStep {
  readonly events: readonly PairEvent[];
  readonly waitMs?: Millis;
  /** The next step strikes as soon as the hosts have logged or stored this many things. */
  readonly reactions?: number;
}

export const SERVICE_KINDS = ["disk", "database", "plain"] as const;
export type ServiceKind = typeof SERVICE_KINDS[number];

export interface PairPlan {
  readonly seed: number;
  readonly hasWitness: boolean;
  /** The index of the active host. Ties go to the lower one. */
  readonly active: number;
  /** Where each service begins. */
  readonly services: Partial<Record<ServiceKind, HostRole>>;
  readonly engine: SimEngine;
  /** Whether calls to a witness that is away fail at once, or get no answer. */
  readonly witnessPath: "failing" | "hung";
  /** The hosts that run the last release until `upgrade`. */
  readonly released: readonly HostRole[];
  readonly world: Partial<WorldOptions>;
  readonly steps: readonly PairStep[];
}

/** Returns a plan without steps, in which the seed decides the layout and nothing fails by chance. */
export function drawLayout(seed: number): PairPlan {
  const prng = new Prng(seed * 64 + 30);
  const database = prng.chance(0.25) ? "standby" : "active";
  const plain = prng.pick([undefined, undefined, ...ROLES]);
  return {
    seed,
    hasWitness: true,
    active: prng.between(0, 1),
    services: { disk: "active", database, ...plain && { plain } },
    engine: prng.chance(0.3) ? "mariadb" : "postgresql",
    witnessPath: prng.chance(0.5) ? "failing" : "hung",
    released: [],
    world: { ...CALM, pollScale: 10, diskCrashTorn: 0, rebootMs: [2000, 8000] },
    steps: [],
  };
}

/** Reads an order such as `witness:3000 standby+link@4 witness`: `:` gives a wait, `@` reactions. */
export function parseOrder(text: string): PairStep[] {
  return text.split(/\s+/).filter((word) => word !== "").map((word) => {
    const [, names = "", waitMs, reactions] = /^(.*?)(?::(\d+)|@(\d+))?$/.exec(word) ?? [];
    const events = names.split("+").map((name) => {
      const event = EVENTS.find((each) => each === name);
      assert(event !== undefined, `"${name}" is one of ${EVENTS.join(", ")}`);
      return event;
    });
    if (waitMs !== undefined) return { events, waitMs: Number(waitMs) };
    return reactions === undefined ? { events } : { events, reactions: Number(reactions) };
  });
}

/** Formats steps for {@link parseOrder}. */
export function printOrder(steps: readonly PairStep[]): string {
  return steps.map(({ events, waitMs, reactions }) => {
    const names = events.join("+");
    if (waitMs !== undefined) return `${names}:${waitMs}`;
    return reactions === undefined ? names : `${names}@${reactions}`;
  }).join(" ");
}

/** Draws a run about a health check: its definition, and what happens to its probes. @module */
import { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import type { ClusterShape } from "../../../../mod/sim/cluster.ts";
import { pick } from "../pick.ts";

/** Something that happens while the cluster is otherwise calm. Lists have one value for each node. */
export type Episode =
  /** All nodes fail and recover, each a little later than the first. */
  | {
    readonly kind: "outage";
    readonly downMs: readonly Millis[];
    readonly upMs: readonly Millis[];
  }
  | { readonly kind: "restart"; readonly node: number }
  /** The node that runs the resources fails for a while. */
  | { readonly kind: "failure" }
  /** The nodes that have a rhythm fail and pass in turn. */
  | { readonly kind: "flapping"; readonly rhythms: readonly (Rhythm | null)[] };

export interface Rhythm {
  readonly upMs: Millis;
  readonly downMs: Millis;
}

/** One blow of the last part of a run, in which anything may happen at any time. */
export interface Blow {
  readonly at: Millis;
  readonly node: number;
  readonly what: "passes" | "fails" | "hangs" | "missing" | "crash" | "power" | "pause";
}

export interface HealthPlan {
  readonly seed: number;
  readonly shape: ClusterShape;
  readonly check: {
    /** `carrier`: there is no check, but an address needs the carrier of its interface. */
    readonly kind: "command" | "link" | "carrier";
    readonly intervalMs: Millis;
    readonly rise: number;
    readonly fall: number;
    readonly weight: number | null;
    /** True if a successful probe takes most of its timeout. */
    readonly isSlow: boolean;
  };
  /** True if a rule prefers the first node to the second, and that to the third. */
  readonly hasPriorities: boolean;
  readonly episodes: readonly Episode[];
  readonly blows: readonly Blow[];
  /** The only node that passes in the end. */
  readonly survivor: number;
}

export const BLOWS_MS: Millis = 15_000;
const BLOWS = [
  "passes",
  "passes",
  "fails",
  "fails",
  "hangs",
  "missing",
  "crash",
  "power",
  "pause",
] as const;

/** The check that a carrier behaves like. */
const CARRIER = {
  kind: "carrier",
  intervalMs: 2000,
  rise: 1,
  fall: 1,
  weight: null,
  isSlow: false,
} as const;

export function drawHealth(seed: number): HealthPlan {
  const prng = new Prng(seed);
  const nodes = seed % 2 === 0 ? 3 : 2;
  const kind = pick(prng, ["command", "command", "command", "link", "carrier"] as const);
  const check = kind === "carrier" ? CARRIER : {
    kind,
    intervalMs: pick(prng, [250, 500]),
    rise: pick(prng, [1, 2, 3]),
    fall: pick(prng, [1, 2, 3]),
    weight: pick(prng, [null, null, 50, -50]),
    isSlow: kind === "command" && prng.chance(0.4),
  } as const;
  const indexes = Array.from({ length: nodes }, (_, at) => at);
  const blows = Array.from({ length: 12 }, () => ({
    at: Math.round(BLOWS_MS * prng.fraction()),
    node: pick(prng, indexes),
    what: pick(prng, BLOWS),
  }));
  return {
    seed,
    shape: { nodes, witness: nodes === 2, profile: "fast" },
    check,
    hasPriorities: prng.chance(0.5),
    episodes: drawEpisodes(prng, check, indexes),
    blows,
    survivor: pick(prng, indexes),
  };
}

function drawEpisodes(prng: Prng, check: HealthPlan["check"], nodes: readonly number[]): Episode[] {
  const { kind, intervalMs, rise, fall } = check;
  const upTo = (ms: Millis) => Math.round(ms * prng.fraction());
  // The difference between nodes that the manual promises to tolerate.
  const spreadMs = fall > 1 ? (fall - 1) * intervalMs : intervalMs / (kind === "command" ? 4 : 2);
  const downMs = nodes.map(() => upTo(0.9 * spreadMs));
  // Each phase is long enough to be noticed, and the passing one is shorter than the first hold.
  const rhythm = () => ({
    upMs: (kind === "carrier" ? 2200 : (rise + 1) * intervalMs) + upTo(800),
    downMs: (kind === "carrier" ? 1200 : (fall + 1) * intervalMs) + upTo(800),
  });
  return [
    { kind: "outage", downMs, upMs: nodes.map(() => upTo(1800)) },
    { kind: "restart", node: pick(prng, nodes) },
    { kind: "failure" },
    { kind: "flapping", rhythms: nodes.map(() => prng.chance(0.7) ? rhythm() : null) },
  ];
}

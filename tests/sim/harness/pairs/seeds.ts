/**
 * Generates, from a seed, what the enumeration leaves out: events that strike while the pair is still
 * reacting, and all events but losses and returns. Each seed has one theme, because events that are
 * drawn independently would hardly ever reach the state in which an image or a command is dangerous.
 *
 * @module
 */
import { Prng } from "../../../../mod/base/prng.ts";
import { drawLayout, type PairEvent, type PairPlan, type PairStep, parseOrder } from "./plan.ts";
import { LINK_FLAWS, PARTS, peerOf, ROLES } from "./topology.ts";

const THEMES = [
  "timing",
  "release",
  "pause",
  "links",
  "daemons",
  "planned",
  "images",
  "rollback",
  "versions",
  "commands",
] as const;

const LOSSES: readonly PairEvent[] = [...PARTS, "link", "witness", "switch", "switch", "site"];
const DAEMON_FAULTS = (["crash", "crash", "restart", "stall", "hang"] as const)
  .flatMap((action) => ROLES.map((role) => `${action}-${role}` as const));
/** The losses after which the active host becomes a sole owner. */
const DEGRADATIONS: readonly PairEvent[] = ["witness", "standby", "active-link", "standby-link"];
/** The faults that leave the witness to the other host. */
const ISOLATIONS = [
  "link+active-link",
  "mute-standby+active-link",
  "udp+active-link",
  "active",
  "switch",
  "link",
];

/** Returns the plan of a seed. Its last digit is the index of its theme. */
export function drawPair(seed: number): PairPlan {
  const prng = new Prng(seed * 64 + 31);
  const layout = drawLayout(seed);
  const theme = THEMES[seed % THEMES.length] ?? "timing";
  const first = prng.pick(ROLES) ?? "active";
  const released = prng.chance(0.7) ? [first] : [first, peerOf(first)];
  const needsWitness = ["release", "pause", "images", "rollback"].includes(theme);

  return {
    ...layout,
    hasWitness: needsWitness || prng.chance(0.85),
    released: theme === "versions" ? released : [],
    world: {
      ...layout.world,
      netLoss: prng.chance(0.3) ? 0.005 : 0,
      netDelayMs: [0.1, prng.chance(0.2) ? 20 : 2],
      diskCallMs: [0.5, prng.chance(0.2) ? 30 : 4],
      diskOwnNexuses: prng.chance(0.5),
      databaseCommitMs: [0.3, prng.chance(0.3) ? 80 : 6],
    },
    steps: new Themes(prng)[theme](),
  };
}

/** Draws the steps of each theme. */
class Themes {
  readonly #prng: Prng;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  timing(): PairStep[] {
    return this.#mix([], 4);
  }

  /** The fault strikes while the sole owner gains its right, or gives it up. */
  release(): PairStep[] {
    const events = [this.#pick(DEGRADATIONS)];
    const before = this.#prng.chance(0.7) ? [{ events }] : [];
    return [...before, this.#hurry(events), ...this.#oneOf(...ISOLATIONS), ...this.#mix([], 1)];
  }

  /** A link returns at about the time when the services pause, or are taken over. */
  pause(): PairStep[] {
    const outage = parseOrder(`switch:${this.#prng.between(5000, 16_000)}`);
    const back = this.#pick(["switch", "link", "active-link", "standby-link"]);
    return [...outage, this.#hurry([back]), ...this.#mix(["crash-active", "link", "switch"], 2)];
  }

  links(): PairStep[] {
    return [...this.#mix([], 1), this.#time([this.#pick(LINK_FLAWS)]), ...this.#mix(LINK_FLAWS, 2)];
  }

  daemons(): PairStep[] {
    const events = [this.#pick(DEGRADATIONS)];
    return [this.#time(events), ...this.#mix(DAEMON_FAULTS, 3), ...this.#oneOf("", "fail")];
  }

  planned(): PairStep[] {
    return [
      ...this.#oneOf("", "witness"),
      ...this.#mix(["move", "shutdown-active", "shutdown-standby"], 3),
    ];
  }

  /** The image dates from a time as sole owner, and boots after the other host has taken over. */
  images(): PairStep[] {
    const loss = this.#pick(DEGRADATIONS);
    const role = this.#prng.chance(0.8) ? "active" : "standby";
    return [
      ...parseOrder(`${loss} snapshot:0 ${loss} ${role} restore:0`),
      ...this.#oneOf(role, `${role}+link`, `${role}+switch`, `${role}+${peerOf(role)}`),
      ...this.#mix([], 1),
    ];
  }

  rollback(): PairStep[] {
    return [
      ...parseOrder("snapshot:4000"),
      ...this.#mix([], 1),
      this.#time(["rollback"]),
      ...this.#mix([], 2),
    ];
  }

  versions(): PairStep[] {
    return [
      ...this.#mix([], 2),
      ...this.#oneOf("", "upgrade"),
      ...this.#mix(["move", "upgrade"], 2),
    ];
  }

  commands(): PairStep[] {
    if (this.#prng.chance(0.2)) {
      return [...this.#mix([], 2), this.#time(["replace-witness"]), ...this.#mix([], 1)];
    }
    return [
      ...this.#oneOf(
        "active-link link",
        "active-link active",
        "witness link",
        "link+standby-link",
        "switch",
      ),
      ...this.#oneOf("force-single:3000"),
      ...this.#oneOf("accept-loss", "confirm-dead", "accept-loss confirm-dead:12000 accept-loss"),
    ];
  }

  /** Draws steps, half of them from `special` if that has any. A lost part often returns at once. */
  #mix(special: readonly PairEvent[], count: number): PairStep[] {
    const losses: PairEvent[] = [];
    return Array.from({ length: count }, () => {
      if (special.length > 0 && this.#prng.chance(0.5)) return this.#time([this.#pick(special)]);
      const event = this.#pick(losses.length > 0 && this.#prng.chance(0.3) ? losses : LOSSES);
      losses.push(event);
      return this.#time([event]);
    });
  }

  #time(events: readonly PairEvent[]): PairStep {
    return this.#prng.chance(0.3) ? { events } : this.#hurry(events);
  }

  #hurry(events: readonly PairEvent[]): PairStep {
    if (this.#prng.chance(0.3)) return { events, waitMs: this.#prng.between(0, 14_000) };
    return { events, reactions: this.#prng.between(1, this.#prng.pick([12, 25, 50]) ?? 1) };
  }

  #oneOf(...orders: readonly string[]): PairStep[] {
    return parseOrder(this.#prng.pick(orders) ?? "");
  }

  #pick(events: readonly PairEvent[]): PairEvent {
    return this.#prng.pick(events) ?? "link";
  }
}

/** Draws a run about an address that expires with its node's lease. @module */
import { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { type ProfileName, type Timing, timingOf } from "../../../../mod/base/timing.ts";
import type { ClusterShape } from "../../../../mod/sim/cluster.ts";
import { pick } from "../pick.ts";

/** What happens first, while all is well. Only `power` may cost the holder its address. */
export type Trial = "power" | "restart" | "crash" | "pause" | "peer" | "disarmed";

/** What precedes a failure of the holder, and may leave its address permanent. */
export type Prelude =
  | "none"
  /** Its daemon announces a restart, and is replaced by one of this version. */
  | "upgrade"
  /** Its daemon crashes, and is replaced by one of a released version. */
  | "downgrade"
  /** HA is disarmed, and armed again after the failure has begun, or before. */
  | "disarm"
  | "rearm"
  | "profile"
  /** Its kernel refuses renewals from the time that HA is disarmed. */
  | "refusal";

/** A failure of the node that holds the address. */
export interface Storm {
  readonly prelude: Prelude;
  /** Time from the prelude until the cut. */
  readonly afterMs: Millis;
  /** `some`: it is cut off from some nodes; `halves`: after a while, it hears one node again. */
  readonly cut: "none" | "both" | "outgoing" | "incoming" | "some" | "halves";
  readonly cutMs: Millis;
  /** `hang` stops daemon and keeper; `stall` does so in the middle of a renewal, and again after it. */
  readonly blow: "none" | "hang" | "stall" | "pause" | "crash" | "power";
  /** Time from the cut until the blow; for `stall`, the length of the first stop. */
  readonly gapMs: Millis;
  readonly blowMs: Millis;
  /** What happens to another node meanwhile. */
  readonly aside: "none" | "crash" | "pause" | "power";
  readonly asideAtMs: Millis;
}

export interface AddressPlan {
  readonly seed: number;
  readonly shape: ClusterShape;
  /** `bound`: the address is in a group with a process, which has no fence of its own. */
  readonly layout: "alone" | "two" | "follows" | "bound";
  readonly trials: readonly Trial[];
  readonly storms: readonly Storm[];
}

const SHAPES = [
  { nodes: 3, witness: false },
  { nodes: 2, witness: true },
  { nodes: 3, witness: false },
  { nodes: 2, witness: true, home: true },
  { nodes: 4, witness: false },
  { nodes: 3, witness: false },
  { nodes: 2, witness: false },
] as const;
const PRELUDES = [
  "none",
  "none",
  "none",
  "none",
  "upgrade",
  "downgrade",
  "disarm",
  "rearm",
  "profile",
  "refusal",
] as const;
const CUTS = ["none", "both", "both", "both", "outgoing", "incoming", "some"] as const;
const BLOWS = [
  "none",
  "hang",
  "hang",
  "hang",
  "stall",
  "stall",
  "pause",
  "crash",
  "power",
] as const;
const TRIALS = ["power", "restart", "crash", "pause", "peer", "disarmed"] as const;

export function drawAddresses(seed: number): AddressPlan {
  const prng = new Prng(seed);
  const profile = pick<ProfileName>(prng, ["fast", "standard"]);
  const shape = { ...SHAPES[seed % SHAPES.length] ?? SHAPES[0], profile };
  return {
    seed,
    shape,
    layout: pick(prng, ["alone", "alone", "two", "follows", "bound"]),
    trials: prng.chance(0.3) ? [pick(prng, TRIALS)] : [],
    storms: Array.from(
      { length: prng.chance(0.2) ? 2 : 1 },
      () => drawStorm(prng, shape, timingOf(profile)),
    ),
  };
}

function drawStorm(prng: Prng, { nodes }: ClusterShape, timing: Timing): Storm {
  const { leaseMs, addressGoneMs, beatMs } = timing;
  const upTo = (ms: Millis) => Math.round(ms * prng.fraction());
  const lengthMs = () => prng.chance(0.25) ? upTo(addressGoneMs) : addressGoneMs + upTo(leaseMs);
  const isHalved = nodes === 4 && prng.chance(0.4);
  return {
    prelude: isHalved ? "none" : pick(prng, PRELUDES),
    afterMs: upTo(prng.chance(0.5) ? 3 * beatMs : 1.5 * leaseMs),
    cut: isHalved ? "halves" : pick(prng, CUTS),
    cutMs: lengthMs(),
    blow: isHalved ? "crash" : pick(prng, BLOWS),
    // The later a host hangs, the longer its watchdog leaves the address to the kernel.
    gapMs: leaseMs - upTo(prng.chance(0.7) ? 3 * beatMs : leaseMs),
    blowMs: lengthMs(),
    aside: pick(prng, ["none", "none", "none", "crash", "pause", "power"]),
    asideAtMs: upTo(addressGoneMs),
  };
}

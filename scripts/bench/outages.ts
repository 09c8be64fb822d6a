/** What the benchmarks of takeovers share: which cases to measure, and how to report them. @module */
import { PROFILE_NAMES, type ProfileName } from "../../mod/base/timing.ts";
import { boardMissing } from "../../tests/host/ipmi_board.ts";
import { percentile, row } from "./machine_limits.ts";

const PROOFS = ["disk", "device", "wait"] as const;
const PROOF_TITLES = { disk: "shared disk", device: "fence device", wait: "by waiting" } as const;
/** With the profile `standard`, a takeover may take a minute, so it is measured less often. */
const DEATHS = { standard: 5, fast: 50, quiet: 50 } as const;

/** One part of the measurement. */
export interface Part {
  readonly profile: ProfileName;
  readonly proof: typeof PROOFS[number];
  readonly deaths: number;
}

/** The duration of an outage, and the proof and the phases of its takeover. */
export interface Outage {
  readonly ms: number;
  readonly phases: string;
}

/**
 * Measures with all profiles and proofs. `words` may select profiles and proofs by name, and give
 * the number of node failures.
 */
export async function measureParts(
  words: readonly string[],
  measure: (part: Part) => Promise<void>,
): Promise<void> {
  const chosen = <Name extends string>(names: readonly Name[]) =>
    names.some((name) => words.includes(name))
      ? names.filter((name) => words.includes(name))
      : names;
  const deaths = words.map(Number).find((each) => each > 0);
  const missing = boardMissing();
  for (const profile of chosen(PROFILE_NAMES)) {
    for (const proof of chosen(PROOFS)) {
      const part = { profile, proof, deaths: deaths ?? DEATHS[profile] };
      if (proof === "device" && missing !== null) row(titleOf(part), missing);
      else await measure(part);
    }
  }
}

export function titleOf({ profile, proof }: Part): string {
  return `${profile}, ${PROOF_TITLES[proof]}`;
}

/** Returns the proof and the phases of the last takeover in a manager's log; null if it has none. */
export function phasesIn(log: string): string | null {
  return log.match(/proof=\S+ detect=.*?start=\S+/g)?.at(-1) ?? null;
}

export function describe({ ms, phases }: Outage): string {
  return `${(ms / 1000).toFixed(2)} s (${phases})`;
}

/** Prints the median and the worst outage, if there are any. */
export function printOutages(title: string, outages: readonly Outage[]): void {
  const times = outages.map(({ ms }) => ms);
  for (const [name, p] of [[`${title}: down for`, 0.5], ["  at worst", 1]] as const) {
    const outage = outages.find(({ ms }) => ms === percentile(times, p));
    if (outage !== undefined) row(name, `${p < 1 ? "p50 " : ""}${describe(outage)}`);
  }
}

/**
 * Summarizes the takeovers in a simulation: how long each took, and how the old node was proven
 * dead. Pure.
 *
 * @module
 */
import { outlookText } from "../../base/cluster/death_outlook.ts";
import { OWN_PROOFS } from "../../base/cluster/death_proof.ts";
import { formatMillis } from "../../base/time.ts";
import type { Simulation } from "../../sim/simulation.ts";
import { wordOf } from "../../explain/mod.ts";

const TAKEOVER = /^takeover: .* from=(\S+), .* proof=(\S+), detect=([\d.]+)s fence=([\d.]+)s/;

/**
 * Returns one line for each resource that a fence of its own has freed, for each node that was proven
 * dead, and for each whose death is still unproven at the end.
 */
export function takeoverLines({ lines, resources }: Simulation): readonly string[] {
  const proven = lines.flatMap(({ at, text, because }) => {
    const [, name, proof] = /^node (\S+)=dead, proof=(\S+)/.exec(text) ?? [];
    if (at < 0 || name === undefined || proof === undefined) return [];
    const ms = Number(because?.args.ms ?? 0);
    const how = proof === "confirmed"
      ? " after an administrator confirmed its death"
      : ms > 0
      ? ` after ${formatMillis(ms)}`
      : "";
    return [`takeover from ${name}${how} (proof: ${proof})`];
  });
  const early = lines.flatMap(({ at, text, because }) => {
    const [, name, proof, detect, fence] = TAKEOVER.exec(text) ?? [];
    if (at < 0 || !OWN_PROOFS.some((each) => each === proof)) return [];
    const took = formatMillis(1000 * (Number(detect) + Number(fence)));
    return [`takeover of ${because?.args.id} from ${name} after ${took} (proof: ${proof})`];
  });
  const waiting = resources.filter(({ state }) => state === "fence").map(({ node }) => node);
  const never = [...new Set(waiting)].filter((node) => node !== null)
    .map((node) => `takeover from ${node} ${outlookText([], wordOf(node))}`);
  return [...new Set([...early, ...proven, ...never])];
}

/**
 * How long a takeover takes with each of the ways in which this cluster can prove a node's death.
 * Pure.
 *
 * @module
 */
import { predates } from "../base/build/build.ts";
import {
  gateProofTime,
  ownProofTimes,
  type ProofTime,
  proofTimes,
} from "../base/cluster/death_outlook.ts";
import { profileNamed, type Timing, timingOf } from "../base/timing.ts";
import type { NodeStatus, Overview } from "./view.ts";

/** One way of proving that a node is dead, how long it takes, and the nodes it works for. */
export interface TakeoverTime extends ProofTime {
  readonly nodes: readonly string[];
}

/**
 * Returns the ways in which the cluster can prove a node's death, fastest first; empty on a host
 * that is not a member.
 */
export function takeoverTimes(
  { cluster, nodes }: Pick<Overview, "cluster" | "nodes">,
): readonly TakeoverTime[] {
  if (cluster === null) return [];
  const timing = timingOf(profileNamed(cluster.profile));
  const found = new Map<string, TakeoverTime>();
  for (const node of nodes) {
    for (const time of [...timesOf(node, timing), ...ownTimesOf(node, timing)]) {
      const key = `${time.proof} ${time.value}`;
      const names = found.get(key)?.nodes ?? [];
      found.set(key, { ...time, nodes: [...names, node.name] });
    }
  }
  return [...found.values()].sort((a, b) => a.value - b.value);
}

function ownTimesOf(
  { proofs = [], version, protected_padding: padding }: NodeStatus,
  timing: Timing,
): readonly ProofTime[] {
  const isRecent = version !== undefined && !predates(version, "0.2.0");
  const isArmed = proofs.some(({ proof }) => proof === "wait");
  if (!isArmed || !isRecent) return [];

  const times = ownProofTimes(timing, padding === false);
  return predates(version, "0.5.0") ? times : [...times, gateProofTime(timing)];
}

function timesOf(
  { proofs = [], disk_pulse_s: pulse, dead_in_ms: deadIn, self, padding }: NodeStatus,
  timing: Timing,
): readonly ProofTime[] {
  const has = (proof: string) => proofs.find((each) => each.proof === proof);
  const agent = has("fence-agent");
  // The time left until a fence agent would prove a node dead (`in_ms`) gives the full duration of
  // fencing only if the node is not silent yet. For a silent node, part of it has already passed.
  const isWhole = self || deadIn === null;
  return proofTimes({
    armed: has("wait") !== undefined,
    isUnpadded: padding === false,
    disks: pulse !== null,
    fences: has("storage") !== undefined,
    fenceAgentMs: agent === undefined || !isWhole ? null : agent.in_ms - timing.deadMs,
  }, timing);
}

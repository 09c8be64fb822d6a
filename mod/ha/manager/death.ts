/**
 * Decides whether a silent node is dead. Each proof rests on what this node heard, and never on the
 * silent node's clock; see "Which mechanism covers which death" in `DESIGN.md`.
 *
 * @module
 */
import { hasShortWatchdog, waitMsOf } from "../../base/padding.ts";
import type { OwnProof } from "../../base/cluster/death_proof.ts";
import type { BootId } from "../../base/id.ts";
import type { Instant, Millis } from "../../base/time.ts";
import type { Timing } from "../../base/timing.ts";
import type { DeathProof, LastWords, MemberHealth } from "../../streams.ts";

/** A node's shutdown marker, and when this node received it. */
export interface Words {
  readonly words: LastWords;
  readonly boot: BootId;
  readonly at: Instant;
}

/** The evidence that a silent node in state `fence` is dead. */
export interface Evidence {
  readonly health: MemberHealth;
  /**
   * When this node learned that the manager had barred the silent node from starting resources;
   * `NEVER` if it has not been barred.
   */
  readonly fencedSince: Instant;
  /**
   * True if the node had a watchdog, according to its own heartbeats or to an earlier manager's
   * record.
   */
  readonly armed: boolean;
  /** True if the cluster has chosen to wait only for the lease and the watchdog. */
  readonly isPaddingOff?: boolean;
  /**
   * True if HA was disarmed and the node may run resources without a lease, so that no amount of
   * silence proves that they have stopped.
   */
  readonly unguarded: boolean;
  /** The shutdown marker that the node left on the disk or sent to the manager. */
  readonly words: Words | null;
  readonly confirmed: boolean;
  /**
   * When the node's fence devices were queried and reported it powered off; null if they have not
   * reported that.
   */
  readonly offAt: Instant | null;
  /**
   * True if the node's SCSI registration was removed from every shared disk that the resource uses,
   * so that the node cannot write to them.
   */
  readonly storageFenced: boolean;
}

/**
 * True if no majority hears from the node: either it is dead, or it must not run anything until it
 * is heard from again.
 */
export function isLost(health: MemberHealth | null): boolean {
  return health?.state === "down" || health?.state === "unheard";
}

/**
 * Returns the proof that a silent node's resources have stopped; null if there is none. The weaker
 * `storage` proof (the node is locked out of the shared disks) is considered only by
 * {@link proofFor}.
 */
export function proofOf(evidence: Evidence, timing: Timing): DeathProof | null {
  const { health, fencedSince, armed, unguarded, words, confirmed, offAt } = evidence;
  // If the node has been heard from again, earlier evidence of its death no longer counts.
  if (!isLost(health)) return null;
  // A node without power runs nothing, whatever lease or watchdog it had. If it boots again, the
  // decision to fence it forbids it to start resources. So there is no need to wait for a period of
  // silence: it is enough that the power was off after the fence decision and after the last
  // heartbeat.
  if (offAt !== null && offAt >= fencedSince && offAt >= health.lastHeard) return "fence-agent";
  // How long a majority of the voters is known to have heard nothing from the node.
  const silence = health.silentMs;
  // Every proof except a power-off requires silence for a full lease: some member may have heard
  // from the node, perhaps in an incarnation that is unknown here, and that heartbeat lets the node
  // run resources until its lease ends. Once the lease has expired, the node has stopped them
  // itself.
  if (silence < timing.leaseMs + timing.slackMs) return null;
  // A majority must have confirmed the silence after the fence decision. Otherwise the node may
  // have regained its majority in the meantime, and started resources under older decisions.
  if (health.silentUntil < fencedSince) return null;
  // If any member still hears from the node, it is alive, so ignore both an administrator's
  // confirmation of its death and its shutdown marker.
  const lives = health.state === "unheard";
  if (confirmed && !lives) return "confirmed";
  // If a node is allowed to run resources without a lease, no timeout ever kills them, so neither
  // silence nor a shutdown marker proves that they have stopped.
  if (unguarded) return null;
  // A shutdown marker counts only if it is from the incarnation that was last heard from. If the
  // node has never been heard from, its current incarnation is unknown, and the marker may be out
  // of date.
  if (words !== null && !lives && words.boot === health.boot) {
    if (words.words === "clean-stop") return "clean-stop";
    // A node that fenced itself may start resources again in the same incarnation, so its shutdown
    // marker counts only if no heartbeat has arrived since.
    if (words.words === "self-fenced" && words.at >= health.lastHeard) return "self-fenced";
  }
  const isUnpadded = evidence.isPaddingOff === true && hasShortWatchdog(health);
  if (armed && silence >= waitMsOf(timing, isUnpadded)) return "wait";
  return null;
}

/**
 * Returns the proof that lets another node take over a resource from a silent node, given the
 * resource's `recover_on` setting; null if there is none.
 */
export function proofFor(
  evidence: Evidence,
  timing: Timing,
  recoverOn: "death" | "storage",
): DeathProof | null {
  const proof = proofOf(evidence, timing);
  if (proof !== null) return proof;
  const fenced = recoverOn === "storage" && evidence.storageFenced;
  return fenced && evidence.health.state === "down" ? "storage" : null;
}

/** What fences a resource, and how long its node must have been silent for that. */
export interface OwnFence {
  readonly proof: OwnProof | "wait";
  readonly silenceMs: Millis;
}

/**
 * True if a node has been silent long enough for the fence of one of its resources. As in
 * {@link proofOf}, the silence must last beyond the decision to fence the node.
 */
export function hasFenced({ silenceMs }: OwnFence, { health, fencedSince }: Evidence): boolean {
  return isLost(health) && health.silentMs >= silenceMs && health.silentUntil >= fencedSince;
}

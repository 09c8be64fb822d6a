/**
 * Predicts whether a node's death can be proven without an administrator, and how long that takes.
 * Whether a node is dead is decided in `ha/manager/death.ts`; this file only computes what users
 * are told in advance. Pure.
 *
 * @module
 */
import type { DeathProof, OwnProof } from "./death_proof.ts";
import { waitMsOf } from "../padding.ts";
import { formatMillis, type Millis } from "../time.ts";
import { addressesExpire, type Timing } from "../timing.ts";

/** The properties of a node that determine how its death can be proven. */
export interface ProofMeans {
  /** True if a watchdog guards the node, so that its silence can prove its death. */
  readonly armed: boolean;
  /** True if the manager waits for this node without the padding (`padding.ts`). */
  readonly isUnpadded?: boolean;
  /**
   * True if the node has shared disks, where it can record that it has stopped everything.
   */
  readonly disks: boolean;
  /** True if at least one shared disk can refuse the node's writes. */
  readonly fences: boolean;
  /** How long the node's fence agent takes to power the node off; null if it has no fence agent. */
  readonly fenceAgentMs: Millis | null;
}

/**
 * How long a proof of death takes: from the node's last heartbeat until other nodes may take over
 * its resources.
 */
export interface ProofTime {
  readonly proof: Exclude<DeathProof, "confirmed">;
  readonly value: Millis;
  readonly formula: string;
}

/** An expected proof of death, and the time remaining until it is available. */
export interface ProofAhead {
  readonly proof: Exclude<DeathProof, OwnProof>;
  readonly in_ms: Millis;
}

/** A resource with a fence of its own, and the time until it may leave its silent node. */
export interface OwnProofAhead {
  readonly id: string;
  readonly in_ms: Millis;
}

/** A way to prove a whole node dead. */
type NodeProofTime = ProofTime & Pick<ProofAhead, "proof">;

/** The proofs that free single resources of a node that has a watchdog and is of this version. */
export function ownProofTimes(timing: Timing, hasUnpaddedServices = false): readonly ProofTime[] {
  const { addressGoneMs, leaseMs, slackMs } = timing;
  const replication = "leaseMs + slackMs; for replicated data only";
  const wait = "deadMs + fenceWaitMinMs; for protected services only";
  const times: (ProofTime | null)[] = [
    { proof: "replication", value: leaseMs + slackMs, formula: replication },
    addressesExpire(timing)
      ? { proof: "expiry", value: addressGoneMs, formula: "addressGoneMs; for addresses only" }
      : null,
    hasUnpaddedServices ? { proof: "wait", value: waitMsOf(timing, true), formula: wait } : null,
  ];
  return times.filter((each) => each !== null);
}

/** The proof that frees a whole server or a guest behind a network gate. */
export function gateProofTime({ leaseMs, slackMs }: Timing): ProofTime {
  const formula = "leaseMs + slackMs; for servers and guests with a network gate only";
  return { proof: "gate", value: leaseMs + slackMs, formula };
}

/**
 * Returns the proofs of death that are possible for a node with these properties, fastest first.
 */
export function proofTimes(means: ProofMeans, timing: Timing): readonly NodeProofTime[] {
  const { armed, disks, fences, fenceAgentMs } = means;
  const { deadMs, leaseMs, slackMs, beatMs, headStartMs, claimMs } = timing;
  const isUnpadded = means.isUnpadded === true;
  const wait = isUnpadded ? "deadMs + fenceWaitMinMs (no padding)" : "deadMs + fenceWaitMs";
  const times: (NodeProofTime | null)[] = [
    { proof: "clean-stop", value: leaseMs + slackMs, formula: "at most leaseMs + slackMs" },
    disks
      ? { proof: "self-fenced", value: leaseMs + 2 * beatMs, formula: "leaseMs + 2 × beatMs" }
      : null,
    fences
      ? {
        ...{ proof: "storage", value: deadMs + headStartMs + claimMs },
        formula: "deadMs + headStartMs + claimMs",
      }
      : null,
    fenceAgentMs === null ? null : {
      ...{ proof: "fence-agent", value: deadMs + fenceAgentMs },
      formula: "deadMs + the agent's time",
    },
    armed ? { proof: "wait", value: waitMsOf(timing, isUnpadded), formula: wait } : null,
  ];
  return times.filter((each) => each !== null).sort((a, b) => a.value - b.value);
}

/**
 * Proofs of death that do not depend on the node itself: a host without power cannot leave a
 * shutdown marker.
 */
const FROM_OUTSIDE: readonly DeathProof[] = ["storage", "fence-agent", "wait"];

/**
 * Returns the expected proofs of death for a node that has been silent for `silentMs`, soonest
 * first. For an online node, `silentMs` is 0, and the result assumes that it dies now. `unguarded`
 * means that HA is disarmed, in which case the node's silence proves nothing. An administrator's
 * confirmation is such a proof too, because it counts only once the node's lease has ended.
 */
export function proofsAhead(
  { silentMs, unguarded, isConfirmed = false, ...means }: ProofMeans & {
    readonly silentMs: Millis;
    readonly unguarded: boolean;
    readonly isConfirmed?: boolean;
  },
  timing: Timing,
): readonly ProofAhead[] {
  const automatic = proofTimes({ ...means, armed: means.armed && !unguarded }, timing)
    .filter(({ proof }) => FROM_OUTSIDE.includes(proof));
  const confirmed = { proof: "confirmed", value: timing.leaseMs + timing.slackMs } as const;
  return [...(isConfirmed ? [confirmed] : []), ...automatic]
    .sort((a, b) => a.value - b.value)
    .map(({ proof, value }) => ({ proof, in_ms: Math.round(Math.max(0, value - silentMs)) }));
}

/**
 * Describes when other nodes will take over, and what to do if waiting does not help: "within 37
 * s", or "only after its death is confirmed: pentad node confirm-dead NAME". `word` is the name or
 * number that `confirm-dead` accepts for the node.
 */
export function outlookText(ahead: readonly ProofAhead[], word: string): string {
  const isNever = ahead.every(({ proof }) => proof === "storage");
  return isNever ? `${takeoverText(ahead)}: pentad node confirm-dead ${word}` : takeoverText(ahead);
}

/** Returns the text of {@link outlookText} without the advice. */
export function takeoverText(ahead: readonly ProofAhead[]): string {
  // Locking a node out of the shared disks allows a takeover only for resources with
  // recover_on=storage.
  const [storage] = ahead.filter(({ proof }) => proof === "storage");
  const [first] = ahead.filter(({ proof }) => proof !== "storage");
  const sooner = storage !== undefined && (first === undefined || storage.in_ms < first.in_ms)
    ? ` (with recover_on=storage, ${inTime(storage.in_ms)})`
    : "";
  const when = first === undefined ? "only after its death is confirmed" : inTime(first.in_ms);
  return when + sooner;
}

/**
 * Formats a waiting time, for example `within 37 s`. It is an upper limit, because the node may
 * report sooner that it is no longer running anything.
 */
export function inTime(ms: Millis): string {
  if (ms <= 0) return "at any moment";
  return `within ${ms < 60_000 ? `${Math.ceil(ms / 1000)} s` : formatMillis(ms)}`;
}

/** Decides when a node takes a volume, and when it lets go. `DESIGN.md` has the proof. Pure. @module */
import type { Claim } from "../../base/volumes/volume.ts";

/**
 * What the device that guests open does with their requests. `active`: it passes them to DRBD.
 * `paused`: the same after a snapshot. `standby`: it reads this node's copy, and fails writes.
 * `held`: it keeps them all waiting. `failed`: it fails them all.
 */
export type MappingState = "none" | "active" | "paused" | "standby" | "held" | "failed";

/** An election must not remove a device between its activation and the moment that QEMU opens it. */
export const QUORUM_GRACE_MS = 10_000;

/** What one node knows about a volume. */
export interface VolumeView {
  readonly self: string;
  readonly claim: Claim | null;
  /** The node whose directory has the definition of the volume's guest; null if there is none. */
  readonly owner: string | null;
  /** True if that node is proven to run nothing. */
  readonly isOwnerDead: boolean;
  /** False once the node has had no quorum for {@link QUORUM_GRACE_MS}. */
  readonly isQuorate: boolean;
  /** True if the disk's record lists this node's copy as current. */
  readonly isCurrent: boolean;
  readonly isPrimary: boolean;
  readonly isPeerPrimary: boolean;
  /** True if DRBD is connected to the other node. */
  readonly isReached: boolean;
  readonly mapping: MappingState;
  /** True if a process has the mapping open. */
  readonly isOpen: boolean;
  /** True if an arriving guest has waited too long for the volume. */
  readonly isOverdue: boolean;
}

/**
 * - `release`: remove the mapping unless it is open, and demote.
 * - `surrender`: fail the mapping although it is open, and demote.
 * - `hold`: suspend the mapping. `acknowledge`: set the claim to `held`.
 * - `take`: promote, and make the mapping active.
 * - `abandon`: kill the arriving guest, and fail the mapping.
 * - `withdraw`: remove this node's claim.
 * - `resume`: end the pause of a snapshot whose daemon has gone.
 */
export type HandoverStep =
  | "release"
  | "surrender"
  | "hold"
  | "acknowledge"
  | "take"
  | "abandon"
  | "withdraw"
  | "resume";

/** Returns what a node has to do next, while it serves no request for the volume. */
export function chooseStep(view: VolumeView): HandoverStep | null {
  const { self, claim, mapping, isOpen, isPrimary } = view;
  if (mapping === "paused") return "resume";
  if (mapping === "standby" || mapping === "held") return chooseArrivalStep(view);
  if (claim?.node === self) return "withdraw";
  if (mapping === "failed" && !isOpen) return "release";
  if (!isPrimary) return null;
  if (hasSwitched(view) || mapping === "failed") return "surrender";
  // Without a quorum, this node would not learn of a claim.
  const isWanted = claim?.phase === "wanted" || !view.isQuorate || !view.isCurrent;
  return isWanted && !isOpen ? "release" : null;
}

function chooseArrivalStep(view: VolumeView): HandoverStep | null {
  const { self, claim, mapping } = view;
  if (claim?.node !== self || view.isOverdue) return "abandon";
  if (claim.phase === "sending") return mapping === "held" ? "acknowledge" : "hold";
  return mapping === "held" && hasSwitched(view) && !view.isPeerPrimary ? "take" : null;
}

/** True once the guest can never run on the source of its migration again. */
export function hasSwitched({ claim, owner }: Pick<VolumeView, "claim" | "owner">): boolean {
  return claim?.phase === "sent" && owner === claim.node;
}

/** True if an activation has nothing to do. An unused mapping on an old copy may never answer. */
export function isServing({ mapping, isOpen, isCurrent }: VolumeView): boolean {
  return mapping === "active" && (isOpen || isCurrent);
}

/** Says why this node must not activate a volume that is not active here; null if it may try. */
export function whyNotActivate(view: VolumeView): string | null {
  const { self, owner } = view;
  // That process has been cut off from the data, which may have changed since.
  if (view.isOpen) return `a process on ${self} still has its former device open`;
  if (owner === null || owner === self || view.isOwnerDead) return null;
  if (hasSwitched(view)) return `its guest is arriving on ${owner}`;
  // The first node to ask would get the disk, and the guest's own would be blocked.
  return view.isReached ? null : `its guest belongs to ${owner}, whose copy is not connected`;
}

/**
 * True if a live migration away from this node must hand the volume over, or fail. The claim alone
 * does not tell: the target writes none if it finds a mapping that is left from an earlier stay.
 */
export function needsHandover({ claim, isOpen }: Pick<VolumeView, "claim" | "isOpen">): boolean {
  return isOpen || (claim !== null && claim.phase !== "wanted");
}

/**
 * Returns the claim with which the source lets a migration go on; null if it must fail. `isInSync`
 * is DRBD's present word that both copies have every write.
 */
export function advanceMigration(
  { self, claim, mapping }: Pick<VolumeView, "self" | "claim" | "mapping">,
  phase: "sending" | "sent",
  isInSync: boolean,
): Claim | null {
  if (claim === null || claim.node === self || mapping !== "active" || !isInSync) return null;
  return claim.phase === (phase === "sending" ? "expected" : "held") ? { ...claim, phase } : null;
}

/** How the death of a silent node can be proven. @module */

/** The proofs that come from a fence of one resource, and say nothing about the rest of its node. */
export const OWN_PROOFS = ["expiry", "replication", "gate"] as const;
export type OwnProof = typeof OWN_PROOFS[number];

/** The proof of a node's death. `mod/ha/DESIGN.md` says which proof covers which failure. */
export type DeathProof =
  | OwnProof
  | "wait"
  | "clean-stop"
  | "self-fenced"
  | "fence-agent"
  | "storage"
  | "confirmed";

/** True if a proof lets another node take over, although the old node may still run something. */
export function isPartial(proof: DeathProof | null): boolean {
  return proof === "storage" || OWN_PROOFS.some((each) => each === proof);
}

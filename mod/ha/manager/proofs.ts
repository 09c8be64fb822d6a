/**
 * Finds or requests the proofs that allow a silent node's resources to be taken over; see
 * `death.ts`.
 *
 * @module
 */
import { memberOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { DeathProof } from "../../streams.ts";
import { hasFenced, proofFor } from "./death.ts";
import { evidenceOf } from "./node_plan.ts";
import { findEndingFence, ownFenceOf } from "./own_fences.ts";
import type { Resource } from "../files/resources.ts";
import type { Situation } from "./plan_input.ts";
import type { NodeEntry } from "../files/manager_status.ts";

/** True if nothing of a resource runs on a silent node, which may not count as dead yet. */
export function hasEndedOn(
  situation: Situation,
  nodes: ReadonlyMap<NodeId, NodeEntry>,
  { id, node }: { readonly id: ResourceId; readonly node: NodeId },
): boolean {
  const entry = nodes.get(node);
  if (entry?.state !== "fence" || entry.sole === "granted") return false;
  if (!situation.spec.members.some((member) => member.id === node)) return false;

  const ending = findEndingFence(situation, node, id);
  const evidence = evidenceOf(situation, node, entry);
  return ending !== null && evidence !== null && hasFenced(ending, evidence);
}

/** Tracks the proofs of node death that the manager uses or waits for in one round of planning. */
export class Proofs {
  /** The nodes to lock out of shared disks; becomes `Plan.eject`. */
  readonly eject = new Map<NodeId, readonly string[] | null>();
  /** Silent nodes that must be proven dead, for `Plan.awaited`. */
  readonly awaited = new Set<NodeId>();
  readonly #situation: Situation;
  readonly #nodes: ReadonlyMap<NodeId, NodeEntry>;

  constructor(situation: Situation, nodes: ReadonlyMap<NodeId, NodeEntry>) {
    this.#situation = situation;
    this.#nodes = nodes;
  }

  /**
   * Called when a resource has to wait for `node`. If the node is silent, requests a proof of its
   * death.
   */
  awaitDeath(node: NodeId): void {
    const entry = this.#situation.status.nodes.get(node);
    // A sole owner may be serving from the only current copy, so no fence device switches it off.
    if (entry?.state === "fence" && entry.sole !== "granted") this.awaited.add(node);
  }

  /**
   * Returns the proof that allows a resource to be taken over from a silent node. If there is none
   * yet, returns null, and adds the node to `awaited` or `eject`, so that it is fenced.
   */
  of(node: NodeId, resource: Resource | undefined): DeathProof | null {
    const entry = this.#nodes.get(node);
    // Keep the node in `awaited` even if its death is already proven, because the proof must still
    // hold when the manager's decisions are committed.
    this.awaitDeath(node);
    if (entry?.state === "dead") return entry.proof ?? "wait";
    if (entry === undefined || entry.sole === "granted" || resource === undefined) return null;
    const own = this.#ownProof(node, entry, resource);
    if (own !== null || resource.recoverOn !== "storage") return own;
    const evidence = evidenceOf(this.#situation, node, entry, resource.luns);
    const proof = evidence && proofFor(evidence, this.#situation.timing, "storage");
    // A node that shows signs of life (its disk pulse, or a heartbeat that some member receives)
    // keeps its resources.
    const silent = evidence?.health.state === "down";
    if (proof === null && silent) this.#wantEjected(node, resource.luns);
    return proof;
  }

  #ownProof(node: NodeId, entry: NodeEntry, { id }: Resource): DeathProof | null {
    // No node listens to a former member, so its silence proves nothing.
    if (memberOf(this.#situation.spec, node) === undefined) return null;
    const fence = ownFenceOf(this.#situation, node, id);
    const evidence = fence && evidenceOf(this.#situation, node, entry);
    return fence && evidence && hasFenced(fence, evidence) ? fence.proof : null;
  }

  /**
   * Requests that the node be locked out of every shared disk that its resources use, or out of all
   * disks if one of the resources does not name its disks.
   */
  #wantEjected(node: NodeId, luns: readonly string[]): void {
    const wanted = this.eject.get(node);
    // Each reported removal causes a new plan. Asking for it again would repeat both without end
    // while another disk does not respond.
    const left = luns.filter((uuid) => !this.#situation.storageFenced(node, [uuid]));
    if (luns.length > 0 && left.length === 0) return;
    const all = luns.length === 0 || wanted === null;
    this.eject.set(node, all ? null : [...new Set([...wanted ?? [], ...left])].sort());
  }
}

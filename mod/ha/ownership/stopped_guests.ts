/**
 * Takes stopped guests away from a dead host. Proxmox VE sends every request about a guest to the
 * host that has its definition, so nobody could start them there.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import { type Reason, reason } from "../../base/reason.ts";
import type { ServiceEntry } from "../files/manager_status.ts";
import { ownerOf } from "../files/vm_definitions.ts";
import { readinessOf } from "../manager/eligibility.ts";
import { candidates, preferredOf } from "../manager/placement.ts";
import type { Situation } from "../manager/plan_input.ts";
import type { Draft } from "../manager/plan_state.ts";
import { mayOutlive } from "./coverage.ts";

/**
 * Returns the next entry of a stopped guest, which names its owner, or else the heir of that; null
 * if nothing changes. Only a move has a reason.
 */
export function recoverStopped(
  situation: Situation,
  draft: Draft,
  { id, old }: { readonly id: ResourceId; readonly old: ServiceEntry },
): { readonly next: ServiceEntry; readonly because: Reason | null } | null {
  const owner = ownerOf(situation, id);
  if (owner === null || "why" in owner || old.target !== null) return null;
  const host = draft.nodes.get(owner.node);
  if (host?.transfersGuests !== true) return null;
  if (old.node !== owner.node) return { next: { ...old, node: owner.node }, because: null };
  if (host.state !== "dead") return null;
  // As in Proxmox VE, a disabled guest stays, and so does one whose host is expected back.
  if (situation.definitions.resources.get(id)?.wanted !== "stopped") return null;
  if (host.shutdown?.how === "freeze" && !host.confirmed) return null;
  if (mayOutlive(situation, draft.nodes, { id, old, proof: host.proof ?? "wait" })) return null;
  const table = candidates(situation, draft, { id, except: [] });
  // No start would show that the guest's volumes have stayed behind, so a doubt rules a node out.
  const rows = [...table.rows, ...table.tight]
    .filter(({ node }) => readinessOf(situation, id, node).state === "ready");
  const [heir] = preferredOf(situation, draft, { id, rows });
  if (heir === undefined) return null;
  const because = reason("ha.recovered-stopped", { id, from: owner.name, node: heir.name });
  return { next: { ...old, node: heir.node, home: null }, because };
}

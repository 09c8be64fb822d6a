/** Says what the administrator has accepted for a server, and what its plan has named as lost. Pure. @module */
import type { ServerDifferences } from "../../../node/view.ts";
import { isWaived, type Plan } from "../plan.ts";
import { isCopiedServer, SERVER_PLAN } from "./plan_types.ts";

/** Returns null for any other service, and for a server that equals its source. */
export function findDifferences(plan: Plan): ServerDifferences | null {
  if (!isCopiedServer(plan)) return null;
  const { request, service } = plan;
  const { differences, acceptedKeys } = SERVER_PLAN.findDetails(plan);
  // A plan of 0.4.0 has them only among its notes, which a change of the disk's size replaces.
  const stored: unknown = differences ?? service.notes;
  const waived = request.waive ?? [];
  const keys: unknown[] = [acceptedKeys].flat();
  const isRevoked = (line: string, key: unknown) =>
    line.startsWith("accepted: ") &&
    (typeof key === "string" ? !isWaived(key, request) : waived.length === 0);
  const lost = [stored].flat().filter((each) => typeof each === "string")
    .filter((line, index) => !isRevoked(line, keys[index]));
  if (lost.length + waived.length === 0) return null;
  return { name: service.name, resource: service.resource, waived, lost };
}

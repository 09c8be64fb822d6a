/**
 * `protect` pins a service to its host, and starts its resources one by one. The verdict would call
 * that a rule of the administrator's, or an outage, or it would call the service protected while only
 * its disk is. So the status names the operation instead. Pure.
 *
 * @module
 */
import type { Protection, ResourceStatus, StatusDocument } from "../../node/view.ts";
import { awaitedBy } from "../starts.ts";

/** The cause in the verdict of a service on which `protect` is working. */
export const PROTECTING = "protecting";

/** The states of a new resource that has not failed. */
const UNSTARTED = ["unknown", "stopped", "request_start"];

/** Returns the resources with new verdicts for the services in `names`. */
export function markProtecting(
  { resources, services = [] }: Pick<StatusDocument, "resources" | "services">,
  names: readonly string[],
): readonly ResourceStatus[] {
  if (names.length === 0) return resources;
  const isExpected = ({ service, code, cause }: Protection) => {
    const name = service.replace(/^\w+:/, "");
    if (!names.includes(name)) return false;
    if (code === "ha.pinned") return true;
    const isNew = services.every((each) => each.name !== name);
    if (code === "ha.protected") return isNew;
    return isNew && code === "ha.not-running" && UNSTARTED.includes(cause);
  };

  return resources.map((resource) => {
    if (resource.protection === undefined || !isExpected(resource.protection)) return resource;
    const protection: Protection = {
      ...resource.protection,
      code: "ha.protection-unknown",
      cause: PROTECTING,
      reason: "pentad protect has not finished yet",
      remedy: "wait for it",
    };
    return { ...resource, protection };
  });
}

/** True while the first `protect` of a service is under way. Its resources may be only a part of it. */
export function isBeingSetUp(
  { id, protection }: Pick<ResourceStatus, "id" | "protection">,
  { services = [] }: Pick<StatusDocument, "services">,
): boolean {
  return protection?.cause === PROTECTING && services.every(({ resource }) => resource !== id);
}

/** True if a resource only waits for its turn in a `protect`. The one before it has its own warning. */
export function awaitsProtect(
  resource: ResourceStatus,
  { resources, operations = [] }: StatusDocument,
): boolean {
  if (resource.protection?.cause === PROTECTING) return true;
  if (!operations.some(({ title }) => title.startsWith("protect "))) return false;
  const awaited = awaitedBy(resource);
  return resources.some(({ id, wanted }) => id === awaited && wanted === "started");
}

/** The link over which a protected service is replicated. Pure. @module */
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import type { Asking } from "../calls.ts";
import { usage } from "../disks/stored.ts";
import { type LinkChange, planLinkChanges } from "../links/change.ts";
import { chooseLink, describeLink, type LinkRequest } from "../links/choice.ts";
import type { Ground } from "../operation.ts";
import type { Plan, ProtectRequest } from "./plan.ts";

export function* addLink(plan: Plan, cluster: Ground): Asking<Plan> {
  const { source, standby, request: { link } } = plan;
  const kind = findKind(plan, link);
  if (kind === null) return plan;
  return { ...plan, link: yield* chooseLink({ kind, nodes: [source, standby], link }, cluster) };
}

export function listLinkLines({ link, disk }: Plan): readonly string[] {
  return link === undefined ? [] : describeLink(link, disk === null ? "database" : "disk");
}

/** For a service that is protected already. */
export function* planRelink(
  plan: Plan,
  { link, waive }: Pick<ProtectRequest, "link" | "waive">,
  cluster: Ground,
): Asking<readonly LinkChange[]> {
  const kind = findKind(plan, link);
  if (kind === null || link === undefined) return [];
  return yield* planLinkChanges([{ kind, name: plan.service.name }], { link, waive }, cluster);
}

function findKind({ disk, service }: Plan, link: string | undefined): LinkRequest["kind"] | null {
  if (disk !== null) return "disk";
  if (service.resource === databaseResource(service.name)) return "database";
  if (link === undefined) return null;
  throw usage(`${service.name} has no data to replicate, so leave out --link`);
}

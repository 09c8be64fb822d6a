/** A service is a group, or a resource that is in none. This file finds what is shown about one. @module */
import { formatBytes } from "../../../base/size.ts";
import { groupStatus } from "../../../explain/group_status.ts";
import { listEvidence } from "../../../explain/services/evidence.ts";
import { listServices, type ServiceRow } from "../../../explain/services/folding.ts";
import { PROTECTING } from "../../../explain/services/under_way.ts";
import { describeTakeover } from "../../../explain/services/waiting.ts";
import type { ResourceStatus, StatusDocument } from "../../../node/view.ts";
import { durationText } from "../ui/format.ts";
import { type Shown, shownState } from "../ui/states.ts";

const GROUP = "group:";

export interface Service extends ResourceStatus {
  /** A group's members in start order. For a single resource, the list holds only that resource. */
  readonly members: readonly ResourceStatus[];
  /** Present for a database, and for whatever else `pentad protect` has set up. */
  readonly row?: ServiceRow;
}

export function servicesOf(status: StatusDocument): Service[] {
  const { resources } = status;
  const rows = new Map(listServices(status).map((each) => [each.resource, each]));
  const databases = [...rows.values()].filter(({ resource, members }) =>
    !isGroup(resource) && members.length > 1
  );
  const groups = [
    ...status.groups ?? [],
    ...databases.map(({ resource: id, members }) => ({ id, members })),
  ];
  const byId = new Map(resources.map((each) => [each.id, each]));
  const grouped = new Set(groups.flatMap(({ members }) => members));
  return [
    ...groups.map((group) => {
      const members = group.members.flatMap((id) => byId.get(id) ?? []);
      const whole = groupStatus(group, members);
      // A group that is not running has no node, but one that waits for a lost host is still there.
      const lost = members.find(({ state }) => state === "fence")?.node ?? null;
      return { ...whole, node: whole.node ?? lost, members };
    }),
    ...resources.filter(({ id }) => !grouped.has(id)).map(single),
  ].map((service) => {
    const row = rows.get(service.id);
    return row === undefined ? service : { ...service, row };
  });
}

/** Also finds a member of a group. */
export function serviceNamed(status: StatusDocument, id: string): Service | undefined {
  if (isGroup(id)) return servicesOf(status).find((each) => each.id === id);
  const found = status.resources.find((each) => each.id === id);
  const row = listServices(status).find(({ resource }) => resource === id);
  return found && { ...single(found), ...(row && { row }) };
}

function single(resource: ResourceStatus): Service {
  return { ...resource, members: [resource] };
}

export function isGroup(id: string): boolean {
  return id.startsWith(GROUP);
}

/** A group goes by its bare name, as in the verdict. */
export function nameOf(id: string): string {
  return isGroup(id) ? id.slice(GROUP.length) : id;
}

/** The URL of a resource or a group in the API. */
export function pathOf(id: string): string {
  return `/v1/ha/${isGroup(id) ? "groups" : "resources"}/${encodeURIComponent(nameOf(id))}`;
}

export function hostsOf({ node, instances }: ResourceStatus): string[] {
  if (instances === undefined) return node === null ? [] : [node];
  return instances.filter(({ state }) => state === "started").map((each) => each.node);
}

/** Where clients find it. Mount points are shown only if it has no address. */
export function endpointsOf({ members }: Service): string[] {
  const all = members.flatMap(({ endpoint }) => endpoint ?? []);
  const addresses = all.filter((each) => !each.startsWith("/"));
  return addresses.length > 0 ? addresses : all;
}

export function showState({ state, protection, standstill }: Service): Shown {
  if (standstill) return { tone: "bad", text: standstill === "paused" ? "Paused" : "Blocked" };
  return protection?.cause === "held" ? { tone: "warn", text: "Held" } : shownState(state);
}

export function formatDiskUse({ row }: Service, { disks = [] }: StatusDocument): string | null {
  const bytes = disks.find(({ name }) => name === row?.name)?.size_bytes;
  return bytes && row?.used_percent !== undefined
    ? `${row.used_percent} % of ${formatBytes(bytes)}`
    : null;
}

/** Returns what the verdict rests on, and what it leaves out, as pairs of a label and a text. */
export function findEvidence({ id }: Service, status: StatusDocument, namedMax?: number) {
  const service = status.services?.find(({ resource }) => resource === id);
  return service === undefined ? [] : listEvidence(service, status, namedMax);
}

export function uptimeOf({ state, running_s: seconds = null }: ResourceStatus): string | null {
  return state === "started" && seconds !== null ? durationText(seconds) : null;
}

/** The daemon's verdict in a few words, and the outage that it expects. */
export function verdictOf(
  { protection, state, node, standstill }: Service,
  status: StatusDocument,
): (Shown & { detail: string }) | null {
  if (protection === undefined) return null;
  const { code, reason, outage_s: outageS, loss_s: lossS } = protection;
  switch (code) {
    case "ha.protected": {
      const outage = outageS ? `about ${durationText(Math.ceil(outageS))} of outage` : "no outage";
      const loss = lossS === undefined ? "" : `, loses ${durationText(lossS)} of writes`;
      return { tone: "good", text: "Protected", detail: outage + loss };
    }
    case "ha.unprotected":
      return { tone: "warn", text: "Not protected", detail: reason };
    case "ha.protection-unknown":
      if (protection.cause === PROTECTING) {
        return { tone: "busy", text: "Being set up", detail: "" };
      }
      return { tone: "warn", text: "Unknown", detail: reason };
    case "ha.pinned":
      return { tone: "idle", text: "Pinned", detail: reason };
    case "ha.not-running": {
      const lost = status.nodes.find(({ name }) => state === "fence" && name === node);
      // The headline says when the service starts, so the row does not give a second time.
      const isFailover = status.situations?.some(({ cause }) => cause === "failover") === true;
      if (lost && isFailover && protection.stranded === undefined) {
        return { tone: "busy", text: "Waiting for the failover", detail: "" };
      }
      return {
        tone: "bad",
        text: "Not running",
        detail: lost
          ? describeTakeover(lost, status)
          : standstill || protection.cause === "held"
          ? reason
          : "",
      };
    }
    default:
      return null;
  }
}

/** One row for each protected service, in place of its resources and its disk. Pure. @module */
import { findHold } from "../../base/problem/running_faults.ts";
import { formatBytes } from "../../base/size.ts";
import { groupStatus, listEvidence, listServices, type ServiceRow } from "../../explain/mod.ts";
import type { StatusDocument } from "../../node/view.ts";
import { type Printer, safeText } from "./print.ts";
import { nodesOf, remarkOn } from "./resources.ts";
import type { Table } from "./versions.ts";

export const SERVICE_HEAD: readonly string[] = ["SERVICE", "STATE", "NODE", "DISK", "REASON"];

/** Maximum number of paths or clients that the brief form names. */
const NAMED_MAX = 3;

type Tables = Pick<
  StatusDocument,
  "nodes" | "resources" | "groups" | "disks" | "services" | "databases"
>;
export type Folded = Tables & { readonly rows: string[][] };

/**
 * Returns the rows, and what is left for the other tables. A part stays there while it needs attention.
 * Scripts get the resources, as ever.
 */
export function foldServices(
  print: Printer,
  status: Tables,
  isBrief: boolean,
): Folded {
  const { resources, groups = [], disks = [], databases = [] } = status;
  const services = isBrief ? listServices(status) : [];
  const listMembers = ({ members }: ServiceRow) =>
    members.flatMap((id) => resources.find((each) => each.id === id) ?? []);
  const calm = services.filter((service) =>
    listMembers(service).every(({ state, standstill }) => state === "started" && !standstill)
  );
  const rename = (id: string) => services.find(({ members }) => members.includes(id))?.name ?? id;
  return {
    rows: services.map((service) => {
      const whole = groupStatus({ id: service.resource }, listMembers(service));
      const size = disks.find(({ name }) => name === service.name)?.size_bytes ?? null;
      const endpoint = listMembers(service).find(({ id }) => id.startsWith("ip:"))?.endpoint;
      const remark = remarkOn(calm.includes(service) ? { ...whole, endpoint, reason: "" } : whole);
      const cells = [nodesOf(whole) ?? "–", formatUsage(service, size), safeText(remark)];
      const isHeld = listMembers(service).some(({ detail }) => findHold(detail) !== undefined);
      return [
        safeText(service.name),
        print.state(isHeld ? "held" : whole.standstill ?? whole.state),
        ...cells,
      ];
    }),
    nodes: status.nodes.map((node) => ({
      ...node,
      resources: [...new Set(node.resources.map(rename))],
    })),
    resources: resources.filter(({ id }) => !calm.some(({ members }) => members.includes(id))),
    groups: groups.filter(({ id }) => !calm.some(({ resource }) => resource === id)),
    disks: disks.filter(({ name, nodes, current, work }) =>
      current.length < nodes.length || work !== null || !calm.some((each) => each.name === name)
    ),
    databases: databases.filter(({ name, nodes, current }) =>
      current.length < nodes.length || !calm.some((each) => each.name === name)
    ),
  };
}

/** Returns the table of what each service's verdict rests on, and what it leaves out. */
export function tabulateEvidence(status: StatusDocument, isBrief: boolean): Table {
  const rows = (status.services ?? []).flatMap((service) =>
    listEvidence(service, status, isBrief ? NAMED_MAX : Infinity).map(([label, text], at) =>
      [isBrief && at > 0 ? "" : service.name, `${label}: ${text}`].map(safeText)
    )
  );
  return [["SERVICE", "IN A TAKEOVER"], rows];
}

function formatUsage({ disk, used_percent: percent }: ServiceRow, size: number | null): string {
  const bytes = size ?? disk?.size_bytes;
  if (bytes === undefined) return "–";
  return `${percent === undefined ? "" : `${percent} % of `}${formatBytes(bytes)}`;
}

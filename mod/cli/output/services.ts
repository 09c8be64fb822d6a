/** One row for each protected service, in place of its resources and its disk. Pure. @module */
import { findHold } from "../../base/problem/running_faults.ts";
import { formatBytes } from "../../base/size.ts";
import { groupStatus, listServices, type ServiceRow } from "../../explain/mod.ts";
import type { StatusDocument } from "../../node/view.ts";
import { type Printer, safeText } from "./print.ts";
import { nodesOf, remarkOn } from "./resources.ts";

export const SERVICE_HEAD: readonly string[] = ["SERVICE", "STATE", "NODE", "DISK", "REASON"];

type Tables = Pick<
  StatusDocument,
  "nodes" | "resources" | "groups" | "disks" | "services" | "databases"
>;

/**
 * Returns the rows, and what is left for the other tables. A part stays there while it needs attention.
 * Scripts get the resources, as ever.
 */
export function foldServices(
  print: Printer,
  status: Tables,
): Tables & { readonly rows: string[][] } {
  const { resources, groups = [], disks = [] } = status;
  const services = print.format === "table" ? listServices(status) : [];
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
  };
}

function formatUsage({ disk, used_percent: percent }: ServiceRow, size: number | null): string {
  const bytes = size ?? disk?.size_bytes;
  if (bytes === undefined) return "–";
  return `${percent === undefined ? "" : `${percent} % of `}${formatBytes(bytes)}`;
}

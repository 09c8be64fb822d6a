/** Tables of resources in which each group is followed by its members. @module */
import { groupStatus } from "../../explain/mod.ts";
import type { GroupMembers, ResourceStatus } from "../../node/view.ts";
import { type Printer, safeText } from "./print.ts";

/** The column headers for {@link resourceRow}. */
export const RESOURCE_HEAD: readonly string[] = ["RESOURCE", "STATE", "NODE", "WANTED", "REASON"];

/** The members of a group are indented below it. */
const INDENT = "  ";

/** A table row for a resource or a group; `isMember` marks a resource listed under its group. */
export interface Shown {
  readonly status: ResourceStatus;
  readonly isMember: boolean;
}

/** Puts each group before its members, and all other resources after the groups. */
export function withGroups(
  resources: readonly ResourceStatus[],
  groups: readonly GroupMembers[] = [],
): readonly Shown[] {
  const byId = new Map(resources.map((each) => [each.id, each]));
  const rows = groups.flatMap(({ id, members: ids }): Shown[] => {
    const members = ids.flatMap((each) => byId.get(each) ?? []);
    return [
      { status: groupStatus({ id }, members), isMember: false },
      ...members.map((status) => ({ status, isMember: true })),
    ];
  });
  const grouped = new Set(groups.flatMap(({ members }) => members));
  const others = resources.filter(({ id }) => !grouped.has(id));
  return [...rows, ...others.map((status) => ({ status, isMember: false }))];
}

/** The table cells of one resource. */
export function resourceRow(print: Printer, resource: ResourceStatus): string[] {
  const { id, state, node, wanted, reason } = resource;
  return [id, print.state(state), node ?? "–", safeText(wanted), safeText(reason)];
}

/** The table cells of all resources and groups. */
export function resourceRows(
  print: Printer,
  resources: readonly ResourceStatus[],
  groups?: readonly GroupMembers[],
): string[][] {
  return withGroups(resources, groups).map(({ status, isMember }) => {
    const [id = "", ...cells] = resourceRow(print, status);
    // Indent group members only in tables, because scripts need the plain ID.
    return [isMember && print.format === "table" ? INDENT + id : id, ...cells];
  });
}

/** Tables of resources in which each group is followed by its members. @module */
import { formatMillis } from "../../base/time.ts";
import { awaitedBy, groupStatus, protectionText } from "../../explain/mod.ts";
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
export function resourceRow(print: Printer, resource: ResourceStatus, isMember = false): string[] {
  const { id, state, wanted } = resource;
  const remark = remarkOn(resource, isMember);
  // A member that waits to be placed has only the node that its group has left.
  const isUnplaced = isMember && state !== "request_start" && awaitedBy(resource) !== null;
  const nodes = isUnplaced ? null : nodesOf(resource);
  return [
    id,
    print.state(resource.standstill ?? state),
    nodes ?? "–",
    safeText(wanted),
    safeText(remark),
  ];
}

/** Matches the reasons that only say how a node was chosen; `ha show` has them. */
const PLACEMENT =
  /^\S+ (?:\u2192 [^ ,]+, (?:which has the highest|as requested|where it)|(?:started|is running) on )/;

/**
 * What to say beside a resource's state. For one that runs, that is where clients find it, for how
 * long it has run, and its verdict; a member's verdict is shown once, with its group.
 */
export function remarkOn(resource: ResourceStatus, isMember = false): string {
  const { state, reason, endpoint, running_s: runningS = null, protection } = resource;
  if (state !== "started" || protection === undefined || resource.standstill) return reason;
  const facts = [endpoint ?? "", runningS === null ? "" : `up ${uptimeText(runningS)}`];
  const verdict = protection.code === "ha.protected" ? "protected" : protectionText(protection);
  return [
    facts.filter((fact) => fact !== "").join(", "),
    PLACEMENT.test(reason) ? "" : reason,
    isMember ? "" : verdict,
  ].filter((part) => part !== "").join("; ");
}

function uptimeText(seconds: number): string {
  return seconds < 60 ? `${Math.floor(seconds)} s` : formatMillis(1000 * seconds);
}

/** The node of a resource, or those of its instances that are in the state of the whole. */
export function nodesOf({ node, state, instances = [] }: ResourceStatus): string | null {
  const such = instances.filter((each) => each.state === state).map((each) => each.node);
  return such.length === 0 ? node : such.join(",");
}

/** Prints the state of each instance of a resource, if it has any. */
export function printInstances(print: Printer, { instances = [] }: ResourceStatus): void {
  if (instances.length === 0) return;
  print.line("\ninstances:");
  print.table(
    ["NODE", "STATE", "REASON", "ITS NODE SAYS"],
    instances.map(({ node, state, reason, detail }) => {
      return [node, print.state(state), safeText(reason), safeText(detail) || "–"];
    }),
  );
}

/** The table cells of all resources and groups. */
export function resourceRows(
  print: Printer,
  resources: readonly ResourceStatus[],
  groups?: readonly GroupMembers[],
): string[][] {
  return withGroups(resources, groups).map(({ status, isMember }) => {
    const [id = "", ...cells] = resourceRow(print, status, isMember);
    // Indent group members only in tables, because scripts need the plain ID.
    return [isMember && print.format === "table" ? INDENT + id : id, ...cells];
  });
}

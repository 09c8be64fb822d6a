/** Tells people about a service once, where programs get a line for each of its resources. Pure. @module */
import type { ServiceStatus, StatusDocument } from "../../node/view.ts";
import type { Incident } from "../incident.ts";
import type { Warning } from "../warning.ts";

export type ServiceRow = Pick<
  ServiceStatus,
  "name" | "resource" | "members" | "disk" | "used_percent"
>;
type Known = Pick<StatusDocument, "services" | "databases" | "resources" | "groups">;

/** Returns the protected services, and each database with its address. */
export function listServices(
  { services = [], databases = [], groups = [], resources }: Known,
): readonly ServiceRow[] {
  const find = (id: string) =>
    groups.some(({ members }) => members.includes(id))
      ? undefined
      : resources.find((each) => each.id === id);
  return [
    ...services,
    ...databases.flatMap(({ name }) => {
      const [writer, address] = [find(`ocf:${name}`), find(`ip:${name}`)];
      if (writer === undefined) return [];
      const isOwn = address !== undefined &&
        address.protection?.service === writer.protection?.service;
      return [{ name, resource: writer.id, members: [writer.id, ...isOwn ? [address.id] : []] }];
    }),
  ];
}

function createRenaming(status: Known): (text: string) => string {
  const names = new Map(
    listServices(status).flatMap(({ name, members }) => members.map((id) => [id, name])),
  );
  return (text) => text.replace(/\b[a-z]+:[\w.@-]*\w/g, (id) => names.get(id) ?? id);
}

/** Folds the takeovers of an incident's summary. */
export function foldMoves(moved: string, status: Known): string {
  return [...new Set(createRenaming(status)(moved).split(", "))].join(", ");
}

/** What only one resource has to say stays as it is, because that one is the cause. */
export function foldWarnings(warnings: readonly Warning[], status: Known): Warning[] {
  const rename = createRenaming(status);
  return [...Map.groupBy(warnings, ({ code, what }) => `${code} ${rename(what)}`).values()]
    .flatMap((alike) =>
      alike.length === 1
        ? alike
        : alike.slice(0, 1).map((each) => ({ ...each, what: rename(each.what) }))
    );
}

/** Of the same event for several members, the last one stays: only then has the service got that far. */
export function foldIncident(incident: Incident, status: Known): Incident {
  const rename = createRenaming(status);
  const groups = Map.groupBy(incident.events, (event) => {
    const { code, args } = event;
    const isOfMember = rename(`${args.id}`) !== `${args.id}` && event.seq !== incident.cause.seq;
    return isOfMember
      ? rename(JSON.stringify([code, code === "ha.placed" ? [args.id, args.node] : args]))
      : event;
  });
  const events = [...groups.values()].flatMap((alike) =>
    new Set(alike.map(({ args }) => args.id)).size === 1 ? alike : alike.slice(-1).map((each) => ({
      ...each,
      text: rename(each.text),
      args: { ...each.args, id: rename(`${each.args.id}`) },
    }))
  );
  return { ...incident, events: events.sort((a, b) => a.ms - b.ms) };
}

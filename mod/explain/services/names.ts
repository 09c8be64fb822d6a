/** Lists what a cluster runs, by the names that its administrator knows. Pure. @module */
import type { ResourceStatus, StatusDocument } from "../../node/view.ts";
import { groupStatus } from "../group_status.ts";
import { listServices } from "./folding.ts";

/** What a user starts, stops and moves as one: a protected service, a group, or a resource. */
export interface NamedService {
  /** A word that means this service and no other. */
  readonly name: string;
  /** The resource or group that stands for it. */
  readonly id: string;
  /** Its resources, in the order in which they start. */
  readonly members: readonly string[];
  /** Every word that may mean it. */
  readonly words: readonly string[];
}

/** Further words for a resource or a group, by its ID. */
export type Aliases = ReadonlyMap<string, readonly string[]>;

export type Definitions = Pick<StatusDocument, "services" | "databases" | "resources" | "groups">;

/** Returns all services, sorted by name. Each resource belongs to one of them, or to a guest. */
export function listNamedServices(
  status: Definitions,
  aliases: Aliases = new Map(),
): NamedService[] {
  const wholes = listServices(status).map(({ resource, members }) => ({ id: resource, members }));
  const known = new Set(wholes.map(({ id }) => id));
  wholes.push(...(status.groups ?? []).filter(({ id }) => !known.has(id)));

  const guestDisks = status.resources.filter(({ id }) => isGuest(id))
    .flatMap(({ disks = [] }) => disks.map((name) => `disk:${name}`));
  const parts = new Set([...wholes.flatMap(({ members }) => members), ...guestDisks]);
  const singles = status.resources.filter(({ id }) => !parts.has(id));
  wholes.push(...singles.map(({ id }) => ({ id, members: [id] })));

  const services = wholes.map(({ id, members }) => {
    const others = aliases.get(id) ?? [];
    // People know a guest by its name rather than by its number.
    const words = isGuest(id) ? [...others, dropKind(id)] : [dropKind(id), ...others];
    return { id, members, words: [...new Set(words)] };
  });
  const uses = Map.groupBy(services.flatMap(({ words }) => words), (word) => word);
  const isUnique = (word: string) => uses.get(word)?.length === 1;
  return services.map((each) => ({ ...each, name: each.words.find(isUnique) ?? each.id }))
    .sort((a, b) => a.name < b.name ? -1 : 1);
}

/** Returns the state of the service as a whole. */
export function summarizeService(service: NamedService, status: Definitions): ResourceStatus {
  const members = listMembers(service, status);
  const main = members.find(({ id }) => id === service.id);
  // The address of a database only matters while the database runs.
  if (main !== undefined && (members.length === 1 || main.state !== "started")) return main;
  return groupStatus(service, members);
}

export function listMembers(
  { members }: NamedService,
  { resources }: Pick<Definitions, "resources">,
): ResourceStatus[] {
  return members.flatMap((id) => resources.find((each) => each.id === id) ?? []);
}

export function kindIn(id: string): string {
  return id.slice(0, id.indexOf(":"));
}

export function dropKind(id: string): string {
  return id.slice(id.indexOf(":") + 1);
}

export function isGuest(id: string): boolean {
  return ["vm", "ct"].includes(kindIn(id));
}

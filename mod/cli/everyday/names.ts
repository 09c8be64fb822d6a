/**
 * The names by which users know their services, and which service a word means. A word must match
 * exactly one service: nothing is abbreviated or guessed, because the command may stop it. Pure.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { nearest } from "../../base/text/nearest.ts";
import { groupStatus, listServices } from "../../explain/mod.ts";
import type { ResourceStatus, StatusDocument } from "../../node/view.ts";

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

type Definitions = Pick<StatusDocument, "services" | "databases" | "resources" | "groups">;

/** The kinds that say what a service is; its other members only carry its data and its address. */
const KIND_WORDS: Readonly<Record<string, string>> = {
  server: "server",
  vm: "guest",
  ct: "guest",
  container: "container",
  systemd: "unit",
  exec: "command",
};
/** Maximum number of candidates that a refusal lists. */
const CANDIDATES_MAX = 10;

/** Returns all services, sorted by name. Each resource belongs to one of them, or to a guest. */
export function listNamedServices(status: Definitions, aliases: Aliases): NamedService[] {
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

/** Returns the service or the member that `word` means; null if none. Throws if several match. */
export function matchService(services: readonly NamedService[], word: string): NamedService | null {
  const matches = services.flatMap((service): NamedService[] => {
    if (service.id === word || service.words.includes(word)) return [service];
    return service.members.filter((id) => id === word || dropKind(id) === word)
      .map((id) => ({ name: id, id, members: [id], words: [] }));
  });
  if (matches.length <= 1) return matches[0] ?? null;

  const candidates = formatCandidates(matches.map(({ id }) => id));
  throw new ProblemError("ha.ambiguous-name", `"${word}" could mean ${candidates}`);
}

/** Like {@link matchService}, but throws if nothing matches, and names what may have been meant. */
export function selectService(services: readonly NamedService[], word: string): NamedService {
  const found = matchService(services, word);
  if (found !== null) return found;

  const begun = services.filter(({ words }) => words.some((each) => each.startsWith(word)));
  const near = nearest(word, services.map(({ name }) => name));
  const candidates = begun.length > 0 ? begun.map(({ name }) => name) : [near ?? []].flat();
  const hint = candidates.length === 0 ? "" : `; did you mean ${formatCandidates(candidates)}?`;
  const why = `there is no service or resource named "${word.slice(0, 80)}"${hint}`;
  throw new ProblemError("ha.no-such-resource", why);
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

/** Says what a service is, such as `server` or `database`. */
export function describeKind(service: NamedService, status: Definitions): string {
  if (isDatabase(service, status)) return "database";
  const kinds = service.members.map(kindIn);
  const main = Object.keys(KIND_WORDS).find((kind) => kinds.includes(kind));
  return main === undefined ? kindIn(service.id) : KIND_WORDS[main] ?? main;
}

export function isDatabase({ id }: NamedService, { databases = [] }: Definitions): boolean {
  return databases.some(({ name }) => id === `ocf:${name}`);
}

export function kindIn(id: string): string {
  return id.slice(0, id.indexOf(":"));
}

export function dropKind(id: string): string {
  return id.slice(id.indexOf(":") + 1);
}

export function isGuest(id: string): boolean {
  return KIND_WORDS[kindIn(id)] === "guest";
}

function formatCandidates(names: readonly string[]): string {
  const listed = names.slice(0, CANDIDATES_MAX).map((name) => `"${name}"`).join(" or ");
  const more = names.length - CANDIDATES_MAX;
  return more > 0 ? `${listed} or one of ${more} more` : listed;
}

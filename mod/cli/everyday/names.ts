/**
 * Finds the service that a word means. A word must match
 * exactly one service: nothing is abbreviated or guessed, because the command may stop it. Pure.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { nearest } from "../../base/text/nearest.ts";
import {
  type Definitions,
  dropKind,
  kindIn,
  type NamedService,
} from "../../explain/services/names.ts";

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

  const candidates = suggestNames(services, word);
  const hint = candidates.length === 0 ? "" : `; did you mean ${formatCandidates(candidates)}?`;
  const why = `there is no service or resource named "${word.slice(0, 80)}"${hint}`;
  throw new ProblemError("ha.no-such-resource", why);
}

/** Returns the names that `word` may stand for, in any letter case and with a unit's suffix. */
function suggestNames(services: readonly NamedService[], word: string): string[] {
  const plain = word.toLowerCase().replace(/(?<=.)\.service$/, "");
  const namesWith = (fits: (known: string) => boolean) =>
    services.filter(({ words }) => words.some((each) => fits(each.toLowerCase())))
      .map(({ name }) => name);

  const same = namesWith((known) => known === plain);
  if (same.length > 0) return same;
  const begun = namesWith((known) => known.startsWith(plain));
  if (begun.length > 0) return begun;

  const names = services.map(({ name }) => name);
  return [nearest(word, names) ?? nearest(plain, names) ?? []].flat();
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

function formatCandidates(names: readonly string[]): string {
  const listed = names.slice(0, CANDIDATES_MAX).map((name) => `"${name}"`).join(" or ");
  const more = names.length - CANDIDATES_MAX;
  return more > 0 ? `${listed} or one of ${more} more` : listed;
}

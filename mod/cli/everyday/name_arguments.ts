/**
 * Which arguments and options take the name of a service. Every run loads this table, but only a
 * run that is given a name loads the resolver, and asks the daemon.
 *
 * @module
 */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Cli } from "../cli.ts";

/** The commands whose first argument is the ID of an existing resource or group. */
const TAKES_ID =
  /^ha (show|set|remove|logs?|start|stop|restart|reload|relocate|migrate|switchover)$/;
/** The commands that know the names of protected services themselves, but not those of guests. */
const TAKES_MORE = /^(unprotect|drill boot|ha update|service (unmanage|manage|paths))$/;
/** The commands that look their argument up themselves. */
const TAKES_NAME = /^(status|start|stop|restart|logs|shell|move|explain|ha shell)$/;
/** The options of `ha` commands whose values are IDs, separated by commas. */
const ID_OPTIONS = ["members", "addMembers", "removeMembers", "resources", "follows"];
/** Matches what could be a name, and is no ID. */
const BARE_NAME = /^[A-Za-z0-9][\w.@-]*$/;

/** True if the first argument of a command, such as `ha show`, may be the name of a service. */
export function takesServiceName(chain: string): boolean {
  return [TAKES_ID, TAKES_MORE, TAKES_NAME].some((pattern) => pattern.test(chain));
}

/** Replaces the names among a command's arguments and options with IDs, before it runs. */
export async function resolveNames(
  cli: Cli,
  command: CommandUnknownOpts,
  chain: string,
): Promise<void> {
  const words: unknown[] = command.processedArgs;
  const [first] = words;
  if (typeof first === "string" && BARE_NAME.test(first)) {
    if (TAKES_ID.test(chain)) words[0] = await resolveId(cli, first);
    if (TAKES_MORE.test(chain)) words[0] = await translateName(cli, first);
  }
  if (!chain.startsWith("ha ")) return;

  for (const key of ID_OPTIONS) {
    const list = command.getOptionValue(key);
    if (typeof list !== "string" || list === "") continue;
    const ids = [];
    for (const word of list.split(",")) {
      ids.push(BARE_NAME.test(word.trim()) ? await resolveId(cli, word.trim()) : word);
    }
    command.setOptionValue(key, ids.join());
  }
}

async function resolveId(cli: Cli, name: string): Promise<string> {
  const { findService } = await import("./catalog.ts");
  return (await findService(cli, name)).service.id;
}

/** A word that such a command knows keeps its meaning, also if a resource has the same name. */
async function translateName(cli: Cli, word: string): Promise<string> {
  const { readCatalog } = await import("./catalog.ts");
  const { matchService } = await import("./names.ts");
  const { isGuest } = await import("../../explain/services/names.ts");
  const { plans, services } = await readCatalog(cli);
  if (plans.some(({ service }) => [service.name, service.units[0]].includes(word))) return word;

  const [plan, ...others] = plans.filter(({ request }) => request.service === word);
  if (plan !== undefined) return others.length === 0 ? plan.service.name : word;
  return matchService(services.filter(({ id }) => isGuest(id)), word)?.id ?? word;
}

/** Returns the ID of the service that has this name, if any. Throws if several have it. */
export async function findId(cli: Cli, name: string): Promise<string | null> {
  const { readCatalog } = await import("./catalog.ts");
  const { matchService } = await import("./names.ts");
  return matchService((await readCatalog(cli)).services, name)?.id ?? null;
}

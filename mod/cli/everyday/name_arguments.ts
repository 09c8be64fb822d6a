/**
 * Which arguments and options take the name of a service. Every run loads this table, but only a
 * run that is given a name loads the resolver, and asks the daemon.
 *
 * @module
 */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { ProblemError } from "../../base/problem/problem.ts";
import { spelledIn } from "../../base/text/node_names.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";

/** The commands whose first argument is the ID of an existing resource or group. */
const TAKES_ID =
  /^ha (show|set|remove|logs?|start|stop|restart|reload|relocate|migrate|switchover)$/;
/** The commands that know the names of protected services themselves, but not those of guests. */
const TAKES_MORE = /^(unprotect|drill boot|ha update|service (unmanage|manage|paths))$/;
/** The commands that look their argument up themselves. */
const TAKES_NAME = /^(status|start|stop|restart|logs|shell|move|restore|explain|ha shell)$/;
/** The commands that compare their argument `node` with the names in the daemon's answers. */
const TAKES_NODE =
  /^(move|ha (relocate|migrate|switchover)|node (maintenance|drain|confirm-dead))$/;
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
  await respellNodes(cli, command, chain);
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

/**
 * Gives a typed node name the cluster's spelling. The daemon accepts any letter case, so a command
 * would otherwise wait for a node that no answer names.
 */
async function respellNodes(cli: Cli, command: CommandUnknownOpts, chain: string): Promise<void> {
  const notOn: unknown = chain === "explain" ? command.getOptionValue("notOn") : undefined;
  if (typeof notOn === "string") {
    command.setOptionValue("notOn", spelledIn(await listNodeNames(cli), notOn) ?? notOn);
  }
  if (!TAKES_NODE.test(chain)) return;

  const at = command.registeredArguments.findIndex((each) => each.name() === "node");
  const words: unknown[] = command.processedArgs;
  const typed = words[at];
  if (typed === undefined) return;

  const names = await listNodeNames(cli);
  const respell = (word: unknown) => spelledIn(names, String(word)) ?? word;
  words[at] = Array.isArray(typed) ? typed.map(respell) : respell(typed);
}

/** Returns no names if the daemon gives no answer. The command then reports that itself. */
async function listNodeNames(cli: Cli): Promise<string[]> {
  try {
    return (await cli.client.get<StatusDocument>("/v1/status")).nodes.map(({ name }) => name);
  } catch (error) {
    if (error instanceof ProblemError) return [];
    throw error;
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

/** Says how to take back an `ha remove`, from the definitions as they were before it. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import { maskSecrets, secretsOfProgram } from "../../../base/text/secrets.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { splitWords } from "../../../base/text/words.ts";
import { PROPERTIES } from "../../../ha/kinds.ts";
import type { StatusDocument } from "../../../node/view.ts";
import type { Cli } from "../../cli.ts";
import { safeText } from "../../output/print.ts";
import { addressOf, groupNameIn, type ResourceOrGroup, resourcesIn } from "./orders.ts";

type Properties = Readonly<Record<string, string>>;

/** Returns the note to print after the removal. It is empty if the definitions cannot be read. */
export async function describeUndo(cli: Cli, id: string, keepsMembers = false): Promise<string> {
  try {
    const commands = await listUndoCommands(cli, id, keepsMembers);
    return ["to undo this, run:", ...commands.map((each) => `  ${safeText(each)}`)].join("\n");
  } catch (error) {
    // The removal itself reports what is wrong.
    if (error instanceof ProblemError) return "";
    throw error;
  }
}

export function tellUndo({ print }: Cli, note: string): void {
  if (note !== "") print.note(note);
}

async function listUndoCommands(cli: Cli, id: string, keepsMembers: boolean): Promise<string[]> {
  const readProperties = async (each: string) =>
    (await cli.client.get<{ properties?: Properties }>(addressOf(each))).properties ?? {};
  if (groupNameIn(id) === null) return [formatAddCommand(id, await readProperties(id))];

  const group = await cli.client.get<ResourceOrGroup>(addressOf(id));
  const members = resourcesIn(group).map((each) => each.id);
  const regroup = `pentad ha add ${id} --members ${members.join()}`;
  if (keepsMembers) return [regroup];

  const { services = [] } = await cli.client.get<StatusDocument>("/v1/status");
  const service = services.find(({ resource }) => resource === id);
  if (service !== undefined) {
    return [`pentad unprotect ${service.name}   # and then your pentad protect command again`];
  }

  // Until the group exists, its members would start in any order, and on different nodes.
  const commands = [];
  for (const member of members) {
    commands.push(formatAddCommand(member, { ...await readProperties(member), state: "stopped" }));
  }
  commands.push(regroup);
  if (group.wanted === "started") commands.push(`pentad start ${id}`);
  return commands;
}

/** Returns the command that defines a resource. Passwords are masked, because logs keep this output. */
export function formatAddCommand(id: string, properties: Properties): string {
  const words = Object.entries(properties).flatMap(([key, value]) => {
    const property = PROPERTIES.get(key);
    const [flag] = property?.option?.flags.split(" ") ?? [];
    if (flag === undefined) return [];
    const values = property?.type === "words" ? splitWords(value) ?? [value] : [value];
    return values.length === 0 ? [] : [flag, ...values];
  });
  const secrets = secretsOfProgram({ command: words, environment: {} });
  const masked = words.map((word) => maskSecrets(word, secrets));
  const command = ["pentad", "ha", "add", id, ...masked].map(shellWord).join(" ");
  if (masked.every((word, at) => word === words[at])) return command;
  return `${command}   # pentad config history ha/resources.cfg has the masked values`;
}

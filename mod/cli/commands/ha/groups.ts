/**
 * `pentad ha add|set|show|remove group:NAME`: groups of resources, which run on one node, start in
 * order and stop in the reverse order.
 *
 * @module
 */
import { ProblemError } from "../../../base/problem/problem.ts";
import type { ResourceStatus } from "../../../node/view.ts";
import { tellDependents } from "../../ahead/ordering.ts";
import type { Cli } from "../../cli.ts";
import { printDone, runOperation } from "../../client/operation.ts";
import { untilSettled } from "../../client/outcome.ts";
import { tellProtection } from "../../client/protection.ts";
import { safeText } from "../../output/print.ts";
import { protectionRows } from "../../output/protection.ts";
import { nodesOf, RESOURCE_HEAD, resourceRow } from "../../output/resources.ts";
import { dryRun } from "../simulate.ts";
import { tellLeftovers } from "./leftovers.ts";
import { addressOf, checkedId, groupNameIn, GROUPS, noteDisarmed, send } from "./orders.ts";
import { describeUndo, tellUndo } from "./undo_hint.ts";

/** The options that define a group. */
export interface GroupOptions {
  readonly members?: string | undefined;
  readonly addMembers?: string | undefined;
  readonly removeMembers?: string | undefined;
  readonly state?: string | undefined;
}
type Options = GroupOptions & Readonly<Record<string, unknown>>;

/** A group, as the API returns it. */
type Group = ResourceStatus & { readonly members: readonly ResourceStatus[] };

/** Throws if a group-only option, such as `--members`, is given for a single resource. */
export function mustBeSingle({ members, addMembers, removeMembers }: GroupOptions): void {
  if ((members ?? addMembers ?? removeMembers) === undefined) return;
  const why = "only a group can have members; example: pentad ha add group:shop --members " +
    "ip:10.0.0.5,exec:web";
  throw new ProblemError("cli.usage", why);
}

/** Creates a resource group: `ha add group:NAME --members …`. */
export async function addGroup(cli: Cli, id: string, options: Options, dry: boolean) {
  const { members: text, ...others } = options;
  mustBeForGroup(id, others, []);
  if (text === undefined) {
    throw new ProblemError("cli.usage", `"${id}" needs --members with the IDs of its resources`);
  }
  const [name, members] = [groupNameIn(id) ?? "", listOf(text)];
  if (dry) return await rehearse(cli, { edit: "add", name, members });
  await send(cli, "POST", { path: GROUPS, json: { name, members } });
  cli.print.note(
    `"${id}" was added: its members run on one node, and start in this order: ` +
      `${members.join(", ")}`,
  );
  if (!cli.waits) return await noteDisarmed(cli);
  await untilSettled(cli, addressOf(id));
  await tellProtection(cli, addressOf(id));
}

/** `ha set group:NAME`: changes the members, or their wanted state. */
export async function setGroup(cli: Cli, id: string, options: Options, dry: boolean) {
  const { members, addMembers, removeMembers, state, instances, ...others } = options;
  mustBeForGroup(id, others, ["--add-members", "--remove-members", "--state", "--instances"]);
  const name = groupNameIn(id) ?? "";
  const [add, remove] = [addMembers, removeMembers].map((text) => text && listOf(text));
  const json = {
    ...(state !== undefined && { state }),
    ...(instances !== undefined && { instances }),
    ...(members !== undefined && { members: listOf(members) }),
    ...(add !== undefined && { add_members: add }),
    ...(remove !== undefined && { remove_members: remove }),
  };
  if (Object.keys(json).length === 0) {
    throw new ProblemError("cli.usage", "there is nothing to change: specify at least one option");
  }
  if (dry) {
    if (state !== undefined) {
      throw new ProblemError(
        "cli.usage",
        "to preview a state change, use --dry-run with pentad ha start or stop",
      );
    }
    if (instances !== undefined) return await rehearseInstances(cli, id, String(instances));
    const edit = members === undefined
      ? { edit: "change", name, add: add ?? [], remove: remove ?? [] }
      : { edit: "set", name, members: listOf(members) };
    return await rehearse(cli, edit);
  }
  await send(cli, "PATCH", { path: addressOf(id), json });
  const group = await cli.client.get<Group>(addressOf(id));
  cli.print.note(
    `"${id}" was changed; its members: ${group.members.map((each) => each.id).join()}`,
  );
  if (cli.waits) await untilSettled(cli, addressOf(id));
}

/** Prints the state of a resource group: `ha show group:NAME`. */
export async function showGroup(cli: Cli, id: string): Promise<void> {
  const group = await cli.client.get<Group>(addressOf(id));
  if (cli.print.format === "json") return cli.print.json({ schema: "pentad.group/1", ...group });
  const { state, wanted, reason, detail, members } = group;
  cli.print.table(["PROPERTY", "VALUE"], [
    ["id", id],
    ["state", cli.print.state(group.standstill ?? state)],
    ["wanted", safeText(wanted)],
    ["node", nodesOf(group) ?? "–"],
    ["reason", safeText(reason)],
    ...protectionRows(group),
    ...(detail === "" ? [] : [["its node says", safeText(detail)]]),
  ]);
  cli.print.line("\nmembers, in start order:");
  cli.print.table(RESOURCE_HEAD, members.map((each) => resourceRow(cli.print, each, true)));
}

/**
 * `ha remove group:NAME`. The members are stopped first, while the group still defines the order in
 * which they stop.
 */
export async function removeGroup(
  cli: Cli,
  id: string,
  { keeps, dry }: { readonly keeps: boolean; readonly dry: boolean },
): Promise<void> {
  const path = addressOf(id);
  const { members } = await cli.client.get<Group>(path);
  const names = members.map((each) => each.id);
  if (dry) {
    const edit = { edit: "dissolve", name: groupNameIn(id) ?? "" };
    if (keeps) return await rehearse(cli, edit);
    return await dryRun(cli, names.map((each) => ({ event: "remove", id: checkedId(each) })));
  }
  const undo = await describeUndo(cli, id, keeps);
  if (keeps) {
    await send(cli, "DELETE", { path: `${path}?keep_members=true` });
    cli.print.note(`"${id}" was dissolved; these resources remain: ${names.join(", ")}`);
    tellUndo(cli, undo);
    return await tellLeftovers(cli, [id]);
  }
  await tellDependents(cli, names, "is removed");
  await runOperation(cli, { method: "POST", path: `${path}/remove`, printsJson: true });
  printDone(cli, true);
  tellUndo(cli, undo);
  await tellLeftovers(cli, [id, ...names]);
}

/** Throws if an option that does not apply to groups is used. */
function mustBeForGroup(id: string, others: Options, more: readonly string[]): void {
  const [key] = Object.entries(others).find(([, value]) => value !== undefined) ?? [];
  if (key === undefined) return;
  const option = `--${key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
  throw new ProblemError(
    "cli.usage",
    `${option} has no effect on "${id}", which accepts only ` +
      `${["--members", ...more].join(", ")}; to ` +
      `change one of its resources, run pentad ha set ID ${option}`,
  );
}

/** Simulates a change to a resource group. Throws if the daemon would refuse the change. */
async function rehearse(cli: Cli, json: Readonly<Record<string, unknown>>): Promise<void> {
  const { text } = await cli.client.change<{ text: string }>("POST", `${GROUPS}-preview`, {
    json,
    limitMs: cli.waitMs,
  });
  await dryRun(cli, [{ event: "rules", text }]);
}

async function rehearseInstances(cli: Cli, id: string, instances: string): Promise<void> {
  const { members } = await cli.client.get<Group>(addressOf(id));
  await dryRun(
    cli,
    members.map((each) => ({ event: "define", id: checkedId(each.id), properties: { instances } })),
  );
}

function listOf(text: string): string[] {
  return text.split(/[\s,]+/).filter((each) => each !== "");
}

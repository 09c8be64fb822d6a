/** Refuses instances and rules that would not work as they are written. Pure. @module */
import { predates } from "../../base/build/build.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { tiedIn } from "../../ha/instances/tied.ts";
import { readResources, readRules, RESOURCES_FILE, RuleBook, RULES_FILE } from "../../ha/mod.ts";
import { followingsIn } from "../../ha/rules/following.ts";
import { needsIn } from "../../ha/rules/needs.ts";
import type { NodeStatus } from "../../node/view.ts";

/** Returns the text of a file in the tree. */
type Texts = (path: string) => string;

/** Throws if a change to resources or rules adds such a use; what was there before is accepted. */
export function checkInstances(
  { before, after }: { readonly before: Texts; readonly after: Texts },
  members: () => readonly Pick<NodeStatus, "name" | "version">[],
): void {
  // Parsing thousands of resources again takes long, and most clusters use none of the words.
  const isUsed = /instances/i.test(after(RESOURCES_FILE)) ||
    /follows|needs|escalate/i.test(after(RULES_FILE));
  if (!isUsed) return;
  const nodes = members();
  const names = nodes.map(({ name }) => name);
  const [old, now] = [usesIn(before, names), usesIn(after, names)];
  const tied = now.tied.find(({ id }) => !old.tied.some((each) => each.id === id));
  if (tied !== undefined) throw new ProblemError("ha.rule-conflict", tied.why);
  const [added] = now.users.difference(old.users);
  const node = nodes.find(({ version }) => predates(version, "0.2.0"));
  if (added === undefined || node === undefined) return;
  const why = `"${node.name}" runs pentad ${node.version}, which would ignore ${added}`;
  throw new ProblemError("ha.instances-unsupported", why);
}

function usesIn(textOf: Texts, nodes: readonly string[]) {
  const definitions = readResources(textOf(RESOURCES_FILE));
  const file = readRules(textOf(RULES_FILE));
  const multiple = [...definitions.resources.values()].filter(({ instances }) => instances);
  return {
    tied: multiple.length === 0 ? [] : tiedIn(definitions, new RuleBook(file, { nodes })),
    users: new Set([
      ...multiple.map(({ id }) => `the instances of "${id}"`),
      ...followingsIn(file.rules).map(({ by }) => `the direction of rule "${by}"`),
      ...needsIn(file.rules).map(({ by }) => `"needs" in rule "${by}"`),
      ...file.rules.filter((rule) => rule.kind === "ordering" && rule.escalates)
        .map(({ id }) => `"escalate" in rule "${id}"`),
    ]),
  };
}

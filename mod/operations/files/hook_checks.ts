/** Refuses hooks and provider steps that some member would silently ignore. Pure. @module */
import { predates } from "../../base/build/build.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { readResources, RESOURCES_FILE } from "../../ha/mod.ts";
import type { NodeStatus } from "../../node/view.ts";

/** Returns the text of a file in the tree. */
type Texts = (path: string) => string;

/** Throws if a change gives a resource its first hook or provider while a member is too old. */
export function checkHooks(
  { before, after }: { readonly before: Texts; readonly after: Texts },
  members: () => readonly Pick<NodeStatus, "name" | "version">[],
): void {
  if (/^\s+provider\s/im.test(after(RESOURCES_FILE))) {
    const [routed] = listRouted(after).difference(listRouted(before));
    if (routed !== undefined) mustKnowRouting(members(), `not tell the provider of "${routed}"`);
  }
  if (!/on_st(art|op)\s/i.test(after(RESOURCES_FILE))) return;
  const node = members().find(({ version }) => predates(version, "0.2.0"));
  if (node === undefined) return;
  const [added] = withHooks(after).difference(withHooks(before));
  if (added === undefined) return;
  const why = `"${node.name}" runs pentad ${node.version}, which would ignore those of "${added}"`;
  throw new ProblemError("ha.hooks-unsupported", why);
}

function withHooks(textOf: Texts): Set<string> {
  const all = [...readResources(textOf(RESOURCES_FILE)).resources.values()];
  return new Set(all.filter(({ onStart, onStop }) => onStart ?? onStop).map(({ id }) => id));
}

/** `harm` is what an older member would do. */
export function mustKnowRouting(
  members: readonly Pick<NodeStatus, "name" | "version">[],
  harm: string,
): void {
  const node = members.find(({ version }) => predates(version, "0.3.0"));
  if (node === undefined) return;
  const why = `"${node.name}" runs pentad ${node.version}, which would ${harm}`;
  throw new ProblemError("ha.routing-unsupported", why);
}

function listRouted(textOf: Texts): Set<string> {
  const all = [...readResources(textOf(RESOURCES_FILE)).resources.values()];
  return new Set(
    all.flatMap(({ id, action }) => action.kind === "ip" && action.provider ? [id] : []),
  );
}

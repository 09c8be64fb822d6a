/** Reloads a resource or a group, one place after the other, until one refuses. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { isThere } from "../../explain/mod.ts";
import { mustTakeCalls } from "../../operations/control/calls.ts";
import type { RunningNode } from "../node/running_node.ts";
import { instancesOf, nodesOf, type Place, resourcesNamed } from "./places.ts";

export interface Reloaded {
  readonly reloaded: readonly (Place & { readonly output: string })[];
  readonly skipped: readonly (Place & { readonly why: string })[];
}

/** With `only`, other nodes are left alone. */
export async function reload(node: RunningNode, id: string, only?: string): Promise<Reloaded> {
  const overview = node.overview();
  if (only !== undefined) mustTakeCalls(overview.nodes, only);
  const places = (await resourcesNamed(node, id)).flatMap((resource) =>
    (instancesOf(overview, resource.id) ?? nodesOf(resource))
      .filter((name) => (only ?? name) === name).map((name) => ({ id: resource.id, node: name }))
  );
  const away = overview.nodes.filter(({ state }) => !isThere(state)).map(({ name }) => name);
  const present = places.filter((place) => !away.includes(place.node));
  if (present.length === 0) {
    const where = only === undefined ? "a node that is online" : only;
    throw new ProblemError("ha.reload-failed", `"${id}" is not running on ${where}`);
  }
  for (const place of present) mustTakeCalls(overview.nodes, place.node);
  const { reloaded, skipped } = await reloadAll(node, present);
  const [first] = skipped;
  if (reloaded.length === 0 && first !== undefined) {
    const why = skipped.map((each) => `${each.id}: ${each.why}`);
    throw new ProblemError("ha.no-reload", [...new Set(why)].join("; "));
  }
  const missed = places.filter((place) => !present.includes(place))
    .map((place) => ({ ...place, why: "its node is not online" }));
  return { reloaded, skipped: [...skipped, ...missed] };
}

async function reloadAll(node: RunningNode, places: readonly Place[]): Promise<Reloaded> {
  const reloaded: Reloaded["reloaded"][number][] = [];
  const skipped: Reloaded["skipped"][number][] = [];
  for (const place of places) {
    // deno-lint-ignore no-await-in-loop -- a configuration that one refuses must not reach the next
    const { outcome, text } = await node.callMember(place.node, { kind: "reload", id: place.id });
    if (outcome === "done") reloaded.push({ ...place, output: text });
    else if (outcome === "unsupported") skipped.push({ ...place, why: text });
    else {
      const earlier = reloaded.map((each) => `${each.id} on ${each.node}`).join(", ");
      const rest = earlier === "" ? "" : `; already reloaded: ${earlier}`;
      throw new ProblemError("ha.reload-failed", `${place.id} on ${place.node}: ${text}${rest}`);
    }
  }
  return { reloaded, skipped };
}

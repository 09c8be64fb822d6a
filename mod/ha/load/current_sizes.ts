/** The memory and cores that nodes have and resources need, as far as this node knows. @module */
import { isResourceId, type NodeId } from "../../base/id.ts";
import type { HaFiles } from "../files/ha_files.ts";
import type { Report } from "../wire.ts";
import { type Sizes, sizesOf } from "./sizes.ts";
import type { Usages } from "./usages.ts";

/**
 * Returns the memory and cores that nodes have and resources need; null if no node has reported its
 * capacity.
 */
export function currentSizes(
  { sections, machines }: Pick<HaFiles, "sections" | "machines">,
  { usages, present }: {
    readonly usages?: Usages;
    readonly present: (node: NodeId) => Report | null;
  },
): Sizes | null {
  if (usages?.some !== true) return null;
  return sizesOf({
    ...{ definitions: sections.definitions, machines },
    host: (node) => usages.host(node),
    measured: (id) => usages.measured(id),
    running: (node) =>
      (present(node)?.services ?? []).flatMap(({ id, state }) =>
        state === "running" && isResourceId(id) ? [id] : []
      ),
  });
}

/** The open operations, for the status document. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import type { Overview, StatusDocument } from "../../node/view.ts";
import { INDEX_FILE, openOperations, parseIndex, titleOf } from "../../operations/journal.ts";
import type { Outcome } from "../../operations/protect/plan_text.ts";
import type { Shared } from "../route.ts";

interface OpenOperations extends Pick<StatusDocument, "operations"> {
  /** The names of the services on which `protect` is working. */
  readonly protecting?: readonly string[];
}

/** A status request must always succeed, so this shows nothing if the tree cannot be read. */
export async function operationStatusOf(
  { node, runner }: Pick<Shared, "node" | "runner">,
  { nodes }: Overview,
): Promise<OpenOperations> {
  if (nodes.length === 0) return {};
  try {
    const [index] = await node.contents([{ path: INDEX_FILE }]);
    if (parseIndex(index?.data ?? null).open.length === 0) return {};
    const open = openOperations(node);
    const operations = open.map((each) => ({
      id: each.id,
      title: titleOf(each),
      status: each.status,
      node: each.node,
      progress: runner.waitOf(each.id) ?? each.progress,
    }));
    const protecting = open.filter(({ kind }) => kind === "protect")
      .flatMap(({ result }) => (result as Outcome | null)?.name ?? []);
    return { operations, protecting };
  } catch (error) {
    if (error instanceof ProblemError) return {};
    throw error;
  }
}

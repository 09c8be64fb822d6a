/** Makes way for the host that replaces a dead member. The command line and the console share this. @module */
import { type ProblemCode, ProblemError } from "../../base/problem/problem.ts";
import { sleep } from "../../host/waiting.ts";
import type { HostNeed, ReplaceRequest } from "../node/membership_node.ts";
import type { Call } from "../route.ts";
import { mustBeConfirmable } from "../routes/node_orders.ts";

const RETRY_MS = 500;
/** A confirmed death counts only once the member's lease is known to have expired. */
const LIMIT_MS = 120_000;
/** The refusals that pass by themselves. */
const TRANSIENT: readonly ProblemCode[] = [
  "config.member-in-use",
  "config.membership-busy",
  "config.version-mismatch",
];

/**
 * Confirms a member's death, and removes the member once its resources have left it. The copies are
 * checked first, so a replacement that would give up data confirms nothing.
 */
export async function confirmAndReplace(
  call: Call<unknown, unknown>,
  request: ReplaceRequest,
): Promise<readonly HostNeed[]> {
  const { node, author } = call;
  const { name } = request;
  const needs = await node.membership.replaceMember({ ...request, commit: false });

  const { nodes, ha } = node.overview();
  const isUnconfirmed = nodes.some((each) => each.name === name) && !ha.dead.includes(name);
  if (isUnconfirmed) mustBeConfirmable(call, name);
  if (!request.commit) return needs;
  if (isUnconfirmed) await node.confirmDead(name, author);

  const end = performance.now() + LIMIT_MS;
  while (true) {
    try {
      // deno-lint-ignore no-await-in-loop -- each attempt follows a refusal
      return await node.membership.replaceMember(request);
    } catch (error) {
      const isTransient = error instanceof ProblemError && TRANSIENT.includes(error.problem.code);
      if (!isTransient || performance.now() > end) throw error;
    }
    // deno-lint-ignore no-await-in-loop
    await sleep(RETRY_MS);
  }
}

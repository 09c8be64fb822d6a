/** Restarts failed resources after a user has removed the cause. @module */
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";

/**
 * Tries at once to start what has failed everywhere, as the manager does every few minutes. Which of
 * these resources waited for a copy is known only to their nodes.
 */
export async function retryFailed(cli: Cli): Promise<void> {
  const { resources } = await cli.client.get<StatusDocument>("/v1/status");
  for (const { id, state, wanted } of resources) {
    if (state !== "error" || wanted !== "started") continue;
    const path = `/v1/ha/resources/${encodeURIComponent(id)}`;
    // deno-lint-ignore no-await-in-loop -- all orders go into the same file
    await cli.client.change("PATCH", path, { json: { state: "started" } });
    cli.print.note(`"${id}" is tried again; for the result: pentad ha log ${id}`);
  }
}

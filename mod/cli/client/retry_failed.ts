/** Restarts failed resources after a user has fixed the cause of their failure. @module */
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";

/**
 * Immediately retries all resources that have failed on every node, as the manager does every few
 * minutes. Called after `pentad disk use` or `pentad database use` has made an old copy usable.
 * There is no way to tell which resources failed for lack of that copy, so all are retried.
 */
export async function retryFailed(cli: Cli): Promise<void> {
  const { resources } = await cli.client.get<StatusDocument>("/v1/status");
  for (const { id, state, wanted } of resources) {
    if (state !== "error" || wanted !== "started") continue;
    const path = `/v1/ha/resources/${encodeURIComponent(id)}`;
    // deno-lint-ignore no-await-in-loop -- all requests modify the same file
    await cli.client.change("PATCH", path, { json: { state: "started" } });
    cli.print.note(`retrying "${id}"; check the result with pentad ha log ${id}`);
  }
}

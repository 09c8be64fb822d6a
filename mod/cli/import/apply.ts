/** Applies an imported configuration to the running cluster, and leaves HA disarmed. @module */
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { untilDone } from "../client/outcome.ts";
import type { Plan } from "./plan.ts";

/** Throws if the cluster would refuse the import; changes nothing. */
export async function tryImport(cli: Cli, plan: Plan): Promise<void> {
  await sendImport(cli, plan, true);
}

async function sendImport(cli: Cli, plan: Plan, isDry: boolean): Promise<string> {
  const { rules, files } = plan;
  const resources = plan.resources.map(({ id, properties }) => ({ id, properties }));
  const { txn_id } = await cli.client.change<{ readonly txn_id: string }>("POST", "/v1/import", {
    json: { resources, rules, files, dry_run: isDry },
    limitMs: cli.waitMs,
  });
  return txn_id;
}

/**
 * Writes the resources, rules and files of a plan in one transaction. HA is disarmed first, so that
 * nothing starts while the old cluster manager may still run it. If the cluster refuses the import,
 * the HA mode is left unchanged.
 */
export async function applyImport(cli: Cli, plan: Plan): Promise<string> {
  const order = (verb: "arm" | "disarm") =>
    cli.client.change("POST", `/v1/ha/${verb}`, { json: {}, limitMs: cli.waitMs });
  await tryImport(cli, plan);
  const { ha } = await cli.client.get<StatusDocument>("/v1/status");
  const wasArmed = ha.mode !== "disarmed";
  if (wasArmed) {
    await order("disarm");
    await untilDone(cli, async () => {
      const { ha: { mode } } = await cli.client.get<StatusDocument>("/v1/status");
      return mode === "disarmed" ? { done: "" } : { now: `HA is ${mode}` };
    });
  }
  try {
    return await sendImport(cli, plan, false);
  } catch (error) {
    if (wasArmed) await order("arm");
    throw error;
  }
}

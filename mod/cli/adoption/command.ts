/** `pentad adopt /etc/pve` on a Proxmox VE host, and its `--revert`. @module */
import { EXIT, ProblemError } from "../../base/problem/problem.ts";
import type { StatusDocument } from "../../node/view.ts";
import { planAdoption } from "../../proxmox/adoption/adoption.ts";
import { planRevert } from "../../proxmox/adoption/revert.ts";
import { carryOut, type Procedure, survey } from "../../proxmox/adoption/survey.ts";
import { mustBeKnownPve } from "../../proxmox/host/mod.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { tellAllProtection } from "../client/protection.ts";
import { confirmPlan } from "../join/plan_question.ts";
import { safeText } from "../output/print.ts";
import { readWitnessOption, type WitnessOptions } from "../witness/option.ts";
import type { RemoteWitness } from "../witness/remote.ts";
import { withHosts } from "./connections.ts";
import { untilStatus } from "./daemon_calls.ts";

export interface AdoptOptions extends WitnessOptions {
  readonly dryRun?: true | undefined;
  readonly acceptRisk?: "leave-behind" | "replace-services" | undefined;
  readonly revert?: true | undefined;
  readonly dead?: readonly string[] | undefined;
}

interface Done {
  readonly step: string;
  readonly note: string;
}

export async function adoptProxmox(cli: Cli, options: AdoptOptions): Promise<void> {
  const { dryRun = false, revert = false, dead = [] } = options;
  mustBeUsable(cli, options);
  using witness = await readWitnessOption(cli, options);
  const { procedure: { notes }, steps } = await withHosts(cli, { dryRun, dead }, async (hosts) => {
    const found = await survey(hosts);
    const procedure = revert ? await planRevert(found, dead) : await planAdoption(found, witness);
    return { procedure, steps: await follow(cli, procedure, options, witness?.remote) };
  });
  if (dryRun && steps.length > 0) cli.exit = EXIT.changes;
  const status = dryRun || revert ? null : await settledStatus(cli);
  const resources = status?.resources.map(({ id, node }) => ({ id, node })) ?? [];
  if (cli.print.format === "json") {
    return cli.print.json({
      schema: "pentad.adoption/1",
      origin: "Proxmox VE",
      dry_run: dryRun,
      revert,
      steps,
      notes,
      resources,
      protection: status?.protection,
    });
  }
  if (status !== null) return await tellVerdict(cli, status);
  if (steps.length === 0) return cli.print.note("there is nothing to revert");
  cli.print.note(
    dryRun ? "nothing was changed" : "Proxmox VE manages its hosts again; see pvecm status and " +
      "ha-manager status",
  );
}

function mustBeUsable(cli: Cli, { revert, witness, dead }: AdoptOptions): void {
  if (revert && witness !== undefined) {
    throw new ProblemError("cli.usage", "--witness cannot be used with --revert");
  }
  if (!revert && dead !== undefined) throw new ProblemError("cli.usage", "--dead needs --revert");
  cli.mustBeHere();
  if (Deno.uid() !== 0) throw new ProblemError("install.not-root", "only root can adopt a host");
  // The way back must stay open after an upgrade to a version that pentad does not know.
  if (!revert) mustBeKnownPve();
}

/** Carries out a procedure if its risk is accepted, or lists its steps in a dry run. */
export async function follow(
  cli: Cli,
  { steps, notes, risk }: Procedure,
  { dryRun, revert, acceptRisk }: AdoptOptions,
  witness: RemoteWitness | null = null,
): Promise<readonly Done[]> {
  const name = revert ? "leave-behind" : "replace-services";
  for (const note of notes) cli.print.note(safeText(`note: ${note}`));
  const risks = risk === null || acceptRisk === name ? [] : [risk];
  const logins = witness === null ? [] : [witness.login];
  const hasAgreed = !dryRun && await confirmPlan(cli, { steps, risks, logins });
  if (risk !== null && acceptRisk !== name && !hasAgreed) {
    if (!dryRun) {
      throw new ProblemError(revert ? "import.leaves-behind" : "import.replaces-services", risk);
    }
    cli.print.note(safeText(`needs --accept-risk ${name}: ${risk}`));
  }
  if (witness !== null) cli.print.note(await witness.check());

  const done: Done[] = [];
  const tell = ({ name: step }: { readonly name: string }, note: string) => {
    done.push({ step, note });
    cli.print.note(safeText(`[${done.length}/${steps.length}] ${step}: ${note}`));
  };
  if (dryRun) { for (const step of steps) tell(step, `would ${step.does}`); }
  else await carryOut(steps, tell);
  return done;
}

/** Waits until the nodes have found their guests, and checked whether they could run the others. */
async function settledStatus(cli: Cli): Promise<StatusDocument> {
  const open: readonly unknown[] = ["ha.not-running", "ha.protection-unknown"];
  await untilStatus(cli, ({ resources }) => {
    const late = resources.find(({ wanted, state, protection }) =>
      wanted === "started" && state !== "error" && open.includes(protection?.code)
    );
    return late === undefined ? null : `waiting for the verdict on ${late.id}`;
  }).catch((error) => {
    // The verdict then says what is still unknown.
    if (!isProblem(error, "node.timeout")) throw error;
  });
  return await cli.client.get<StatusDocument>("/v1/status");
}

async function tellVerdict(
  cli: Cli,
  { nodes, resources, protection }: StatusDocument,
): Promise<void> {
  const rows = resources.map(({ id, node, state }) => [id, node ?? "–", state]);
  if (rows.length > 0) cli.print.table(["RESOURCE", "NODE", "STATE"], rows);
  cli.print.note("pentad serves Proxmox VE, and HA is armed");
  cli.print.note(safeText(protection?.summary ?? "no guest is set to run under HA"));
  await tellAllProtection(cli, false);
  cli.print.note("to go back, run pentad adopt /etc/pve --revert");
  if (nodes.length === 1) cli.print.note("next: pentad deploy HOST --witness root@MACHINE");
}

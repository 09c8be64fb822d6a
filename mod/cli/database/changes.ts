/** The commands that change a replicated database. @module */
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import { isResourceId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import type { Cli } from "../cli.ts";
import { runOperation } from "../client/operation.ts";
import { untilSettled } from "../client/outcome.ts";
import { secretsOf } from "../named_values.ts";

interface DryRun {
  readonly dryRun?: true | undefined;
}

export interface AddOptions extends DryRun {
  readonly agent: string;
  readonly param?: readonly string[] | undefined;
  readonly secrets?: true | undefined;
  /** The nodes that run the database, separated by commas; the first has the initial data. */
  readonly on: string;
  readonly address?: string | undefined;
  readonly interface?: string | undefined;
  readonly ifMissing?: true | undefined;
}

export async function addDatabase(cli: Cli, name: string, options: AddOptions): Promise<void> {
  const { agent, param = [], on, address, dryRun } = options;
  if (!isResourceId(databaseResource(name))) {
    throw new ProblemError("cli.usage", `"${name}" is not a valid database name`);
  }
  const hidden = Object.entries(await secretsOf(cli, options.secrets)).map((pair) =>
    pair.join("=")
  );
  const input = {
    name,
    agent,
    nodes: on.split(",").map((node) => node.trim()),
    params: [...param, ...hidden].map(shellWord).join(" "),
    address,
    interface: options.interface,
    if_missing: options.ifMissing,
  };
  const { status, changed } = await runOperation(cli, {
    method: "POST",
    path: "/v1/databases",
    input,
    dryRun,
  });
  if (cli.waits && changed && status === "done") {
    await untilSettled(cli, `/v1/ha/resources/${encodeURIComponent(databaseResource(name))}`);
  }
}

/** `database use` and `database overwrite`. */
export async function chooseInstance(
  cli: Cli,
  { name, verb }: { readonly name: string; readonly verb: "use" | "overwrite" },
  { on, acceptLoss, dryRun }: DryRun & {
    readonly on: string;
    readonly acceptLoss?: true | undefined;
  },
): Promise<void> {
  const input = { node: on, accept_loss: acceptLoss };
  await runOperation(cli, { method: "POST", path: `${addressOf(name)}/${verb}`, input, dryRun });
}

/** Runs `database compare`, which fails if the copies differ and stay so. */
export async function compareCopies(
  cli: Cli,
  name: string,
  { repair, dryRun }: DryRun & { readonly repair?: true | undefined },
): Promise<void> {
  const path = `${addressOf(name)}/compare`;
  await runOperation(cli, { method: "POST", path, input: { repair }, dryRun });
}

export async function waiveFinding(
  cli: Cli,
  { name, key }: { readonly name: string; readonly key: string },
  { revoke, dryRun }: DryRun & { readonly revoke?: true | undefined },
): Promise<void> {
  const input = { key, revoke };
  await runOperation(cli, { method: "POST", path: `${addressOf(name)}/waive`, input, dryRun });
}

export async function removeDatabase(cli: Cli, name: string, { dryRun }: DryRun): Promise<void> {
  await runOperation(cli, { method: "DELETE", path: addressOf(name), dryRun });
}

/** `status` calls a database by its resource, so that name is accepted too. */
function addressOf(given: string): string {
  const name = given.replace(/^ocf:/, "");
  if (isResourceId(databaseResource(name))) return `/v1/databases/${name}`;
  throw new ProblemError("ha.no-database", `there is no database "${name}"`);
}

/** The forms of `pentad restore` that read a repository, or that make a copy to look at. @module */
import { EXIT, ProblemError } from "../../base/problem/problem.ts";
import { nameBackup } from "../../base/recovery/choice.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { type OperationDocument, runUnlessInterrupted } from "../client/operation.ts";
import { tellVerdict } from "../commands/protect/proof.ts";
import { readCatalog } from "../everyday/catalog.ts";
import { agrees, askSecretly, mustAgree } from "../join/ask.ts";
import { safeText } from "../output/print.ts";
import { type RepositoryOptions, withRepositoryLogin } from "./repository_login.ts";

/** Before it answers, the daemon reads the repository, and tries both hosts. */
const CHECK_MS = 10 * 60_000;

export interface BackupRestore extends RepositoryOptions {
  readonly name: string;
  readonly paths: readonly string[];
  readonly to?: string | undefined;
  readonly as?: string | undefined;
  readonly originalIsGone?: true | undefined;
  readonly trustDefinition?: true | undefined;
  readonly size?: string | undefined;
  readonly place?: string | undefined;
  readonly link?: string | undefined;
  readonly standby?: string | undefined;
  readonly waive?: readonly string[] | undefined;
  readonly yes?: true | undefined;
  readonly dryRun?: true | undefined;
}

/** The result of the operation `recover`. */
interface Recovered {
  readonly resource: string;
  readonly plan: readonly string[];
  readonly plan_id: string;
}

/** The result of the operations `restore copy` and `restore import`. */
interface Fetched {
  readonly node: string;
  readonly backup: string | null;
  readonly snapshot: number | null;
  readonly plan: readonly string[];
}

/** A backup that waits on the service's disk. */
interface Imported {
  readonly snapshot: string;
  /** The short form of its ID. */
  readonly backup: string;
}

type Fields = Readonly<Record<string, unknown>>;

/** Runs an operation with further fields. */
type Send<Result> = (more: Fields) => Promise<OperationDocument<Result>>;

/** Returns the backup that has been fetched, to which the caller returns; null if all is done. */
export async function restoreFromBackup(cli: Cli, wish: BackupRestore): Promise<Imported | null> {
  const { name, paths, as } = wish;
  if (as !== undefined) {
    if (paths.length > 0) throw usage("a copy has all files, so leave out the paths");
    return await makeCopy(cli, wish).then(() => null);
  }

  const { plans } = await readCatalog(cli);
  const isHere = plans.some(({ service, request }) =>
    [service.name, service.resource, request.service].includes(name)
  );
  if (isHere) return await importBackup(cli, wish);
  if (paths.length > 0) throw usage(`this pair has no ${name}; for single files, use --as COPY`);
  return await recoverServer(cli, { ...wish, name: name.replace(/^server:/, "") }).then(() => null);
}

async function recoverServer(cli: Cli, wish: BackupRestore): Promise<void> {
  const { name, size, place, link, standby, waive, yes, dryRun } = wish;
  const send = prepareCall<Recovered>(cli, wish, "recover");
  const options = { size, place, link, standby, waive };
  let consent: Fields = {
    original_is_gone: wish.originalIsGone,
    trust_definition: wish.trustDefinition,
  };

  if (dryRun || !yes) {
    const planned = await showPlan(cli, wish, (more) => send({ ...options, ...more }));
    if (dryRun) return;
    if (!wish.originalIsGone && cli.io.inputTerminal) await mustConfirmLoss(cli, name);
    await mustAgree(cli);
    consent = { original_is_gone: true, plan_id: planned?.plan_id };
  }

  const ended = await send({ ...options, ...consent });
  await tellVerdict(cli, ended.result?.resource ?? name);
  if (cli.print.format === "json") cli.print.json(ended);
}

async function mustConfirmLoss(cli: Cli, name: string): Promise<void> {
  const question = `Is the original ${name} gone for good, so that neither a former host nor its ` +
    "former machine can start it again?";
  if (await agrees(cli, question)) return;
  throw new ProblemError("backup.original-may-run", "you have not confirmed that it is gone");
}

async function importBackup(cli: Cli, wish: BackupRestore): Promise<Imported | null> {
  const { name, originalIsGone, size, place, link, standby, waive, yes, dryRun } = wish;
  if ([originalIsGone, size, place, link, standby, waive].some(Boolean)) {
    throw usage(`this pair has ${name} already; leave out the options that are for a new pair`);
  }
  const send = prepareCall<Fetched>(cli, wish, "restore-import");
  let fields: Fields = wish.paths.length === 0 ? {} : { paths: wish.paths };

  if (dryRun || !yes) {
    const planned = await showPlan(cli, wish, (more) => send({ ...fields, ...more }));
    if (dryRun) return null;
    await mustAgree(cli);
    // The same time may mean a newer backup by now.
    fields = { ...fields, to: planned?.backup, agreed: true };
  }

  const { result } = await send(fields);
  return { snapshot: `${result?.snapshot}`, backup: nameBackup(result?.backup ?? "") };
}

/** A copy changes nothing that exists, so it needs no consent. */
async function makeCopy(cli: Cli, wish: BackupRestore): Promise<void> {
  const { as, dryRun } = wish;
  const send = prepareCall<Fetched>(cli, wish, "restore-copy");
  if (dryRun) return void await showPlan(cli, wish, (more) => send({ as, ...more }));

  const ended = await send({ as });
  if (cli.print.format === "json") return cli.print.json(ended);
  cli.print.line(`To enter the copy, run this on ${ended.result?.node}: pentad shell ${as}`);
}

async function showPlan<Result extends { readonly plan: readonly string[] }>(
  cli: Cli,
  { dryRun }: BackupRestore,
  send: Send<Result>,
): Promise<Result | null> {
  const planned = await send({ plan_only: true });
  // Neither --quiet nor --json may hide what a question is about.
  for (const line of planned.result?.plan ?? []) cli.io.err(`${safeText(line)}\n`);
  if (dryRun) cli.exit = EXIT.changes;
  if (dryRun && cli.print.format === "json") cli.print.json(planned);
  return planned.result;
}

/** The first call gets the login to the repository, for which it may ask. Later ones repeat it. */
function prepareCall<Result>(cli: Cli, wish: BackupRestore, action: string): Send<Result> {
  const path = `/v1/services/${encodeURIComponent(wish.name)}/${action}`;
  const choice = { to: wish.to, time_zone: Temporal.Now.timeZoneId() };
  let login: Fields | undefined;

  const send: Send<Result> = async (more) => {
    const input = { ...login, ...choice, ...more };
    try {
      const call = { method: "POST", path, input, checkMs: CHECK_MS } as const;
      return await runUnlessInterrupted<Result>(cli, call, {});
    } catch (error) {
      const mayAsk = login?.password === undefined && cli.io.inputTerminal;
      if (!mayAsk || !isProblem(error, "backup.wrong-password")) throw error;
      if (error instanceof ProblemError) cli.print.note(error.problem.why);
      login = { ...login, password: await askSecretly(cli, "The repository's password:") };
      return await send(more);
    }
  };
  return (more) =>
    login !== undefined ? send(more) : withRepositoryLogin(cli, wish, (given) => {
      login = { ...given, password: given.password ?? login?.password };
      return send(more);
    });
}

function usage(why: string): ProblemError {
  return new ProblemError("cli.usage", why);
}

/** Fits the remedies of errors about backups to what the user has typed. @module */
import { findRemedy } from "../../base/backups/remedies.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { type AdvisedProblem, withRemedy } from "../remedy.ts";
import type { BackupRestore } from "./recovery.ts";
import { readDocument } from "./show.ts";

const BACKUP_ID = /^[\da-f]{8,64}$/;

/** Wraps a command's action, and puts the service from its first argument into each remedy. */
export function withNamedRemedies<Args extends [string | undefined, ...unknown[]]>(
  action: (...args: Args) => Promise<void>,
  find = findRemedy,
): (...args: Args) => Promise<void> {
  return async (...args) => {
    try {
      await action(...args);
    } catch (error) {
      const [name] = args;
      if (name === undefined || !(error instanceof ProblemError)) throw error;
      const { code, remedy }: AdvisedProblem = error.problem;
      throw withRemedy(error, remedy ?? find(code, shellWord(name)));
    }
  };
}

/** Returns the error of a restore, with a better remedy if `--to` names a backup and no snapshot. */
export async function adviseRepository(
  cli: Cli,
  { name, to = "", repository }: Pick<BackupRestore, "name" | "to" | "repository">,
  error: unknown,
): Promise<unknown> {
  const isMissed = error instanceof ProblemError && isProblem(error, "storage.no-such-snapshot");
  if (!isMissed || repository !== undefined || !BACKUP_ID.test(to)) return error;

  const document = await readDocument(cli, name).catch(() => null);
  if (!document?.backups.some(({ id }) => id.startsWith(to))) return error;
  return withRemedy(error, `${to} is a backup; add --repository ${shellWord(document.repository)}`);
}

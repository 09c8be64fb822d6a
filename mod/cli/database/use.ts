/**
 * `pentad database use`: lets an administrator promote an out-of-date instance when the newer one
 * will not come back. The newer instance is then left untouched and unused until `pentad database
 * overwrite` discards its data.
 *
 * @module
 */
import { type ReplicatedDatabase, withLoss } from "../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { retryFailed } from "../client/retry_failed.ts";
import { localDate } from "../output/status.ts";
import { changeDatabase, storedDatabase } from "./stored.ts";

export async function useInstance(
  cli: Cli,
  name: string,
  { on, acceptLoss }: { readonly on: string; readonly acceptLoss: boolean },
): Promise<void> {
  const { database } = await storedDatabase(cli, name);
  mustHave(database, on);
  const newer = Object.keys(database.current).filter((node) => node !== on).join(" and ");
  const lost = `data written after ${localDate(database.at)} may be missing on ${on}` +
    (newer === "" ? "" : `; ${newer} has it`);
  if (!acceptLoss) throw new ProblemError("storage.would-lose", lost);
  const now = Date.now();
  const change = (before: ReplicatedDatabase) => withLoss(before, { node: on, now });
  await changeDatabase(cli, name, change, `using ${on}, data loss accepted`);
  cli.print.note(`${on} may now accept writes: ${lost}`);
  if (newer !== "") {
    cli.print.note(
      `the data on ${newer} stays untouched and unused until you run pentad database overwrite ` +
        `${name} --on NODE`,
    );
  }
  await retryFailed(cli);
}

export async function overwriteInstance(cli: Cli, name: string, on: string): Promise<void> {
  await changeDatabase(cli, name, (database) => {
    mustHave(database, on);
    return { ...database, rejected: database.rejected.filter((node) => node !== on) };
  }, `overwriting the instance on ${on}`);
  cli.print.note(
    `${on} will follow the writer again; pentad database list shows when it is current`,
  );
}

function mustHave({ checks }: ReplicatedDatabase, node: string): void {
  if (Object.hasOwn(checks, node)) return;
  const nodes = Object.keys(checks).join(", ");
  throw new ProblemError("cli.usage", `the database has no instance on ${node}, only on ${nodes}`);
}

/**
 * The account with which the daemon logs in to its own host's server. It is never replicated: each
 * host has its own password, and every start of the server creates the account again.
 *
 * @module
 */
import { AGENT_ACCOUNT, PASSWORD_PATTERN, PASSWORD_SUFFIX } from "../../../base/shell/mariadb.ts";
import { readSmallText } from "../../../host/linux/fs/off_thread.ts";
import { writeSecret } from "../../../host/linux/fs/server_paths.ts";
import { randomBytes } from "../../../host/linux/system/random.ts";
import { type Account, hashPassword, quoteText } from "./connection.ts";

/** Returns the account of the server with this PID file, and gives it a password if it has none. */
export async function loadAccount(pidFile: string, user: string): Promise<Account> {
  const path = `${pidFile}${PASSWORD_SUFFIX}`;
  const stored = await readSmallText(path) ?? "";
  if (new RegExp(`^${PASSWORD_PATTERN}$`).test(stored)) {
    return { user: AGENT_ACCOUNT, password: stored };
  }
  const password = `pentad1-${randomBytes(16).toHex()}`;
  await writeSecret(path, user, password);
  return { user: AGENT_ACCOUNT, password };
}

/** Returns the statements that create an account on one server only, each on a line. */
export async function formatAccount(
  { user, password }: Account,
  host = "localhost",
  privileges = "all",
): Promise<string> {
  const name = `${quoteText(user)}@${quoteText(host)}`;
  const hash = await hashPassword(password);
  // A plugin that validates passwords would refuse a hash.
  return `set sql_log_bin = 0, @strict = @@strict_password_validation;
set session transaction read write;
set global strict_password_validation = 0;
create or replace user ${name} identified by password '${hash}' password expire never;
set global strict_password_validation = @strict;
grant ${privileges} on *.* to ${name}${privileges === "all" ? " with grant option" : ""};
`;
}

/**
 * Reads the options that open a repository, and gets the cluster's SSH key onto an SFTP server. The
 * daemon has no terminal, so that login is the user's own.
 *
 * @module
 */
import { parseSftpTarget, type SftpTarget } from "../../base/backups/repository.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { outputOf } from "../../host/linux/system/command.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { runOperation } from "../client/operation.ts";
import { readSecret } from "../console/secret_file.ts";
import { parametersIn } from "../named_values.ts";
import { withRemedy } from "../remedy.ts";

export const PASSWORD_FILE_HELP = "a file with the repository's password; - for standard input";
export const ENV_FILE_HELP = "a file with lines NAME=VALUE for restic, such as the keys for S3";

const GLOBAL_HOSTS = "/etc/ssh/ssh_known_hosts";

export interface RepositoryOptions {
  readonly repository?: string | undefined;
  readonly passwordFile?: string | undefined;
  readonly envFile?: string | undefined;
}

/**
 * Calls `request` with the fields of `describeRepositoryInput`. If an SFTP server refuses the cluster,
 * this authorizes the cluster's key there, and calls `request` again.
 */
export async function withRepositoryLogin<Result>(
  cli: Cli,
  { repository, passwordFile, envFile }: RepositoryOptions,
  request: (fields: Readonly<Record<string, unknown>>) => Promise<Result>,
): Promise<Result> {
  if (passwordFile === "-" && envFile === "-") {
    throw new ProblemError("cli.usage", "only one of the two files can be standard input");
  }
  const password = passwordFile === undefined ? undefined : await readPassword(cli, passwordFile);
  const variables = envFile === undefined
    ? undefined
    : parseVariables(await readSecret(cli, envFile));
  const target = parseSftpTarget(repository ?? "");
  const attempt = async () => {
    const hostKeys = target === null ? undefined : await findHostKeys(target);
    return await request({ repository, password, variables, host_keys: hostKeys });
  };

  try {
    return await attempt();
  } catch (error) {
    // A server that lets the cluster in, but not into the directory, needs no key.
    const isKeyRefused = isProblem(error, "backup.denied") && /denied \(/.test(String(error));
    if (target === null || !isKeyRefused) throw error;
    await authorizeCluster(cli, target, error);
    return await attempt();
  }
}

/** restic trims a password file too. */
async function readPassword(cli: Cli, file: string): Promise<string> {
  const password = (await readSecret(cli, file)).trim();
  if (/^\P{Cc}+$/u.test(password)) return password;
  throw new ProblemError("cli.usage", `"${file}" must have one line, with the password`);
}

/** Also takes a file that is meant for a shell, as restic's manual has them. */
function parseVariables(text: string): Record<string, string> {
  const lines = text.split("\n").map((line) => line.trim().replace(/^export +/, ""));
  const assignments = lines.filter((line) => line !== "" && !line.startsWith("#"));
  return parametersIn(assignments.map((line) => line.replace(/^(\w+)=(["'])(.*)\2$/, "$1=$3")));
}

/** Returns the server's keys that this user trusts, if any. */
async function findHostKeys({ login, port }: SftpTarget): Promise<string | undefined> {
  const host = login.slice(login.lastIndexOf("@") + 1);
  const command = ["ssh-keygen", "-F", port === 22 ? host : `[${host}]:${port}`];
  const found = await Promise.all(
    [[], ["-f", GLOBAL_HOSTS]].map((file) =>
      outputOf([...command, ...file]).then(({ out }) => out, () => "")
    ),
  );
  return found.join("").match(/^[^#\n].*\n/gm)?.join("");
}

async function authorizeCluster(cli: Cli, target: SftpTarget, refusal: unknown): Promise<void> {
  const { result } = await runOperation<{ readonly public_key: string }>(cli, {
    method: "POST",
    path: "/v1/service-backups/ssh-key",
    printsJson: true,
  });
  const line = `restrict ${result?.public_key}`;
  cli.print.note(`logging in as ${target.login}, to authorize the cluster's SSH key there`);
  if (await copyKey(cli, target, line)) return;

  const remedy = `add this line to .ssh/authorized_keys of ${target.login}, and repeat the ` +
    `command: ${line}`;
  throw refusal instanceof ProblemError ? withRemedy(refusal, remedy) : refusal;
}

/** With `-s`, ssh-copy-id needs only SFTP, because many such servers offer no shell. */
async function copyKey({ io, home, print }: Cli, { login, port }: SftpTarget, line: string) {
  const folder = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(`${folder}/key.pub`, `${line}\n`);
    await Deno.mkdir(`${home}/.ssh`, { recursive: true, mode: 0o700 });
    const options = ["-o", `Port=${port}`, "-o", `BatchMode=${io.inputTerminal ? "no" : "yes"}`];
    const command = ["ssh-copy-id", "-s", "-f", "-i", `${folder}/key.pub`, ...options, login];
    // ssh asks its questions on the terminal. The program complains even when it succeeds.
    const { code, err } = await outputOf(command);
    if (code !== 0) print.note(err.trim());
    return code === 0;
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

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
/** For sftp. A command with `-` may fail, and one with `!` runs on this host. */
const APPEND_KEY = `-get .ssh/authorized_keys keys
!cat addition >> keys
-mkdir .ssh
chmod 700 .ssh
put keys .ssh/authorized_keys
chmod 600 .ssh/authorized_keys
`;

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

  const remedy = `check that ${target.login} is the right user and host; if so, add this line ` +
    `to that user's .ssh/authorized_keys, and repeat the command: ${line}`;
  throw refusal instanceof ProblemError ? withRemedy(refusal, remedy) : refusal;
}

/**
 * Needs only SFTP, because many such servers offer no shell. `ssh-copy-id -s` does the same, but after
 * a failed login it connects to a host named "ignored".
 */
async function copyKey({ io, print }: Cli, { login, port }: SftpTarget, line: string) {
  const folder = await Deno.makeTempDir();
  try {
    // The last line of the server's file may lack its line break.
    await Deno.writeTextFile(`${folder}/addition`, `\n${line}\n`);
    await Deno.writeTextFile(`${folder}/commands`, APPEND_KEY);

    // ssh asks its questions on the terminal, unless `-b` has turned the batch mode on first.
    const options = ["-o", `Port=${port}`, "-o", `BatchMode=${io.inputTerminal ? "no" : "yes"}`];
    const destination = login.replace(/[^@]*:[^@]*$/, "[$&]");
    const command = ["sftp", ...options, "-b", "commands", destination];
    const { code, err } = await outputOf(command, { cwd: folder });
    if (code === 0) return true;
    for (const complaint of err.split(/[\r\n]+/).filter(Boolean)) print.note(complaint);
    return false;
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

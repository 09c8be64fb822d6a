/**
 * Runs this host's OpenSSH and rsync, over one connection to one host whose keys are pinned. No
 * secrets are passed as arguments; ssh(1) itself asks the user for them on the terminal.
 *
 * @module
 */
import { formatHost } from "../../../base/address.ts";
import { encodeText } from "../../../base/codec/bytes.ts";
import { ProblemError } from "../../../base/problem/problem.ts";
import { shellWord } from "../../../base/text/shell_word.ts";

/** The account to log in to, and its host. */
export interface SshTarget {
  readonly user: string;
  readonly host: string;
  /** TCP port; null for the one that ssh_config(5) sets. */
  readonly port: number | null;
}

/** The exit code and the output of a program. */
export interface ProgramResult {
  readonly code: number;
  readonly stdout: Uint8Array;
  readonly stderr: string;
}

/** Exit code of ssh(1) if ssh itself failed, and not the program on the other host. */
const SSH_FAILED = 255;
/** sshd refuses to run unless it is called by its absolute path. */
const SSHD = "/usr/sbin/sshd";
const SCAN_SECONDS = 5;
const CONNECT_SECONDS = 10;
/** Interval between keepalives. After three go unanswered, the connection is dropped. */
const ALIVE_SECONDS = 5;
/** A master connection stays open this long after its last use. */
const PERSIST_SECONDS = 60;
/** The same at a terminal, where a new connection might ask for the password again. */
const INTERACTIVE_PERSIST_SECONDS = 1800;
const COPY_SILENCE_SECONDS = 30;

/** The Debian package that provides each program. */
const PACKAGES: Readonly<Record<string, string>> = {
  "ssh": "openssh-client",
  "ssh-keygen": "openssh-client",
  "ssh-keyscan": "openssh-client",
  "rsync": "rsync",
};

/** Arguments for a test run of each program, to check that it is installed. */
const PROBES: Readonly<Record<string, readonly string[]>> = {
  ssh: ["-V"],
  "ssh-keygen": ["-?"],
  "ssh-keyscan": ["-?"],
  rsync: ["--version"],
};

/** Throws a ProblemError for the first required program that is not installed on this host. */
export async function needPrograms(): Promise<void> {
  for (const [program, args] of Object.entries(PROBES)) await runProgram(program, args);
}

/** Returns the required programs that are not installed on this host, and their Debian packages. */
export async function missingPrograms(): Promise<readonly { program: string; package: string }[]> {
  const missing: { program: string; package: string }[] = [];
  for (const [program, args] of Object.entries(PROBES)) {
    try {
      await runProgram(program, args);
    } catch (error) {
      if (!(error instanceof ProblemError)) throw error;
      missing.push({ program, package: PACKAGES[program] ?? program });
    }
  }
  return missing;
}

/**
 * Returns the files in which this host's sshd(8) looks for root's keys, according to its own
 * configuration or the one in `file`; null if sshd does not report them. Debian has two such files,
 * `.ssh/authorized_keys` and `.ssh/authorized_keys2`; most other distributions have only the first.
 */
export async function authorizedKeysFiles(file?: string): Promise<readonly string[] | null> {
  const more = file === undefined ? [] : ["-f", file];
  try {
    const args = ["-T", "-C", "user=root,host=localhost,addr=127.0.0.1", ...more];
    const { stdout } = await runProgram(SSHD, args);
    const line = /^authorizedkeysfile (.+)$/m.exec(new TextDecoder().decode(stdout));
    return line?.[1]?.trim().split(/\s+/) ?? null;
  } catch (error) {
    if (error instanceof ProblemError) return null;
    throw error;
  }
}

/**
 * Returns the SSH host keys that a host presents. They are unverified: anybody on the network path
 * could have sent them.
 */
export async function scanHostKeys({ host, port }: SshTarget): Promise<string> {
  const ports = port === null ? [] : ["-p", String(port)];
  const { stdout } = await runProgram("ssh-keyscan", ["-T", String(SCAN_SECONDS), ...ports, host]);
  return new TextDecoder().decode(stdout);
}

/** Creates an ed25519 key pair without a passphrase; `path` must not exist. */
export async function makeKeyPair(path: string, comment: string): Promise<void> {
  const args = ["-q", "-t", "ed25519", "-N", "", "-C", comment, "-f", path];
  const { code, stderr } = await runProgram("ssh-keygen", args);
  if (code !== 0) throw new ProblemError("join.missing-program", `ssh-keygen: ${stderr.trim()}`);
}

/** Returns the public half of a private key, as a line; null if that needs a passphrase. */
export async function publicHalf(path: string): Promise<Uint8Array | null> {
  const { code, stdout } = await runProgram("ssh-keygen", ["-y", "-P", "", "-f", path]);
  return code === 0 ? stdout : null;
}

/**
 * One connection to a host. ssh(1) sends commands to whatever host a control socket leads to,
 * without checking the host key. So each connection has its own socket, with a unique name.
 */
export class Ssh {
  readonly #target: SshTarget;
  readonly #folder: string;
  readonly #options: readonly string[];

  /**
   * `knownHosts` is the absolute path of a file with the host's keys; no other key is trusted.
   * `folder` is a private directory for the control socket.
   */
  constructor(target: SshTarget, knownHosts: string, folder: string, interactive: boolean) {
    this.#target = target;
    this.#folder = folder;
    this.#options = [
      ...option("UserKnownHostsFile", knownHosts),
      ...option("GlobalKnownHostsFile", "/dev/null"),
      ...option("StrictHostKeyChecking", "yes"),
      ...option("UpdateHostKeys", "no"),
      ...option("BatchMode", interactive ? "no" : "yes"),
      ...option("ConnectTimeout", String(CONNECT_SECONDS)),
      ...option("ServerAliveInterval", String(ALIVE_SECONDS)),
      ...option("ForwardAgent", "no"),
      ...option("ForwardX11", "no"),
      ...option("ControlMaster", "auto"),
      // The control socket's path is relative to its private directory, because a socket path is
      // limited to 107 bytes (unix(7)).
      ...option("ControlPath", crypto.randomUUID()),
      ...option(
        "ControlPersist",
        String(interactive ? INTERACTIVE_PERSIST_SECONDS : PERSIST_SECONDS),
      ),
    ];
  }

  /** Runs a program on the other host. Throws a ProblemError if ssh(1) could not open a session. */
  async run(words: readonly string[], input?: Uint8Array): Promise<ProgramResult> {
    const { user, host } = this.#target;
    const result = await runProgram("ssh", this.#buildArgs(words), { input, cwd: this.#folder });
    if (result.code !== SSH_FAILED) return result;
    throw wayFault(`${user}@${host}`, result.stderr);
  }

  /** Runs a program there with this process's input and output, and returns its exit code. */
  async attach(words: readonly string[], hasTerminal: boolean): Promise<number> {
    const mode = [hasTerminal ? "-t" : "-T", "-e", "none", ...option("LogLevel", "ERROR")];
    const args = [...mode, ...this.#buildArgs(words)];
    return (await new Deno.Command("ssh", { args, cwd: this.#folder }).spawn().status).code;
  }

  #buildArgs(words: readonly string[]): string[] {
    const { user, host, port } = this.#target;
    const ports = port === null ? [] : ["-p", String(port)];
    return [...this.#options, ...ports, "-l", user, "--", host, words.map(shellWord).join(" ")];
  }

  /**
   * Recursively copies a directory from the other host to a local directory (files and directories
   * only). Links, devices and modes are not copied, so that reading the copy never leads to a file
   * outside it. Throws a ProblemError if copying fails.
   */
  async copy(from: string, to: string): Promise<void> {
    const { user, host, port } = this.#target;
    const ports = port === null ? [] : ["-p", String(port)];
    const shell = ["ssh", ...this.#options, ...ports, "-l", user].map(shellWord).join(" ");
    const place = formatHost(host);
    const silence = `--timeout=${COPY_SILENCE_SECONDS}`;
    const args = ["-rt", "--delete", silence, "-e", shell, `${place}:${from}/`, `${to}/`];
    const { code, stderr } = await runProgram("rsync", args, { cwd: this.#folder });
    if (code === 0) return;
    // rsync(1) passes on the exit code of ssh.
    if (code === SSH_FAILED) throw wayFault(`${user}@${host}`, stderr);
    const why =
      /rsync: (?:command )?not found|rsync: No such file|rsync: Permission denied/.test(stderr)
        ? `"${host}" has no rsync; install the rsync package there`
        : lastLine(stderr);
    throw new ProblemError("join.copy", why);
  }

  /** Closes the connection synchronously, so that a signal handler can call it. Never throws. */
  close(): void {
    const args = [...this.#options, "-O", "exit", "--", this.#target.host];
    try {
      new Deno.Command("ssh", { args, cwd: this.#folder, stdin: "null" }).outputSync();
    } catch {
      // If ssh(1) or the control socket's directory is missing, there is no connection to close.
    }
  }
}

/**
 * Determines from its output why ssh(1) could not open a session: the host has an unexpected key,
 * refused the login, or cannot be reached.
 */
export function wayFault(place: string, stderr: string): ProblemError {
  const told = stderr.split("\n").filter((line) => !/^rsync(:| error)/.test(line)).join("\n");
  const why = `"${place}": ${lastLine(told)}`;
  if (/Host key verification failed|IDENTIFICATION HAS CHANGED/.test(stderr)) {
    return new ProblemError("join.host-key", why);
  }
  const denied = /Permission denied|Too many authentication failures|no matching .* found/i;
  return new ProblemError(denied.test(stderr) ? "join.login" : "join.no-way", why);
}

/** Runs a program until it exits. Throws a ProblemError if this host does not have it. */
async function runProgram(
  program: string,
  args: readonly string[],
  { input, cwd = "" }: { readonly input?: Uint8Array | undefined; readonly cwd?: string } = {},
): Promise<ProgramResult> {
  try {
    const child = new Deno.Command(program, {
      args: [...args],
      ...(cwd === "" ? {} : { cwd }),
      stdin: input === undefined ? "null" : "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    if (input !== undefined) await feed(child, input);
    const { code, stdout, stderr } = await child.output();
    return { code, stdout, stderr: new TextDecoder().decode(stderr) };
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    const why = `this host has no "${program}"; install the package ${
      PACKAGES[program] ?? program
    }`;
    throw new ProblemError("join.missing-program", why, { cause: error });
  }
}

/**
 * Writes a program's input. Ignores errors: a program that exits before it has read everything
 * reports the problem through its exit code.
 */
async function feed(child: Deno.ChildProcess, input: Uint8Array): Promise<void> {
  const writer = child.stdin.getWriter();
  try {
    await writer.write(new Uint8Array(input));
    await writer.close();
  } catch {
    await writer.abort().catch(() => {});
  }
}

function option(name: string, value: string): readonly string[] {
  return ["-o", `${name}=${value}`];
}

/**
 * Returns the last line that a program printed, which is where ssh(1) gives the reason for a
 * failure.
 */
function lastLine(text: string): string {
  return text.trim().split("\n").at(-1)?.trim() || "the program exited without a message";
}

/** Encodes a value as JSON, to be passed to a program's standard input. */
export function inputOf(value: unknown): Uint8Array {
  return encodeText(JSON.stringify(value));
}

/**
 * Data that the steps of a join over SSH share: descriptions of both hosts, the connection, and a
 * private directory.
 *
 * @module
 */
import { decodeText } from "../../base/codec/bytes.ts";
import { type ProblemCode, ProblemError, PROBLEMS } from "../../base/problem/problem.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import { ownDirectory } from "../../host/linux/fs/private_directory.ts";
import { inputOf, Ssh, type SshTarget } from "../../host/linux/net/ssh.ts";
import { type Description, type PublicKey, readDescription } from "../../join/mod.ts";
import type { Cli } from "../cli.ts";
import { patiently } from "./patience.ts";

/** The options of a command that works on another host over SSH. */
export interface JoinOrder {
  readonly target: SshTarget;
  /** Fingerprint (`SHA256:…`) of one of the other host's keys; null to ask the user. */
  readonly fingerprint: string | null;
  /** The option that gives it, if that is not `--fingerprint`. */
  readonly fingerprintOption?: string;
  /** The command that runs pentad on the other host, as separate words. */
  readonly remotePentad: readonly string[];
  readonly disk: string | null;
}

/** The signals that terminate a command: Ctrl-C, kill(1), and a terminal hangup. */
const ENDINGS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** One join in progress. */
export class JoinWork {
  readonly cli: Cli;
  readonly order: JoinOrder;
  /**
   * A private temporary directory, on a file system that is emptied at each boot. Each run of a
   * command has its own, because several may be working on different hosts at once.
   */
  readonly folder: string;
  /** The host's key, if it was accepted together with a plan. */
  acceptedKey: PublicKey | null = null;
  readonly #onSignal = ENDINGS.map((name) => [name, () => this.#endBy(name)] as const);
  #ssh: Ssh | null = null;
  #here: Description | null = null;
  #there: Description | null = null;

  constructor(cli: Cli, order: JoinOrder) {
    this.cli = cli;
    this.order = order;
    this.folder = runFolder(`${folderOf(cli.socket)}/join`);
    for (const [name, end] of this.#onSignal) Deno.addSignalListener(name, end);
  }

  /** The file with the host keys that the user or `--fingerprint` has confirmed. */
  get pinned(): string {
    return `${this.folder}/known_hosts`;
  }

  /** The directory that holds a temporary copy of the cluster's tree during the join. */
  get copy(): string {
    return `${this.folder}/tree`;
  }

  get here(): Description {
    return mustBe(this.#here);
  }

  get there(): Description {
    return mustBe(this.#there);
  }

  get ssh(): Ssh {
    return this.#ssh ??= new Ssh(
      this.order.target,
      this.pinned,
      this.folder,
      this.cli.io.inputTerminal,
    );
  }

  /**
   * Refreshes the information about the local and the remote host (`join describe`). Returns how
   * long the other host took to answer, in milliseconds.
   */
  async look(): Promise<number> {
    const started = performance.now();
    const there = readDescription(await this.far(["join", "describe"]));
    const took = performance.now() - started;
    if (there === null) throw strange("cannot parse the system information from the other host");
    this.#there = there;
    const ask = () => this.cli.client.get<Description>("/v1/join/describe");
    this.#here = await patiently(this.cli, ask);
    return took;
  }

  /**
   * Runs a pentad command on the other host and returns its JSON output. If the command is refused
   * there, this throws the same problem.
   */
  async far(
    words: readonly string[],
    input?: unknown,
    good: readonly number[] = [0],
  ): Promise<unknown> {
    const command = [...this.order.remotePentad, "--json", ...words];
    const { code, stdout, stderr } = await this.ssh.run(
      command,
      input === undefined ? undefined : inputOf(input),
    );
    const refusal = code === 0 ? null : refusalIn(stderr);
    if (refusal !== null) throw refusal;
    if (good.includes(code)) return parse(decodeText(stdout) ?? "");
    throw strange(
      `"${command[0]}" exited with code ${code}: ${stderr.trim().split("\n").at(-1) ?? ""}`,
    );
  }

  /** Closes the SSH connection and removes the temporary directory. */
  close(): void {
    this.#ssh?.close();
    removeFolder(this.folder);
    for (const [name, end] of this.#onSignal) Deno.removeSignalListener(name, end);
  }

  /**
   * Cleans up, and then terminates this process with the `signal` that it has caught, so that the
   * parent process can see which signal stopped it.
   */
  #endBy(signal: Deno.Signal): void {
    this.close();
    Deno.kill(Deno.pid, signal);
  }
}

/**
 * Creates a temporary directory for this process, and removes those left by killed processes: they
 * contain copies of the cluster's tree.
 */
function runFolder(above: string): string {
  ownDirectory(above, 0o700);
  for (const { name } of [...Deno.readDirSync(above)]) {
    const pid = /^(\d+)-/.exec(name)?.[1];
    if (pid === undefined || !isThere(`/proc/${pid}`)) removeFolder(`${above}/${name}`);
  }
  return Deno.makeTempDirSync({ dir: above, prefix: `${Deno.pid}-` });
}

function removeFolder(path: string): void {
  try {
    Deno.removeSync(path, { recursive: true });
  } catch {
    // Removal can fail if another join is removing the same directory, or if a program is still
    // writing to it. The next join will remove whatever is left.
  }
}

function mustBe(description: Description | null): Description {
  if (description === null) throw strange("the other host has not been queried yet");
  return description;
}

function folderOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("/")));
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw strange("the other host's answer is not JSON");
  }
}

/**
 * Returns the problem that pentad on the other host printed with `--json`; null if it printed none
 * that this version knows.
 */
export function refusalIn(stderr: string): ProblemError | null {
  for (const line of stderr.split("\n")) {
    if (!line.startsWith("{")) continue;
    try {
      const { code, why } = JSON.parse(line) as { code?: unknown; why?: unknown };
      if (typeof code === "string" && Object.hasOwn(PROBLEMS, code)) {
        return new ProblemError(code as ProblemCode, `on the other host: ${String(why)}`);
      }
    } catch {
      continue;
    }
  }
  return null;
}

function strange(why: string): ProblemError {
  return new ProblemError("join.far-side", why);
}

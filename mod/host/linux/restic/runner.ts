/**
 * Runs restic, from version 0.14 on. Secrets reach it in its environment, never as arguments. This
 * waits for disks, so only the data worker may load it.
 *
 * @module
 */
import {
  explainExit,
  explainSilence,
  findLastingFailure,
  readComplaint,
  recognizeFailure,
} from "../../../base/backups/failures.ts";
import { parseRepositoryContent, type RepositoryContent } from "../../../base/backups/layout.ts";
import {
  listRepositorySecrets,
  locateWithLogin,
  type RepositoryAccess,
} from "../../../base/backups/repository.ts";
import { type Problem, ProblemError } from "../../../base/problem/problem.ts";
import { readLines } from "../../../base/text/lines.ts";
import { oneLine } from "../../../base/text/one_line.ts";
import { maskSecrets } from "../../../base/text/secrets.ts";
import type { Millis } from "../../../base/time.ts";
import { within } from "../../waiting.ts";
import { readableText } from "../fs/readable.ts";
import { commandOf } from "../system/command.ts";
import { prepareSftp } from "./sftp.ts";

const CACHE = "/var/cache/restic";
/** restic itself waits for ever for a server that has stopped answering. */
const SILENCE_MS: Millis = 10 * 60_000;
/** The limit for a question that a user waits for. */
export const QUESTION_MS: Millis = 45_000;
/** Retries and timers make restic read a little, even while it gets nowhere. */
const PROGRESS_BYTES_MIN = 16 * 1024;
const WATCH_MS: Millis = 1000;
/** Enough for restic to remove its lock. */
const GRACE_MS: Millis = 3000;
/** A list of snapshots is one line. */
const LINE_CHARACTERS_MAX = 64 * 1024 ** 2;
const COMPLAINTS_MAX = 100;
const WHY_CHARACTERS_MAX = 400;

export interface ResticOptions {
  readonly cwd?: string;
  /** Returns the command that runs restic in a sandbox. */
  readonly wrap?: ((command: readonly string[]) => readonly string[]) | undefined;
  /** Gets each line of the output, which is then not returned. */
  readonly onLine?: (line: string) => void;
  /** Gets the output as bytes, and is closed at its end. */
  readonly output?: WritableStream<Uint8Array>;
  /** Gets the host keys of an SFTP server, as ssh knows them afterwards. */
  readonly onHostKeys?: (keys: string) => void;
  /** restic is ended once it has got nowhere for so long. */
  readonly silenceMs?: Millis | undefined;
}

/** Returns restic's output. Throws a `ProblemError` with a code `backup.…` if restic fails. */
export async function runRestic(
  access: RepositoryAccess,
  args: readonly string[],
  options: ResticOptions = {},
): Promise<string> {
  await using sftp = await prepareSftp(access);
  const limit = Math.ceil((access.bandwidth ?? 0) / 1024);
  const limits = limit > 0 ? [`--limit-upload=${limit}`, `--limit-download=${limit}`] : [];
  const login = sftp === null ? [] : [sftp.option];
  const command = ["restic", ...login, ...limits, ...args];
  const { cwd = "/", wrap } = options;
  const child = commandOf(wrap?.(command) ?? command, {
    cwd,
    clearEnv: true,
    // restic names a snapshot after this variable, even if the path has a link.
    env: { ...describeEnvironment(access), PWD: cwd },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();

  const result = await new ResticProcess(child, options).finish();
  if (sftp !== null) options.onHostKeys?.(sftp.readHostKeys());
  if (typeof result === "string") return result;

  const { code, why } = recognizeFailure(sftp?.readComplaints() ?? []) ?? result;
  const masked = maskSecrets(why, listRepositorySecrets(access));
  throw new ProblemError(code, oneLine(masked, WHY_CHARACTERS_MAX));
}

/** Lists pentad's backups of every service and cluster. It takes no lock, so it writes nothing. */
export async function readRepository(
  access: RepositoryAccess,
  options: ResticOptions = { silenceMs: QUESTION_MS },
): Promise<RepositoryContent> {
  return parseRepositoryContent(
    await runRestic(access, ["snapshots", "--json", "--no-lock"], options),
  );
}

function describeEnvironment(access: RepositoryAccess): Record<string, string> {
  return {
    ...access.variables,
    PATH: Deno.env.get("PATH") ?? "/usr/local/bin:/usr/bin:/bin",
    HOME: "/root",
    LC_ALL: "C",
    TZ: "UTC",
    // /tmp may be in memory.
    TMPDIR: "/var/tmp",
    RESTIC_CACHE_DIR: Deno.env.get("RESTIC_CACHE_DIR") ?? CACHE,
    RESTIC_PROGRESS_FPS: "1",
    RESTIC_REPOSITORY: locateWithLogin(access),
    RESTIC_PASSWORD: access.password,
  };
}

/** Reads a running restic, and ends it if waiting is of no use. */
class ResticProcess {
  readonly #child: Deno.ChildProcess;
  readonly #options: ResticOptions;
  readonly #lines: string[] = [];
  readonly #complaints: string[] = [];
  #lastLine = "";
  #bytesRead = 0;
  #progressAt = performance.now();

  constructor(child: Deno.ChildProcess, options: ResticOptions) {
    this.#child = child;
    this.#options = options;
  }

  /** Returns the output, or the failure. */
  async finish(): Promise<string | Problem> {
    const ended = Promise.all([this.#child.status, this.#readOutput(), this.#readComplaints()]);
    try {
      while (true) {
        const [status] = await within(WATCH_MS, ended) ?? [];
        if (status?.success) return this.#lines.join("\n");
        if (status !== undefined) return explainExit(status.code, this.#complaints);
        const problem = this.#findReasonToEnd();
        if (problem !== null) return problem;
      }
    } finally {
      await this.#end();
    }
  }

  #findReasonToEnd(): Problem | null {
    const { silenceMs = SILENCE_MS } = this.#options;
    const failure = findLastingFailure(this.#complaints, silenceMs > QUESTION_MS);
    if (failure !== null) return failure;

    const counters = readableText(`/proc/${this.#child.pid}/io`) ?? "";
    const bytesRead = Number(/^rchar: (\d+)/.exec(counters)?.[1] ?? 0);
    if (bytesRead >= this.#bytesRead + PROGRESS_BYTES_MIN) {
      [this.#bytesRead, this.#progressAt] = [bytesRead, performance.now()];
    }
    if (performance.now() < this.#progressAt + silenceMs) return null;
    return explainSilence(silenceMs, this.#complaints);
  }

  async #readOutput(): Promise<void> {
    const { onLine, output } = this.#options;
    if (output !== undefined) {
      const watch = new TransformStream<Uint8Array, Uint8Array>({
        transform: (chunk, controller) => {
          this.#progressAt = performance.now();
          controller.enqueue(chunk);
        },
      });
      return await this.#child.stdout.pipeThrough(watch).pipeTo(output);
    }

    for await (const line of readLines(this.#child.stdout, LINE_CHARACTERS_MAX)) {
      // A report of progress is repeated with new times, even if nothing else changes.
      const content = line.replace(/"seconds_\w+":\d+,|^\[[\d:]+\]/g, "");
      if (content !== this.#lastLine) this.#progressAt = performance.now();
      this.#lastLine = content;
      if (onLine === undefined) this.#lines.push(line);
      else onLine(line);
    }
  }

  async #readComplaints(): Promise<void> {
    for await (const line of readLines(this.#child.stderr, LINE_CHARACTERS_MAX)) {
      const complaint = readComplaint(line).trim();
      if (complaint !== "") this.#complaints.push(complaint);
      // The first complaints usually name the cause, and the last ones the result.
      if (this.#complaints.length > COMPLAINTS_MAX) this.#complaints.splice(COMPLAINTS_MAX / 2, 1);
    }
  }

  /** Does not wait for a process that the kernel holds, as it does on a dead mount. */
  async #end(): Promise<void> {
    for (const signal of ["SIGINT", "SIGKILL"] as const) {
      try {
        this.#child.kill(signal);
      } catch {
        // The process has ended.
        return;
      }
      if (await within(GRACE_MS, this.#child.status) !== null) return;
    }
    this.#child.unref();
  }
}

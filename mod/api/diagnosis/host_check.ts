/**
 * Checks this host in a child process. The check waits for the state disk and probes the network,
 * which no thread of the daemon may do: a disk that hangs would stop the lease or the whole API.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { within } from "../../host/waiting.ts";

/** A check takes a few seconds if members are silent, and longer only if a disk hangs. */
const LIMIT_MS = 30_000;
const SAID_CHARACTERS_MAX = 400;

type Report = Readonly<Record<string, unknown>>;

/** Runs one check at a time; requests that arrive meanwhile get its result. */
export class HostCheck {
  readonly #command: readonly string[];
  readonly #stopping: AbortSignal;
  readonly #limitMs: number;
  #running: Promise<Report> | null = null;

  /** `command` prints a `pentad.check/1` document. */
  constructor(command: readonly string[], stopping: AbortSignal, limitMs = LIMIT_MS) {
    this.#command = command;
    this.#stopping = stopping;
    this.#limitMs = limitMs;
  }

  /** Returns the document. Throws `node.timeout` if the check takes too long. */
  async run(): Promise<Report> {
    // A process that hangs in the kernel cannot be killed. It stays the running one, so that
    // further requests do not pile up more of them.
    this.#running ??= this.#spawn().finally(() => this.#running = null);
    const report = await within(this.#limitMs, this.#running);
    if (report === null) throw this.#tooSlow();
    return report;
  }

  async #spawn(): Promise<Report> {
    const [program = "", ...args] = this.#command;
    const signal = AbortSignal.any([this.#stopping, AbortSignal.timeout(this.#limitMs)]);
    const command = new Deno.Command(program, {
      args,
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
      signal,
    });
    const child = command.spawn();
    try {
      // The child inherits the daemon's exemption from the OOM killer (proc(5)), and needs none.
      Deno.writeTextFileSync(`/proc/${child.pid}/oom_score_adj`, "0");
    } catch {
      // It has ended already.
    }
    const { code, stdout, stderr } = await child.output();
    if (this.#stopping.aborted) throw new ProblemError("node.stopped", "the daemon is stopping");
    if (signal.aborted) throw this.#tooSlow();
    const decoder = new TextDecoder();
    try {
      // The exit code only repeats the worst finding.
      return JSON.parse(decoder.decode(stdout));
    } catch (cause) {
      const said = decoder.decode(stderr).trim().slice(0, SAID_CHARACTERS_MAX);
      throw new ProblemError("bug", `pentad check exited with ${code}: ${said}`, { cause });
    }
  }

  #tooSlow(): ProblemError {
    const why = `the check of this host took more than ${this.#limitMs / 1000} s`;
    return new ProblemError("node.timeout", why);
  }
}

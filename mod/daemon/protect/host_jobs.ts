/** Runs operations' scripts and calls of the data worker on this host. @module */
import { messageOf } from "../../base/problem/message_of.ts";
import { type Invocation, prepareWorkerCall } from "../../host/linux/data/worker_call.ts";
import { workerEnvironment } from "../../host/linux/data/worker_command.ts";
import { AS_ORDINARY } from "../../host/linux/process/cgroup.ts";
import { startTied } from "../../host/linux/process/tied_command.ts";
import { resultOf } from "../../host/linux/system/command.ts";
import type {
  HostCommand,
  HostJob,
  JobState,
  ScriptResult,
} from "../../operations/protect/host_calls.ts";
import { within } from "../../host/waiting.ts";

const ENVIRONMENT = { LC_ALL: "C", SYSTEMD_PAGER: "", SYSTEMD_COLORS: "0" };
/** Long enough to count some millions of files. */
const LOOK_MS = 20 * 60_000;
const LOOK_BYTES_MAX = 8 * 1024 ** 2;
/** How long a call waits for the job, so that a short one costs no second call. */
const ANSWER_MS = 1000;
/** A job that no operation asks about for so long has lost its operation. */
const ABANDONED_MS = 60_000;
const TAIL_CHARACTERS = 4096;

/** Runs a command that changes nothing. */
export async function lookAtHost(given: HostCommand): Promise<ScriptResult> {
  const { command, env } = prepare(given);
  const bounds = { limitMs: LOOK_MS, bytesMax: LOOK_BYTES_MAX, env };
  return await resultOf(["sh", "-c", `${AS_ORDINARY}; exec "$@"`, "sh", ...command], bounds)
    .catch((error) => ({ code: 1, out: "", err: messageOf(error) }));
}

/** Runs one job at a time. A job dies with its daemon, or a copy would run next to its repetition. */
export class HostJobs {
  #current: RunningJob | null = null;
  #abandon: ReturnType<typeof setTimeout> | undefined;

  /** Starts the job unless it runs already. Its end is reported once; a later call repeats it. */
  async run(job: HostJob): Promise<JobState> {
    clearTimeout(this.#abandon);
    const former = this.#current;
    if (former !== null && (former.name !== job.name || former.isKilled)) {
      former.kill();
      if (await former.result() === null) return { progress: "ending the previous job" };
      this.#current = null;
    }
    const running = this.#current ??= new RunningJob(job);
    const result = await running.result();
    if (result !== null) {
      if (this.#current === running) this.#current = null;
      return result;
    }
    this.#abandon = setTimeout(() => running.kill(), ABANDONED_MS);
    Deno.unrefTimer(this.#abandon);
    return { progress: running.progress };
  }
}

class RunningJob {
  readonly name: string;
  isKilled = false;
  readonly #child: Deno.ChildProcess;
  readonly #tails = { out: "", err: "" };
  readonly #ended: Promise<number>;

  constructor(job: HostJob) {
    const { command, env } = prepare(job);
    this.name = job.name;
    this.#child = startTied(command, { env, stderr: "piped" });
    this.#ended = this.#watch();
  }

  get progress(): string {
    return this.#tails.out.trim().split(/[\r\n]/).at(-1)?.trim().slice(0, 400) ?? "";
  }

  /** Returns null if the job is still running after a moment. */
  async result(): Promise<Omit<ScriptResult, "out"> | null> {
    const code = await within(ANSWER_MS, this.#ended);
    return code === null ? null : { code, err: this.#tails.err };
  }

  kill(): void {
    this.isKilled = true;
    this.#closeInput();
  }

  #closeInput(): void {
    // Fails if it is closed already.
    this.#child.stdin.close().catch(() => {});
  }

  async #watch(): Promise<number> {
    const { stdout, stderr, status } = this.#child;
    const read = Promise.all([this.#keep("out", stdout), this.#keep("err", stderr)]);
    const { code } = await status;
    this.#closeInput();
    // A server that the script has started in a session of its own may keep the pipes open.
    await within(ANSWER_MS, read);
    return code;
  }

  async #keep(which: "out" | "err", stream: ReadableStream<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    for await (const chunk of stream) {
      const text = this.#tails[which] + decoder.decode(chunk, { stream: true });
      this.#tails[which] = text.slice(-TAIL_CHARACTERS);
    }
  }
}

function prepare(given: HostCommand): Invocation {
  const env = { ...ENVIRONMENT, ...workerEnvironment(), ...given.env };
  if ("verb" in given) return prepareWorkerCall({ ...given, env });
  return { command: ["sh", "-euc", given.script, "sh", ...given.args], env };
}

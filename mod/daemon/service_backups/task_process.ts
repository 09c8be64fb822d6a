/** Runs one verb of the data worker in a scope of systemd's, which ends all of its processes. @module */
import type { Outcome, TaskResult } from "../../base/backups/verbs.ts";
import { JOB_PREFIX, type ResourceId, resourceId } from "../../base/id.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { parseDataResult, RESULT_PREFIX, type WorkerCall } from "../../base/shell/data_verbs.ts";
import { readLines } from "../../base/text/lines.ts";
import { oneLine } from "../../base/text/one_line.ts";
import { SYSTEMCTL } from "../../ha/agents/systemd/unit.ts";
import { describeJobRun } from "../../ha/ownership/job_runs.ts";
import { prepareWorkerCall } from "../../host/linux/data/worker_call.ts";
import { startTied } from "../../host/linux/process/tied_command.ts";
import { resultOf, textOf } from "../../host/linux/system/command.ts";
import type { ProcessPort } from "../../host/ports.ts";

/** A host runs one task at a time. systemd refuses a second scope of this name. */
const UNIT = "pentad-backup.scope";
const RECORD_ID = resourceId(`${JOB_PREFIX}pentad-backup`);
/** The service and the daemon come first. */
const PROPERTIES = ["CPUWeight=20", "IOWeight=20", "MemoryMax=50%", "TimeoutStopSec=2"];
const END_BOUNDS = { limitMs: 30_000, bytesMax: 4096 } as const;
const LINE_CHARACTERS_MAX = 1024 ** 2;
const TEXT_CHARACTERS_MAX = 400;

export class TaskProcess {
  /** The last line that the worker has printed. */
  progress = "starting";
  readonly #processes: ProcessPort;
  #child: Deno.ChildProcess | null = null;
  #isEnded = false;
  #isHeld = false;

  constructor(processes: ProcessPort) {
    this.#processes = processes;
  }

  /**
   * Returns null if pentad has cut the run off. With `resources`, the run has a job's cleanup record,
   * so it ends before any of them stops, and with the lease.
   */
  async run(
    call: WorkerCall,
    resources: readonly ResourceId[],
  ): Promise<Outcome<TaskResult> | null> {
    try {
      // A daemon that has stopped during a run has left its record.
      await this.#cleanUp();
      const outcome = this.#isEnded ? null : await this.#watch(call, resources);
      const isCutOff = this.#isEnded ||
        (this.#isHeld && this.#processes.refusal(RECORD_ID) !== null);
      return isCutOff && outcome !== null && "problem" in outcome ? null : outcome;
    } catch (error) {
      return fail(messageOf(error));
    } finally {
      this.end();
      await this.#cleanUp();
    }
  }

  end(): void {
    this.#isEnded = true;
    // Closing fails if the input is closed already.
    this.#child?.stdin.close().catch(() => {});
  }

  async #watch(
    call: WorkerCall,
    resources: readonly ResourceId[],
  ): Promise<Outcome<TaskResult> | null> {
    const { command, env } = prepareWorkerCall(call);
    const properties = PROPERTIES.map((each) => `--property=${each}`);
    const scope = [
      "systemd-run",
      "--quiet",
      "--scope",
      "--collect",
      `--unit=${UNIT}`,
      ...properties,
    ];
    const child = this.#child = startTied([...scope, "--", ...command], { env, stderr: "piped" });
    const complaints = textOf(child.stderr, LINE_CHARACTERS_MAX);

    let result = "";
    for await (const line of readLines(child.stdout, LINE_CHARACTERS_MAX)) {
      // The first line shows that the scope exists. Until then, the jobs' sweep would drop the record.
      if (resources.length > 0 && !this.#isHeld) await this.#hold(resources);
      if (line.startsWith(RESULT_PREFIX)) result = line;
      else this.progress = oneLine(line, TEXT_CHARACTERS_MAX);
    }

    const { code, signal } = await child.status;
    if (result !== "") return parseDataResult<"make-backup">(result);
    if (signal === "SIGTERM") return null;
    const cause = signal === null
      ? `exited with ${code}`
      : "was killed, perhaps for lack of memory";
    return fail((await complaints).trim().split("\n").at(-1) || `pentad's worker ${cause}`);
  }

  async #hold(resources: readonly ResourceId[]): Promise<void> {
    const processes = this.#processes;
    const held = describeJobRun(RECORD_ID, { units: [UNIT], resources }, processes.places.path);
    this.#isHeld = await new Promise((resolve) => processes.hold(held, resolve)) === null;
    if (!this.#isHeld) this.end();
  }

  /** Ends what is left in the scope, such as an ssh that has outlived its restic. */
  async #cleanUp(): Promise<void> {
    const ended = await resultOf(SYSTEMCTL.end(UNIT), END_BOUNDS).catch(() => null);
    const processes = this.#processes;
    if (ended?.code === 0 && processes.note(RECORD_ID) !== null) processes.free(RECORD_ID);
  }
}

function fail(why: string): Outcome<TaskResult> {
  return { problem: { code: "backup.failed", why: oneLine(why, TEXT_CHARACTERS_MAX) } };
}

/** Runs a job as a transient unit, which outlives the daemon but not the lease. @module */
import { JOB_PREFIX, type ResourceId, resourceId } from "../../base/id.ts";
import { parseRunResult } from "../../base/jobs/run_script.ts";
import type { JobEntry, RunResult } from "../../base/jobs/runs.ts";
import { nameJob, nameRunPrefix } from "../../base/jobs/source.ts";
import { describeJobRun } from "../../ha/ownership/job_runs.ts";
import {
  listFolder,
  makeFolder,
  pathExists,
  readSmallText,
  removePath,
  writeDurably,
} from "../../host/linux/fs/off_thread.ts";
import { type EntryDefinition, hashText, runTool } from "../../host/linux/jobs/definition.ts";
import type { OperationResult, ProcessPort } from "../../host/ports.ts";

const LAUNCH_MS = 60_000;
/** What cron's jobs get. */
const PROPERTIES = [
  "EnvironmentFile=-/etc/environment",
  "EnvironmentFile=-/etc/default/locale",
  "IgnoreSIGPIPE=no",
];

export interface Launch {
  readonly source: string;
  readonly claim: JobEntry;
  readonly definition: EntryDefinition;
  /** The run ends before any of these stops. */
  readonly resources: readonly ResourceId[];
  readonly isActive: () => boolean;
}

export class Launcher {
  readonly #processes: ProcessPort;
  readonly #folder: string;

  constructor(processes: ProcessPort, runDirectory: string) {
    this.#processes = processes;
    this.#folder = `${runDirectory}/jobs`;
  }

  /** Returns false if the run has certainly not begun, because the service or the lease is gone. */
  async start({ source, claim, definition, resources, isActive }: Launch): Promise<boolean> {
    const [processes, id] = [this.#processes, identifyRun(source, claim)];
    const [script, units] = [this.#locateScript(id, claim), [nameUnit(id), ...definition.units]];
    await makeFolder(this.#folder);
    for (const name of await listFolder(this.#folder)) {
      if (name.startsWith(id)) await removePath(`${this.#folder}/${name}`);
    }
    await writeDurably(script, definition.script);
    const held = describeJobRun(id, { units, resources }, processes.places.path);
    if (await new Promise((resolve) => processes.hold(held, resolve)) !== null) return false;
    // From here on, a stop of the service finds the record.
    if (!isActive()) {
      processes.free(id);
      return false;
    }
    // With that order, a shutdown stops the script first, which then reports no failure.
    const properties = [
      ...PROPERTIES,
      `SyslogIdentifier=${nameJob(source)}`,
      ...definition.units.map((unit) => `After=${unit}`),
    ];
    const command = [
      ...[
        "systemd-run",
        "--quiet",
        "--collect",
        "--no-block",
        `--unit=${nameUnit(id)}`,
        `--description=${source}`,
      ],
      ...properties.map((each) => `--property=${each}`),
      ...["/bin/sh", script],
    ];
    const environment = { PATH: processes.places.path };
    const { status, output } = await new Promise<OperationResult>((resolve) =>
      processes.operate({
        id,
        command,
        environment,
        timeoutMs: LAUNCH_MS,
        role: "start",
        output: "all",
      }, resolve)
    );
    if (status) await writeDurably(`${script}.result`, `${status}\n${output}`);
    if (processes.note(id) === null) {
      await runTool("systemctl", "stop", "--", ...units).catch(() => {});
    }
    return true;
  }

  /** Returns null while the run lasts. */
  async readResult(source: string, claim: JobEntry): Promise<RunResult | null> {
    const id = identifyRun(source, claim);
    if (this.#processes.note(id) !== null) return null;
    return parseRunResult(await readSmallText(`${this.#locateScript(id, claim)}.result`) ?? "");
  }

  /** Drops the cleanup records of the runs that have ended. Returns true if any run lasts. */
  async sweep(): Promise<boolean> {
    const processes = this.#processes;
    const ids = processes.listHeld?.(JOB_PREFIX) ?? [];
    for (const id of ids) {
      if (await pathExists(`/run/systemd/transient/${nameUnit(id)}`)) continue;
      // A timer's service outlives a script that was killed.
      const [, ...units] = processes.note(id)?.split("\n")[1]?.split(" ") ?? [];
      const states = units.length === 0
        ? ""
        : await runTool("systemctl", "show", "--property=ActiveState,Job", "--", ...units);
      if (!/=(?!inactive|failed)./.test(states)) processes.free(id);
    }
    return ids.length > 0;
  }

  #locateScript(id: ResourceId, { run }: JobEntry): string {
    return `${this.#folder}/${id}.${run?.startedAt}`;
  }
}

function identifyRun(source: string, { key }: JobEntry): ResourceId {
  const name = nameRunPrefix(source);
  return resourceId(`${JOB_PREFIX}${name}-${hashText(`${source} ${key}`).slice(0, 8)}`);
}

function nameUnit(id: ResourceId): string {
  return `pentad-${id.replace(":", "-")}.service`;
}

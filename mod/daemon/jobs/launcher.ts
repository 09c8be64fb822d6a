/** Runs a job as a transient unit, which outlives the daemon but not the lease. @module */
import { JOB_PREFIX, type ResourceId } from "../../base/id.ts";
import { formatEndScript, formatRootScript, parseRunResult } from "../../base/jobs/run_script.ts";
import type { JobEntry, RunResult } from "../../base/jobs/runs.ts";
import { classifySource, nameJob } from "../../base/jobs/source.ts";
import { describeJobRun } from "../../ha/ownership/job_runs.ts";
import {
  listFolder,
  makeFolder,
  pathExists,
  readSmallText,
  removePath,
  writeDurably,
} from "../../host/linux/fs/off_thread.ts";
import {
  type EntryDefinition,
  hasUser,
  identifyRun,
  nameRunUnit,
  runTool,
} from "../../host/linux/jobs/definition.ts";
import type { OperationResult, ProcessPort } from "../../host/ports.ts";
import { findCronService } from "../../host/linux/jobs/cron_session.ts";
import { exemptFromNeedrestart } from "../../host/linux/jobs/needrestart.ts";

const LAUNCH_MS = 60_000;
/** Debian's cron has only the first two. Other crons search the rest too, as version 0.3.0 did. */
const DEFAULT_PATH = "/usr/bin:/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin";
/** cron's PAM session reads these files. */
const HOST_ENVIRONMENT = [
  "EnvironmentFile=-/etc/environment",
  "EnvironmentFile=-/etc/default/locale",
];
const NEEDRESTART_RULE = `# A restart would cut off a run of one of pentad's jobs, or repeat it.
$nrconf{override_rc}{qr(^pentad-job-)} = 0;
for my $guard (glob '/etc/systemd/system/*.service.d/zz-pentad-*.timer.conf') {
    my ($unit) = $guard =~ m{([^/]+)[.]d/};
    $nrconf{override_rc}{'^' . quotemeta $unit} = 0;
}
1;
`;

export interface Launch {
  readonly source: string;
  readonly claim: JobEntry;
  readonly definition: EntryDefinition;
  /** The run ends before any of these stops. */
  readonly resources: readonly ResourceId[];
  readonly isActive: () => boolean;
}

type SecretFinder = (source: string) => Promise<readonly string[]>;

export class Launcher {
  readonly #processes: ProcessPort;
  readonly #folder: string;
  readonly #listSecrets: SecretFinder;

  constructor(processes: ProcessPort, runDirectory: string, listSecrets: SecretFinder) {
    this.#listSecrets = listSecrets;
    this.#processes = processes;
    this.#folder = `${runDirectory}/jobs`;
  }

  /** Returns false if the run has certainly not begun, because the service or the lease is gone. */
  async start(launch: Launch): Promise<boolean> {
    const { source, claim, definition, resources, isActive } = launch;
    const [processes, id] = [this.#processes, identifyRun(source, claim)];
    const [script, units] = [this.#locateScript(id, claim), [nameRunUnit(id), ...definition.units]];
    await makeFolder(this.#folder);
    for (const name of await listFolder(this.#folder)) {
      if (name.startsWith(id)) await removePath(`${this.#folder}/${name}`);
    }
    const command = await prepareRun(launch, script);
    await exemptRuns();

    const held = describeJobRun(id, { units, resources }, processes.places.path);
    if (await new Promise((resolve) => processes.hold(held, resolve)) !== null) return false;
    // From here on, a stop of the service finds the record.
    if (!isActive()) {
      processes.free(id);
      return false;
    }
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
    const text = await readSmallText(`${this.#locateScript(id, claim)}.result`) ?? "";
    return parseRunResult(text, text.startsWith("0") ? [] : await this.#listSecrets(source));
  }

  /** Drops the cleanup records of the runs that have ended. Returns true if any run lasts. */
  async sweep(): Promise<boolean> {
    const processes = this.#processes;
    const ids = processes.listHeld?.(JOB_PREFIX) ?? [];
    // A run may have been started by an older version.
    if (ids.length > 0) await exemptRuns();
    for (const id of ids) {
      if (await pathExists(`/run/systemd/transient/${nameRunUnit(id)}`)) continue;
      // A timer's service outlives a script that was killed, and a backup has only its scope.
      const all = processes.note(id)?.split("\n")[1]?.split(" ") ?? [];
      const units = all.filter((unit) => unit !== nameRunUnit(id));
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

/** Writes the files of a run, and returns the command that starts its unit. */
async function prepareRun({ source, claim, definition }: Launch, path: string): Promise<string[]> {
  const { script, user, units } = definition;
  const isCron = classifySource(source) !== "timer";
  // For a missing user, systemd would not even run the end script, which reports the failure.
  const pamService = isCron && await hasUser(user) ? await findCronService() : null;
  await writeDurably(path, pamService ? script : formatRootScript(script, isCron ? user : null));
  await writeDurably(`${path}.end`, formatEndScript(path, units));

  // systemd opens these files as root, so the user needs no access to their directory.
  const session = [
    `User=${user}`,
    `PAMName=${pamService}`,
    `StandardInput=file:${path}`,
    `StandardOutput=append:${path}.out`,
    "StandardError=journal",
    // Root runs the end script. systemd 252 forgets a command with the prefix `+` when it reloads.
    "PermissionsStartOnly=yes",
  ];
  const properties = [
    ...pamService ? session : HOST_ENVIRONMENT,
    `Environment=LANG= PATH=${DEFAULT_PATH}`,
    "IgnoreSIGPIPE=no",
    `SyslogIdentifier=${nameJob(source)}`,
    `ConditionPathExists=${path}`,
    `ExecStopPost=/bin/sh ${JSON.stringify(`${path}.end`)}`,
    // With that order, a shutdown stops the script first, which then reports no failure.
    ...units.map((unit) => `After=${unit}`),
  ];
  return [
    "systemd-run",
    "--quiet",
    "--collect",
    "--no-block",
    `--unit=${nameRunUnit(identifyRun(source, claim))}`,
    `--description=${source}`,
    ...properties.map((each) => `--property=${each}`),
    "/bin/sh",
    pamService ? "-s" : path,
  ];
}

/** A host whose /etc is read-only must still run its jobs. */
async function exemptRuns(): Promise<void> {
  await exemptFromNeedrestart("pentad-jobs", NEEDRESTART_RULE).catch(() => {});
}

/** `backup run` and `backup trial`. Both ask in the tree, which `daemon/service_backups/` follows. Pure. @module */
import * as z from "zod";
import {
  type BackupRecord,
  describeDamage,
  locateBackupRecord,
} from "../../base/backups/record.ts";
import { isProblemCode, ProblemError } from "../../base/problem/problem.ts";
import { isThere } from "../../node/votes.ts";
import { ask, type Asking } from "../calls.ts";
import { readDisk } from "../disks/stored.ts";
import {
  type Cluster,
  operation,
  type Step,
  UNDONE,
  type UndoStep,
  waitOrFail,
} from "../operation.ts";
import { findSnapshotService } from "../snapshots/stored.ts";
import { mustHaveBackups, readBackupConfig, readBackupRecord } from "./stored.ts";

type Task = "backup" | "trial";

interface State {
  readonly name: string;
  /** The number of the request. */
  readonly asked: number;
  /** That of the configuration, which changes with the repository. */
  readonly since: number;
  /** The last host that was seen at work. */
  readonly node: string | null;
}

interface Result {
  readonly service: string;
  readonly backup: string | null;
}

export const BACKUP_RUN = declareTask("backup", {
  name: "backup run",
  path: "/v1/services/{name}/backup/run",
  summary: "Backs a service up now, and ends with the result",
});

export const BACKUP_TRIAL = declareTask("trial", {
  name: "backup trial",
  path: "/v1/services/{name}/backup/trial",
  summary: "Restores the newest backup of a service into scratch room, and tries it",
});

function declareTask(task: Task, words: { name: string; path: string; summary: string }) {
  return operation({
    ...words,
    method: "POST",
    input: () => ({ name: z.string().min(1).max(128) }),
    result: (): z.ZodType<Result> =>
      z.strictObject({ service: z.string(), backup: z.string().nullable() }),
    problems: [
      "backup.not-set",
      "backup.wrong-password",
      "backup.unreachable",
      "backup.full",
      "backup.damaged",
      task === "backup" ? "backup.incomplete" : "backup.trial-failed",
      "backup.failed",
      "storage.snapshots-unavailable",
      "ha.no-such-resource",
    ],
    timeoutS: 300,
    subject: ({ name }) => name,
    locks: ({ name }) => [`${words.name} ${name}`],
    begin(input, cluster) {
      const { name } = findSnapshotService(input.name, cluster).service;
      const config = mustHaveBackups(cluster.files, name);
      const record = readBackupRecord(cluster.files, name, config);
      const asked = Math.max(record.asked[task], record.tasks[task].answered) + 1;
      writeRequest(name, { ...record, asked: { ...record.asked, [task]: asked } }, cluster);
      cluster.note(describeStart(task, name, cluster));
      const state: State = { name, asked, since: config.since, node: null };
      return { state, progress: `starting the ${task}`, preview: { service: name, backup: null } };
    },
    steps: {
      next: (state: State, cluster) => awaitAnswer(task, state, cluster),
      undo: (state: State, cluster) => withdraw(task, state, cluster),
    },
  });
}

/** Says which host does the work, by the rule of `ServiceBackups`. Progress shows only on a terminal. */
function describeStart(task: Task, name: string, cluster: Cluster): string {
  const host = cluster.status.service_backups?.find(({ service }) => service === name)?.node;
  const will = cluster.isDryRun ? "would" : "will";
  if (!host) {
    return `the ${task} ${will} wait while ${name} is stopped or moving, or HA is disarmed`;
  }
  if (task === "backup") return `${host} ${will} back ${name} up`;

  const work = `${will} restore the newest backup of ${name}, and try it`;
  const standby = listPresentHosts(name, cluster).find((node) => node !== host);
  if (standby !== undefined) return `${standby} ${work}`;
  return `the standby is away, so ${host} ${work} beside the running service`;
}

function listPresentHosts(name: string, { files, status }: Cluster): string[] {
  const hosts = readDisk(files, name)?.nodes ?? [];
  return status.nodes
    .filter(({ name, self, state }) => hosts.includes(name) && (self || isThere(state)))
    .map(({ name }) => name);
}

/** The host ends a run whose request is gone. One that has succeeded already is reported. */
function* withdraw(task: Task, state: State, cluster: Cluster): Asking<UndoStep<State, Result>> {
  const { name, asked, since } = state;
  const config = readBackupConfig(cluster.files, name);
  if (config?.since !== since) return UNDONE;
  const record = readBackupRecord(cluster.files, name, config);
  const { answered } = record.tasks[task];
  if (answered >= asked) return yield* awaitAnswer(task, state, cluster);
  writeRequest(name, { ...record, asked: { ...record.asked, [task]: answered } }, cluster);
  return UNDONE;
}

function writeRequest(name: string, record: BackupRecord, { files }: Cluster): void {
  files.write(locateBackupRecord(name), JSON.stringify(record));
}

function* awaitAnswer(task: Task, state: State, cluster: Cluster): Asking<Step<State, Result>> {
  const { name } = state;
  const config = mustHaveBackups(cluster.files, name);
  if (config.since !== state.since) {
    throw new ProblemError("backup.failed", `${name} has got another repository meanwhile`);
  }
  const record = readBackupRecord(cluster.files, name, config);
  const { answered, failure, backupId, note } = record.tasks[task];
  if (answered < state.asked) return yield* followRun(task, state, cluster);

  if (failure !== undefined) {
    const code = isProblemCode(failure.code) ? failure.code : "backup.failed";
    return { problem: { code, why: `on ${failure.node}: ${failure.why}` }, isUndone: false };
  }
  if (note !== undefined) cluster.note(note);
  // A backup reads nothing of what the repository already has.
  const damage = task === "backup" ? describeDamage(record) : null;
  if (damage !== null) cluster.note(damage);
  return { result: { service: name, backup: backupId?.slice(0, 8) ?? null } };
}

/** A run has no time limit. A new state restarts the limit for the wait, as after a move. */
function* followRun(task: Task, state: State, cluster: Cluster): Asking<Step<State, Result>> {
  const { name } = state;
  for (const node of listPresentHosts(name, cluster)) {
    const progress = yield* askProgress(node, name, task);
    if (progress === "") continue;
    if (node === state.node) return { wait: `on ${node}: ${progress}` };
    return { state: { ...state, node }, progress: `${task} of ${name} on ${node}` };
  }

  const what = `waiting for a host that has the disk of ${name}, while HA is armed`;
  if (state.node === null) return waitOrFail(cluster, what);
  return { state: { ...state, node: null }, progress: `waiting for the result from ${state.node}` };
}

function* askProgress(node: string, name: string, task: Task): Asking<string> {
  try {
    const { outcome, text } = yield* ask("askMember", node, {
      kind: "backup-progress",
      name,
      task,
    });
    return outcome === "done" ? text : "";
  } catch (error) {
    if (error instanceof ProblemError && error.problem.code === "ha.node-silent") return "";
    throw error;
  }
}

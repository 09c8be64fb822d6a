/**
 * `backup set`. A new repository counts only once both hosts have opened it. Meanwhile it waits in
 * `priv/`, because an operation's state holds no secret. Pure.
 *
 * @module
 */
import * as z from "zod";
import {
  type BackupConfig,
  type BackupSettings,
  DEFAULT_RETENTION,
  DEFAULT_SETTINGS,
  INTERVAL_S,
  KEPT_MAX,
  KEYS_FILE,
  parseBackupConfig,
  parseBackupKeys,
  TIME_OF_DAY,
} from "../../base/backups/config.ts";
import { isSameLocation } from "../../base/backups/repository.ts";
import { listChanges } from "../../base/backups/settings_text.ts";
import type { DirectoryProbe } from "../../base/backups/verbs.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { maskSecrets } from "../../base/text/secrets.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import { isThere } from "../../node/votes.ts";
import type { Asking } from "../calls.ts";
import { readDisk } from "../disks/stored.ts";
import type { Draft } from "../draft.ts";
import {
  type Cluster,
  type InputOf,
  operation,
  type Step,
  UNDONE,
  type UndoStep,
} from "../operation.ts";
import { askDataWorker } from "../protect/task.ts";
import { findSnapshotService } from "../snapshots/stored.ts";
import {
  addSshKey,
  checkRepository,
  describeRepositoryInput,
  mustSucceedOn,
  openRepository,
  providePassword,
} from "./access.ts";
import { findConfigWithRepository, findHostKeys } from "./sharing.ts";
import { mustHaveBackups, readBackupConfig, writeBackupConfig } from "./stored.ts";

/** All services share the password that is in reserve. */
export const SET_LOCK = "backup set";
const PENDING_FILE = TREE_FILES.pendingBackupConfig.path;

interface State {
  readonly name: string;
  readonly nodes: readonly string[];
  /** What the first of `nodes` have found in this round: the repository's ID, or null. */
  readonly found: readonly (string | null)[];
  /** Each round visits all of `nodes`. The later ones follow if no host has found a repository. */
  readonly round: "looking" | "probing" | "creating";
  /** Present if the repository is a directory, which two hosts must be shown to share. */
  readonly probe?: DirectoryProbe | undefined;
}

interface Result {
  readonly service: string;
  readonly password_unseen: boolean;
}

function describeInput() {
  const interval = z.int().min(INTERVAL_S.min).max(INTERVAL_S.max);
  const kept = z.int().min(0).max(KEPT_MAX).optional();
  return {
    name: z.string().min(1).max(128),
    ...describeRepositoryInput(),
    every_s: interval.optional(),
    at: z.string().regex(TIME_OF_DAY).optional().meta({ description: "A local time, as 02:00" }),
    keep_daily: kept,
    keep_weekly: kept,
    keep_monthly: kept,
    keep_all: z.boolean().optional().meta({ description: "pentad removes no backup" }),
    bandwidth: z.int().positive().nullable().optional().meta({ description: "Bytes per second" }),
    trial_every_s: interval.nullable().optional().meta({ description: "Null turns trials off" }),
    without_standby: z.boolean().optional().meta({
      description: "Accept that a host which is away does not try the repository",
    }),
  };
}
type Input = InputOf<ReturnType<typeof describeInput>>;

export const BACKUP_SET = operation<ReturnType<typeof describeInput>, State, Result>({
  name: "backup set",
  method: "PUT",
  path: "/v1/services/{name}/backup",
  summary: "Turns the backups of a service on, or changes the settings that are given",
  input: describeInput,
  hasSecrets: true,
  result: () => z.strictObject({ service: z.string(), password_unseen: z.boolean() }),
  problems: [
    "backup.not-set",
    "backup.bad-repository",
    "backup.one-host",
    "backup.no-restic",
    "backup.wrong-password",
    "backup.unreachable",
    "backup.unknown-host",
    "backup.denied",
    "backup.full",
    "storage.snapshots-unavailable",
    "ha.no-such-resource",
    "ha.node-silent",
  ],
  subject: ({ name }) => name,
  locks: () => [SET_LOCK],
  *begin(input, cluster) {
    const { name } = findSnapshotService(input.name, cluster).service;
    const { repository, password, variables, host_keys: hostKeys } = input;
    if ([repository, password, variables, hostKeys].every((each) => each === undefined)) {
      return { result: changeSettings(name, input, cluster) };
    }

    const nodes = listHosts(name, input, cluster);
    const pending = yield* draftConfig(name, input, cluster);
    cluster.files.write(PENDING_FILE, JSON.stringify(pending));
    if (cluster.isDryRun) noteIntent(name, { pending, nodes }, cluster);

    const { location: directory } = pending.repository;
    const needsProbe = directory.startsWith("/") && nodes.length > 1;
    const probe = needsProbe ? { directory, token: `${cluster.now}` } : undefined;
    const state: State = { name, nodes, found: [], round: "looking", probe };
    const preview = { service: name, password_unseen: false };
    return { state, progress: "trying the repository", preview };
  },
  steps: { next: tryNextHost, undo },
});

function changeSettings(name: string, input: Input, cluster: Cluster): Result {
  const config = mustHaveBackups(cluster.files, name);
  const settings = mergeSettings(config.settings, input);
  if (JSON.stringify(settings) === JSON.stringify(config.settings)) {
    cluster.note(`the settings of the backups of ${name} stay as they are`);
  } else {
    noteChanges(name, { ...config, settings }, cluster);
    writeBackupConfig(cluster, name, { ...config, settings });
  }
  return { service: name, password_unseen: config.isPasswordUnseen === true };
}

/** A dry run leaves the repository alone, because a login or a lock would already be a change. */
function noteIntent(
  name: string,
  { pending, nodes }: { readonly pending: BackupConfig; readonly nodes: readonly string[] },
  cluster: Cluster,
): void {
  const place = maskSecrets(pending.repository.location);
  cluster.note(
    `would open ${place} from ${nodes.join(" and ")}, and create it if it is missing; ` +
      "a dry run does not try that",
  );
  noteChanges(name, pending, cluster);
}

/** Must precede the write, because it compares `config` with the stored one. */
function noteChanges(name: string, config: BackupConfig, { files, isDryRun, note }: Cluster): void {
  const before = readBackupConfig(files, name);
  for (const change of listChanges(before, config)) {
    note(`${name}: ${isDryRun ? "would set" : "set"} ${change}`);
  }

  const { location, password } = config.repository;
  if (before?.repository.password !== password) return;
  if (isSameLocation(before.repository.location, location)) return;
  note(`${name}: the password stays the same, so it opens both repositories`);
}

function mergeSettings(before: BackupSettings, input: Input): BackupSettings {
  const { keep_daily: daily, keep_weekly: weekly, keep_monthly: monthly, keep_all: keepsAll } =
    input;
  const hasCounts = [daily, weekly, monthly].some((each) => each !== undefined);
  if (keepsAll && hasCounts) {
    throw new ProblemError("api.bad-request", "keep either all backups, or some number of them");
  }
  const usual = before.keep ?? DEFAULT_RETENTION;
  const counts = {
    daily: daily ?? usual.daily,
    weekly: weekly ?? usual.weekly,
    monthly: monthly ?? usual.monthly,
  };

  return {
    everyS: input.every_s ?? before.everyS,
    at: input.at ?? before.at,
    keep: (keepsAll ?? (!hasCounts && before.keep === null)) ? null : counts,
    bandwidth: input.bandwidth === undefined ? before.bandwidth : input.bandwidth,
    trialEveryS: input.trial_every_s === undefined ? before.trialEveryS : input.trial_every_s,
  };
}

/** Returns the hosts that try the repository, beginning with this one. */
function listHosts(name: string, input: Input, { files, status, note }: Cluster): string[] {
  const all = readDisk(files, name)?.nodes ?? [];
  const present = all.filter((node) => isPresent(node, status));
  const away = all.filter((node) => !present.includes(node)).join(" and ");
  if (away !== "" && (!input.without_standby || present.length === 0)) {
    const why = `${away} must try the repository too; to do without that, add --without-standby`;
    throw new ProblemError("ha.node-silent", why);
  }
  if (away !== "") note(`${away} is away, so it tries the repository only at its first trial`);
  const isOwn = (node: string) => Number(node === status.node?.name);
  return present.sort((a, b) => isOwn(b) - isOwn(a));
}

function isPresent(node: string, { nodes }: Cluster["status"]): boolean {
  return nodes.some(({ name, self, state }) => name === node && (self || isThere(state)));
}

/** What is not given comes from a service that has this repository already, or else is new. */
function* draftConfig(name: string, input: Input, { files, now }: Cluster): Asking<BackupConfig> {
  const own = readBackupConfig(files, name);
  const given = input.repository ?? mustHaveBackups(files, name).repository.location;
  const { location, variables } = checkRepository(given, input.variables);
  const sharing = findConfigWithRepository(files, { name, location });

  const known = sharing ?? own;
  const password = input.password ?? known?.repository.password ?? (yield* providePassword(files));
  const access = { location, password, variables: variables ?? sharing?.repository.variables };
  const isUnseen = known === null || (known === own && own.isPasswordUnseen === true);
  return {
    repository: yield* addSshKey(access, files, input.host_keys ?? findHostKeys(files, location)),
    since: now,
    changedAt: now,
    isPasswordUnseen: input.password === undefined && isUnseen,
    settings: mergeSettings(own?.settings ?? DEFAULT_SETTINGS, input),
  };
}

function* tryNextHost(state: State, cluster: Cluster): Asking<Step<State, Result>> {
  const { files, status } = cluster;
  const { nodes, round } = state;
  const node = nodes[state.found.length] ?? "";
  if (node !== status.node?.name) {
    if (isPresent(node, status)) return { state, progress: describeTurn(node), node };
    throw new ProblemError("ha.node-silent", `${node} must try the repository too`);
  }
  if (round === "probing" && state.probe) return yield* passProbe(state, state.probe, node);

  const pending = readPending(files);
  const mayCreate = round === "creating" && state.found.length === 0;
  const { id, hostKeys } = yield* openRepository(pending.repository, { node, mayCreate });
  const { ssh } = pending.repository;
  if (ssh?.hostKeys === "") {
    cluster.note("the cluster trusts the SSH host key that the server has shown just now");
    pending.repository.ssh = { ...ssh, hostKeys };
    files.write(PENDING_FILE, JSON.stringify(pending));
  }

  const found = [...state.found, id];
  mustAgree(found, nodes, pending);
  const next = nodes[found.length];
  if (next !== undefined) return { state: { ...state, found }, progress: describeTurn(next) };
  if (id !== null) return { result: finish(state, { ...pending, repositoryId: id }, cluster) };
  if (state.probe === undefined) return beginCreating(state);
  return { state: { ...state, found: [], round: "probing" }, progress: "comparing the directory" };
}

/** The first host leaves a file, which the second must find. */
function* passProbe(
  state: State,
  probe: DirectoryProbe,
  node: string,
): Asking<Step<State, Result>> {
  const [first = "", second = ""] = state.nodes;
  if (node === first) {
    mustSucceedOn(node, yield* askDataWorker("leave-probe", probe));
    return { state: { ...state, found: [null] }, progress: describeTurn(second) };
  }

  const { isFound } = mustSucceedOn(node, yield* askDataWorker("take-probe", probe));
  if (isFound) return beginCreating(state);
  const why = `${first} and ${second} do not share ${probe.directory}: a file that ${first} ` +
    `writes there does not appear on ${second}, so the backups would stop after a takeover`;
  throw new ProblemError("backup.one-host", why);
}

function beginCreating(state: State): Step<State, Result> {
  return { state: { ...state, found: [], round: "creating" }, progress: "creating the repository" };
}

/** restic cannot remove a repository, so the user hears of one that has been created. */
function* undo(state: State, { files, status, note }: Cluster): Asking<UndoStep<State, Result>> {
  const { nodes: [first = ""], round, found, probe } = state;
  if (round === "probing" && probe) {
    if (first === status.node?.name) yield* removeProbe(probe, note);
    else if (isPresent(first, status)) return { state, progress: "tidying up", node: first };
  }

  const location = parseBackupConfig(files.text(PENDING_FILE))?.repository.location;
  if (round === "creating" && found.length > 0 && location !== undefined) {
    note(
      `${first} has created the empty repository ${maskSecrets(location)}, which stays; ` +
        "remove the cause and repeat the command to use it, or else delete it",
    );
  }
  files.remove(PENDING_FILE);
  return UNDONE;
}

/** A file server that has stopped answering must not keep the operation open. */
function* removeProbe(probe: DirectoryProbe, note: Cluster["note"]): Asking<void> {
  try {
    if (!("problem" in (yield* askDataWorker("take-probe", probe)))) return;
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
  }
  note(`an empty file .pentad-probe-${probe.token} may be left in or above ${probe.directory}`);
}

function describeTurn(node: string): string {
  return `trying the repository from ${node}`;
}

function readPending(files: Draft): BackupConfig {
  const pending = parseBackupConfig(files.text(PENDING_FILE));
  if (pending !== null) return pending;
  throw new ProblemError("ha.bad-file", `"${PENDING_FILE}" has been changed meanwhile`);
}

function mustAgree(
  found: State["found"],
  nodes: State["nodes"],
  { repository }: BackupConfig,
): void {
  if (new Set(found).size === 1) return;
  const [having, lacking] = found[0] === null ? nodes.toReversed() : nodes;
  const place = maskSecrets(repository.location);
  const sight = found.includes(null) ? "no repository" : "another repository";
  const kind = place.startsWith("/") ? "a directory" : "a repository";
  const why = `${place} is ${kind} of ${having} alone: ${lacking} finds ${sight} there, so the ` +
    `backups would stop after a takeover, and be lost with ${having}`;
  throw new ProblemError("backup.one-host", why);
}

function finish({ name, round }: State, config: BackupConfig, cluster: Cluster): Result {
  const { files } = cluster;
  // The service may have been unprotected meanwhile.
  findSnapshotService(name, cluster);
  const place = maskSecrets(config.repository.location);
  cluster.note(`${round === "creating" ? "created" : "opened"} the repository ${place}`);
  noteChanges(name, config, cluster);

  files.remove(PENDING_FILE);
  writeBackupConfig(cluster, name, config);
  const keys = parseBackupKeys(files.text(KEYS_FILE));
  if (keys?.password === config.repository.password) {
    files.write(KEYS_FILE, JSON.stringify({ ...keys, password: null }));
  }
  return { service: name, password_unseen: config.isPasswordUnseen === true };
}

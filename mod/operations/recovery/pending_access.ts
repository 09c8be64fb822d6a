/**
 * Opens the repository that a restore names. An operation's state holds no secret, so the access waits
 * in `priv/` while the restore runs, where it also outlasts a power cut. Pure.
 *
 * @module
 */
import * as z from "zod";
import {
  type BackupConfig,
  type BackupSettings,
  DEFAULT_SETTINGS,
  parseBackupConfig,
} from "../../base/backups/config.ts";
import { describeDamage } from "../../base/backups/record.ts";
import { isSameLocation, type RepositoryAccess } from "../../base/backups/repository.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { FoundBackup } from "../../base/recovery/verbs.ts";
import { isTimeZone } from "../../base/snapshots/choice.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import { firstOf } from "../../base/text/first_of.ts";
import { maskSecrets } from "../../base/text/secrets.ts";
import { addSshKey, checkRepository, describeRepositoryInput } from "../backups/access.ts";
import { findConfigWithRepository, findHostKeys, readBackupConfigs } from "../backups/sharing.ts";
import { readBackupConfig, readBackupRecord } from "../backups/stored.ts";
import type { Asking } from "../calls.ts";
import type { Draft } from "../draft.ts";
import type { Cluster, InputOf } from "../operation.ts";
import { askDataWorker } from "../protect/task.ts";

/** All restores hold one lock, so one file is enough. */
export const PENDING_ACCESS_FILE = TREE_FILES.pendingRestore.path;

const UNKNOWN_PASSWORD = "this pair does not know its password";
const NAMED_MAX = 3;

/** The fields with which every restore from a repository chooses its backup. */
export function buildBackupShape() {
  const { repository, password, ...login } = describeRepositoryInput();
  return {
    name: z.string().min(1).max(100),
    repository,
    password: password.meta({ description: "Needed unless a service has this repository" }),
    ...login,
    to: z.string().min(1).max(100).optional().meta({
      description: "The ID of a backup, or a time; default: the newest backup",
    }),
    time_zone: z.string().max(64).refine(isTimeZone, "no such time zone").default("UTC"),
    plan_only: z.boolean().optional().meta({ description: "End with the plan" }),
  };
}

export type BackupInput = InputOf<ReturnType<typeof buildBackupShape>>;

/** Finds the backup that a request means. Unless that only asks for a plan, the access is stored. */
export function* openBackup(input: BackupInput, cluster: Cluster): Asking<FoundBackup> {
  const { name: service, to, time_zone: zone } = input;
  const access = yield* chooseAccess(input, cluster.files);
  const choice = { service, to, zone, cluster: cluster.status.cluster?.id };
  const found = yield* askDataWorker("find-backup", { ...choice, access });
  if ("problem" in found) {
    const { code, why } = found.problem;
    const isUnknown = code === "backup.wrong-password" && input.password === undefined;
    const others = tellOtherRepositories(access.location, service, cluster.files);
    throw new ProblemError(code, (isUnknown ? UNKNOWN_PASSWORD : why) + others);
  }

  noteDamage(service, access.location, cluster);

  const settings: BackupSettings = found.definition.backups ?? DEFAULT_SETTINGS;
  const config = { repository: access, settings, since: cluster.now, changedAt: cluster.now };
  if (!input.plan_only) cluster.files.write(PENDING_ACCESS_FILE, JSON.stringify(config));
  return found;
}

/** Returns the repository of the restore that runs, with the settings that its backup carries. */
export function readPendingConfig(files: Draft): BackupConfig {
  const config = parseBackupConfig(files.text(PENDING_ACCESS_FILE));
  if (config !== null) return config;
  throw new ProblemError("ha.bad-file", `"${PENDING_ACCESS_FILE}" has been changed meanwhile`);
}

/** A restore has no bandwidth limit, because somebody waits for it. */
function* chooseAccess(input: BackupInput, files: Draft): Asking<RepositoryAccess> {
  if (input.repository === undefined) throw new ProblemError("cli.usage", "name a repository");
  const { location, variables } = checkRepository(input.repository, input.variables);
  const { name } = input;
  const known = findConfigWithRepository(files, { name, location })?.repository;

  // A service keeps its password from one repository to the next. Trying it also exposes a typing error.
  const password = input.password ?? (known ?? readBackupConfig(files, name)?.repository)?.password;
  if (password === undefined) {
    const others = tellOtherRepositories(location, name, files);
    throw new ProblemError("backup.wrong-password", UNKNOWN_PASSWORD + others);
  }
  const access = { location, password, variables: variables ?? known?.variables };
  if (known?.ssh !== undefined) return { ...access, ssh: known.ssh };
  return yield* addSshKey(access, files, input.host_keys ?? findHostKeys(files, location));
}

function noteDamage(name: string, location: string, { files, note }: Cluster): void {
  const config = readBackupConfig(files, name);
  if (config === null || !isSameLocation(config.repository.location, location)) return;
  const damage = describeDamage(readBackupRecord(files, name, config));
  if (damage !== null) note(damage);
}

/** Returns a clause that names the pair's repositories; empty if `location` is one, or it has none. */
function tellOtherRepositories(location: string, name: string, files: Draft): string {
  if (findConfigWithRepository(files, { name, location }) !== null) return "";
  const all = [...readBackupConfigs(files)];
  const own = all.filter(([service]) => service === name);
  const uses = (own.length > 0 ? own : all)
    .map(([service, { repository }]) => `${service} to ${maskSecrets(repository.location)}`);
  return uses.length === 0 ? "" : `; this pair backs up ${firstOf(uses, NAMED_MAX)}`;
}

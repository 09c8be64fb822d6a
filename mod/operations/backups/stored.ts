/** Reads and writes what the tree holds about the backups of a service. Pure. @module */
import {
  type BackupConfig,
  locateBackupConfig,
  parseBackupConfig,
} from "../../base/backups/config.ts";
import {
  type BackupRecord,
  locateBackupRecord,
  parseBackupRecord,
} from "../../base/backups/record.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Draft } from "../draft.ts";

export function readBackupConfig(files: Draft, name: string): BackupConfig | null {
  return parseBackupConfig(files.text(locateBackupConfig(name)));
}

export function mustHaveBackups(files: Draft, name: string): BackupConfig {
  const config = readBackupConfig(files, name);
  if (config !== null) return config;
  throw new ProblemError("backup.not-set", `${name} has no repository`);
}

export function readBackupRecord(files: Draft, name: string, config: BackupConfig): BackupRecord {
  return parseBackupRecord(files.text(locateBackupRecord(name)), config);
}

/** Turns the backups of a service on, or changes them. The caller has tried the repository. */
export function writeBackupConfig(
  { files, now }: { readonly files: Draft; readonly now: number },
  name: string,
  given: Omit<BackupConfig, "since" | "changedAt">,
): void {
  const before = readBackupConfig(files, name);
  const isSame = before !== null && before.repositoryId === given.repositoryId;
  const config: BackupConfig = { ...given, since: isSame ? before.since : now, changedAt: now };
  files.write(locateBackupConfig(name), JSON.stringify(config));
}

/** The repository stays as it is. */
export function removeBackupConfig(files: Draft, name: string): void {
  files.remove(locateBackupConfig(name));
  files.remove(locateBackupRecord(name));
}

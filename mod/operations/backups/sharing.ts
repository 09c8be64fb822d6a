/** Finds the services that use a repository, whose login then serves others too. Pure. @module */
import type { BackupConfig } from "../../base/backups/config.ts";
import { isSameLocation, parseSftpTarget } from "../../base/backups/repository.ts";
import type { Draft } from "../draft.ts";
import { plansIn } from "../protect/record.ts";
import { readBackupConfig } from "./stored.ts";

/** Returns the services that have backups, by their names. */
export function readBackupConfigs(files: Draft): Map<string, BackupConfig> {
  return new Map(
    plansIn(files).flatMap(({ service: { name } }) => {
      const config = readBackupConfig(files, name);
      return config === null ? [] : [[name, config] as const];
    }),
  );
}

/** Finds a service that has this repository, preferably `name`. */
export function findConfigWithRepository(
  files: Draft,
  { name, location }: { readonly name: string; readonly location: string },
): BackupConfig | null {
  return [readBackupConfig(files, name), ...readBackupConfigs(files).values()]
    .find((each) => each !== null && isSameLocation(each.repository.location, location)) ?? null;
}

/** Returns the keys that the cluster has stored for this SFTP server, with any of its repositories. */
export function findHostKeys(files: Draft, location: string): string | undefined {
  const server = nameServer(location);
  return [...readBackupConfigs(files).values()]
    .map(({ repository }) => nameServer(repository.location) === server && repository.ssh?.hostKeys)
    .find((keys): keys is string => Boolean(keys));
}

function nameServer(location: string): string | null {
  const target = parseSftpTarget(location);
  return target && `${target.login.replace(/^.*@/, "")} ${target.port}`;
}

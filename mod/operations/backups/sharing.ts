/** Finds the services that use a repository, whose login then serves others too. Pure. @module */
import type { BackupConfig } from "../../base/backups/config.ts";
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

/** Finds a service that has this repository, preferably `name`. A final slash makes no difference. */
export function findConfigWithRepository(
  files: Draft,
  { name, location }: { readonly name: string; readonly location: string },
): BackupConfig | null {
  const trim = (text: string) => text.replace(/\/+$/, "");
  return [readBackupConfig(files, name), ...readBackupConfigs(files).values()]
    .find((each) => each !== null && trim(each.repository.location) === trim(location)) ?? null;
}

/** `priv/backups/`: where and when each service is backed up, with the secrets for that. Pure. @module */
import * as z from "zod/mini";
import { parseJson } from "../codec/json.ts";
import { BACKUP_SECRETS_FOLDER } from "../tree_paths.ts";
import type { RepositoryAccess } from "./repository.ts";
import { TREE_FILES } from "../stored/tree_files.ts";

export const DAY_S = 86_400;
export const INTERVAL_S = { min: 10, max: 90 * DAY_S } as const;
export const KEPT_MAX = 1000;
export const TIME_OF_DAY = /^([01]\d|2[0-3]):[0-5]\d$/;

/** Holds {@link BackupKeys}. No service has a name with a dot. */
export const KEYS_FILE = TREE_FILES.backupKeys.path;

const INTERVAL = z.int().check(z.gte(INTERVAL_S.min), z.lte(INTERVAL_S.max));
const KEPT = z.int().check(z.gte(0), z.lte(KEPT_MAX));

/** They hold no secret, so each backup carries them to a new pair. */
export const BACKUP_SETTINGS = z.object({
  everyS: INTERVAL,
  /** A local time of day at which a backup is due. */
  at: z.string().check(z.regex(TIME_OF_DAY)),
  /** Null if pentad removes no backup. */
  keep: z.nullable(z.object({ daily: KEPT, weekly: KEPT, monthly: KEPT })),
  /** In bytes per second; null without a limit. */
  bandwidth: z.nullable(z.int().check(z.positive())),
  /** Null without scheduled trials. */
  trialEveryS: z.nullable(INTERVAL),
});
export type BackupSettings = z.infer<typeof BACKUP_SETTINGS>;
export type Retention = NonNullable<BackupSettings["keep"]>;

export const DEFAULT_RETENTION: Retention = { daily: 14, weekly: 8, monthly: 12 };
export const DEFAULT_SETTINGS: BackupSettings = {
  everyS: DAY_S,
  at: "02:00",
  keep: DEFAULT_RETENTION,
  bandwidth: null,
  trialEveryS: 7 * DAY_S,
};

/** JavaScript cannot print a later time. */
export const TIME = z.number().check(z.gte(0), z.lte(8e15));

const CONFIG = z.object({
  repository: z.object({
    location: z.string(),
    password: z.string(),
    variables: z.optional(z.record(z.string(), z.string())),
    ssh: z.optional(z.object({ privateKey: z.string(), hostKeys: z.string() })),
  }),
  /** restic's ID of the repository. */
  repositoryId: z.optional(z.string()),
  /** Since when the service has had this repository. */
  since: TIME,
  changedAt: TIME,
  /** True while nobody has seen the password that pentad has generated. */
  isPasswordUnseen: z.optional(z.boolean()),
  settings: BACKUP_SETTINGS,
});
export type BackupConfig = z.infer<typeof CONFIG>;

const KEYS = z.object({
  /** Both are missing until a repository needs them, because a host may lack OpenSSH. */
  privateKey: z.optional(z.string()),
  publicKey: z.optional(z.string()),
  /**
   * The password of the next new repository. It outlasts a failed `backup set`, which may have
   * created a repository with it.
   */
  password: z.nullish(z.string()),
});
/** The cluster's login to SFTP servers, and a password in reserve. */
export type BackupKeys = z.infer<typeof KEYS>;

export function locateBackupConfig(name: string): string {
  return `${BACKUP_SECRETS_FOLDER}/${name}`;
}

/** Returns null if there is none, or if it is damaged. */
export function parseBackupConfig(text: string): BackupConfig | null {
  return CONFIG.safeParse(parseJson(text)).data ?? null;
}

export function parseBackupKeys(text: string): BackupKeys | null {
  return KEYS.safeParse(parseJson(text)).data ?? null;
}

export function describeAccess({ repository, settings }: BackupConfig): RepositoryAccess {
  return { ...repository, bandwidth: settings.bandwidth ?? undefined };
}

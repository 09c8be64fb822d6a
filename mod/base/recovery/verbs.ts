/** The data worker's verbs that read a backup back. Pure. @module */
import type { Backup } from "../backups/layout.ts";
import type { ServiceDefinition } from "./definition.ts";

/** The IDs of a backup's two snapshots. Each is a hash, so what it names cannot change. */
export type BackupParts = Pick<Backup, "id" | "definitionId">;

/** Which of a service's backups a user means. */
export interface BackupChoice {
  readonly service: string;
  /** An ID or a time; by default the newest backup. */
  readonly to?: string | undefined;
  /** The time zone of that time. */
  readonly zone: string;
  /** If this cluster has made any backups of the service, a time means one of those. */
  readonly cluster?: string | undefined;
}

export interface FoundBackup {
  readonly backup: Backup;
  readonly definition: ServiceDefinition;
  /** The newest backup of each other cluster that has had a service with this name. */
  readonly namesakes: readonly Backup[];
}

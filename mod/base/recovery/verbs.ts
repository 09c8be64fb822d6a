/** The data worker's verbs that read a backup back. Pure. @module */
import type { Backup } from "../backups/layout.ts";
import type { RepositoryAccess } from "../backups/repository.ts";
import type { Problem } from "../problem/problem.ts";
import type { SourceTraits } from "../server/source/traits.ts";
import type { ServiceDefinition } from "./definition.ts";

/** The name of the recipe, as the record of a restored server stores it. */
export const RESTORED_SERVER = "restored-server";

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

/** A copy to look at. A repeated request has the same `token`. */
export interface CopyRequest extends Pick<ServiceDefinition, "server" | "disk"> {
  readonly name: string;
  readonly token: string;
  readonly origin:
    | { readonly backup: BackupParts }
    | { readonly root: string; readonly snapshot: number };
}

/** A snapshot of the disk at `root`, in which `places` are as in a backup. */
export interface ImportRequest extends Pick<ServiceDefinition, "name" | "disk"> {
  readonly root: string;
  readonly token: string;
  readonly backup: BackupParts;
  /** These are relative to the root of the disk. */
  readonly places: readonly string[];
  /** True if they are all of the service's directories. */
  readonly isWhole: boolean;
  readonly isServer: boolean;
}

/** Each may be killed and repeated. */
export interface RecoveryVerbs {
  /** Changes nothing. */
  "find-backup"(
    request: BackupChoice & { access: RepositoryAccess },
  ): FoundBackup | { readonly problem: Problem };
  /** Restores a server onto the empty disk at `root`. Its `rootfs` appears whole, or not at all. */
  "restore-server"(
    request: { access: RepositoryAccess; backup: BackupParts; root: string; traits: SourceTraits },
  ): void;
  /** The copy is complete and boots, or nothing is left of it. `access` is null for a snapshot. */
  "make-copy"(request: CopyRequest & { access: RepositoryAccess | null }): void;
  "import-backup"(request: ImportRequest & { access: RepositoryAccess }): void;
}

/** The data worker's verbs for backups. Pure. @module */
import type { Problem } from "../problem/problem.ts";
import type { ServiceDefinition } from "../recovery/definition.ts";
import type { Series } from "./layout.ts";
import type { ListedBackup } from "./record.ts";
import type { RepositoryAccess } from "./repository.ts";
import type { RetentionTerms } from "./retention.ts";

/** A failure is part of the result, so that it keeps its code. */
export type Outcome<Result> = Result | { readonly problem: Problem };

export interface OpenedRepository {
  /** Null if the place answers, but has no repository. */
  readonly id: string | null;
  /** Empty unless the repository is on an SFTP server. */
  readonly hostKeys: string;
}

/** A file that shows whether two hosts have the same directory. */
export interface DirectoryProbe {
  readonly directory: string;
  /** Makes the file's name unique. */
  readonly token: string;
}

export interface TaskResult {
  /** The backup that was made or tried. */
  readonly backup?: ListedBackup;
  /** All backups of the series afterwards. */
  readonly backups?: readonly ListedBackup[];
  readonly note?: string | undefined;
}

interface TaskRequest {
  readonly access: RepositoryAccess;
  readonly series: Series;
}

/** An SSH key pair, in OpenSSH's formats. */
export interface SftpKey {
  readonly privateKey: string;
  readonly publicKey: string;
}

export interface BackupVerbs {
  "make-backup-password"(request: Record<never, never>): { readonly password: string };
  "make-sftp-key"(request: Record<never, never>): SftpKey;
  /** Shows that this host can read and write the repository. */
  "open-repository"(
    request: { access: RepositoryAccess; mayCreate: boolean },
  ): Outcome<OpenedRepository>;
  /** Leaves an empty file in the directory, or in the nearest one above it that exists. */
  "leave-probe"(request: DirectoryProbe): Outcome<Record<never, never>>;
  /** Removes that file, if this host sees it. */
  "take-probe"(request: DirectoryProbe): Outcome<{ readonly isFound: boolean }>;
  /** `place` is the directory of the disk at `root` that becomes `/` of the backup. */
  "make-backup"(
    request: TaskRequest & { root: string; place: string; definition: ServiceDefinition },
  ): Outcome<TaskResult>;
  "clean-up-backups"(
    request: TaskRequest & RetentionTerms & { isFull: boolean },
  ): Outcome<TaskResult>;
  "try-backup"(request: TaskRequest & { waived: readonly string[] }): Outcome<TaskResult>;
}

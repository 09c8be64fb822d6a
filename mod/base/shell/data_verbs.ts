/**
 * The typed verbs of the data worker. A request and its result travel as JSON, so a user's path never
 * meets a shell. The worker is always of the same build as the daemon that starts it. Pure.
 *
 * @module
 */
import type { BackupVerbs } from "../backups/verbs.ts";
import type { RecoveryVerbs } from "../recovery/verbs.ts";
import type { Ext4Misfit } from "../replication/ext4_limits.ts";
import type { InPlaceVerbs } from "../replication/in_place.ts";
import type { ComparisonVerbs } from "../server/comparison_verbs.ts";
import type { NewServerVerbs } from "../server/create/verbs.ts";
import type { GuestServerVerbs } from "../server/guest.ts";
import type { SourceVerbs } from "../server/source/verbs.ts";
import type { ServerStart } from "../server/boot.ts";
import type { RestoreVerbs } from "../snapshots/restore_verbs.ts";
import type { KeeperVerbs } from "../snapshots/keeper_verbs.ts";
import type { PoolVerbs } from "../snapshots/verbs.ts";
import type {
  PackageQuery,
  ReplicatedFiles,
  RestorePointRequest,
  ServicePackages,
  SkippedUpdate,
} from "../updates/service_packages.ts";
import type { CopyPass, DataUser, ServiceScope } from "./data_worker.ts";

export type { CopyPass };

/** One pass between directories of the host and the disk that is mounted at `root`. */
export interface DiskCopy {
  readonly root: string;
  /** `place` is relative to the root of the disk. */
  readonly directories: readonly { readonly path: string; readonly place: string }[];
  readonly pass: CopyPass;
}

export interface DiskFormat {
  readonly device: string;
  readonly inodes: number;
  readonly isZeroed?: boolean;
  readonly isInFiles?: boolean;
  /** If given, the disk gets a pool for snapshots, and a file system of this size in it. */
  readonly volumeBytes?: number | undefined;
}

export interface TreeMeasures {
  readonly files: number;
  readonly bytes: number;
  /** The size of the files that were written in the last minutes. */
  readonly busyBytes: number;
  /** How long the last copy takes. */
  readonly copyMs: number;
  /** Such as `user 33` and `group 33`. */
  readonly owners: readonly string[];
  /** The number of files that are immutable or append-only, and the quoted path of the first. */
  readonly flaggedFiles: number;
  readonly firstFlagged: string | null;
  /** The first few files that ext4 cannot hold. */
  readonly misfits: readonly Ext4Misfit[];
  /** The quoted path of the first file that its file system encrypts (fscrypt). */
  readonly firstEncrypted: string | null;
}

/** Files or directories, each with the name that it has while it is set aside. */
export interface Originals {
  readonly originals: readonly { readonly path: string; readonly kept: string }[];
}

/** A compose project, whose store is on the disk that is mounted at `root`. */
export interface ProjectStore {
  readonly engine: string;
  readonly project: string;
  readonly root: string;
}

/** Volumes of a project, each with its `name` in the store and its `source` in the engine. */
export interface ProjectVolumes extends ProjectStore {
  readonly volumes: readonly { readonly name: string; readonly source: string }[];
}

/** `real` is null if the path is no directory. A `refusal` names a link that root does not follow. */
export type ResolvedDirectory = { readonly real: string | null } | { readonly refusal: string };

/** The data directory of a database, and the user that runs its server. */
export interface DatabaseDirectory {
  readonly data: string;
  readonly user: string;
}

/** Each verb takes one request. `host/linux/data/data_worker.ts` has their implementations. */
export interface DataVerbs
  extends
    SourceVerbs,
    ComparisonVerbs,
    GuestServerVerbs,
    NewServerVerbs,
    InPlaceVerbs,
    PoolVerbs,
    RestoreVerbs,
    KeeperVerbs,
    BackupVerbs,
    RecoveryVerbs {
  "start-server"(request: ServerStart): number;
  "format-disk"(request: DiskFormat): void;
  /** On a disk with snapshots, the file system grows to `volumeBytes`, or as far as the pool allows. */
  "grow-file-system"(request: { root: string; device: string; volumeBytes?: number }): void;
  "delete-volume"(request: { disk: string; volume: string; root: string }): void;
  "copy-to-disk"(request: DiskCopy): void;
  "measure-trees"(request: { paths: readonly string[] }): readonly TreeMeasures[];
  "drop-copies"(request: { root: string; places: readonly string[] }): void;
  "keep-disk"(request: { root: string; copy: string; pass: CopyPass }): void;
  "drop-kept-disk"(request: { copy: string }): void;
  "stage-from-disk"(request: DiskCopy): void;
  "drop-staged"(request: { paths: readonly string[] }): void;
  "use-staged"(request: { paths: readonly string[] }): void;
  "copy-volumes"(request: ProjectVolumes & { originals: string; pass: CopyPass }): void;
  "adopt-volumes"(request: ProjectStore & { names: readonly string[] }): void;
  "reclaim-volumes"(request: ProjectVolumes & { stamp: string }): void;
  "stage-volumes"(request: ProjectStore & { pass: CopyPass }): void;
  "drop-staged-volumes"(request: ProjectStore): void;
  "set-aside"(request: Originals): void;
  "put-back"(request: Originals): void;
  "resolve-directories"(request: { paths: readonly string[] }): readonly ResolvedDirectory[];
  "reserve-old-data"(request: DatabaseDirectory): boolean;
  "is-old-data-reserved"(request: DatabaseDirectory): boolean;
  "keep-old-data"(request: DatabaseDirectory & { tests: readonly string[] }): string | null;
  "list-users"(request: { paths: readonly string[]; scope: ServiceScope }): readonly DataUser[];
  "list-service-packages"(
    request: { queries: readonly PackageQuery[] },
  ): readonly ServicePackages[];
  "list-skipped-updates"(request: ReplicatedFiles): readonly SkippedUpdate[];
  "repair-skipped-updates"(request: ReplicatedFiles): void;
  "keep-restore-point"(request: RestorePointRequest): void;
  "revert-packaged-files"(request: RestorePointRequest): void;
}

export type DataVerb = keyof DataVerbs;
export type DataRequest<Verb extends DataVerb> = Readonly<Parameters<DataVerbs[Verb]>[0]>;
export type DataResult<Verb extends DataVerb> = ReturnType<DataVerbs[Verb]>;

export type ServerVerb =
  | keyof BackupVerbs
  | keyof SourceVerbs
  | keyof ComparisonVerbs
  | keyof GuestServerVerbs
  | keyof NewServerVerbs
  | keyof RecoveryVerbs
  | "start-server";

/** A verb with its request. */
export type WorkerCall = {
  [Verb in DataVerb]: {
    readonly verb: Verb;
    readonly request: DataRequest<Verb>;
    readonly env?: Readonly<Record<string, string>>;
    /** If true, the worker has a mount namespace of its own, so its mounts end with it. */
    readonly hasOwnMounts?: boolean;
  };
}[DataVerb];

/** The variable that carries the request. Unlike an argument, other users cannot read it. */
export const REQUEST_VARIABLE = "PENTAD_DATA_REQUEST";
/** Begins the line of the worker's output that holds the result. Other lines are progress. */
export const RESULT_PREFIX = "pentad-result: ";

/** Returns the result in the output of a verb that has succeeded. */
export function parseDataResult<Verb extends DataVerb>(output: string): DataResult<Verb> {
  const line = output.split("\n").findLast((each) => each.startsWith(RESULT_PREFIX));
  return (line && JSON.parse(line.slice(RESULT_PREFIX.length))) as DataResult<Verb>;
}

/** The data worker's verbs that bring files back from a snapshot. Pure. @module */

/** Holds the copies of a restore until they take their places. It is at the top of the disk. */
export const STAGING_FOLDER = ".restore";

/** One run of a restore, on the disk that is mounted at `root`. A repeated verb has the same `token`. */
export interface RestoreRun {
  readonly root: string;
  readonly token: string;
}

/** A file or a directory, as the user names it, and relative to the root of the disk. */
export interface RestoredPath {
  readonly path: string;
  readonly place: string;
}

export interface DiskReturn extends RestoreRun {
  readonly id: number;
  /** The service's directories, relative to the root. All else at the top of the disk is pentad's. */
  readonly places: readonly string[];
  /** Those of them that the service has gained since the snapshot, and that stay as they are. */
  readonly laterPlaces: readonly string[];
}

export interface PathCheck extends Pick<RestoreRun, "root"> {
  readonly paths: readonly RestoredPath[];
  /** If true, a path that the snapshot lacks is removed; otherwise it is refused. */
  readonly mayRemove: boolean;
  /** True if the service stops before the copies take their places. */
  readonly stopsFirst: boolean;
}

export type PathStaging = PathCheck & RestoreRun;

/**
 * A job's output is only its progress, so the verbs that replace something report on the standard
 * error which snapshot holds that. The line has this prefix, and then the ID.
 */
export const REPLACED_PREFIX = "pentad-replaced: ";

export interface RestoreVerbs {
  /** The snapshot's state is mounted next. Until then, the disk is read-only. */
  "return-to-snapshot"(request: DiskReturn): void;
  /** Returns the snapshot that holds what this run has replaced; null if it has not returned the disk. */
  "find-return"(request: RestoreRun): number | null;
  /** Returns why `stage-paths` would refuse these paths; null if it would not. It changes no file. */
  "check-paths"(request: PathCheck & { id: number }): string | null;
  "stage-paths"(request: PathStaging & { id: number }): void;
  "place-paths"(request: RestoreRun & { paths: readonly RestoredPath[] }): void;
  "drop-staged-paths"(request: Pick<RestoreRun, "root">): void;
  "drop-imports"(request: Pick<RestoreRun, "root">): void;
}

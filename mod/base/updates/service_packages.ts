/** What an update and the inspections ask a host about the packages of a service. Pure. @module */
import type { Requirement } from "../requirements/requirement.ts";
import { firstOf } from "../text/first_of.ts";

const NAMED_MAX = 3;
/** Ends the name of the copy from before a further attempt, so that the first one stays. */
export const REPEATED_SUFFIX = ".repeated";

/** The directories that pentad keeps the same on the hosts of a service. */
export interface ReplicatedFiles {
  readonly directories: readonly string[];
  /** Where its disk is mounted; null if it has none. */
  readonly root: string | null;
  /** For a database, the directory with the configurations that the writer's has replaced. */
  readonly backups?: string;
  /** The packages that are known to have missed them, each with its former version. */
  readonly missed?: Readonly<Record<string, string>> | undefined;
}

export interface PackageQuery extends ReplicatedFiles {
  readonly units: readonly string[];
  /** The packages that `protect` has recorded. */
  readonly packages: readonly string[];
  /** The engine of a database that replicates itself; otherwise null. */
  readonly engine: string | null;
  /** True if the service runs on this host. */
  readonly isHere: boolean;
}

export interface ServicePackages {
  /** The packages whose programs or scripts may change its files or tables. */
  readonly own: readonly string[];
  /** Those of a database's server, which runs its old code until it hands over. */
  readonly server: readonly string[];
  /** Those whose installed version has never met the service's files. */
  readonly skipped: readonly string[];
}

export interface RestorePointRequest extends ReplicatedFiles {
  readonly root: string;
  readonly units: readonly string[];
  /** The directory of the copy, which only root can enter. */
  readonly copy: string;
}

export interface SkippedUpdate {
  readonly name: string;
  readonly version: string;
  /** The files that are missing, or still those of an earlier version. */
  readonly paths: readonly string[];
}

/** Returns the warning with which `status` names a skipped update. */
export function reportSkippedUpdate({ name, version, paths }: SkippedUpdate): Requirement {
  const missed = paths.length === 0 ? "its files" : firstOf(paths, NAMED_MAX);
  return {
    kind: "advice",
    key: `skipped:${name}`,
    what: `the update of ${name} to ${version} has not reached ${missed}`,
    remedy: "run pentad update",
  };
}

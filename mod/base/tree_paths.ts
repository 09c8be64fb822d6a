/**
 * Paths in the replicated tree, and quick tests on them. They are defined here, so that the CLI
 * need not load the cores.
 *
 * @module
 */
import { findStem } from "./stored/stored_file.ts";
import { TREE_FILES } from "./stored/tree_files.ts";

/** The file that holds the user commands that the manager has not carried out yet. */
export const COMMANDS_FILE = TREE_FILES.commands.path;

/** The definitions of all resources. */
export const RESOURCES_FILE = TREE_FILES.resources.path;

/** The definitions of all health checks. */
export const CHECKS_FILE = TREE_FILES.checks.path;

/** The plans of the services that `pentad protect` has set up. */
export const PROTECTED_FILE = TREE_FILES.protectedServices.path;
/** Which runs of their timers and cron jobs have been claimed. */
export const JOBS_FOLDER = findStem(TREE_FILES.jobs);
/** Which host gets each job that no longer follows a service. */
export const RELEASED_JOBS_FILE = TREE_FILES.releasedJobs.path;
/** What `unprotect` has left for absent nodes to do. */
export const DEFERRED_FILE = TREE_FILES.deferredJobs.path;

/** How the backups of services have gone. */
export const BACKUPS_FOLDER = findStem(TREE_FILES.backups);
/** Their repositories and settings, with passwords and keys. */
export const BACKUP_SECRETS_FOLDER = findStem(TREE_FILES.backupConfigs);

export const DISKS_FOLDER = findStem(TREE_FILES.disks);
export const SCHEDULED_FOLDER = findStem(TREE_FILES.scheduledCopies);
export const VOLUMES_FOLDER = findStem(TREE_FILES.volumes);
export const DATABASES_FOLDER = findStem(TREE_FILES.databases);

/**
 * The folders of the records that say which copies of some data are current, each with the command
 * that manages them. `mod/operations/records.ts` knows their content.
 */
export const RECORD_FOLDERS: ReadonlyMap<string, string> = new Map([
  [DISKS_FOLDER, "disk"],
  [SCHEDULED_FOLDER, "disk"],
  [DATABASES_FOLDER, "database"],
  [VOLUMES_FOLDER, "disk"],
]);

/** Returns the folder of records that is or contains `path`; null if there is none. */
export function recordFolderOf(path: string): string | null {
  if (!path.startsWith("ha/")) return null;
  const folder = path.split("/", 2).join("/");
  return RECORD_FOLDERS.has(folder) ? folder : null;
}

/** True for a folder of records, and for everything in it. */
export function isRecordPath(path: string): boolean {
  return recordFolderOf(path) !== null;
}

const USUAL = /^\w[\w.-]{0,99}(?:\/\w[\w.-]{0,99}){0,7}$/;

/**
 * True for nearly every path: a few short ASCII names, none of which starts with a dot. Such a path
 * is valid in the tree, and is the same in a URL, so it needs none of the slower checks.
 */
export function isUsualPath(path: string): boolean {
  return USUAL.test(path);
}

/** False if a change to the tree certainly leaves everything in `folder` as it is. */
export function touches(
  { whole, changes }: { readonly whole: boolean; readonly changes: readonly { path: string }[] },
  folder: string,
): boolean {
  return whole || changes.some(({ path }) => path.startsWith(folder));
}

/** The operations that daemons are carrying out, or have carried out. */
export const OPERATIONS_FOLDER = findStem(TREE_FILES.operations);
export const OPERATIONS_INDEX = TREE_FILES.operationsIndex.path;

/** True for that folder and for everything in it. */
export function isOperationPath(path: string): boolean {
  return path === OPERATIONS_FOLDER || path.startsWith(`${OPERATIONS_FOLDER}/`);
}

/** Holds a cluster file, with its secrets, while its disks and databases are prepared. */
export const PENDING_FILE = TREE_FILES.pendingClusterFile.path;

/** How the web console is served, with its private key; it is on while this file exists. */
export const CONSOLE_FILE = TREE_FILES.console.path;
/** The console's logins, with the hashes of their passwords. */
export const CONSOLE_LOGINS_FILE = TREE_FILES.consoleLogins.path;
export const CONSOLE_FILES: readonly string[] = [CONSOLE_FILE, CONSOLE_LOGINS_FILE];

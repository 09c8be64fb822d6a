/**
 * A job that no longer follows its service goes back to one host, its heir, which has the data. On any
 * other host, a mirror of the empty directory would erase the backup. A host that was off cannot know
 * where the service went meanwhile, so the tree names the heir. Pure.
 *
 * @module
 */

/** A host that finds no entry after an absence keeps the job off, so old entries can go. */
const ENTRIES_MAX = 256;

export interface JobRelease {
  /** It is null until the data is in place there. */
  readonly heir: string | null;
  /** The service whose protection has ended. It is absent after `job remove`. */
  readonly service?: string;
  /** If true, the heir keeps the job off while a `protect` is under way. */
  readonly isHeld?: true;
}

/** The release of each job, by its source. */
export type JobHeirs = Map<string, JobRelease | null>;

/** Returns the jobs that followed a service until its protection ended, and follow none now. */
export function listFormerJobs(text: string, service: string): string[] {
  const heirs = parseHeirs(text);
  return [...heirs.keys()].filter((source) => heirs.get(source)?.service === service);
}

/** Returns the jobs that a node keeps off for the first `protect` of their service. */
export function listHeldJobs(text: string, node: string): string[] {
  return [...parseHeirs(text)].filter(([, release]) => release?.isHeld && release.heir === node)
    .map(([source]) => source);
}

/** Reads `ha/released-jobs`. A damaged file names no heir. */
export function parseHeirs(text: string): JobHeirs {
  try {
    return new Map(JSON.parse(text));
  } catch {
    return new Map();
  }
}

/** Formats that file, with the newest entries. */
export function printHeirs(heirs: JobHeirs): string {
  return JSON.stringify([...heirs].slice(-ENTRIES_MAX));
}

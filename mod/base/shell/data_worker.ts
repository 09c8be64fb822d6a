/**
 * How scripts reach the data worker, the process that sets users' data aside. Its verbs are in
 * `host/linux/data/data_worker.ts`. Pure.
 *
 * @module
 */
import { shellWord } from "../text/shell_word.ts";

/** During a `live` pass the service runs, so files may vanish. Nothing may write during the `last`. */
export type CopyPass = "live" | "last";

/** Defines `data_worker VERB ARGUMENT…`, for a script with the variables of {@link workerVariables}. */
export const DATA_WORKER = `data_worker() { eval "$PENTAD_DATA_WORKER" '"$@"'; }`;

/** Returns the command that becomes a worker, which loads a verb, and then reads its request. */
export function awaitCall(verb: string): readonly string[] {
  return ["/bin/sh", "-c", `eval "exec $PENTAD_DATA_WORKER" await-call ${verb}`];
}

/** `pentad` is the command that runs this program. */
export function workerVariables(pentad: readonly string[]): Readonly<Record<string, string>> {
  return { PENTAD_DATA_WORKER: [...pentad, "data-worker"].map(shellWord).join(" ") };
}

/** The exit status for a lack of room: EX_CANTCREAT of sysexits(3). */
export const NO_ROOM = 73;
/** The exit status with which a script asks to be run again: EX_TEMPFAIL. */
export const TRY_AGAIN = 75;
/** Begins a line on the standard error that a job which succeeds wants the user to see. */
export const NOTE = "pentad-note: ";

/** The name of a compose project's store in the root of its disk. */
export const STORE = ".compose";

/** What belongs to a service, and ends when it stops. */
export interface ServiceScope {
  readonly units?: readonly string[];
  /** The first process of each of its containers. */
  readonly containers?: readonly number[];
  /** Where the engine has mounted its volumes. */
  readonly mounts?: readonly string[];
}

/**
 * The ways to use a directory, the most harmful first. `mounts-parent` is a container's writable mount
 * of a directory above, which does not show what the host mounts later. `views` is such a mount that
 * is read-only, or of the whole host. `visits` is the working directory of an administrator's shell.
 */
export const USAGES = [
  "mounts",
  "mounts-parent",
  "writes",
  "works",
  "views",
  "reads",
  "visits",
] as const;
export type Usage = typeof USAGES[number];

export interface DataUser {
  readonly path: string;
  /** Such as `container "web"` or `smbd (process 7, smbd.service)`. */
  readonly name: string;
  readonly usage: Usage;
  readonly isContainer: boolean;
}

const PHRASES: Readonly<Record<Usage, string>> = {
  "mounts": "has a bind mount of",
  "mounts-parent": "mounts, without the option rslave, a directory above",
  "writes": "writes to",
  "works": "works in",
  "views": "mounts a directory above",
  "reads": "reads a file in",
  "visits": "is in",
};

/** True if it would go on working with the old directory, and nobody would notice. */
export function isInTheWay({ usage }: Pick<DataUser, "usage">): boolean {
  return USAGES.indexOf(usage) <= USAGES.indexOf("works");
}

export function describeUser({ name, usage, path }: DataUser): string {
  return `${name} ${PHRASES[usage]} ${path}`;
}

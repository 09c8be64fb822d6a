/** Names the parts of a copy that a host keeps for a trial, or for its administrator to look at. Pure. @module */

/** Each copy is mounted at its name in this directory, on whose file system it takes its room. */
export const COPIES_FOLDER = "/var/lib/pentad-copies";

export interface CopyParts {
  readonly name: string;
  /** The mount point of its file system. */
  readonly root: string;
  /** The host's transient unit that holds that file system. Stopping it removes the whole copy. */
  readonly holder: string;
  /** This file exists once the copy is complete, and is meant to stay. */
  readonly mark: string;
  /** The host's transient unit that runs the copy of a server. */
  readonly container: string;
}

export function locateCopy(name: string): CopyParts {
  const holder = `pentad-scratch-${name}.service`;
  return {
    name,
    root: `${COPIES_FOLDER}/${name}`,
    holder,
    mark: `/run/${holder}/kept`,
    container: `pentad-copy-${name}.service`,
  };
}

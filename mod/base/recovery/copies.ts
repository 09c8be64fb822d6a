/** Names the parts of a copy that a host keeps for a trial, or for its administrator to look at. Pure. @module */
import * as z from "zod/mini";
import { parseJson } from "../codec/json.ts";
import { TREE_FILES } from "../stored/tree_files.ts";

/** Each copy is mounted at its name in this directory, on whose file system it takes its room. */
export const COPIES_FOLDER = "/var/lib/pentad-copies";

/** Each host lists the copies that it keeps in this file of the tree. No service has a dot in its name. */
export const RESTORED_COPIES_FILE = TREE_FILES.restoredCopies.path;

/** The name becomes part of paths and units. Only the copies of trials and imports have a dot in it. */
export const COPY_NAME = /^[A-Za-z0-9][\w-]{0,63}$/;
export const COPY_NAME_RULE =
  "must begin with a letter or a digit, and consist of at most 64 letters, digits, dashes and underscores";

const RESTORED_COPIES = z.array(z.object({ name: z.string(), node: z.string(), bytes: z.int() }));

export type RestoredCopy = Readonly<z.infer<typeof RESTORED_COPIES>[number]>;

export interface CopyParts {
  readonly name: string;
  /** The mount point of its file system. */
  readonly root: string;
  /** The host's transient unit that holds that file system. Stopping it removes the whole copy. */
  readonly holder: string;
  /** This file exists once the copy is complete, and is meant to stay. */
  readonly mark: string;
  /** From then on, this one has the room that it takes, in bytes. */
  readonly sizeFile: string;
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
    sizeFile: `/run/${holder}/bytes`,
    container: `pentad-copy-${name}.service`,
  };
}

/** A file that is missing or damaged lists nothing. */
export function parseRestoredCopies(text: string): readonly RestoredCopy[] {
  return RESTORED_COPIES.safeParse(parseJson(text)).data ?? [];
}

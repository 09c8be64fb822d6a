/**
 * The table of everything that pentad stores, in three parts. The checks before an upgrade or a
 * rollback, the compatibility tests and `docs/reference/formats.md` come from it. A test fails if a
 * file is written that has no entry.
 *
 * @module
 */
import { buildName, type Release, RELEASES } from "../build/build.ts";
import { OTHER_FILES } from "./other_files.ts";
import { STATE_FILES } from "./state_files.ts";
import type { StoredFile } from "./stored_file.ts";
import { TREE_FILES } from "./tree_files.ts";

/** Where files are stored: below /etc/pve, in the state directory, or elsewhere. */
export type StoragePlace = "tree" | "state" | "other";

export const STORED_FILES: Readonly<Record<StoragePlace, readonly StoredFile[]>> = {
  tree: Object.values(TREE_FILES),
  state: Object.values(STATE_FILES),
  other: Object.values(OTHER_FILES),
};

/** Returns the release that introduced a file; undefined if the file is not released yet. */
export function findFirstRelease({ since }: StoredFile): Release | undefined {
  return RELEASES.find((release) => [release.version, buildName(release)].includes(since));
}

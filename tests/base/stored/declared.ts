/** Compares the files that pentad has really written with the table of stored files. @module */
import type { StoredFile } from "../../../mod/base/stored/stored_file.ts";
import { type StoragePlace, STORED_FILES } from "../../../mod/base/stored/table.ts";

/** A file has this suffix until it replaces another. `room` only tests whether the disk is full. */
const TEMPORARY = /\.new$|^room$/;

/** Returns the entry for a path, which is relative to its place. */
export function findStoredFile(place: StoragePlace, path: string): StoredFile | undefined {
  return STORED_FILES[place].find((file) => {
    const pattern = file.path.split("*").map(RegExp.escape).join(".*");
    return new RegExp(`^${pattern}$`).test(path);
  });
}

/** Returns a sentence for each of the paths that has no entry. */
export function findUndeclared(place: "tree" | "state", paths: readonly string[]): string[] {
  return paths
    .filter((path) => !(place === "state" && TEMPORARY.test(path)))
    .filter((path) => findStoredFile(place, path) === undefined)
    .map((path) => `"${path}" needs an entry in mod/base/stored/${place}_files.ts`);
}

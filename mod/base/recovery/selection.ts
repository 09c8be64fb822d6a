/** Chooses parts of a backup, for its inventory and in the words of restic's `--exclude`. Pure. @module */
import { decodeText, encodeText } from "../codec/bytes.ts";
import type { InventoryEntry } from "./inventory.ts";

type Names = readonly string[];

/** Returns the entry if it is in one of the absolute `paths` or leads to one, or if there are none. */
export function selectEntry(
  entry: InventoryEntry,
  paths: readonly string[],
): InventoryEntry | null {
  if (paths.length === 0) return entry;
  const chosen = paths.map(toNames);
  const isChosen = (path: Names) =>
    chosen.some((each) => beginsWith(path, each) || beginsWith(each, path));
  if (!isChosen(entry.path)) return null;
  return isChosen(entry.sameAs ?? []) ? entry : { ...entry, sameAs: undefined };
}

/** Returns the patterns that leave out everything but `paths`. restic's last matching pattern decides. */
export function listExclusions(paths: readonly string[]): string[] {
  const chosen = paths.map(toNames);
  const depth = Math.max(0, ...chosen.map(({ length }) => length));
  const patterns = Array.from({ length: depth }, (_, level) => {
    const passing = chosen.filter((path) =>
      path.length > level && !chosen.some((each) => each.length <= level && beginsWith(path, each))
    );
    return [
      ...passing.map((path) => `${toPattern(path.slice(0, level)).replace(/\/$/, "")}/*`),
      ...passing.map((path) => `!${toPattern(path.slice(0, level + 1))}`),
    ];
  });
  return [...new Set(patterns.flat())];
}

/** Returns a path of the inventory as an argument for a program; null unless it is valid UTF-8. */
export function toText(path: Names): string | null {
  return decodeText(Uint8Array.from(`/${path.join("/")}`, (byte) => byte.charCodeAt(0)));
}

/** Returns the pattern that matches only this path, and whatever is below it. */
export function toPattern(path: Names): string {
  return (toText(path) ?? "").replace(/[*?[\\]/g, "\\$&");
}

function toNames(path: string): Names {
  return String.fromCharCode(...encodeText(path)).split("/").filter((name) => name !== "");
}

function beginsWith(path: Names, start: Names): boolean {
  return start.every((name, at) => path[at] === name);
}

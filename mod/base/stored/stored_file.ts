/**
 * An entry in the table of stored files (`table.ts`). The code that writes a file takes its path and
 * its version from that entry.
 *
 * @module
 */
import type { Release } from "../build/build.ts";

/** The second release has the number of the first, so it is named with its build. */
type ReleaseName = Release["version"] | "0.1.0+1da4955c";

/** How `pentad version --json` and a refusal name a feature (`cli/install/features.ts`). */
export interface FeatureWording {
  readonly name: string;
  /** Its name in messages. */
  readonly what: string;
  /** How to stop using it. */
  readonly remedy: string;
}

interface Declaration {
  /** `*` stands for any text. */
  readonly path: string;
  /** A noun phrase for the manual. */
  readonly holds: string;
  /** The module below `mod/` that reads it, and perhaps `#` and a name in it; null if none does. */
  readonly reader: string | null;
  /**
   * The version of its format; 1 unless given. Raise it only if an older build would misread the
   * file, because a switch to such a build is then refused. A new optional field needs no new version.
   */
  readonly version?: number;
  /** Set if the builds with a lower version read this one too. */
  readonly isBackwardCompatible?: true;
  /** The name under which every release reports the version. */
  readonly reportedAs?: "database" | "identity" | "disk";
  /** Set if all nodes must use the same version, because they write to the same place. */
  readonly isShared?: true;
  /** For a file below /etc/pve: set if a build that lacks it must not run while it has content. */
  readonly feature?: FeatureWording;
}

/** A file that is not released yet must say what becomes of it on the way back. */
type Origin =
  | { readonly since: ReleaseName }
  | { readonly since: "0.5.0"; readonly feature: FeatureWording }
  /** `olderVersion` completes the sentence "An older version …". */
  | { readonly since: "0.5.0"; readonly olderVersion: string };

/** A file that pentad stores, or a family of such files. `since` is the release that introduced it. */
export type StoredFile = Declaration & Origin;

/** Returns the part of the path before its `*`, which is a folder or the beginning of a name. */
export function findStem({ path }: StoredFile): string {
  return path.replace(/\/?\*.*/, "");
}

/** Returns the path of one file of a family. */
export function locateFile({ path }: StoredFile, name: string): string {
  return path.replace("*", () => name);
}

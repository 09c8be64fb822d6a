/**
 * Identifies a build of pentad. The version number alone cannot, because all commits between two
 * releases have the same one.
 *
 * @module
 */
import manifest from "../../../deno.json" with { type: "json" };
import { BUILD_ID } from "./stamp.ts";

/** One build of pentad. */
export interface Build {
  readonly version: string;
  /**
   * The first 8 hex digits of its commit or, if its sources were not those of a commit, `src.` and
   * 8 hex digits of their digest. Null for a program that runs from source.
   */
  readonly build: string | null;
}

/** Marks a build ID that is a digest of the sources. */
export const DIGEST_PREFIX = "src.";

export const THIS_BUILD: Build = { version: manifest.version, build: BUILD_ID };

/** This release does not report its build ID, and neither does {@link SECOND_RELEASE}. */
export const FIRST_RELEASE = { version: "0.1.0", build: "dbb31b94" } as const;
export const SECOND_RELEASE = { version: "0.1.0", build: "1da4955c" } as const;
export const THIRD_RELEASE = { version: "0.2.0", build: "7b807da8" } as const;
export const FOURTH_RELEASE = { version: "0.3.0", build: "a7993d6a" } as const;
export const FIFTH_RELEASE = { version: "0.4.0", build: "a858909a" } as const;

/** All releases, oldest first. Their interfaces must keep working, and their clusters upgrade. */
export const RELEASES = [
  FIRST_RELEASE,
  SECOND_RELEASE,
  THIRD_RELEASE,
  FOURTH_RELEASE,
  FIFTH_RELEASE,
] as const;
export type Release = typeof RELEASES[number];

/** True if `value` is a valid ID for {@link Build.build}. */
export function isBuildId(value: unknown): value is string {
  return typeof value === "string" && /^(src\.)?[0-9a-f]{8}$/.test(value);
}

/** The version with the build ID as its SemVer build metadata, such as `0.1.0+1da4955c`. */
export function buildName({ version, build }: Build): string {
  return build === null ? version : `${version}+${build}`;
}

/**
 * True if `name`, a version with or without a build ID, is earlier than `version`. False if the
 * name is not known, as for a member that has never been heard from.
 */
export function predates(name: string | undefined, version: string): boolean {
  if (name === undefined) return false;
  const parse = (text: string) => text.split(".", 3).map((part) => parseInt(part));
  const other = parse(version);
  const differences = parse(name).map((number, at) => number - (other[at] ?? 0));
  return (differences.find((each) => each !== 0) ?? 0) < 0;
}

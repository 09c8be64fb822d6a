/** How to tell that a process runs a program or a library that an update has replaced. Pure. @module */

/**
 * Matches a line of /proc/PID/maps, also as a pattern for `grep -E`. Only the places of packages count,
 * because compilers and shared memory map deleted files all the time. A program that a unit names in
 * `ExecPaths=` is a mount of its own, which its replacement detaches, so its path becomes "/".
 */
export const REPLACED_MAPPING = /^[^ ]+ ..x. [^/]*\/((usr|opt|s?bin|lib[^/]*)\/.*)? \(deleted\)$/;

export const RUNS_REPLACED_CODE = "still runs code that an update has replaced";

export function runsReplacedCode(maps: string): boolean {
  return maps.split("\n").some((line) => REPLACED_MAPPING.test(line));
}

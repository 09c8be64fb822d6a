/** Entry modules of the program that a bundler does not find by itself. @module */
import { WORKERS } from "../../mod/base/build/workers.ts";

/** The entry modules of the threads, as paths from the repository's root. */
export const WORKER_ENTRIES: readonly string[] = Object.values(WORKERS).map(({ pathname }) =>
  pathname.slice(pathname.lastIndexOf("/mod/") + 1)
);

/** Rewrites the table of Workers in a bundled file; `locate` returns an entry's path from that file. */
export function relocateWorkers(text: string, locate: (entry: string) => string): string {
  return WORKER_ENTRIES.reduce(
    (text, entry) => text.replaceAll(`"${entry.replace("mod/", "../../")}"`, `"${locate(entry)}"`),
    text,
  );
}

/**
 * The entry module for `witness serve` in the self-extracting executable: a program that contains
 * only what a witness server needs.
 */
export const WITNESS_ENTRY = "mod/cli/witness/main.ts";

/** Like {@link WITNESS_ENTRY}, for `status`. */
export const STATUS_ENTRY = "mod/cli/status_main.ts";

/** Like {@link WITNESS_ENTRY}, for `daemon`. */
export const DAEMON_ENTRY = "mod/daemon_main.ts";

/** The entry module of the console's page, whose packages are part of the executable too. */
export const PAGE_ENTRY = "mod/console/browser/main.tsx";

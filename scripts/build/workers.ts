/** Entry modules of the program that a bundler does not find by itself. @module */

/**
 * Modules that no import names: the database, the watchdog, the archive, the API and the IPC server
 * for Proxmox VE load them as Workers.
 */
export const WORKERS: readonly string[] = [
  "mod/host/linux/database/database_worker.ts",
  "mod/host/linux/watchdog/watchdog_worker.ts",
  "mod/daemon/history/archive_worker.ts",
  "mod/api/thread/api_worker.ts",
  "mod/proxmox/ipc/ipc_worker.ts",
];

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

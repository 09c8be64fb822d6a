/**
 * The entry modules of all threads. No import names them, so the build takes them from this table,
 * and its check starts each. `scripts/checks/tidy.ts` lets no other file name one.
 *
 * @module
 */

export const WORKERS = {
  database: new URL("../../host/linux/database/database_worker.ts", import.meta.url),
  watchdog: new URL("../../host/linux/watchdog/watchdog_worker.ts", import.meta.url),
  archive: new URL("../../daemon/history/archive_worker.ts", import.meta.url),
  api: new URL("../../api/thread/api_worker.ts", import.meta.url),
  proxmox: new URL("../../proxmox/ipc/ipc_worker.ts", import.meta.url),
} as const;

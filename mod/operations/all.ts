/** The table of operations, from which their routes are made. Pure. @module */
import { VOLUME_ADD } from "./volumes/add.ts";
import { VOLUME_RENAME } from "./volumes/rename.ts";
import { BACKUP_OPERATIONS } from "./backups/operations.ts";
import { CHECK_OPERATIONS } from "./checks/operations.ts";
import { CLUSTER_OPERATIONS } from "./cluster/operations.ts";
import { APPLY } from "./cluster_file/apply.ts";
import { RESTART } from "./control/restart.ts";
import { DATABASE_OPERATIONS } from "./databases/operations.ts";
import { DISK_OPERATIONS } from "./disks/operations.ts";
import { DRILL_OPERATIONS } from "./drills/operations.ts";
import { STORAGE_LINK } from "./links/change.ts";
import { JOB_OPERATIONS } from "./jobs/operations.ts";
import type { AnyOperation } from "./operation.ts";
import { UPDATE } from "./protect/compose/update.ts";
import { MANAGE } from "./protect/handover/manage.ts";
import { FETCH } from "./protect/handover/fetch.ts";
import { UNMANAGE } from "./protect/handover/unmanage.ts";
import { PROTECT } from "./protect/protect.ts";
import { UNPROTECT } from "./protect/unprotect.ts";
import { RESTORE_OPERATIONS } from "./restore/operations.ts";
import { SNAPSHOT_SET } from "./snapshots/settings.ts";
import { FETCH_OPERATIONS } from "./recovery/fetch.ts";
import { RECOVER } from "./recovery/recover.ts";
import { ROLLING_UPDATE } from "./update/update.ts";

export const OPERATIONS: readonly AnyOperation[] = [
  ...CLUSTER_OPERATIONS,
  ROLLING_UPDATE,
  APPLY,
  RESTART,
  ...CHECK_OPERATIONS,
  ...DATABASE_OPERATIONS,
  ...DRILL_OPERATIONS,
  ...DISK_OPERATIONS,
  STORAGE_LINK,
  ...JOB_OPERATIONS,
  ...BACKUP_OPERATIONS,
  VOLUME_ADD,
  VOLUME_RENAME,
  PROTECT,
  UNPROTECT,
  FETCH,
  UNMANAGE,
  MANAGE,
  UPDATE,
  ...RESTORE_OPERATIONS,
  SNAPSHOT_SET,
  RECOVER,
  ...FETCH_OPERATIONS,
];

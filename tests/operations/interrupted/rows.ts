/** The table of interrupted operations. Every kind of operation needs a row. */
import { BACKUP_ROWS } from "./backups.ts";
import { CHECK_ROWS } from "./checks.ts";
import { CLUSTER_ROWS } from "./cluster.ts";
import { APPLY_ROWS } from "./cluster_file.ts";
import { COMPOSE_ROWS } from "./compose.ts";
import { CONTROL_ROWS } from "./control.ts";
import { DATABASE_ROWS } from "./databases.ts";
import { DISK_ROWS } from "./disks.ts";
import { DRILL_ROWS } from "./drills.ts";
import { SNAPSHOT_ROWS } from "./snapshots.ts";
import { JOB_ROWS } from "./jobs.ts";
import { PROTECT_ROWS } from "./protect.ts";
import { PROTECT_DATABASE_ROWS } from "./protect_database.ts";
import { RECOVERY_ROWS } from "./recovery.ts";
import { RESTORE_ROWS } from "./restore.ts";
import type { Row } from "./row.ts";
import { UPDATE_ROWS } from "./update.ts";

export const ROWS: readonly Row[] = [
  ...APPLY_ROWS,
  ...BACKUP_ROWS,
  ...CHECK_ROWS,
  ...CLUSTER_ROWS,
  ...CONTROL_ROWS,
  ...UPDATE_ROWS,
  ...DATABASE_ROWS,
  ...DRILL_ROWS,
  ...DISK_ROWS,
  ...JOB_ROWS,
  ...SNAPSHOT_ROWS,
  ...PROTECT_ROWS,
  ...COMPOSE_ROWS,
  ...PROTECT_DATABASE_ROWS,
  ...RESTORE_ROWS,
  ...RECOVERY_ROWS,
];

/** The list of all routes. @module */
import { askServiceRoute } from "../diagnosis/service_answers.ts";
import { serviceSnapshotRoutes } from "../snapshots/routes.ts";
import { volumeRoutes } from "../volumes/routes.ts";
import { checkRoutes } from "../checks/routes.ts";
import { consoleRoutes } from "../console/routes.ts";
import { previewRoute } from "../control/preview.ts";
import { controlRoutes } from "../control/routes.ts";
import { drillRoutes } from "../drills/routes.ts";
import { diagnosisRoutes } from "../diagnosis/routes.ts";
import { hostServicesRoute } from "../diagnosis/host_services.ts";
import { sampleRoutes } from "../diagnosis/samples.ts";
import { clusterFileRoutes } from "../cluster_file/routes.ts";
import { serviceBackupRoutes } from "../operations/backup_routes.ts";
import { operationRoutes } from "../operations/routes.ts";
import { simulationRoutes } from "../operations/simulation_routes.ts";
import type { Route } from "../route.ts";
import { backupRoutes } from "./backup.ts";
import { captureRoutes } from "./capture.ts";
import { configRoutes } from "./config.ts";
import { databaseRoutes } from "./databases.ts";
import { diskRoutes } from "./disks.ts";
import { eventRoutes } from "./events.ts";
import { fenceDeviceRoutes } from "./fence_devices.ts";
import { groupRoutes } from "./groups.ts";
import { haRoutes } from "./ha.ts";
import { nodeOrderRoutes } from "./node_orders.ts";
import { haLogRoutes } from "./ha_log.ts";
import { haModeRoutes } from "./ha_mode.ts";
import { heartbeatRoutes } from "./heartbeat.ts";
import { historyRoutes } from "./history.ts";
import { importRoutes } from "./import.ts";
import { joinRoutes } from "./join.ts";
import { memberRoutes } from "./members.ts";
import { notificationRoutes } from "./notifications.ts";
import { ruleRoutes } from "./rules.ts";
import { statusRoutes } from "./status.ts";
import { storageRoutes } from "./storage.ts";
import { ticketRoutes } from "./tickets.ts";
import { watchRoutes } from "./watch.ts";
import { witnessRoutes } from "./witness.ts";

/** All routes, in the order of the OpenAPI document. */
export const ROUTES: readonly Route[] = [
  ...statusRoutes,
  ...eventRoutes,
  ...diagnosisRoutes,
  hostServicesRoute,
  askServiceRoute,
  ...serviceSnapshotRoutes,
  ...sampleRoutes,
  ...captureRoutes,
  ...notificationRoutes,
  ...heartbeatRoutes,
  ...configRoutes,
  ...historyRoutes,
  ...memberRoutes,
  ...watchRoutes,
  ...backupRoutes,
  ...haRoutes,
  ...groupRoutes,
  ...nodeOrderRoutes,
  ...simulationRoutes,
  ...fenceDeviceRoutes,
  ...haLogRoutes,
  ...controlRoutes,
  ...haModeRoutes,
  ...ruleRoutes,
  previewRoute([...haRoutes, ...groupRoutes, ...ruleRoutes, ...nodeOrderRoutes, ...haModeRoutes]),
  ...checkRoutes,
  ...clusterFileRoutes,
  ...importRoutes,
  ...databaseRoutes,
  ...drillRoutes,
  ...diskRoutes,
  ...volumeRoutes,
  ...storageRoutes,
  ...witnessRoutes,
  ...joinRoutes,
  ...ticketRoutes,
  ...consoleRoutes,
  ...serviceBackupRoutes,
  ...operationRoutes,
];

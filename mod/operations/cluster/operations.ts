/** The operations on nodes, and on the cluster as a whole. Pure. @module */
import type { AnyOperation } from "../operation.ts";
import { NODE_DRAIN } from "./drain.ts";
import { FENCE_TEST } from "./fence_devices.ts";
import { GROUP_REMOVE } from "./group_remove.ts";
import { HEALTH_URL } from "./health_url.ts";
import { IMPORT } from "./import.ts";
import { HEARTBEAT_PADDING } from "./padding.ts";
import { HEARTBEAT_PROFILE } from "./profile.ts";
import { ROLLING_REBOOT } from "./reboot.ts";
import { SWITCHOVER } from "./switchover.ts";

export const CLUSTER_OPERATIONS: readonly AnyOperation[] = [
  HEARTBEAT_PROFILE,
  HEARTBEAT_PADDING,
  NODE_DRAIN,
  ROLLING_REBOOT,
  FENCE_TEST,
  SWITCHOVER,
  GROUP_REMOVE,
  HEALTH_URL,
  IMPORT,
];

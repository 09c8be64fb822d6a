/** What changes on one Proxmox VE host, for the command line. Read `DESIGN.md` first. @module */
import { assert } from "../../base/assert.ts";
import { FIREWALL_STEP } from "./firewall.ts";
import { COROSYNC_STEP, CRM_STEP, LRM_STEP, WATCHDOG_STEP } from "./masks.ts";
import { PMXCFS_STEP, SERVE_STEP } from "./overrides.ts";
import { SSH_STEP } from "./root_login.ts";
import type { HostStep, HostStepName } from "./step.ts";

export { hostObstacles, watchdogObstacle } from "./obstacles.ts";
export type { HostStepName, PveHost } from "./step.ts";
export { mustBeKnownPve, pveVersion } from "./version.ts";

/** Each step must be done on all nodes before the next begins. They are undone in reverse. */
export const HOST_STEPS: readonly HostStep[] = [
  FIREWALL_STEP,
  SSH_STEP,
  LRM_STEP,
  CRM_STEP,
  WATCHDOG_STEP,
  COROSYNC_STEP,
  PMXCFS_STEP,
  SERVE_STEP,
];

export function hostStep(name: HostStepName): HostStep {
  const step = HOST_STEPS.find((each) => each.name === name);
  assert(step !== undefined, "Every name has a step");
  return step;
}

/**
 * What tests and scripts use of the simulator: the simulated world in `mod/sim/`, and the runs that
 * draw faults for it from a seed and check the invariants.
 *
 * @module
 */
export { HostClock } from "../../../mod/sim/host/clock.ts";
export { type DiskPath, SimDisk, SimDisks } from "../../../mod/sim/disks/disk.ts";
export { type HostEnd, SimHost } from "../../../mod/sim/host/host.ts";
export { type Deliver, HostFuse, SimFuse } from "./fuse/fuse.ts";
export { type CallErrno, type Result, SimKernel } from "./fuse/kernel.ts";
export { type OpenFile, type OpenHow, SimProgram } from "./fuse/program.ts";
export type { Done, Outcome } from "./fuse/walk.ts";
export { HostKeeper } from "../../../mod/sim/host/keeper.ts";
export {
  type Path,
  type PathCondition,
  SimNetwork,
  type Way,
} from "../../../mod/sim/network/network.ts";
export { DEFAULTS, draw, type Range, type WorldOptions } from "../../../mod/sim/options.ts";
export { HostProcesses, SimPlant } from "../../../mod/sim/plant.ts";
export { SimSite } from "../../../mod/sim/site.ts";
export { HostWatchdog } from "../../../mod/sim/host/watchdog.ts";
export { Happening, World } from "../../../mod/sim/world.ts";
export { Checks, type Violation } from "../../../mod/sim/checks.ts";
export { type ClusterShape, SimCluster, type SimNode } from "../../../mod/sim/cluster.ts";
export { type Fault, printFault } from "./runs/faults.ts";
export {
  printLine,
  simulate,
  type SimulatedEvent,
  type Simulation,
  type SimulationOptions,
} from "../../../mod/sim/simulation.ts";
export { runResources } from "./runs/resources.ts";
export { drawPlan, type RunPlan } from "./runs/plan.ts";
export { TAIL_MODES, type TailMode, withTail } from "./tail/tail_plan.ts";
export type { TailCounts } from "./tail/host_tail.ts";
export { drawInstances } from "./instances/plan.ts";
export { drawGroups } from "./runs/groups_plan.ts";
export { drawCrowd, printCrowdRule, printDcFault, printProperties } from "./runs/crowd_plan.ts";
export { NAMES_KEY, type Recorded, type RecordedInput } from "./runs/registers.ts";
export { play, type RunResult } from "./runs/run.ts";
export {
  playScenario,
  printScenario,
  readScenario,
  type ScenarioFile,
} from "./scenario/scenario.ts";
export { type CopiesResult, playCopies } from "./runs/copies.ts";
export { drawHealth, type HealthPlan } from "./health/plan.ts";
export { playHealth } from "./health/run.ts";
export { type AddressPlan, drawAddresses } from "./addresses/plan.ts";
export { playAddresses } from "./addresses/run.ts";
export { printAccident } from "./copies/accidents.ts";
export { printReboot } from "./copies/reboots.ts";
export {
  type CopyFault,
  type CopyPlan,
  drawAccidents,
  drawCopies,
  drawReboots,
  drawRecovery,
  printCopyFault,
} from "./runs/copies_plan.ts";
export { playTieBreak, type TieBreakResult } from "./runs/tie_break.ts";
export {
  type DiskFault,
  drawRemote,
  drawTieBreak,
  printDiskFault,
  printMove,
  type TieBreakPlan,
  type TieBreakShape,
} from "./runs/tie_break_plan.ts";
export { type DatabasePlan, drawDatabase } from "./databases/plan.ts";
export { playDatabase } from "./databases/run.ts";
export { printLingering } from "./host/lingering.ts";
export { drawVolumes } from "./volumes/plan.ts";
export { playVolumes } from "./volumes/run.ts";

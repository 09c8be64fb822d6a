/**
 * `node fence-device test`: empties a node, and power-cycles it once with each level of its fence
 * devices. Maintenance keeps the manager from giving it resources in between. Pure.
 *
 * @module
 */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  nodeNamed,
  type Outage,
  outageOf,
  REBOOT_MS,
  whyNotBack,
  whyNotEmpty,
} from "../../explain/stopping.ts";
import { FENCE_FILE, type FenceDevice, isOf, readDevices } from "../../ha/mod.ts";
import type { NodeStatus } from "../../node/view.ts";
import { ask, type Asking, type CycledDevice } from "../calls.ts";
import {
  type Cluster,
  type FirstStep,
  operation,
  type Step,
  UNDONE,
  type UndoStep,
  waitOrFail,
} from "../operation.ts";
import {
  beginMaintenance,
  enterAfterJobs,
  leaveMaintenance,
  type Maintenance,
  maintenanceLock,
  whyNotMaintained,
} from "./maintenance.ts";
import {
  acceptNotOkToStop,
  mustBeOkToStop,
  mustNotBeNeeded,
  NODE_OUTAGE_LOCK,
} from "./ok_to_stop.ts";

/** A node that is still heard this long after the power cycle, and has not restarted, was never off. */
const OLD_LIFE_MS = 30_000;
const HEARD_MS = 5000;

type Phase =
  | { readonly name: "emptying" | "leaving" }
  | { readonly name: "cycling" | "returning"; readonly outage: Outage };

interface Test extends Maintenance {
  readonly acceptsRisk: boolean;
  /** The levels that have not passed yet; the first is being tested. */
  readonly levels: readonly number[];
  readonly devices: readonly CycledDevice[];
  readonly phase: Phase;
}

interface Tested {
  readonly node: string;
  readonly devices: readonly CycledDevice[];
}

export const CYCLED_DEVICE = z.lazy(() =>
  z.strictObject({
    name: z.string(),
    off: z.boolean().meta({ description: "The device reported that the node had no power" }),
    why: z.string().meta({ description: "What went wrong; empty if nothing did" }),
  })
);

export const FENCE_TEST = operation({
  name: "node fence-device test",
  method: "POST",
  path: "/v1/nodes/{name}/fence-test",
  summary:
    "Moves all resources away from a node, and power-cycles it once for each level of devices",
  input: () => ({
    name: z.string(),
    confirm: z.boolean().optional().meta({ description: "Consent to switching the node off" }),
    accept_risk: acceptNotOkToStop(),
  }),
  result: () => z.strictObject({ node: z.string(), devices: z.array(CYCLED_DEVICE).readonly() }),
  problems: [
    "ha.no-such-node",
    "ha.no-such-fence-device",
    "ha.fence-device-unsafe",
    "ha.node-unfit",
    "ha.needs-consent",
    "ha.disarmed",
    "node.not-ok-to-stop",
    "ha.simulation-failed",
  ],
  timeoutS: REBOOT_MS / 1000,
  subject: ({ name }) => name,
  locks: ({ name }) => [NODE_OUTAGE_LOCK, maintenanceLock(name)],
  *begin({ name, confirm, accept_risk: risk }, cluster): Asking<FirstStep<Test, Tested>> {
    const node = nodeNamed(cluster.status, name);
    const devices = devicesOf(cluster, node, null);
    const unsafe = yield* ask("unsafeDevice", devices);
    if (unsafe !== null) throw new ProblemError("ha.fence-device-unsafe", unsafe);
    mustBeOther(node);
    if (risk === undefined) yield* mustBeOkToStop(node.name);
    const levels = [...new Set(devices.map(({ level }) => level))].toSorted((a, b) => a - b);
    if (confirm !== true && !cluster.isDryRun) {
      const times = levels.length === 1 ? "once" : `${levels.length} times`;
      throw new ProblemError("ha.needs-consent", `"${node.name}" would lose power ${times}`);
    }
    const state: Test = {
      ...beginMaintenance(cluster, node.name),
      acceptsRisk: risk !== undefined,
      levels,
      devices: [],
      phase: { name: "emptying" },
    };
    return { state, progress: `moving the resources away from "${node.name}"` };
  },
  steps: { next, undo },
});

function* next(state: Test, cluster: Cluster): Asking<Step<Test, Tested>> {
  if (state.isDeferred) return enterAfterJobs(state, cluster);
  const { phase, node, devices } = state;
  switch (phase.name) {
    case "emptying":
      return yield* emptying(state, cluster);
    case "cycling":
      return yield* cycling(state, phase.outage, cluster);
    case "returning":
      return returning(state, phase.outage, cluster);
    case "leaving":
      return leaveMaintenance(state, cluster) ?? { result: { node, devices } };
  }
}

/** Comes before each power cycle, because the cluster may have changed since the last one. */
function* emptying(state: Test, cluster: Cluster): Asking<Step<Test, Tested>> {
  const { node, acceptsRisk, levels: [level] } = state;
  mustBeOther(nodeNamed(cluster.status, node));
  const why = whyNotMaintained(cluster, node) ??
    (acceptsRisk ? null : whyNotEmpty(cluster.status.resources, node));
  if (why !== null) return waitOrFail(cluster, why);
  const status = yield* ask("settledStatus");
  if (!acceptsRisk) mustNotBeNeeded(status, node);
  const progress = `level ${level}: power-cycling "${node}"`;
  cluster.note(progress);
  const outage = outageOf({ ...status, resources: [] }, node);
  return { state: { ...state, phase: { name: "cycling", outage } }, progress };
}

function* cycling(state: Test, outage: Outage, cluster: Cluster): Asking<Step<Test, Tested>> {
  const { node, levels: [level = 0] } = state;
  if (cluster.isRepeat) {
    const why = `the power cycle of "${node}" was interrupted, and is not repeated`;
    throw new ProblemError("ha.not-reached", why);
  }
  const tried = yield* ask(
    "powerCycle",
    devicesOf(cluster, nodeNamed(cluster.status, node), level),
  );
  const devices = [...state.devices, ...tried];
  return {
    state: { ...state, devices, phase: { name: "returning", outage } },
    progress: `waiting for "${node}" to come back`,
  };
}

function returning(state: Test, outage: Outage, cluster: Cluster): Step<Test, Tested> {
  const { node, levels: [, ...levels] } = state;
  const failed = state.devices.find(({ off }) => !off);
  if (failed !== undefined) {
    throw new ProblemError("ha.fence-device-fails", `"${failed.name}": ${failed.why}`);
  }
  const { boot, self, silent_ms: silentMs } = nodeNamed(cluster.status, node);
  const isHeard = self || (silentMs ?? Infinity) < HEARD_MS;
  if (boot === outage.boot && isHeard && cluster.waitedMs > OLD_LIFE_MS) {
    const why = `"${node}" did not lose power: the devices control the wrong machine`;
    throw new ProblemError("ha.not-reached", why);
  }
  const why = whyNotBack({ ...cluster.status, resources: [] }, outage);
  if (why !== null) return waitOrFail(cluster, why);
  cluster.note(`"${node}" is back, and everything is running`);
  const name = levels.length > 0 ? "emptying" : "leaving";
  return { state: { ...state, levels, phase: { name } }, progress: `"${node}" is back` };
}

function* undo(state: Test, cluster: Cluster): Asking<UndoStep<Test, Tested>> {
  if (state.phase.name !== "cycling") return leaveMaintenance(state, cluster) ?? UNDONE;
  // The node that switched it off may have died before switching it on again.
  const node = nodeNamed(cluster.status, state.node);
  const devices = node.self ? [] : definedFor(cluster, node, state.levels[0] ?? 0);
  for (const device of devices) {
    const answer = yield* ask("switchPower", device, "on");
    if (answer.state === "done") continue;
    cluster.note(`"${node.name}" may still be off: "${device.name}" failed: ${answer.why}`);
  }
  return { state: { ...state, phase: { name: "leaving" } }, progress: "restoring the power" };
}

function mustBeOther({ name, self }: NodeStatus): void {
  if (!self) return;
  throw new ProblemError(
    "ha.node-unfit",
    `"${name}" is this node: test its devices from another node`,
  );
}

/** A node's devices at one level, or at all of them. Throws if there are none. */
function devicesOf(cluster: Cluster, node: NodeStatus, level: number | null): FenceDevice[] {
  const devices = definedFor(cluster, node, level);
  if (devices.length > 0) return devices;
  const where = level === null ? "" : ` at level ${level}`;
  throw new ProblemError("ha.no-such-fence-device", `"${node.name}" has no fence device${where}`);
}

function definedFor({ files }: Cluster, node: NodeStatus, level: number | null): FenceDevice[] {
  const { all } = readDevices(files.read(FENCE_FILE));
  return all.filter((each) => isOf(each, node) && each.level === (level ?? each.level));
}

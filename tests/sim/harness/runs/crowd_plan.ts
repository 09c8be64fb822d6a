/**
 * Generates, from a seed, the plan for a crowded run (`crowd.ts`): many resources of several types
 * under rules, and a manager that dies in the middle of its work.
 *
 * @module
 */
import { Prng } from "../../../../mod/base/prng.ts";
import type { ResourceId } from "../../../../mod/base/id.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { drawnMachine, drawnResource } from "./resources.ts";
import type { ClusterShape } from "../../../../mod/sim/cluster.ts";
import { DC_PHASES, type DcFault } from "./crowd.ts";
import type { CrowdRule } from "./crowd_decisions.ts";
import { drawFaults } from "./faults.ts";
import { CALM_MS, drawWorld, type RunPlan } from "./plan.ts";

const SAFETY_MS = [25_000, 50_000] as const;
const RESOURCES = [20, 32] as const;
const MACHINES_MAX = 4;
/** Number of migrations that are requested for each virtual machine. */
const MIGRATIONS = 4;
const LONGEST_MS = 15_000;
/** An agent that cannot stop what it started. */
const STUCK = "sim:Stuck";
/**
 * Number of chases per pair of resources that must run on different nodes. In a chase, one resource
 * is sent to the node that the other is just leaving.
 */
const CHASES = 6;
const DC_FAULTS = ["crash", "crash-in-step", "power", "power-in-step", "isolate", "pause"] as const;

/** Generates a random plan for a run with many resources under rules. */
export function drawCrowd(seed: number, shape: ClusterShape): RunPlan {
  const prng = new Prng(seed * 64 + shape.nodes * 2 + (shape.witness ? 1 : 0));
  const safetyMs = prng.between(...SAFETY_MS);
  const resources = prng.between(...RESOURCES);
  const own = new Prng(seed * 64 + 1_000_003);
  const machines = own.chance(0.7) ? own.between(1, MACHINES_MAX) : 0;
  const world = {
    ...drawWorld(prng, new Prng(seed * 4 + 3)),
    // Keep the failure rates low: a resource that has failed on every node is abandoned, and then
    // no longer tests anything.
    ...{ migrationFails: 0.1, migrationHalf: 0.1 },
    processStartFails: prng.chance(0.2) ? 0.03 : 0.001,
  };
  const window = { from: CALM_MS, to: safetyMs, longest: LONGEST_MS };
  const { nodes, witness } = shape;
  const faults = drawFaults(prng, {
    ...{ nodes, witness, resources, count: prng.between(0, 6) },
    ...window,
  });
  const dc = Array.from({ length: prng.between(2, 7) }, () => drawDcFault(prng, window))
    .sort((a, b) => a.at - b.at);
  const properties = Array.from(
    { length: resources },
    (_, at) => drawProperties(prng, at, world.watchdogPresent === true),
  );
  // Resources of the agent `sim:Stuck` cannot be stopped. Never remove one from the configuration:
  // its node is fenced only while the resource is defined, so a removed one would keep running.
  const stays = properties.flatMap(({ agent }, at) => agent === STUCK ? [drawnResource(at)] : []);
  const rules = drawRules(prng, resources, nodes);
  const orders = drawOrders(prng, { resources, nodes, safetyMs })
    .filter(({ order }) => !stays.some((id) => order === `remove ${id}`));
  return {
    ...{ seed, shape, world, resources, machines, faults, dc, safetyMs },
    ...{ clients: 4, contenders: 0, registers: 1, scribes: 0, lockers: 0 },
    ...{ spares: 0, force: null, calm: false },
    members: drawMembers(prng, nodes, safetyMs),
    policy: prng.pick(["freeze", "failover", "conditional", "migrate", null] as const) ?? null,
    properties,
    rules,
    orders: [
      ...orders,
      ...drawChases(prng.split(), rules, safetyMs),
      ...drawMigrations(own, { machines, nodes, safetyMs }),
    ].sort((a, b) => a.at - b.at),
  };
}

/** Chooses a random fault to inject into the manager. */
export function drawDcFault(
  prng: Prng,
  { from, to, longest }: { readonly from: Millis; readonly to: Millis; readonly longest: Millis },
): DcFault {
  return {
    // Arm the fault in the first half of the run, because most of the manager actions that trigger
    // it happen only after another fault or a command.
    at: prng.between(from, (from + to) / 2),
    phase: prng.pick(DC_PHASES) ?? "lock",
    // Inject the fault while the manager's decision is being committed (a few milliseconds) or
    // while it is being carried out (a few hundred milliseconds).
    delay: prng.chance(0.5) ? prng.between(0, 12) : prng.between(0, 800),
    fault: prng.pick(DC_FAULTS) ?? "crash",
    ms: Math.round(longest * prng.fraction() * prng.fraction()),
    calls: prng.between(0, 40),
  };
}

/**
 * Chooses random properties for one resource. Some agents reject their parameters or cannot stop a
 * resource: see `agent.ts`. A resource that cannot be stopped is drawn only for hosts with a
 * watchdog, because without a watchdog only an administrator could recover the resource.
 */
function drawProperties(
  prng: Prng,
  at: number,
  armed: boolean,
): Readonly<Record<string, string>> {
  const stuck = prng.chance(0.1) && armed;
  const agent = stuck ? STUCK : prng.chance(0.05) ? "sim:Wrong" : "sim:Dummy";
  return {
    max_restart: String(prng.between(0, 2)),
    max_relocate: String(prng.between(0, 2)),
    priority: String(prng.between(0, 3)),
    failback: prng.chance(0.5) ? "1" : "0",
    ...(drawnResource(at).startsWith("ocf:") && { agent }),
  };
}

/**
 * Chooses random groups of resources that do not overlap, each with a rule that can be satisfied
 * while all nodes are up.
 */
function drawRules(prng: Prng, resources: number, nodes: number): CrowdRule[] {
  const left = Array.from({ length: resources }, (_, at) => at);
  const draw = (count: number): number[] =>
    Array.from({ length: count }, () => left.splice(prng.between(0, left.length - 1), 1)).flat();
  const on = (members: readonly number[]): CrowdRule => {
    const all = Array.from({ length: nodes }, (_, at) => at);
    const out = prng.between(0, nodes - 1);
    const strict = prng.chance(0.7);
    return { rule: "on", resources: members, nodes: all.filter((at) => at !== out), strict };
  };
  const rules: CrowdRule[] = [];
  for (let more = prng.between(3, 6); more > 0 && left.length >= 5; more--) {
    const kind = prng.pick(["on", "together", "apart", "after", "bound"] as const);
    const members = draw(kind === "apart" ? prng.between(2, nodes) : prng.between(2, 5));
    if (kind === "on" || kind === "bound") rules.push(on(members));
    if (kind === "together" || kind === "bound") {
      rules.push({ rule: "together", resources: members });
    } else if (kind === "apart") rules.push({ rule: kind, resources: members });
    else if (kind === "after") {
      rules.push({ rule: kind, resources: members, strict: prng.chance(0.5) });
    }
  }
  // On three or more nodes, also add a rule that keeps two resources on different nodes. There is
  // then always a free node that one of them can move to.
  if (nodes >= 3 && left.length >= 2) rules.push({ rule: "apart", resources: draw(2) });
  return rules;
}

/**
 * Creates commands at random times for each pair of resources that must run on different nodes: one
 * moves away, and the other is sent to the node that the first is leaving.
 */
function drawChases(
  prng: Prng,
  rules: readonly CrowdRule[],
  safetyMs: Millis,
): RunPlan["orders"] {
  return rules.flatMap(({ rule, resources }) => {
    const [first, second] = resources;
    if (rule !== "apart" || first === undefined || second === undefined) return [];
    const ids = [drawnResource(first), drawnResource(second)];
    return Array.from({ length: CHASES }, (_, at) => ({
      at: prng.between(CALM_MS, safetyMs),
      // Alternate which resource of the pair moves away, because the manager may handle either
      // resource first.
      order: `chase ${(at % 2 === 0 ? ids : ids.toReversed()).join(" ")}`,
    }));
  });
}

/** Chooses random orderly shutdowns of every kind, and leadership transfers. */
function drawMembers(prng: Prng, nodes: number, safetyMs: Millis): RunPlan["members"] {
  return Array.from({ length: prng.chance(0.6) ? prng.between(1, 4) : 0 }, () => {
    const [at, to] = [prng.between(CALM_MS, safetyMs), prng.between(0, nodes - 1)];
    if (prng.chance(0.2)) return { at, order: "transfer" as const, to };
    const how = prng.pick(["stop", "restart", "reboot", "poweroff"] as const) ?? "stop";
    return { at, order: "stop" as const, to, how };
  }).sort((a, b) => a.at - b.at);
}

function drawOrders(
  prng: Prng,
  { resources, nodes, safetyMs }: { resources: number; nodes: number; safetyMs: Millis },
): RunPlan["orders"] {
  return Array.from({ length: prng.between(0, 14) }, () => {
    const id = drawnResource(prng.between(0, resources - 1));
    const node = `node${"ABCDEFGH".charAt(prng.between(0, nodes - 1))}`;
    const order = prng.pick([
      `migrate ${id} ${node}`,
      `migrate ${id} ${node}`,
      `maintenance ${node} on`,
      `maintenance ${node} off`,
      `state ${id} stopped`,
      `state ${id} started`,
      `state ${id} disabled`,
      `state ${id} ignored`,
      `remove ${id}`,
      `state ${id} started`,
    ]) ?? "";
    return { at: prng.between(CALM_MS, safetyMs), order };
  }).sort((a, b) => a.at - b.at);
}

/** Chooses random commands that move virtual machines; most are live migrations. */
function drawMigrations(
  prng: Prng,
  { machines, nodes, safetyMs }: { machines: number; nodes: number; safetyMs: Millis },
): RunPlan["orders"] {
  return Array.from({ length: machines * MIGRATIONS }, () => {
    const id = drawnMachine(prng.between(0, machines - 1));
    const node = `node${"ABCDEFGH".charAt(prng.between(0, nodes - 1))}`;
    const order = `migrate ${id} ${node}${prng.chance(0.1) ? " cold" : ""}`;
    return { at: prng.between(CALM_MS, safetyMs), order };
  });
}

/** Formats a manager fault as text. */
export function printDcFault({ at, phase, delay, fault, ms, calls }: DcFault): string {
  return `at ${
    (at / 1000).toFixed(2)
  } s: dc ${fault} in ${phase} delay=${delay} ms=${ms} calls=${calls}`;
}

/** Formats the definition of one resource as text. */
export function printProperties(
  properties: Readonly<Record<string, string>>,
  id: ResourceId | undefined,
): string {
  const rest = Object.entries(properties).map(([key, value]) => `${key}=${value}`).join(" ");
  return `${id} ${rest}`;
}

/** Formats one rule as text. */
export function printCrowdRule(
  { resources, ...rule }: CrowdRule,
  ids: readonly ResourceId[],
): string {
  const rest = Object.entries(rule).map(([key, value]) => `${key}=${value}`).join(" ");
  return `${rest} resources=${resources.map((at) => ids[at]).join(",")}`;
}

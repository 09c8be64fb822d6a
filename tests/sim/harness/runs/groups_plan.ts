/**
 * Generates the plan for a run with resource groups and dependencies between the groups. The
 * cluster is small, so that thousands of seeds can be run.
 *
 * @module
 */
import { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { runResources } from "./resources.ts";
import type { ClusterShape } from "../../../../mod/sim/cluster.ts";
import type { CrowdRule } from "./crowd_decisions.ts";
import { drawDcFault } from "./crowd_plan.ts";
import { drawFaults, type Fault } from "./faults.ts";
import { CALM_MS, drawWorld, type RunPlan } from "./plan.ts";

const SAFETY_MS = [12_000, 24_000] as const;
const GROUPS = [2, 3] as const;
const MEMBERS = [2, 4] as const;
const MACHINES_MAX = 2;
const LONGEST_MS = 8000;
const OFF_MS = 20_000;

/** Generates a plan with resource groups from a seed. */
export function drawGroups(seed: number, shape: ClusterShape): RunPlan {
  const prng = new Prng(seed * 64 + shape.nodes * 2 + (shape.witness ? 1 : 0) + 5_000_003);
  const safetyMs = prng.between(...SAFETY_MS);
  const counts = Array.from({ length: prng.between(...GROUPS) }, () => prng.between(...MEMBERS));
  const all = counts.reduce((sum, count) => sum + count, 0);
  const machines = prng.chance(0.5) ? prng.between(1, MACHINES_MAX) : 0;
  const resources = all - machines;
  const groups = deal(prng, counts);
  const window = { from: CALM_MS, to: safetyMs, longest: LONGEST_MS };
  const { nodes, witness } = shape;
  return {
    ...{ seed, shape, resources, machines, safetyMs },
    ...{ clients: 1, contenders: 0, registers: 0, scribes: 0, lockers: 0 },
    ...{ spares: 0, force: null, calm: false },
    world: {
      ...drawWorld(prng, new Prng(seed * 4 + 3)),
      ...{ migrationFails: 0.1, migrationHalf: 0.1 },
      processStartFails: prng.chance(0.3) ? 0.1 : 0.005,
    },
    faults: [
      ...drawPowerCut(prng, nodes),
      ...drawFaults(prng, {
        ...{ nodes, witness, resources, count: prng.between(0, 4) },
        ...window,
      }),
    ].sort((a, b) => a.at - b.at),
    dc: Array.from({ length: prng.between(0, 2) }, () => drawDcFault(prng, window))
      .sort((a, b) => a.at - b.at),
    members: drawStops(prng, nodes, safetyMs),
    policy: prng.pick(["freeze", "failover", "conditional", "migrate", null] as const) ?? null,
    properties: Array.from({ length: all }, () => ({ max_restart: "2", max_relocate: "2" })),
    rules: [...groups.flatMap(rulesOf), ...drawDependencies(prng, groups)],
    orders: drawOrders(prng, {
      groups,
      ids: runResources({ resources, machines }),
      nodes,
      safetyMs,
    }),
  };
}

/** Randomly distributes all resources among groups of the given sizes. */
function deal(prng: Prng, counts: readonly number[]): readonly (readonly number[])[] {
  const left = Array.from({ length: counts.reduce((sum, count) => sum + count, 0) }, (_, at) => at);
  return counts.map((count) =>
    Array.from({ length: count }, () => left.splice(prng.between(0, left.length - 1), 1)).flat()
  );
}

/** The rules that define a group, with the names that `ha add group:NAME` gives them. */
function rulesOf(resources: readonly number[], at: number): CrowdRule[] {
  return [
    { rule: "together", resources, name: `group-g${at}` },
    { rule: "after", strict: true, resources, name: `group-g${at}-order` },
  ];
}

/**
 * Chooses random dependencies: each group may start after the one before it, run on a different
 * node from it, or both.
 */
function drawDependencies(prng: Prng, groups: readonly (readonly number[])[]): CrowdRule[] {
  return groups.slice(1).flatMap((group, at): CrowdRule[] => {
    const before = groups[at] ?? [];
    const isApart = at === 0 && prng.chance(0.3);
    const rules: CrowdRule[] = [];
    if (prng.chance(0.7)) {
      rules.push({ rule: "after", resources: [...before, ...group], strict: prng.chance(0.8) });
    }
    // To keep two groups on separate nodes, the rule need only name one member of each, because the
    // members of a group always share a node.
    if (isApart) {
      rules.push({ rule: "apart", resources: [...before.slice(0, 1), ...group.slice(0, 1)] });
    }
    return rules;
  });
}

/** In half of the runs, one host is off for so long that its groups must start elsewhere. */
function drawPowerCut(prng: Prng, nodes: number): Fault[] {
  if (!prng.chance(0.5)) return [];
  const at = CALM_MS + prng.between(0, 4000);
  return [{ at, fault: "power", node: prng.between(0, nodes - 1), ms: OFF_MS }];
}

/** Chooses random orderly host shutdowns. */
function drawStops(prng: Prng, nodes: number, safetyMs: Millis): RunPlan["members"] {
  if (!prng.chance(0.3)) return [];
  const how = prng.pick(["stop", "restart", "reboot", "poweroff"] as const) ?? "stop";
  const at = prng.between(CALM_MS, safetyMs);
  return [{ at, order: "stop" as const, to: prng.between(0, nodes - 1), how }];
}

/** Chooses random commands for whole groups, single members and nodes. */
function drawOrders(
  prng: Prng,
  { groups, ids, nodes, safetyMs }: {
    readonly groups: readonly (readonly number[])[];
    readonly ids: readonly string[];
    readonly nodes: number;
    readonly safetyMs: Millis;
  },
): RunPlan["orders"] {
  return Array.from({ length: prng.between(1, 8) }, () => {
    const members = (prng.pick(groups) ?? []).map((at) => ids[at] ?? "");
    const one = prng.pick(members) ?? "";
    const node = `node${"ABCDEFGH".charAt(prng.between(0, nodes - 1))}`;
    const order = prng.pick([
      `migrate ${one} ${node}`,
      `migrate ${one} ${node}`,
      `migrate ${one} ${node} cold`,
      `maintenance ${node} on`,
      `maintenance ${node} off`,
      `state ${members.join()} stopped`,
      `state ${members.join()} started`,
      `state ${one} stopped`,
      `state ${one} started`,
    ]) ?? "";
    return { at: prng.between(CALM_MS, safetyMs), order };
  }).sort((a, b) => a.at - b.at);
}

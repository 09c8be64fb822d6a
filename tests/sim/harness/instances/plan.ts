/** Generates the plan for a run with resources on several nodes, and others that follow them. @module */
import { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { runResources } from "../runs/resources.ts";
import type { ClusterShape } from "../../../../mod/sim/cluster.ts";
import type { CrowdRule } from "../runs/crowd_decisions.ts";
import { drawDcFault } from "../runs/crowd_plan.ts";
import { drawFaults, type Fault } from "../runs/faults.ts";
import { CALM_MS, drawWorld, type RunPlan } from "../runs/plan.ts";

/** The resources, by their indexes, which also decide their kinds. */
const PROXY = 0;
const ADDRESS = 1;
const GROUP = [2, 3] as const;
/** Its number of instances changes during the run. */
const CHANGING = 4;
const DEPENDENT = 5;
const SINGLE = 6;
const FOLLOWER = 7;
const RESOURCES = 8;

const SAFETY_MS = [14_000, 26_000] as const;
const LONGEST_MS = 8000;
const OFF_MS = 15_000;

export function drawInstances(seed: number, shape: ClusterShape): RunPlan {
  const prng = new Prng(seed * 64 + shape.nodes * 2 + (shape.witness ? 1 : 0) + 6_000_003);
  const safetyMs = prng.between(...SAFETY_MS);
  const window = { from: CALM_MS, to: safetyMs, longest: LONGEST_MS };
  const { nodes, witness } = shape;
  const members = drawMembers(prng, nodes, safetyMs);
  const ask = { nodes, witness, resources: RESOURCES, count: prng.between(0, 4), ...window };
  return {
    seed,
    shape,
    safetyMs,
    resources: RESOURCES,
    machines: 0,
    clients: 1,
    contenders: 0,
    registers: 0,
    scribes: 0,
    lockers: 0,
    spares: members.some(({ order }) => order === "join") ? 1 : 0,
    force: null,
    calm: false,
    world: {
      ...drawWorld(prng, new Prng(seed * 4 + 3)),
      processStartFails: prng.chance(0.3) ? 0.1 : 0.005,
    },
    faults: [...drawFailures(prng, nodes, safetyMs), ...drawFaults(prng, ask)]
      .sort((a, b) => a.at - b.at),
    dc: Array.from({ length: prng.between(0, 2) }, () => drawDcFault(prng, window))
      .sort((a, b) => a.at - b.at),
    members,
    policy: prng.pick(["freeze", "failover", "conditional", "migrate", null] as const) ?? null,
    properties: drawProperties(prng),
    rules: drawRules(prng, nodes),
    orders: drawOrders(prng, nodes, safetyMs),
    hasInstances: true,
  };
}

function drawCount(prng: Prng): string {
  return prng.chance(0.5) ? "all" : "2";
}

function drawProperties(prng: Prng): RunPlan["properties"] {
  const ofGroup = drawCount(prng);
  const instances = new Map<number, string>([
    [PROXY, drawCount(prng)],
    ...GROUP.map((at) => [at, ofGroup] as const),
    [FOLLOWER, prng.chance(0.3) ? "all" : "1"],
  ]);
  return Array.from({ length: RESOURCES }, (_, at) => ({
    max_restart: String(prng.between(0, 2)),
    max_relocate: "2",
    monitor_interval: "1",
    ...(instances.has(at) && { instances: instances.get(at) ?? "1" }),
  }));
}

function drawRules(prng: Prng, nodes: number): CrowdRule[] {
  const follows = (at: number, leader: number, isPositive = true): CrowdRule => {
    const affinity = isPositive ? "positive" : "negative";
    return { rule: "follows", resources: [at], leader, affinity };
  };
  const [first, last] = GROUP;
  const others = Array.from({ length: nodes - 1 }, (_, at) => at + 1);
  const pinned = prng.pick([PROXY, ADDRESS, CHANGING, FOLLOWER]) ?? PROXY;
  const rules: (CrowdRule | false)[] = [
    follows(ADDRESS, PROXY),
    { rule: "together", resources: GROUP, name: "group-g" },
    { rule: "after", resources: GROUP, strict: true, name: "group-g-order" },
    prng.chance(0.5)
      ? { rule: "after", resources: [last, DEPENDENT], strict: true }
      : follows(DEPENDENT, prng.chance(0.5) ? last : CHANGING),
    prng.chance(0.3) && { rule: "after", resources: [SINGLE, first], strict: true },
    follows(FOLLOWER, prng.pick([SINGLE, ADDRESS, CHANGING]) ?? SINGLE, prng.chance(0.6)),
    prng.chance(0.4) &&
    { rule: "on", resources: [pinned], nodes: others, strict: prng.chance(0.5) },
  ];
  return rules.filter((rule) => rule !== false);
}

/** Single instances crash or fail their checks; in half of the runs, a host is off for long. */
function drawFailures(prng: Prng, nodes: number, safetyMs: Millis): Fault[] {
  const node = () => prng.between(0, nodes - 1);
  const failures = Array.from({ length: prng.between(1, 6) }, (): Fault => ({
    at: prng.between(CALM_MS, safetyMs),
    fault: prng.chance(0.7) ? "exit" : "sick",
    resource: prng.pick([PROXY, PROXY, PROXY, ...GROUP, CHANGING, SINGLE]) ?? PROXY,
    node: node(),
  }));
  const at = CALM_MS + prng.between(0, 4000);
  const cut: Fault = {
    at,
    fault: prng.chance(0.5) ? "power" : "isolate",
    node: node(),
    ms: OFF_MS,
  };
  return prng.chance(0.5) ? [cut, ...failures] : failures;
}

/** Orderly shutdowns, and a host that joins and perhaps leaves again. */
function drawMembers(prng: Prng, nodes: number, safetyMs: Millis): RunPlan["members"] {
  const at = () => prng.between(CALM_MS, safetyMs);
  const how = prng.pick(["stop", "restart", "reboot", "poweroff"] as const) ?? "stop";
  const stop = { at: at(), order: "stop", to: prng.between(0, nodes - 1), how } as const;
  const join = { at: at(), order: "join", to: null } as const;
  const leave = { at: prng.between(join.at, safetyMs), order: "leave", to: null } as const;
  const joins = nodes >= 3 && prng.chance(0.25);
  return [
    ...prng.chance(0.3) ? [stop] : [],
    ...joins ? [join] : [],
    ...joins && prng.chance(0.5) ? [leave] : [],
  ].sort((a, b) => a.at - b.at);
}

function drawOrders(prng: Prng, nodes: number, safetyMs: Millis): RunPlan["orders"] {
  const ids = runResources({ resources: RESOURCES, machines: 0 });
  const changing = () => `instances ${ids[CHANGING]} ${prng.pick(["1", "2", "all"])}`;
  const orders = Array.from({ length: prng.between(2, 10) }, () => {
    const id = prng.pick(ids);
    const node = `node${"ABCDEFGH".charAt(prng.between(0, nodes - 1))}`;
    const order = prng.pick([
      changing(),
      changing(),
      changing(),
      `migrate ${id} ${node}`,
      `maintenance ${node} on`,
      `maintenance ${node} off`,
      `state ${id} stopped`,
      `state ${id} started`,
      `retry ${id}`,
    ]) ?? "";
    return { at: prng.between(CALM_MS, safetyMs), order };
  });
  return [{ at: CALM_MS - 1000, order: changing() }, ...orders].sort((a, b) => a.at - b.at);
}

/** The stages of an update that move the services, and check them. Pure. @module */
import { perNode } from "../../base/instances.ts";
import { compareSightings, findAddress, type Sighting } from "../../explain/services/answers.ts";
import { whyNotEmpty, whyNotStandby } from "../../explain/stopping.ts";
import type { ServiceStatus } from "../../node/view.ts";
import { ask, type Asking } from "../calls.ts";
import { enterMaintenance, leaveMaintenance, whyNotMaintained } from "../cluster/maintenance.ts";
import type { Cluster } from "../operation.ts";
import { listOwnPackages } from "./host_facts.ts";
import { listMajorChanges } from "./packages.ts";
import {
  dropHopeless,
  findFailure,
  findMissing,
  findMoveObstacle,
  findOldCopy,
  listDisplaced,
  listExpected,
  listStaying,
  orderReturn,
  type Placement,
  recordPlacement,
} from "./placement.ts";
import type { Round } from "./round.ts";
import { enter, findHost, formatProgress, type RoundStep, stop, waitOrStop } from "./stage.ts";

/** Some servers lock out a host after many connections without a login. */
const RETRY_MS = 3000;
const PROBES_MAX = 15;
/** Every service gets the first number of orders to move back, and none more than the second. */
const [ORDERS_MIN, ORDERS_MAX] = [4, 40];
const INSPECTION_MS = 20_000;
/** A program that crashes soon after its start has done so by then. */
const STEADY_S = 5;

export function* probeService({ status }: Cluster, service: ServiceStatus): Asking<Sighting> {
  const [address, { ports = [] }] = [findAddress(status, service), service];
  return { ports, answers: address ? yield* ask("probePorts", address, ports) : {} };
}

export function awaitStandbys(round: Round, cluster: Cluster): RoundStep {
  const [{ status }, { node }] = [cluster, findHost(round)];
  const others = status.nodes.map(({ name }) => name).filter((name) => name !== node);
  const why = findMoveObstacle(status, node) ??
    round.outcome.rebooted.map((back) => whyNotStandby(status, back, node)).find(Boolean);
  if (why) return waitOrStop(cluster, why, others.some((at) => findOldCopy(status, at)?.isCopying));
  const { isOwn } = enterMaintenance(cluster, node);
  return enter(round, "move", { ownsMaintenance: isOwn, beforeMove: recordPlacement(status) });
}

export function awaitMove(round: Round, cluster: Cluster): RoundStep {
  const [{ status }, { node }] = [cluster, findHost(round)];
  mustNotFail(round, cluster);
  const staying = listStaying(status, node);
  const movable = status.resources.filter(({ id }) => !staying.includes(id));
  const why = whyNotMaintained(cluster, node) ?? whyNotEmpty(movable, node);
  if (why !== null) return waitOrStop(cluster, why, isMoving(cluster));
  const moved = listDisplaced(status, round.beforeMove);
  if (moved.length > 0) cluster.note(`${node}: its services have left`);
  return enter(round, "check");
}

function isMoving({ status }: Cluster): boolean {
  return perNode(status.resources)
    .some(({ state }) => !["started", "stopped", "error", "ignored"].includes(state));
}

function mustNotFail({ beforeMove }: Round, { status }: Cluster): void {
  const why = findFailure(status, beforeMove);
  if (why !== null) stop(why);
}

/** Returns null once everything runs and answers as it did before the update. */
export function* checkServices(round: Round, cluster: Cluster): Asking<RoundStep | null> {
  const { status } = cluster;
  mustNotFail(round, cluster);
  const missing = findMissing(status, round.initial, round.queue[0]);
  if (missing !== null) return waitOrStop(cluster, missing, isMoving(cluster));
  const running = listExpected(status, round.initial);
  const young = running.find(({ running_s }) => (running_s ?? STEADY_S) < STEADY_S);
  if (young !== undefined) return waitOrStop(cluster, `${young.id} has only just started`, true);
  if (round.tries > 0 && cluster.waitedMs < RETRY_MS) return { wait: formatProgress(round) };
  for (const service of status.services ?? []) {
    const usual = round.usual[service.resource];
    const node = running.find(({ id }) => service.members.includes(id))?.node;
    if (usual === undefined || !node) continue;
    const found = compareSightings(usual, yield* probeService(cluster, service));
    if (service.inspected_by[0] !== node) found.push("it has not been inspected");
    if (found.length === 0) continue;
    if (round.tries >= PROBES_MAX) stop(`${service.name} on ${node}: ${found.join("; ")}`);
    return enter(round, round.stage, { tries: round.tries + 1 });
  }
  return null;
}

/** Until the last host has been inspected again, `status` would warn of its former versions. */
export function awaitInspections({ status, waitedMs }: Cluster): RoundStep | null {
  const differs = [...status.services ?? [], ...status.databases ?? []]
    .some(({ findings }) =>
      findings?.some(({ key, waived }) => key.startsWith("package:") && !waived)
    );
  return differs && waitedMs < INSPECTION_MS ? { wait: "comparing the hosts' packages" } : null;
}

/** Returns null once the node accepts resources again. Those that have left it stay away. */
export function endMaintenance(round: Round, cluster: Cluster): RoundStep | null {
  const { queue: [node = ""], ownsMaintenance: isOwn } = round;
  const step = leaveMaintenance({ node, isOwn }, cluster, "stay");
  return step === null || "wait" in step ? step : enter(round, round.stage);
}

export function awaitCopies(round: Round, cluster: Cluster): RoundStep {
  const { queue: [node = "", ...queue], outcome } = round;
  // In an administrator's own maintenance, neither followers nor instances start.
  if (round.ownsMaintenance) {
    const old = findOldCopy(cluster.status, node);
    if (old !== null) return waitOrStop(cluster, old.why, old.isCopying);
    const missing = findMissing(cluster.status, round.initial);
    if (missing !== null) return waitOrStop(cluster, missing, isMoving(cluster));
  }
  cluster.note(`${node}: done`);
  return enter(round, queue.length > 0 ? "ready" : "spread", {
    queue,
    ownsMaintenance: false,
    beforeMove: recordPlacement(cluster.status),
    outcome: { ...outcome, updated: [...outcome.updated, node] },
  });
}

/** Services that ran on one host stay on their new one, because a move back would gain nothing. */
export function spreadServices(round: Round, cluster: Cluster): RoundStep {
  const { status } = cluster;
  const homes = listExpected(status, round.initial)
    .filter(({ instances, protection }) => !instances && protection?.code !== "ha.pinned")
    .map(({ id }) => round.initial[id]?.nodes[0]);
  mustNotFail(round, cluster);
  const step = new Set(homes).size > 1 ? restorePlacement(round, cluster, round.initial) : null;
  return step ?? enter(round, "finish");
}

/** Returns null once the resources are back, or cannot be expected to. */
export function restorePlacement(
  round: Round,
  cluster: Cluster,
  placement: Placement,
): RoundStep | null {
  const { status } = cluster;
  const hopeful = round.tries < ORDERS_MIN ? placement : dropHopeless(status, placement);
  const displaced = listDisplaced(status, hopeful);
  if (displaced.length === 0 || round.tries >= ORDERS_MAX || cluster.isOverdue) {
    const left = listDisplaced(status, placement).map(({ id, protection }) =>
      protection?.service ?? id
    );
    for (const id of new Set(left)) {
      cluster.note(`${id} does not run where it did; see pentad status`);
    }
    return null;
  }
  const isUnderWay = displaced.some(({ state }) => state === "relocate" || state === "migrate");
  if (round.tries > 0 && (isUnderWay || cluster.waitedMs < RETRY_MS)) {
    return { wait: formatProgress(round) };
  }
  // The manager drops an order for a node whose copy has not caught up yet.
  orderReturn(cluster, hopeful);
  return enter(round, round.stage, { tries: round.tries + 1 });
}

/** Begins the way back, without the services whose data a newer major version may have converted. */
export function beginReturn(round: Round, cluster: Cluster): RoundStep {
  const { hosts, queue: [node] } = round;
  // PostgreSQL never converts by itself: each major version is a server of its own.
  const engines = hosts.flatMap((one) =>
    hosts.flatMap((other) => listMajorChanges(one.versions, other.versions))
  )
    .flatMap((name) => /^(.*)-server$/.exec(name)?.[1] ?? []);
  const { resources } = cluster.status;
  const findService = (id: string) =>
    resources.find((each) => each.id === id)?.protection?.service ?? id;
  const converted = [...listOwnPackages(cluster)]
    .filter(([, names]) => names.some((name) => engines.some((each) => name.startsWith(each))))
    .map(([id]) => findService(id));
  for (const id of converted) {
    cluster.note(`${id} is not moved back, because the hosts have different major versions`);
  }
  const returning = Object.entries(round.beforeMove)
    .filter(([id, { nodes }]) =>
      (node === undefined || nodes.includes(node)) && !converted.includes(findService(id))
    );
  return enter(round, "return", { beforeMove: Object.fromEntries(returning) });
}

/**
 * What follows a failed or cancelled update. Packages stay installed, and data stays as it is. A
 * service goes to a host with its former version only if a copy from before is kept. Pure.
 *
 * @module
 */
import { ask, type Asking } from "../calls.ts";
import { callPatiently } from "../control/restart.ts";
import { type Cluster, UNDONE, type Wait } from "../operation.ts";
import { isPresent } from "../protect/handover/handover.ts";
import { errorOf } from "../protect/task.ts";
import { handOver } from "../protect/task_list.ts";
import { inspectHost, listOwnPackages } from "./host_facts.ts";
import { listPrograms } from "./in_place_stages.ts";
import {
  findVersionsOn,
  hasVersions,
  listNodesBehind,
  mayHaveChanged,
} from "./installed_versions.ts";
import type { Versions } from "./packages.ts";
import { listDisplaced, type Placement, planPlacement } from "./placement.ts";
import type { Round, Stage } from "./round.ts";
import { AWAIT_DPKG, UPDATE_LOG } from "./scripts.ts";
import { endMaintenance, restorePlacement } from "./service_stages.ts";
import {
  differInVersions,
  hasData,
  listOutdatedNodes,
  listPackages,
  listPending,
  listServices,
  type UpdatedService,
} from "./services.ts";
import {
  enter,
  findHost,
  findInstallation,
  formatProgress,
  PATIENCE_MS,
  type RoundStep,
} from "./stage.ts";
import {
  amendSkew,
  beginSkew,
  describeBar,
  readAppliedVersions,
  readSkew,
  settleSkews,
} from "./version_skew.ts";

const UNVERIFIED: readonly Stage[] = ["repair", "apply", "restart", "verify", "revert"];
const AFTER_MOVE: readonly Stage[] = ["move", "check", "spread", "finish"];

/** Returns true while new code may have met a service's data, and has yet to pass its check. */
export function isUnverified({ installation, stage }: Round): boolean {
  return Boolean(installation?.services.length) && UNVERIFIED.includes(stage);
}

/** Takes the next step of the way back. */
export function* undo(round: Round, cluster: Cluster): Asking<RoundStep | typeof UNDONE> {
  const { stage, queue, beforeMove, outcome, installation } = round;
  if (installation?.services.length && stage !== "copy") return yield* undoInPlace(round, cluster);
  if (AFTER_MOVE.includes(stage)) return beginReturn(round, cluster);
  const step = endMaintenance(round, cluster) ??
    (stage === "return" ? restorePlacement(round, cluster, beforeMove) : null) ??
    barAfterFailover(round, cluster);
  if (step !== null) return step;

  const homes = new Set(Object.values(beforeMove).flatMap(({ nodes }) => nodes));
  if (stage === "return" && round.tries > 0 && !listDisplaced(cluster.status, beforeMove).length) {
    cluster.note(`the services are back on ${[...homes].join(", ")}`);
  }
  if (stage === "install" || stage === "apply") noteLog(round, cluster);
  noteSkews(cluster);
  if (outcome.plan.length > 0 && queue.length > 0) cluster.note(`not done: ${queue.join(", ")}`);
  return UNDONE;
}

function noteLog(round: Round, cluster: Cluster): void {
  const { node } = findHost(round);
  cluster.note(`${node}: see ${UPDATE_LOG}; a package manager that still runs there goes on`);
}

function noteSkews(cluster: Cluster): void {
  for (const service of listServices(cluster)) {
    const { node, copy } = readSkew(cluster, service.id) ?? {};
    const bar = describeBar(cluster, service);
    const changed = `a newer version may have changed the data of ${service.name}`;
    if (bar !== null) cluster.note(bar);
    else if (copy) cluster.note(`${changed}; ${node} has its files from before in ${copy}/files`);
  }
}

function* undoInPlace(round: Round, cluster: Cluster): Asking<RoundStep> {
  const { node, repairs } = findInstallation(round);
  const { stage, tries } = round;
  const away = handOver(node, cluster);
  if (!isUnverified(round) || (away !== null && "wait" in away)) {
    return releaseServices(round, cluster, {});
  }
  if (away !== null) return { ...enter(round, stage, { tries }), ...away };
  if (stage === "revert") return yield* revertServices(round, cluster);
  if (stage !== "apply") return enter(round, "revert");

  // A move would take the directories away from under dpkg.
  const job = yield* ask("runOnHost", { name: "awaiting dpkg", script: AWAIT_DPKG, args: [] });
  if ("progress" in job && !cluster.isOverdue) return { wait: `dpkg is still working on ${node}` };
  noteLog(round, cluster);
  if ("progress" in job) return releaseServices(round, cluster, {});

  // The survey has not asked for the packages that only a later host has named.
  const { versions, isHalfInstalled } = yield* inspectHost(cluster, node, round);
  const isSame = Object.entries(findHost(round).versions)
    .every(([name, version]) => versions[name] === version) &&
    findInstallation(round).changes.every(([name, from]) => (versions[name] ?? from) === from);
  if (!isSame || isHalfInstalled || repairs.length > 0) return enter(round, "revert");

  yield* startHeldPrograms(round, cluster);
  settleSkews({ ...round, installation: null }, cluster);
  return enter(round, "return", { installation: null, beforeMove: {} });
}

/** Restores the packaged files of one service after the other, and then chooses their hosts. */
function* revertServices(round: Round, cluster: Cluster): Asking<RoundStep> {
  const { node, services: ids } = findInstallation(round);
  const services = listServices(cluster, ids).filter(({ engine }) => engine === null);
  const findFallback = (service: typeof services[number]) =>
    readSkew(cluster, service.id)?.allowsOldCode
      ? listFormerNodes(round, service).find((each) => isOnline(each, cluster))
      : undefined;

  const next = services[round.tries];
  if (next !== undefined) {
    const { id, name, root, directories, units } = next;
    const { copy, allowsOldCode } = readSkew(cluster, id) ?? {};
    if (root !== null && copy && allowsOldCode) {
      const request = { root, directories, units, copy };
      const job = yield* ask("runOnHost", { name: id, verb: "revert-packaged-files", request });
      if ("progress" in job) return { wait: formatProgress(round) };
      if (job.code !== 0) cluster.note(`${name} keeps its new packaged files: ${errorOf(job)}`);
      amendSkew(cluster, id, { isReverted: true });
    }
    if (findFallback(next) === undefined) yield* restartOnce(round, listPrograms(cluster, [id]));
    return enter(round, "revert", { tries: round.tries + 1 });
  }

  const places = services.map((service) =>
    planPlacement(cluster.status, service.resources, findFallback(service) ?? node)
  );
  return releaseServices(round, cluster, Object.assign({}, ...places));
}

/** Returns the other hosts that still have the versions from before this installation. */
function listFormerNodes(round: Round, service: UpdatedService): string[] {
  const { node: changed, changes } = findInstallation(round);
  const outdated = listOutdatedNodes(round, service, changed);
  const versions = changes.length > 0 ? findHost(round).versions : null;
  return service.nodes.filter((node) =>
    outdated.includes(node) || hasVersions(round, service, { node, versions })
  );
}

function isOnline(node: string, { status }: Cluster): boolean {
  return status.nodes.some(({ name, state }) => name === node && state === "online");
}

/** dpkg may have stopped a unit before it gave up, and does not start a disabled one again. */
function* startHeldPrograms(round: Round, cluster: Cluster): Asking<void> {
  for (const { id, units } of listServices(cluster, findInstallation(round).services)) {
    const args = units.slice(0, 1);
    const { code } = yield* ask("lookAtHost", { script: 'systemctl is-active -- "$@"', args });
    if (code !== 0) yield* restartOnce(round, listPrograms(cluster, [id]));
  }
}

/** A refusal means that a program has failed, which the stage `return` then retries. */
function* restartOnce(round: Round, ids: string[]): Asking<void> {
  const { node } = findInstallation(round);
  if (ids.length > 0) {
    yield* callPatiently(node, { kind: "restart", ids, key: `undo ${round.key}` });
  }
}

/** Ends an installation in place. Without a copy, every host that may have old code stays barred. */
function releaseServices(round: Round, cluster: Cluster, placement: Placement): RoundStep {
  const { node, services } = findInstallation(round);
  for (const service of listServices(cluster, services)) {
    const { id } = service;
    const { allowsOldCode, barred: before = [] } = readSkew(cluster, id) ?? {};
    const versions = findVersionsOn(round, node, listPackages(round, id)) ??
      readAppliedVersions(cluster, id);
    const outdated = listOutdatedNodes(round, service, node);
    const mayBeOld = (other: string) =>
      outdated.includes(other) || !hasVersions(round, service, { node: other, versions });
    const barred = allowsOldCode ? [] : before.filter(mayBeOld);
    amendSkew(cluster, id, { barred });
  }

  const isApplied = round.stage !== "repair" && round.stage !== "apply";
  const met = [...round.met ?? [], ...isApplied ? services : []];
  return enter(round, "return", { installation: null, beforeMove: placement, met });
}

/** Begins the move back, without the services that would meet old code and have no copy. */
function beginReturn(round: Round, cluster: Cluster): RoundStep {
  const [node] = round.queue;
  const findService = (id: string) =>
    cluster.status.resources.find((each) => each.id === id)?.protection?.service ?? id;
  const converted = [...listOwnPackages(cluster)].filter(([id, required]) => {
    const [service] = listServices(cluster, [id]);
    if ((service && !hasData(service)) || readSkew(cluster, id)?.allowsOldCode) return false;
    const names = service && round.met ? listPackages(round, id) : required;
    const others = service?.nodes ?? round.hosts.map((each) => each.node);
    return others.some((other) => differInVersions(round, [node ?? other, other], names));
  }).map(([id]) => findService(id));
  for (const id of converted) {
    cluster.note(`${id} is not moved back, because a newer version may have changed its data`);
  }

  const returning = Object.entries(round.beforeMove)
    .filter(([id, { nodes }]) =>
      (node === undefined || nodes.includes(node)) && !converted.includes(findService(id))
    );
  return enter(round, "return", { beforeMove: Object.fromEntries(returning) });
}

/**
 * Bars the hosts that may have old code from a service that has gone to an updated one. It waits for
 * that start, because an earlier bar could leave the service without any host.
 */
function barAfterFailover(round: Round, cluster: Cluster): Wait | null {
  const exposed = listServices(cluster)
    .filter((service) => hasData(service) && readSkew(cluster, service.id) === null)
    .map((service) => ({ service, home: round.initial[service.resources[0] ?? ""]?.nodes[0] }));

  const moving = exposed.find(({ service, home }) => {
    if (home === undefined || isPresent(home, cluster) || (service.node ?? home) !== home) {
      return false;
    }
    return service.nodes.some((node) => listNodesBehind(round, service, node).includes(home));
  });
  if (moving !== undefined && cluster.waitedMs < PATIENCE_MS) {
    return { wait: `waiting for the takeover of ${moving.service.name}` };
  }

  for (const { service, home } of exposed) {
    const { node } = service;
    if (node === null || home === undefined) continue;
    if (node === home && !mayHaveChanged(round, service, node)) continue;

    const barred = listNodesBehind(round, service, node);
    if (barred.length === 0) continue;
    const missed = listMissedVersions(round, service, home);
    beginSkew(cluster, service, { node, barred, missed, copy: null, allowsOldCode: false });
  }
  return null;
}

/** Returns the packages that may have changed without meeting the data, each with its former version. */
function listMissedVersions(round: Round, service: UpdatedService, home: string): Versions {
  const host = round.hosts.find(({ node }) => node === home);
  if (host === undefined || round.met?.includes(service.id)) return {};

  const names = listPackages(round, service.id);
  const now = findVersionsOn(round, service.node ?? home, names);
  const differing = Object.entries(host.surveyedVersions ?? host.versions)
    .filter(([name, version]) => names.includes(name) && now?.[name] !== version);
  const pending = listPending(round, host, names).map(([name, from]) => [name, from]);
  return Object.fromEntries([...differing, ...pending]);
}

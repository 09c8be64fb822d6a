/**
 * The stages that install packages on a host without draining it, so that dpkg meets the real
 * directories and the writer. The services concerned cannot leave the host from before dpkg begins
 * until they have passed their check. Pure.
 *
 * @module
 */
import { CONFIG_BACKUPS } from "../../base/shell/database_functions.ts";
import { REPEATED_SUFFIX } from "../../base/updates/service_packages.ts";
import { ask, type Asking } from "../calls.ts";
import { callPatiently } from "../control/restart.ts";
import { orderManager } from "../files/definitions.ts";
import { awaitJobs } from "../jobs/waiting.ts";
import type { Cluster, Wait } from "../operation.ts";
import { isWanted } from "../protect/group/members.ts";
import { recipeOf } from "../protect/recipes.ts";
import { plansIn } from "../protect/record.ts";
import { errorOf } from "../protect/task.ts";
import { refreshFindings } from "./findings.ts";
import { inspectHost } from "./host_facts.ts";
import { awaitJob, mustBeAcceptable, planInstall } from "./host_stages.ts";
import { type Change, formatRequest, parseChanges } from "./packages.ts";
import type { Round } from "./round.ts";
import { advance } from "./schedule.ts";
import { SIMULATE_INSTALL, UPDATE_LOG } from "./scripts.ts";
import { checkServices } from "./service_stages.ts";
import { hasData, listPackages, listServices, type UpdatedService } from "./services.ts";
import {
  enter,
  findHost,
  findInstallation,
  formatProgress,
  type RoundStep,
  stop,
  waitOrStop,
} from "./stage.ts";
import { amendSkew, beginSkew, readSkew } from "./version_skew.ts";

/** The manager has taken up an order to retry by then. */
const RETRY_MS = 15_000;

/** Finds all that the installation changes, and so the services that it concerns. */
export function* prepareInstallation(round: Round, cluster: Cluster): Asking<RoundStep> {
  const planned = findInstallation(round);
  const changes = yield* addDependencies(round);
  const services = listServices(cluster).filter(({ id, node }) => {
    const names = listPackages(round, id);
    const isChanged = planned.repairs.includes(id) ||
      changes.some(([name]) => names.includes(name));
    return node === planned.node && isChanged;
  }).map(({ id }) => id);

  const installation = { ...planned, changes, services };
  return enter(round, services.length > 0 ? "copy" : "apply", { installation });
}

/** If apt cannot make these changes alone without removing something, it makes all planned ones. */
function* addDependencies(round: Round): Asking<readonly Change[]> {
  const { changes } = findInstallation(round);
  const host = findHost(round);
  if (changes.length === 0) return [];
  if (round.command !== null) return [...changes, ...host.offered ?? []];

  const args = changes.map(formatRequest);
  const { code, out } = yield* ask("lookAtHost", { script: SIMULATE_INSTALL, args });
  const needed = parseChanges(out.split("\n")).map(([name]) => name);
  const more = host.changes.filter(([name]) => code !== 0 || needed.includes(name));
  return [...new Map([...changes, ...more].map((change) => [change[0], change])).values()];
}

/** Waits for the jobs, copies one disk after the other, and then bars the other hosts. */
export function* copyData(round: Round, cluster: Cluster): Asking<RoundStep> {
  const installation = findInstallation(round);
  const { node, copies } = installation;
  const services = listServices(cluster, installation.services);
  const wait = awaitServices(round, cluster) ??
    awaitJobs(cluster, { resources: services.flatMap(({ resources }) => resources) });
  if (wait !== null) return wait;

  for (const { id, name, root, directories, units } of services) {
    if (root === null || id in copies) continue;
    // The copy from before a failed attempt is the only one that no new code has touched.
    const suffix = readSkew(cluster, id) === null ? "" : REPEATED_SUFFIX;
    const copy = `${CONFIG_BACKUPS}/${name}/before-update${suffix}`;
    const request = { root, directories, units, copy };
    const job = yield* ask("runOnHost", { name: copy, verb: "keep-restore-point", request });
    if ("progress" in job) return waitOrStop(cluster, formatProgress(round), true);

    cluster.note(
      job.code === 0
        ? `${node}: the files of ${name} from before are in ${copy}/files`
        : `${name} gets no copy, so only an updated host can take it over: ${errorOf(job)}`,
    );
    const kept = { ...copies, [id]: job.code === 0 ? copy : null };
    return enter(round, "copy", { installation: { ...installation, copies: kept } });
  }

  barOtherHosts(round, services, cluster);
  return enter(round, "repair");
}

function barOtherHosts(round: Round, services: readonly UpdatedService[], cluster: Cluster): void {
  const { node, changes, copies } = findInstallation(round);
  const listChanged = ({ id }: UpdatedService) =>
    listPackages(round, id, ["own"]).filter((name) => changes.some(([each]) => each === name));
  const uncopied = services.filter((each) => hasData(each) && !copies[each.id]);
  // An application's old code must not meet its new tables either.
  const irreversible = uncopied.flatMap(listChanged);

  for (const service of services) {
    if (service.engine !== null && listChanged(service).length === 0) continue;
    const earlier = readSkew(cluster, service.id);
    beginSkew(cluster, service, {
      node,
      barred: service.nodes.filter((each) => each !== node),
      copy: copies[service.id] ?? null,
      missed: earlier?.missed,
      allowsOldCode: earlier?.allowsOldCode !== false && !uncopied.includes(service) &&
        !listChanged(service).some((name) => irreversible.includes(name)),
    });
  }
}

/** A host that has been reset mounts the directories only a while after its daemon is back. */
function awaitServices(round: Round, cluster: Cluster): Wait | null {
  const { node, services } = findInstallation(round);
  const away = listServices(cluster, services).find((each) => hasData(each) && each.node !== node);
  return away ? waitOrStop(cluster, `${away.name} is not running on ${node}`, false) : null;
}

/** Applies the skipped updates first, or dpkg would take their outdated conffiles for edited ones. */
export function* repairServices(round: Round, cluster: Cluster): Asking<RoundStep> {
  const service = listServices(cluster, findInstallation(round).repairs)[round.tries];
  if (service === undefined) return enter(round, "apply");

  const request = { ...service, missed: readSkew(cluster, service.id)?.missed };
  const wait = awaitServices(round, cluster) ??
    (yield* awaitJob(round, cluster, { verb: "repair-skipped-updates", request }));
  if (wait !== null) return wait;

  amendSkew(cluster, service.id, { missed: undefined });
  return enter(round, "repair", { tries: round.tries + 1 });
}

/** Runs the package manager, and records which versions the data has met. */
export function* applyPackages(round: Round, cluster: Cluster): Asking<RoundStep> {
  const { node, changes, services } = findInstallation(round);
  if (changes.length === 0) return enter(round, "restart");
  const wait = awaitServices(round, cluster) ??
    (yield* awaitJob(round, cluster, planInstall(round, changes, cluster)));
  if (wait !== null) return wait;
  if (services.length === 0) return enter(round, "review");

  const { versions, unconfigured = [] } = yield* inspectHost(cluster, node, round);
  for (const { id, name, engine } of listServices(cluster, services)) {
    if (engine !== null) yield* callPatiently(node, { kind: "share-config", id });
    const names = listPackages(round, id).filter((each) => each in versions);
    // Unlike apt, a command may succeed without completing an interrupted installation.
    const isComplete = round.command === null || !names.some((each) => unconfigured.includes(each));
    const applied = isComplete ? names.map((each) => `${each}=${versions[each]}`) : [];
    amendSkew(cluster, id, { applied });
    cluster.note(`${node}: the packages of ${name} are installed; the output is in ${UPDATE_LOG}`);
  }
  return enter(round, "restart");
}

/** Returns the resources that run the code of these services. A database hands over instead. */
export function listPrograms(cluster: Cluster, ids: readonly string[]): string[] {
  return plansIn(cluster.files)
    .filter(({ service: { resource } }) => ids.includes(resource) && !resource.startsWith("ocf:"))
    .flatMap((plan) => recipeOf(plan).handover.locate(plan, cluster).programs)
    .filter((id) => isWanted(cluster, id));
}

/** Restarts the programs, because a package's script may stop a disabled unit, but never starts one. */
export function* restartPrograms(round: Round, cluster: Cluster): Asking<RoundStep> {
  const { node, services } = findInstallation(round);
  const ids = listPrograms(cluster, services);
  if (ids.length === 0) return enter(round, "verify");

  // A program may have failed only because its files were half replaced.
  const failed = cluster.status.resources
    .filter(({ id, state }) => ids.includes(id) && state === "error");
  if (failed[0] !== undefined && round.tries === 0) {
    for (const { id } of failed) orderManager(cluster, `retry ${id}`);
    return enter(round, "restart", { tries: 1 });
  }
  if (failed[0] !== undefined && cluster.waitedMs > RETRY_MS) {
    stop(`${failed[0].id} fails: ${failed[0].detail || failed[0].reason}`);
  }

  const key = `update ${round.key} ${round.installations}`;
  const { outcome, text } = yield* callPatiently(node, { kind: "restart", ids, key });
  return outcome === "done" ? enter(round, "verify") : waitOrStop(cluster, text, false);
}

/** Waits until the restarted programs run, and all services answer as before. */
export function* verifyServices(round: Round, cluster: Cluster): Asking<RoundStep> {
  const { node, services } = findInstallation(round);
  for (const id of listPrograms(cluster, services)) {
    const { outcome, text } = yield* callPatiently(node, { kind: "restart-progress", ids: [id] });
    if (outcome === "failed" || outcome === "absent") {
      const why = outcome === "failed"
        ? text.replace(`${id} failed `, "")
        : `it has stopped on ${node}`;
      stop(`${id} fails: ${why}; see pentad ha logs ${id} --node ${node}`);
    }
    if (outcome !== "done") return waitOrStop(cluster, text, true);
  }
  return (yield* checkServices(round, cluster)) ?? enter(round, "review");
}

/** Finds out what is left for the host's turn. */
export function* reviewHost(round: Round, cluster: Cluster): Asking<RoundStep> {
  const { node, changes, services, repairs } = findInstallation(round);
  const old = findHost(round);
  const facts = yield* inspectHost(cluster, node, round);
  const installed = changes.map(([name]) => name);
  const completed = round.command === null ? installed : [];
  // A writer reads its new configuration only by handing over.
  const writers = listServices(cluster, services).filter(({ id, engine }) =>
    (engine !== null && repairs.includes(id)) ||
    listPackages(round, id, ["server"]).some((name) => installed.includes(name))
  ).map(({ id }) => id);
  const earlier = old.stale.filter((id) => id.startsWith("ocf:") && round.met?.includes(id));

  const host = {
    ...old,
    ...facts,
    changes: old.changes.filter(([name]) => !installed.includes(name)),
    unconfigured: facts.unconfigured?.filter((name) => !completed.includes(name)) ?? [],
    stale: [...new Set([...facts.stale, ...writers, ...earlier])],
    hasRunCommand: old.hasRunCommand || (round.command !== null && changes.length > 0),
  };
  mustBeAcceptable(round, host);
  yield* refreshFindings(cluster, services);

  return advance({
    ...round,
    hosts: round.hosts.map((each) => each === old ? host : each),
    met: [...round.met ?? [], ...services, ...repairs],
    installations: (round.installations ?? 0) + 1,
  }, cluster);
}

/** The stages of an update that work on a host. Pure. @module */
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import { firstOf } from "../../base/text/first_of.ts";
import { nodeNamed, whyNeeded } from "../../explain/stopping.ts";
import { isThere } from "../../node/votes.ts";
import { ask, type Asking } from "../calls.ts";
import { continueReboots, planReboots } from "../cluster/reboot.ts";
import { restartFollower } from "../control/restart.ts";
import type { Cluster, Wait } from "../operation.ts";
import type { HostCommand, Script } from "../protect/host_calls.ts";
import type { Preflight } from "../protect/preflight.ts";
import { plansIn } from "../protect/record.ts";
import { errorOf, lookForLines } from "../protect/task.ts";
import { preflightRestart } from "../protect/units/preflight.ts";
import { inspectHost } from "./host_facts.ts";
import {
  type Change,
  findNewMajor,
  formatRequest,
  listInterrupted,
  parseChanges,
} from "./packages.ts";
import { findRebootObstacle } from "./placement.ts";
import { type Host, mustInstall, type Round, wantsReboot } from "./round.ts";
import {
  formatInstall,
  REFRESH_LISTS,
  runInUnit,
  SIMULATE_UPGRADE,
  UPDATE_LOG,
} from "./scripts.ts";
import { listServices } from "./services.ts";
import { enter, findHost, formatProgress, type RoundStep, stop, waitOrStop } from "./stage.ts";
import { isLeftUnfinished } from "./version_skew.ts";

const NAMED_MAX = 12;

/** Returns the stage with which a host's survey begins. apt can foretell what a call of it would do. */
export function beginSurvey(command: string | null): "refresh" | "survey" {
  const usesApt = command === null || /\b(apt|aptitude|unattended-upgrades?)\b/.test(command);
  return usesApt ? "refresh" : "survey";
}

export function* refreshLists(round: Round, cluster: Cluster): Asking<RoundStep> {
  // A command may be meant to mend the sources.
  const script = round.command === null ? REFRESH_LISTS : `(${REFRESH_LISTS}) || :`;
  return (yield* awaitJob(round, cluster, { script, args: [] })) ?? enter(round, "survey");
}

export function* surveyHost(round: Round, cluster: Cluster): Asking<RoundStep> {
  const { command, queue: [node = "", ...queue] } = round;
  const script = command === null ? SIMULATE_UPGRADE : `${SIMULATE_UPGRADE} || :`;
  const offered = beginSurvey(command) === "refresh"
    ? parseChanges(yield* lookForLines(script, cluster.status.cluster?.id ?? ""))
    : [];
  const plan = command === null ? { changes: offered } : { changes: [], offered };
  const rebootObstacle = findRebootObstacle(cluster.status, node);
  const preflights: Preflight[] = [];
  for (const { recipe, service } of plansIn(cluster.files)) {
    // The next packages may be just what a service needs that an update has broken.
    if (isLeftUnfinished(cluster, service.resource)) continue;
    if (recipe === "unit" && runsOn(cluster, service.resource, node)) {
      preflights.push(...yield* preflightRestart(service));
    }
  }
  const facts = yield* inspectHost(cluster, node, round);
  const surveyedVersions = facts.versions;
  const host = { ...facts, ...plan, node, rebootObstacle, preflights, surveyedVersions };
  const stage = queue.length === 0 ? "plan" : beginSurvey(command);
  return enter(round, stage, { queue, hosts: [...round.hosts, host] });
}

function runsOn({ status }: Cluster, service: string, name: string): boolean {
  const { members = [] } = status.services?.find(({ resource }) => resource === service) ?? {};
  return status.resources.some(({ id, node }) => members.includes(id) && node === name);
}

/** A mistake in the replicated configuration would keep the service down on both hosts. */
export function mustSurviveMove({ node, preflights }: Host): void {
  const [lack] = preflights.flatMap(({ lacks }) => lacks);
  if (lack !== undefined) stop(`on ${node}, ${lack.what}`);
}

export function* install(round: Round, cluster: Cluster): Asking<RoundStep> {
  const host = findHost(round);
  if (!mustInstall(round, host)) return enter(round, "inspect");
  const wait = yield* awaitJob(round, cluster, planInstall(round, host.changes, cluster));
  if (wait !== null) return wait;
  cluster.note(`${host.node}: the updates are installed; the output is in ${UPDATE_LOG}`);
  return enter(round, "inspect");
}

/** Returns the script that makes these changes on the stage's host, or runs the user's command. */
export function planInstall(round: Round, changes: readonly Change[], cluster: Cluster): Script {
  const { key, command, installation, installations = 0 } = round;
  const host = findHost(round);
  const interrupted = listInterrupted(host, host.unconfigured);
  return runInUnit(installation ? `${key}-${installations}` : key, {
    command: command ?? formatInstall(changes.map(formatRequest), interrupted),
    mounts: listServices(cluster, installation?.services ?? [])
      .flatMap(({ root, directories }) => root === null ? [] : directories),
    followers: listServices(cluster).filter((each) =>
      each.nodes.includes(host.node) && each.node !== host.node
    )
      .flatMap(({ engine }) => engine ?? []),
  });
}

/** Returns null once the job has succeeded. */
export function* awaitJob(
  round: Round,
  cluster: Cluster,
  script: HostCommand,
): Asking<Wait | null> {
  const doing = formatProgress(round);
  const job = yield* ask("runOnHost", { ...script, name: `${doing} ${round.key}` });
  if ("code" in job) return job.code === 0 ? null : stop(`${doing}: ${errorOf(job)}`);
  return waitOrStop(cluster, job.progress === "" ? doing : `${doing}: ${job.progress}`, true);
}

/** Decides how the new code comes to run: by a reboot, or by restarts of the followers. */
export function* inspectResult(before: Round, cluster: Cluster): Asking<RoundStep> {
  const old = findHost(before);
  const { node } = old;
  const hasRunCommand = before.command !== null;
  const host = { ...old, ...yield* inspectHost(cluster, node, before), changes: [], hasRunCommand };
  const round = { ...before, hosts: before.hosts.map((each) => each === old ? host : each) };
  mustBeAcceptable(before, host);
  if (wantsReboot(round, host) && host.rebootObstacle === null) return enter(round, "reboot");
  noteStaleUnits(host, cluster);
  const followers = (cluster.status.databases ?? []).filter(({ name, writer }) =>
    writer !== node && host.stale.includes(databaseResource(name))
  ).map(({ name }) => name);
  return enter(round, followers.length > 0 ? "followers" : "release", { followers });
}

/** Stops the update if an installation has left `host` with something that must not spread. */
export function mustBeAcceptable(before: Round, host: Host): void {
  const major = findNewMajor(findHost(before).versions, host.versions, before.hosts);
  if (major !== undefined) {
    stop(
      `${host.node} has got ${major} ${host.versions[major]}, a new major version; if you go on, ` +
        "its data is converted, and cannot return to an older host",
    );
  }
  if (before.reboot !== "never") mustBeBootable(host);
}

/** Names the units that still run an old version, and that are not pentad's to restart. */
export function noteStaleUnits({ node, staleUnits }: Host, cluster: Cluster): void {
  if (staleUnits.length === 0) return;
  const units = firstOf(staleUnits, NAMED_MAX);
  cluster.note(`${node}: these units run their old version until you restart them: ${units}`);
}

/** Such a kernel would also be booted after a power cut, so it must not reach a further host. */
export function mustBeBootable({ node, kernelFlaws }: Host): void {
  if (kernelFlaws.length === 0) return;
  stop(`${node} must not reboot: ${kernelFlaws.join("; ")}; install that, or remove the kernel`);
}

export function* reboot(round: Round, cluster: Cluster): Asking<RoundStep> {
  const { node } = findHost(round);
  if (round.rolling === null) {
    const { state } = nodeNamed(cluster.status, node);
    if (!isThere(state)) return waitOrStop(cluster, `waiting for ${node}, which is ${state}`, true);
    // A daemon that has just been replaced needs a moment to reach the witness.
    const why = whyNeeded(cluster.status, node);
    if (why !== null) return waitOrStop(cluster, `${node} cannot reboot: ${why}`, false);
  }
  const step = yield* continueReboots(round.rolling ?? planReboots([node], false), cluster);
  if ("wait" in step) return step;
  if ("problem" in step) stop(`${node} has not come back from its reboot: ${step.problem.why}`);
  if ("result" in step) return enter(round, "release", { rolling: null });
  const outcome = { ...round.outcome, rebooted: [...round.outcome.rebooted, node] };
  return enter(round, "reboot", { rolling: step.state, outcome });
}

/** This precedes the end of the maintenance, at which a rule may bring the writer back. */
export function* restartFollowers(round: Round, cluster: Cluster): Asking<RoundStep> {
  const { followers: [database, ...followers], queue: [node = ""] } = round;
  if (database === undefined) return enter(round, "release");
  const turn = { turn: "follower", node, database, hadWarning: true } as const;
  const step = yield* restartFollower(turn, round.followerRun, cluster);
  const next = enter(round, "followers", { followers, followerRun: null });
  if (step === "complete") return next;
  if ("begun" in step) return enter(round, "followers", { followerRun: step.begun });
  if ("problem" in step) stop(step.problem.why);
  // After a power cut, its server stays down until the maintenance ends.
  const { faults = [] } = cluster.status.databases?.find(({ name }) => name === database) ?? {};
  if (!faults.some((each) => each.node === node)) return step;
  const { stale } = yield* inspectHost(cluster, node, round);
  return stale.includes(databaseResource(database)) ? waitOrStop(cluster, step.wait, false) : next;
}

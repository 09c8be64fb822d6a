/**
 * Decides what an update does next. A service's own packages come before any turn, because a move
 * would take its data away from the host that has yet to install them, or to a host with old code. Pure.
 *
 * @module
 */
import { predates } from "../../base/build/build.ts";
import { firstOf } from "../../base/text/first_of.ts";
import type { Cluster, Ground } from "../operation.ts";
import { noteStaleUnits } from "./host_stages.ts";
import { type Change, formatRequest } from "./packages.ts";
import { recordPlacement } from "./placement.ts";
import { type Host, type Installation, orderHosts, type Round } from "./round.ts";
import {
  listOutdatedNodes,
  listPackages,
  listPending,
  listServices,
  type UpdatedService,
} from "./services.ts";
import { enter, IN_PLACE_VERSION, type RoundStep, stop } from "./stage.ts";
import { readSkew, settleSkews } from "./version_skew.ts";

const NAMED_MAX = 12;

/** What one service needs on one host. Lower ranks go first. */
interface DueWork {
  readonly rank: number;
  readonly node: string;
  readonly changes: readonly Change[];
  readonly repairs: readonly string[];
}

/** Goes on with the next installation in place, or else with the next turn. */
export function advance(before: Round, cluster: Cluster): RoundStep {
  const round = { ...before, installation: null, beforeMove: recordPlacement(cluster.status) };
  if (round.met === undefined) return enter(round, round.queue.length > 0 ? "ready" : "spread");

  settleSkews(round, cluster);
  const queue = listTurns(round, cluster);
  const installation = chooseInstallation({ ...round, queue }, cluster);
  if (installation !== null) {
    mustAllInstallInPlace(cluster);
    return enter(round, "prepare", { installation });
  }

  const done = round.queue.filter((node) => !queue.includes(node));
  for (const host of round.hosts.filter(({ node }) => done.includes(node))) {
    noteStaleUnits(host, cluster);
    cluster.note(`${host.node}: done`);
  }
  const outcome = { ...round.outcome, updated: [...round.outcome.updated, ...done] };
  return enter(round, queue.length > 0 ? "ready" : "spread", { queue, outcome });
}

/** A host that has run the command goes last, because its services must not move to old code. */
function listTurns(round: Round, { status }: Ground): readonly string[] {
  if (!round.installations) return round.queue;
  return orderHosts(round, status).filter(({ node }) => !round.outcome.updated.includes(node))
    .sort((a, b) => Number(a.hasRunCommand ?? false) - Number(b.hasRunCommand ?? false))
    .map(({ node }) => node);
}

/** Returns the installation in place that is due first; null if none is. */
export function chooseInstallation(round: Round, cluster: Ground): Installation | null {
  const due = listServices(cluster).flatMap((service) => listDueWork(round, service, cluster));
  const [first] = due.toSorted((a, b) => a.rank - b.rank);
  if (first === undefined) return null;

  const together = due.filter(({ node, rank }) => node === first.node && rank === first.rank);
  return {
    node: first.node,
    changes: together.flatMap(({ changes }) => changes),
    repairs: together.flatMap(({ repairs }) => repairs),
    services: [],
    copies: {},
  };
}

function listDueWork(round: Round, service: UpdatedService, cluster: Ground): DueWork[] {
  const { id } = service;
  if (service.node === null) return [];
  const record = readSkew(cluster, id);
  const names = listPackages(round, id, service.node === round.queue[0] ? undefined : ["own"]);

  return round.hosts.filter(({ node }) => service.nodes.includes(node)).flatMap((host) => {
    const { node } = host;
    const changes = listPending(round, host, names);
    if (node !== service.node) {
      // The host of a failed attempt is no way back, so it tries the packages first.
      const rank = node === record?.node ? 0 : 2;
      const isDue = round.command === null && changes.length > 0;
      return isDue ? [{ rank, node, changes, repairs: [] }] : [];
    }

    const hasMet = changes.every((change) => record?.applied.includes(formatRequest(change)));
    if (changes.length > 0 && hasMet) return [];
    const isUnverified = record?.node === node && record.barred.length > 0 && !service.engine;
    const isIncomplete = listSkipped(host, id).length > 0 || isUnverified || record?.isReverted ||
      record?.missed;
    const repairs = isIncomplete && !round.met?.includes(id) ? [id] : [];
    return changes.length + repairs.length > 0 ? [{ rank: 1, node, changes, repairs }] : [];
  });
}

function listSkipped({ services }: Host, id: string): readonly string[] {
  return services?.[id]?.skipped ?? [];
}

/** An older daemon knows neither these stages nor the bar. */
function mustAllInstallInPlace({ status }: Ground): void {
  const old = status.nodes.find(({ version }) => predates(version, IN_PLACE_VERSION));
  if (old === undefined) return;
  stop(
    `${old.name} runs pentad ${old.version}, with which a service's own packages would miss its ` +
      "files; first upgrade pentad there",
  );
}

/** Returns the lines of the plan about the services' own packages. Throws if they cannot be installed. */
export function describeInPlaceWork(round: Round, cluster: Ground): string[] {
  return listServices(cluster).flatMap((service) => {
    const { id, name, node } = service;
    const host = round.hosts.find((each) => each.node === node);
    const { barred = [], node: tried } = readSkew(cluster, id) ?? {};
    const lines = barred.map((each) =>
      `${name} may run on ${each} again once that has the same package versions as ${tried}`
    );
    const isOutdatedElsewhere = listOutdatedNodes(round, service, node ?? "").some((each) =>
      each !== tried
    );
    if (host === undefined) {
      const warning =
        `${name} is not running, so its files miss this update; repeat it once it runs`;
      return isOutdatedElsewhere ? [...lines, warning] : lines;
    }

    const work = listDueWork({ ...round, queue: [host.node] }, service, cluster)
      .find((each) => each.node === node);
    if (work === undefined) return lines;
    mustAllInstallInPlace(cluster);

    const changed = firstOf(work.changes.map(([each]) => each), NAMED_MAX);
    const skipped = firstOf(listSkipped(host, id), NAMED_MAX);
    const isRestarted = service.engine === null;
    const parts = [
      service.root !== null && "copy its files",
      work.repairs.length > 0 &&
      (skipped ? `apply the skipped update of ${skipped}` : "complete its last update"),
      changed !== "" && `install ${changed} beside it`,
      isRestarted && "restart it",
      !isRestarted && work.repairs.length > 0 && "then move the services away",
      isRestarted && !isOutdatedElsewhere && "no other host has its former version",
    ];
    return [...lines, `${name}, on ${node} before any move: ${parts.filter(Boolean).join("; ")}`];
  });
}

/** The stored state of an update, and its plan. Pure. @module */
import { counted } from "../../base/text/counted.ts";
import { firstOf } from "../../base/text/first_of.ts";
import type { ServicePackages } from "../../base/updates/service_packages.ts";
import type { Sighting } from "../../explain/services/answers.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Rolling } from "../cluster/reboot.ts";
import type { Preflight } from "../protect/preflight.ts";
import type { Change, PackagePlan, Versions } from "./packages.ts";
import {
  isWholeServer,
  listMovingOnce,
  listStaying,
  type Placement,
  recordPlacement,
} from "./placement.ts";

const NAMED_MAX = 12;

export const REBOOT_POLICIES = ["needed", "always", "never"] as const;

/** Each stage, and how the progress words it. The next version of pentad may read these names. */
export const STAGES = {
  refresh: "reading the package lists on %",
  survey: "looking for updates on %",
  plan: "checking the services before the update",
  prepare: "choosing the services' own packages on %",
  copy: "preparing the services on % for their packages",
  repair: "applying the skipped updates on %",
  apply: "installing the services' own packages on %",
  restart: "restarting the updated services on %",
  verify: "checking the updated services on %",
  review: "looking for further work on %",
  ready: "waiting until % can be spared",
  move: "moving the services away from %",
  check: "checking the services before % changes",
  install: "installing the updates on %",
  inspect: "inspecting %",
  reboot: "rebooting %",
  followers: "restarting the databases on %",
  release: "taking % out of maintenance",
  "catch-up": "waiting for the copies on %",
  spread: "spreading the services as before",
  finish: "checking the services",
  revert: "restoring the files of the former packages on %",
  return: "moving the services back",
} as const;
export type Stage = keyof typeof STAGES;

export interface HostFacts {
  /** Only of database servers, and of the services' own packages. */
  readonly versions: Versions;
  readonly isHalfInstalled: boolean;
  /** The packages of each protected service. Version 0.3.0 stores neither this nor the next. */
  readonly services?: Readonly<Record<string, ServicePackages>>;
  /** Those of them whose installation was interrupted. */
  readonly unconfigured?: readonly string[];
  /** Always empty. Version 0.3.0 reads it when it takes a step. */
  readonly conffiles: Readonly<Record<string, string>>;
  /** The resources that run replaced code, unless they cannot leave the host. */
  readonly stale: readonly string[];
  /** The other units that do. */
  readonly staleUnits: readonly string[];
  readonly whyReboot: string | null;
  readonly kernelFlaws: readonly string[];
}

export interface Host extends HostFacts, PackagePlan {
  readonly rebootObstacle: string | null;
  /** Of the protected units that run there. */
  readonly preflights: readonly Preflight[];
  /** What apt offers to a command that calls it. */
  readonly offered?: readonly Change[];
  readonly hasRunCommand?: boolean;
  /** What it had before this update. Absent if version 0.4.0 has surveyed it. */
  readonly surveyedVersions?: Versions;
}

/** A run of the package manager on a host that is not drained. */
export interface Installation {
  readonly node: string;
  readonly changes: readonly Change[];
  /** The services on that host that it concerns, and those of them with skipped updates. */
  readonly services: readonly string[];
  readonly repairs: readonly string[];
  /** Where each has its copy from before; null if none could be made. */
  readonly copies: Readonly<Record<string, string | null>>;
}

export interface Outcome {
  readonly plan: readonly string[];
  readonly updated: readonly string[];
  readonly rebooted: readonly string[];
  readonly needs_reboot: readonly string[];
}

export interface Round {
  readonly command: string | null;
  readonly reboot: typeof REBOOT_POLICIES[number];
  readonly isPlanOnly: boolean;
  /** Tells this operation's run of the package manager from earlier ones. */
  readonly key: string;
  /** The node that got the request. It makes all probes, so that they pass the same firewalls. */
  readonly origin: string;
  readonly stage: Stage;
  /** How often the stage has probed, or given its orders. */
  readonly tries: number;
  /** The nodes that are still to be surveyed, or to be updated. The stage is about the first. */
  readonly queue: readonly string[];
  readonly hosts: readonly Host[];
  /** The resources before the update, and before the latest move. */
  readonly initial: Placement;
  readonly beforeMove: Placement;
  /** How each service answered before the update. */
  readonly usual: Readonly<Record<string, Sighting>>;
  readonly ownsMaintenance: boolean;
  readonly rolling: Rolling | null;
  /** The databases whose follower is still to be restarted, and the run of the first one's server. */
  readonly followers: readonly string[];
  readonly followerRun: string | null;
  readonly outcome: Outcome;
  /** While there is one, the stage is about its node. */
  readonly installation?: Installation | null;
  /** How many of them have ended. */
  readonly installations?: number;
  /** The services that they have concerned. Absent if version 0.3.0 began, whose order then stays. */
  readonly met?: readonly string[];
}

export function wantsReboot({ reboot }: Round, { whyReboot }: HostFacts): boolean {
  return reboot === "always" || (reboot === "needed" && whyReboot !== null);
}

export function mustInstall({ command }: Round, host: Host): boolean {
  return command === null ? host.changes.length > 0 || host.isHalfInstalled : !host.hasRunCommand;
}

function listWork(round: Round, host: Host): string[] {
  const { changes, stale, whyReboot, rebootObstacle } = host;
  const packages = changes.map(([name, , to]) => `${name} ${to || "(removed)"}`);
  return [
    round.command !== null && !host.hasRunCommand && "run the command",
    round.command === null && host.isHalfInstalled && "complete an interrupted installation",
    changes.length > 0 &&
    `update ${counted(changes.length, "package")}: ${firstOf(packages, NAMED_MAX)}`,
    stale.length > 0 && `restart what still runs an old version: ${firstOf(stale, NAMED_MAX)}`,
    wantsReboot(round, host) && rebootObstacle === null &&
    `reboot${whyReboot === null ? "" : `, because ${whyReboot}`}`,
  ].filter((each) => each !== false);
}

function listMoving(status: StatusDocument, name: string): string[] {
  const staying = listStaying(status, name);
  const moving = status.resources.filter(({ id, node, wanted }) =>
    node === name && wanted === "started" && !staying.includes(id)
  );
  return [...new Set(moving.map(({ id, protection }) => protection?.service ?? id))];
}

/**
 * The services that have failed on this standby. Its turn ends a maintenance, which counts as a
 * repair, so an update that was stopped by them can try them there again.
 */
function listFailed({ resources }: StatusDocument, name: string): string[] {
  const failed = resources.filter(({ node, protection, restarts_by_node: counts }) =>
    node !== name && protection?.cause === "failed" && counts?.[name] !== undefined
  );
  return [...new Set(failed.map(({ id, protection }) => protection?.service ?? id))];
}

/**
 * The hosts that have work, the emptiest first, so that services move as seldom as possible. Whole
 * servers count before all other services, because a move reboots them. A host on which a service has
 * failed goes before those, because that service cannot move until then.
 */
export function orderHosts(round: Round, status: StatusDocument): Host[] {
  const rank = ({ node }: Host) =>
    2 * listMoving(status, node).length + Number(node === round.origin);
  const countServers = ({ node }: Host) =>
    status.resources.filter((each) =>
      isWholeServer(each.id) && each.node === node && each.wanted === "started"
    ).length;
  const busy = round.hosts.filter((host) => listWork(round, host).length > 0);
  const moving = [...busy.flatMap(({ node }) => listMoving(status, node)), ...round.met ?? []];
  const isNeeded = ({ node }: Host) => listFailed(status, node).some((id) => moving.includes(id));
  return round.hosts.filter((host) => busy.includes(host) || isNeeded(host))
    .sort((a, b) =>
      Number(isNeeded(b)) - Number(isNeeded(a)) || countServers(a) - countServers(b) ||
      rank(a) - rank(b)
    );
}

/** Tells in advance that a whole server does not return to its host. */
function describeServerMoves(hosts: readonly Host[], status: StatusDocument): string[] {
  return listMovingOnce(status, recordPlacement(status))
    .filter(({ id, node }) => isWholeServer(id) && hosts.some((host) => host.node === node))
    .filter(({ id, node }) => !listStaying(status, node ?? "").includes(id))
    .map(({ id, node }) => `${id} does not return to ${node}, because each move reboots it`);
}

/** Returns no line if there is nothing to do. */
export function formatPlan(round: Round, status: StatusDocument): string[] {
  const hosts = orderHosts(round, status);
  const mayReboot = round.reboot !== "never";
  const turns = hosts.map((host, at) => {
    const { node, rebootObstacle } = host;
    const [moving, staying] = [listMoving(status, node), listStaying(status, node)];
    const own = Object.values(host.services ?? {}).flatMap((each) => each.own);
    const mayStay = host.changes.length > 0 && host.changes.every(([name]) => own.includes(name));
    const parts = [
      moving.length > 0 &&
      `move ${firstOf(moving, NAMED_MAX)} away${
        mayStay ? " if necessary" : ""
      }, and check the services`,
      staying.length > 0 && `leave ${firstOf(staying, NAMED_MAX)} there`,
      ...listWork(round, host),
      ...listFailed(status, node).map((id) =>
        `let ${id} run there again, although it has failed there`
      ),
      mayReboot && rebootObstacle !== null && `no reboot, because ${rebootObstacle}`,
      mayReboot && rebootObstacle === null && !wantsReboot(round, host) &&
      mustInstall(round, host) && "reboot if that becomes necessary",
    ];
    return `${at + 1}. ${node}: ${parts.filter(Boolean).join("; ")}`;
  });
  const { guests_outside_ha: guests = [] } = status;
  return turns.length === 0 ? [] : [
    ...turns,
    ...describeServerMoves(hosts, status),
    ...hosts.flatMap(({ preflights }) => preflights.flatMap(({ notes }) => notes)),
    ...round.hosts.filter((host) => !hosts.includes(host)).map(({ node }) =>
      `${node} is up to date`
    ),
    ...mayReboot && guests.length > 0
      ? [`a reboot shuts down the guests outside HA: ${firstOf(guests, NAMED_MAX)}`]
      : [],
  ];
}

/** Tells why services do not serve: a failover, a wait, a pause, a failure or a start. Pure. @module */
import { AWAITS_BOOT, AWAITS_SHUTDOWN, UNREADY } from "../../base/problem/running_faults.ts";
import type { Millis } from "../../base/time.ts";
import type { NodeStatus, ResourceStatus, Situation, StatusDocument } from "../../node/view.ts";
import { FORMER } from "../outlook.ts";
import { findNodeWait, type NodeWait } from "../services/waiting.ts";
import { awaitedBy } from "../starts.ts";
import { FEATURES_LIMITED } from "../states/limits.ts";
import {
  type Account,
  followsFromAbsence,
  followsFromWitness,
  isAboutService,
  lacksWitness,
  listAbsentHosts,
  listPresentHosts,
  type Remark,
  type Scene,
} from "./account.ts";
import { tellOfRemovedHosts } from "./degradation.ts";
import { findHost, isServing, type ServiceState } from "./service_states.ts";
import { describeAbsence, formatRoughly, subjectOf, toSentence } from "./wording.ts";

/** The warnings that repeat, for one resource, that its service is down. */
const DOWN = [
  "ha.fence",
  "ha.waits",
  "ha.recovery",
  "ha.frozen",
  "ha.down",
  "ha.paused",
  "ha.unprotected",
  "ha.protection-unknown",
];
/** Precedes the error itself in the reason of a resource that has failed everywhere. */
const GIVEN_UP = /^\S+ failed on \S+ and will not be moved again [^:]*: /;
const FAILED = [
  "ha.error",
  "ha.restarts",
  "ha.crash-loop",
  "ha.waits",
  "ha.recovery",
  "ha.unprotected",
];
const CONSEQUENCES = ["ha.out", "ha.guard-low", "storage.disk-waits"];
/** A witness answers within seconds. If it has not given its vote after this long, it refuses. */
const TIE_BREAK_MS: Millis = 30_000;

/** Tells of the services that wait for an absent host, for however long. */
export function tellOfHostLoss(scene: Scene): Account[] {
  const { status } = scene;
  const hosts = listAbsentHosts(status);
  const wait = findNodeWait(status);
  const paused = scene.services.filter(({ whole }) => whole.standstill !== undefined);
  const missing = [...hosts, ...status.ha.out.map((name) => ({ name }))];
  const accounts: Account[] = [];
  const add = (services: readonly ServiceState[], situation: Situation) => {
    const covers = (remark: Remark) =>
      isAboutService(remark, DOWN, services) || followsFromAbsence(remark, missing, status) ||
      followsFromWitness(remark) || CONSEQUENCES.includes(remark.code) ||
      // That note speaks of the next takeover, but would be read as being about this one.
      (remark.code === FEATURES_LIMITED && situation.cause === "failover");
    accounts.push({ situation, covers });
  };

  if (paused.length > 0 && hosts.length > 0) add(paused, describePause(paused, hosts, status));
  if (wait !== null && !isAskingWitness(status)) {
    const services = scene.services.filter(({ members }) =>
      members.some((member) => wait.resources.some(({ id }) => id === member.id))
    );
    if (services.length > 0) add(services, describeWait(services, wait, status));
    return accounts;
  }

  for (const host of status.ha.mode === "disarmed" ? [] : hosts) {
    const leaving = scene.services.filter((service) => isLeaving(service, host, status));
    if (leaving.length > 0) add(leaving, describeFailover(leaving, host, status));
  }

  const released = scene.services.filter((service) => isLeavingFormerHost(service, status));
  if (released.length === 0) return accounts;

  add(released, describeRelease(released));
  return [...accounts, ...tellOfRemovedHosts(scene)];
}

function isLeavingFormerHost({ members }: ServiceState, { ha }: StatusDocument): boolean {
  return ha.mode !== "disarmed" &&
    members.some(({ node, state }) =>
      state === "fence" && node !== null && FORMER.test(node) && ha.confirmed_dead?.includes(node)
    );
}

function describeRelease(services: readonly ServiceState[]): Situation {
  const { names, agree } = subjectOf(services);
  return {
    grade: "warn",
    cause: "failover",
    facts: [`${names} ${agree("is", "are")} leaving a removed host, whose death is confirmed.`],
    activity: `pentad starts ${agree("it", "them")} as soon as that host's lease has ended.`,
    steps: [],
  };
}

/** True in the seconds between a peer's silence and the witness's vote, in which there is no quorum. */
function isAskingWitness(status: StatusDocument): boolean {
  const { quorate, witness, ha } = status;
  if (quorate || witness?.votes !== true || lacksWitness(status) || ha.unwitnessed) return false;
  return listAbsentHosts(status).every(({ name, state, silent_ms: silentMs }) =>
    state === "down" && (silentMs ?? Infinity) < TIE_BREAK_MS && !ha.sole_owners?.includes(name)
  );
}

function isLeaving(service: ServiceState, host: NodeStatus, status: StatusDocument): boolean {
  if (!status.quorate && !isAskingWitness(status)) return false;
  return service.members.some(({ node, state, protection }) =>
    node === host.name && protection?.stranded === undefined &&
    !["stopped", "error", "recovery", "freeze"].includes(state)
  );
}

function describeFailover(
  services: readonly ServiceState[],
  host: NodeStatus,
  status: StatusDocument,
): Situation {
  const { names, agree } = subjectOf(services);
  const present = listPresentHosts(status);
  const target = present.length === 1 ? subjectOf(present).names : "another host";
  const leftMs = Math.max(...services.map((service) => measureWait(service, host)));
  const when = Number.isFinite(leftMs) ? ` in about ${formatRoughly(leftMs)},` : "";
  return {
    grade: "warn",
    cause: "failover",
    facts: [
      `${names} ${agree("is", "are")} moving to ${target}, because ${describeAbsence([host])}.`,
    ],
    activity: `pentad starts ${agree("it", "them")} there${when} once it is certain that ` +
      `${host.name} has stopped.`,
    steps: [],
  };
}

/** The time until the last member of a service may leave its host; infinite if that is unknown. */
function measureWait({ members }: ServiceState, host: NodeStatus): Millis {
  const hostMs = host.proofs?.find(({ proof }) => proof !== "storage")?.in_ms ?? host.dead_in_ms;
  const waits = members.filter(({ node }) => node === host.name).map(({ id }) => {
    const ownMs = host.own_proofs?.find((proof) => proof.id === id)?.in_ms ?? Infinity;
    return Math.min(ownMs, hostMs ?? Infinity);
  });
  return Math.max(...waits);
}

function describePause(
  services: readonly ServiceState[],
  hosts: readonly NodeStatus[],
  status: StatusDocument,
): Situation {
  const { names, agree } = subjectOf(services);
  const others = subjectOf(hosts).names;
  const isBrief = status.quorate || isAskingWitness(status);
  const verb = services.some(({ whole }) => whole.standstill === "paused")
    ? `${agree("is", "are")} paused`
    : "cannot write";
  const helpers = status.witness === undefined ? others : `${others} or the witness`;
  return {
    grade: "bad",
    cause: "paused",
    facts: [`${names} ${verb}, because ${describeAbsence(hosts)}.`],
    activity: `pentad lets ${agree("it", "them")} go on as soon as it is certain that ${others} ` +
      "has not taken over. No confirmed write is lost.",
    steps: isBrief ? [] : [
      `Bring ${helpers} back, or repair this host's network.`,
      `If that will never be possible, switch ${others} off, and run pentad config force-single ` +
      "--accept-risk=data-loss",
    ],
  };
}

function describeWait(
  services: readonly ServiceState[],
  wait: NodeWait,
  status: StatusDocument,
): Situation {
  const { names, agree } = subjectOf(services);
  const hosts = listAbsentHosts(status);
  const state = status.quorate ? `${agree("is", "are")} not running` : "may be down";
  const witness = lacksWitness(status) ? ", and the witness does not answer either" : "";
  const cause = hosts.length === 0 ? "" : `: ${describeAbsence(hosts)}${witness}`;
  const known = status.nodes.map(({ name }) => name);
  return {
    grade: "bad",
    cause: "waiting",
    facts: [`${names} ${state}${cause}.`],
    activity: `pentad cannot start ${agree("it", "them")} by itself, because ${wait.obstacle}.`,
    steps: wait.remedy.split("; ").map((step) => toSentence(step, known)),
  };
}

/** Tells of the services that have failed, and do not run again yet. */
export function tellOfFailures({ services, status }: Scene): Account[] {
  if (!status.quorate || status.ha.mode === "disarmed") return [];
  return services.flatMap((service): Account[] => {
    const failed = service.members.find(hasFailed);
    // Single instances and damaged file systems have warnings with remedies of their own.
    if (failed === undefined || failed.instances !== undefined) return [];
    if (/e2fsck/.test(failed.reason + failed.detail)) return [];

    const covers = (remark: Remark) => isAboutService(remark, FAILED, [service]);
    return [{ situation: describeFailure(service.name, failed), covers }];
  });
}

function hasFailed(resource: ResourceStatus): boolean {
  const { state, detail, restarts } = resource;
  if (isGivenUp(resource)) return true;
  return state === "request_start" && restarts !== undefined && detail !== "" &&
    !detail.startsWith(UNREADY) && awaitedBy(resource) === null;
}

/** True once a resource has failed wherever it may run, and until a retry has succeeded. */
function isGivenUp({ state, retries }: ResourceStatus): boolean {
  return state === "error" || (state === "request_start" && retries !== undefined);
}

function describeFailure(name: string, failed: ResourceStatus): Situation {
  const hosts = Object.keys(failed.restarts_by_node ?? {}).toSorted().map((name) => ({ name }));
  const where = hosts.length === 0 ? "" : ` on ${subjectOf(hosts).names}`;
  const facts = [`${name} is not running, because it has failed${where}.`];
  const isFinal = failed.state === "error" && !failed.reason.startsWith("retry ");
  const error = isFinal ? failed.reason.replace(GIVEN_UP, "") : failed.detail;
  if (error !== "") facts.push(`The last error was: ${error}`);

  const findCause = `To find the cause, run pentad logs ${name}`;
  if (!isGivenUp(failed)) {
    const activity = `pentad is starting it again on ${failed.node}.`;
    return { grade: "bad", cause: "restarting", facts, activity, steps: [findCause] };
  }
  return {
    grade: "bad",
    cause: "failing",
    facts,
    activity: "pentad keeps trying to start it, at least every five minutes.",
    steps: [findCause, `Once you have removed the cause, run pentad start ${name}`],
  };
}

const UNDER_WAY: Readonly<Record<string, string>> = {
  request_start: "starting on",
  relocate: "moving away from",
  migrate: "moving away from",
};

/** A stop is worth a sentence only if it takes a while. */
function isUnderWay(service: ServiceState): boolean {
  return service.whole.state in UNDER_WAY || findAwaited(service) !== undefined;
}

/** Returns what a slow boot or shutdown waits for. */
function findAwaited({ members }: ServiceState): string | undefined {
  for (const { detail } of members) {
    const [, lacking] = detail.split(`${AWAITS_BOOT} `);
    const [, units] = detail.split(`${AWAITS_SHUTDOWN} `);
    if (units !== undefined) return `${units} to stop`;
    if (lacking !== undefined) return lacking;
  }
  return undefined;
}

/** Tells of the services that are starting, moving or slow to stop, with nothing in their way. */
export function tellOfStarts({ services, status }: Scene): Account[] {
  if (!status.quorate || status.ha.mode === "disarmed") return [];
  const present = listPresentHosts(status).map(({ name }) => name);
  const starting = services.filter((service) =>
    !isServing(service) && isUnderWay(service) &&
    present.includes(findHost(service) ?? "") &&
    !service.members.some(hasFailed)
  );
  const describe = (service: ServiceState) => {
    const awaited = findAwaited(service);
    const doing = `${UNDER_WAY[service.whole.state] ?? "stopping on"} ${findHost(service)}`;
    return awaited === undefined ? doing : `${doing}, and pentad waits for ${awaited}`;
  };

  return [...Map.groupBy(starting, describe)].map(([doing, alike]): Account => {
    const { names, agree } = subjectOf(alike);
    const facts = [`${names} ${agree("is", "are")} ${doing}.`];
    const situation = { grade: "note", cause: "starting", facts, activity: "", steps: [] } as const;
    return { situation, covers: ({ code }) => code === "ha.stopping" };
  });
}

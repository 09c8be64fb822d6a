/** Selects what `pentad status NAME` says about a service's troubles. Pure. @module */
import {
  type ExplainedWarning,
  explainWarnings,
  listSituations,
  protectionText,
  type Warning,
  warningsOf,
} from "../../explain/mod.ts";
import { warningsOfProtection } from "../../explain/protection.ts";
import {
  listMembers,
  listNamedServices,
  type NamedService,
  summarizeService,
} from "../../explain/services/names.ts";
import type { ResourceStatus, Situation, StatusDocument } from "../../node/view.ts";

/** The verdicts that need an administrator's attention. */
const EXPOSED: readonly string[] = ["ha.unprotected", "ha.not-running"];
/** The warnings that name no service, because they hold for all of them. */
const CLUSTER_WIDE: readonly string[] = [
  "ha.disarmed",
  "ha.out",
  "config.no-quorum",
  "config.removed",
  "node.starting",
];

/** What affects one service. */
export interface Concerns {
  readonly warnings: readonly Warning[];
  /** The causes of those warnings, each told once. The most urgent one comes first. */
  readonly situations: readonly Situation[];
}

/**
 * Returns the warnings that name the service or one of its parts, and those about the cluster that
 * affect it, such as a dead host, a lost witness or disarmed HA.
 */
export function selectConcerns(service: NamedService, status: StatusDocument): Concerns {
  const focused = focusOn(service, status);
  const isOwn = matchWarningsAbout([service], status);
  const isShared = matchSharedWarnings(service, status);
  const all = explainWarnings(warningsOf(status), focused);
  const found = [...all.filter((each) => !isOwn(each) && isShared(each)), ...all.filter(isOwn)];
  found.push(...explainWarnings(listUntoldVerdicts(service, focused, found), focused));

  const isBad = ({ grade }: Pick<Situation, "grade">) => Number(grade === "bad");
  return {
    warnings: found.map(({ situation: _, ...warning }) => warning)
      .sort((a, b) => isBad(b) - isBad(a)),
    situations: listSituations(found).sort((a, b) => isBad(b) - isBad(a)),
  };
}

/**
 * Returns the status with all other services at rest, so that a briefing tells what a missing host
 * means for this service. The others stay defined, because a short name depends on them.
 */
function focusOn(service: NamedService, status: StatusDocument): StatusDocument {
  const disks = listDisks(service, status).map((name) => `disk:${name}`);
  const own = new Set([...service.members, ...disks]);
  const putToRest = ({ id, disks }: ResourceStatus): ResourceStatus => {
    return { id, disks, state: "stopped", wanted: "stopped", node: null, reason: "", detail: "" };
  };
  const resources = status.resources.map((each) => own.has(each.id) ? each : putToRest(each));
  return { ...status, resources };
}

function listDisks(service: NamedService, status: StatusDocument): string[] {
  return listMembers(service, status).flatMap(({ disks = [] }) => disks);
}

/** Returns a test for the warnings that name one of these services, or a part of one. */
function matchWarningsAbout(services: readonly NamedService[], status: StatusDocument) {
  const names = new Set(
    services.flatMap((each) => [each.id, each.words, each.members, listDisks(each, status)].flat()),
  );
  // A guest's number also occurs in durations and sizes.
  const isName = (word: string) => names.has(word) && !/^\d+$/.test(word);
  return ({ what }: Warning) => what.match(/\w(?:[\w.:@-]*\w)?/g)?.some(isName) === true;
}

/** Returns a test for the warnings that affect a service, although they do not name it. */
function matchSharedWarnings(service: NamedService, status: StatusDocument) {
  const { wanted, protection } = summarizeService(service, status);
  const isAtRisk = wanted === "started" && protection?.code !== "ha.protected";
  const namesService = matchWarningsAbout(listNamedServices(status), status);

  return (warning: ExplainedWarning): boolean => {
    const { code, situation } = warning;
    if (CLUSTER_WIDE.includes(code) || code === status.failed) return true;
    // The warning about a silent host lists the services that wait for it, but concerns the rest too.
    if (namesService(warning) && code !== "heartbeat.silent") return false;

    // A warning that follows from a missing host or witness has that as its cause, not its own code.
    const cause = situation?.cause ?? code;
    return isAtRisk && cause !== code && cause !== "catching-up";
  };
}

/** Returns the service's verdict as a warning, unless the warnings in `told` give its cause. */
function listUntoldVerdicts(
  service: NamedService,
  focused: StatusDocument,
  told: readonly Warning[],
): Warning[] {
  if (told.length > 0) {
    return warningsOfProtection(focused, told)
      .filter(({ code }) => told.every((each) => each.code !== code));
  }

  const { protection } = summarizeService(service, focused);
  if (protection === undefined || !EXPOSED.includes(protection.code)) return [];
  const { code, cause, remedy: fix } = protection;
  const what = `${service.name} is ${protectionText(protection)}`;
  return [{ grade: "warn", code, cause, what, fix }];
}

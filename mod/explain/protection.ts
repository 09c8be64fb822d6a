/**
 * Turns the verdicts on the resources into what users read: one sentence, warnings, and refusals.
 * Nothing is decided here; see `ha/protection/`. Pure.
 *
 * @module
 */
import type { ServiceFinding } from "../base/requirements/record.ts";
import { counted } from "../base/text/counted.ts";
import { firstOf } from "../base/text/first_of.ts";
import { formatMillis } from "../base/time.ts";
import type {
  Protection,
  ProtectionSummary,
  ResourceStatus,
  StatusDocument,
} from "../node/view.ts";
import type { Warning } from "./warning.ts";
import type { NodeWait } from "./services/waiting.ts";
import { warnOfJobs } from "./services/job_warnings.ts";

type Resources = { readonly resources: readonly ResourceStatus[] };
type Inspected = Resources & Pick<StatusDocument, "services" | "services_unreadable" | "databases">;

/** Maximum number of services that a sentence names; further ones are only counted. */
const NAMED_MAX = 3;
/** Maximum number of warnings; each has a reason of its own. */
const WARNINGS_MAX = 16;

/** The codes from the worst to the best. A service has the worst verdict of its members. */
export const VERDICTS: readonly Protection["code"][] = [
  "ha.unprotected",
  "ha.not-running",
  "ha.protection-unknown",
  "ha.pinned",
  "ha.protected",
];

/** The states of a resource that is on its way to running. */
const COMING: ReadonlySet<string> = new Set(["request_start", "relocate"]);

/** For a cause, the warnings that already say the same with more detail. */
const SAID_BY: Readonly<Record<string, readonly string[]>> = {
  disarmed: ["ha.disarmed"],
  out: ["ha.out"],
  proof: ["ha.disarmed", "ha.arming"],
  node: ["heartbeat.silent", "heartbeat.isolated", "heartbeat.unheard", "heartbeat.unknown"],
  quorum: ["heartbeat.no-spare"],
  definition: ["ha.bad-file"],
  "local-data": ["ha.local-data"],
  "proxmox-guest": ["ha.proxmox-guest"],
  "boot-test": ["ha.boot-test"],
  unrouted: ["ha.provider"],
  "sole-owner": ["config.no-quorum"],
  "no-view": ["config.no-quorum"],
};

/** Services with the same verdict for the same reason. */
interface Case {
  readonly protection: Protection;
  readonly names: string[];
}

/** The worst of these resources' verdicts, as a group shows it. */
export function worstOf(members: readonly ResourceStatus[]): Protection | undefined {
  return servicesOf({ resources: members })[0] ?? members[0]?.protection;
}

/** The verdict on each service that should run. Older daemons give none. */
export function servicesOf({ resources }: Resources): readonly Protection[] {
  const services = new Map<string, Protection>();
  for (const { protection } of resources) {
    if (protection === undefined || protection.code === "ha.unmanaged") continue;
    const known = services.get(protection.service);
    if (known === undefined || VERDICTS.indexOf(protection.code) < VERDICTS.indexOf(known.code)) {
      services.set(protection.service, protection);
    }
  }
  return [...services.values()];
}

/** The answer for the whole cluster; null if no service should run. `wait` comes first. */
export function protectionSummary(
  status: Resources,
  wait: NodeWait | null = null,
): ProtectionSummary | null {
  const services = servicesOf(status);
  if (services.length === 0) return null;
  const count = (code: Protection["code"]) => services.filter((each) => each.code === code).length;
  const [safe, pinned] = [count("ha.protected"), count("ha.pinned")];
  const exposed = services.length - safe - pinned;
  const numbers = { services: services.length, unprotected: exposed, pinned };
  const waiting = wait === null ? [] : servicesOf(wait).map(nameOf);
  if (wait !== null && waiting.length > 0) {
    const summary = `${subjectOf(waiting)} waiting for ${wait.awaited}`;
    return { protected: false, ...numbers, summary, remedy: wait.remedy };
  }
  const worst = outageOf(status) ??
    VERDICTS.slice(0, 3).flatMap((code) => casesOf(services, code))[0];
  if (worst === undefined) {
    const summary = allClear(services, { safe, pinned }) + greatestLoss(status);
    return { protected: safe > 0, ...numbers, summary, remedy: "" };
  }
  const others = Math.max(0, exposed - worst.names.length);
  const more = others === 0 ? "" : ` (${others} more ${others === 1 ? "is" : "are"} not protected)`;
  const summary = sentenceOf(worst) + more;
  return { protected: false, ...numbers, summary, remedy: worst.protection.remedy };
}

/** All services that are down, with the reason that says most. */
function outageOf({ resources }: Resources): Case | null {
  const down = resources.flatMap(({ id, state, protection }): Protection[] => {
    if (protection?.code === "ha.not-running") return [protection];
    // The verdict on a resource that is starting or moving names its gap, if it has one.
    if (protection?.code !== "ha.unprotected" || !COMING.has(state)) return [];
    const [reason, remedy] = [`${id} is in state ${state}`, `see pentad ha log ${id}`];
    return [{ ...protection, code: "ha.not-running", cause: state, reason, remedy }];
  }).sort((a, b) => rankOf(a) - rankOf(b));
  const [protection] = down;
  if (protection === undefined) return null;

  const names = [...new Set(down.map(nameOf))];
  const alike = [...new Set(down.filter(({ reason }) => reason === protection.reason).map(nameOf))];
  if (alike.length === names.length) return { protection, names };

  // A pronoun would also stand for the services that are down for another reason.
  const reason = protection.reason.replace(/^it is\b/, () => subjectOf(alike))
    .replace(/^its\b/, () => `${nameOf(protection)}'s`);
  return { protection: { ...protection, reason }, names };
}

/** A failure comes before a start, and that before a resource that may only be waiting for it. */
function rankOf({ cause }: Protection): number {
  if (cause === "stopped") return 2;
  return COMING.has(cause) ? 1 : 0;
}

function allClear(
  services: readonly Protection[],
  { safe, pinned }: { readonly safe: number; readonly pinned: number },
): string {
  const names = (code: Protection["code"]) =>
    services.filter((each) => each.code === code).map(nameOf);
  const pins = `${subjectOf(names("ha.pinned"))} pinned to one node`;
  if (safe === 0) return pins;
  const survivors = safe === 1
    ? `${names("ha.protected").join()} survives`
    : `${pinned === 0 ? "All " : ""}${counted(safe, "service")} survive`;
  return `${survivors} the loss of any one host${pinned === 0 ? "" : `; ${pins}`}`;
}

/**
 * Warns about unprotected services, unless one of the warnings in `said` names the cause, and about
 * those in which the inspection has left a doubt.
 */
export function warningsOfProtection(status: Inspected, said: readonly Warning[]): Warning[] {
  const verdicts = servicesOf(status);
  return [
    ...findingsOf(verdicts, { code: "ha.unprotected", said }),
    ...findingsOf(verdicts.filter(matchDoubts(status)), { code: "ha.protection-unknown", said }),
  ];
}

/** Returns a test for verdicts that name a doubt. Unlike other unknowns, waiting does not end it. */
function matchDoubts(
  { services = [], databases = [], services_unreadable: isUnreadable }: Inspected,
): (verdict: Protection) => boolean {
  const doubts = [...services, ...databases].flatMap(({ findings = [] }) => findings)
    .filter(({ kind, waived }) => kind === "doubt" && !waived);
  return ({ cause, reason }) =>
    (isUnreadable && cause === "uninspected") || doubts.some(({ what }) => reason.includes(what));
}

/** True for advice, and for a doubt that no verdict names. Verdicts have warnings of their own. */
export function needsOwnWarning({ kind, what }: ServiceFinding, status: Resources): boolean {
  if (kind !== "doubt") return kind === "advice";
  return !servicesOf(status).some(({ reason }) => reason.includes(what));
}

/** Warns about paused services. Blocked writes have a warning about their disk or database. */
export function warnOfPauses({ resources }: Resources): Warning[] {
  const paused = resources.filter(({ standstill }) => standstill === "paused");
  return casesOf(servicesOf({ resources: paused }), "ha.not-running").map((each) => ({
    grade: "bad",
    code: "ha.paused",
    what: sentenceOf(each),
    fix: each.protection.remedy,
  }));
}

/** Like {@link warningsOfProtection}, for the other services about which too little is known. */
export function doubtsOfProtection(status: Inspected): Warning[] {
  const namesDoubt = matchDoubts(status);
  const verdicts = servicesOf(status).filter((each) =>
    each.cause !== "no-view" && !namesDoubt(each)
  );
  return findingsOf(verdicts, { code: "ha.protection-unknown", said: [] });
}

function findingsOf(
  verdicts: readonly Protection[],
  { code, said }: { readonly code: Protection["code"]; readonly said: readonly Warning[] },
): Warning[] {
  const codes = new Set(said.map((warning) => warning.code));
  const cases = casesOf(verdicts, code)
    .filter(({ protection }) => !SAID_BY[protection.cause]?.some((each) => codes.has(each)));
  const warnings = cases.slice(0, WARNINGS_MAX).map((each): Warning => {
    const { cause, remedy } = each.protection;
    return { grade: "warn", code, cause, what: sentenceOf(each), fix: remedy };
  });
  const rest = cases.slice(WARNINGS_MAX).reduce((sum, { names }) => sum + names.length, 0);
  if (rest === 0) return warnings;
  const what = `${counted(rest, "more service")} may not survive the loss of a host`;
  return [...warnings, { grade: "warn", code, what, fix: "see pentad ha list" }];
}

function casesOf(services: readonly Protection[], code: Protection["code"]): readonly Case[] {
  const cases = new Map<string, Case>();
  for (const protection of services) {
    if (protection.code !== code) continue;
    const known = cases.get(protection.reason) ?? { protection, names: [] };
    known.names.push(nameOf(protection));
    cases.set(protection.reason, known);
  }
  return [...cases.values()];
}

function sentenceOf({ protection, names }: Case): string {
  const { code } = protection;
  const subject = subjectOf(names);
  const reason = names.length === 1
    ? protection.reason
    : protection.reason.replace(/^it is\b/, "they are").replace(/^its\b/, "their");
  if (code === "ha.protection-unknown") return `${subject} not known to be protected: ${reason}`;
  return `${subject} NOT ${code === "ha.not-running" ? "running" : "protected"}: ${reason}`;
}

/** Returns `shop is`, or `shop, wiki are`. */
function subjectOf(names: readonly string[]): string {
  return `${firstOf(names, NAMED_MAX)} ${names.length === 1 ? "is" : "are"}`;
}

function nameOf({ service }: Protection): string {
  return service.replace(/^group:/, "");
}

/** Describes one resource's verdict, to follow its name or to fill a table cell. */
export function protectionText(protection: Protection): string {
  const { code, reason, outage_s: outageS } = protection;
  const why = reason === "" ? "" : `: ${reason}`;
  switch (code) {
    case "ha.protected":
      return `protected: ${reason}${outageS === 0 ? "" : ` within ${outageS} s`}` +
        lossText(protection);
    case "ha.protection-unknown":
      return `not known to be protected${why}`;
    case "ha.unprotected":
      return `NOT protected${why}`;
    default:
      return `not protected${why}`;
  }
}

/** Says what a takeover from a replica would lose, to follow a clause; else an empty text. */
export function lossText({ loss_s: lossS }: Pick<Protection, "loss_s"> = {}): string {
  if (lossS === undefined) return "";
  return `, but would lose the writes of the last ${formatMillis(1000 * Math.max(1, lossS))}`;
}

/** Names the guest that would lose the most, among those that start from a replica. */
function greatestLoss({ resources }: Resources): string {
  const copied = resources.filter(({ protection }) =>
    protection?.code === "ha.protected" && protection.loss_s !== undefined
  ).sort((a, b) => (b.protection?.loss_s ?? 0) - (a.protection?.loss_s ?? 0));
  const [worst] = copied;
  if (worst === undefined) return "";
  const others = copied.length === 1 ? "" : ` (the oldest of ${copied.length} replicas)`;
  return `; ${worst.id} is replicated${lossText(worst.protection)}${others}`;
}

/** Names a service that is in its administrator's hands, with the remedy; null if none is. */
export function findUnmanaged({ resources }: Resources): string | null {
  const found = resources.find(({ protection }) => protection?.cause === "unmanaged")?.protection;
  return found === undefined
    ? null
    : `${nameOf(found)} cannot move: ${found.reason}; ${found.remedy}`;
}

/** The running resources of a node that no other node could run. */
export function strandedOn({ resources }: Resources, node: string): readonly ResourceStatus[] {
  const isHere = (place: Pick<ResourceStatus, "node" | "state">) =>
    place.node === node && place.state !== "error";
  return resources.filter((each) =>
    (each.instances?.some(isHere) ?? isHere(each)) && each.wanted === "started" &&
    each.protection?.takeover_node === null &&
    each.protection.code !== "ha.not-running"
  );
}

/** Says which resources would not run anywhere, why, and what to do; null for an empty list. */
export function strandedText(stranded: readonly ResourceStatus[]): string | null {
  const first = stranded[0]?.protection;
  if (first === undefined) return null;
  const ids = firstOf(stranded.map(({ id }) => id), 8);
  return `${ids} would not run anywhere: ${first.reason}; ${first.remedy}`;
}

/** Says what a node lacks to run a resource and its group, and what to do; null if nothing. */
export function obstacleOn(
  { protection }: Pick<ResourceStatus, "protection">,
  node: string,
): string | null {
  const obstacle = protection?.obstacles?.find((each) => each.node === node);
  return obstacle === undefined ? null : `${obstacle.reason}; ${obstacle.remedy}`;
}

/** The findings that endanger a takeover are part of the verdict. These are the others. */
export function listServiceFindings(
  { services = [] }: Pick<StatusDocument, "services">,
  isListed: (finding: ServiceFinding) => boolean,
): Omit<Warning, "grade">[] {
  const open = services.flatMap(({ name, findings }) =>
    findings.filter((each) => !each.waived && isListed(each)).slice(0, NAMED_MAX)
      .map(({ what, remedy }) => ({ name, what, remedy }))
  );
  return [...Map.groupBy(open, ({ what, remedy }) => what + remedy).values()].flatMap((alike) => {
    const names = firstOf(alike.map(({ name }) => name), NAMED_MAX);
    return alike.slice(0, 1).map(({ what, remedy }) => ({
      code: "ha.service-finding",
      what: `${names}: ${what}`,
      fix: remedy,
    }));
  });
}

export function warnOfServices(
  status: Pick<StatusDocument, "at" | "resources" | "services" | "jobs" | "job_findings">,
): Warning[] {
  const findings = listServiceFindings(status, (each) => needsOwnWarning(each, status));
  return [...findings.map((each) => ({ ...each, grade: "warn" } as const)), ...warnOfJobs(status)];
}

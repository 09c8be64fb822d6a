/** The state of a service in a user's words. Pure. @module */
import { findHold } from "../../base/problem/running_faults.ts";
import { findNodeWait } from "../../explain/mod.ts";
import type { Protection, ResourceStatus, StatusDocument } from "../../node/view.ts";
import { type Grade, gradeOf } from "../output/print.ts";
import { nodesOf } from "../output/resources.ts";
import {
  isGuest,
  listMembers,
  type NamedService,
  summarizeService,
} from "../../explain/services/names.ts";
import { isBeingSetUp } from "../../explain/services/under_way.ts";

/** What the everyday commands show of a service; also their JSON. */
export interface ServiceSummary {
  readonly name: string;
  readonly resource: string;
  /** Such as `running` or `stopped`. */
  readonly state: string;
  readonly node: string | null;
  readonly address: string | null;
}

/** The words for the manager's states. Any other state keeps its name. */
const STATE_WORDS: Readonly<Record<string, string>> = {
  started: "running",
  request_start: "starting",
  request_stop: "stopping",
  relocate: "moving",
  migrate: "moving",
  fence: "failing over",
  recovery: "waiting",
  freeze: "waiting",
  error: "failing",
};
/** In these states, a service is on its way from its node. */
const LEAVING: readonly string[] = ["moving", "failing over"];

export function viewService(service: NamedService, status: StatusDocument): ServiceSummary {
  const whole = summarizeService(service, status);
  const members = listMembers(service, status);
  const state = nameServiceState(service, whole, status);
  // A group has no node of its own until one of its members runs.
  const node = nodesOf(whole) ?? members.find((each) => each.node !== null)?.node ?? null;
  const endpoint = members.find(({ id }) => /^(ip|server):/.test(id))?.endpoint;
  return {
    name: service.name,
    resource: service.id,
    state,
    node: state === "stopped" && !isGuest(service.id) ? null : node,
    address: endpoint ?? null,
  };
}

/** True if the service was stopped or powered off from inside, which pentad leaves as it is. */
export function isHeld(service: NamedService, status: StatusDocument): boolean {
  return listMembers(service, status).some(({ detail }) => findHold(detail) !== undefined);
}

/** Returns a clause such as `office is running on nodeB`. */
export function describeState({ name, state, node }: ServiceSummary): string {
  if (state === "unknown") return `the state of ${name} is unknown`;
  if (node === null) return `${name} is ${state}`;
  return `${name} is ${state} ${LEAVING.includes(state) ? "from" : "on"} ${node}`;
}

/** Says why a command that needs the service or its disk has to wait; null if it need not. */
export function explainStandstill(service: NamedService, status: StatusDocument): string | null {
  const { standstill, reason } = summarizeService(service, status);
  return standstill === undefined ? null : `waiting for ${service.name}: ${reason}`;
}

/** Returns the sentence with which a command ends. */
export function describeResult(summary: ServiceSummary): string {
  const { name, state, address } = summary;
  if (state === "stopped") return `${name} is stopped, until you run pentad start ${name}.`;
  const place = state === "running" && address !== null ? `, at ${address}` : "";
  return `${describeState(summary)}${place}.`;
}

/** Answers the question whether a service in this state is protected. */
export function nameProtection(state: string, protection: Protection | null): string {
  if (protection === null || state === "stopped") return "–";
  if (protection.code === "ha.protection-unknown") return "unknown";
  return protection.code === "ha.protected" ? "yes" : "no";
}

export function gradeState(state: string): Grade {
  if (["held", "failing over", "being set up"].includes(state)) return "warn";
  return gradeOf(Object.keys(STATE_WORDS).find((key) => STATE_WORDS[key] === state) ?? state);
}

function nameServiceState(
  service: NamedService,
  whole: ResourceStatus,
  status: StatusDocument,
): string {
  if (isHeld(service, status)) return "held";
  if (isBeingSetUp({ ...whole, id: service.id }, status)) return "being set up";
  return nameWait(service, nameState(whole), status);
}

/** A start or a failover that needs an administrator is not under way. */
function nameWait({ members }: NamedService, state: string, status: StatusDocument): string {
  if (state !== "starting" && state !== "failing over") return state;
  if (!findNodeWait(status)?.resources.some(({ id }) => members.includes(id))) return state;
  return status.quorate ? "waiting" : "unknown";
}

function nameState({ state, wanted, node, standstill }: ResourceStatus): string {
  if (standstill !== undefined) return standstill;
  if (wanted === "ignored") return "unmanaged";
  // The manager has not seen the resource yet, or has not yet acted on the wanted state.
  const isIdle = state === "stopped" || (state === "unknown" && node === null);
  if (isIdle) return wanted === "started" ? "starting" : "stopped";
  if (state === "started" && wanted !== "started") return "stopping";
  return STATE_WORDS[state] ?? state;
}

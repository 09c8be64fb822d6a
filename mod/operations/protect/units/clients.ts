/** What `protect` and `unprotect` tell about a service's clients, and check for them. Pure. @module */
import { CLOSED, namePort } from "../../../base/requirements/ports.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import type { Asking } from "../../calls.ts";
import { askInspector } from "../outline.ts";
import { type Plan, readUnitLayout } from "../plan.ts";

const NAMED_MAX = 8;

/** Returns the plan's lines about the ports of a new service, and about its present clients. */
export function* describeClients(plan: Plan, needs: readonly Requirement[]): Asking<string[]> {
  const { members, children } = readUnitLayout(plan);
  if (plan.before !== undefined || members.length === 0) return [];

  const notes = needs.filter((need) => need.kind === "note");
  const ports = notes.filter(({ key }) => key.startsWith(CLOSED))
    .map(({ key }) => namePort(key.slice(CLOSED.length)));
  const traffic = yield* askInspector("readTraffic", [...members, ...children], plan.address);
  const clients = firstOf(traffic.directClients, NAMED_MAX);
  return [
    ...notes.filter(({ key }) => key.startsWith("port:")).map(({ what }) => what),
    ...ports.length === 0 ? [] : [`the verdict waits for ${firstOf(ports, NAMED_MAX)}`],
    ...traffic.directClients.length === 0 ? [] : [
      `these clients use ${plan.source}'s own address, and would not follow it: ${clients}`,
    ],
    `it has never answered a client on ${plan.standby}; --prove tries that`,
  ];
}

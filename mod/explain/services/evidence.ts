/** Describes what a service's verdict rests on, and what it leaves out. None of it is a warning. Pure. @module */
import { firstOf } from "../../base/text/first_of.ts";
import { formatMillis } from "../../base/time.ts";
import type { ServiceStatus, StatusDocument } from "../../node/view.ts";

type Surroundings = Pick<StatusDocument, "at" | "resources">;

/** Returns pairs of a label and a text, each of which names at most `namedMax` paths or clients. */
export function listEvidence(
  service: ServiceStatus,
  status: Surroundings,
  namedMax = Infinity,
): (readonly [label: string, text: string])[] {
  const { stays_behind: paths = [], direct_clients: clients = [] } = service;
  return Object.entries({
    "standby": describeLastAnswer(service, status),
    "stays behind": firstOf(paths, namedMax),
    "clients of the host's own address": firstOf(clients, namedMax),
  }).filter(([, text]) => text !== "");
}

function describeLastAnswer(service: ServiceStatus, { at, resources }: Surroundings): string {
  const { name, members, inspected_by: nodes, answered_at: times } = service;
  const { node: host, protection } = resources.find(({ id }) => members.includes(id)) ?? {};
  const standby = protection?.takeover_node ?? nodes.find((node) => node !== host);
  if (!host || standby === undefined) return "";
  if (times === undefined) {
    const way = `; give it a client command with pentad protect ${name} --check`;
    return `never asked on ${standby}${members.includes(`ip:${name}`) ? way : ""}`;
  }

  const ageMs = Date.parse(at) - Date.parse(times[standby] ?? "");
  return Number.isNaN(ageMs)
    ? `never answered on ${standby}; try it with pentad protect ${name} --prove`
    : `last answered on ${standby} ${formatMillis(Math.max(0, ageMs))} ago`;
}

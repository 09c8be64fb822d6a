/** The part of a plan that describes a whole server and its source. Pure. @module */
import { deriveMac, type ServerBoot } from "../../../base/server/boot.ts";
import type { SourceLogin, SourceNetwork, Workload } from "../../../base/server/source/verbs.ts";
import { type Member, rootOf } from "../group/members.ts";
import type { Plan } from "../plan.ts";

export interface ServerDetails {
  readonly login: NonNullable<SourceLogin>;
  readonly fileSystems: readonly string[];
  readonly network: SourceNetwork;
  readonly workload: Workload;
  /** During the last copy back: the version of the resources with which the server has stopped. */
  readonly stoppedAt?: number | undefined;
}

/** As in any plan, `source` is the node that runs the service. The copied machine is in the details. */
export type ServerPlan = Plan<ServerDetails>;

/** Returns the name by which the user knows the source. */
export function nameSource({ service: { details } }: ServerPlan): string {
  return details.login.host;
}

/** Returns the server's address, with its prefix length. */
export function findServerAddress({ service }: ServerPlan): string {
  return service.details.network.addresses[0] ?? "";
}

/** Returns how a host boots the server. It has a MAC of its own, because a parked source keeps its. */
export function planBoot(plan: ServerPlan): ServerBoot {
  const { name, details: { network } } = plan.service;
  const [address = ""] = findServerAddress(plan).split("/");
  const mac = deriveMac(name, address);
  return { name, root: rootOf(plan), address, mac, innerInterface: network.interface };
}

/** Returns the resource that runs the server. */
export function planResource(plan: ServerPlan): Member {
  const { name, mac, innerInterface } = planBoot(plan);
  const properties = { address: findServerAddress(plan), mac, inner_interface: innerInterface };
  return { id: `server:${name}`, properties };
}

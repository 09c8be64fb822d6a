/** The part of a plan that describes a whole server and its source. Pure. @module */
import { deriveMac, type ServerBoot } from "../../../base/server/boot.ts";
import type { SourceLogin, SourceNetwork, Workload } from "../../../base/server/source/verbs.ts";
import { type Member, rootOf } from "../group/members.ts";
import type { Plan } from "../plan.ts";

export interface ServerDetails {
  readonly login: SourceLogin;
  /** The node whose host is the source; null if the source is another machine. */
  readonly sourceNode: string | null;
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
  return details.login?.host ?? details.sourceNode ?? "";
}

/** Returns the server's address, with its prefix length. */
export function findServerAddress({ address, service }: ServerPlan): string {
  return address ?? service.details.network.addresses[0] ?? "";
}

/** Returns how a host boots the server. It has a MAC of its own, because a parked source keeps its. */
export function planBoot(plan: ServerPlan): ServerBoot {
  const { name, details: { network, sourceNode } } = plan.service;
  const [address = "", prefix] = findServerAddress(plan).split("/");
  const mac = deriveMac(name, address);
  const boot = { name, root: rootOf(plan), address, mac, innerInterface: network.interface };
  if (network.isPortable && !network.usesDhcp && sourceNode === null) return boot;

  const gateway = network.gateways.find((each) => each.includes(":") === address.includes(":"));
  const staticNetwork = { prefix: Number(prefix), dns: network.dns, ...gateway && { gateway } };
  return { ...boot, staticNetwork };
}

/** Returns the resource that runs the server. */
export function planResource(plan: ServerPlan): Member {
  const { name, mac, innerInterface, staticNetwork } = planBoot(plan);
  const { gateway, dns = [] } = staticNetwork ?? {};
  const properties = {
    address: findServerAddress(plan),
    mac,
    inner_interface: innerInterface,
    ...staticNetwork && { addressing: "static" },
    ...gateway && { gateway },
    ...dns.length > 0 && { dns: dns.join() },
  };
  return { id: `server:${name}`, properties };
}

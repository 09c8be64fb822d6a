/** What follows from the plan of a copied server: its boot, its network and its resource. Pure. @module */
import { deriveMac, type ServerBoot, type StaticNetwork } from "../../../base/server/boot.ts";
import {
  canRenewLease,
  type NetworkSetup,
  type ServerNetwork,
} from "../../../base/server/network/setup.ts";
import type { CopyOrigin } from "../../../base/server/kept_copy.ts";
import type { ServerFiles, SourceNetwork } from "../../../base/server/source/verbs.ts";
import { resourceIn } from "../../files/definitions.ts";
import type { Cluster } from "../../operation.ts";
import { type Member, rootOf } from "../group/members.ts";
import { isWaived, type Plan, type ProtectRequest } from "../plan.ts";
import { isCopiedServer, isGuestServer, type ServerPlan } from "./plan_types.ts";

/** Returns the name by which the user knows the source. */
export function nameSource({ service: { details } }: ServerPlan): string {
  return details.login?.host ?? details.sourceNode ?? "";
}

/** Returns what tells the source from other machines. */
export function describeOrigin(plan: ServerPlan): CopyOrigin {
  const { sourceNode, network, machineHash = "" } = plan.service.details;
  return { name: nameSource(plan), isNode: sourceNode !== null, mac: network.mac, machineHash };
}

/** Returns the server's address, with its prefix length. */
export function findServerAddress({ address, service }: ServerPlan): string {
  return address ?? service.details.network.addresses[0] ?? "";
}

/** True if a node has the address of its future server, and gives it up when it is parked. */
export function handsAddressOver(plan: Plan): boolean {
  if (!isCopiedServer(plan) || plan.address === null) return false;
  return plan.service.details.network.addresses.includes(plan.address);
}

/** Returns the plan with the address that `ha set` may have given the server since. */
export function noteChangedAddress(plan: ServerPlan, cluster: Pick<Cluster, "files">): ServerPlan {
  const changedAddress = resourceIn(cluster, `server:${plan.service.name}`)?.get("address");
  if (changedAddress === undefined || changedAddress === findServerAddress(plan)) return plan;
  const details = { ...plan.service.details, changedAddress };
  return { ...plan, service: { ...plan.service, details } };
}

/** True if the server renews the source's lease, for which it needs the source's MAC. */
export function keepsLease({ service: { details }, request }: ServerPlan): boolean {
  return details.sourceNode === null && renewsLease(details.network, request);
}

/** Like {@link keepsLease}, before there is a plan. The waiver asks for a fixed address instead. */
export function renewsLease(network: SourceNetwork, request: ProtectRequest): boolean {
  if (!network.usesDhcp) return false;
  return network.isPortable || (canRenewLease(network) && !isWaived("dhcp", request));
}

/** Returns how a host boots the server. A new MAC is safer, because a switch may pin the old one. */
export function planBoot(plan: ServerPlan): ServerBoot {
  const { name, details: { network, sourceNode, guest } } = plan.service;
  const [address = ""] = findServerAddress(plan).split("/");
  const mode = chooseAddressing(plan);
  const keepsMac = keepsLease(plan) || (sourceNode === null && network.setup?.needsMac);
  return {
    name,
    root: rootOf(plan),
    address,
    mac: keepsMac ? network.mac : deriveMac(name, address),
    innerInterface: network.interface,
    ...mode === "static" && { staticNetwork: planStaticNetwork(plan) },
    ...network.setup && { network: planNetwork(plan, network.setup) },
    ...plan.request.privileged && { isPrivileged: true },
    // No service has a dot in its name, so no disk is ever mounted there.
    ...guest && { vmid: guest.vmid, root: `${rootOf(plan)}.copying` },
  };
}

/** Returns how the data worker finds the server's files. */
export function locateFiles(plan: ServerPlan): ServerFiles {
  const boot = planBoot(plan);
  return { root: boot.root, boot };
}

/** Returns how the copy is tried. No DHCP server answers there, so pentad sets a leased address. */
export function planTrialBoot(plan: ServerPlan): ServerBoot {
  return { ...planBoot(plan), ...keepsLease(plan) && { staticNetwork: planStaticNetwork(plan) } };
}

/** Returns the resource that runs the server. */
export function planResource(plan: ServerPlan): Member {
  if (isGuestServer(plan)) return { id: plan.service.resource, properties: {} };
  const { name, mac, innerInterface, staticNetwork } = planBoot(plan);
  const { gateway, dns = [] } = staticNetwork ?? {};
  const properties = {
    address: findServerAddress(plan),
    mac,
    inner_interface: innerInterface,
    ...staticNetwork && { addressing: "static" },
    ...gateway && { gateway },
    ...dns.length > 0 && { dns: dns.join() },
    ...planConfinement(plan),
  };
  return { id: `server:${name}`, properties };
}

/** A privileged server has ways out that no network gate closes. */
export function planConfinement({ request }: Pick<Plan, "request">): Member["properties"] {
  return request.privileged ? { privileges: "host" } : { network_gate: 1 };
}

/** True if a server is defined without a user namespace now, whatever its plan has said. */
export function isPrivileged(name: string, cluster: Pick<Cluster, "files">): boolean {
  return resourceIn(cluster, `server:${name}`)?.get("privileges") === "host";
}

/** Returns who sets the server's main address. */
function chooseAddressing(plan: ServerPlan): ServerNetwork["mode"] {
  const { network, sourceNode } = plan.service.details;
  if (network.isPortable && sourceNode === null) return "own";
  return keepsLease(plan) ? "lease" : "static";
}

function planNetwork(plan: ServerPlan, setup: NetworkSetup): ServerNetwork {
  const mode = chooseAddressing(plan);
  const { gateway, dns } = planStaticNetwork(plan);
  const hasMtu = !isWaived("mtu", plan.request);

  const commands = setup.commands
    .filter((command) => hasMtu || !command.startsWith("link set "))
    .flatMap((command) => mode === "static" ? yieldToGateway(command, gateway) : command);
  return { ...setup, commands, mtu: hasMtu ? setup.mtu : 0, mode, dns };
}

/** The property `gateway` decides the default route, unless that route has more than a gateway. */
function yieldToGateway(command: string, gateway: string | undefined): string[] {
  const isDefault = command.includes(` add default via ${gateway} `) &&
    !command.includes(" table ");
  if (!isDefault) return [command];
  if (!/ (src|mtu|advmss) /.test(command)) return [];
  return [command.replace(" add ", " replace ").replace(/ metric \d+/, "")];
}

function planStaticNetwork(plan: ServerPlan): StaticNetwork {
  const { gateways, dns } = plan.service.details.network;
  const [address = "", prefix] = findServerAddress(plan).split("/");
  const gateway = gateways.find((each) => each.includes(":") === address.includes(":"));
  return { prefix: Number(prefix), dns, ...gateway && { gateway } };
}

/**
 * Connects a server to its host's network, through a link that the server cannot touch:
 *
 * ```text
 * parent ── uplink (macvlan) ══ tc ══ downlink ── veth ── the server's interface
 * ```
 *
 * A macvlan inside the container would be simpler. But it answers ARP for as long as anything holds
 * its namespace, such as a frozen process or a closing socket, and its own host cannot reach it.
 *
 * @module
 */
import { formatIp, parseIp, sameNetwork } from "../../../../base/ip.ts";
import {
  listAddressCommands,
  type ServerBoot,
  serverLinks,
  type ServerStart,
} from "../../../../base/server/boot.ts";
import { run } from "../../data/programs.ts";
import { attachGateById, GATE_PRIORITY } from "../../gate/attachment.ts";
import { formatMac } from "../../net/arp_ndp.ts";
import type { LinkInfo } from "../../net/netlink.ts";
import { linkOf, readAll } from "../../net/virtual_address.ts";

export const ETHERNET_MTU = 1500;
const ANY_FRAME = ["u32", "match", "u32", "0", "0"];
/** Switches send the frames of the spanning tree protocol to this address. */
const SPANNING_TREE_GROUP = "01:80:c2:00:00:00";
const RUN_BATCH = String.raw`printf '%s\n' "$0" | "$@" -batch -`;

type Words = readonly string[];
type UplinkPlace = Pick<ServerStart, "name" | "mac" | "parent">;

/** Gives the server with this `init` process its interface, and then connects that. */
export async function connectServer(server: ServerStart, init: number): Promise<void> {
  const { uplink, downlink } = serverLinks(server.name);
  const parent = findLink(server.parent);
  const hostMac = formatMac(parent.mac);
  const mtu = readMtu(parent);

  // With the parent's MAC, the downlink shows the server the same host that other machines see.
  const outer = [downlink, "address", hostMac, "mtu", `${mtu}`];
  const addDownlink = ["link", "add", ...outer, ...describePeer(server, init, mtu)];
  await addUplink(server, { name: downlink, add: addDownlink });

  // The host's bridge would pass on a server's own spanning tree frames without having heard them.
  const keptHere = runsSpanningTree(parent) ? [hostMac, SPANNING_TREE_GROUP] : [hostMac];
  await runBatch(["tc"], [
    ...filterIngress(uplink, [["all", ...ANY_FRAME, ...sendTo("redirect", downlink)]]),
    ...filterIngress(downlink, [
      ...keptHere.map((mac) => ["all", "u32", "match", "ether", "dst", mac, "classid", "1:1"]),
      ["arp", ...ANY_FRAME, ...sendTo("mirror", uplink)],
      ["all", ...ANY_FRAME, ...sendTo("redirect", uplink)],
    ]),
  ]);

  const { gate } = server;
  const refusal = gate === undefined ? null : attachGateById(gate.program, downlink);
  if (refusal !== null && gate?.isRequired) throw new Error(refusal);

  await runBatch(["ip"], [
    ["link", "set", downlink, "up"],
    ...routeFromHost(server, parent),
    ["link", "set", uplink, "up"],
  ]);
}

/** Gives a server an interface that ends in the empty network namespace of its `supervisor`. */
export async function connectToNothing(
  server: ServerBoot,
  { init, supervisor }: { readonly init: number; readonly supervisor: number },
): Promise<void> {
  const ip = ["nsenter", "--net", `--target=${supervisor}`, "ip"];
  await run(...ip, "link", "add", "nothing", "up", ...describePeer(server, init, ETHERNET_MTU));
}

/** Configures the server's interface, unless the server does that itself. */
export async function assignStaticAddress(server: ServerBoot, init: number): Promise<void> {
  const commands = listAddressCommands(server).map(([_ip, ...words]) => words);
  if (commands.length > 0) await runBatch(["nsenter", "--net", `--target=${init}`, "ip"], commands);
}

/**
 * Creates the link that has the server's MAC on the parent's network. It stays down. A further link
 * is created by the same programs.
 */
export async function addUplink(
  server: UplinkPlace,
  further?: { readonly name: string; readonly add: Words },
): Promise<void> {
  const { uplink, bridgePort } = serverLinks(server.name);
  const parent = findLink(server.parent);
  const isBridge = parent.kind === "bridge";
  const commands = planUplink(server, parent);
  const links = isBridge ? [uplink, bridgePort] : [uplink];
  if (further !== undefined) {
    commands.unshift(further.add);
    links.push(further.name);
  }
  await runBatch(["ip"], commands);
  await disableLinkLocal(links);

  if (runsSpanningTree(parent)) {
    // A bridge does not learn the MAC of a macvlan above it, and would flood all ports with its
    // frames. This entry delivers them to the host, and ends with the port, which never comes up.
    await run("bridge", "fdb", "replace", server.mac, "dev", bridgePort, "master", "permanent");
  } else if (isBridge) await run("ip", "link", "set", bridgePort, "up");
}

/** Returns the commands of ip(8) that create the uplink, and its port if the parent is a bridge. */
function planUplink(server: UplinkPlace, parent: LinkInfo): Words[] {
  const { uplink, bridgePort, idlePeer } = serverLinks(server.name);
  const mtu = ["mtu", `${readMtu(parent)}`];
  const add = ["link", "add", uplink, "address", server.mac, ...mtu];
  const macvlan = ["allmulticast", "on", "link", parent.name, "type", "macvlan", "mode", "bridge"];
  if (parent.kind !== "bridge") return [[...add, ...macvlan]];

  // A bridge without a MAC of its own takes the lowest of its ports, which must not be this one.
  const mac = `fe:ff${server.mac.slice(5)}`;
  const port = ["type", "veth", "peer", "name", bridgePort, "address", mac, ...mtu];
  const join = ["link", "set", bridgePort, "master", parent.name];
  if (!runsSpanningTree(parent)) return [[...add, ...port], join];
  // A new port would be silent for 30 s, and then make all switches forget what they have learnt.
  return [[...add, ...macvlan], ["link", "add", idlePeer, ...mtu, ...port], join];
}

/** Runs commands of ip(8) or tc(8) in one process, until one of them fails. */
async function runBatch(program: Words, commands: readonly Words[]): Promise<void> {
  // In a batch, these characters would begin a comment or a quotation, or continue a line.
  if (commands.flat().some((word) => /[#"'\\]/.test(word))) {
    for (const words of commands) await run(...program, ...words);
    return;
  }
  const lines = commands.map((words) => words.join(" ")).join("\n");
  await run("/bin/sh", "-c", RUN_BATCH, lines, ...program);
}

/** True for a bridge on which the kernel or a daemon runs the spanning tree protocol. */
function runsSpanningTree({ name, kind }: LinkInfo): boolean {
  if (kind !== "bridge") return false;
  return Number(Deno.readTextFileSync(`/sys/class/net/${name}/bridge/stp_state`)) !== 0;
}

/** Returns the interface with this name; throws if there is none. */
export function findLink(name: string): LinkInfo {
  const link = linkOf(name);
  if (typeof link === "string") throw new Error(link);
  return link;
}

function describePeer({ innerInterface, mac }: ServerBoot, init: number, mtuMax: number): string[] {
  const settings = ["address", mac, "mtu", `${Math.min(mtuMax, ETHERNET_MTU)}`];
  return ["type", "veth", "peer", "name", innerInterface, ...settings, "netns", `${init}`];
}

function readMtu({ name }: LinkInfo): number {
  return Number(Deno.readTextFileSync(`/sys/class/net/${name}/mtu`));
}

/** Keeps the host from claiming the IPv6 addresses that belong to the links' borrowed MACs. */
async function disableLinkLocal(links: readonly string[]): Promise<void> {
  const commands = links.map((link) => ["link", "set", link, "addrgenmode", "none"]);
  // This fails if the kernel has no IPv6.
  await runBatch(["ip"], commands).catch(() => {});
}

/** Adds filters, of which the first that matches applies. The host gets what is not redirected. */
function filterIngress(link: string, filters: readonly Words[]): Words[] {
  const additions = filters.map((filter, at) => {
    const place = ["dev", link, "ingress", "priority", `${GATE_PRIORITY + 1 + at}`];
    return ["filter", "add", ...place, "protocol", ...filter];
  });
  return [["qdisc", "add", "dev", link, "ingress"], ...additions];
}

function sendTo(how: "redirect" | "mirror", link: string): readonly string[] {
  return ["action", "mirred", "egress", how, "dev", link];
}

/** Lets the host reach the server over IPv4, if they share a subnet. Otherwise a router does that. */
function routeFromHost({ name, address }: ServerStart, parent: LinkInfo): Words[] {
  const wanted = parseIp(address);
  const host = readAll("addresses");
  if (wanted?.length !== 4 || typeof host === "number") return [];

  const own = host.addresses.find((each) =>
    each.index === parent.index && sameNetwork(each.address, wanted, each.prefix)
  );
  if (own === undefined) return [];
  const { downlink } = serverLinks(name);
  return [["route", "replace", address, "dev", downlink, "src", formatIp(own.address)]];
}

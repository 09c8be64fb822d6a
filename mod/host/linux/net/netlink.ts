/**
 * Encodes and decodes rtnetlink(7) messages: linux/netlink.h, linux/rtnetlink.h,
 * linux/if_addr.h, linux/if_link.h. Numbers are in the host's byte order, which is little-endian on
 * all supported hosts.
 *
 * @module
 */
import type { SocketFilter } from "../../ffi/socket.ts";
import { concat } from "../../../base/codec/bytes.ts";

/** The netlink protocol of rtnetlink(7), from linux/netlink.h. */
export const NETLINK_ROUTE = 0;
/** The level and two options of a netlink socket, from linux/socket.h and linux/netlink.h. */
export const SOL_NETLINK = 270;
export const NETLINK_LISTEN_ALL_NSID = 8;
export const NETLINK_GET_STRICT_CHK = 12;
/** Message types and flags, from linux/netlink.h. */
const NLMSG_ERROR = 2;
const NLMSG_DONE = 3;
const NLM_F_REQUEST = 1;
const NLM_F_ACK = 4;
const NLM_F_DUMP = 0x300;
const NLM_F_DUMP_INTR = 0x10;
const NLM_F_REPLACE = 0x100;
const NLM_F_EXCL = 0x200;
const NLM_F_CREATE = 0x400;
/** Message types, from linux/rtnetlink.h. */
const RTM_NEWLINK = 16;
const RTM_GETLINK = 18;
const RTM_NEWADDR = 20;
const RTM_DELADDR = 21;
const RTM_GETADDR = 22;
/** Multicast groups, from linux/rtnetlink.h. */
const RTMGRP_LINK = 0x1;
const RTMGRP_IPV4_IFADDR = 0x10;
const RTMGRP_IPV6_IFADDR = 0x100;
/** Address attributes and flags, from linux/if_addr.h. */
const IFA_ADDRESS = 1;
const IFA_LOCAL = 2;
const IFA_BROADCAST = 4;
const IFA_CACHEINFO = 6;
const IFA_FLAGS = 8;
const IFA_TARGET_NETNSID = 10;
const IFA_F_NODAD = 0x02;
const IFA_F_DEPRECATED = 0x20;
const IFA_F_TENTATIVE = 0x40;
const IFA_F_PERMANENT = 0x80;
const IFA_F_NOPREFIXROUTE = 0x200;
const INFINITY_LIFE_TIME = 0xffffffff;
/** The flags by which the IPv6 address of a resource differs from a host's own. */
const RESOURCE_FLAGS = IFA_F_NODAD | IFA_F_DEPRECATED;
/** Interface attributes, from linux/if_link.h. */
const IFLA_ADDRESS = 1;
const IFLA_IFNAME = 3;
const IFLA_LINK = 5;
const IFLA_MASTER = 10;
const IFLA_LINKINFO = 18;
const IFLA_INFO_KIND = 1;
const IFLA_INFO_DATA = 2;
const IFLA_BOND_ACTIVE_SLAVE = 2;
const IFLA_AF_SPEC = 26;
const IFLA_LINK_NETNSID = 37;
const IFLA_TARGET_NETNSID = 46;
const IFLA_INET_CONF = 1;
const IFLA_INET6_CONF = 2;
/** The promote_secondaries setting of an interface, from linux/ip.h. */
const IPV4_DEVCONF_PROMOTE_SECONDARIES = 20;
/** Interface flags, from linux/if.h. */
const IFF_UP = 0x1;
const IFF_LOOPBACK = 0x8;
const IFF_POINTOPOINT = 0x10;
const IFF_NOARP = 0x80;
const IFF_LOWER_UP = 0x10000;
/** Address families, from bits/socket.h. */
const AF_INET = 2;
const AF_INET6 = 10;
const AF_NETLINK = 16;

const HEADER = 16;
const ATTRIBUTES_MAX = 256;

/** A network interface. */
export interface LinkInfo {
  readonly index: number;
  readonly name: string;
  /** Hardware address; empty if there is none. */
  readonly mac: Uint8Array;
  /** True if the interface is enabled and has a carrier. */
  readonly up: boolean;
  /** True if neighbours can be queried by ARP or neighbour discovery, as on Ethernet. */
  readonly neighbours: boolean;
  /** Kind of a virtual interface, such as `bridge` or `veth`; empty for hardware. */
  readonly kind: string;
  /** True if the host forwards IPv6 packets that arrive here, which makes it a router. */
  readonly routesIpv6: boolean;
  /** The index of the bridge or bond that it is a member of. */
  readonly master?: number;
  /** For a bond: the index of the member that carries its traffic, if only one does. */
  readonly activeMember?: number;
  /** The other end of a veth pair, if that is in another network namespace. */
  readonly peer?: ForeignLink;
}

/** An interface in another network namespace, which this one knows by a number. */
export interface ForeignLink {
  readonly namespace: number;
  readonly index: number;
}

/** An address on an interface. */
export interface AddressInfo {
  readonly index: number;
  readonly address: Uint8Array;
  readonly prefix: number;
  /** Set for an IPv6 address that pentad has added or renewed. */
  readonly isResource?: true;
  /** Set for an IPv6 address that has not passed duplicate address detection. */
  readonly isTentative?: true;
}

/** How long an address lasts. */
export interface Lifetime {
  /** Whole seconds, or infinity. */
  readonly seconds: number;
  /** True if an IPv6 address is to leave the route of its prefix alone. */
  readonly isRouted: boolean;
}

/** The contents of one datagram from the kernel. */
export interface NetlinkNews {
  readonly links: LinkInfo[];
  readonly addresses: AddressInfo[];
  /** 0 or an errno once the reply is complete; null while there is more to come. */
  readonly end: number | null;
  /**
   * True if something changed while the kernel was building the list, so that entries may be
   * missing.
   */
  readonly torn: boolean;
}

/** The address to which a socket is bound to receive every change of a link or an IP address. */
export function subscriberAddress(): Uint8Array<ArrayBuffer> {
  // struct sockaddr_nl { u16 family, pad; u32 pid, groups; }
  const groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR;
  return concat(u32(AF_NETLINK), u32(0), u32(groups)) as Uint8Array<ArrayBuffer>;
}

/** Builds a request for all interfaces, or for all their addresses. */
export function dumpRequest(what: "links" | "addresses", seq: number): Uint8Array<ArrayBuffer> {
  const type = what === "links" ? RTM_GETLINK : RTM_GETADDR;
  return message({ type, flags: NLM_F_REQUEST | NLM_F_DUMP, seq }, new Uint8Array(16));
}

/** Builds a request for one interface of this network namespace. */
export function namedLinkRequest(name: string, seq: number): Uint8Array<ArrayBuffer> {
  const named = attribute(IFLA_IFNAME, new TextEncoder().encode(`${name}\0`));
  const head = { type: RTM_GETLINK, flags: NLM_F_REQUEST | NLM_F_ACK, seq };
  return message(head, concat(new Uint8Array(16), named));
}

/** Builds a request for one interface of another network namespace. */
export function foreignLinkRequest(link: ForeignLink, seq: number): Uint8Array<ArrayBuffer> {
  // struct ifinfomsg { u8 family, pad; u16 type; i32 index; u32 flags, change; }
  const body = [u32(0), u32(link.index), u32(0), u32(0)];
  const target = attribute(IFLA_TARGET_NETNSID, u32(link.namespace));
  const head = { type: RTM_GETLINK, flags: NLM_F_REQUEST | NLM_F_ACK, seq };
  return message(head, concat(...body, target));
}

/** Builds a request for the addresses of such an interface. It needs a socket with strict checks. */
export function foreignAddressRequest(link: ForeignLink, seq: number): Uint8Array<ArrayBuffer> {
  // struct ifaddrmsg { u8 ifa_family, ifa_prefixlen, ifa_flags, ifa_scope; u32 ifa_index; }
  const body = [u32(0), u32(link.index)];
  const target = attribute(IFA_TARGET_NETNSID, u32(link.namespace));
  const head = { type: RTM_GETADDR, flags: NLM_F_REQUEST | NLM_F_DUMP, seq };
  return message(head, concat(...body, target));
}

/**
 * Builds a struct ifa_cacheinfo { u32 ifa_prefered, ifa_valid, cstamp, tstamp; }. An IPv6 address is
 * never preferred (RFC 4862 section 5.5.4). If a resource's address were preferred, the host would
 * choose it as the source address of new connections, because it is the newest one in its network.
 * Those connections would break when the resource moves to another node. IPv4 needs no such setting,
 * because the host chooses its oldest address.
 */
function cacheInfo(seconds: number, v4: boolean): Uint8Array {
  const valid = Math.min(seconds, INFINITY_LIFE_TIME);
  return concat(u32(v4 ? valid : 0), u32(valid), u32(0), u32(0));
}

const CHANGE_FLAGS = { add: NLM_F_CREATE | NLM_F_EXCL, renew: NLM_F_REPLACE, remove: 0 } as const;

/**
 * Builds a request to add an address to an interface, to renew its lifetime, or to remove it. Linux
 * answers the renewal of a missing address by creating it, even without `NLM_F_CREATE`.
 */
export function changeRequest(
  what: keyof typeof CHANGE_FLAGS,
  { index, address, prefix, seconds = Infinity, isRouted }: AddressInfo & Partial<Lifetime>,
  seq: number,
): Uint8Array<ArrayBuffer> {
  const v4 = address.length === 4;
  const stays = what !== "remove";
  const flags = NLM_F_REQUEST | NLM_F_ACK | CHANGE_FLAGS[what];
  // struct ifaddrmsg { u8 ifa_family, ifa_prefixlen, ifa_flags, ifa_scope; u32 ifa_index; }
  const body = new Uint8Array(8);
  body.set([v4 ? AF_INET : AF_INET6, prefix, stays && !v4 ? IFA_F_NODAD : 0, 0]);
  new DataView(body.buffer).setUint32(4, index, true);
  const attributes = [attribute(IFA_LOCAL, address), attribute(IFA_ADDRESS, address)];
  if (v4 && stays && prefix < 31) {
    attributes.push(attribute(IFA_BROADCAST, broadcastOf(address, prefix)));
  }
  if (stays && (!v4 || seconds !== Infinity)) {
    attributes.push(attribute(IFA_CACHEINFO, cacheInfo(seconds, v4)));
  }
  if (!v4 && isRouted) {
    attributes.push(attribute(IFA_FLAGS, u32(IFA_F_NODAD | IFA_F_NOPREFIXROUTE)));
  }
  return message(
    { type: stays ? RTM_NEWADDR : RTM_DELADDR, flags, seq },
    concat(body, ...attributes),
  );
}

/** The sequence number of every renewal. It is the same in both byte orders. */
export const RENEWAL_SEQ = 0xfefefefe;

/**
 * A socket filter that drops the kernel's notifications of renewals, which would wake a subscriber
 * with every heartbeat. Those of IPv6 lack the sequence number. A filter loads in network order.
 */
export const NO_RENEWALS: SocketFilter = [
  [0x28, 0, 0, 4], // load the type of the message
  [0x15, 0, 5, RTM_NEWADDR << 8], // accept the message unless it is about a new or changed address
  [0x20, 0, 0, 8], // load the sequence number
  [0x15, 4, 0, RENEWAL_SEQ], // reject a renewal
  [0x30, 0, 0, HEADER + 2], // load the flags of the address
  [0x54, 0, 0, RESOURCE_FLAGS | IFA_F_PERMANENT], // keep three of them
  [0x15, 1, 0, RESOURCE_FLAGS], // reject a resource's IPv6 address that has a lifetime
  [0x06, 0, 0, 0xffff], // accept the whole message
  [0x06, 0, 0, 0], // reject the message
];

/** Builds a request to add an interface to a bridge and enable it. */
export function joinRequest(
  { index, master }: { readonly index: number; readonly master: number },
  seq: number,
): Uint8Array<ArrayBuffer> {
  return linkRequest({ index, flags: IFF_UP }, attribute(IFLA_MASTER, u32(master)), seq);
}

/** Builds a request to enable or disable an interface. */
export function stateRequest(
  index: number,
  state: "up" | "down",
  seq: number,
): Uint8Array<ArrayBuffer> {
  const flags = state === "up" ? IFF_UP : 0;
  return linkRequest({ index, flags, change: IFF_UP }, new Uint8Array(), seq);
}

/**
 * Builds a request that makes an interface keep its other IPv4 addresses when one is removed. By
 * default, removing the first address of a subnet also removes all later ones.
 */
export function keepOthersRequest(index: number, seq: number): Uint8Array<ArrayBuffer> {
  const setting = attribute(IPV4_DEVCONF_PROMOTE_SECONDARIES, u32(1));
  const spec = attribute(IFLA_AF_SPEC, attribute(AF_INET, attribute(IFLA_INET_CONF, setting)));
  return linkRequest({ index, flags: 0 }, spec, seq);
}

/** Builds a request that sets the `flags` and `attributes` of an interface. */
function linkRequest(
  { index, flags, change = flags }: {
    readonly index: number;
    readonly flags: number;
    readonly change?: number;
  },
  attributes: Uint8Array,
  seq: number,
): Uint8Array<ArrayBuffer> {
  // struct ifinfomsg { u8 family, pad; u16 type; i32 index; u32 flags, change; }
  const body = new Uint8Array(16);
  const view = new DataView(body.buffer);
  view.setInt32(4, index, true);
  view.setUint32(8, flags, true);
  view.setUint32(12, change, true);
  const head = { type: RTM_NEWLINK, flags: NLM_F_REQUEST | NLM_F_ACK, seq };
  return message(head, concat(body, attributes));
}

/** Builds a request of any type that creates something, unless that exists. */
export function creationRequest(
  type: number,
  body: Uint8Array,
  seq: number,
): Uint8Array<ArrayBuffer> {
  return message({ type, flags: NLM_F_REQUEST | NLM_F_ACK | CHANGE_FLAGS.add, seq }, body);
}

/** Parses a datagram that answers request `seq`; null if it is malformed. */
export function readNews(bytes: Uint8Array, seq: number): NetlinkNews | null {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const links: LinkInfo[] = [];
  const addresses: AddressInfo[] = [];
  let end: number | null = null;
  let torn = false;
  // This loop terminates, because each iteration advances by at least one message header.
  for (let at = 0; at + HEADER <= bytes.length;) {
    const length = view.getUint32(at, true);
    if (length < HEADER || at + length > bytes.length) return null;
    const type = view.getUint16(at + 4, true);
    const body = bytes.subarray(at + HEADER, at + length);
    if (view.getUint32(at + 8, true) === seq) {
      if ((view.getUint16(at + 6, true) & NLM_F_DUMP_INTR) !== 0) torn = true;
      if (type === NLMSG_DONE) end = 0;
      else if (type === NLMSG_ERROR) {
        if (body.length < 4) return null;
        end = Math.abs(new DataView(body.buffer, body.byteOffset).getInt32(0, true));
      } else if (type === RTM_NEWLINK) links.push(...linkIn(body));
      else if (type === RTM_NEWADDR) addresses.push(...addressIn(body));
    }
    at += align(length);
  }
  return { links, addresses, end, torn };
}

function linkIn(body: Uint8Array): LinkInfo[] {
  // struct ifinfomsg { u8 family, pad; u16 type; i32 index; u32 flags, change; }
  if (body.length < 16) return [];
  const view = new DataView(body.buffer, body.byteOffset, body.byteLength);
  const [index, flags] = [view.getInt32(4, true), view.getUint32(8, true)];
  const attributes = attributesIn(body.subarray(16));
  const mac = attributes.get(IFLA_ADDRESS) ?? new Uint8Array();
  const mute = (flags & (IFF_LOOPBACK | IFF_NOARP | IFF_POINTOPOINT)) !== 0;
  return [{
    index,
    name: untilZero(attributes.get(IFLA_IFNAME)),
    mac: mac.slice(),
    up: (flags & IFF_UP) !== 0 && (flags & IFF_LOWER_UP) !== 0,
    neighbours: !mute && mac.length === 6,
    kind: untilZero(attributesIn(attributes.get(IFLA_LINKINFO) ?? NOTHING).get(IFLA_INFO_KIND)),
    routesIpv6: forwardsIpv6(attributes.get(IFLA_AF_SPEC) ?? NOTHING),
    ...readRelations(attributes),
  }];
}

type LinkRelations = Pick<LinkInfo, "master" | "activeMember" | "peer">;

function readRelations(attributes: ReadonlyMap<number, Uint8Array>): LinkRelations {
  const info = attributesIn(attributes.get(IFLA_LINKINFO) ?? NOTHING);
  const isBond = untilZero(info.get(IFLA_INFO_KIND)) === "bond";
  const bond = attributesIn(isBond ? info.get(IFLA_INFO_DATA) ?? NOTHING : NOTHING);

  const activeMember = readInteger(bond.get(IFLA_BOND_ACTIVE_SLAVE));
  const master = readInteger(attributes.get(IFLA_MASTER));
  const namespace = readInteger(attributes.get(IFLA_LINK_NETNSID));
  const index = readInteger(attributes.get(IFLA_LINK));
  return {
    ...(master !== null && { master }),
    ...(activeMember !== null && { activeMember }),
    ...(namespace !== null && index !== null && { peer: { namespace, index } }),
  };
}

function readInteger(bytes: Uint8Array | undefined): number | null {
  if (bytes?.length !== 4) return null;
  return new DataView(bytes.buffer, bytes.byteOffset).getInt32(0, true);
}

/** Reads DEVCONF_FORWARDING, the first of an interface's 32-bit IPv6 settings (linux/ipv6.h). */
function forwardsIpv6(families: Uint8Array): boolean {
  const ipv6 = attributesIn(families).get(AF_INET6) ?? NOTHING;
  const settings = attributesIn(ipv6).get(IFLA_INET6_CONF) ?? NOTHING;
  return settings.subarray(0, 4).some((byte) => byte !== 0);
}

const NOTHING = new Uint8Array();

/** Decodes a C string, which ends at the first zero byte. */
function untilZero(bytes: Uint8Array = NOTHING): string {
  return new TextDecoder().decode(bytes).split("\0", 1)[0] ?? "";
}

function addressIn(body: Uint8Array): AddressInfo[] {
  if (body.length < 8) return [];
  const view = new DataView(body.buffer, body.byteOffset, body.byteLength);
  const size = body[0] === AF_INET ? 4 : body[0] === AF_INET6 ? 16 : 0;
  const attributes = attributesIn(body.subarray(8));
  // On a point-to-point interface, IFA_ADDRESS is the address of the other end.
  const address = attributes.get(IFA_LOCAL) ?? attributes.get(IFA_ADDRESS);
  const prefix = body[1] ?? 0;
  if (address === undefined || address.length !== size || prefix > 8 * size) return [];
  const info = { index: view.getUint32(4, true), address: address.slice(), prefix };
  const flags = body[2] ?? 0;
  if ((flags & RESOURCE_FLAGS) === RESOURCE_FLAGS) return [{ ...info, isResource: true }];
  return [(flags & IFA_F_TENTATIVE) === 0 ? info : { ...info, isTentative: true }];
}

/**
 * Decodes a list of attributes. Each is a struct rtattr { u16 rta_len, rta_type; } and a value,
 * padded to a multiple of 4 bytes.
 */
function attributesIn(bytes: Uint8Array): Map<number, Uint8Array> {
  const found = new Map<number, Uint8Array>();
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = 0; at + 4 <= bytes.length && found.size < ATTRIBUTES_MAX;) {
    const length = view.getUint16(at, true);
    if (length < 4 || at + length > bytes.length) break;
    found.set(view.getUint16(at + 2, true) & 0x3fff, bytes.subarray(at + 4, at + length));
    at += align(length);
  }
  return found;
}

export function attribute(type: number, value: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(align(4 + value.length));
  const view = new DataView(bytes.buffer);
  view.setUint16(0, 4 + value.length, true);
  view.setUint16(2, type, true);
  bytes.set(value, 4);
  return bytes;
}

export function u32(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, value, true);
  return bytes;
}

/**
 * Encodes a message: a struct nlmsghdr { u32 len; u16 type, flags; u32 seq, pid; } and the body.
 */
function message(
  { type, flags, seq }: { type: number; flags: number; seq: number },
  body: Uint8Array,
): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(HEADER + body.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, bytes.length, true);
  view.setUint16(4, type, true);
  view.setUint16(6, flags, true);
  view.setUint32(8, seq, true);
  bytes.set(body, HEADER);
  return bytes;
}

function broadcastOf(address: Uint8Array, prefix: number): Uint8Array {
  return address.map((byte, at) => byte | (0xff >> Math.min(8, Math.max(0, prefix - 8 * at))));
}

function align(length: number): number {
  return (length + 3) & ~3;
}

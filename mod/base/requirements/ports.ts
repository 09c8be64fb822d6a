/**
 * Whether clients reach a service's ports at its address, on whichever host it runs. No socket says
 * whether its port was configured or drawn at random. So a port that may be random counts only if it
 * has come back after the restart by `protect`. Pure.
 *
 * @module
 */
import { formatIp, parseIp } from "../ip.ts";
import { isEphemeral } from "../server/source/workload.ts";
import { firstOf } from "../text/first_of.ts";
import { isFinding } from "./record.ts";
import type { Requirement } from "./requirement.ts";

/** Begins the key of a finding about a port that the plan has seen, and no inspection since. */
export const CLOSED = "closed:";
const SILENT = "ports";
const PRIVILEGED_MAX = 1023;
const NAMED_MAX = 4;
const LOOPBACK = /^127\.|^::1$/;
/** Multicast, broadcast and link-local addresses reach a service without its address. */
const ON_LINK = /^(22[4-9]|2[3-5]\d)\.|^(fe80|ff\w\w):/;

/** A socket on which a service waits for clients. */
export interface ServerSocket {
  readonly protocol: "tcp" | "udp" | "packet";
  /** `0.0.0.0` or `::` for all addresses of one family, and `*` for those of both. */
  readonly host: string;
  readonly port: number;
  readonly inode: string;
  readonly unit: string;
  readonly pids: readonly number[];
  /** The connections or bytes that the kernel has taken, and the server has not. */
  readonly queued: number;
  /** True if the kernel may have chosen its port. */
  readonly isEphemeral: boolean;
  /** For UDP on all addresses: whether it learns which one was asked. Null if that is unknown. */
  readonly learnsAddress: boolean | null;
}

export interface PortContext {
  /** The service's address, which may have a prefix. */
  readonly address: string | null;
  /** What the last inspection has recorded; null for the plan. */
  readonly recorded: readonly Requirement[] | null;
  /** The ports at the previous look, such as `tcp/80`. */
  readonly previous: readonly string[];
  readonly hasRestarted: boolean;
  /** True if its configuration or its command line names this address. */
  readonly isConfigured: (address: string) => boolean;
}

/** The addresses on which one port is open. */
interface Binding {
  /** Such as `tcp/80`. */
  readonly id: string;
  /** The sockets on all addresses, if those include the service's. */
  readonly wildcards: readonly ServerSocket[];
  readonly hasAddress: boolean;
  readonly hasLoopback: boolean;
  /** Any further addresses, which another host does not have. */
  readonly others: readonly string[];
  /** True if the server builds its own packets, and so only reserves the port. */
  readonly isRaw: boolean;
}

export function identifyPort({ protocol, port }: Pick<ServerSocket, "protocol" | "port">): string {
  return `${protocol}/${port}`;
}

/** Turns `tcp/80` into "TCP port 80". */
export function namePort(id: string): string {
  return id.toUpperCase().replace("/", " port ");
}

export function isWildcard(host: string): boolean {
  return ["*", "0.0.0.0", "::"].includes(host);
}

/** Returns an address without its prefix, spelled as sockets have it. */
export function stripPrefix(address: string | null): string | null {
  const bytes = parseIp(address?.split("/")[0] ?? "");
  return bytes && formatIp(bytes);
}

/** Returns those of the recorded ports that other hosts may reach, such as `tcp/80`. */
export function listPublicPorts(names: readonly string[]): string[] {
  const open = names.filter((name) => !/\/((\[::ffff:)?127\.|\[::1\])/.test(name));
  return [...new Set(open.map(dropHost))];
}

export function listPortNames(needs: readonly Requirement[]): string[] {
  return needs.flatMap((need) => need.kind === "port" ? [need.name] : []);
}

/** True for a finding that ends as soon as the service opens a port. */
export function awaitsPort(need: { readonly kind: string; readonly key?: string }): boolean {
  return need.key === SILENT || need.key?.startsWith(CLOSED) === true;
}

/** Returns the ports that the standby must have free, and what is wrong with them. */
export function judgePorts(all: readonly ServerSocket[], context: PortContext): Requirement[] {
  const { recorded, previous } = context;
  const address = stripPrefix(context.address);
  const known = [...listPortNames(recorded ?? []).map(dropHost), ...listAwaited(recorded ?? [])];
  // A resolver or an FTP server opens ports for a moment, and each new one would be a commit.
  const lasting = all.filter((each) =>
    each.protocol !== "packet" &&
    (previous.length === 0 || [...known, ...previous].includes(identifyPort(each)))
  );
  const fixed = lasting.filter((each) =>
    known.includes(identifyPort(each)) || !mayBeRandom(each, all)
  );
  const bindings = listBindings(fixed, all, address);
  const findings = bindings.flatMap((each) => judgeBinding(each, { ...context, address }) ?? []);

  if (recorded === null) {
    const awaited = listBindings(fixed.filter(({ host }) => !LOOPBACK.test(host)), all, address);
    const notes = awaited.map(({ id }) => reportClosed(id, "note"));
    return [...needPorts(lasting, address), ...findings, ...notes];
  }
  return [
    ...needPorts(fixed, address),
    ...findings,
    ...findClosed(all, context),
    ...noteUnchecked(lasting.filter((each) => !fixed.includes(each))),
    ...judgeLoopback(lasting, address),
  ];
}

/** Returns the ports that a service could not open without its address. */
export function listBoundPorts(all: readonly ServerSocket[], address: string | null): string[] {
  return listBindings(all, all, stripPrefix(address))
    .filter((each) => each.hasAddress && !followsInterfaces(each))
    .map(({ id }) => id);
}

function dropHost(name: string): string {
  return name.replace(/\/.*:/, "/");
}

function listAwaited(recorded: readonly Requirement[]): string[] {
  return recorded.filter(isFinding).filter(({ key }) => key.startsWith(CLOSED))
    .map(({ key }) => key.slice(CLOSED.length));
}

/** A resolver draws its ports from all numbers, and sets up only its server's socket for replies. */
function mayBeRandom(socket: ServerSocket, all: readonly ServerSocket[]): boolean {
  if (socket.isEphemeral) return true;
  if (socket.protocol !== "udp" || socket.port <= PRIVILEGED_MAX) return false;
  const isServer = ({ protocol, host, learnsAddress }: ServerSocket) =>
    protocol === "udp" && (learnsAddress === true || !(isWildcard(host) || LOOPBACK.test(host)));
  return isWildcard(socket.host) && !isServer(socket) &&
    all.some((each) => each.unit === socket.unit && isServer(each));
}

function listBindings(
  sockets: readonly ServerSocket[],
  all: readonly ServerSocket[],
  address: string | null,
): Binding[] {
  const family = address?.includes(":") ? "::" : "0.0.0.0";
  const isOpenToAll = (host: string) =>
    address === null ? isWildcard(host) : host === "*" || host === family;
  const rawUnits = all.filter(({ protocol }) => protocol === "packet").map(({ unit }) => unit);

  const unicast = sockets.filter(({ host }) => !ON_LINK.test(host));
  return [...Map.groupBy(unicast, identifyPort)].map(([id, own]) => {
    const hosts = own.map(({ host }) => host);
    return {
      id,
      wildcards: own.filter(({ host }) => isOpenToAll(host)),
      hasAddress: hosts.includes(address ?? ""),
      hasLoopback: hosts.some((host) => LOOPBACK.test(host)),
      others: hosts.filter((host) => host !== address && !isWildcard(host) && !LOOPBACK.test(host)),
      isRaw: own.some(({ protocol, unit }) => protocol === "udp" && rawUnits.includes(unit)),
    };
  });
}

/** True if the server seems to open a socket on each address that it finds, as BIND and ntpd do. */
function followsInterfaces({ wildcards, hasLoopback, others, isRaw }: Binding): boolean {
  return isRaw || (others.length > 0 && (hasLoopback || wildcards.length > 0));
}

function judgeBinding(binding: Binding, context: PortContext): Requirement | null {
  const { address, recorded, isConfigured } = context;
  const { id, wildcards, hasAddress, hasLoopback, others, isRaw } = binding;
  const key = `port:${id.replace("tcp/", "")}`;
  const port = namePort(id);
  const remedy = `let it listen ${
    address === null ? "" : `on ${address}, or `
  }on all addresses, instead`;

  if (isRaw) return null;
  const isListed = others.some(isConfigured) && (address === null || isConfigured(address));
  if (followsInterfaces(binding) && !isListed) {
    if (hasAddress || address === null) return null;
    const what = `it listens on ${port} of single addresses, which must include ${address} ` +
      "after its restart";
    if (recorded === null) return { kind: "note", key, what, remedy };
  }
  if (hasAddress) {
    const what = `it also listens on ${port} of its host's own address, which no other host has`;
    return others.length > 0 ? { kind: "doubt", key, what, remedy } : null;
  }
  if (wildcards.length > 0) {
    return address === null || id.startsWith("tcp") ? null : judgeReplies(binding, address);
  }
  if (hasLoopback && others.length === 0) return null;

  const place = others.length > 0 ? "its host's own address" : "another address family";
  const lack = address === null ? "which no other host has" : `but not of ${address}`;
  return { kind: "unreplicated", key, what: `it listens on ${port} of ${place}, ${lack}`, remedy };
}

/** Unless a server names the source of a reply, the kernel takes the host's own address. */
function judgeReplies({ id, wildcards }: Binding, address: string): Requirement | null {
  if (wildcards.every(({ learnsAddress }) => learnsAddress)) return null;
  const isKnown = wildcards.some(({ learnsAddress }) => learnsAddress === false);
  return {
    kind: isKnown ? "unreplicated" : "doubt",
    key: `replies:${id}`,
    what: `any replies from its ${namePort(id)} ${isKnown ? "leave" : "may leave"} from its ` +
      `host's own address, and a client that has asked ${address} drops those`,
    remedy: `let it listen on ${address} alone, or reply from the address that was asked`,
  };
}

/** On another host, the service's address takes the place of this host's own. */
function needPorts(sockets: readonly ServerSocket[], address: string | null): Requirement[] {
  return sockets.flatMap(({ protocol, host, port }) => {
    const place = isWildcard(host) ? "*" : LOOPBACK.test(host) ? host : address;
    if (place === null || ON_LINK.test(host)) return [];
    const name = `${protocol}/${place.includes(":") ? `[${place}]` : place}:${port}`;
    return [{ kind: "port", name }];
  });
}

/** Once a port has been open, its administrator may close it. But a server without any is of no use. */
function findClosed(all: readonly ServerSocket[], context: PortContext): Requirement[] {
  const recorded = context.recorded ?? [];
  const kind = context.hasRestarted ? "doubt" : "unreplicated";
  const open = all.map(identifyPort);
  const closed = listAwaited(recorded).filter((id) => !open.includes(id))
    .map((id) => reportClosed(id, kind));
  const usual = listPortNames(recorded).find((name) => !isEphemeral(dropHost(name)));
  const isStarting = context.hasRestarted && closed.length > 0;
  if (all.length > 0 && !isStarting) return closed;

  const ports = recorded.filter((need) => need.kind === "port");
  if (closed.length > 0 || usual === undefined) return [...ports, ...closed];
  const what = `it no longer listens on any port, such as ${usual}`;
  return [...ports, { kind, key: SILENT, what, remedy: "see its log, and restart it" }];
}

function reportClosed(id: string, kind: "note" | "doubt" | "unreplicated"): Requirement {
  const what = `it has not opened ${namePort(id)} since it was protected`;
  return { kind, key: CLOSED + id, what, remedy: "wait for its start, or see its log" };
}

/** The text names no port of UDP, where a busy resolver always has some. */
function noteUnchecked(sockets: readonly ServerSocket[]): Requirement[] {
  const names = sockets.filter(({ host }) => !LOOPBACK.test(host))
    .map((each) => each.protocol === "tcp" ? namePort(identifyPort(each)) : "a UDP port");
  if (names.length === 0) return [];
  return [{
    kind: "note",
    key: "random-ports",
    what: "ports that seem to be chosen at random are not checked: " +
      firstOf([...new Set(names)].sort(), NAMED_MAX),
    remedy: "nothing; if clients use one, give pentad protect a --check that does too",
  }];
}

function judgeLoopback(sockets: readonly ServerSocket[], address: string | null): Requirement[] {
  const isLocal = sockets.length > 0 && sockets.every(({ host }) => LOOPBACK.test(host));
  if (address === null || !isLocal) return [];
  return [{
    kind: "advice",
    key: "loopback",
    what: `it listens only on loopback, so no client reaches it at ${address}`,
    remedy: `let it listen on ${address}, or on all addresses`,
  }];
}

/**
 * Findings about the addresses of this node and the network paths to the other nodes. Pure.
 *
 * @module
 */
import { hostOf, isWildcard } from "../../base/address.ts";
import { parseIp } from "../../base/ip.ts";
import type { Settings } from "../../base/settings.ts";
import { type Finding, ill, well } from "./finding.ts";

/** An address of a network interface of this host. */
export interface InterfaceAddress {
  readonly name: string;
  readonly address: string;
}

/** The test results for one network path to another node. */
export interface WayFacts {
  /** The path as text, such as `nodeB over 192.0.2.2`. */
  readonly way: string;
  /** True if a small packet was answered. */
  readonly answers: boolean;
  /** True if an unfragmented packet of the size of the largest heartbeat was answered. */
  readonly wide: boolean;
  /**
   * The size in bytes of the largest packet that this host sends on the path, and of the largest
   * that gets through; null if they were not measured.
   */
  readonly size?: { readonly sends: number; readonly takes: number } | null;
}

/**
 * The smallest MTU that heartbeats need: a heartbeat is a datagram of at most 1452 bytes, plus 48
 * bytes for the IPv6 and UDP headers.
 */
const MTU_MIN = 1500;

/** Warns if the node has a default host name such as `localhost`, which does not identify it. */
export function nameFindings(name: string, cluster: { readonly name: string } | null): Finding[] {
  if (!isAnybody(name)) return [];
  const what = `this node is called "${name}", which is a generic default host name`;
  const fix = cluster === null
    ? 'set "name" in the settings, then run systemctl restart pentad'
    : `run pentad node rename ${name} NAME`;
  return [ill("warn", "name", what, fix)];
}

/** True for the default names of hosts that have not been named yet. */
export function isAnybody(name: string): boolean {
  return /^(localhost|ip6-localhost)(\.|$)/i.test(name);
}

/** Checks the addresses of this node in its settings. */
export function addressFindings(
  settings: Pick<Settings, "links" | "peer" | "bind">,
  interfaces: readonly InterfaceAddress[],
  mtus: ReadonlyMap<string, number>,
): Finding[] {
  const { bind } = settings;
  const links = bind.links.map((bound, at) => ownAddress(bound, settings.links[at] ?? bound));
  const found: Finding[] = [];
  const used = new Map<string, string[]>();
  for (const address of new Set([...links, ownAddress(bind.peer, settings.peer)])) {
    const host = hostOf(address);
    if (parseIp(host) === null) {
      const what =
        `"${address}" is a host name: without a name server, the other nodes cannot find this one`;
      found.push(ill("warn", "address", what, "use the IP address in the settings"));
      continue;
    }
    const at = interfaces.find((each) => sameHost(each.address, host));
    if (at === undefined) {
      const what = `"${address}" is not an address of this host`;
      const fix = "see ip addr, and correct the address in the settings";
      found.push(
        address === bind.peer || bind.links.includes(address)
          ? ill("fail", "address", what, `${fix}; behind NAT, add the local addresses as "bind"`)
          : ill("warn", "address", what, `unless a router forwards it to this host, ${fix}`),
      );
      continue;
    }
    found.push(well("address", `"${address}" is on ${at.name}`));
    if (links.includes(address)) used.set(at.name, [...used.get(at.name) ?? [], address]);
  }
  for (const [name, addresses] of used) {
    if (addresses.length > 1) {
      const what = `${addresses.join(" and ")} are both on ${name}: they would fail together`;
      found.push(ill("warn", "links", what, "give the second link its own interface"));
    }
    const mtu = mtus.get(name) ?? MTU_MIN;
    if (mtu >= MTU_MIN) continue;
    const what = `the MTU of ${name} is ${mtu}, but a heartbeat can be up to ${MTU_MIN} bytes long`;
    found.push(ill("fail", "mtu", what, `run ip link set ${name} mtu ${MTU_MIN}`));
  }
  return found;
}

/**
 * The address to check: the one that this host listens on, unless that is a wildcard or the other
 * nodes are given a host name.
 */
function ownAddress(bound: string, advertised: string): string {
  return isWildcard(hostOf(bound)) || parseIp(hostOf(advertised)) === null ? advertised : bound;
}

/**
 * Compares the name and addresses in this node's settings with those in the cluster spec. They can
 * differ, because a member needs a quorum to announce new addresses; until it does, the other
 * members use its old addresses and do not hear from it.
 */
export function knownFindings(
  settings: { readonly name: string; readonly links: readonly string[]; readonly peer: string },
  known: { readonly name: string; readonly links: readonly string[]; readonly peer: string },
  quorate: boolean,
): Finding[] {
  const found: Finding[] = [];
  const text = ({ links, peer }: typeof known) => `${links.join(" ")}, peer ${peer}`;
  if (text(settings) !== text(known)) {
    const what = `the settings specify ${text(settings)}, but the cluster uses ${
      text(known)
    } for this node`;
    const { links, peer } = settings;
    const fix = quorate
      ? "run pentad node readdress on this node"
      : `on a member that has a quorum, run pentad node readdress ${known.name} --link ` +
        `${links.join(" ")} --peer ${peer}`;
    found.push(ill("fail", "known-address", what, fix));
  }
  if (settings.name !== known.name) {
    const what =
      `this node is named "${settings.name}" in the settings, but "${known.name}" in the cluster`;
    const fix = `set "name": "${known.name}" in the settings`;
    found.push(ill("warn", "known-name", what, fix));
  }
  return found.length > 0
    ? found
    : [well("known", "the name and addresses in the settings match those in the cluster")];
}

/** Reports the test results for the network paths to the other members. */
export function wayFindings(ways: readonly WayFacts[]): Finding[] {
  return ways.map(({ way, answers, wide, size = null }) => {
    if (wide && size !== null && size.takes < size.sends) {
      const { sends, takes } = size;
      const what =
        `${way} carries packets of up to ${takes} bytes, but this host sends up to ${sends}: ` +
        "SSH, migrations and storage hang on this path (pentad itself sends smaller packets)";
      const fix =
        `set the same MTU on both hosts and on every switch between them: ${sends}, or ${takes}`;
      return ill("warn", "mtu", what, fix);
    }
    if (wide) return well("way", `${way} responds to pings as large as the largest heartbeat`);
    if (!answers) {
      const fix = "the host is off, or a firewall blocks ping; check its links in pentad status";
      return ill("warn", "way", `${way} does not answer ping`, fix);
    }
    const what = `${way} responds only to small packets: large heartbeats would be lost`;
    return ill(
      "fail",
      "mtu",
      what,
      "set an MTU of 1500 or more on both hosts and on every switch between them",
    );
  });
}

function sameHost(one: string, other: string): boolean {
  const [a, b] = [parseIp(one.split("%")[0] ?? ""), parseIp(other)];
  return a !== null && b !== null && JSON.stringify(a) === JSON.stringify(b);
}

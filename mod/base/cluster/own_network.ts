/**
 * A dedicated network for large transfers between nodes: `migration: network=…` in
 * `datacenter.cfg`, as in Proxmox VE. Also tells private networks from public ones.
 *
 * @module
 */
import { parseAddress } from "../address.ts";
import { parseIp, sameNetwork } from "../ip.ts";
import { propertyIn } from "../text/property_string.ts";
import type { Member } from "./cluster.ts";

/** A network such as `10.1.0.0/24`. */
export interface OwnNetwork {
  readonly address: Uint8Array;
  readonly prefix: number;
}

/** Parses a network in CIDR notation; null if it is invalid. */
export function parseNetwork(text: string): OwnNetwork | null {
  const [, host = "", digits = ""] = /^([0-9A-Fa-f:.]+)\/(\d{1,3})$/.exec(text) ?? [];
  const address = parseIp(host);
  const prefix = Number(digits);
  return address === null || prefix < 1 || prefix > 8 * address.length ? null : { address, prefix };
}

export function isInNetwork(host: string, { address, prefix }: OwnNetwork): boolean {
  const bytes = parseIp(host);
  return bytes !== null && sameNetwork(bytes, address, prefix);
}

/** What the internet does not route (RFC 6890). */
const UNROUTED = [
  "10.0.0.0/8 172.16.0.0/12 192.168.0.0/16 fc00::/7 fec0::/10",
  // Carrier-grade NAT, which Tailscale uses too.
  "100.64.0.0/10",
  "0.0.0.0/8 127.0.0.0/8 169.254.0.0/16 240.0.0.0/4 ::/127 fe80::/10",
  // Documentation and benchmarks.
  "192.0.2.0/24 198.51.100.0/24 203.0.113.0/24 198.18.0.0/15 2001:db8::/32 3fff::/20 2001:2::/48",
].join(" ").split(" ").flatMap((text) => parseNetwork(text) ?? []);

export const LINK_REMEDY = "connect the hosts by a private network or WireGuard " +
  "(docs/reference/encryption.md), and run pentad storage link INTERFACE";

/** False for a host name, which says nothing about its network. */
export function isPublicAddress(text: string): boolean {
  const host = text.replace(/^::ffff:(?=\d+\.)/i, "");
  return parseIp(host) !== null && !UNROUTED.some((network) => isInNetwork(host, network));
}

/** Returns the migration network configured in `datacenter.cfg`; null if there is none. */
export function migrationNetworkIn(datacenter: string): OwnNetwork | null {
  const setting = /^\s*migration\s*:(.*)$/im.exec(datacenter)?.[1] ?? "";
  return parseNetwork(propertyIn(setting, "network") ?? "");
}

/** Returns a member's address in a network; null if it has no link there. */
export function hostIn(
  network: OwnNetwork,
  { peer, links }: Pick<Member, "peer" | "links">,
): string | null {
  return [peer, ...links].map((each) => parseAddress(each)?.hostname ?? "").find((host) =>
    isInNetwork(host, network)
  ) ?? null;
}

/**
 * Returns the address that each of `members` uses for large transfers: its address in `network` if
 * they all have one there, otherwise its regular address.
 */
export function transferHosts(
  network: OwnNetwork | null,
  members: readonly Pick<Member, "peer" | "links">[],
): readonly (string | null)[] {
  const own = network === null ? [] : members.map((member) => hostIn(network, member));
  return own.length > 0 && own.every((host) => host !== null)
    ? own
    : members.map(({ peer }) => parseAddress(peer)?.hostname ?? null);
}

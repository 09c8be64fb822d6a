/**
 * A dedicated network for large transfers between nodes: `migration: network=…` in
 * `datacenter.cfg`, as in Proxmox VE. A node can only use an address that it has announced to the
 * cluster, so it needs a link on that network.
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

/** Returns the migration network configured in `datacenter.cfg`; null if there is none. */
export function migrationNetworkIn(datacenter: string): OwnNetwork | null {
  const setting = /^\s*migration\s*:(.*)$/im.exec(datacenter)?.[1] ?? "";
  return parseNetwork(propertyIn(setting, "network") ?? "");
}

/** Returns a member's address in a network; null if it has no link there. */
export function hostIn(
  { address, prefix }: OwnNetwork,
  { peer, links }: Pick<Member, "peer" | "links">,
): string | null {
  return [peer, ...links].map((each) => parseAddress(each)?.hostname ?? "").find((host) => {
    const bytes = parseIp(host);
    return bytes !== null && sameNetwork(bytes, address, prefix);
  }) ?? null;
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

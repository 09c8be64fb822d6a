/** Finds this host's name, and the address by which other hosts reach it. @module */
import { toHex } from "../../../base/codec/bytes.ts";
import { parseIp } from "../../../base/ip.ts";
import { readableText } from "../fs/readable.ts";

/** The kernel's host name: gethostname(2). */
export function hostName(): string {
  return Deno.hostname();
}

/** What the kernel reports about addresses and routes: proc(5), in /proc/net. */
export interface NetworkFacts {
  readonly interfaces: readonly Pick<Deno.NetworkInterfaceInfo, "name" | "family" | "address">[];
  readonly route: string;
  readonly ipv6_route: string;
  readonly if_inet6: string;
}

/**
 * Flags for temporary and deprecated addresses: IFA_F_TEMPORARY and IFA_F_DEPRECATED from
 * linux/if_addr.h.
 */
const PASSING = 0x21;
/** Route flags, from linux/route.h. */
const RTF_UP = 0x1;
const RTF_REJECT = 0x200;

/** Returns the address by which other hosts reach this one; null if there is none. */
export function hostAddress(): string | null {
  const text = (name: string) => readableText(`/proc/net/${name}`) ?? "";
  const [route, ipv6_route, if_inet6] = ["route", "ipv6_route", "if_inet6"].map(text);
  const interfaces = Deno.networkInterfaces();
  return addressIn({
    interfaces,
    ...{ route: route ?? "", ipv6_route: ipv6_route ?? "", if_inet6: if_inet6 ?? "" },
  });
}

/**
 * Returns the first address of the interface that the default route uses, IPv4 before IPv6;
 * otherwise the first one that is neither loopback nor link-local. Skips temporary addresses, and
 * deprecated ones (such as those that pentad adds for resources), which the host does not use for
 * outgoing connections.
 */
export function addressIn({ interfaces, route, ipv6_route, if_inet6 }: NetworkFacts) {
  const candidates = listLasting({ interfaces, if_inet6 });
  const leaving = defaultInterface(route);
  const leaving6 = defaultInterface6(ipv6_route);
  const first = candidates.find(({ name, family }) => name === leaving && family === "IPv4") ??
    candidates.find(({ name, family }) => name === leaving6 && family === "IPv6") ??
    candidates[0];
  return first?.address ?? null;
}

/** Returns the addresses that other hosts may be able to use. */
export function listHostAddresses(): NetworkFacts["interfaces"] {
  const if_inet6 = readableText("/proc/net/if_inet6") ?? "";
  return listLasting({ interfaces: Deno.networkInterfaces(), if_inet6 });
}

function listLasting({ interfaces, if_inet6 }: Pick<NetworkFacts, "interfaces" | "if_inet6">) {
  const passing = if_inet6.split("\n").map((line) => line.trim().split(/\s+/))
    .filter(([, , , , flags = ""]) => (Number.parseInt(flags, 16) & PASSING) !== 0)
    .map(([address]) => address);
  return interfaces.filter(({ address }) =>
    !/^(127\.|169\.254\.|::1$|fe80:)/i.test(address) &&
    !passing.includes(toHex(parseIp(address) ?? new Uint8Array(0)))
  );
}

/** Returns the interface of the IPv4 default route, whose destination and mask are zero. */
function defaultInterface(text: string): string | null {
  for (const line of text.split("\n").slice(1)) {
    const [name, destination, , , , , , mask] = line.split("\t");
    if (destination === "00000000" && mask === "00000000") return name ?? null;
  }
  return null;
}

/**
 * Returns the interface of the IPv6 default route with the lowest metric. Default routes that only
 * reject packets do not count.
 */
function defaultInterface6(text: string): string | null {
  const routes = text.split("\n").map((line) => line.trim().split(/\s+/))
    .filter(([destination = "", length]) => /^0{32}$/.test(destination) && length === "00")
    .map((fields) => ({
      metric: Number.parseInt(fields[5] ?? "", 16),
      flags: Number.parseInt(fields[8] ?? "", 16),
      name: fields[9] ?? null,
    }))
    .filter(({ flags }) => (flags & (RTF_UP | RTF_REJECT)) === RTF_UP)
    .sort((a, b) => a.metric - b.metric);
  return routes[0]?.name ?? null;
}

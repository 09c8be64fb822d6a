/** Reads the definition of a whole server. Pure. @module */
import { parseIp } from "../../../base/ip.ts";
import { MOUNTS_FOLDER } from "../../../base/requirements/places.ts";
import {
  deriveMac,
  INNER_INTERFACE,
  type ServerBoot,
  type StaticNetwork,
} from "../../../base/server/boot.ts";
import type { IpAction } from "../action.ts";
import { ipKind } from "../ip/kind.ts";
import type { WrittenProperties } from "../resource_kind.ts";

/** A machine's files, which boot as a system container. */
export interface ServerAction extends ServerBoot {
  readonly kind: "server";
  /** The host's interface; if null, the one in the subnet of the address. */
  readonly interface: string | null;
}

declare module "../action.ts" {
  interface Actions {
    server: ServerAction;
  }
}

const UNICAST_MAC = /^(?!(00:){5}00)[0-9a-f][02468ace](:[0-9a-f]{2}){5}$/;

/** Parses the resource `server:name`, or returns an error message. */
export function readServer(name: string, properties: WrittenProperties): ServerAction | string {
  if (!properties.has("address")) return 'the property "address" is missing';
  if (properties.get("recover_on") === "storage") {
    return "a server cannot have recover_on=storage, because its address does not expire";
  }
  const place = ipKind.read(name, properties);
  if (typeof place === "string") return place;

  const mac = properties.get("mac")?.toLowerCase() ?? deriveMac(name, place.address);
  if (!UNICAST_MAC.test(mac)) return `"${mac}" is not a unicast MAC address`;
  const innerInterface = properties.get("inner_interface") ?? "eth0";
  if (!INNER_INTERFACE.test(innerInterface)) {
    return `"${innerInterface}" is not a valid interface name`;
  }
  const staticNetwork = readStaticNetwork(place, properties);
  if (typeof staticNetwork === "string") return staticNetwork;
  const privileges = properties.get("privileges") ?? "none";
  if (privileges !== "none" && privileges !== "host") {
    return `privileges "${privileges}" is neither none nor host`;
  }

  return {
    kind: "server",
    name,
    root: `${MOUNTS_FOLDER}/${name}`,
    address: place.address,
    interface: place.interface,
    mac,
    innerInterface,
    ...(staticNetwork && { staticNetwork }),
    ...(privileges === "host" && { isPrivileged: true }),
  };
}

/** Returns why a gate does not silence a server with these settings; null if it does. */
export function findServerExit({ isPrivileged }: ServerAction): string | null {
  return isPrivileged ? "it is a privileged server" : null;
}

function readStaticNetwork(
  { address, prefix }: IpAction,
  properties: WrittenProperties,
): StaticNetwork | string | null {
  const mode = properties.get("addressing") ?? "own";
  const gateway = properties.get("gateway");
  const dns = properties.get("dns")?.split(",") ?? [];
  if (mode === "own") {
    return gateway === undefined && dns.length === 0
      ? null
      : '"gateway" and "dns" need addressing=static';
  }

  if (mode !== "static") return `addressing "${mode}" is neither own nor static`;
  if (prefix === null) return "with addressing=static, the address needs its prefix length";
  if (gateway !== undefined && parseIp(gateway)?.length !== parseIp(address)?.length) {
    return `the gateway "${gateway}" is not an address of the same family as ${address}`;
  }
  const invalid = dns.find((each) => parseIp(each) === null);
  if (invalid !== undefined) return `"${invalid}" is not an IPv4 or IPv6 address`;
  return { prefix, dns, ...(gateway !== undefined && { gateway }) };
}

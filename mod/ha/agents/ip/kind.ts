/** The kind `ip`: an address that moves between nodes. @module */
import { formatIp, isHostAddress, parseIp } from "../../../base/ip.ts";
import { PROBE_MS } from "../../../base/probe_history.ts";
import type { IpAction } from "../action.ts";
import type { Property } from "../property.ts";
import type { ResourceKind, WrittenProperties } from "../resource_kind.ts";
import { IpDriver } from "./ip_driver.ts";
import { readProvider } from "./provider.ts";
import { inspectIp } from "./readiness.ts";

/** Maximum length of an interface name: IFNAMSIZ from linux/if.h, less the terminating NUL. */
const INTERFACE_MAX = 15;
const PORT_MAX = 65_535;

/** The property `address`, which a server has too. */
export const ADDRESS: Property = {
  type: "text",
  description: "ip, server: the address; default for ip: the name of the resource",
  option: { flags: "--address <ip[/prefix]>" },
  appliesAtStart: true,
};

/** The property `interface`, which a server has too. */
export const INTERFACE: Property = {
  type: "text",
  description: "ip, server: network interface; default: the interface on the same network",
  option: { flags: "--interface <name>" },
  appliesAtStart: true,
};

export const ipKind: ResourceKind<IpAction> = {
  name: "ip",
  summary: "address",
  position: 2,
  properties: {
    address: ADDRESS,
    cidr: {
      type: "integer",
      min: 1,
      max: 128,
      description: "ip: prefix length in bits",
      option: { flags: "--cidr <bits>" },
      appliesAtStart: true,
    },
    interface: INTERFACE,
    provider: {
      type: "text",
      description: "ip: the command that has a provider route the address to this host, or " +
        "ocf:PROVIDER:TYPE and its NAME=VALUE parameters",
      option: { flags: "--provider <text>" },
      isCommand: true,
    },
    check: {
      type: "text",
      description: "ip: the shell command with which another node asks the protected service here",
    },
    reach_port: {
      type: "integer",
      min: 0,
      max: PORT_MAX,
      description: "ip: the TCP port at which the other nodes test the address if pings are " +
        "dropped; 0: no test",
      option: { flags: "--reach-port <port>" },
    },
  },
  timeouts: { start: 10_000, stop: 10_000, monitor: 20_000 },
  feature: null,
  read: readIp,
  startSettings: (action) => [action.address, action.prefix, action.interface],
  identity: ({ address }) => [address],
  endpoint: ({ address, prefix }) => prefix === null ? address : `${address}/${prefix}`,
  inspect: inspectIp,
  prepareMs: ({ probe }) => probe ? PROBE_MS : 0,
  freezeTarget: () => ({ by: "nothing" }),
  driver: (ports) => new IpDriver(ports),
  isAdoptable: true,
};

function readIp(name: string, properties: WrittenProperties): IpAction | string {
  const given = properties.get("address") ?? name;
  const [text = "", suffix, more] = given.split("/");
  const bytes = parseIp(text);
  if (bytes === null || more !== undefined) return `"${given}" is not an IPv4 or IPv6 address`;
  if (!isHostAddress(bytes)) return `"${text}" is not a valid host address`;
  const cidr = properties.get("cidr") ?? suffix;
  const prefix = cidr === undefined ? null : Number(cidr);
  const fine = cidr === undefined || /^\d{1,3}$/.test(cidr);
  if (!fine || (prefix !== null && (prefix < 1 || prefix > 8 * bytes.length))) {
    return `"${cidr}" is not a prefix length from 1 to ${8 * bytes.length}`;
  }
  if (suffix !== undefined && suffix !== cidr) {
    return `the address ends with "/${suffix}", but cidr is ${cidr}`;
  }
  const on = properties.get("interface") ?? null;
  if (on !== null && (on.length > INTERFACE_MAX || !/^[^\s/]+$/.test(on) || /^\.{1,2}$/.test(on))) {
    return `"${on}" is not a valid interface name`;
  }
  const [step, port] = [properties.get("provider"), properties.get("reach_port")];
  const provider = step === undefined ? undefined : readProvider(step);
  if (typeof provider === "string") return provider;
  if (port !== undefined && !(/^\d+$/.test(port) && Number(port) <= PORT_MAX)) {
    return `reach_port "${port}" is not a number from 0 to ${PORT_MAX}`;
  }
  // With `recover_on=storage`, the previous node is only locked out of the disks and may still hold
  // the IP address, so do not probe for duplicate addresses. A provider's network may answer any probe.
  const probe = properties.get("recover_on") !== "storage" && provider === undefined;
  const check = properties.get("check");
  return {
    kind: "ip",
    address: formatIp(bytes),
    prefix,
    interface: on,
    probe,
    ...(provider && { provider }),
    ...(check && { check }),
    ...(port !== undefined && { reachPort: Number(port) }),
  };
}

/** Watches keepalived on this host. keepalived reveals only the local host's state. @module */
import { parseIp } from "../../../base/ip.ts";
import type { Observer } from "./observer.ts";

/** Where keepalived stores its process ID while it runs. */
const PID_FILES: readonly string[] = ["/run/keepalived.pid", "/run/keepalived/keepalived.pid"];

/** Returns the canonical form of an IP address. */
export function addressName(address: string): string {
  return parseIp(address)?.join(".") ?? address;
}

/** Returns an observer that reports which of the IP `addresses` this host currently has. */
export function keepalivedObserver(node: string, addresses: readonly string[]): Observer {
  return {
    needsPrograms: false,
    async look() {
      const here = new Set(Deno.networkInterfaces().map((each) => addressName(each.address)));
      const there = await Promise.all(
        PID_FILES.map((path) => Deno.stat(path).then(() => true, () => false)),
      );
      return {
        nodes: { [node]: there.includes(true) ? "online" : "idle" },
        services: Object.fromEntries(
          addresses.map(addressName).map((each) => [each, here.has(each) ? [node] : []]),
        ),
        isQuorate: true,
      };
    },
  };
}

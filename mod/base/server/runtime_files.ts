/**
 * Adapts a machine's system to a container, through files in its /run. Its own files stay as they
 * are, so they still boot on a machine. Most units for hardware skip a container by themselves. Pure.
 *
 * @module
 */
import type { ServerBoot } from "./boot.ts";

/** There is no root device and no terminal, and the copy of a node must not act as that node. */
const HOST_UNITS = [
  "systemd-remount-fs.service",
  "console-getty.service",
  "pentad.service",
  "pentad-witness.service",
  "drbd.service",
];

const NETWORK_MANAGERS = [
  "networking.service",
  "ifupdown-wait-online.service",
  "systemd-networkd.service",
  "systemd-networkd.socket",
  "systemd-networkd-persistent-storage.service",
  "systemd-networkd-wait-online.service",
  "NetworkManager.service",
  "NetworkManager-wait-online.service",
  "dhcpcd.service",
];

/** Unlike a mask, a condition fails neither the units that require this one nor a package's script. */
const SKIP = "[Unit]\nConditionVirtualization=!container\n";

/** Returns the text of each file, by its path below /run/systemd. */
export function listRuntimeFiles(server: ServerBoot): ReadonlyMap<string, string> {
  const { innerInterface, staticNetwork } = server;
  const skipped = staticNetwork === undefined ? HOST_UNITS : [...HOST_UNITS, ...NETWORK_MANAGERS];
  const files = new Map(skipped.map((unit) => [dropInPath(unit), SKIP]));

  if (staticNetwork === undefined) {
    // On a machine, udev brings up an interface with `allow-hotplug`.
    const command = `-/sbin/ifup --allow=hotplug ${innerInterface}`;
    files.set(dropInPath("networking.service"), `[Service]\nExecStart=${command}\n`);
  } else if (staticNetwork.dns.length > 0) {
    files.set("resolved.conf.d/pentad.conf", `[Resolve]\nDNS=${staticNetwork.dns.join(" ")}\n`);
  }
  return files;
}

function dropInPath(unit: string): string {
  return `system/${unit}.d/pentad-server.conf`;
}

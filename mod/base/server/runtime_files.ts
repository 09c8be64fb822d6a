/**
 * Adapts a machine's system to a container, through files in its /run. Its own files stay as they
 * are, so they still boot on a machine. Most units for hardware skip a container by themselves. Pure.
 *
 * @module
 */
import { listAddressCommands, type ServerBoot } from "./boot.ts";
import { UNIT_DIRECTORY } from "./source/parking.ts";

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

/** In LXC, a container has the capability that these test for, and still cannot mount them. */
const KERNEL_MOUNTS = ["sys-kernel-config.mount", "sys-kernel-debug.mount"];
const NAME_SERVERS = "resolved.conf.d/pentad.conf";
const NETWORK_UNIT = "pentad-server-network.service";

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
    files.set(NAME_SERVERS, `[Resolve]\nDNS=${staticNetwork.dns.join(" ")}\n`);
  }
  return files;
}

/**
 * Returns the same for a container of Proxmox VE, which must boot without pentad. The paths are below
 * {@link UNIT_DIRECTORY}, which no copy touches. For a trial, it makes an interface that leads nowhere.
 */
export function listGuestFiles(server: ServerBoot, isTrial: boolean): ReadonlyMap<string, string> {
  const files = new Map(listRuntimeFiles(server));
  files.delete(dropInPath("console-getty.service"));
  for (const unit of KERNEL_MOUNTS) files.set(dropInPath(unit), SKIP);
  files.set(nameOriginMark(server), "pentad unprotect recognizes the server by this file.\n");

  const peer = `peer name ${server.innerInterface} address ${server.mac}`;
  const commands = [
    ...isTrial ? [`ip link add nothing up arp off type veth ${peer}`] : [],
    ...listAddressCommands(server).map((words) => words.join(" ")),
  ];
  if (files.has(NAME_SERVERS)) {
    commands.push(`install -Dm644 ${UNIT_DIRECTORY}/${NAME_SERVERS} /run/systemd/${NAME_SERVERS}`);
  }
  if (commands.length > 0) {
    files.set(dropInPath("sysinit.target"), `[Unit]\nWants=${NETWORK_UNIT}\n`);
    files.set(NETWORK_UNIT, renderNetworkUnit(commands));
  }
  return new Map([...files].map(([path, text]) => [path.replace(/^system\//, ""), text]));
}

/** Returns the name of the file that tells this server's root from that of any other container. */
export function nameOriginMark({ mac }: ServerBoot): string {
  return `pentad-origin-${mac.replaceAll(":", "")}`;
}

function renderNetworkUnit(commands: readonly string[]): string {
  return `[Unit]
Description=Network interface of a server that pentad has copied
DefaultDependencies=no
Before=sysinit.target network-pre.target systemd-sysctl.service systemd-resolved.service

[Service]
Type=oneshot
RemainAfterExit=yes
${commands.map((command) => `ExecStart=${command}\n`).join("")}`;
}

function dropInPath(unit: string): string {
  return `system/${unit}.d/pentad-server.conf`;
}

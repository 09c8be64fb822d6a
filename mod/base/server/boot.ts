/**
 * Names the parts that a whole server has on its host. They follow from the server's name alone, so
 * their cleanup can be recorded before any of them exists. Pure.
 *
 * @module
 */
import { encodeText } from "../codec/bytes.ts";
import { crc32 } from "../codec/checksum.ts";
import { APPARMOR_LABEL, PRLIMIT_OPTIONS } from "./limits.ts";
import type { ServerNetwork } from "./network/setup.ts";

/** What a host needs to know to boot a server. */
export interface ServerBoot {
  readonly name: string;
  /** The mount point of its disk, which has the server's files in `rootfs`. */
  readonly root: string;
  /** Its main address, without a prefix length. */
  readonly address: string;
  readonly mac: string;
  /** The name that its own configuration uses for its network interface. */
  readonly innerInterface: string;
  /** If this is set, pentad configures that interface, and the server's network manager stays off. */
  readonly staticNetwork?: StaticNetwork;
  /** Only a plan has this. The copy writes it into the server's files. */
  readonly network?: ServerNetwork;
  /** If this is set, it has no user namespace, so its root is the host's root. */
  readonly isPrivileged?: true;
  /** If this is set, Proxmox VE runs it, and `root` is a scratch directory of the host. */
  readonly vmid?: number;
}

/** What replaces a network configuration that fits only the former machine. */
export interface StaticNetwork {
  readonly prefix: number;
  readonly gateway?: string;
  readonly dns: readonly string[];
}

/** A boot on the network of the host's interface `parent`. */
export interface ServerStart extends ServerBoot {
  readonly parent: string;
  /** The program of its network gate, and whether the start fails without it. */
  readonly gate?: { readonly program: number; readonly isRequired: boolean } | undefined;
}

/** The host's interfaces that connect a server; see `host/linux/server/run/network.ts`. */
export interface ServerLinks {
  /** Carries all traffic with the network, so the server is silent while this is down. */
  readonly uplink: string;
  /** The peer of the server's own interface. */
  readonly downlink: string;
  /** The server's port, if the parent is a bridge. Without spanning tree, it is the uplink's peer. */
  readonly bridgePort: string;
  /** With spanning tree, the port stays down, and has this unused peer. */
  readonly idlePeer: string;
}

/** This is stricter than the kernel, because the name goes into a unit file. */
export const INNER_INTERFACE = /^(?!lo$)[A-Za-z][\w.-]{0,14}$/;

/** The programs that a host needs, each with its Debian package. */
export const SERVER_PROGRAMS = {
  "systemd-nspawn": "systemd-container",
  "ip": "iproute2",
  "tc": "iproute2",
  "nsenter": "util-linux",
} as const;

/** A host has this file only with the unified hierarchy, which is the only one that can be delegated. */
export const UNIFIED_CGROUPS = {
  path: "/sys/fs/cgroup/cgroup.controllers",
  what: "cgroup v1 is in use",
  remedy: "boot with systemd.unified_cgroup_hierarchy=1",
} as const;

/** systemd keeps the file of a transient unit here for as long as it knows the unit. */
export const TRANSIENT_UNITS = "/run/systemd/transient";

/** The exit status of {@link enterCommand} if the server does not run: EX_UNAVAILABLE. */
export const NOT_RUNNING = 69;

/**
 * The server's init is the only child of systemd-nspawn. The command joins the unit's control group,
 * so it is under the same device policy, and is frozen and killed with the server. It also takes the
 * server's limits and its AppArmor namespace, as far as this host permits.
 */
const ENTER = `group=/sys/fs/cgroup/machine.slice/$0/supervisor
main=$(systemctl show --value --property=MainPID -- "$0"); init=
{ read -r init _ < "/proc/$main/task/$main/children"
  [ -n "$init" ] && echo 0 > "$group/cgroup.procs"; } 2> /dev/null || exit ${NOT_RUNNING}
{ files=$(prlimit --pid "$init" --nofile --raw --noheadings --output=HARD)
  prlimit --pid $$ --nofile="1024:$files" ${PRLIMIT_OPTIONS}
  printf 'exec ${APPARMOR_LABEL}' > /proc/self/attr/apparmor/exec; } 2> /dev/null
exec env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root USER=root \\
  LANG=C.UTF-8 TERM="\${TERM:-dumb}" nsenter --target "$init" --all -- "$@"`;

/** Returns the host's transient unit that runs a server. */
export function serverUnit(name: string): string {
  return `pentad-server-${name}.service`;
}

/** Returns the names of a server's links, which have the 15 characters that Linux allows. */
export function serverLinks(name: string): ServerLinks {
  const stem = `pentad${hashToHex(name)}`;
  return { uplink: `${stem}u`, downlink: `${stem}d`, bridgePort: `${stem}b`, idlePeer: `${stem}i` };
}

/** Returns a locally administered MAC. The address tells apart the namesakes of two clusters. */
export function deriveMac(name: string, address: string): string {
  return `02:70${hashToHex(`${name} ${address}`).replace(/../g, ":$&")}`;
}

/** Returns the host's command that runs `command` as root of the server in this unit. */
export function enterCommand(unit: string, command: readonly string[]): [string, ...string[]] {
  return ["/bin/sh", "-c", ENTER, unit, ...command];
}

/** Returns the commands that configure a server's interface; none if it does that itself. */
export function listAddressCommands(server: ServerBoot): string[][] {
  if (server.staticNetwork === undefined) return [];
  const { prefix, gateway } = server.staticNetwork;
  const device = ["dev", server.innerInterface];
  const options = server.address.includes(":") ? ["nodad"] : ["broadcast", "+"];

  return [
    ["ip", "link", "set", ...device, "up"],
    ["ip", "address", "add", `${server.address}/${prefix}`, ...options, ...device],
    ...gateway ? [["ip", "route", "replace", "default", "via", gateway, ...device, "onlink"]] : [],
  ];
}

function hashToHex(text: string): string {
  return crc32(encodeText(text)).toString(16).padStart(8, "0");
}

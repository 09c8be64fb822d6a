/** Reads and checks the parameters of each kind of resource. @module */
import { isDiskName } from "../../base/cluster/replicated_disk.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { crc32 } from "../../base/codec/checksum.ts";
import { formatIp, isHostAddress, parseIp } from "../../base/ip.ts";
import { nearest } from "../../base/text/nearest.ts";
import type { Millis } from "../../base/time.ts";
import { splitWords } from "../../base/text/words.ts";
import {
  CONTAINER_PROPERTIES,
  type ContainerAction,
  readContainer,
} from "./container/container.ts";
import { readUnitName } from "./systemd/unit_name.ts";

/** How a resource of each kind is started, monitored and stopped. */
export type Action =
  | ExecAction
  | IpAction
  | OcfAction
  | SystemdAction
  | VmAction
  | DiskAction
  | ContainerAction
  | CtAction;

/**
 * A Proxmox VE guest (virtual machine or container). It belongs to the node whose directory
 * contains the guest's definition file.
 */
export type GuestAction = VmAction | CtAction;

/** A command that runs as a resource, in its own session (setsid(2)). */
export interface ExecAction {
  readonly kind: "exec";
  readonly command: readonly string[];
  /**
   * A command that exits with 0 if the resource is healthy; if null, the resource is healthy while
   * its process runs.
   */
  readonly monitor: readonly string[] | null;
  /**
   * A command that stops everything that another service (such as dockerd) started for `command`,
   * and exits with 0 once all of it has stopped. pentad saves this value when it starts the
   * resource. In the saved value, an empty array means that `command` delegates its work to another
   * service, and that pentad knows no command to stop that work.
   */
  readonly cleanup?: readonly string[];
}

/** An IP address that moves between nodes. */
export interface IpAction {
  readonly kind: "ip";
  readonly address: string;
  /**
   * Length of the network prefix; if null, it is copied from an address that the interface already
   * has in the same network.
   */
  readonly prefix: number | null;
  /**
   * Name of the network interface; if null, the one that already has an address in the same
   * network.
   */
  readonly interface: string | null;
  /** Whether to check, before this node takes the address, that no other host uses it. */
  readonly probe: boolean;
}

/** An agent of the Open Cluster Framework: `OCF_ROOT/resource.d/PROVIDER/TYPE`. */
export interface OcfAction {
  readonly kind: "ocf";
  readonly provider: string;
  readonly type: string;
  readonly parameters: Readonly<Record<string, string>>;
  /** Value of OCF_CHECK_LEVEL for the monitor operation. */
  readonly checkLevel: number;
}

/** A systemd unit that pentad starts and stops. */
export interface SystemdAction {
  readonly kind: "systemd";
  readonly unit: string;
}

/** A virtual machine that Proxmox VE's `qemu-server/VMID.conf` defines. */
export interface VmAction {
  readonly kind: "vm";
  readonly vmid: number;
  /**
   * The virtual machine's definition, as this node currently knows it, and the name of
   * the node whose directory contains it; null if there is no definition.
   */
  readonly file: { readonly node: string; readonly text: string } | null;
  /** The program that started the virtual machine; null if it was not started. */
  readonly by: "qemu" | "qm" | null;
  /** Parts of the definition that had no effect when the virtual machine was started. */
  readonly remarks: readonly string[];
  /**
   * Checksum of the virtual machine's command line and of its host's processor type, set when the
   * virtual machine is started. A live migration requires the same checksum on both nodes.
   */
  readonly build?: number;
  /**
   * The version of pentad that calculated the command line checksum (`build`); another version may
   * build a different command line.
   */
  readonly version?: string;
  /**
   * Set if the virtual machine was created as the target of a live migration, and so did not run
   * until its RAM had been transferred.
   */
  readonly received?: true;
  /** Names of the virtual machine's replicated disks, set when it is started. */
  readonly disks?: readonly string[];
}

/** A container that Proxmox VE's `lxc/VMID.conf` defines. */
export interface CtAction {
  readonly kind: "ct";
  readonly vmid: number;
  /**
   * The container's definition, and the name of the node whose directory contains it; null if there
   * is no definition.
   */
  readonly file: VmAction["file"];
}

/**
 * Programs that pentad can take over resources from, named as in /proc/PID/comm. They can be
 * stopped in a way that leaves their resources running. For a replicated disk, the program is
 * `drbdadm`, which an administrator or a script has used to promote one of the copies.
 */
export const FORMER_MANAGERS = ["keepalived", "pacemakerd", "drbdadm"] as const;
/** The cluster manager that ran a resource before pentad. */
export type FormerManager = (typeof FORMER_MANAGERS)[number];

const START_SUMS = new WeakMap<Action, string>();

/**
 * Returns a checksum of the settings that take effect only when the resource starts; null for kinds
 * that have no such settings. The checksum of a definition must never change between versions,
 * because it is compared with checksums that earlier versions recorded.
 */
export function startSum(action: Action): string | null {
  const parts = startParts(action);
  if (parts === null) return null;
  const known = START_SUMS.get(action);
  if (known !== undefined) return known;
  const sum = crc32(encodeText(JSON.stringify(parts))).toString(16).padStart(8, "0");
  START_SUMS.set(action, sum);
  return sum;
}

function startParts(action: Action): readonly unknown[] | null {
  switch (action.kind) {
    case "exec":
      return action.command;
    case "ip":
      return [action.address, action.prefix, action.interface];
    case "ocf": {
      const parameters = Object.entries(action.parameters).sort(([a], [b]) => a < b ? -1 : 1);
      return [action.provider, action.type, action.checkLevel, parameters];
    }
    case "systemd":
      return [action.unit];
    case "container": {
      const { runs } = action;
      return "compose" in runs ? [runs.compose] : [runs.image, runs.options, runs.command];
    }
    case "vm":
    case "ct":
    case "disk":
      return null;
  }
}

/** True for a resource whose definition is stored in the directory of the node that owns it. */
export function isGuest(action: Action): action is GuestAction {
  return action.kind === "vm" || action.kind === "ct";
}

/** A replicated disk (`base/cluster/replicated_disk.ts`), which only one node may write to. */
export interface DiskAction {
  readonly kind: "disk";
  readonly disk: string;
}

/** The properties of each kind of resource; true marks those that are required. */
export const KIND_PROPERTIES: Readonly<Record<Action["kind"], Readonly<Record<string, boolean>>>> =
  {
    exec: { command: true, monitor: false, cleanup: false },
    ip: { address: false, cidr: false, interface: false },
    ocf: { agent: true, params: false, check_level: false },
    systemd: { unit: false },
    vm: {},
    disk: {},
    container: CONTAINER_PROPERTIES,
    ct: {},
  };

/**
 * Default operation timeouts for each kind of resource. Null means that the resource agent's own
 * timeout applies.
 */
export const KIND_TIMEOUTS: Readonly<
  Record<Action["kind"], Readonly<Record<"start" | "stop" | "monitor", Millis | null>>>
> = {
  exec: { start: 20_000, stop: 10_000, monitor: 20_000 },
  ip: { start: 10_000, stop: 10_000, monitor: 20_000 },
  ocf: { start: null, stop: null, monitor: null },
  // The start and stop timeouts exceed systemd's own defaults of 90 s.
  systemd: { start: 100_000, stop: 100_000, monitor: 20_000 },
  // The stop timeout is long, because a guest needs time to shut down and flush its data to disk.
  vm: { start: 60_000, stop: 120_000, monitor: 20_000 },
  // Starting a replicated disk can be slow: a majority may have to agree that this node may write.
  disk: { start: 60_000, stop: 30_000, monitor: 20_000 },
  // The stop timeout matches the default grace period of docker and podman, 10 s.
  container: { start: 60_000, stop: 10_000, monitor: 20_000 },
  ct: { start: 60_000, stop: 60_000, monitor: 20_000 },
};

/** Maximum length of an interface name: IFNAMSIZ from linux/if.h, less the terminating NUL. */
const INTERFACE_MAX = 15;
const PARAMETERS_MAX = 100;
const CHECK_LEVEL_MAX = 100;

/**
 * Parses the properties of the resource `kind: name` into a description of how to run it, or
 * returns an error message.
 */
export function readAction(
  { kind, name }: { readonly kind: string; readonly name: string },
  properties: ReadonlyMap<string, string>,
): Action | string {
  switch (kind) {
    case "exec":
      return readExec(properties);
    case "ip":
      return readIp(name, properties);
    case "ocf":
      return readOcf(properties);
    case "systemd":
      return readSystemd(name, properties);
    case "vm":
      return VMID.test(name)
        ? { kind, vmid: Number(name), file: null, by: null, remarks: [] }
        : guestFault(name);
    case "ct":
      return VMID.test(name) ? { kind, vmid: Number(name), file: null } : guestFault(name);
    case "disk":
      return isDiskName(name) ? { kind: "disk", disk: name } : `"${name}" is not a valid disk name`;
    case "container":
      return readContainer(name, properties);
    default:
      return `the kind "${kind}" is unknown; known kinds are ${KINDS.join(", ")}${meant(kind)}`;
  }
}

const KINDS = Object.keys(KIND_PROPERTIES);

function meant(kind: string): string {
  const found = nearest(kind, KINDS);
  return found === null ? "" : `; did you mean "${found}"?`;
}

function readExec(properties: ReadonlyMap<string, string>): ExecAction | string {
  const command = splitWords(properties.get("command") ?? "");
  if (command === null || command.length === 0) {
    return 'the property "command" is missing or cannot be read';
  }
  const monitor = properties.get("monitor");
  const watch = monitor === undefined ? null : splitWords(monitor);
  if (monitor !== undefined && (watch === null || watch.length === 0)) {
    return 'the property "monitor" cannot be read';
  }
  const end = properties.get("cleanup");
  const cleanup = end === undefined ? undefined : splitWords(end);
  if (cleanup === null || cleanup?.length === 0) return 'the property "cleanup" cannot be read';
  return { kind: "exec", command, monitor: watch, ...(cleanup && { cleanup }) };
}

function readIp(name: string, properties: ReadonlyMap<string, string>): IpAction | string {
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
  return { kind: "ip", address: formatIp(bytes), prefix, interface: on, probe: true };
}

function readOcf(properties: ReadonlyMap<string, string>): OcfAction | string {
  const agent = properties.get("agent") ?? "";
  const match = /^(?:ocf:)?([A-Za-z0-9][\w.-]{0,63}):([A-Za-z0-9][\w.-]{0,63})$/.exec(agent);
  if (match === null) return `agent "${agent}" must be PROVIDER:TYPE, such as heartbeat:IPaddr2`;
  const [, provider = "", type = ""] = match;
  const words = splitWords(properties.get("params") ?? "");
  if (words === null) return "a quote in params is not closed";
  if (words.length > PARAMETERS_MAX) return `there are more than ${PARAMETERS_MAX} params`;
  const parameters: Record<string, string> = {};
  for (const [at, word] of words.entries()) {
    const [, name, value = ""] = /^((?!__)[A-Za-z_]\w{0,63})=([^]*)$/.exec(word) ?? [];
    // Do not quote the invalid word in the error: it may be part of a password with a space in it.
    if (name === undefined) {
      return `word ${at + 1} of params is not of the form NAME=VALUE; quote values with spaces`;
    }
    if (Object.hasOwn(parameters, name)) return `params contains "${name}" twice`;
    // deno-lint-ignore no-control-regex
    if (/\u0000/.test(value)) return `"${name}" in params contains a NUL character`;
    parameters[name] = value;
  }
  const level = properties.get("check_level") ?? "0";
  if (!/^\d{1,3}$/.test(level) || Number(level) > CHECK_LEVEL_MAX) {
    return `check_level "${level}" is not a number from 0 to ${CHECK_LEVEL_MAX}`;
  }
  return { kind: "ocf", provider, type, parameters, checkLevel: Number(level) };
}

function readSystemd(
  name: string,
  properties: ReadonlyMap<string, string>,
): SystemdAction | string {
  const read = readUnitName(properties.get("unit") ?? name);
  return typeof read === "string" ? read : { kind: "systemd", ...read };
}

/** Matches the number of a virtual machine (VMID), which is 100 or higher, as in Proxmox VE. */
const VMID = /^[1-9]\d{2,8}$/;

function guestFault(name: string): string {
  return `"${name}" is not a valid guest ID (100 to 999999999)`;
}

/** Actions: how a resource of each kind is started, monitored and stopped. @module */
import type { ContainerAction } from "./container/container.ts";

/**
 * The action of each kind. A new kind adds its own from its folder, with `declare module`. The type
 * is not derived from the table, because the drivers that the table imports need it.
 */
export interface Actions {
  exec: ExecAction;
  ip: IpAction;
  ocf: OcfAction;
  systemd: SystemdAction;
  vm: VmAction;
  disk: DiskAction;
  container: ContainerAction;
  ct: CtAction;
}

/** How a resource is run. It is saved as JSON at the start, and later versions must read it. */
export type Action = Actions[keyof Actions];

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
  readonly provider?: Provider;
  /** The client command of the protected service at this address. */
  readonly check?: string;
  /** The TCP port at which other nodes try the address if nothing else answers; 0: they do not try. */
  readonly reachPort?: number;
}

/** What makes a provider route an address to this host. */
export type Provider = OcfAction | {
  readonly kind: "command";
  readonly command: readonly string[];
};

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
  /** The unit is meant to run on every node, so it does no harm if systemd starts it at boot. */
  readonly mayStartAtBoot?: true;
}

/** A virtual machine that Proxmox VE's `qemu-server/VMID.conf` defines. */
export interface VmAction {
  readonly kind: "vm";
  readonly vmid: number;
  /**
   * The virtual machine's definition, as this node currently knows it, and the name of
   * the node whose directory contains it; null if there is no definition.
   */
  readonly file: {
    readonly node: string;
    readonly text: string;
    /** The disk of each volume of pentad's that its next start opens, by `STORAGE:LABEL`. */
    readonly volumes?: Readonly<Record<string, string>>;
  } | null;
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
  /** How the definition with which it was started lets it act past a gate; null if it does not. */
  readonly exit?: string | null;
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

/** A replicated disk (`base/cluster/replicated_disk.ts`), which only one node may write to. */
export interface DiskAction {
  readonly kind: "disk";
  readonly disk: string;
}

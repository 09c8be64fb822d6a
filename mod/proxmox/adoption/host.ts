/**
 * One Proxmox VE host, as the command that adopts it sees it. Every method can be called again after
 * an interruption, and all arguments and results can be sent to another host.
 *
 * @module
 */
import type { Problem } from "../../base/problem/problem.ts";
import type { Dialect } from "../ha_files/dialect.ts";
import type { HostStepName } from "../host/mod.ts";
import type { Tree, TreeChange } from "./tree.ts";

/** A member of a pentad cluster. */
export interface MemberFacts {
  readonly id: number;
  readonly name: string;
  readonly isVoter: boolean;
  /** The addresses of its heartbeat links, without ports. */
  readonly links: readonly string[];
  readonly peer: string;
}

/** What a running daemon reports. */
export interface DaemonFacts {
  readonly build: string;
  readonly isQuorate: boolean;
  readonly resources: readonly string[];
  readonly online: readonly string[];
  readonly hasWitness: boolean;
}

/** The present state of a host. Nothing else records how far an adoption has come. */
export interface HostFacts {
  readonly name: string;
  /** The version of Proxmox VE; null on any other host. */
  readonly version: { readonly text: string; readonly major: number } | null;
  /** What its HA manager understands. */
  readonly dialect: Dialect;
  /** The address to which the host's name resolves, and all addresses of its interfaces. */
  readonly address: string | null;
  readonly addresses: readonly string[];
  /** The steps that have been applied completely, and those that have at least been begun. */
  readonly done: readonly HostStepName[];
  readonly begun: readonly HostStepName[];
  readonly obstacles: readonly Problem[];
  /** The running tasks of Proxmox VE that need `/etc/pve`, such as `vzdump 100`. */
  readonly tasks: readonly string[];
  /** Whether a running pmxcfs has a quorum; null if it is not running. */
  readonly isPmxcfsQuorate: boolean | null;
  /** What pmxcfs's database holds; `nodes` is null without a corosync.conf. */
  readonly pmxcfs: { readonly version: number; readonly nodes: readonly string[] | null } | null;
  /** The setting `proxmox`. */
  readonly servesProxmox: boolean;
  readonly hasDrbdTools: boolean;
  /** True if the way back keeps pentad's daemon from starting. */
  readonly isHalted: boolean;
  readonly cluster: {
    readonly id: string;
    readonly name: string;
    readonly members: readonly MemberFacts[];
  } | null;
  readonly daemon: DaemonFacts | null;
}

/** A tree, and its age: of two snapshots, the one with the greater `order` is newer. */
export interface Snapshot {
  readonly order: readonly [number, number];
  readonly tree: Tree;
}

/** All that pmxcfs and corosync need in order to start on a host. */
export interface PmxcfsContent {
  readonly version: number;
  readonly tree: Tree;
  /** corosync's key; null for a single host. */
  readonly authkey: Uint8Array | null;
}

/** A place for the witness, as the API takes it. */
export type WitnessRequest = { readonly place: unknown } | { readonly disks: readonly string[] };

export interface PlannedWitness {
  /** Its line in the plan. */
  readonly does: string;
  /** Installs the witness if necessary. */
  provide(): Promise<WitnessRequest>;
}

export interface GuestReturn {
  readonly plan: readonly string[];
  readonly mustStop: boolean;
}

export interface Host {
  look(): Promise<HostFacts>;
  apply(step: HostStepName): Promise<void>;
  undo(step: HostStepName): Promise<void>;
  /** Creates missing certificates, records the host's SSH keys, and reloads Proxmox VE's daemons. */
  refreshProxmox(): Promise<void>;

  /** Copies and verifies pmxcfs's database, and returns the path of the copy. */
  backUpPmxcfs(): Promise<string>;
  readPmxcfs(): Promise<Snapshot>;
  writePmxcfs(content: PmxcfsContent): Promise<void>;
  readAuthkey(): Promise<Uint8Array | null>;

  /** Installs pentad beside pmxcfs, with a heartbeat link at each address, and starts it. */
  install(links: readonly string[]): Promise<void>;
  /** Returns null on success, and otherwise the cause and the remedy. */
  installDrbdTools(): Promise<string | null>;
  init(cluster: string): Promise<void>;
  newTicket(node: string): Promise<string>;
  join(ticket: string): Promise<void>;
  /** Waits until these nodes are voters and online, and the tree is writable. */
  untilWhole(nodes: readonly string[]): Promise<void>;
  setWitness(witness: WitnessRequest): Promise<void>;
  enterMaintenance(nodes: readonly string[]): Promise<void>;
  /** Vouches that these nodes are off, so that no guest waits for them. */
  confirmDead(nodes: readonly string[]): Promise<void>;
  /** Changes the mode of pentad's HA, and waits until all nodes that are online have followed. */
  setMode(mode: "armed" | "disarmed"): Promise<void>;
  /** Asks the daemon if it has a quorum; otherwise reads its database. */
  readPentad(): Promise<Snapshot>;
  writePentad(changes: readonly TreeChange[]): Promise<void>;
  /** Writes the setting `proxmox`. Turning it on also restarts the daemon. */
  setServing(on: boolean): Promise<void>;
  watchdogObstacle(): Promise<Problem | null>;

  /** Does what `pentad unprotect` does, or only plans it. Returns the plan. */
  unprotect(guest: string, how: "plan" | "run"): Promise<GuestReturn>;
  /** Ends the daemon without stopping a guest, and keeps it from starting. */
  halt(): Promise<void>;
  /** Undoes {@link halt}. */
  wake(): Promise<void>;
  /** Disables a halted daemon and sets its state aside, so that it is no longer a member. */
  retire(): Promise<void>;
}

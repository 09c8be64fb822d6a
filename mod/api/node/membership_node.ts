/** A running node's interface for managing members and leadership. @module */
import type { ForceReport } from "../../base/cluster/force.ts";
import type { ProfileName } from "../../base/timing.ts";

/** A member as the config core sees it. */
export interface MemberRow {
  readonly name: string;
  readonly id: number;
  readonly self: boolean;
  readonly role: "voter" | "learner";
  readonly leader: boolean;
  /**
   * The member's state according to the heartbeats: `online`, `isolated`, `unheard`, `down`,
   * `unknown`.
   */
  readonly state: string;
  /** How many log entries the member is behind the leader; null if this node is not the leader. */
  readonly lag: number | null;
  /** A remark, such as the progress of a member that is catching up. */
  readonly note: string;
  /** The version and build that the member runs; absent if this node does not know it. */
  readonly version?: string | undefined;
}

/** An administrator's request to force a node to carry on as a single-node cluster. */
export interface ForceRequest {
  /** True to force a single-node cluster; false for a dry run that reports what would be lost. */
  readonly commit: boolean;
  readonly author: string;
  readonly reason: string;
}

/** The result of a request to force a node to carry on as a single-node cluster. */
export interface ForceAnswer {
  readonly done: boolean;
  readonly report: ForceReport;
}

/** The network addresses of a member. */
export interface Addresses {
  readonly links: readonly string[];
  readonly peer: string;
}

/** A request to give a member new addresses. */
export interface ReaddressRequest extends Addresses {
  readonly name: string;
  /**
   * True if an administrator accepts that the member is cut off from the cluster until it restarts
   * with its new addresses.
   */
  readonly acceptCutOff: boolean;
}

/**
 * The addresses of a member before and after the change; they are equal if nothing had to change.
 */
export interface AddressChange {
  readonly node: string;
  readonly before: Addresses;
  readonly after: Addresses;
  /** Set if too few voters answer, so that this node has only noted the addresses. */
  readonly pending?: true;
}

/** A request to make way for a new host with the name of a dead member. */
export interface ReplaceRequest {
  readonly name: string;
  /** False for a dry run. */
  readonly commit: boolean;
  /** Where the new host keeps its copy of a disk, by the disk's name, if not in the former place. */
  readonly places: Readonly<Record<string, string>>;
}

/** Something that the host that replaces a member has to hold or to reach. */
export type HostNeed =
  | DiskNeed
  | DatabaseNeed
  | { readonly kind: "scheduled"; readonly name: string; readonly path: string }
  | { readonly kind: "witness"; readonly path: string };

export interface DiskNeed {
  readonly kind: "disk";
  readonly name: string;
  /** A device, or the volume group or directory in which the host creates its volume. */
  readonly place: string;
  /** The least size of the volume; 0 if this node does not know it. */
  readonly bytes: number;
  /** The fraction of a file system that must stay free. */
  readonly spare: number;
  /** The address for replication, if it is not the member's own. */
  readonly address: string | null;
  /** The place may have no larger sectors. Absent if the disk's sector size is unknown. */
  readonly sector_bytes?: number | undefined;
  /** Present if the place must be encrypted, because the former copy was. */
  readonly encrypted?: true | undefined;
}

export interface DatabaseNeed {
  readonly kind: "database";
  readonly name: string;
  readonly engine: "postgresql" | "mariadb" | "redis";
  /** The other nodes with an instance. */
  readonly nodes: readonly string[];
  /** The parameters of its agent, without passwords. */
  readonly parameters: Readonly<Record<string, string>>;
}

/**
 * Manages members; see `RunningNode.membership`. A method that refuses a request throws a
 * ProblemError.
 */
export interface MembershipNode {
  /**
   * The members according to the cluster spec in force on this node, and the leader (null if
   * unknown).
   */
  members(): { readonly leader: string | null; readonly members: readonly MemberRow[] };
  /**
   * Promotes a learner to a voter, which otherwise happens automatically once the learner has
   * caught up.
   */
  promote(name: string): Promise<void>;
  /** Removes a member that runs no resources. */
  removeMember(name: string): Promise<void>;
  /**
   * Removes a dead member, if it still is one, and has the next host with its name get an empty copy
   * of each disk and database. Returns what that host needs.
   */
  replaceMember(request: ReplaceRequest): Promise<readonly HostNeed[]>;
  /** Renames a member, provided that nothing refers to its old name. */
  rename(name: string, to: string): Promise<void>;
  /**
   * Tells the cluster the new addresses of a member. If `ask` is null, announces this node's own
   * addresses, taken from its settings.
   */
  readdress(ask: ReaddressRequest | null): Promise<AddressChange>;
  /**
   * Changes the timing profile of the cluster, which must be disarmed and have all members online.
   */
  changeProfile(profile: ProfileName): Promise<void>;
  /**
   * Transfers leadership to the node `name`, or to the most up-to-date voter if `name` is null.
   * Returns the name of the new leader.
   */
  transferLead(name: string | null): Promise<string>;
  /** Forces this node to become a single-node cluster; a dry run reports what would be lost. */
  forceSingle(request: ForceRequest): Promise<ForceAnswer>;
}

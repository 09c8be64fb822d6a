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

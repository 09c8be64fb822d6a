/**
 * Decides which instance of a replicated database may become the writer, and what the writer has to do
 * about its followers. Pure.
 *
 * The rules are those of replicated disks (`judge.ts`). The writer continues without a follower
 * only after a majority has recorded that this follower is old, and an instance becomes the writer
 * only if the record says that it is current. What agents and databases report about themselves
 * after a crash (scores, positions in a log) does not count, because an old instance cannot know
 * that it is old.
 *
 * @module
 */
import { DURABLE, type ReplicatedDatabase } from "../../base/cluster/replicated_database.ts";

/** What the database server on one node reports about itself. */
export interface InstanceIdentity {
  /** Unique to each run of the instance's server. */
  readonly run: string;
  /** True if the instance writes every transaction to disk before confirming it. */
  readonly isDurable: boolean;
}

/**
 * True if the instance still has the data that it had when it was recorded as current: it writes
 * transactions to disk, or has not restarted since.
 */
function isSame(held: string | undefined, identity: InstanceIdentity | undefined): boolean {
  return held !== undefined && identity !== undefined &&
    (held === DURABLE || held === identity.run);
}

/**
 * Returns the value that is stored when an instance is recorded as current: a fixed marker if it
 * writes transactions to disk, otherwise the ID of its server's current run.
 */
function heldBy({ run, isDurable }: InstanceIdentity): string {
  return isDurable ? DURABLE : run;
}

/**
 * The answer to an instance's request to become the writer: either it may do so once a majority has
 * stored the updated record `next`, or it is refused.
 */
export type Claim =
  | { readonly next: ReplicatedDatabase; readonly refusal: null }
  | { readonly next: null; readonly refusal: string };

/**
 * Decides whether the instance of the node `self` may become the writer. The cluster's record of
 * the database is rewritten even if `self` was already the writer. That raises its version, so any
 * earlier change that is still in flight fails.
 */
export function judgeClaim(
  database: ReplicatedDatabase | null,
  scene: InstanceIdentity & { readonly self: string; readonly now: number },
): Claim {
  const { self, now } = scene;
  const refuse = (refusal: string) => ({ next: null, refusal });
  if (database === null) return refuse("its record cannot be read");
  const held = database.current[self];
  if (held === undefined) {
    const names = Object.keys(database.current).toSorted().join(" and ");
    return refuse(`the instance on ${self} is old; ${names} has newer transactions`);
  }
  if (!isSame(held, scene)) {
    return refuse(`${self} had the newest transactions only in memory, and was restarted`);
  }
  const isAlone = Object.keys(database.current).length === 1;
  return {
    refusal: null,
    next: {
      ...database,
      ...{ writer: self, current: { [self]: heldBy(scene) }, generation: database.generation + 1 },
      at: isAlone ? database.at : now,
    },
  };
}

/** A follower that is connected to the writer. */
export interface Follower extends InstanceIdentity {
  /**
   * True if the writer replicates to this follower synchronously, and the follower has every
   * transaction that the writer has confirmed.
   */
  readonly isComplete: boolean;
}

/** The state that the writer uses to choose its next step. */
export interface WriterScene extends InstanceIdentity {
  readonly self: string;
  readonly now: number;
  /** True if a change that this node proposed got no reply, and may still be stored. */
  readonly isUncertain: boolean;
  /** The followers that must have a transaction before it is confirmed; null if that is not known. */
  readonly waitsFor: readonly string[] | null;
  /** The followers that are connected, by node. */
  readonly followers: ReadonlyMap<string, Follower>;
}

/** What the writer does next. */
export type WriterStep =
  /**
   * Store `next` as the database's record, unless the stored record has changed in the meantime.
   */
  | { readonly step: "store"; readonly next: ReplicatedDatabase; readonly why: string }
  /**
   * Rewrite the database's record unchanged. That raises its version, so any earlier change that is
   * still in flight fails.
   */
  | { readonly step: "renew" }
  /** From now on, confirm a transaction only once these followers have it. */
  | { readonly step: "wait-for"; readonly nodes: readonly string[] }
  /** Kill the instance immediately, because it must not write. */
  | { readonly step: "end"; readonly why: string };

/** Returns what the writer does next; null if there is nothing to do now. */
export function nextOfWriter(
  database: ReplicatedDatabase,
  scene: WriterScene,
): WriterStep | null {
  const { self, now, isUncertain, waitsFor, followers } = scene;
  if (database.writer !== self || !isSame(database.current[self], scene)) {
    return {
      step: "end",
      why: `${self} is accepting writes, but a majority has not made it the writer`,
    };
  }
  // If an earlier change to the database's record got no reply, invalidate it first. If it were
  // stored later, it could mark a follower as current after the writer has stopped waiting for that
  // follower.
  if (isUncertain) return { step: "renew" };
  const current = Object.keys(database.current).filter((node) => node !== self).toSorted();
  const lost = current.filter((node) => !isSame(database.current[node], followers.get(node)));
  if (lost.length > 0) {
    const left = Object.entries(database.current).filter(([node]) => !lost.includes(node));
    const next = { ...database, current: Object.fromEntries(left), at: now };
    return { step: "store", next, why: `${lost.join(" and ")} stopped following ${self}` };
  }
  // Update the record of current copies if an administrator has switched durable (on-disk)
  // transactions on or off for one of them.
  const held = Object.fromEntries(
    [[self, scene] as const, ...followers].filter(([node]) => node in database.current)
      .map(([node, identity]) => [node, heldBy(identity)]),
  );
  if (Object.entries(held).some(([node, run]) => database.current[node] !== run)) {
    const next = { ...database, current: held };
    return { step: "store", next, why: "the durability of an instance has changed" };
  }
  const joining = [...followers.keys()].filter((node) =>
    !current.includes(node) && Object.hasOwn(database.checks, node) &&
    !database.rejected.includes(node)
  );
  const wanted = [...current, ...joining].toSorted();
  if (waitsFor?.toSorted().join() !== wanted.join()) return { step: "wait-for", nodes: wanted };
  const joined = joining.flatMap((node) => {
    const follower = followers.get(node);
    return follower?.isComplete ? [[node, heldBy(follower)] as const] : [];
  });
  if (joined.length === 0) return null;
  const next = {
    ...{ ...database, at: now },
    current: { ...database.current, ...Object.fromEntries(joined) },
  };
  const names = joined.map(([node]) => node).join(" and ");
  return { step: "store", next, why: `${names} has every transaction from ${self}` };
}

/**
 * Returns the record of current copies to store when the writer has stopped all writes and is about
 * to give up its role: only the followers in `sent` have received the final transactions. The
 * record must be stored even if it is unchanged, because that invalidates every change that is
 * still in flight.
 */
export function withSent(
  database: ReplicatedDatabase,
  { self, sent, now }: {
    readonly self: string;
    readonly sent: readonly string[];
    readonly now: number;
  },
): ReplicatedDatabase {
  const left = Object.entries(database.current).filter(([node]) =>
    node === self || sent.includes(node)
  );
  const isRight = left.length === Object.keys(database.current).length;
  return isRight ? database : { ...database, current: Object.fromEntries(left), at: now };
}

/** The next step for an instance that must not be the writer. */
export type FollowerStep =
  /**
   * Run as a follower of the recorded writer. `isSecond`: the instance is currently a second
   * writer, which is not allowed.
   */
  | { readonly step: "follow"; readonly isSecond: boolean }
  /**
   * Keep this database instance stopped. An administrator chose to continue with another copy that
   * lacks some of its transactions, and replicating from the writer would overwrite those.
   */
  | { readonly step: "keep-apart" };

/** Returns what this node's instance does while another node is the writer; null if it stays as it is. */
export function nextOfFollower(
  { writer, rejected }: ReplicatedDatabase,
  { self, role, isFollowing }: {
    readonly self: string;
    readonly role: "writer" | "follower" | "down";
    /** True if the instance receives transactions from the recorded writer. */
    readonly isFollowing: boolean;
  },
): FollowerStep | null {
  if (rejected.includes(self)) return role === "down" ? null : { step: "keep-apart" };
  if (writer === null || writer === self) return null;
  if (role === "follower" && isFollowing) return null;
  return { step: "follow", isSecond: role === "writer" };
}

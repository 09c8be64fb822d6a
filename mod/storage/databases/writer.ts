/**
 * Decides what the writer of a replicated database has to do about its followers. Pure.
 *
 * The rules are those of replicated disks (`../copies/judge.ts`). The writer continues without a
 * follower only after a majority has recorded that this follower is old, because an old instance
 * cannot know that it is old.
 *
 * @module
 */
import {
  notesOf,
  type PendingClaim,
  type Position,
  withAllNotes,
  withNotes,
} from "../../base/cluster/database_lineage.ts";
import { DURABLE, type ReplicatedDatabase } from "../../base/cluster/replicated_database.ts";
import { isSameEpoch, withEpoch } from "./lineage.ts";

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
export function isSame(held: string | undefined, identity: InstanceIdentity | undefined): boolean {
  return held !== undefined && identity !== undefined &&
    (held === DURABLE || held === identity.run);
}

/**
 * Returns the value that is stored when an instance is recorded as current: a fixed marker if it
 * writes transactions to disk, otherwise the ID of its server's current run.
 */
export function heldBy({ run, isDurable }: InstanceIdentity): string {
  return isDurable ? DURABLE : run;
}

/** A follower that is connected to the writer. */
export interface Follower extends InstanceIdentity {
  /**
   * True if the writer replicates to this follower synchronously, and the follower has every
   * transaction that the writer has confirmed.
   */
  readonly isComplete: boolean;
  /** The index up to which the follower has the writer's transactions. */
  readonly index: number;
}

/** The state that the writer uses to choose its next step. */
export interface WriterScene extends InstanceIdentity {
  readonly self: string;
  readonly now: number;
  /** A position that the writer's data keeps even if its host loses power. */
  readonly saved: Position;
  /** True if the server has to write a new marker into its data, which names its position. */
  readonly isMarkDue: boolean;
  /** True if the recorded position is old enough to be worth a change of its own. */
  readonly isPositionDue: boolean;
  /** True if a change that this node proposed got no reply, and may still be stored. */
  readonly isUncertain: boolean;
  /** The followers that must have a transaction before it is confirmed; null if that is not known. */
  readonly waitsFor: readonly string[] | null;
  /** The `runs` of the most recent step "wait-for". */
  readonly runs: string;
  /** The followers that are connected, by node. */
  readonly followers: ReadonlyMap<string, Follower>;
}

/**
 * What a server writes into its data if the data does not name its position by itself. The server
 * chooses an `id` if that is empty, and an `origin` if that is null. `index` is a lower bound.
 */
export interface Marker extends Omit<Position, "origin"> {
  readonly origin: number | null;
}

/** Returns the marker that begins the epoch of a claim. */
export function markerOf({ position, epoch }: PendingClaim): Marker {
  return { ...position, epoch, origin: null };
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
  /**
   * From now on, confirm a transaction only once these followers have it. `runs` names their
   * servers: one that has restarted must catch up to a new position, because it may have lost data.
   */
  | { readonly step: "wait-for"; readonly nodes: readonly string[]; readonly runs: string }
  /** Write this marker into the data. */
  | { readonly step: "mark"; readonly marker: Marker }
  /** Kill the instance immediately, because it must not write. */
  | { readonly step: "end"; readonly why: string };

/** Returns what the writer does next; null if there is nothing to do now. */
export function nextOfWriter(
  database: ReplicatedDatabase,
  scene: WriterScene,
): WriterStep | null {
  const why = whyNotWriter(database, scene);
  if (why !== null) return { step: "end", why };
  // If an earlier change to the database's record got no reply, invalidate it first. If it were
  // stored later, it could mark a follower as current after the writer has stopped waiting for that
  // follower.
  if (scene.isUncertain) return { step: "renew" };
  if (database.claim !== undefined) {
    if (scene.isMarkDue) return { step: "mark", marker: markerOf(database.claim) };
    return { step: "store", next: promoted(database, scene), why: `${scene.self} is the writer` };
  }
  return nextForFollowers(database, scene) ?? nextForPosition(database, scene);
}

/** Says why an instance that accepts writes must not; null if it is the writer. */
export function whyNotWriter(
  database: ReplicatedDatabase,
  scene: InstanceIdentity & { readonly self: string },
): string | null {
  const { self, run } = scene;
  const { writer, claim, current } = database;
  if (writer !== self || (claim === undefined && !isSame(current[self], scene))) {
    return `${self} is accepting writes, but a majority has not made it the writer`;
  }
  return run === (claim?.run ?? notesOf(database, self).proven ?? run)
    ? null
    : `the server on ${self} was restarted as a writer outside pentad, so its data is unchecked`;
}

/** Returns the record in which a promoted instance begins its epoch, without followers. */
function promoted(database: ReplicatedDatabase, scene: WriterScene): ReplicatedDatabase {
  const { self, run, saved, now } = scene;
  const { lineage, claim, current, rejected } = database;
  const cleared = Object.keys(database.instances ?? {})
    .filter((node) => !rejected.includes(node))
    .reduce(
      (record, node) => withNotes(record, node, { refusal: undefined, mayBeAhead: undefined }),
      withAllNotes(database, { run: undefined, proven: undefined, report: undefined }),
    );
  return {
    ...withNotes(cleared, self, { proven: run }),
    current: { [self]: heldBy(scene) },
    at: Object.keys(current).join() === self ? database.at : now,
    lineage: withEpoch(lineage, claim, { ...saved, writer: self }),
    claim: undefined,
    survey: undefined,
    basis: undefined,
  };
}

function nextForFollowers(database: ReplicatedDatabase, scene: WriterScene): WriterStep | null {
  const { self, now, waitsFor, followers } = scene;
  const store = (changed: Partial<ReplicatedDatabase>, why: string): WriterStep => {
    return { step: "store", next: withSaved({ ...database, ...changed }, scene), why };
  };
  const current = Object.keys(database.current).filter((node) => node !== self).toSorted();
  const lost = current.filter((node) => {
    const { run, proven = run } = notesOf(database, node);
    return !isSame(database.current[node], followers.get(node)) || run !== proven;
  });
  if (lost.length > 0) {
    const why = `${lost.join(" and ")} stopped following ${self}`;
    return store(withoutFollowers(database, lost, now), why);
  }
  // Update the record of current copies if an administrator has switched durable (on-disk)
  // transactions on or off for one of them.
  const held = Object.fromEntries(
    [[self, scene] as const, ...followers].filter(([node]) => node in database.current)
      .map(([node, identity]) => [node, heldBy(identity)]),
  );
  if (Object.entries(held).some(([node, run]) => database.current[node] !== run)) {
    return store({ current: held }, "the durability of an instance has changed");
  }
  const joining = [...followers.keys()].filter((node) => mayJoin(database, node));
  const nodes = [...new Set([...current, ...joining])].toSorted();
  const runs = nodes.map((node) => notesOf(database, node).run).join();
  if (waitsFor?.toSorted().join() !== nodes.join() || scene.runs !== runs) {
    return { step: "wait-for", nodes, runs };
  }
  const released = Object.keys(database.checks)
    .find((node) => notesOf(database, node).isLeaving && !nodes.includes(node));
  if (released !== undefined) {
    const next = withNotes(database, released, { isLeaving: undefined });
    return store(next, `${self} no longer waits for ${released}`);
  }
  const joined = [...followers].filter(([node, { isComplete }]) =>
    isComplete && joining.includes(node)
  );
  if (joined.length === 0) return null;
  const next = joined.reduce((record, [node, follower]) => ({
    ...withProof(record, node),
    current: { ...record.current, [node]: heldBy(follower) },
  }), database);
  const names = joined.map(([node]) => node).join(" and ");
  return store({ ...next, at: now }, `${names} has every transaction from ${self}`);
}

/** True if the node is neither current nor proven yet, but would be once it has caught up. */
function mayJoin(database: ReplicatedDatabase, node: string): boolean {
  const { checks, rejected, current, instances = {} } = database;
  if (!Object.hasOwn(checks, node) || rejected.includes(node)) return false;
  // A node without notes runs a version that announces nothing.
  if (!Object.hasOwn(instances, node)) return !Object.hasOwn(current, node);
  const { run, proven } = notesOf(database, node);
  return run !== undefined && (run !== proven || !Object.hasOwn(current, node));
}

function withProof(database: ReplicatedDatabase, node: string): ReplicatedDatabase {
  const { run } = notesOf(database, node);
  if (run === undefined) return database;
  // What an administrator gave up was the data that it had before, not what it has from now on.
  return withNotes(database, node, { proven: run, isDiscarded: undefined });
}

function withoutFollowers(
  database: ReplicatedDatabase,
  nodes: readonly string[],
  now: number,
): ReplicatedDatabase {
  const left = Object.entries(database.current).filter(([node]) => !nodes.includes(node));
  const forgotten = { run: undefined, proven: undefined };
  const unproven = nodes.filter((node) => Object.hasOwn(database.instances ?? {}, node))
    .reduce((record, node) => withNotes(record, node, forgotten), database);
  return { ...unproven, current: Object.fromEntries(left), at: now };
}

function nextForPosition(database: ReplicatedDatabase, scene: WriterScene): WriterStep | null {
  const { self, run, saved, isMarkDue, isPositionDue } = scene;
  // Version 0.1.0 left the record without a lineage.
  if (database.lineage === undefined && saved.id !== "") {
    const lineage = withEpoch(undefined, undefined, { ...saved, writer: self });
    const next = { ...withNotes(database, self, { proven: run }), lineage };
    const why = "the identity of its data is recorded";
    if (isSavedEverywhere(database, scene)) return { step: "store", next, why };
  }
  const next = isPositionDue ? withSaved(database, scene) : database;
  if (next !== database) return { step: "store", next, why: "its data has reached a new position" };
  const { lineage } = database;
  const newest = lineage?.epochs.at(-1);
  if (lineage === undefined || newest === undefined) {
    const first = saved.id === "" ? { ...saved, epoch: 1, origin: null } : saved;
    return isMarkDue ? { step: "mark", marker: first } : null;
  }
  // A client may have deleted the marker, or replaced it by loading a dump.
  const isIntact = saved.id === lineage.id && isSameEpoch(saved, newest);
  const { epoch, origin, index } = newest;
  const marker = { id: lineage.id, epoch, origin, index };
  return isMarkDue || !isIntact ? { step: "mark", marker } : null;
}

function isSavedEverywhere(
  { current }: ReplicatedDatabase,
  { self, saved, followers }: WriterScene,
): boolean {
  return Object.keys(current)
    .every((node) => node === self || (followers.get(node)?.index ?? -1) >= saved.index);
}

/** Returns the record with the writer's position, if that is new and every current node has it. */
function withSaved(database: ReplicatedDatabase, scene: WriterScene): ReplicatedDatabase {
  const { lineage, checks, current } = database;
  const newest = lineage?.epochs.at(-1);
  if (lineage === undefined || newest === undefined) return database;
  const { saved } = scene;
  const isReached = isSameEpoch(saved, newest) && isSavedEverywhere(database, scene);
  const index = isReached ? Math.max(saved.index, newest.index) : newest.index;
  const isAllCurrent = Object.keys(checks).every((node) => Object.hasOwn(current, node));
  const earlier = isAllCurrent ? [] : lineage.epochs.slice(0, -1);
  if (index === newest.index && earlier.length === lineage.epochs.length - 1) return database;
  return { ...database, lineage: { ...lineage, epochs: [...earlier, { ...newest, index }] } };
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
  // A writer whose promotion was not recorded has confirmed nothing that the others lack.
  if (database.claim !== undefined) return database;
  // A daemon that was frozen may get here after another node has taken over.
  if (database.writer !== self) return database;
  const lost = Object.keys(database.current).filter((node) =>
    node !== self && !sent.includes(node)
  );
  return lost.length === 0 ? database : withoutFollowers(database, lost, now);
}

/** For this long after a follower has dropped out, it is taken to be restarting. */
export const FOLLOWER_RETURN_MS = 30_000;

/** True if no follower could take over now, but one has only just dropped out, and has no fault. */
export function expectsFollower(
  { writer, checks, current, rejected, at }: ReplicatedDatabase,
  { connected, isAlive, now }: {
    readonly connected: readonly string[];
    readonly isAlive: (node: string) => boolean;
    readonly now: number;
  },
): boolean {
  const isCurrent = (node: string) => Object.hasOwn(current, node);
  if (connected.some(isCurrent)) return false;

  const isRecent = Math.abs(now - at) < FOLLOWER_RETURN_MS;
  return Object.keys(checks)
    .filter((node) => node !== writer && checks[node] === "" && !rejected.includes(node))
    .some((node) => isAlive(node) && (isCurrent(node) || isRecent));
}

/**
 * The file locks of the whole cluster, flock(2) and fcntl(2): which owner has locked which bytes of
 * which inode. They are part of the replicated state: a command is granted or refused when its log
 * entry is applied, with the same result on every replica.
 *
 * Locks belong to a *lock session* of their node, which lasts from one mount to the next. A log
 * entry that begins a session names the session that it replaces, and is void unless that one is
 * still the node's current session. A delayed entry therefore cannot revive an older session. The
 * entries of a session are numbered, so a duplicate is applied only once.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import type { StoredLocks } from "../../host/ports.ts";
import { overlaps, withCommand } from "./lock_ranges.ts";
import {
  decodeIncarnations,
  decodeLocks,
  encodeLives,
  encodeLocks,
  type Incarnation,
  type Lock,
  type LockCommand,
  LOCKS_PER_FILE_MAX,
  LOCKS_PER_NODE_MAX,
  type LocksEntry,
  NO_INCARNATION,
  OFFSET_MAX,
} from "../wire/locks.ts";

/**
 * The lock table is stored by inode number. This key, which no inode uses, holds the list of lock
 * sessions (a node starts a new session each time it mounts the file system).
 */
const LIVES_KEY = 0;

/** The result of one lock command. `full` means that a limit has been reached (ENOLCK). */
export type LockResult = "done" | "conflict" | "full";

/** The result of one lock command, and the locks that its owner had before. */
export interface CommandOutcome {
  readonly result: LockResult;
  /** The locks that the command's owner held on the inode before the command was applied. */
  readonly before: readonly Lock[];
}

/** How a log entry changed the lock table. */
export interface LockStep {
  /**
   * One outcome for each lock command in the log entry; null if the entry has no commands, was
   * ignored as stale, or has already been applied.
   */
  readonly outcomes: readonly CommandOutcome[] | null;
  /** The changed parts of the lock table, as they are stored. */
  readonly changed: readonly StoredLocks[];
  /** Inodes on which a lock may have been released. */
  readonly freed: ReadonlySet<number>;
}

/**
 * The owner of a lock: a process or an open file, identified by the number that the kernel of its
 * node gave it.
 */
export interface Owner {
  readonly node: number;
  readonly type: Lock["type"];
  readonly owner: bigint;
}

const NOTHING: LockStep = { outcomes: null, changed: [], freed: new Set() };

/** All file locks of the cluster. */
export class LockTable {
  readonly #locks = new Map<number, readonly Lock[]>();
  readonly #lives = new Map<number, Incarnation>();
  /** Number of locks held by each node. */
  readonly #counts = new Map<number, number>();
  #touched = new Set<number>();
  #freed = new Set<number>();

  /**
   * Restores the table. Asserts that the stored locks are valid, because the database's CRC or
   * {@link storedFault} has already checked them.
   */
  constructor(stored: readonly StoredLocks[] = []) {
    for (const { key, body } of stored) {
      if (key === LIVES_KEY) {
        for (const incarnation of decodeIncarnations(body) ?? []) {
          this.#lives.set(incarnation.node, incarnation);
        }
        continue;
      }
      const locks = decodeLocks(body);
      assert(locks !== null, "Stored locks are valid");
      this.#put(key, locks);
    }
  }

  /** All locks on an inode. */
  locks(ino: number): readonly Lock[] {
    return this.#locks.get(ino) ?? [];
  }

  /** Returns a node's latest lock session (one per mount); undefined if it has none. */
  incarnation(node: number): Incarnation | undefined {
    return this.#lives.get(node);
  }

  /** Number of locks that a node has. */
  count(node: number): number {
    return this.#counts.get(node) ?? 0;
  }

  /** The locks that an owner has on an inode. */
  held(ino: number, owner: Owner): readonly Lock[] {
    return this.locks(ino).filter((lock) => isOf(lock, owner));
  }

  /**
   * Returns the first lock held by another owner that conflicts with a command from `node`, or
   * null.
   */
  conflict(node: number, command: LockCommand): Lock | null {
    if (command.kind === "unlock") return null;
    const { type, owner, kind } = command;
    const own = { node, type, owner };
    return this.locks(command.ino).find((lock) =>
      lock.type === type && !isOf(lock, own) && overlaps(lock, command) &&
      (lock.kind === "write" || kind === "write")
    ) ?? null;
  }

  /** Applies a log entry that contains lock commands from a node. */
  run({ node, incarnation, before, seq, commands }: LocksEntry): LockStep {
    const known = this.#lives.get(node);
    const begins = known?.incarnation !== incarnation;
    if (
      begins ? (known?.incarnation ?? NO_INCARNATION) !== before : known.gone || seq <= known.seq
    ) {
      return NOTHING;
    }
    this.#begin();
    if (begins) this.#releaseNode(node);
    this.#lives.set(node, { node, incarnation, seq, gone: false });
    this.#touched.add(LIVES_KEY);
    const outcomes = commands.map((command) => this.#perform(node, command));
    return this.#end(outcomes);
  }

  /**
   * Ends a node's lock session (one per mount) and releases its file locks. Does nothing if the
   * node has since begun another session.
   */
  release(node: number, incarnation: string): LockStep {
    const known = this.#lives.get(node);
    if (known === undefined || known.incarnation !== incarnation || known.gone) return NOTHING;
    this.#begin();
    this.#releaseNode(node);
    this.#lives.set(node, { ...known, gone: true });
    this.#touched.add(LIVES_KEY);
    return this.#end(null);
  }

  /**
   * Releases the locks of all nodes that are no longer members of the cluster, and forgets those
   * nodes entirely. That is safe because node ids are never reused.
   */
  keep(members: ReadonlySet<number>): LockStep {
    const strangers = [...this.#lives.keys()].filter((node) => !members.has(node));
    if (strangers.length === 0) return NOTHING;
    this.#begin();
    for (const node of strangers) {
      this.#releaseNode(node);
      this.#lives.delete(node);
    }
    this.#touched.add(LIVES_KEY);
    return this.#end(null);
  }

  /** Returns the whole table, as it is stored. */
  stored(): readonly StoredLocks[] {
    const keys = [...this.#locks.keys()].sort((a, b) => a - b);
    return (this.#lives.size > 0 ? [LIVES_KEY, ...keys] : keys).map((key) => this.#storedAt(key));
  }

  #perform(node: number, asked: LockCommand): CommandOutcome {
    // flock(2) always locks the whole file.
    const command = asked.type === "flock" ? { ...asked, start: 0n, end: OFFSET_MAX } : asked;
    const { ino, type, owner } = command;
    const own = { node, type, owner };
    const before = this.held(ino, own);
    const refused = this.conflict(node, command) !== null;
    // flock(2) converts a lock by releasing it first. Otherwise two owners that both want to
    // convert a shared lock to an exclusive one would wait for each other forever.
    const after = refused
      ? type === "flock" && !sameKind(before, command) ? [] : before
      : withCommand(before, command, node);
    const others = this.locks(ino).filter((lock) => !isOf(lock, own));
    const grows = after.length > before.length;
    const full = others.length + after.length > LOCKS_PER_FILE_MAX ||
      this.count(node) - before.length + after.length > LOCKS_PER_NODE_MAX;
    if (grows && full) return { result: "full", before };
    if (after !== before) {
      this.#put(ino, [...others, ...after]);
      this.#touched.add(ino);
      if (before.length > 0) this.#freed.add(ino);
    }
    return { result: refused ? "conflict" : "done", before };
  }

  #releaseNode(node: number): void {
    if (this.count(node) === 0) return;
    for (const [ino, locks] of [...this.#locks]) {
      const left = locks.filter((lock) => lock.node !== node);
      if (left.length === locks.length) continue;
      this.#put(ino, left);
      this.#touched.add(ino);
      this.#freed.add(ino);
    }
  }

  #put(ino: number, locks: readonly Lock[]): void {
    for (const { node } of this.locks(ino)) this.#note(node, -1);
    for (const { node } of locks) this.#note(node, 1);
    if (locks.length > 0) this.#locks.set(ino, locks);
    else this.#locks.delete(ino);
  }

  #note(node: number, change: 1 | -1): void {
    const count = this.count(node) + change;
    if (count > 0) this.#counts.set(node, count);
    else this.#counts.delete(node);
  }

  #begin(): void {
    this.#touched = new Set();
    this.#freed = new Set();
  }

  #end(outcomes: readonly CommandOutcome[] | null): LockStep {
    const keys = [...this.#touched].sort((a, b) => a - b);
    return { outcomes, changed: keys.map((key) => this.#storedAt(key)), freed: this.#freed };
  }

  #storedAt(key: number): StoredLocks {
    if (key !== LIVES_KEY) return { key, body: encodeLocks(this.locks(key)) };
    const lives = [...this.#lives.values()].sort((a, b) => a.node - b.node);
    return { key, body: lives.length === 0 ? new Uint8Array(0) : encodeLives(lives) };
  }
}

function isOf(lock: Lock, { node, type, owner }: Owner): boolean {
  return lock.node === node && lock.type === type && lock.owner === owner;
}

function sameKind(before: readonly Lock[], { kind }: LockCommand): boolean {
  return before.length > 0 && before.every((lock) => lock.kind === kind);
}

/**
 * Why stored locks from an untrusted source are invalid, as a message fragment; null if they are
 * valid.
 */
export function storedFault(stored: readonly StoredLocks[]): string | null {
  const keys = new Set<number>();
  const counts = new Map<number, number>();
  for (const { key, body } of stored) {
    if (keys.has(key)) return `the locks of inode ${key} appear twice`;
    keys.add(key);
    if (key === LIVES_KEY) {
      if (decodeIncarnations(body) === null) return "the lock sessions are invalid";
      continue;
    }
    const locks = decodeLocks(body);
    if (locks === null || locks.length === 0) return `the locks of inode ${key} are invalid`;
    const fault = locksFault(locks, counts);
    if (fault !== null) return `inode ${key}: ${fault}`;
  }
  return null;
}

function locksFault(locks: readonly Lock[], counts: Map<number, number>): string | null {
  for (const [at, lock] of locks.entries()) {
    if (lock.start > lock.end || lock.end > OFFSET_MAX) return "a locked range is invalid";
    const count = (counts.get(lock.node) ?? 0) + 1;
    if (count > LOCKS_PER_NODE_MAX) return `node ${lock.node} has too many locks`;
    counts.set(lock.node, count);
    for (const other of locks.slice(0, at)) {
      const both = other.type === lock.type && overlaps(other, lock);
      const shared = other.kind === "read" && lock.kind === "read" && !isOf(other, lock);
      if (both && !shared) return "two locks conflict with each other";
    }
  }
  return null;
}

/**
 * Sends this node's file lock commands (lock and unlock) to the replicated log. One log entry is in
 * progress at a time; commands that arrive in the meantime go with the next one. An entry is sent
 * again until it is applied here, because no command may be lost, least of all an unlock. Resending
 * is harmless, because each entry carries a sequence number and the ID of its *lock session*, under
 * which the node holds all its locks (see `lock_table.ts`).
 *
 * @module
 */
import { after, type Instant, NEVER } from "../../../base/time.ts";
import { covers, ownerKey, withCommand } from "../../state/lock_ranges.ts";
import type { CommandOutcome, LockStep, LockTable, Owner } from "../../state/lock_table.ts";
import {
  COMMANDS_MAX,
  type Lock,
  type LockCommand,
  type LocksEntry,
  NO_INCARNATION,
} from "../../wire/locks.ts";

/**
 * Called once a batch of commands has been applied, with the outcome of each.
 */
export type LockDone = (outcomes: readonly CommandOutcome[]) => void;

interface Item {
  readonly commands: readonly LockCommand[];
  readonly done: LockDone;
}

interface Batch {
  readonly seq: number;
  readonly items: readonly Item[];
  /** For each lock command: the locks that its lock owner held before the command. */
  readonly before: ReadonlyMap<LockCommand, readonly Lock[]>;
  /**
   * The leader, term and time of the last attempt to send the entry; null if it still has to be
   * sent or resent.
   */
  sent: { readonly to: number; readonly term: number; readonly at: Instant } | null;
}

/** What the lock client needs to know about the leader. */
export interface Lead {
  readonly now: Instant;
  readonly leader: number | null;
  readonly term: number;
  /** An entry that was sent to another node is sent again after this time, in milliseconds. */
  readonly retryMs: number;
}

/** What the lock client needs. */
export interface CourierParts {
  readonly self: number;
  readonly table: () => LockTable;
  /**
   * Returns a new, unique ID (8 bytes in hex) for the session under which this node holds its file
   * locks.
   */
  readonly newIncarnation: () => string;
  readonly lead: () => Lead;
  /** Sends an entry to the leader, best effort; false if that is not possible now. */
  readonly send: (entry: LocksEntry) => boolean;
}

/** The lock client of this node. */
export class LockCourier {
  readonly #parts: CourierParts;
  #incarnation: string;
  #seq = 0;
  #queue: Item[] = [];
  #batch: Batch | null = null;
  /** True once the replicated lock table has listed this node's current lock session. */
  #known = false;
  /** Called when the cluster has released this node's file locks without being asked to. */
  onLost: () => void = () => {};

  constructor(parts: CourierParts) {
    this.#parts = parts;
    this.#incarnation = parts.newIncarnation();
  }

  /** The lock table, as of the last entry that this node has applied. */
  get table(): LockTable {
    return this.#parts.table();
  }

  get self(): number {
    return this.#parts.self;
  }

  /** The ID of the current lock session, under which this node holds all its file locks. */
  get incarnation(): string {
    return this.#incarnation;
  }

  /** The ID of this node's lock session if the node holds any lock; otherwise null. */
  get heldIncarnation(): string | null {
    return this.table.count(this.self) > 0 ? this.#incarnation : null;
  }

  /** Number of commands that are queued or in progress. */
  get waiting(): number {
    const items = [...this.#queue, ...this.#batch?.items ?? []];
    return items.reduce((sum, { commands }) => sum + commands.length, 0);
  }

  /** True if `owner`, a process or open file on this node, holds a lock on the inode `ino`. */
  owns(ino: number, owner: Omit<Owner, "node">): boolean {
    return this.table.incarnation(this.self)?.incarnation === this.#incarnation &&
      this.table.held(ino, { ...owner, node: this.self }).length > 0;
  }

  /** True if a lock command for the given lock owner and inode is queued or in progress. */
  concerns({ ino, type, owner }: Pick<LockCommand, "ino" | "type" | "owner">): boolean {
    return [...this.#queue, ...this.#batch?.items ?? []].some(({ commands }) =>
      commands.some((each) => each.ino === ino && each.type === type && each.owner === owner)
    );
  }

  /**
   * Queues up to {@link COMMANDS_MAX} commands, which are applied at one log index; `done` is
   * called when they have been applied. Returns a function that withdraws the commands; that
   * function returns true if they were never sent.
   */
  submit(commands: readonly LockCommand[], done: LockDone): () => boolean {
    const item: Item = { commands, done };
    this.#queue.push(item);
    return () => {
      const at = this.#queue.indexOf(item);
      if (at >= 0) this.#queue.splice(at, 1);
      return at >= 0;
    };
  }

  /**
   * Queues `commands`, which undo a lock operation that was just applied, at the front of the
   * queue.
   */
  revert(commands: readonly LockCommand[]): void {
    this.#queue.unshift({ commands, done: () => {} });
  }

  /**
   * Starts a new lock session for a new mount, in which no program has a file open yet. Its first
   * entry releases all locks of the old session.
   */
  restart(): void {
    this.#renew();
    this.#queue = [];
    this.#batch = null;
  }

  /**
   * Called after each event: sends the next entry of lock commands, or resends the current one, if
   * that is due.
   */
  turn(): void {
    if (this.#batch === null) this.#batch = this.#next();
    const batch = this.#batch;
    if (batch === null || !this.#isDue(batch)) return;
    const { leader, term, now } = this.#parts.lead();
    const known = this.table.incarnation(this.self);
    const before = known === undefined || known.incarnation === this.#incarnation
      ? NO_INCARNATION
      : known.incarnation;
    const commands = batch.items.flatMap((item) => item.commands);
    const entry = {
      node: this.self,
      incarnation: this.#incarnation,
      before,
      seq: batch.seq,
      commands,
    };
    if (this.#parts.send(entry) && leader !== null) batch.sent = { to: leader, term, at: now };
  }

  /** Returns when the pending log entry with this node's lock commands must be resent. */
  deadline(): Instant {
    const sent = this.#batch?.sent ?? null;
    if (sent === null) return NEVER;
    const { leader, retryMs } = this.#parts.lead();
    if (leader === null || leader === this.self) return NEVER;
    return after(sent.at, retryMs);
  }

  /**
   * Called when this node has applied an entry that can change locks, or has installed a snapshot.
   * `entry` identifies the lock commands that were applied, or is null if there were none. `step`
   * is the entry's effect on the lock table, or null after a snapshot.
   */
  onApplied(
    entry: Pick<LocksEntry, "node" | "incarnation" | "seq"> | null,
    step: LockStep | null,
  ): void {
    const known = this.table.incarnation(this.self);
    // Record that the lock table lists the session under which this node holds its locks, even if
    // it is marked as ended: a single snapshot can cover both the start and the end of a session.
    if (known?.incarnation === this.#incarnation) this.#known = true;
    if (known?.incarnation === this.#incarnation && !known.gone) {
      const batch = this.#batch;
      if (batch === null || known.seq < batch.seq) return;
      this.#batch = null;
      const same = entry?.node === this.self && entry.incarnation === this.#incarnation &&
        entry.seq === batch.seq;
      const outcomes = same ? step?.outcomes ?? null : null;
      return this.#settle(batch, outcomes);
    }
    if (this.#known) return this.#lose();
    // The lock table still lists this node under another session ID, so the pending lock commands
    // had no effect. Resend them, this time naming the listed session as the one to replace.
    if (this.#batch !== null && entry?.node === this.self) this.#batch.sent = null;
  }

  #settle({ items, before }: Batch, outcomes: readonly CommandOutcome[] | null): void {
    let at = 0;
    for (const { commands, done } of items) {
      const found = outcomes?.slice(at, at + commands.length);
      at += commands.length;
      done(found ?? commands.map((each) => this.#look(each, before.get(each) ?? [])));
    }
  }

  /**
   * Infers the outcome of a lock command from the lock table. This is needed if this node received
   * a snapshot instead of applying the command itself.
   */
  #look(command: LockCommand, before: readonly Lock[]): CommandOutcome {
    const { kind } = command;
    const done = kind === "unlock" || covers(this.#held(command), command, kind);
    return { result: done ? "done" : "conflict", before };
  }

  /**
   * For each of `commands`, predicts which locks its lock owner will hold just before the command
   * runs. The prediction assumes that no command conflicts with another node's lock, which is not
   * certain until the commands are applied.
   */
  #before(commands: readonly LockCommand[]): Batch["before"] {
    const before = new Map<LockCommand, readonly Lock[]>();
    const after = new Map<string, readonly Lock[]>();
    for (const each of commands) {
      const key = ownerKey(each);
      const held = after.get(key) ?? this.#held(each);
      before.set(each, held);
      after.set(key, withCommand(held, each, this.self));
    }
    return before;
  }

  #held({ ino, type, owner }: LockCommand): readonly Lock[] {
    return this.table.held(ino, { node: this.self, type, owner });
  }

  /**
   * Called when the cluster considered this node dead and ended its lock session. Pending requests
   * continue in a new session.
   */
  #lose(): void {
    const again = [...this.#batch?.items ?? [], ...this.#queue];
    this.#renew();
    this.#batch = null;
    this.#queue = [];
    this.onLost();
    for (const item of again) {
      // Report unlocks as done without resending them: this node has already lost all its locks.
      if (item.commands.every(({ kind }) => kind !== "unlock")) this.#queue.push(item);
      else item.done(item.commands.map(() => ({ result: "done", before: [] })));
    }
  }

  #renew(): void {
    this.#incarnation = this.#parts.newIncarnation();
    this.#seq = 0;
    this.#known = false;
  }

  #next(): Batch | null {
    const formerIncarnation =
      this.table.incarnation(this.self)?.incarnation !== this.#incarnation &&
      this.table.count(this.self) > 0;
    if (this.#queue.length === 0 && !formerIncarnation) return null;
    const items = this.#take();
    const before = this.#before(items.flatMap(({ commands }) => commands));
    return { seq: ++this.#seq, items, before, sent: null };
  }

  /**
   * Selects the queued commands for the next log entry. Once the entry contains a command that
   * takes a lock, later commands of the same lock owner on the same inode are left for a later
   * entry. If the program has stopped waiting by the time the lock is granted, the lock can then be
   * reverted before those commands run. Reverting it after them could also undo locks granted to
   * other processes that share the descriptor.
   */
  #take(): readonly Item[] {
    const taken: Item[] = [];
    const left: Item[] = [];
    const closed = new Set<string>();
    let size = 0;
    for (const item of this.#queue) {
      const { commands } = item;
      const keys = commands.map(ownerKey);
      const fits = size + commands.length <= COMMANDS_MAX && !keys.some((key) => closed.has(key));
      if (fits) size += commands.length;
      (fits ? taken : left).push(item);
      if (fits && commands.every(({ kind }) => kind === "unlock")) continue;
      for (const key of keys) closed.add(key);
    }
    this.#queue = left;
    return taken;
  }

  #isDue({ sent }: Batch): boolean {
    const { leader, term, now, retryMs } = this.#parts.lead();
    if (leader === null) return false;
    if (sent === null || sent.to !== leader || sent.term !== term) return true;
    // If this node is the leader, the lock commands are already in its own log and cannot be lost
    // in transit, so they need not be resent.
    return leader !== this.self && now - sent.at >= retryMs;
  }
}

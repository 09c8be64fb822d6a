/**
 * GETLK, SETLK, SETLKW, and the release of locks on close: flock(2) and fcntl(2) for the whole
 * cluster.
 *
 * A program that gets a lock sees everything that previous holders committed. So before a lock
 * is released, the data that its program wrote is committed, because write(2) alone does not do
 * that. It is not known which files a lock protects, and usually the locked file is not among them,
 * so this applies to all files. Data that cannot be committed by then is never committed: it would
 * overwrite the work of the next holder.
 *
 * @module
 */
import { NEVER } from "../../../base/time.ts";
import { covers, overlaps, ownerKey } from "../../state/lock_ranges.ts";
import type { CommandOutcome, Owner } from "../../state/lock_table.ts";
import { COMMANDS_MAX, type Lock, type LockCommand, OFFSET_MAX } from "../../wire/locks.ts";
import type { Call } from "../pending_calls.ts";
import type { OpenFile } from "../handles.ts";
import { LOCK_COMMANDS_MAX, OTHERS_LOCKS_MAX } from "../limits.ts";
import { PENDING_FIRST } from "../inodes.ts";
import { BUSY } from "../protocol/refusal.ts";
import type { FuseReply, LockRange, RequestOf } from "../protocol/requests.ts";
import { OK, type Shared } from "../parts.ts";

type Setlk = RequestOf<"setlk">;

/** A request for a lock that has not been answered yet. */
interface Wait {
  readonly call: Call;
  readonly command: LockCommand;
  readonly file: OpenFile;
  /** Number of the request, in order of arrival. */
  readonly number: number;
  /** True for SETLKW: the request waits until the conflicting lock is released. */
  readonly patient: boolean;
}

/**
 * A pending release of one lock owner's locks on an inode. It is delayed until the owner's writes
 * are committed.
 */
interface Leaving {
  /** Number of close and unlock calls that are still waiting to release the owner's locks. */
  left: number;
  /**
   * Callbacks that resume the owner's new lock requests, which are held back until its old locks
   * are released.
   */
  readonly waiting: (() => void)[];
}

/** Handles the lock calls of this node's programs. */
export class LockCalls {
  readonly #shared: Shared;
  /** Requests that are waiting for a conflicting lock to be released, in order of arrival. */
  #parked: Wait[] = [];
  /** Owners whose locks are about to be released, by {@link ownerKey}. */
  readonly #leaving = new Map<string, Leaving>();
  #number = 0;

  constructor(shared: Shared) {
    this.#shared = shared;
    shared.parts.locks.onLost = () => this.#lost();
  }

  /**
   * GETLK: answered after a read barrier or, without quorum, from this node's copy of the lock
   * table. As on any file system, the answer might be outdated by the time the program gets it.
   */
  getlk(request: RequestOf<"getlk">): void {
    const { calls, handles, parts } = this.#shared;
    const { node, handle } = request;
    if (handles.file(handle, node) === undefined) return calls.refuse(request, "EBADF");
    if (this.#shared.frozen !== null || this.#ino(node) === null) {
      return calls.reply(request, this.#holder(request));
    }
    // A lock that was just granted on another node might not be in this node's lock table yet, so
    // wait for a read barrier.
    const call = calls.open(request);
    if (call === null) return;
    call.late = this.#holder(request);
    parts.barrier(() => calls.end(call, this.#holder(request)));
  }

  /**
   * Returns the lock that conflicts with the requested one, according to the entries applied here.
   */
  #holder({ node, owner, range }: RequestOf<"getlk">): FuseReply {
    const { parts } = this.#shared;
    const ino = this.#ino(node);
    const free: LockRange = { ...range, kind: "unlock" };
    if (ino === null) return { reply: "lock", range: free };
    const command = commandOf({ ino, owner, range, flock: false });
    const found = parts.locks.table.conflict(parts.locks.self, command);
    if (found === null) return { reply: "lock", range: free };
    const { kind, start, end } = found;
    // A process ID from another node is meaningless here.
    const pid = found.node === parts.locks.self ? found.pid : 0;
    return { reply: "lock", range: { kind, start, end, pid } };
  }

  setlk(request: Setlk): void {
    const { calls, handles, nodes, frozen, committer } = this.#shared;
    const { node, handle, range } = request;
    const file = handles.file(handle, node);
    if (file === undefined) return calls.refuse(request, "EBADF");
    if (range.kind === "unlock") return this.#unlock(request, file);
    if (frozen !== null) return calls.refuse(request, frozen);
    if (request.wait && !calls.canWait(request.caller)) return calls.refuse(request, "ENOLCK");
    if (nodes.find(node)?.place !== "pending") return this.#take(request, file);
    // The file is new and exists only on this node. Commit it before locking it, because other
    // nodes can only respect a lock on an inode that they know.
    const call = calls.open(request);
    if (call === null) return;
    if (request.wait) call.deadline = NEVER;
    call.withdraw = committer.commit(file, (errno) => {
      if (errno !== null) return calls.fail(call, errno);
      const pending = nodes.find(node)?.place === "pending";
      if (pending) calls.fail(call, BUSY);
      else calls.resume(call, () => this.setlk(request));
    });
  }

  /**
   * Returns a function that releases all locks of an owner on the file with this FUSE node ID, even
   * if the kernel has forgotten that ID in the meantime; `done` is called when other owners can
   * take the locks. The function must be called once: until then, this owner's lock requests for
   * the file are blocked. If the locks belong to the open file rather than to a process, `pid` is
   * the process that opened the file; otherwise it is null.
   */
  returner(
    node: number,
    owner: Omit<Owner, "node">,
    pid: number | null,
  ): (done?: () => void) => void {
    const ino = this.#ino(node);
    if (ino === null) return (done = () => {}) => done();
    const left = this.#leave({ ...owner, ino });
    const giveBack = (done: () => void): void => {
      if (this.#owns(ino, owner)) {
        const range = { start: 0n, end: OFFSET_MAX, pid: 0 };
        this.#shared.parts.locks.submit([{ ...range, ...owner, ino, kind: "unlock" }], done);
      } else done();
      left();
    };
    return (done = () => {}) => {
      if (!this.#owns(ino, owner)) return giveBack(done);
      this.#publishOf(owner.owner, pid, () => giveBack(done));
    };
  }

  /**
   * True if `owner`, a process or open file, holds or has requested a lock on the file with this
   * FUSE node ID.
   */
  owns(node: number, owner: Omit<Owner, "node">): boolean {
    const ino = this.#ino(node);
    return ino !== null && this.#owns(ino, owner);
  }

  /** Called when locks on the inodes `freed` have been released; null stands for all inodes. */
  wake(freed: ReadonlySet<number> | null): void {
    const { locks } = this.#shared.parts;
    const ready = this.#parked.filter(({ command }) =>
      (freed === null || freed.has(command.ino)) &&
      locks.table.conflict(locks.self, command) === null
    );
    if (ready.length === 0) return;
    this.#parked = this.#parked.filter((wait) => !ready.includes(wait));
    for (const wait of ready) this.#propose(wait);
  }

  #take(request: Setlk, file: OpenFile): void {
    const { calls, parts } = this.#shared;
    const ino = this.#ino(request.node);
    const { table, self, waiting } = parts.locks;
    const room = waiting < LOCK_COMMANDS_MAX &&
      (request.caller.uid === 0 || table.count(self) < OTHERS_LOCKS_MAX);
    // A file that was unlinked before it was committed is unknown to other nodes, so it cannot be
    // locked.
    if (ino === null || !room) return calls.refuse(request, "ENOLCK");
    const call = calls.open(request);
    if (call === null) return;
    // A blocking request gets no time limit: on timeout it would fail with EAGAIN like a
    // non-blocking request, and flock(1) would skip its command.
    if (request.wait) call.deadline = NEVER;
    const command = commandOf({ ...request, ino });
    const leaving = this.#leaving.get(ownerKey(command));
    if (leaving !== undefined) {
      leaving.waiting.push(() => calls.resume(call, () => this.setlk(request)));
      return;
    }
    // Downgrading an exclusive lock to a shared one is always granted, so the reply on timeout is
    // success. After an error, the program would believe that its lock is still exclusive.
    const { locks } = parts;
    const held = locks.table.held(ino, { ...command, node: locks.self });
    if (isWeaker(command, held) && !locks.concerns(command)) call.late = OK;
    const number = ++this.#number;
    this.#propose({ call, command, file, number, patient: request.wait });
  }

  #propose(wait: Wait): void {
    const { locks } = this.#shared.parts;
    const { call, command } = wait;
    const withdraw = locks.submit([command], ([outcome]) => {
      if (outcome !== undefined) this.#settle(wait, outcome);
    });
    // Withdrawing a lock request always succeeds: if the lock is granted anyway, it is released
    // immediately, so the request has no effect.
    call.withdraw = () => withdraw() || true;
  }

  #settle(wait: Wait, { result, before }: CommandOutcome): void {
    const { calls, handles } = this.#shared;
    const { call, command, file } = wait;
    if (call.ended) {
      const told = call.late !== null && isWeaker(command, before);
      if (result === "done" && !told) this.#undo(command, before);
      return;
    }
    // Clear the reply to send on timeout, which is "success" for a downgrade from an exclusive to a
    // shared lock. Success is no longer guaranteed if this node has lost its locks in the meantime.
    call.late = null;
    if (result === "full") return calls.fail(call, "ENOLCK");
    if (result === "done") {
      file.locked = true;
      if (command.type === "posix") file.lockOwners.add(command.owner);
      // From now on, reads must show everything that was committed before the lock was granted.
      for (const each of handles.on(file.node)) handles.pin(each, null);
      return calls.end(call, OK);
    }
    if (!wait.patient) return calls.fail(call, BUSY);
    if (this.#isDeadlock(command)) return calls.fail(call, "EDEADLK");
    call.withdraw = () => {
      this.#parked = this.#parked.filter((each) => each !== wait);
      return true;
    };
    const at = this.#parked.findIndex(({ number }) => number > wait.number);
    this.#parked.splice(at < 0 ? this.#parked.length : at, 0, wait);
  }

  /**
   * Called when a lock is granted after its program has stopped waiting for it: restores the locks
   * that the owner held before, unless the new lock has been released since. An interrupted program
   * usually asks again, so the restoring commands are queued ahead of its newer requests.
   */
  #undo(command: LockCommand, before: CommandOutcome["before"]): void {
    const { locks } = this.#shared.parts;
    const { ino, kind } = command;
    const held = locks.table.held(ino, { ...command, node: locks.self });
    if (!covers(held, command, kind)) return;
    const back = before.slice(0, COMMANDS_MAX - 1).map((lock) => ({ ...lock, ino }));
    locks.revert([{ ...command, kind: "unlock" }, ...back]);
  }

  /**
   * True if a lock request would deadlock: it would wait, directly or through other lock owners,
   * for a lock that its own owner holds. Only owners on this node are considered.
   */
  #isDeadlock(asked: LockCommand): boolean {
    if (asked.type !== "posix") return false;
    const seen = new Set<bigint>();
    const open = [asked];
    for (let command = open.pop(); command !== undefined; command = open.pop()) {
      for (const owner of this.#holders(command)) {
        if (owner === asked.owner) return true;
        if (seen.has(owner)) continue;
        seen.add(owner);
        for (const each of this.#parked) {
          if (each.command.type === "posix" && each.command.owner === owner) {
            open.push(each.command);
          }
        }
      }
    }
    return false;
  }

  /** The lock owners on this node whose POSIX locks conflict with the requested lock. */
  #holders(command: LockCommand): readonly bigint[] {
    const { ino, owner, kind } = command;
    const { table, self } = this.#shared.parts.locks;
    return table.locks(ino).filter((lock) =>
      lock.node === self && lock.type === "posix" && lock.owner !== owner &&
      overlaps(lock, command) && (lock.kind === "write" || kind === "write")
    ).map((lock) => lock.owner);
  }

  /**
   * Releases a lock. This fails only if splitting a locked range would exceed the lock limit, or if
   * the command queue is full.
   */
  #unlock(request: Setlk, file: OpenFile): void {
    const { calls, parts } = this.#shared;
    const { owner, flock } = request;
    const ino = this.#ino(request.node);
    if (ino === null || !this.owns(request.node, { type: flock ? "flock" : "posix", owner })) {
      return calls.reply(request, OK);
    }
    // Without quorum the queue of lock commands does not drain, so its length is capped. Unlocks
    // caused by close(2) are always accepted.
    if (parts.locks.waiting >= LOCK_COMMANDS_MAX) return calls.refuse(request, "ENOLCK");
    const call = calls.open(request);
    if (call === null) return;
    call.late = OK;
    const command = commandOf({ ...request, ino });
    const left = this.#leave(command);
    const giveBack = (): void => {
      parts.locks.submit([command], ([outcome]) => {
        if (outcome?.result === "full") calls.fail(call, "ENOLCK");
        else calls.end(call, OK);
      });
      left();
      if (this.#shared.frozen !== null) calls.end(call, OK);
    };
    this.#publish(file, () => this.#publishOf(owner, file.caller.pid, giveBack));
  }

  /**
   * Announces that an owner's locks on an inode will be released. Returns a function to call when
   * the release is queued. Until then, this owner's lock requests are held back. Otherwise they
   * would be granted immediately, as if to the current holder, and then be released with the old
   * lock. Such a request may come from the same program, if a signal interrupted its close or
   * unlock, or from another program, because the kernel reuses lock owner IDs immediately.
   */
  #leave(owned: Pick<LockCommand, "ino" | "type" | "owner">): () => void {
    const key = ownerKey(owned);
    const leaving = this.#leaving.get(key) ?? { left: 0, waiting: [] };
    this.#leaving.set(key, leaving);
    leaving.left++;
    return () => {
      if (--leaving.left > 0) return;
      this.#leaving.delete(key);
      for (const again of leaving.waiting) again();
    };
  }

  /** Commits what was written through a handle before the lock that protected it is released. */
  #publish(file: OpenFile, then: () => void): void {
    if (file.text !== null || (file.draft.empty && file.commit === null)) return then();
    const { committer } = this.#shared;
    committer.commit(file, (errno) => {
      if (errno === null) then();
      else committer.abandon(file, errno, then);
    });
  }

  /**
   * Commits what a process wrote to any file before its lock is released. The process is normally
   * identified by its lock owner ID, `owner`. If the lock belongs to an open file rather than to a
   * process, `pid` is the process that opened the file.
   */
  #publishOf(owner: bigint, pid: number | null, then: () => void): void {
    // Also wait for files whose commit is in progress, because it might have to be retried. If the
    // lock were released now, the retry could come after the next lock holder's writes.
    const written = [...this.#shared.handles.all()].filter(({ caller, draft, commit }) =>
      draft.isBy(owner) || commit?.draft.isBy(owner) ||
      (caller.pid === pid && (draft.written || commit !== null))
    );
    let [ready, running] = [false, false];
    // Use a loop rather than recursion, because thousands of commits may finish synchronously.
    const next = (): void => {
      ready = true;
      if (running) return;
      running = true;
      while (ready) {
        ready = false;
        const file = written.pop();
        if (file === undefined) return then();
        this.#publish(file, next);
      }
      running = false;
    };
    next();
  }

  /**
   * Called when the cluster considered this node dead and gave its locks to other nodes:
   * uncommitted data that was written under those locks is discarded.
   */
  #lost(): void {
    const { handles, parts } = this.#shared;
    let lost = 0;
    for (const file of handles.all()) {
      // After this node has lost its locks, fail every file with uncommitted changes: it is not
      // known which lock protected a write, and usually it is a lock on another file.
      if (!file.locked && file.draft.empty && file.commit === null) continue;
      lost++;
      file.locked = false;
      file.broken = "EIO";
      file.fenced = true;
    }
    parts.say(`${lost} open files lost their locks: the cluster considered this node dead`, null);
  }

  #owns(ino: number, owner: Omit<Owner, "node">): boolean {
    const { locks } = this.#shared.parts;
    return locks.owns(ino, owner) || locks.concerns({ ...owner, ino });
  }

  /**
   * The inode by which other nodes know the file with this FUSE node ID; null if they do not know
   * the file.
   */
  #ino(node: number): number | null {
    const ino = this.#shared.nodes.inoOf(node);
    return ino < PENDING_FIRST ? ino : null;
  }
}

/** True if an owner asks for a shared lock on a range that it has locked exclusively. */
function isWeaker(command: LockCommand, held: readonly Lock[]): boolean {
  return command.kind === "read" && covers(held, command, "write");
}

function commandOf(
  { ino, owner, range, flock }: {
    readonly ino: number;
    readonly owner: bigint;
    readonly range: LockRange;
    readonly flock: boolean;
  },
): LockCommand {
  const { kind, start, pid } = range;
  const end = range.end > OFFSET_MAX ? OFFSET_MAX : range.end;
  return { type: flock ? "flock" : "posix", kind, ino, owner, start, end, pid };
}

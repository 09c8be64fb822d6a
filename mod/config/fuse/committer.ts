/**
 * Turns writes into transactions: what was written to an open file is committed as a whole when the
 * file is closed or synced, on top of the newest version of that inode.
 *
 * If a file has several descriptors, the mount cannot tell whether a close is the last one. A shell
 * that redirects output opens the file, duplicates the descriptor and closes the first one before
 * anything is written. So FLUSH, which the kernel sends at each close(2), does not commit a file
 * that was only created or emptied. If it did, all programs would see the empty file until the
 * output is written. Such a file is committed by RELEASE, which the kernel sends after the last
 * close.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import { reason } from "../../base/reason.ts";
import { operationsOf, planOf } from "../state/patch.ts";
import type { MountParts } from "./context.ts";
import { Draft } from "./dirty_file.ts";
import type { FlightResult, Flights, Plan } from "./pending_transactions.ts";
import { type Commit, fence, type Handles, type OpenFile, type Waiter } from "./handles.ts";
import type { Nodes, Place } from "./inodes.ts";
import { EXTENT_PATHS_BYTES_MAX, EXTENTS_MAX } from "./limits.ts";
import type { Notices } from "./invalidations.ts";
import { NO_QUORUM, UNKNOWN_OUTCOME } from "./protocol/refusal.ts";
import type { Errno } from "./protocol/requests.ts";
import type { Stat } from "./stat.ts";

const NOTHING = new Uint8Array(0);

/** The dependencies of {@link Committer}. */
export interface CommitterParts {
  readonly parts: MountParts;
  readonly flights: Flights;
  readonly handles: Handles;
  readonly nodes: Nodes;
  readonly notices: Notices;
  readonly stat: Stat;
}

/** Commits what was written to open files. */
export class Committer {
  readonly #parts: CommitterParts;
  /**
   * Callbacks that are waiting for commits to finish, each with the files whose commits are still
   * in progress.
   */
  readonly #idle = new Set<{ readonly open: Set<OpenFile>; readonly run: () => void }>();

  constructor(parts: CommitterParts) {
    this.#parts = parts;
  }

  /**
   * FLUSH: commits what was written through a handle, and reports the result to `waiter`. Returns a
   * function that withdraws the request; that function returns true if the changes are guaranteed
   * not to be in any log.
   */
  flush(file: OpenFile, waiter: Waiter): () => boolean {
    const bare = !file.draft.written && file.commit === null && file.broken === null;
    if (!bare) return this.commit(file, waiter);
    file.lost = this.#hasMore(file) && this.#parts.parts.frozen() !== null ? NO_QUORUM : null;
    waiter(file.lost);
    return () => true;
  }

  /**
   * FSYNC: commits everything that was written to the file, through any handle (POSIX), and
   * reports the first error, if any. Returns a function that withdraws the request, as
   * {@link flush} does.
   */
  sync(file: OpenFile, waiter: Waiter): () => boolean {
    const others = this.unsynced(file);
    const all = [...others, file].sort((a, b) => a.touched - b.touched);
    let [left, failure]: [number, Errno | null] = [all.length, null];
    const one: Waiter = (errno) => {
      failure ??= errno;
      if (--left === 0) waiter(failure);
    };
    const undo = all.map((each) => this.commit(each, one));
    return () => undo.map((withdraw) => withdraw()).every((undone) => undone);
  }

  /** The other handles of the same file that have uncommitted data. */
  unsynced(file: OpenFile): readonly OpenFile[] {
    return this.#same(file.node).filter((each) =>
      each !== file && (each.draft.written || each.commit !== null)
    );
  }

  /** Like {@link flush}, but also commits a file that was only created or emptied. */
  commit(file: OpenFile, waiter: Waiter): () => boolean {
    if (file.broken !== null) {
      waiter(file.broken);
      return () => true;
    }
    file.lost = null;
    file.waiting.push(waiter);
    this.#pump(file);
    return () => this.#withdraw(file, waiter);
  }

  /**
   * Called before a write. If another handle has emptied the file with O_TRUNC, and that has not
   * been committed yet, the first write through this handle empties the file as well, because
   * O_TRUNC came first.
   */
  begin(file: OpenFile): void {
    if (!file.draft.empty || file.commit !== null) return;
    if (this.emptied(file.node).length > 0) file.draft.clear();
  }

  /** The handles that have truncated this file with O_TRUNC but have not committed that yet. */
  emptied(node: number): readonly OpenFile[] {
    return this.#same(node).filter(({ draft }) => draft.emptied);
  }

  /**
   * RELEASE: commits changes that have not been committed yet, although no program waits for the
   * result.
   */
  release(file: OpenFile): void {
    file.closed = true;
    if (file.commit !== null && !file.commit.unknown) return;
    const { broken, lost, commit } = file;
    const more = commit === null ? this.#hasMore(file) : !file.draft.empty;
    if (broken !== null || !more) return this.#dispose(file);
    if (lost === null) return void this.commit(file, () => {});
    // The file's last commit failed, so discard its changes. The loss is logged, because a program
    // that was killed never saw the error from close(2).
    this.#drop(file);
  }

  #sayLost(file: OpenFile, errno: Errno | null): void {
    if (errno === null) return;
    const path = this.#pathOf(file);
    const because = reason("config.write-lost", { path, why: errno });
    this.#parts.parts.say(`${path} was closed but not committed`, because);
  }

  /** True while a commit of this inode is in progress, or its outcome is unknown. */
  isCommitting(node: number): boolean {
    return [...this.#parts.handles.on(node)].some(({ commit }) => commit !== null);
  }

  /**
   * Calls `run` when the commits of this inode that are now in progress have finished, or
   * immediately if there are none. Does not wait for later commits, because that could take
   * forever.
   */
  afterCommits(node: number, run: () => void): void {
    const open = new Set(this.#committing(node));
    if (open.size === 0) run();
    else this.#idle.add({ open, run });
  }

  /**
   * Discards changes that could not be committed, so that no retry commits them later; `run` then
   * releases the lock that protected them. A commit in progress must finish first, even if no
   * program waits for it any more: otherwise it could be applied after the unlock.
   */
  abandon(file: OpenFile, why: Errno, run: () => void): void {
    fence(file, why);
    this.afterCommits(file.node, run);
  }

  #committing(node: number): readonly OpenFile[] {
    const files = [...this.#parts.handles.on(node)];
    return files.filter(({ commit }) => commit !== null && !commit.unknown);
  }

  #pump(file: OpenFile): void {
    const { flights } = this.#parts;
    if (file.commit !== null) {
      if (!file.commit.unknown || file.commit.flight === null) return;
      // The outcome of the file's previous commit is unknown, so resend that commit before
      // committing any newer data.
      file.commit.unknown = false;
      return flights.again(file.commit.flight);
    }
    const waiters = file.waiting.splice(0);
    // If a write has failed, the data written through this handle is incomplete, so none of it is
    // committed.
    const { broken } = file;
    if (broken !== null || (file.draft.empty && !this.#isPending(file))) {
      for (const waiter of waiters) waiter(broken);
      if (file.closed) this.#dispose(file);
      return this.#settled(file);
    }
    const commit: Commit = { draft: file.draft, waiters, flight: null, unknown: false };
    file.commit = commit;
    file.draft = new Draft();
    commit.flight = flights.start({
      caller: file.caller,
      plan: () => this.#plan(file, commit.draft),
      done: (result) => this.#done(file, commit, result),
      silent: () => true,
      retry: true,
      written: file.node,
    });
  }

  /** Builds the transaction that applies uncommitted changes to the current version of a file. */
  #plan({ node, fenced }: OpenFile, draft: Draft): Plan {
    if (fenced) return { errno: "EIO" };
    const { nodes, parts, stat } = this.#parts;
    const place = nodes.find(node);
    // If a program of this node unlinked the file, only the programs that have it open see its
    // writes (POSIX). If another node removed or replaced it, perhaps even before it was opened
    // here, the writes are lost; ESTALE reports that, as with NFS.
    if (place === null || (place.place === "orphan" && place.foreign)) {
      return draft.empty ? "nothing" : { errno: "ESTALE" };
    }
    if (place.place === "orphan") return this.#keep(node, place, draft);
    const path = nodes.pathOf(place);
    if (path === null) return { errno: "ENOENT" };
    const pending = place.place === "pending";
    if (pending && parts.tree().find(path)?.kind === "directory") return { errno: "EISDIR" };
    const reason = "written through the mount";
    // Each written range becomes an operation that repeats the file's path, so many ranges with a
    // long path may not fit into one log entry. In that case the whole file is rewritten instead.
    const isLong = draft.ranges > EXTENTS_MAX ||
      draft.ranges * encodeText(path).length > EXTENT_PATHS_BYTES_MAX;
    const patch = isLong ? draft.whole(stat.content(place) ?? NOTHING) : draft.patch();
    if (place.place === "row") {
      if (patch === null) return "nothing";
      const { ino, version, data: { length } } = place.row;
      const seen = { path, version, length };
      const plan = { ...planOf(patch, seen), reason };
      // When rewriting the whole file, omit `patch`, which would let the leader apply the write to
      // a newer version of the file.
      return isLong ? plan : { ...plan, patch: { ...patch, ino, seen } };
    }
    const written = patch === null ? [] : operationsOf(patch, path, 0);
    return {
      expect: [{ path, version: 0 }],
      operations: [{ op: "create", path }, ...written],
      reason,
    };
  }

  /** Writes to an unlinked file stay on this node, for the programs that have it open. */
  #keep(node: number, { data }: Extract<Place, { place: "orphan" }>, draft: Draft): Plan {
    if (draft.empty || data === null) return "nothing";
    return this.#parts.nodes.rewrite(node, draft.view(data)) ? "nothing" : { errno: "ENOSPC" };
  }

  #done(file: OpenFile, commit: Commit, result: FlightResult): void {
    if (file.commit !== commit) return;
    const waiters = commit.waiters.splice(0);
    if (result.result === "unknown") {
      commit.unknown = true;
      file.lost = UNKNOWN_OUTCOME;
      for (const waiter of [...waiters, ...file.waiting.splice(0)]) waiter(UNKNOWN_OUTCOME);
      if (file.closed) this.#drop(file);
      return this.#settled(file);
    }
    file.commit = null;
    if (result.result === "done") {
      if (commit.draft.hasContent) this.#overtake(file);
      this.#unpin(file, commit.draft);
      for (const waiter of waiters) waiter(null);
      const rest = file.closed && !file.draft.empty && file.lost === null;
      if (file.waiting.length > 0 || rest) {
        // Data written during a commit goes into the next commit. Callbacks that were waiting for
        // the finished commit must not wait for the next one too, because the program's threads may
        // keep writing forever.
        if (!file.closed) this.#settled(file);
        return this.#pump(file);
      }
    } else {
      this.#restore(file, commit);
      file.lost = result.errno;
      for (const waiter of [...waiters, ...file.waiting.splice(0)]) waiter(result.errno);
    }
    if (file.closed) this.#drop(file);
    this.#settled(file);
  }

  /**
   * Discards the changes that remain in a closed file after its last commit. No program is
   * notified, so the loss is logged.
   */
  #drop(file: OpenFile): void {
    if (file.commit !== null || this.#hasMore(file)) this.#sayLost(file, file.lost);
    this.#dispose(file);
  }

  /**
   * Called after data or a length has been committed through a handle. Cancels the pending O_TRUNC
   * of any other handle that was opened earlier and has not been written to.
   */
  #overtake(file: OpenFile): void {
    for (const { draft, commit } of this.#same(file.node)) {
      draft.overtake();
      commit?.draft.overtake();
    }
  }

  /**
   * Called after a commit through the handle `file`. If the writing process is also reading the
   * file through another handle, switches that handle to the new version, so that the process sees
   * its own writes.
   */
  #unpin(file: OpenFile, draft: Draft): void {
    for (const each of this.#same(file.node)) {
      // For O_TRUNC, Linux does not report the lock owner, so identify the process by the PID that
      // opened the handle.
      const isOwn = draft.emptied
        ? each.caller.pid === file.caller.pid
        : each.reader !== null && draft.isBy(each.reader);
      if (isOwn) this.#parts.handles.pin(each, null);
    }
  }

  /** All handles of one file, under each of the FUSE node IDs that the kernel uses for it. */
  #same(node: number): readonly OpenFile[] {
    const { nodes, handles } = this.#parts;
    return nodes.numbersOf(nodes.inoOf(node)).flatMap((each) => [...handles.on(each)]);
  }

  /**
   * Puts the changes of a commit that never reached the Raft log back into the open file, so that
   * they can be committed later.
   */
  #restore(file: OpenFile, commit: Commit): void {
    const { nodes, stat } = this.#parts;
    const base = stat.content(nodes.find(file.node)) ?? NOTHING;
    commit.draft.absorb(file.draft, base);
    file.draft = commit.draft;
  }

  /**
   * Called when a request stops waiting for its commit. Returns true if the changes are not in
   * any log.
   */
  #withdraw(file: OpenFile, waiter: Waiter): boolean {
    const queued = file.waiting.indexOf(waiter);
    if (queued >= 0) {
      // The request was queued behind a commit that may still succeed, so its outcome is unknown.
      file.waiting.splice(queued, 1);
      file.lost = UNKNOWN_OUTCOME;
      return false;
    }
    const { commit } = file;
    const at = commit?.waiters.indexOf(waiter) ?? -1;
    if (commit === null || at < 0) return true;
    commit.waiters.splice(at, 1);
    // Do not withdraw the commit if other requests are waiting for it: they may need the data to be
    // committed before they release a lock.
    const others = commit.waiters.length + file.waiting.length;
    const alone = others === 0 && commit.flight !== null;
    if (!alone || commit.flight === null || !this.#parts.flights.withdraw(commit.flight)) {
      return false;
    }
    file.commit = null;
    this.#restore(file, commit);
    file.lost = "EAGAIN";
    this.#settled(file);
    return true;
  }

  #settled(file: OpenFile): void {
    // Iterate over a copy, because a callback may start waiting for the next commit.
    for (const waiting of [...this.#idle]) {
      if (!waiting.open.delete(file) || waiting.open.size > 0) continue;
      this.#idle.delete(waiting);
      waiting.run();
    }
  }

  #dispose(file: OpenFile): void {
    const { handles, nodes, notices, flights } = this.#parts;
    if (file.commit?.flight) flights.forget(file.commit.flight);
    const dropped = !file.draft.empty || file.commit !== null || file.broken !== null;
    handles.close(file);
    const place = nodes.find(file.node);
    if (!handles.isOpen(file.node)) {
      if (place?.place === "pending") {
        const { directory, name } = place.pending;
        nodes.drop(place.pending, false);
        notices.gone(directory, name, file.node);
      }
      nodes.closed(file.node);
    }
    // If changes were discarded, invalidate the kernel's cache, which may still hold their data and
    // the resulting file size.
    if (dropped) notices.inode(file.node);
  }

  /** True if anything is left to commit. A file that was only created or emptied counts too. */
  #hasMore(file: OpenFile): boolean {
    return !file.draft.empty || (file.creator && this.#isPending(file));
  }

  #isPending({ node }: OpenFile): boolean {
    return this.#parts.nodes.find(node)?.place === "pending";
  }

  #pathOf({ node }: OpenFile): string {
    const place = this.#parts.nodes.find(node);
    return (place && this.#parts.nodes.pathOf(place)) ?? `inode ${node}`;
  }
}

/**
 * The FUSE file calls: OPEN, CREATE, READ, WRITE, FLUSH, FSYNC, RELEASE, FALLOCATE.
 *
 * All of these bypass the kernel's page cache, because the cached pages and size of an inode are
 * shared by all programs that have it open: if one of them truncated the file, it would immediately
 * appear empty for every program on this host.
 *
 * @module
 */
import { reason } from "../../../base/reason.ts";
import { inoOf } from "../../state/tree.ts";
import { FILE_BYTES_MAX } from "../../wire/messages.ts";
import type { OpenFile } from "../handles.ts";
import { BUFFERED_BYTES_MAX, RANGES_MAX } from "../limits.ts";
import type { LockCalls } from "./lock_calls.ts";
import type { Findable, Place } from "../inodes.ts";
import { BUSY, UNKNOWN_OUTCOME } from "../protocol/refusal.ts";
import type { Errno, FuseReply, RequestOf } from "../protocol/requests.ts";
import { OK, type Shared } from "../parts.ts";
import { DEBUG_NODE } from "../virtual/names.ts";
import { hasWalMark, isPlainDatabase } from "../sqlite.ts";

const EMPTY = new Uint8Array(0);

/** Handles the calls that access file content. */
export class Files {
  readonly #shared: Shared;
  readonly #locks: LockCalls;

  constructor(shared: Shared, locks: LockCalls) {
    this.#shared = shared;
    this.#locks = locks;
  }

  open(request: RequestOf<"open">): void {
    const { calls, nodes } = this.#shared;
    const place = nodes.find(request.node);
    const refused = this.#whyNotOpen(place, request);
    if (refused !== null || place === null) return calls.refuse(request, refused ?? "ESTALE");
    const file = this.#open(request.node, place, { request, creator: false });
    calls.reply(request, { reply: "opened", handle: file.id, direct: true, keepCache: false });
  }

  create(request: RequestOf<"create">): void {
    const { calls, nodes, parts, clock, handles } = this.#shared;
    const { name, flags } = request;
    const named = this.#shared.named(request.node, name);
    if (typeof named === "string") return calls.refuse(request, named);
    const { frozen } = this.#shared;
    if (frozen !== null) return calls.refuse(request, frozen);
    const found = nodes.lookup(named.ino, name);
    if (found !== null) {
      const refused = flags.exclusive ? "EEXIST" : this.#whyNotOpen(found, request);
      if (refused !== null) return calls.refuse(request, refused);
      return calls.reply(request, this.#created(request, found, false));
    }
    const refused = this.#shared.whyNot(named.path, []) ??
      (this.#shared.full ? "ENOSPC" : handles.hasRoom(request.caller) ? null : BUSY);
    if (refused !== null) return calls.refuse(request, refused);
    if (flags.exclusive) return this.#createAlone(request, named.path);
    const mtime = parts.wallSeconds(clock.now);
    const pending = nodes.create(named.ino, name, mtime);
    calls.reply(request, this.#created(request, { place: "pending", pending }, true));
  }

  read(request: RequestOf<"read">): void {
    const { calls, handles } = this.#shared;
    const { handle, node, offset, size } = request;
    const file = handles.file(handle, node);
    if (file === undefined) return calls.refuse(request, "EBADF");
    file.reader = request.owner ?? null;
    const content = file.text ?? this.#content(file, offset);
    if (content === null) return calls.refuse(request, "ESTALE");
    const data = content.subarray(offset, offset + size);
    file.readTo = offset + data.length;
    if (data.length === 0) handles.pin(file, null);
    calls.reply(request, { reply: "data", data });
  }

  write(request: RequestOf<"write">): void {
    const { calls, handles, clock, parts, texts, committer } = this.#shared;
    const { handle, node, offset, data, owner = null } = request;
    const file = handles.file(handle, node);
    if (file === undefined || !file.flags.write) return calls.refuse(request, "EBADF");
    const written: FuseReply = { reply: "written", size: data.length };
    if (file.text !== null) {
      const errno = node === DEBUG_NODE ? texts.setDebug(data) : "EACCES";
      return errno === null ? calls.reply(request, written) : calls.refuse(request, errno);
    }
    committer.begin(file);
    const base = this.#base(file);
    if (hasWalMark(offset, data) && isPlainDatabase(file.draft.view(base))) {
      const path = this.#shared.pathOf(node);
      parts.say(`${path}: write-ahead log refused`, reason("config.wal-refused", { path }));
      return calls.refuse(request, "EOPNOTSUPP");
    }
    const end = file.flags.append
      ? file.draft.length(base.length) + data.length
      : offset + data.length;
    const refused = file.broken ?? this.#shared.frozen ?? this.#whyNotGrow(file, base, end) ??
      (handles.buffered() + data.length > BUFFERED_BYTES_MAX ? BUSY : null) ??
      (file.draft.ranges >= RANGES_MAX ? BUSY : null);
    if (refused !== null) {
      // This write has failed, so later writes must not be committed either: the file would be
      // incomplete.
      file.broken = refused;
      return calls.refuse(request, refused);
    }
    if (file.flags.append) file.draft.append(data, base);
    else file.draft.write(offset, data, base);
    file.draft.sign(owner);
    // Unpin the file version that this handle was reading, so that later reads see this write.
    handles.pin(file, null);
    handles.touch(file, parts.wallSeconds(clock.now));
    if (request.sync) this.#sync(request, file, written);
    else calls.reply(request, written);
  }

  /** FALLOCATE: extends a file. Punching holes is not supported. */
  fallocate(request: RequestOf<"fallocate">): void {
    const { calls, handles, clock, parts, committer } = this.#shared;
    const { handle, node, offset, length, mode } = request;
    const file = handles.file(handle, node);
    if (file === undefined || !file.flags.write) return calls.refuse(request, "EBADF");
    if (mode !== 0 || file.text !== null) return calls.refuse(request, "EOPNOTSUPP");
    committer.begin(file);
    const base = this.#base(file);
    const end = offset + length;
    const refused = this.#shared.frozen ?? this.#whyNotGrow(file, base, end);
    if (refused !== null) return calls.refuse(request, refused);
    if (end > file.draft.length(base.length)) {
      file.draft.truncate(end, base);
      // For FALLOCATE, Linux does not report the lock owner of the process.
      file.draft.sign(null);
      handles.touch(file, parts.wallSeconds(clock.now));
    }
    calls.reply(request, OK);
  }

  /**
   * Sets the length of a file (ftruncate(2)). The new length is committed together with everything
   * else that is written through this handle. Returns an error, or null.
   */
  truncate(file: OpenFile, size: number): Errno | null {
    const { handles, parts, clock, committer } = this.#shared;
    committer.begin(file);
    const base = this.#base(file);
    const refused = this.#shared.frozen ?? this.#whyNotGrow(file, base, size);
    if (refused !== null) return refused;
    file.draft.truncate(size, base);
    handles.touch(file, parts.wallSeconds(clock.now));
    return null;
  }

  flush(request: RequestOf<"flush" | "fsync" | "fsyncdir">): void {
    const { calls, handles, committer } = this.#shared;
    const { node, handle, call: kind } = request;
    const file = handles.file(handle, node);
    if (file === undefined) return calls.refuse(request, "EBADF");
    const idle = file.text !== null || (!file.flags.write && file.draft.empty &&
      (kind !== "fsync" || committer.unsynced(file).length === 0));
    // Closing any descriptor of a file releases all locks that the process holds on it (POSIX).
    const owner = kind === "flush" ? { type: "posix", owner: request.owner } as const : null;
    const locked = owner !== null && this.#locks.owns(node, owner);
    if (owner !== null) {
      for (const { lockOwners } of handles.on(node)) lockOwners.delete(owner.owner);
    }
    // A child process that merely inherited the descriptor may close it while its parent is still
    // writing, so such a close commits nothing. Temporary files (O_EXCL) are an exception: they are
    // often meant for the child to read, and they have no older version that other programs could
    // be reading.
    const inherited = owner !== null && !file.flags.exclusive && isOfOthers(file, owner.owner);
    if ((idle || inherited) && !locked) return calls.reply(request, OK);
    const giveBack = owner !== null && locked ? this.#locks.returner(node, owner, null) : null;
    const call = calls.open(request, kind === "fsync" ? [node] : []);
    if (call === null) {
      file.lost = BUSY;
      return giveBack === null ? undefined : committer.abandon(file, BUSY, giveBack);
    }
    const waiter = (errno: Errno | null): void => {
      const reply: FuseReply = errno === null ? OK : { reply: "error", errno };
      if (giveBack === null) return calls.end(call, reply);
      call.withdraw = () => true;
      call.late = reply;
      const leave = () => giveBack(() => calls.end(call, reply));
      if (errno === null) leave();
      else committer.abandon(file, errno, leave);
      if (this.#shared.frozen !== null) calls.end(call, reply);
    };
    if (idle) return waiter(null);
    // Before a close releases a lock, commit the file, even if its only change is an O_TRUNC.
    const withdraw = kind !== "flush"
      ? committer.sync(file, waiter)
      : locked
      ? committer.commit(file, waiter)
      : committer.flush(file, waiter);
    if (call.late === null) {
      call.withdraw = () => {
        const undone = withdraw();
        // The call has been aborted, but closing the file must still release the program's locks.
        if (giveBack !== null) waiter(undone ? BUSY : UNKNOWN_OUTCOME);
        return undone;
      };
    }
  }

  release(request: RequestOf<"release">): void {
    const { calls, handles, committer } = this.#shared;
    const file = handles.file(request.handle, request.node);
    if (file === undefined) return calls.refuse(request, "EBADF");
    calls.reply(request, OK);
    const { flockOwner, node } = request;
    const owners = [...file.lockOwners].map((owner) => ({ type: "posix", owner }) as const);
    const returners = [
      ...owners,
      ...(flockOwner === null ? [] : [{ type: "flock", owner: flockOwner } as const]),
    ].map((owner) => this.#locks.returner(node, owner, file.caller.pid));
    committer.release(file);
    for (const giveBack of returners) committer.afterCommits(node, giveBack);
  }

  /**
   * Answers an O_SYNC write once it is committed. A failed write must not be committed by a later
   * close: the program might write the same data again, which would duplicate it in a log file, for
   * instance.
   */
  #sync(request: RequestOf<"write">, file: OpenFile, written: FuseReply): void {
    const { calls, committer } = this.#shared;
    const call = calls.open(request, [request.node]);
    if (call === null) {
      file.broken = BUSY;
      return;
    }
    const withdraw = committer.commit(file, (errno) => {
      file.broken ??= errno;
      calls.end(call, errno === null ? written : { reply: "error", errno });
    });
    call.withdraw = () => {
      // Mark the handle as broken before withdrawing the write. Otherwise an unlock that is waiting
      // for this commit would start a new commit that includes the withdrawn data.
      file.broken = BUSY;
      const undone = withdraw();
      if (!undone) file.broken = UNKNOWN_OUTCOME;
      return undone;
    };
  }

  /**
   * Creates a file with O_EXCL. This is exclusive across the cluster, so the file is created
   * immediately rather than when it is closed.
   */
  #createAlone(request: RequestOf<"create">, path: string): void {
    const { parts } = this.#shared;
    this.#shared.transact(request, {
      plan: () => ({
        ...{ expect: [], operations: [{ op: "create", path }] },
        reason: "created exclusively through the mount",
      }),
      retry: false,
      holds: [request.node],
      then: (index) => {
        const row = parts.tree().view.row(inoOf(index, 0));
        if (row === null) return { reply: "error", errno: "ENOENT" };
        return this.#created(request, { place: "row", row }, false);
      },
    });
  }

  #created(
    request: RequestOf<"create">,
    place: Findable,
    creator: boolean,
  ): FuseReply {
    const { nodes, stat } = this.#shared;
    const node = nodes.nodeOf(place);
    nodes.count(node);
    const file = this.#open(node, place, { request, creator });
    return { reply: "created", attributes: stat.of(place, file), handle: file.id, direct: true };
  }

  #open(
    node: number,
    place: Place,
    { request, creator }: { request: RequestOf<"open" | "create">; creator: boolean },
  ): OpenFile {
    const { handles, texts, parts, clock } = this.#shared;
    const { flags, caller } = request;
    const text = place.place === "special" ? texts.render(place.special) : null;
    const file = handles.open(node, { flags, caller, creator, text });
    if (flags.truncate && text === null) {
      file.draft.clear();
      handles.touch(file, parts.wallSeconds(clock.now));
    }
    return file;
  }

  #whyNotOpen(
    place: Place | null,
    { flags, caller }: RequestOf<"open" | "create">,
  ): Errno | null {
    const writes = flags.write || flags.truncate;
    if (place === null || place.place === "orphan") return "ESTALE";
    if (place.place === "root") return "EISDIR";
    if (place.place === "special") {
      if (place.special.kind === "link") return "EINVAL";
      if (writes && place.special.node !== DEBUG_NODE) return "EACCES";
    } else {
      if (place.place === "row" && place.row.kind === "directory") return "EISDIR";
      if (writes && this.#shared.isDecided(place)) return "EACCES";
      if (writes && this.#shared.frozen !== null) return this.#shared.frozen;
    }
    return this.#shared.handles.hasRoom(caller) ? null : BUSY;
  }

  /**
   * Returns what a program reads through a handle. As long as each read continues where the last
   * one ended, the program gets the same version of the file. So if the file is replaced in the
   * meantime, the program reads either the old or the new content as a whole.
   */
  #content(file: OpenFile, offset: number): Uint8Array | null {
    const { stat, handles } = this.#shared;
    const content = stat.view(file, file.reader);
    if (content === null || stat.layers(file, file.reader).length > 0) return content;
    if (offset !== file.readTo || file.pin === null) handles.pin(file, content);
    return file.pin ?? content;
  }

  /** The file content on which the uncommitted changes of the handle `file` are based. */
  #base(file: OpenFile): Uint8Array {
    const { stat, nodes } = this.#shared;
    const content = stat.content(nodes.find(file.node)) ?? EMPTY;
    return file.commit === null ? content : file.commit.draft.view(content);
  }

  /** Returns an error if the file cannot grow to this length, otherwise null. */
  #whyNotGrow(file: OpenFile, base: Uint8Array, end: number): Errno | null {
    if (end > FILE_BYTES_MAX) return "EFBIG";
    if (end <= file.draft.length(base.length)) return null;
    const { nodes, stat, parts } = this.#shared;
    const tree = parts.tree();
    const place = nodes.find(file.node);
    if (place?.place === "orphan") return null;
    const others = tree.bytes - (place?.place === "row" ? stat.content(place)?.length ?? 0 : 0);
    return others + end > Math.max(tree.limits.bytes, tree.bytes) ? "ENOSPC" : null;
  }
}

/**
 * True if a file's uncommitted changes are all known to come from processes other than the lock
 * owner `owner`, and no write or commit has failed. After a failure, the writing process may have
 * exited without seeing the error, so the next process that closes the file must retry the commit
 * or get the error.
 */
function isOfOthers({ draft, commit, lost, broken }: OpenFile, owner: bigint): boolean {
  const failed = lost !== null || broken !== null;
  return !failed && draft.isOfOthers(owner) && (commit?.draft.isOfOthers(owner) ?? true);
}

/**
 * The replicated tree as a file system: the kernel's requests, the replies, and the notices that
 * invalidate the kernel's caches. Read `DESIGN.md` in this directory first.
 *
 * @module
 */
import { unreachable } from "../../base/assert.ts";
import type { RequestId } from "../../base/id.ts";
import { reason } from "../../base/reason.ts";
import { earliest, type Instant, NEVER } from "../../base/time.ts";
import type { Change, Outcome, Tag } from "../../streams.ts";
import type { RowEdit, Tree } from "../state/tree.ts";
import { AttributeCalls } from "./ops/attributes.ts";
import type { MountOutput, MountParts } from "./context.ts";
import { Directories } from "./ops/directories.ts";
import { Files } from "./ops/files.ts";
import { BLOCK_BYTES, FULL_CALM, FULL_WARN } from "./limits.ts";
import { LockCalls } from "./ops/lock_calls.ts";
import { Names } from "./ops/names.ts";
import type { EditNews } from "./invalidations.ts";
import type { FuseReply, FuseRequest } from "./protocol/requests.ts";
import { OK, Shared } from "./parts.ts";
import { NAME_BYTES_MAX } from "../state/path.ts";

/** The effects of one applied log entry. */
export interface AppliedEntry {
  readonly request: RequestId | null;
  readonly outcome: Outcome;
  readonly changes: readonly Change[];
  readonly edits: readonly RowEdit[];
}

/** What is known about the transaction that changed an inode. */
interface EditedBy extends Pick<EditNews, "silent" | "written"> {
  readonly ours: boolean;
}

type FileCall = "open" | "create" | "read" | "write" | "flush" | "release" | "fallocate";
/**
 * The reply to INIT. It asks the kernel to forward all file lock requests to pentad, because locks
 * are cluster-wide.
 */
const WELCOME = { reply: "init", posixLocks: true, flockLocks: true } as const;

type DirectoryCall =
  | "mkdir"
  | "unlink"
  | "rmdir"
  | "rename"
  | "opendir"
  | "readdir"
  | "releasedir";
/** Requests about names and directories. */
type DirectoryRequest = Extract<FuseRequest, { readonly call: DirectoryCall }>;
/** Requests about the content of one file. */
type FileRequest = Extract<FuseRequest, { readonly call: FileCall }>;

/** Dispatches the kernel's requests, and keeps its caches in sync with the replicated tree. */
export class Mount {
  readonly #parts: MountParts;
  #shared: Shared;
  #locks: LockCalls;
  #files: Files;
  #attributes: AttributeCalls;
  #directories: Directories;
  #names: Names;
  /** The tree that the kernel's caches reflect. */
  #tree: Tree;
  /** True while the kernel is connected, and so may have cached data. */
  #connected = false;
  #frozen: boolean | null = null;
  #warned = { bytes: false, inodes: false };

  constructor(parts: MountParts, now: Instant) {
    this.#parts = parts;
    this.#tree = parts.tree();
    parts.merger?.observe(this.#tree.view, null);
    this.#shared = new Shared(parts, now);
    this.#locks = new LockCalls(this.#shared);
    this.#files = new Files(this.#shared, this.#locks);
    this.#attributes = new AttributeCalls(this.#shared, this.#files);
    this.#directories = new Directories(this.#shared);
    this.#names = new Names(this.#shared);
  }

  /** Handles a kernel request. */
  request(request: FuseRequest, now: Instant): void {
    this.#shared.clock.now = now;
    this.#dispatch(this.#shared.aliases.translate(request), now);
  }

  #dispatch(request: FuseRequest, now: Instant): void {
    const { calls, nodes, handles } = this.#shared;
    switch (request.call) {
      case "init":
      case "destroy":
        return this.#connect(request, now);
      case "forget":
        for (const { node, count } of request.forgets) {
          nodes.forget(node, count, handles.isOpen(node));
        }
        return;
      case "interrupt":
        return calls.interrupt(request.target);
      case "malformed":
        return calls.refuse(request, request.errno);
      case "lookup":
        return this.#attributes.lookup(request);
      case "getattr":
        return this.#attributes.getattr(request);
      case "setattr":
        return this.#attributes.setattr(request);
      case "access":
        return this.#attributes.access(request);
      case "readlink":
        return this.#attributes.readlink(request);
      case "open":
      case "create":
      case "read":
      case "write":
      case "flush":
      case "release":
      case "fallocate":
        return this.#onFile(request);
      case "fsync":
        return this.#files.flush(request);
      case "getlk":
        return this.#locks.getlk(request);
      case "setlk":
        return this.#locks.setlk(request);
      case "mkdir":
      case "unlink":
      case "rmdir":
      case "rename":
      case "opendir":
      case "readdir":
      case "releasedir":
        return this.#onDirectory(request);
      // Creating, renaming and removing a directory entry is committed before the kernel gets its
      // reply, so there is nothing left to sync.
      case "fsyncdir":
        return calls.reply(request, OK);
      case "statfs":
        return calls.reply(request, this.#statfs());
      case "link":
        return calls.refuse(request, "EPERM");
      // Reply ENOSYS to extended attribute requests: Linux reports EOPNOTSUPP and stops sending
      // them. After any other reply, it would query extended attributes before each write.
      case "setxattr":
      case "getxattr":
      case "listxattr":
      case "removexattr":
      case "symlink":
      case "mknod":
      case "unsupported":
        return calls.refuse(request, "ENOSYS");
      default:
        return unreachable(request);
    }
  }

  #connect(request: FuseRequest, now: Instant): void {
    this.#begin(now);
    this.#connected = request.call === "init";
    this.#shared.calls.reply(request, this.#connected ? WELCOME : OK);
  }

  #onDirectory(request: DirectoryRequest): void {
    switch (request.call) {
      case "mkdir":
        return this.#names.mkdir(request);
      case "unlink":
      case "rmdir":
        return this.#names.remove(request);
      case "rename":
        return this.#names.rename(request);
      case "opendir":
        return this.#directories.open(request);
      case "readdir":
        return this.#directories.read(request);
      case "releasedir":
        return this.#directories.close(request);
    }
  }

  #onFile(request: FileRequest): void {
    switch (request.call) {
      case "open":
        return this.#files.open(request);
      case "create":
        return this.#files.create(request);
      case "read":
        return this.#files.read(request);
      case "write":
        return this.#files.write(request);
      case "flush":
        return this.#files.flush(request);
      case "release":
        return this.#files.release(request);
      case "fallocate":
        return this.#files.fallocate(request);
    }
  }

  /** Called with the outcome of the transaction that the mount proposed under `tag`. */
  onOutcome(tag: Tag, outcome: Outcome, now: Instant): void {
    this.#shared.clock.now = now;
    this.#shared.flights.onOutcome(tag, outcome);
  }

  /** Called when a log entry has been applied to the tree. */
  onApplied({ request, outcome, changes, edits }: AppliedEntry, now: Instant): void {
    this.#shared.clock.now = now;
    const { flights, texts } = this.#shared;
    for (const change of changes) texts.note(change);
    this.#parts.merger?.observe(this.#parts.tree().view, changes);
    const ours = request !== null && flights.isOurs(request);
    const silent = request !== null && flights.isSilent(request);
    const written = request === null ? null : flights.writtenNode(request);
    if (this.#connected) {
      for (const edit of edits) this.#follow(edit, { ours, silent, written });
    }
    if (request !== null) flights.onApplied(request, outcome);
    if (edits.length > 0) this.#warn();
  }

  /** Called when locks on the inodes `freed` have been released; null stands for all inodes. */
  onFreed(freed: ReadonlySet<number> | null, now: Instant): void {
    this.#shared.clock.now = now;
    this.#locks.wake(freed);
  }

  /**
   * Called when a snapshot has replaced the whole tree, because this replica was too far behind to
   * catch up entry by entry.
   */
  onReplaced(now: Instant): void {
    this.#shared.clock.now = now;
    const { nodes, notices, texts } = this.#shared;
    const { view: rows } = this.#parts.tree();
    for (const pending of nodes.allPending()) {
      const row = rows.child(pending.directory, pending.name);
      if (row?.kind === "file") nodes.bind(pending, row.ino);
    }
    texts.replaced();
    this.#parts.merger?.observe(rows, null);
    notices.replaced(this.#tree.view, rows);
    this.#tree = this.#parts.tree();
    this.#warn();
  }

  /**
   * Called after each event: times out expired requests, and makes the kernel reread all
   * permissions if quorum was gained or lost.
   */
  tick(now: Instant): void {
    this.#shared.clock.now = now;
    this.#shared.calls.expire();
    this.#shared.flights.expire();
    const frozen = this.#shared.frozen !== null;
    if (this.#frozen !== null && this.#frozen !== frozen) this.#shared.notices.all();
    this.#frozen = frozen;
  }

  /** When `tick` must be called next. */
  deadline(): Instant {
    const { calls, flights, notices, clock } = this.#shared;
    const waits = earliest(calls.deadline(), flights.deadline());
    return earliest(waits, notices.sweeping ? clock.now : NEVER);
  }

  /**
   * Returns the output for the kernel, in order: replies first, because some invalidation notices
   * must not be sent before them.
   */
  take(): MountOutput[] {
    const replies = this.#shared.calls.take();
    if (this.#shared.texts.debug) { for (const reply of replies) this.#tell(reply); }
    const notices = this.#shared.notices.take();
    return notices.length === 0 ? replies : [...replies, ...notices];
  }

  /** Starts over for a new kernel connection, which has nothing cached and nothing open. */
  #begin(now: Instant): void {
    const answers = this.#shared.calls.take();
    this.#shared.calls.clear();
    this.#parts.locks.restart();
    this.#shared = new Shared(this.#parts, now);
    this.#locks = new LockCalls(this.#shared);
    this.#files = new Files(this.#shared, this.#locks);
    this.#attributes = new AttributeCalls(this.#shared, this.#files);
    this.#directories = new Directories(this.#shared);
    this.#names = new Names(this.#shared);
    for (const each of answers) {
      if (each.output === "reply") this.#shared.calls.reply(each.request, each.reply);
    }
  }

  /** Applies the change of one inode to the mount's own state and to the kernel's caches. */
  #follow(edit: RowEdit, by: EditedBy): void {
    const { ours, silent, written } = by;
    const { nodes, handles, notices } = this.#shared;
    const { before, after } = edit;
    const rows = this.#parts.tree().view;
    if (before !== null && after === null) {
      for (const node of nodes.numbersOf(before.ino)) {
        if (handles.isOpen(node)) nodes.orphan(node, before, !ours);
      }
    }
    const replaced = before !== null && rows.child(before.parent, before.name) !== null;
    const placed = before?.parent !== after?.parent || before?.name !== after?.name;
    if (placed) notices.otherNames(edit);
    const pending = after?.kind === "file" && placed
      ? nodes.pendingNamed(after.parent, after.name)
      : undefined;
    // If a program on this node renames a file over a new file that has not been committed yet, the
    // uncommitted file is unlinked.
    const displaced = pending !== undefined && ours && before !== null;
    if (displaced) nodes.drop(pending, handles.isOpen(pending.node));
    if (pending === undefined || displaced || after === null) {
      return notices.edit(edit, { silent, replaced, written });
    }
    nodes.bind(pending, after.ino);
    // If the file was renamed, only its old name must be invalidated in the kernel's cache: the
    // kernel already knows the file under its new name.
    if (before !== null && !silent) notices.entry(before.parent, before.name);
    for (const node of nodes.knownAs(after.ino)) if (node !== written) notices.inode(node);
  }

  #statfs(): FuseReply {
    const { limits, bytes, size } = this.#parts.tree();
    return {
      reply: "statfs",
      blocks: Math.floor(limits.bytes / BLOCK_BYTES),
      free: Math.floor(Math.max(0, limits.bytes - bytes) / BLOCK_BYTES),
      files: limits.inodes,
      filesFree: Math.max(0, limits.inodes - size),
      blockSize: BLOCK_BYTES,
      nameMax: NAME_BYTES_MAX,
    };
  }

  /**
   * Warns once when the tree is nearly full, and again only if usage has dropped in the meantime.
   */
  #warn(): void {
    const { limits, bytes, size } = this.#parts.tree();
    const isCalm = bytes < FULL_CALM * limits.bytes && size < FULL_CALM * limits.inodes;
    if (isCalm && !this.#warned.bytes && !this.#warned.inodes) return;
    const shares = { bytes: [bytes, limits.bytes], inodes: [size, limits.inodes] } as const;
    for (const what of ["bytes", "inodes"] as const) {
      const [used, max] = shares[what];
      const before = this.#warned[what];
      this.#warned[what] = before ? used >= FULL_CALM * max : used >= FULL_WARN * max;
      if (before || !this.#warned[what]) continue;
      const percent = Math.floor(100 * used / max);
      const because = reason("config.filling", { used, max, what });
      this.#parts.say(`the tree has reached ${percent} % of its limit on ${what}`, because);
    }
  }

  #tell(output: MountOutput): void {
    if (output.output !== "reply" || output.reply.reply !== "error") return;
    const { call, node } = output.request;
    this.#parts.say(`${call} of inode ${node} failed: ${output.reply.errno}`, null);
  }
}

/** The FUSE attribute calls: LOOKUP, GETATTR, SETATTR, ACCESS, READLINK. @module */
import { type Patch, planOf } from "../../state/patch.ts";
import { FILE_BYTES_MAX } from "../../wire/messages.ts";
import type { Files } from "./files.ts";
import type { Plan } from "../pending_transactions.ts";
import type { OpenFile } from "../handles.ts";
import { VALID_MS } from "../limits.ts";
import type { Place } from "../inodes.ts";
import { isLock } from "../permissions.ts";
import { MANAGER_LOCK } from "../../state/protected_files.ts";
import type { Errno, RequestOf, SetAttributes } from "../protocol/requests.ts";
import { OK, type Shared } from "../parts.ts";
import { DEBUG_NODE } from "../virtual/names.ts";

type SetAttr = RequestOf<"setattr">;
type Row = Extract<Place, { place: "row" }>;
/** W_OK of access(2): the caller asks for write permission. */
const WRITE_MASK = 2;

/** Permission bits of group and others. Files are owned by root, who has access anyway. */
const OTHERS = 0o077;

/** Handles the attribute calls. */
export class AttributeCalls {
  readonly #shared: Shared;
  readonly #files: Files;

  constructor(shared: Shared, files: Files) {
    this.#shared = shared;
    this.#files = files;
  }

  lookup(request: RequestOf<"lookup">): void {
    const { calls, nodes } = this.#shared;
    const named = this.#shared.named(request.node, request.name);
    if (typeof named === "string") return calls.refuse(request, named);
    const place = nodes.lookup(named.ino, request.name);
    if (place === null) {
      return calls.reply(request, { reply: "absent", validMs: VALID_MS });
    }
    calls.reply(request, this.#shared.entry(place));
  }

  getattr(request: RequestOf<"getattr">): void {
    const { calls, nodes, handles, stat } = this.#shared;
    const { node, handle } = request;
    const file = handle === null ? null : handles.file(handle, node) ?? null;
    const place = nodes.find(node);
    if (place?.place === "orphan") {
      const opened = file ?? [...handles.on(node)][0];
      return opened === undefined
        ? calls.refuse(request, "ESTALE")
        : calls.reply(request, { reply: "attributes", attributes: stat.ofOrphan(opened, place) });
    }
    if (place === null) return calls.refuse(request, "ESTALE");
    calls.reply(request, { reply: "attributes", attributes: stat.of(place, file) });
  }

  setattr(request: SetAttr): void {
    const { calls, nodes, handles } = this.#shared;
    const { node, set, handle } = request;
    const place = nodes.find(node);
    if (place === null) return calls.refuse(request, "ESTALE");
    const refused = this.#whyNotOwn(request, place);
    if (refused !== null) return calls.refuse(request, refused);
    // Access times are not stored: stat(2) shows the time of the last change instead.
    if (set.size === undefined && set.mtime === undefined) return this.#done(request);
    const file = handle === null ? undefined : handles.file(handle, node);
    if (place.place === "special") {
      return node === DEBUG_NODE ? this.#done(request) : calls.refuse(request, "EACCES");
    }
    const closed = place.place === "root" || this.#shared.isDecided(place);
    if (closed) return calls.refuse(request, "EACCES");
    if (this.#shared.frozen !== null) return calls.refuse(request, this.#shared.frozen);
    if (place.place === "row" && place.row.kind === "directory") {
      return this.#setDirectory(request, place);
    }
    if (set.size !== undefined && set.size > FILE_BYTES_MAX) return calls.refuse(request, "EFBIG");
    if (place.place !== "row" || (file?.flags.write && set.size !== undefined)) {
      return this.#draft(request, file ?? handles.writer(node) ?? [...handles.on(node)][0]);
    }
    // If a program sets mtime while the file is still being written, as `cp -p` does, the new mtime
    // is committed together with the new content.
    const writer = file?.draft.written ? file : handles.writer(node);
    if (set.size === undefined && writer !== undefined) return this.#draft(request, writer);
    this.#transact(request, place);
  }

  access(request: RequestOf<"access">): void {
    const { calls, nodes, stat, parts } = this.#shared;
    const { caller, mask } = request;
    const place = nodes.find(request.node);
    if (place === null) return calls.refuse(request, "ESTALE");
    const writes = (mask & WRITE_MASK) !== 0;
    const special = place.place === "special" && place.special.kind === "file";
    if (writes && !special && this.#shared.frozen !== null) {
      return calls.refuse(request, this.#shared.frozen);
    }
    const shift = caller.uid === 0 ? 6 : caller.gid === parts.gid ? 3 : 0;
    const allowed = caller.uid === 0 || ((stat.mode(place) >> shift) & mask & 7) === (mask & 7);
    calls.reply(request, allowed ? OK : { reply: "error", errno: "EACCES" });
  }

  readlink(request: RequestOf<"readlink">): void {
    const { calls, nodes, texts } = this.#shared;
    const place = nodes.find(request.node);
    if (place?.place !== "special" || place.special.kind !== "link") {
      return calls.refuse(request, place === null ? "ESTALE" : "EINVAL");
    }
    calls.reply(request, { reply: "data", data: texts.render(place.special) });
  }

  /**
   * Returns an error if a chmod(2) or chown(2) must be refused. A file's mode and owner are
   * determined by its path, and never change. A requested mode is accepted and ignored if it grants
   * group and others at least the access that they already have, so that `cp -a`, `rsync -a` and
   * `tar` work. A more restrictive mode is refused, because the file would appear to be protected
   * although it is not. Files that are being written are exempt: mkstemp(3) sets 0600 first, and
   * programs set the final mode when the file is complete.
   */
  #whyNotOwn({ node, set: { mode, uid, gid } }: SetAttr, place: Place): Errno | null {
    const { stat, parts, handles } = this.#shared;
    const writing = [...handles.on(node)].some(({ flags }) => flags.write);
    const fits = mode === undefined || writing || (stat.ownMode(place) & ~mode & OTHERS) === 0;
    const owner = uid === undefined || uid === 0;
    const group = gid === undefined || gid === 0 || gid === parts.gid;
    return fits && owner && group ? null : "EPERM";
  }

  #done(request: SetAttr): void {
    const { calls, nodes, stat, handles } = this.#shared;
    const place = nodes.find(request.node);
    const file = request.handle === null ? undefined : handles.file(request.handle, request.node);
    if (place?.place === "orphan") {
      const opened = file ?? [...handles.on(request.node)][0];
      if (opened === undefined) return calls.refuse(request, "ESTALE");
      return calls.reply(request, {
        reply: "attributes",
        attributes: stat.ofOrphan(opened, place),
      });
    }
    if (place === null) return calls.refuse(request, "ESTALE");
    calls.reply(request, { reply: "attributes", attributes: stat.of(place, file ?? null) });
  }

  /**
   * Adds a file's new size or mtime to the uncommitted changes of a handle, so that they are
   * committed together.
   */
  #draft(request: SetAttr, file: OpenFile | undefined): void {
    const { calls } = this.#shared;
    if (file === undefined) return calls.refuse(request, "ESTALE");
    const { size, mtime } = request.set;
    if (size !== undefined) {
      const refused = this.#files.truncate(file, size);
      if (refused !== null) return calls.refuse(request, refused);
      file.draft.sign(request.owner ?? null);
    }
    if (mtime !== undefined) file.draft.touch(this.#seconds(mtime));
    this.#done(request);
  }

  /**
   * Commits a file's new size or mtime in a separate transaction. A new size also applies to data
   * that was written through open handles and has not been committed yet.
   */
  #transact(request: SetAttr, { row }: Row): void {
    const { nodes, handles, stat, committer } = this.#shared;
    const { size } = request.set;
    const { node } = request;
    // If the file was opened with O_TRUNC and that truncation is still uncommitted, commit it
    // together with the new size.
    const emptied = size === undefined ? [] : committer.emptied(node);
    const answer = () => {
      const place = nodes.find(node);
      if (place === null || place.place === "orphan") {
        return { reply: "error", errno: "ESTALE" } as const;
      }
      for (const { draft } of emptied) draft.overtake();
      for (const file of handles.on(node)) {
        const { draft } = file;
        if (size !== undefined && draft.hasContent) this.#files.truncate(file, size);
      }
      return { reply: "attributes", attributes: stat.of(place) } as const;
    };
    this.#shared.transact(request, {
      plan: () => this.#plan(row.ino, request.set, emptied.some(({ draft }) => draft.emptied)),
      retry: true,
      holds: [node],
      then: answer,
    });
  }

  #plan(ino: number, { size, mtime }: SetAttributes, isEmptied: boolean): Plan {
    const { view: rows } = this.#shared.parts.tree();
    const row = rows.row(ino);
    const path = rows.pathOf(ino);
    if (row === null || path === null) return { errno: "ESTALE" };
    // truncate(2) also asks to set mtime to "now". Ignore that, because the transaction updates
    // mtime anyway.
    const named = mtime !== undefined && (size === undefined || typeof mtime === "number");
    const patch: Patch = {
      keep: isEmptied ? 0 : size ?? null,
      ...{ size: size ?? null, writes: [], tail: new Uint8Array(0) },
      mtime: named ? this.#seconds(mtime) : null,
    };
    const seen = { path, version: row.version, length: row.data.length };
    const reason = size === undefined
      ? "modification time set through the mount"
      : "truncated through the mount";
    return { ...planOf(patch, seen), reason, patch: { ...patch, ino, seen } };
  }

  #setDirectory(request: SetAttr, place: Row): void {
    const { calls, nodes, parts } = this.#shared;
    const { size, mtime } = request.set;
    if (size !== undefined) return calls.refuse(request, "EISDIR");
    const path = nodes.pathOf(place) ?? "";
    if (isLock(path)) {
      if (path === MANAGER_LOCK) return calls.refuse(request, "EBUSY");
      if (mtime === 0) {
        parts.unlock(path, place.row.version);
        return this.#done(request);
      }
      if (place.row.writer !== parts.self) return calls.refuse(request, "EACCES");
    }
    this.#transact(request, place);
  }

  #seconds(time: number | "now"): number {
    const { parts, clock } = this.#shared;
    return time === "now" ? parts.wallSeconds(clock.now) : Math.max(0, Math.floor(time));
  }
}

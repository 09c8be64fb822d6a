/**
 * The FUSE calls OPENDIR, READDIR and RELEASEDIR. A directory is read as it was when it was opened.
 *
 * @module
 */
import { ROOT_INO } from "../../state/rows.ts";
import { fittingEntries } from "../protocol/encode.ts";
import type { Entry } from "../handles.ts";
import { type Findable, Nodes } from "../inodes.ts";
import { BUSY } from "../protocol/refusal.ts";
import type { DirectoryEntry, RequestOf } from "../protocol/requests.ts";
import { OK, type Shared } from "../parts.ts";
import { specialNamed, SPECIALS } from "../virtual/names.ts";

/** Handles the directory calls. */
export class Directories {
  readonly #shared: Shared;

  constructor(shared: Shared) {
    this.#shared = shared;
  }

  open(request: RequestOf<"opendir">): void {
    const { calls, nodes, handles } = this.#shared;
    const ino = nodes.directory(request.node);
    if (ino === null) {
      return calls.refuse(request, nodes.find(request.node) === null ? "ESTALE" : "ENOTDIR");
    }
    const { caller } = request;
    const handle = handles.hasRoom(caller)
      ? handles.openDirectory(this.#snapshot(ino), caller)
      : null;
    if (handle === null) return calls.refuse(request, BUSY);
    calls.reply(request, { reply: "opened", handle, direct: false, keepCache: false });
  }

  read(request: RequestOf<"readdir">): void {
    const { calls, nodes, handles } = this.#shared;
    const opened = handles.entries(request.handle);
    const ino = nodes.directory(request.node);
    // A program that rereads the directory from the start, as after rewinddir(3), gets a fresh
    // listing.
    const isAnew = request.offset === 0 && opened !== undefined && ino !== null;
    const entries = isAnew ? handles.renew(request.handle, () => this.#snapshot(ino)) : opened;
    if (entries === undefined) return calls.refuse(request, "EBADF");
    const shown = fittingEntries(request, this.#entriesFrom(entries, request));
    if (request.plus) {
      for (const { name, attributes } of shown) {
        if (name !== "." && name !== "..") nodes.count(attributes.node);
      }
    }
    calls.reply(request, { reply: "directory", entries: shown });
  }

  close(request: RequestOf<"releasedir">): void {
    const { calls, handles } = this.#shared;
    if (handles.closeDirectory(request.handle)) calls.reply(request, OK);
    else calls.refuse(request, "EBADF");
  }

  #snapshot(ino: number): Entry[] {
    const { nodes, parts, aliases } = this.#shared;
    const { view: rows } = parts.tree();
    const parent = rows.row(ino)?.parent ?? ROOT_INO;
    const entries: Entry[] = [];
    const add = (stored: string, node: number, kind: Entry["kind"]) => {
      const [name] = aliases.shownNames(ino, stored);
      if (name !== undefined) entries.push({ name, node, kind });
    };
    add(".", Nodes.nodeOfDirectory(ino), "directory");
    add("..", Nodes.nodeOfDirectory(parent), "directory");
    if (ino === ROOT_INO) { for (const { name, node, kind } of SPECIALS) add(name, node, kind); }
    for (const [name, child] of [...rows.names(ino) ?? []].sort(([a], [b]) => a < b ? -1 : 1)) {
      const row = rows.row(child);
      const hidden = ino === ROOT_INO && specialNamed(name) !== undefined;
      if (row !== null && !hidden) add(name, nodes.nodeOf({ place: "row", row }), row.kind);
    }
    for (const { name, node } of nodes.pendingIn(ino)) add(name, node, "file");
    return entries;
  }

  /**
   * The entries starting at the requested offset, generated lazily: a program that
   * reads a long directory through a small buffer must not cause a pass over the whole directory
   * each time.
   */
  *#entriesFrom(
    entries: readonly Entry[],
    { offset, plus }: RequestOf<"readdir">,
  ): Generator<DirectoryEntry> {
    for (let at = offset; at < entries.length; at++) {
      const entry = entries[at];
      const shown = entry === undefined ? null : this.#entry(entry, at + 1, plus);
      if (shown !== null) yield shown;
    }
  }

  /**
   * Builds one entry of a directory listing; null if its attributes are requested (READDIRPLUS) but
   * the file no longer exists.
   */
  #entry({ name, node, kind }: Entry, next: number, plus: boolean): DirectoryEntry | null {
    const { nodes, stat, parts } = this.#shared;
    if (plus && name !== "." && name !== "..") {
      const place = nodes.find(node);
      if (place === null || place.place === "orphan") return null;
      return { name, next, attributes: stat.of(place satisfies Findable) };
    }
    const { gid } = parts;
    const none = { mode: 0, size: 0, links: 1, uid: 0, gid, mtime: 0, validMs: 0 };
    return { name, next, attributes: { node, kind, ...none } };
  }
}

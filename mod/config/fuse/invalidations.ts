/**
 * Notices that invalidate the kernel's caches. The kernel may cache names and attributes for a
 * minute, so every change to them, here or on another node, is announced immediately.
 *
 * While the kernel waits for our reply about a directory, it keeps the directory's inode locked. A
 * notice about a name in that directory would block on the lock, so the notice is held back until
 * the reply.
 *
 * @module
 */
import type { RowsView } from "../state/rows.ts";
import type { RowEdit } from "../state/tree.ts";
import type { Aliases } from "./aliases.ts";
import type { Calls } from "./pending_calls.ts";
import type { MountOutput } from "./context.ts";
import { SWEEP_MAX } from "./limits.ts";
import { Nodes, ROOT_NODE } from "./inodes.ts";
import type { FuseNotice } from "./protocol/requests.ts";
import { SPECIALS } from "./virtual/names.ts";

/**
 * The facts about an inode change that determine which cache invalidation notices the kernel needs.
 */
export interface EditNews {
  /**
   * True if the kernel requested the change itself and learns of it from our reply, so that its
   * cached names need no invalidation.
   */
  readonly silent: boolean;
  /** True if the name that the inode had before the change now belongs to another inode. */
  readonly replaced: boolean;
  /**
   * If the change commits data written on this node: the FUSE node ID of that file, whose cached
   * attributes need no invalidation. Otherwise null.
   */
  readonly written: number | null;
}

/** Collects the cache invalidation notices for the kernel. */
export class Notices {
  readonly #nodes: Nodes;
  readonly #calls: Calls;
  readonly #aliases: Aliases;
  #queue = new Map<string, FuseNotice>();
  #sweep: IterableIterator<number> | null = null;

  constructor(nodes: Nodes, calls: Calls, aliases: Aliases) {
    this.#nodes = nodes;
    this.#calls = calls;
    this.#aliases = aliases;
  }

  /**
   * True while an invalidation of all cached inodes, which is done in batches, is still in
   * progress.
   */
  get sweeping(): boolean {
    return this.#sweep !== null;
  }

  /** Called when the content or the attributes of an inode have changed. */
  inode(node: number): void {
    if (this.#nodes.knows(node)) this.#add(`i${node}`, { notice: "inode", node });
  }

  /**
   * Called when a name in a directory now refers to a different file or to a new one. `ino`
   * is the inode of the directory in the tree.
   */
  entry(ino: number, name: string): void {
    const directory = Nodes.nodeOfDirectory(ino);
    if (!this.#nodes.knows(directory)) return;
    for (const shown of this.#aliases.shownNames(ino, name)) {
      this.#add(`e${directory}/${shown}`, { notice: "entry", directory, name: shown });
    }
  }

  /** Called when the file `name` has been deleted from the directory with the inode `ino`. */
  gone(ino: number, name: string, child: number): void {
    const directory = Nodes.nodeOfDirectory(ino);
    if (!this.#nodes.knows(directory)) return;
    for (const shown of this.#aliases.shownNames(ino, name)) {
      this.#add(`e${directory}/${shown}`, { notice: "delete", directory, child, name: shown });
    }
  }

  /**
   * Called when an inode has gained or lost its name. If the mount has two names for that one, the
   * kernel needs a notice even for its own change, because it knows only the name that it used.
   */
  otherNames({ before, after }: RowEdit): void {
    for (const row of [before, after]) {
      if (row === null) continue;
      if (this.#aliases.shownNames(row.parent, row.name).length > 1) {
        this.entry(row.parent, row.name);
      }
    }
  }

  /** Called when an inode in the replicated file tree has changed. */
  edit({ before, after }: RowEdit, { silent, replaced, written }: EditNews): void {
    for (const node of after === null ? [] : this.#nodes.knownAs(after.ino)) {
      if (node !== written) this.inode(node);
    }
    if (silent) return;
    const moved = before?.parent !== after?.parent || before?.name !== after?.name;
    if (before !== null && after === null && !replaced) {
      const child = this.#nodes.knownAs(before.ino).at(-1) ?? before.ino;
      return this.gone(before.parent, before.name, child);
    }
    if (before !== null && moved) this.entry(before.parent, before.name);
    if (after !== null && moved) this.entry(after.parent, after.name);
  }

  /**
   * Called when a snapshot has replaced the whole tree. Without notices the kernel would keep
   * finding moved files at their old paths, and would keep missing new ones, for as long as it
   * caches names.
   */
  replaced(before: RowsView, now: RowsView): void {
    this.all();
    for (const node of [ROOT_NODE, ...this.#nodes.known()]) {
      const ino = this.#nodes.directory(node);
      if (ino === null) continue;
      const [old, names] = [before.names(ino), now.names(ino)];
      for (const name of new Set([...old?.keys() ?? [], ...names?.keys() ?? []])) {
        if (old?.get(name) !== names?.get(name)) this.entry(ino, name);
      }
    }
  }

  /**
   * Called when the permissions of all files have changed, because quorum was gained or lost.
   * Symbolic links are invalidated first, because programs check the write permission on the link
   * `local` to find out whether there is quorum.
   */
  all(): void {
    for (const { node, kind } of SPECIALS) if (kind === "link") this.inode(node);
    this.#sweep = this.#nodes.known();
  }

  /**
   * Returns the notices that can be sent now. A notice about a locked inode is held back until the
   * kernel request that locks it has been answered, and an invalidation of all inodes is spread
   * over several calls.
   */
  take(): MountOutput[] {
    for (let left = SWEEP_MAX; left > 0 && this.#sweep !== null; left--) {
      const { done, value } = this.#sweep.next();
      if (done) this.#sweep = null;
      else this.inode(value);
    }
    const out: MountOutput[] = [];
    for (const [key, notice] of this.#queue) {
      if (this.#isLocked(notice)) continue;
      this.#queue.delete(key);
      out.push({ output: "notice", notice });
    }
    return out;
  }

  /** Drops all queued cache invalidations; used when there is no kernel connection. */
  clear(): void {
    this.#queue.clear();
    this.#sweep = null;
  }

  /** Queues a cache invalidation, replacing any earlier one for the same inode or name. */
  #add(key: string, notice: FuseNotice): void {
    this.#queue.delete(key);
    this.#queue.set(key, notice);
  }

  #isLocked(notice: FuseNotice): boolean {
    if (notice.notice === "inode") return false;
    const child = notice.notice === "delete" && this.#calls.holds(notice.child);
    return child || this.#calls.holds(notice.directory);
  }
}

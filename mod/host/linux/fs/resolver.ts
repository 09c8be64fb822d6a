/**
 * Resolves the paths on which root works for a service. A user who can write to a directory of such
 * a path can put a symbolic link there at any moment, so a check by name is outdated when it returns.
 *
 * The resolver opens one component at a time, relative to the descriptor of the previous one. It
 * follows a link only if nobody but root can change the link's directory and all those above it.
 * The link's owner proves nothing, because a user can rename a link of root's. The resulting handle
 * refers to the same inode whatever is renamed afterwards.
 *
 * These calls wait for disks on the runtime's blocking threads, so the daemon makes them inside
 * `offThread`.
 *
 * @module
 */
import { ProblemError } from "../../../base/problem/problem.ts";
import { HERE } from "../../ffi/abi.ts";
import { cString, openLibc } from "../../ffi/libc.ts";
import { folderOf, isAbsence } from "./files.ts";
import { nullIfAbsent } from "./off_thread.ts";

/** The kernel has the same limit for one lookup. */
const LINKS_MAX = 40;
/** The group's bits also show the mask of an ACL, so they cover every user whom it names. */
const OTHERS_MAY_WRITE = 0o022;
const STICKY = 0o1000;
/** Stands for a group, or for all users, among those who can change a directory. */
const SEVERAL_USERS = -1;
const AT_FDCWD = -100;

const SYMBOLS = {
  // int openat(int dirfd, const char *pathname, int flags, ...);
  openat: { parameters: ["i32", "buffer", "i32", "u32"], result: "i32", nonblocking: true },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

let library: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | null = null;
let ownDescriptors: string | null = null;

/** A path leads through a link that a user other than root could have placed. */
export class UntrustedLinkError extends ProblemError {
  readonly link: string;

  constructor(link: string) {
    super("ha.untrusted-link", `${link} is a symbolic link that a user could have placed`);
    this.link = link;
  }
}

export interface ResolveOptions {
  /** Creates the missing directories, with this mode. */
  readonly create?: number;
  /**
   * Also follows the links that only this user could have placed, if the path ends at something
   * that the same user owns. Such a link gains the user nothing.
   */
  readonly owner?: number;
}

/** An open file, directory or link. It keeps its file system busy until it is disposed of. */
export class PathHandle implements Disposable {
  /** Where it was when it was opened, without links. Use this for messages and comparisons only. */
  readonly path: string;
  /** Its status when it was opened. */
  readonly info: Deno.FileInfo;
  /** The users other than root who could have put it at its path. */
  readonly placers: readonly number[];
  #fd: number;

  private constructor(fd: number, found: Pick<PathHandle, "path" | "info" | "placers">) {
    this.#fd = fd;
    this.path = found.path;
    this.info = found.info;
    this.placers = found.placers;
  }

  /** Opens the root directory. */
  static async openRoot(): Promise<PathHandle> {
    // In a PID namespace, /proc may know this process under another number than `Deno.pid`.
    ownDescriptors ??= `/proc/${await Deno.readLink("/proc/self")}/fd`;
    const opened = await openAt(AT_FDCWD, "/");
    if (opened === null) throw new Error("Cannot open the root directory");
    return new PathHandle(opened.fd, { path: "/", info: opened.info, placers: [] });
  }

  /**
   * A path that leads to this very inode while the handle is open, also for a child process of the
   * same user. A program that canonicalizes its arguments defeats it, as mount(8) does by default.
   */
  get pinned(): string {
    if (this.#fd < 0) throw new Error(`The handle of ${this.path} is closed`);
    return `${ownDescriptors}/${this.#fd}`;
  }

  /** The same for `mount --no-canonicalize`, whose newer versions follow no link at a path's end. */
  get mountPoint(): string {
    return `${this.pinned}/.`;
  }

  /** True if nobody but root can change or replace it. */
  get isRootOnly(): boolean {
    return this.placers.length === 0 && listWriters(this.info).length === 0;
  }

  /**
   * Returns the path of an entry of this directory. It suits the calls that do not follow a link in
   * the last component: lstat, mkdir, rename, unlink, rmdir, and open with `createNew`.
   */
  at(name: string): string {
    if (/^\.{0,2}$|[/\0]/.test(name)) throw new Error(`"${name}" is not the name of a file`);
    return `${this.pinned}/${name}`;
  }

  /**
   * Opens an entry of this directory. If that is a link, the handle refers to the link itself. With
   * the mode `create`, a missing entry becomes a directory.
   */
  async openChild(name: string, create?: number): Promise<PathHandle> {
    const entry = this.at(name);
    const path = joinPath(this.path, name);
    const rethrow = (error: Error) => {
      error.message = error.message.replace(entry, () => path);
      if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
    };

    const opened = await openAt(this.#fd, name);
    if (opened === null && create !== undefined) {
      await Deno.mkdir(entry, { mode: create }).catch(rethrow);
      return await this.openChild(name);
    }
    if (opened === null) {
      // The errno of another thread cannot be read, so the runtime's own call finds the cause.
      await Deno.lstat(entry).catch(rethrow);
      throw new Error(`Cannot open ${path}`);
    }

    const { fd, info } = opened;
    // In a sticky directory, nobody can rename another's entry. Anybody can move a link or a file
    // of root's into it, but not a directory that only root can write to.
    const isFixed = ((this.info.mode ?? 0) & STICKY) !== 0 && info.isDirectory;
    const writers = isFixed
      ? [...listOwner(this.info), ...listWriters(info)]
      : listWriters(this.info);
    return new PathHandle(fd, { path, info, placers: [...this.placers, ...writers] });
  }

  /** Opens a directory by its path from this one, which must lead through no link at all. */
  async openBelow(path: string, create?: number): Promise<PathHandle> {
    const [name = "", ...rest] = path.split("/");
    const child = await this.openChild(name, create);
    if (child.info.isDirectory && rest.length === 0) return child;

    using passed = child;
    if (passed.info.isSymlink) throw new UntrustedLinkError(passed.path);
    if (!passed.info.isDirectory) throw new Error(`${passed.path} is not a directory`);
    return await passed.openBelow(rest.join("/"), create);
  }

  [Symbol.dispose](): void {
    if (this.#fd >= 0) library?.close(this.#fd);
    this.#fd = -1;
  }
}

/** A name in an open directory. Nothing needs to have that name. */
export interface DirectoryEntry extends Disposable {
  readonly parent: PathHandle;
  readonly name: string;
  /** Where it is, without links above it. */
  readonly path: string;
  /** See {@link PathHandle.at}. */
  readonly at: string;
}

/**
 * Opens what an absolute path leads to. Throws an {@link UntrustedLinkError}, or the runtime's error
 * if something is missing.
 */
export async function openPath(path: string, options: ResolveOptions = {}): Promise<PathHandle> {
  if (!path.startsWith("/")) throw new Error(`"${path}" is not an absolute path`);
  const chain = [await PathHandle.openRoot()];
  try {
    await walk(chain, path, options);
    return chain.pop() as PathHandle;
  } finally {
    closeAll(chain);
  }
}

/** Like {@link openPath}, and also throws unless the path leads to a directory. */
export async function openDirectory(path: string, options?: ResolveOptions): Promise<PathHandle> {
  const handle = await openPath(path, options);
  if (handle.info.isDirectory) return handle;
  closeAll([handle]);
  throw new Error(`${path} is not a directory`);
}

/** Like {@link openPath}, and takes the owner of the path's target as the `owner`. */
export async function openOwnedPath(path: string): Promise<PathHandle> {
  // This look may be deceived, but the walk compares the owner of what it has really opened.
  return await openPath(path, { owner: (await Deno.stat(path)).uid ?? 0 });
}

/** Opens the directory above a path, in order to create, rename or delete its last component. */
export async function openEntry(path: string, options?: ResolveOptions): Promise<DirectoryEntry> {
  const trimmed = path.replace(/\/+$/, "");
  const name = trimmed.slice(trimmed.lastIndexOf("/") + 1);
  const parent = await openDirectory(folderOf(trimmed), options);
  return {
    parent,
    name,
    path: joinPath(parent.path, name),
    get at() {
      return parent.at(name);
    },
    [Symbol.dispose]: () => closeAll([parent]),
  };
}

/** Returns the first link of a path that the resolver refuses; null if there is none. */
export async function findUntrustedLink(path: string): Promise<string | null> {
  try {
    closeAll([await openPath(path)]);
    return null;
  } catch (error) {
    return error instanceof UntrustedLinkError ? error.link : nullIfAbsent(error);
  }
}

/**
 * True if a user other than root could make a path lead elsewhere, now or later. Any other path is
 * safe with a program that resolves it by name. The path need not exist, and its end is not opened.
 */
export async function isRedirectable(path: string): Promise<boolean> {
  for (let links = 0; links <= LINKS_MAX;) {
    try {
      using entry = await openEntry(path);
      if (!entry.parent.isRootOnly) return true;
      // This fails for anything but a link, and unlike lstat, it asks nothing of a mounted disk.
      const target = await Deno.readLink(`${entry.parent.pinned}/${entry.name}`).catch(() => null);
      if (target === null) return false;
      path = target.startsWith("/") ? target : joinPath(entry.parent.path, target);
      links++;
    } catch (error) {
      if (!isAbsence(error) || folderOf(path) === path) return true;
      path = folderOf(path);
    }
  }
  return true;
}

/** Extends `chain`, the open directories from the root downwards, until it ends at `path`. */
async function walk(chain: PathHandle[], path: string, options: ResolveOptions): Promise<void> {
  const names = path.split("/");
  let links = 0;
  let ownersLink: string | null = null;

  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    if (name === "..") closeAll(chain.splice(Math.max(1, chain.length - 1)));
    if (/^\.{0,2}$/.test(name)) continue;

    const parent = chain.at(-1) as PathHandle;
    const child = await parent.openChild(name, ownersLink ? undefined : options.create);
    if (!child.info.isSymlink) {
      chain.push(child);
      continue;
    }

    closeAll([child]);
    if (child.placers.some((uid) => uid !== options.owner)) {
      throw new UntrustedLinkError(child.path);
    }
    if (child.placers.length > 0) ownersLink ??= child.path;
    if (++links > LINKS_MAX) throw new Error(`${path} leads through too many symbolic links`);
    const target = await Deno.readLink(parent.at(name));
    if (target.startsWith("/")) closeAll(chain.splice(1));
    names.unshift(...target.split("/"));
  }

  if (ownersLink !== null && chain.at(-1)?.info.uid !== options.owner) {
    throw new UntrustedLinkError(ownersLink);
  }
}

async function openAt(
  directory: number,
  name: string,
): Promise<{ readonly fd: number; readonly info: Deno.FileInfo } | null> {
  const { openat, close } = library ??= openLibc(SYMBOLS);
  const flags = HERE.O_PATH | HERE.O_NOFOLLOW | HERE.O_CLOEXEC;
  const text = cString(name);
  // Only the request for a directory triggers an automount.
  for (const type of [HERE.O_DIRECTORY, 0]) {
    const fd = await openat(directory, text, flags | type, 0);
    if (fd < 0) continue;
    try {
      return { fd, info: await Deno.stat(`${ownDescriptors}/${fd}`) };
    } catch (error) {
      close(fd);
      throw error;
    }
  }
  return null;
}

/** Returns the users, other than root and this process's own, who can write to a file. */
function listWriters(info: Deno.FileInfo): readonly number[] {
  return ((info.mode ?? 0) & OTHERS_MAY_WRITE) === 0 ? listOwner(info) : [SEVERAL_USERS];
}

function listOwner({ uid }: Deno.FileInfo): readonly number[] {
  return uid === 0 || uid === Deno.uid() ? [] : [uid ?? SEVERAL_USERS];
}

function joinPath(directory: string, name: string): string {
  return directory === "/" ? `/${name}` : `${directory}/${name}`;
}

function closeAll(handles: readonly PathHandle[]): void {
  for (const handle of handles) handle[Symbol.dispose]();
}

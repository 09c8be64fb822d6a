/**
 * An open file of a tree that is being copied. Each is opened by one name in an open directory, and
 * no link is followed, so whatever a user renames meanwhile, the copy stays inside its trees.
 *
 * @module
 */
import { HERE } from "../../../ffi/abi.ts";
import { ENOENT } from "../../../ffi/file.ts";
import { cString, errno } from "../../../ffi/libc.ts";
import { encodeName, libc } from "./libc.ts";

const { AT_FDCWD, O_CLOEXEC, O_DIRECTORY, O_NOFOLLOW } = HERE;
/** The name is gone, or is no longer that of a directory. */
const VANISHED = [ENOENT, HERE.ENOTDIR, HERE.ELOOP];

const pinnedPaths: Uint8Array<ArrayBuffer>[] = [];

export class Descriptor implements Disposable {
  readonly fd: number;
  readonly #top: string;
  readonly #below: string;

  private constructor(fd: number, top: string, below: string) {
    this.fd = fd;
    this.#top = top;
    this.#below = below;
  }

  /** Opens the top of a tree at a path that no user can redirect. Messages call it `shown`. */
  static openTop(path: string, shown: string): Descriptor {
    const open = () => libc().openat(AT_FDCWD, cString(path), O_DIRECTORY | O_CLOEXEC, 0);
    return new Descriptor(new Descriptor(AT_FDCWD, shown, "").call(open, "open"), shown, "");
  }

  /** A path that leads to this very file, even if it is a symbolic link. */
  get pinned(): Uint8Array<ArrayBuffer> {
    return pinnedPaths[this.fd] ??= cString(`/proc/self/fd/${this.fd}`);
  }

  /**
   * Makes a system call, and throws if it fails, unless its errno is `expected`. The garbage collector
   * may overwrite errno before it is read, so an unexpected failure must happen twice.
   */
  call(make: () => number, verb: string, { name = "", expected = [] as number[] } = {}): number {
    let code = 0;
    for (let attempt = 0; attempt < 2; attempt++) {
      const result = make();
      if (result >= 0) return result;
      code = errno();
      if (expected.includes(code)) return result;
    }
    const why = Deno.UnsafePointerView.getCString(libc().strerror(code) as Deno.PointerObject);
    throw new Error(`cannot ${verb} ${this.quote(name)}: ${why}`);
  }

  /** Returns the path of this file, or of something below it, for a message. */
  quote(name = ""): string {
    const bytes = encodeName(name === "" ? this.#below : `${this.#below}/${name}`);
    return JSON.stringify(this.#top + new TextDecoder().decode(bytes.subarray(0, -1)));
  }

  /** Throws because something that should be below this directory is not. */
  reportMissing(name: string): never {
    throw new Error(`cannot copy, because ${this.quote(name)} has vanished in the meantime`);
  }

  /** Opens an entry without access to its contents, so a pipe or a device notices nothing. */
  openEntry(name: string): Descriptor | null {
    return this.#open(name, HERE.O_PATH, VANISHED);
  }

  /** Opens the directory to which these names lead; null if they lead to none. */
  openDirectory([name = ".", ...rest]: readonly string[]): Descriptor | null {
    const child = this.#open(name, O_DIRECTORY, VANISHED);
    if (child === null || rest.length === 0) return child;
    using passed = child;
    return passed.openDirectory(rest);
  }

  /** Returns null if the name is taken. */
  createFile(name: string): Descriptor | null {
    return this.#open(name, HERE.O_RDWR | HERE.O_CREAT | HERE.O_EXCL, [HERE.EEXIST]);
  }

  /** Opens the contents of what is known to be a regular file. */
  reopen(access: number): Descriptor {
    const fd = this.call(() => libc().openat(AT_FDCWD, this.pinned, access | O_CLOEXEC, 0), "open");
    return new Descriptor(fd, this.#top, this.#below);
  }

  /** Removes an entry, if it exists. */
  unlink(name: string, flags = 0): void {
    const unlink = () => libc().unlinkat(this.fd, encodeName(name), flags);
    this.call(unlink, "delete", { name, expected: [ENOENT] });
  }

  [Symbol.dispose](): void {
    libc().close(this.fd);
  }

  #open(name: string, flags: number, expected: number[]): Descriptor | null {
    const open = () =>
      libc().openat(this.fd, encodeName(name), flags | O_NOFOLLOW | O_CLOEXEC, 0o600);
    const fd = this.call(open, "open", { name, expected });
    if (fd < 0) return null;
    return new Descriptor(fd, this.#top, name === "." ? this.#below : `${this.#below}/${name}`);
  }
}

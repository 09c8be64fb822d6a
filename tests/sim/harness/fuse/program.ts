/**
 * A program on a simulated host that uses the files of a mount. Turns open(2) and related calls
 * into the requests that Linux would send. All results are passed to callbacks; there are no
 * promises. Paths are relative to the mount point.
 *
 * @module
 */
import { concat, decodeName } from "../../../../mod/base/codec/bytes.ts";
import type {
  Attributes,
  Caller,
  FuseCall,
  LockRange,
  OpenFlags,
  SetAttributes,
} from "../../../../mod/config/fuse/protocol/requests.ts";
import type { Listed } from "./answer.ts";
import type { Result, SimKernel } from "./kernel.ts";
import { type Done, expecting, failed, good, Walk } from "./walk.ts";

/** The flags of open(2); a missing one is false. `create` is O_CREAT. */
export type OpenHow = Partial<OpenFlags> & { readonly create?: boolean; readonly mode?: number };

/** An open file. */
export interface OpenFile {
  readonly node: number;
  readonly handle: number;
}

const READ_BYTES = 128 * 1024;
const FILE_END = 2n ** 63n - 1n;
const NO_FLAGS: OpenFlags = {
  read: false,
  write: false,
  truncate: false,
  append: false,
  exclusive: false,
};

/** One process and its open files. */
export class SimProgram {
  readonly #kernel: SimKernel;
  readonly #walk: Walk;
  readonly #caller: Caller;
  readonly #open = new Set<OpenFile>();

  constructor(kernel: SimKernel, caller: Caller) {
    this.#kernel = kernel;
    this.#caller = caller;
    this.#walk = new Walk(kernel, caller);
  }

  stat(path: string, done: Done<Attributes>): void {
    this.#at(path, { call: "getattr", handle: null }, attributes(done));
  }

  /**
   * open(2). Returns no request ID, so the call cannot be interrupted; a test that has to interrupt
   * an OPEN uses `SimKernel.call`.
   */
  open(path: string, how: OpenHow, done: Done<OpenFile>): void {
    const { create = false, mode = 0o644, ...flags } = how;
    const asked = { ...NO_FLAGS, ...flags };
    this.#walk.place(path, true, (outcome) => {
      if (!outcome.ok) return done(outcome);
      const { directory, name, found } = outcome.value;
      if (found !== null) {
        if (create && asked.exclusive) return done(failed("EEXIST"));
        return this.#openNode(found.node, asked, done);
      }
      if (!create) return done(failed("ENOENT"));
      const take = expecting(
        "created",
        ({ attributes, handle }) => this.#keep({ node: attributes.node, handle }),
        done,
      );
      this.#walk.call(directory, { call: "create", name, flags: asked, mode }, take);
    });
  }

  read(file: OpenFile, offset: number, size: number, done: Done<Uint8Array>): void {
    const call: FuseCall = {
      ...{ call: "read", handle: file.handle, offset, size },
      owner: this.#owner(),
    };
    this.#walk.call(file.node, call, expecting("data", ({ data }) => data.slice(), done));
  }

  /** Writes all bytes, in as many requests as needed; `done` gets the number of bytes written. */
  write(file: OpenFile, offset: number, bytes: Uint8Array, done: Done<number>): void {
    const chunk = bytes.subarray(0, this.#kernel.maxWrite || bytes.length);
    const call: FuseCall = {
      ...{ call: "write", handle: file.handle, offset, data: chunk },
      owner: this.#owner(),
    };
    const take = expecting("written", ({ size }) => size, (outcome) => {
      if (!outcome.ok) return done(outcome);
      const rest = bytes.subarray(outcome.value);
      if (rest.length === 0 || outcome.value === 0) return done(outcome);
      // As with write(2), if an error follows a partial write, return the number of bytes written
      // so far.
      this.write(
        file,
        offset + outcome.value,
        rest,
        (more) => done(good(outcome.value + (more.ok ? more.value : 0))),
      );
    });
    this.#walk.call(file.node, call, take);
  }

  fsync(file: OpenFile, done: Done<null>): void {
    this.#walk.call(file.node, { call: "fsync", handle: file.handle }, ok(done));
  }

  /**
   * Simulates close(2) on the last descriptor: sends FLUSH, whose result the program receives, and
   * then RELEASE.
   */
  close(file: OpenFile, done: Done<null>): void {
    if (!this.#open.has(file)) return done(failed("EBADF"));
    this.#flush(file, done);
  }

  /** Sends FLUSH, then RELEASE; returns the request ID of the FLUSH. */
  #flush(file: OpenFile, done: Done<null>): number {
    this.#open.delete(file);
    const { node, handle } = file;
    return this.#walk.call(node, { call: "flush", handle, owner: this.#owner() }, (result) => {
      this.#walk.call(node, { call: "release", handle, flockOwner: this.#owner() }, nothing);
      // ENOSYS is not an error here, because a file system need not implement FLUSH.
      if (result.reply === "error" && result.errno === "ENOSYS") done(good(null));
      else ok(done)(result);
    });
  }

  /**
   * Removes the last memory mapping of a file that was already closed. The kernel then sends only
   * RELEASE, and no program waits for the answer.
   */
  drop(file: OpenFile): void {
    if (!this.#open.delete(file)) return;
    const { node, handle } = file;
    this.#walk.call(node, { call: "release", handle, flockOwner: this.#owner() }, nothing);
  }

  /**
   * Kills the program (SIGKILL): the kernel closes its open files and interrupts each FLUSH
   * immediately, and no program waits for the answers.
   */
  die(): void {
    for (const file of [...this.#open]) {
      const target = this.#flush(file, nothing);
      if (target !== 0) this.#kernel.tell(file.node, { call: "interrupt", target });
    }
  }

  /** Creates or truncates a file, writes its content and closes it; returns the first error. */
  writeFile(path: string, bytes: Uint8Array, done: Done<null>): void {
    this.open(path, { write: true, create: true, truncate: true }, (opened) => {
      if (!opened.ok) return done(opened);
      this.write(opened.value, 0, bytes, (written) =>
        this.close(opened.value, (closed) => {
          if (!written.ok) return done(written);
          done(written.value === bytes.length ? closed : failed("EIO"));
        }));
    });
  }

  /** Opens a file, reads it to the end and closes it. */
  readFile(path: string, done: Done<Uint8Array>): void {
    this.open(path, { read: true }, (opened) => {
      if (!opened.ok) return done(opened);
      this.#readOn(opened.value, [], (bytes) => this.close(opened.value, () => done(bytes)));
    });
  }

  /** Lists all entries of a directory except `.` and `..`. */
  list(path: string, done: Done<readonly Listed[]>): void {
    this.#walk.node(path, true, (found) => {
      if (!found.ok) return done(found);
      const node = found.value;
      const take = expecting("opened", ({ handle }) => handle, (opened) => {
        if (!opened.ok) return done(opened);
        this.#listOn({ node, handle: opened.value }, [], (all) => {
          this.#walk.call(node, { call: "releasedir", handle: opened.value }, nothing);
          done(all);
        });
      });
      this.#walk.call(node, { call: "opendir" }, take);
    });
  }

  mkdir(path: string, done: Done<Attributes>): void {
    this.#named(path, (name) => ({ call: "mkdir", name, mode: 0o755 }), entry(done));
  }

  unlink(path: string, done: Done<null>): void {
    this.#named(path, (name) => ({ call: "unlink", name }), ok(done));
  }

  rmdir(path: string, done: Done<null>): void {
    this.#named(path, (name) => ({ call: "rmdir", name }), ok(done));
  }

  symlink(target: string, path: string, done: Done<Attributes>): void {
    this.#named(path, (name) => ({ call: "symlink", name, target }), entry(done));
  }

  /** rename(2). Fails with ENOENT if there is nothing at `from`. */
  rename(from: string, to: string, done: Done<null>): void {
    this.#walk.place(from, false, (old) => {
      if (!old.ok) return done(old);
      if (old.value.found === null) return done(failed("ENOENT"));
      const { directory, name } = old.value;
      const make = (target: string, into: number): FuseCall => ({
        call: "rename",
        name,
        directory: into,
        to: target,
        noReplace: false,
        exchange: false,
      });
      this.#walk.place(to, false, (place) => {
        if (!place.ok) return done(place);
        this.#walk.call(directory, make(place.value.name, place.value.directory), ok(done));
      });
    });
  }

  /** Changes attributes of a path, as chmod(2), chown(2), utimes(2) and truncate(2) do. */
  setattr(path: string, set: SetAttributes, done: Done<Attributes>): void {
    this.#at(path, { call: "setattr", handle: null, set }, attributes(done));
  }

  readlink(path: string, done: Done<string>): void {
    this.#walk.node(path, false, (found) => {
      if (!found.ok) return done(found);
      const take = expecting("data", ({ data }) => decodeName(data) ?? "", done);
      this.#walk.call(found.value, { call: "readlink" }, take);
    });
  }

  statfs(done: Done<Extract<Result, { reply: "statfs" }>>): void {
    this.#at("", { call: "statfs" }, expecting("statfs", (result) => result, done));
  }

  /**
   * Locks or unlocks a file with flock(2), or, if `flock` is false, with fcntl(2). Returns the
   * request's unique ID.
   */
  lock(
    file: OpenFile,
    ask: { readonly kind: LockRange["kind"]; readonly wait: boolean; readonly flock: boolean },
    done: Done<null>,
  ): number {
    const { kind, wait, flock } = ask;
    const range: LockRange = { kind, start: 0n, end: FILE_END, pid: this.#caller.pid };
    const { node, handle } = file;
    const call: FuseCall = { call: "setlk", handle, owner: this.#owner(), range, flock, wait };
    return this.#walk.call(node, call, ok(done));
  }

  /** Identifies the owner of a lock. Linux sends an opaque number; here it is the process ID. */
  #owner(): bigint {
    return BigInt(this.#caller.pid);
  }

  #keep(file: OpenFile): OpenFile {
    this.#open.add(file);
    return file;
  }

  #openNode(node: number, flags: OpenFlags, done: Done<OpenFile>): void {
    const take = expecting("opened", ({ handle }) => this.#keep({ node, handle }), done);
    this.#walk.call(node, { call: "open", flags }, take);
  }

  #at(path: string, call: FuseCall, done: (result: Result) => void): void {
    this.#walk.node(path, true, (found) => {
      if (found.ok) this.#walk.call(found.value, call, done);
      else done({ reply: "error", errno: found.errno });
    });
  }

  #named(path: string, make: (name: string) => FuseCall, done: (result: Result) => void): void {
    this.#walk.place(path, false, (place) => {
      if (!place.ok) return done({ reply: "error", errno: place.errno });
      const { directory, name, found } = place.value;
      const call = make(name);
      const removes = call.call === "unlink" || call.call === "rmdir";
      // If the LOOKUP shows that a name to be removed is missing, or that a name to be created
      // exists, Linux fails the call without sending another request.
      if (removes && found === null) return done({ reply: "error", errno: "ENOENT" });
      if (!removes && found !== null) return done({ reply: "error", errno: "EEXIST" });
      this.#walk.call(directory, call, done);
    });
  }

  #readOn(file: OpenFile, parts: readonly Uint8Array[], done: Done<Uint8Array>): void {
    const offset = parts.reduce((sum, { length }) => sum + length, 0);
    this.read(file, offset, READ_BYTES, (outcome) => {
      if (!outcome.ok) return done(outcome);
      const all = [...parts, outcome.value];
      if (outcome.value.length < READ_BYTES) done(good(concat(...all)));
      else this.#readOn(file, all, done);
    });
  }

  #listOn(folder: OpenFile, before: readonly Listed[], done: Done<readonly Listed[]>): void {
    const { node, handle } = folder;
    const offset = before.at(-1)?.next ?? 0;
    const call: FuseCall = { call: "readdir", handle, offset, size: 4096, plus: true };
    const take = expecting("directory", ({ entries }) => entries, (outcome) => {
      if (!outcome.ok) return done(outcome);
      const all = [...before, ...outcome.value];
      if (outcome.value.length > 0) return this.#listOn(folder, all, done);
      done(good(all.filter(({ name }) => name !== "." && name !== "..")));
    });
    this.#walk.call(node, call, take);
  }
}

function ok(done: Done<null>): (result: Result) => void {
  return expecting("ok", () => null, done);
}

function entry(done: Done<Attributes>): (result: Result) => void {
  return expecting("entry", ({ attributes }) => attributes, done);
}

function attributes(done: Done<Attributes>): (result: Result) => void {
  return expecting("attributes", ({ attributes }) => attributes, done);
}

function nothing(): void {
  // A no-op callback for requests whose result no program waits for.
}

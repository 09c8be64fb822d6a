/** Programs that write to a file in each way that the kernel offers, quickly or slowly. @module */
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Bed } from "./bed.ts";

/** Takes a kind, a path, an offset and a length. It obeys a command on each line, and answers. */
const WRITER = String.raw`import ctypes, mmap, os, select, struct, sys
from ctypes import c_long, c_void_p
kind, path = sys.argv[1:3]; offset, length = map(int, sys.argv[3:5])
libc = ctypes.CDLL(None, use_errno=True); libc.syscall.restype = c_long; libc.mmap.restype = c_void_p
def call(*words):
    result = libc.syscall(*(c_long(w) if isinstance(w, int) else w for w in words))
    assert result >= 0, os.strerror(ctypes.get_errno()); return result
def share(fd, size, at=0): return libc.mmap(None, c_long(size), 3, mmap.MAP_SHARED, fd, c_long(at))
def word(at): return ctypes.c_uint32.from_address(at)
data = mmap.mmap(-1, length); address = ctypes.addressof(ctypes.c_char.from_buffer(data))
def opened(flags=0): return os.open(path, os.O_RDWR | flags)

def buffered(flags=0):
    fd = opened(flags); return lambda: os.pwrite(fd, data, offset)
def direct(): return buffered(os.O_DIRECT)
def backdated():
    def write():
        fd = opened(); s = os.fstat(fd); count = os.pwrite(fd, data, offset)
        os.utime(fd, ns=(s.st_atime_ns, s.st_mtime_ns)); os.close(fd); return count
    return write
def mapped():
    fd = opened(); pages = share(fd, length, offset); os.close(fd)
    return lambda: ctypes.memmove(pages, address, length) and length
def faulting():
    fd = opened(); pages = mmap.mmap(os.open("host/uncached", os.O_RDONLY), length, prot=mmap.PROT_READ)
    os.posix_fadvise(os.open("host/uncached", os.O_RDONLY), 0, 0, os.POSIX_FADV_DONTNEED)
    return lambda: os.pwrite(fd, pages, offset)
def aio():
    setup, submit, wait = {"x86_64": (206, 209, 208), "aarch64": (0, 2, 4)}[os.uname().machine]
    context = c_long(); call(setup, 1, ctypes.byref(context))
    def write():
        fd = opened(os.O_DIRECT); event = (c_long * 4)()
        request = struct.pack("QIIHhIQQq16x", 0, 0, 0, 1, 0, fd, address, length, offset)
        call(submit, context, 1, ctypes.byref(ctypes.c_char_p(request))); os.close(fd)
        call(wait, context, 1, 1, event, 0); return event[2]
    return write
def io_uring():
    settings = (ctypes.c_uint32 * 30)(); ring = call(425, 1, settings)
    queues, request = share(ring, 4096), share(ring, 64, 0x10000000)
    fd = opened(os.O_DIRECT); call(427, ring, 2, (ctypes.c_int * 1)(fd), 1); os.close(fd)
    def write():
        ctypes.memmove(request, struct.pack("BBHiQQI36x", 23, 1, 0, 0, offset, address, length), 64)
        word(queues + settings[11]).value += 1; call(426, ring, 1, 1, 1, 0, 0)
        head = word(queues + settings[20]); at = head.value % settings[1]; head.value += 1
        return word(queues + settings[25] + 16 * at + 8).value
    return write

write = globals()[kind]()
for command in open(0, "rb", buffering=0):
    while command != b"rest\n":
        data[:] = os.urandom(length); assert write() == length
        if command == b"once\n" or select.select([0], [], [], 0.01)[0]: break
    print("done", flush=True)`;

/** `aio`, `io_uring` and `mapped` keep no descriptor of the file. `faulting` is a buffered write. */
export type WriterKind =
  | "buffered"
  | "direct"
  | "backdated"
  | "mapped"
  | "faulting"
  | "aio"
  | "io_uring";

/** What a writer overwrites. Both numbers are multiples of any page size. */
export interface Extent {
  readonly path: string;
  readonly offset: number;
  readonly length: number;
}

export class Writer implements AsyncDisposable {
  readonly #child;
  readonly #answers;
  readonly #exit;

  constructor(bed: Bed, kind: WriterKind, { path, offset, length }: Extent) {
    const args = ["-Sc", WRITER, kind, path, `${offset}`, `${length}`];
    this.#child = spawn("/usr/bin/python3", args, {
      cwd: bed.top,
      stdio: ["pipe", "pipe", "inherit"],
    });
    this.#answers = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
    this.#exit = once(this.#child, "close");
  }

  get pid(): number {
    return this.#child.pid as number;
  }

  /** Resolves when the command is done. `repeat` is done once the next command has been given. */
  async obey(command: "rest" | "once" | "repeat"): Promise<void> {
    this.#child.stdin.write(`${command}\n`);
    assert.equal((await this.#answers.next()).value, "done");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.stdin.end();
    await this.#exit;
  }
}

/** A control group in which the disk below `host` all but stands still, until it is released. */
export class Throttle implements Disposable {
  readonly #bed: Bed;
  readonly #isVersion1: boolean;
  readonly #group: string;

  constructor(bed: Bed) {
    this.#bed = bed;
    this.#isVersion1 = bed.sh("[ ! -d /sys/fs/cgroup/blkio ] || echo yes") !== "";
    const parent = this.#isVersion1 ? "/sys/fs/cgroup/blkio" : "/sys/fs/cgroup";
    this.#group = `${parent}/pentad-test-${crypto.randomUUID()}`;
    if (!this.#isVersion1) bed.sh("echo +io > /sys/fs/cgroup/cgroup.subtree_control");
    Deno.mkdirSync(this.#group);
    this.#limit(16);
  }

  add({ pid }: Writer): void {
    Deno.writeTextFileSync(`${this.#group}/cgroup.procs`, `${pid}`);
  }

  release(): void {
    this.#limit(null);
  }

  /** The writers must have exited. */
  [Symbol.dispose](): void {
    Deno.removeSync(this.#group);
  }

  #limit(bytesPerS: number | null): void {
    const device = this.#bed.sh("mountpoint -d host").trim();
    const set = (file: string, text: string) =>
      Deno.writeTextFileSync(`${this.#group}/${file}`, `${device} ${text}`);

    if (this.#isVersion1) {
      set("blkio.throttle.read_bps_device", `${bytesPerS ?? 0}`);
      set("blkio.throttle.write_bps_device", `${bytesPerS ?? 0}`);
    } else set("io.max", `rbps=${bytesPerS ?? "max"} wbps=${bytesPerS ?? "max"}`);
  }
}

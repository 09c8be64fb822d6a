/**
 * Asks the kernel which files are open for writing. It grants a read lease only on a file that has
 * no writer at all: no descriptor, no shared mapping, no file registered with io_uring, and no
 * request in flight. So this takes a lease, and gives it back at once. `DESIGN.md` has the argument.
 *
 * `server/source/kernel_probes.ts` makes the same system calls on a machine that has no pentad.
 *
 * @module
 */
import { HERE } from "../../../ffi/abi.ts";
import type { Descriptor } from "./descriptor.ts";
import { libc } from "./libc.ts";
import { FileStatus } from "./listing.ts";

/** With O_NONBLOCK, this does not wait for a program that has a lease of its own. */
export const PROBE_OPEN_FLAGS = HERE.O_RDONLY | HERE.O_NONBLOCK | HERE.O_CLOEXEC;
export const GATE_FLAGS = HERE.FAN_CLASS_CONTENT | HERE.FAN_CLOEXEC;

/** A file as a walk has found it. */
export interface ListedFile {
  /** The names that lead to its directory from the top. */
  readonly path: readonly string[];
  readonly name: string;
  readonly status: FileStatus;
}

/** Returns those of the regular files that have a writer, or of which the kernel does not tell. */
export function findFilesWithWriters(top: Descriptor, files: readonly ListedFile[]): ListedFile[] {
  const found: ListedFile[] = [];
  using gate = new OpenGate();
  for (const [path, siblings] of Map.groupBy(files, (file) => file.path)) {
    using directory = top.openDirectory(path);
    for (const file of siblings) {
      using entry = directory?.openEntry(file.name) ?? null;
      const isSettled = entry !== null && isListed(entry, file) && hasNoWriter(entry, gate);
      if (!isSettled) found.push(file);
    }
  }
  return found;
}

function isListed(entry: Descriptor, { status }: ListedFile): boolean {
  return FileStatus.read(entry).equals(status);
}

function hasNoWriter(entry: Descriptor, gate: OpenGate): boolean {
  const fd = libc().openat(HERE.AT_FDCWD, entry.pinned, PROBE_OPEN_FLAGS, 0);
  if (fd < 0) return false;
  try {
    return gate.whileClosed(fd, () => isLeaseGranted(fd));
  } finally {
    libc().close(fd);
  }
}

function isLeaseGranted(fd: number): boolean {
  const { fcntl } = libc();
  // The kernel signals a lease's holder when a writer opens the file. SIGIO would end this process.
  if (fcntl(fd, HERE.F_SETSIG, HERE.SIGURG) !== 0) return false;
  if (fcntl(fd, HERE.F_SETLEASE, HERE.F_RDLCK) !== 0) return false;
  fcntl(fd, HERE.F_SETLEASE, HERE.F_UNLCK);
  return true;
}

/**
 * Hides a lease from the service, whose open() with O_NONBLOCK would fail on it. The kernel asks
 * fanotify for permission after it has counted the new writer, and before it looks for leases. So
 * such a call waits here for a moment instead. Without permission events, the gate does nothing.
 */
class OpenGate implements Disposable {
  /** A `struct pollfd`. Its first word is the fanotify group, or -1. */
  readonly #polled = new Int32Array([-1, HERE.POLLIN]);

  /** Holds up whoever opens the file while `work` runs. */
  whileClosed<Result>(fd: number, work: () => Result): Result {
    const { fanotify_init, fanotify_mark, poll } = libc();
    if (this.#polled[0] === -1) this.#polled[0] = fanotify_init(GATE_FLAGS, HERE.O_RDONLY);
    const group = this.#polled[0] as number;
    const mark = (action: number) =>
      fanotify_mark(group, action, BigInt(HERE.FAN_OPEN_PERM), fd, null);

    mark(HERE.FAN_MARK_ADD);
    const result = work();
    mark(HERE.FAN_MARK_REMOVE);
    if (poll(this.#polled, 1n, 0) !== 0) this.#release();
    return result;
  }

  [Symbol.dispose](): void {
    this.#release();
  }

  /** Closing the group allows every call that waits. Reading an event could fail, and so deny one. */
  #release(): void {
    const group = this.#polled[0] as number;
    if (group !== -1) libc().close(group);
    this.#polled[0] = -1;
  }
}

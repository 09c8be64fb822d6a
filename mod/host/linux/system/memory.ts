/**
 * Releases memory that was needed only at startup or for a burst of work, so that the kernel can
 * reuse it.
 *
 * After a burst, most of this memory is in V8's heap, which keeps freed memory until a full
 * collection. Another part holds the runtime's own code and constants, which are mapped from its
 * file: pages that were never written can be dropped, and are read from the file again when they
 * are needed (madvise(2), MADV_DONTNEED). The rest was freed, but is kept by the C library
 * (malloc_trim(3)).
 *
 * @module
 */
import { collectGarbage, recycleGarbage } from "./garbage.ts";
import { polledText } from "../fs/polled.ts";
import { HERE } from "../../ffi/abi.ts";
import { openLibc } from "../../ffi/libc.ts";
import { clockMs } from "../../ffi/pidfd.ts";
import { inMemory } from "../fs/lease_thread.ts";

/**
 * How much memory usage must grow before it is worth returning memory to the kernel again.
 */
const GROWN_BYTES = 12 * 2 ** 20;
/**
 * A process is idle if, between two checks, its memory usage grew by less than this, and it
 * used less processor time than {@link REST_MS}.
 */
const REST_BYTES = 2 * 2 ** 20;
/**
 * A process counts as idle if its {@link effortMs} grows by less than this between two checks. Only an idle
 * process releases memory, because a busy one would need it again immediately.
 */
const REST_MS = 200;

/**
 * Number of consecutive checks at which the process must be idle before it releases memory. That
 * also discards compiled code, so doing it between bursts of work would slow down the next burst.
 */
export const REST_CHECKS = 12;
/**
 * Number of checks after which garbage is collected a second time. Only then does V8 free the code
 * that has not run since the first collection (`DAEMON_V8_FLAGS`).
 */
export const AGAIN_CHECKS = 12;
/**
 * Number of checks between later releases. They drop the code that has run since but is no longer
 * needed, such as V8's compilers.
 */
export const LATER_CHECKS = 10;

/** A factor, so that a large heap, whose collection blocks the thread longer, has it less often. */
const IDLE_HEAP_GROWTH = 1.125;

const SYMBOLS = {
  // int madvise(void *addr, size_t length, int advice);
  madvise: { parameters: ["u64", "usize", "i32"], result: "i32" },
  // unsigned long getauxval(unsigned long type);
  getauxval: { parameters: ["u64"], result: "u64" },
  // int malloc_trim(size_t pad); only glibc has it. It may take tens of milliseconds.
  malloc_trim: { parameters: ["usize"], result: "i32", nonblocking: true, optional: true },
} as const satisfies Deno.ForeignLibraryInterface;

/**
 * Which memory to release to the kernel. `free`: memory that is already free (but see
 * {@link HeapWatch}). `garbage`: shrink the heap first, which blocks this thread.
 * `code`: run the second collection.
 */
export type Spare = "free" | "garbage" | "code";

/** What follows each release, and after how many checks. */
const THEN: Readonly<Record<Spare, readonly [Spare, number]>> = {
  garbage: ["code", AGAIN_CHECKS],
  // By the next check the other threads have collected too, and the C library holds what they freed.
  code: ["free", 1],
  free: ["free", LATER_CHECKS],
};

/**
 * Decides when to return memory to the kernel: after memory usage has grown, once the process is
 * idle.
 */
export class MemoryWatch {
  #seen = 0;
  #spentMs = 0;
  /** The lowest memory usage since garbage was last collected. */
  #least = 0;
  /** Number of checks in a row at which the process was idle. */
  #rested = 0;
  /** Number of checks until memory is released to the kernel again; `Infinity` if not scheduled. */
  #againIn = Infinity;
  /** What is released then. */
  #next: Spare = "free";

  /** True if the process has been idle for {@link REST_CHECKS} checks. */
  get isIdle(): boolean {
    return this.#rested >= REST_CHECKS;
  }

  /** Called instead of {@link look} when nothing may be released, so that the wait starts again. */
  interrupt(): void {
    this.#rested = 0;
  }

  /**
   * Decides which memory to release to the kernel now; null if none. Called every few seconds with
   * {@link anonymousBytes} and {@link effortMs}.
   */
  look(resident: number, spentMs: number): Spare | null {
    const rests = resident - this.#seen < REST_BYTES && spentMs - this.#spentMs < REST_MS;
    this.#seen = resident;
    this.#spentMs = spentMs;
    this.#least = Math.min(this.#least, resident);
    const hasGrown = resident >= this.#least + GROWN_BYTES;
    this.#againIn--;
    this.#rested = rests ? this.#rested + 1 : 0;
    if (!this.isIdle || !(hasGrown || this.#againIn <= 0)) return null;
    const spare = hasGrown ? "garbage" : this.#next;
    [this.#next, this.#againIn] = THEN[spare];
    // Growth is measured from the lowest memory usage since the last collection.
    if (hasGrown) this.#least = Infinity;
    return spare;
  }
}

/**
 * Decides when an idle thread recycles its garbage. The runtime leaves some in the old generation for
 * each read from a socket, and V8 would let the heap double before it collects that.
 */
export class HeapWatch {
  /** The lowest usage since garbage was last recycled. */
  #least = Infinity;

  /** True if the caller should recycle now. `used` is the size of all objects in the heap. */
  isDue(used: number): boolean {
    const hasGrown = used > this.#least * IDLE_HEAP_GROWTH;
    this.#least = hasGrown ? Infinity : Math.min(this.#least, used);
    return hasGrown;
  }
}

/**
 * The resident memory of this process that no file backs (`RssAnon` in proc_pid_status(5)). The
 * pages of the program's file do not count: a collection discards compiled code, compiling it again
 * loads the compilers, and that growth would cause the next collection.
 */
export function anonymousBytes(): number {
  const kib = /^RssAnon:\s+(\d+) kB$/m.exec(polledText("/proc/self/status") ?? "")?.[1];
  return kib === undefined ? Deno.memoryUsage().rss : 1024 * Number(kib);
}

/**
 * The processor time of this thread so far, and a quarter of that of the others. After a burst of
 * writes, the database's thread verifies its file in slices, which does not make the process busy.
 */
export function effortMs(): number {
  const own = clockMs(HERE.CLOCK_THREAD_CPUTIME_ID);
  return own + (clockMs(HERE.CLOCK_PROCESS_CPUTIME_ID) - own) / 4;
}

/** A range of addresses in a process. */
export interface AddressRange {
  readonly from: bigint;
  readonly to: bigint;
}

/** The libraries of the host that pentad uses in every process and never unloads. */
const LIBRARY = /\/(?:libc|libm|libcrypto)\.so\.\d+$/;

/**
 * Finds memory that can be dropped and read from a file again: mappings of the program and its
 * libraries that the process may not write and has never written. `smaps` is the text of
 * /proc/PID/smaps (proc_pid_smaps(5)); `image` is an address at which the program's headers are
 * mapped.
 */
export function untouchedOf(smaps: string, image: bigint): AddressRange[] {
  const found: AddressRange[] = [];
  let program: string | null = null;
  for (const mapping of smaps.split(/^(?=[0-9a-f]+-[0-9a-f]+ )/m)) {
    const line = /^([0-9a-f]+)-([0-9a-f]+) (\S+) \S+ \S+ \d+ *(.*)$/m.exec(mapping);
    if (line === null) continue;
    const [from, to] = [BigInt(`0x${line[1]}`), BigInt(`0x${line[2]}`)];
    const [, , , mode = "", path = ""] = line;
    const isReadOnly = /^r-[x-]p$/.test(mode);
    if (from <= image && image < to) program = path;
    // The program's own mappings end here. Threads can map and unmap the memory after them, even
    // from the same file, as V8 does for each Worker.
    if (path !== program || !isReadOnly) program = null;
    const stays = program !== null || LIBRARY.test(path);
    if (stays && isReadOnly && /^Anonymous: +0 kB$/m.test(mapping)) found.push({ from, to });
  }
  return found;
}

/** The code and constants of this program and its libraries; empty if they cannot be found. */
export function programCode(): AddressRange[] {
  try {
    const image = openLibc(SYMBOLS).getauxval(BigInt(HERE.AT_PHDR));
    return untouchedOf(inMemory("/proc/self/smaps", Deno.readTextFileSync), image);
  } catch {
    return [];
  }
}

/**
 * Returns a function that releases the memory that this process can spare to the kernel; it does
 * nothing where the host does not support that. Call this before other threads start: a library that
 * one of them is loading has mappings that only seem to be read-only.
 */
export function memoryReleaser(): (spare: Spare) => Promise<void> {
  try {
    const libc = openLibc(SYMBOLS);
    const untouched = programCode();
    const heap = new HeapWatch();
    return async (spare) => {
      if (spare !== "free") collectGarbage();
      else if (heap.isDue(Deno.memoryUsage().heapUsed)) recycleGarbage();
      await libc.malloc_trim?.(0n);
      // The kernel refuses this while the code is locked (`paging.ts`).
      for (const { from, to } of untouched) libc.madvise(from, to - from, HERE.MADV_DONTNEED);
    };
  } catch {
    // The C library is unknown.
    return () => Promise.resolve();
  }
}

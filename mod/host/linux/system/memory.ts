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
import { collectGarbage } from "./garbage.ts";
import { readableText } from "../fs/readable.ts";
import { HERE } from "../../ffi/abi.ts";
import { openLibc } from "../../ffi/libc.ts";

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
 * Number of checks after which memory is released to the kernel a second time. By then the other
 * threads have collected their garbage too, and the C library is holding on to the freed memory.
 */
export const AGAIN_CHECKS = 14;
/**
 * Number of checks between later releases. They drop the code that has run since but is no longer
 * needed, such as V8's compilers.
 */
export const LATER_CHECKS = 120;

const SYMBOLS = {
  // int madvise(void *addr, size_t length, int advice);
  madvise: { parameters: ["u64", "usize", "i32"], result: "i32" },
  // unsigned long getauxval(unsigned long type);
  getauxval: { parameters: ["u64"], result: "u64" },
  // int malloc_trim(size_t pad); only glibc has it. It may take tens of milliseconds.
  malloc_trim: { parameters: ["usize"], result: "i32", nonblocking: true, optional: true },
} as const satisfies Deno.ForeignLibraryInterface;

/**
 * Which memory to release to the kernel. `free`: only memory that is already free. `garbage`: run a
 * garbage collection first, which blocks this thread.
 */
export type Spare = "free" | "garbage";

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
    if (this.#rested < REST_CHECKS || !(hasGrown || this.#againIn <= 0)) return null;
    this.#againIn = hasGrown ? AGAIN_CHECKS : LATER_CHECKS;
    // Growth is measured from the lowest memory usage since the last collection.
    if (hasGrown) this.#least = Infinity;
    return hasGrown ? "garbage" : "free";
  }
}

/**
 * The resident memory of this process that no file backs (`RssAnon` in proc_pid_status(5)). The
 * pages of the program's file do not count: a collection discards compiled code, compiling it again
 * loads the compilers, and that growth would cause the next collection.
 */
export function anonymousBytes(): number {
  const kib = /^RssAnon:\s+(\d+) kB$/m.exec(readableText("/proc/self/status") ?? "")?.[1];
  return kib === undefined ? Deno.memoryUsage().rss : 1024 * Number(kib);
}

/**
 * The processor time of this thread so far, and a quarter of that of the others. After a burst of
 * writes, the database's thread verifies its file in slices, which does not make the process busy.
 */
export function effortMs(): number {
  const [own = 0, all = 0] = [process.threadCpuUsage(), process.cpuUsage()]
    .map(({ user, system }) => (user + system) / 1000);
  return own + (all - own) / 4;
}

/** A range of addresses in a process. */
export interface AddressRange {
  readonly from: bigint;
  readonly to: bigint;
}

/**
 * Finds memory that can be dropped and read from the program's file again: mappings of that file
 * that the process may not write and has never written. `smaps` is the text of /proc/PID/smaps
 * (proc_pid_smaps(5)); `image` is an address at which the file's headers are mapped.
 */
export function untouchedOf(smaps: string, image: bigint): AddressRange[] {
  const found: AddressRange[] = [];
  let file: string | null = null;
  for (const mapping of smaps.split(/^(?=[0-9a-f]+-[0-9a-f]+ )/m)) {
    const line = /^([0-9a-f]+)-([0-9a-f]+) (\S+) \S+ \S+ \d+ *(.*)$/m.exec(mapping);
    if (line === null) continue;
    const [from, to] = [BigInt(`0x${line[1]}`), BigInt(`0x${line[2]}`)];
    const [, , , mode = "", path = ""] = line;
    if (from <= image && image < to) file = path;
    if (file === null) continue;
    // Stop at the end of the executable's own mappings. Other threads can map and unmap the memory
    // after them, even from the same file, as V8 does for each Worker.
    if (path !== file || !/^r-[x-]p$/.test(mode)) break;
    if (/^Anonymous: +0 kB$/m.test(mapping)) found.push({ from, to });
  }
  return found;
}

/**
 * Releases the memory that this process can spare to the kernel. Does nothing if the host does not
 * support it.
 */
export async function giveBackMemory(spare: Spare): Promise<void> {
  try {
    if (spare === "garbage") collectGarbage();
    const libc = openLibc(SYMBOLS);
    await libc.malloc_trim?.(0n);
    const image = libc.getauxval(BigInt(HERE.AT_PHDR));
    // Other threads may run between reading the mappings and calling madvise(2). That is safe,
    // because they neither unmap the program nor write to its read-only pages: the loader had
    // finished its changes before the program began.
    for (const { from, to } of untouchedOf(Deno.readTextFileSync("/proc/self/smaps"), image)) {
      libc.madvise(from, to - from, HERE.MADV_DONTNEED);
    }
  } catch {
    // No memory is released if the C library is unknown, or if /proc lacks the necessary
    // information.
  }
}

/**
 * Keeps the program's code in memory while memory is short. The kernel evicts code like any other
 * cached file, and a thread that has to read it back from a saturated disk waits for seconds.
 *
 * Locking all of it for good would triple the memory of an idle daemon, so it is locked only for a
 * while after each sign of paging. The heap is not locked, because the runtime could then not
 * return it to the kernel; the unit keeps it out of swap.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { openLibc } from "../../ffi/libc.ts";
import { polledText, textOnce } from "../fs/polled.ts";
import { type AddressRange, programCode } from "./memory.ts";

/** Memory is short if some process has waited for it for this share of the time. */
const STALL_SHARE = 0.02;
/** How long the code stays locked after the last sign of paging. */
export const LOCK_MS: Millis = 600_000;
/** A flag of mlock2(2), the same on every architecture. */
const MLOCK_ONFAULT = 1;

const SYMBOLS = {
  // int mlock(const void *addr, size_t len); it reads what is not in memory.
  mlock: { parameters: ["u64", "usize"], result: "i32", nonblocking: true },
  // int mlock2(const void *addr, size_t len, unsigned int flags);
  mlock2: { parameters: ["u64", "usize", "u32"], result: "i32", optional: true },
  // int munlock(const void *addr, size_t len);
  munlock: { parameters: ["u64", "usize"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

/** Counters of the kernel. */
export interface Paging {
  readonly at: Millis;
  /** How often this process has waited for a page from a disk. */
  readonly majorFaults: number;
  /** How long some process on this host has waited for memory; 0 if that is not measured. */
  readonly stalledMs: Millis;
}

/** Decides for how long the code is locked. */
export class PagingWatch {
  #last: Paging | null = null;
  #until: Millis = -Infinity;
  readonly #countRefaults: () => number;
  #refaults: number;

  constructor(countRefaults = refaultsNow) {
    this.#countRefaults = countRefaults;
    this.#refaults = countRefaults();
  }

  /** Returns true if the code should be locked. Called every few seconds. */
  look(now: Paging): boolean {
    const last = this.#last ?? now;
    this.#last = now;
    const isShort = now.stalledMs - last.stalledMs > STALL_SHARE * (now.at - last.at);
    const hasFaulted = now.majorFaults > last.majorFaults;
    if (isShort || (hasFaulted && this.#isEvicting())) this.#until = now.at + LOCK_MS;
    return now.at < this.#until;
  }

  /** Code that runs for the first time causes major faults too, even if memory is plentiful. */
  #isEvicting(): boolean {
    const before = this.#refaults;
    this.#refaults = this.#countRefaults();
    return this.#refaults > before;
  }
}

/** How many pages of files this host has evicted and then needed again. */
function refaultsNow(): number {
  const text = textOnce("/proc/vmstat") ?? "";
  return Number(/^workingset_refault(?:_file)? (\d+)$/m.exec(text)?.[1] ?? 0);
}

/** Reads the counters: proc_pid_stat(5), and the kernel's psi.rst. */
export function pagingNow(): Paging {
  const stat = polledText(`/proc/self/task/${Deno.pid}/stat`) ?? "";
  return {
    at: performance.now(),
    majorFaults: Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[9] ?? 0),
    stalledMs: readStalledMs("memory"),
  };
}

/** Returns how long some process on this host has waited for a resource; 0 if that is not measured. */
export function readStalledMs(resource: "cpu" | "memory"): Millis {
  return Number(/total=(\d+)/.exec(polledText(`/proc/pressure/${resource}`) ?? "")?.[1] ?? 0) /
    1000;
}

/** Locks the code of this process. Does nothing where the host refuses that. */
export class CodeLock {
  readonly #ranges: readonly AddressRange[];
  #libc: Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] | null = null;
  #isLocked = false;

  /** Call this before other threads start, like `memoryReleaser`. */
  constructor() {
    this.#ranges = programCode();
  }

  /** Locks all of the code, or unlocks it. Another thread reads what is missing. */
  async set(isLocked: boolean): Promise<void> {
    if (isLocked === this.#isLocked) return;
    this.#isLocked = isLocked;
    for (const { from, to } of this.#ranges) {
      const libc = this.#libc ??= openLibc(SYMBOLS);
      // deno-lint-ignore no-await-in-loop -- occupies only one of the runtime's threads
      if (isLocked) await libc.mlock(from, to - from);
      else libc.munlock(from, to - from);
    }
  }

  /** Locks each page once it is used, which costs a process that never drops any no memory. */
  keepUsed(): void {
    for (const { from, to } of this.#ranges) {
      (this.#libc ??= openLibc(SYMBOLS)).mlock2?.(from, to - from, MLOCK_ONFAULT);
    }
  }
}

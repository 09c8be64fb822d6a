/**
 * Measures how much memory and processor time the resources on this host use, from their control
 * groups and /proc (proc_pid_stat(5), proc_pid_statm(5)).
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { readPageBytes } from "../../ffi/libc.ts";
import type { ResourceUsage } from "../../ports.ts";
import { ControlGroups } from "./cgroup.ts";
import { readProcFile } from "./proc_file.ts";

/** USER_HZ, the unit of processor times in /proc/PID/stat. */
const TICKS_PER_SECOND = 100;
/**
 * Zero-based indexes of utime and stime in /proc/PID/stat, counted from the field after the
 * parenthesised name.
 */
const TIMES = [11, 12] as const;

/** What one process uses. */
interface ProcessUsage {
  /** Memory that is private to this process, in bytes. */
  readonly own: number;
  /**
   * Memory that the process may share with other processes, such as PostgreSQL's buffers, in bytes.
   */
  readonly shared: number;
  /** CPU time that the process has used since it started, in seconds. */
  readonly seconds: number;
}

/** Parses /proc/PID/stat and /proc/PID/statm; null if one of them cannot be read. */
export function processUsage(
  stat: string,
  statm: string,
  pageBytes = readPageBytes(),
): ProcessUsage | null {
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const ticks = TIMES.reduce((sum, at) => sum + Number(fields[at] ?? NaN), 0);
  const [, resident = NaN, shared = NaN] = statm.split(" ").map(Number);
  const own = (resident - shared) * pageBytes;
  if (![ticks, own].every(Number.isFinite)) return null;
  return { own: Math.max(0, own), shared: shared * pageBytes, seconds: ticks / TICKS_PER_SECOND };
}

/** Periodically measures the usage of one node's resources. */
export class ResourceMeter {
  readonly #processes: () => ReadonlyMap<number, ResourceId>;
  readonly #read: (path: string) => Promise<unknown>;
  /** Processor time of each process at the last measurement, in seconds. */
  #before = new Map<number, number>();
  #at: number | null = null;

  /** `processes` lists the pids of all resources; `read` returns the contents of a file. */
  constructor(
    processes: () => ReadonlyMap<number, ResourceId>,
    read: (path: string) => Promise<unknown> = readProcFile,
  ) {
    this.#processes = processes;
    this.#read = read;
  }

  /** Creates a meter for the control groups of the node that `token` identifies. */
  static of(token: string): ResourceMeter {
    const groups = ControlGroups.of(token, "resource");
    return new ResourceMeter(() => groups?.members() ?? new Map());
  }

  /**
   * Returns what each resource uses. The CPU share covers the time since the last call, and is
   * absent on the first call. `now` is in milliseconds.
   */
  async measure(now: number): Promise<readonly ResourceUsage[]> {
    const processes = [...this.#processes()];
    const found = await Promise.all(processes.map(async ([pid, id]) => {
      const [stat, statm] = await Promise.all([
        this.#read(`/proc/${pid}/stat`),
        this.#read(`/proc/${pid}/statm`),
      ]);
      const usage = typeof stat === "string" && typeof statm === "string"
        ? processUsage(stat, statm)
        : null;
      return usage === null ? [] : [{ pid, id, ...usage }];
    }));
    const seconds = this.#at === null ? 0 : (now - this.#at) / 1000;
    const [before, times] = [this.#before, new Map<number, number>()];
    const sums = new Map<ResourceId, { own: number; shared: number; seconds: number }>();
    for (const { pid, id, ...each } of found.flat()) {
      times.set(pid, each.seconds);
      const sum = sums.get(id) ?? { own: 0, shared: 0, seconds: 0 };
      sum.own += each.own;
      // A resource's processes mostly share the same memory, so take the maximum rather than the
      // sum.
      sum.shared = Math.max(sum.shared, each.shared);
      sum.seconds += Math.max(0, each.seconds - (before.get(pid) ?? each.seconds));
      sums.set(id, sum);
    }
    this.#before = times;
    this.#at = now;
    return [...sums].map(([id, sum]) => ({
      id,
      memory: sum.own + sum.shared,
      cores: seconds > 0 ? sum.seconds / seconds : 0,
    }));
  }
}

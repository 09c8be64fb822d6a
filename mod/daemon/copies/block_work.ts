/**
 * Tracks DRBD's whole-disk operations on this host: measures the progress of a resync, and compares
 * the two copies weekly and on request.
 *
 * @module
 */
import type { DiskComparison, ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { formatBytes } from "../../base/size.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import {
  type ComparisonCounts,
  comparisonOutcome,
  differing,
  type DrbdProgress,
  mayOverwriteDifferences,
  needsComparison,
  parseProgress,
  timeLeft,
  withComparison,
} from "../../storage/mod.ts";
import { isShortOfSize } from "./growth/growth.ts";
import { must } from "./programs.ts";
import type { CopyRecords } from "./records.ts";

/** A resync or comparison in progress, as `pentad status` shows it. */
export interface BlockWork extends DrbdProgress {
  readonly leftMs: number | null;
}

/** The starting point of a resync or comparison, used to compute its speed. */
interface Begun {
  readonly doing: DrbdProgress["doing"];
  readonly at: number;
  readonly percent: number;
}

/** A comparison of a disk's two copies (`drbdadm verify`) that this daemon has started. */
interface Comparing {
  /** Identifies the request that triggered this comparison of a disk's two copies. */
  readonly asked: number;
  /**
   * DRBD's comparison counters when this comparison started, used to tell later whether it has
   * finished or was interrupted.
   */
  readonly counts: ComparisonCounts;
  /** How many bytes differed between the disk's two copies; null until the comparison ends. */
  differed: number | null;
  /** True if it has made way for growth before it found a difference, so it need not start over. */
  isSuspended?: boolean;
}

export class BlockWorks {
  readonly #records: CopyRecords;
  readonly #say: (text: string, code: string) => void;
  readonly #begun = new Map<string, Begun>();
  readonly #now = new Map<string, BlockWork>();
  /** For each disk, the latest comparison that this daemon has started. */
  readonly #comparing = new Map<string, Comparing>();
  #isBusy = false;

  constructor(records: CopyRecords, say: (text: string, code: string) => void) {
    this.#records = records;
    this.#say = say;
  }

  /** Returns the DRBD operation in progress on a disk; null if there is none. */
  of(name: string): BlockWork | null {
    return this.#now.get(name) ?? null;
  }

  /**
   * Updates the progress figures for the disks in `names`, and starts or finishes any comparison
   * that is due. Only one check runs at a time.
   */
  async lookAt(names: readonly string[]): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      for (const name of names) await this.#look(name);
    } finally {
      this.#isBusy = false;
    }
  }

  async #look(name: string): Promise<void> {
    const state = this.#records.states.of(name);
    const isBusy = state?.isReached === true && !state.isConnected;
    if (isBusy) this.#measure(name, await statusOf(name));
    else {
      this.#now.delete(name);
      this.#begun.delete(name);
    }
    const { disk, version } = this.#records.read(name);
    if (disk !== null && isShortOfSize(disk) && Object.keys(disk.faults).length === 0) {
      if (state?.isPrimary && this.of(name)?.doing === "comparing") await this.#suspend(name, disk);
      return;
    }
    // Only the DRBD primary runs comparisons, because its copy is authoritative.
    const mayCompare = state?.isPrimary === true && state.isConnected && disk?.current.length === 2;
    if (!mayCompare) return;
    const { comparison } = disk;
    if (comparison?.ended === null) return await this.#compare(name, disk, comparison);
    const [now, hour] = [Date.now(), new Date().getHours()];
    if (needsComparison(disk, { now, hour })) {
      const next = { ...disk, comparison: { asked: now, ended: null, differed: 0 } };
      const reason = "the copies are being compared";
      await this.#records.change(name, { version, disk: next, reason });
    }
  }

  /**
   * DRBD does not resize a disk that it is comparing. Moving the comparison's end forward would
   * stall writes for 0.1 s per block in flight, so the connection is dropped; it is retried shortly.
   */
  async #suspend(name: string, disk: ReplicatedDisk): Promise<void> {
    const differed = differing(await statusOf(name));
    // The next connection would overwrite those blocks, so the other copy is set aside first.
    if (differed > 0 && !mayOverwriteDifferences(disk, this.#records.self)) {
      return await this.#note(name, disk.comparison?.asked ?? 0, await this.#heal(name, disk));
    }

    await must("drbdadm", "disconnect", name);
    const comparing = this.#comparing.get(name);
    if (comparing !== undefined) comparing.isSuspended = differed === 0;
  }

  /** Stores the result of a comparison, unless another one has been requested since. */
  async #note(name: string, asked: number, differed: number): Promise<void> {
    const { self } = this.#records;
    const { disk, version } = this.#records.read(name);
    if (disk?.comparison?.asked !== asked || !disk.current.includes(self)) return;
    const next = withComparison(disk, { self, asked, differed, now: Date.now() });
    await this.#records.change(name, { version, disk: next, reason: "the copies were compared" });
  }

  #measure(name: string, status: string): void {
    const overview = inMemory(
      "/proc/drbd",
      (path) => isThere(path) ? Deno.readTextFileSync(path) : "",
    );
    const progress = parseProgress(status, overview);
    if (progress === null) return void this.#now.delete(name);
    const now = { ...progress, at: performance.now() };
    const before = this.#begun.get(name);
    const begun = before?.doing === now.doing && before.percent <= now.percent ? before : now;
    this.#begun.set(name, begun);
    this.#now.set(name, { ...progress, leftMs: timeLeft(begun, now) });
  }

  /** Starts a comparison, restarts an interrupted one, or finalizes one that DRBD has completed. */
  async #compare(name: string, disk: ReplicatedDisk, { asked }: DiskComparison): Promise<void> {
    const known = this.#comparing.get(name);
    const begun = known?.asked === asked ? known : null;
    if (begun === null) return await this.#beginComparison(name, asked);
    if (begun.differed === null) {
      const outcome = comparisonOutcome(begun.counts, this.#records.states.comparisonsOf(name));
      if (outcome === "running") return;
      if (outcome === "interrupted") {
        return await this.#beginComparison(name, asked, begun.isSuspended);
      }
      begun.differed = await this.#heal(name, disk);
    }
    // Store the comparison's result in the disk's record. The resync of the differing blocks also
    // updates that record; if the two updates conflict, the result is stored at the next check.
    await this.#note(name, asked, begun.differed);
  }

  async #beginComparison(name: string, asked: number, isResumed = false): Promise<void> {
    const counts = this.#records.states.comparisonsOf(name);
    // Without `--start`, DRBD resumes where an earlier comparison stopped.
    await must("drbdadm", "--", ...isResumed ? [] : ["--start=0"], "verify", name);
    this.#comparing.set(name, { asked, counts, differed: null });
  }

  /** Resynchronizes the blocks that differ if that is safe, and returns their total size. */
  async #heal(name: string, disk: ReplicatedDisk): Promise<number> {
    const bytes = differing(await statusOf(name));
    if (bytes === 0) return 0;
    const size = formatBytes(bytes);
    const { self } = this.#records;
    if (!mayOverwriteDifferences(disk, self)) {
      const why = `disk ${name}: ${size} differed between the copies, and the one on ${self} may ` +
        "have been restored from an image, so the other copy is set aside unchanged";
      this.#say(why, "storage.copies-differed");
      return bytes;
    }
    const text = `disk ${name}: ${size} differed between the copies and will be copied again`;
    this.#say(text, "storage.copies-differed");
    // After reconnecting, DRBD resynchronizes the differing blocks from the copy that is in use.
    for (const verb of ["disconnect", "connect"]) await must("drbdadm", verb, name);
    return bytes;
  }
}

async function statusOf(name: string): Promise<string> {
  return await must("drbdsetup", "status", name, "--verbose", "--statistics");
}

/**
 * Compares the two copies of a disk weekly and on request. DRBD cannot pause a comparison, so it runs
 * in slices of about half a minute, between which other work takes its turn.
 *
 * @module
 */
import type { DiskComparison, ReplicatedDisk } from "../../../base/cluster/replicated_disk.ts";
import { formatBytes } from "../../../base/size.ts";
import { SECTOR_BYTES } from "../../../base/volumes/fields.ts";
import {
  type ComparisonCounts,
  comparisonOutcome,
  differing,
  type DrbdDevice,
  type DrbdJob,
  mayOverwriteDifferences,
  needsComparison,
  SHORT_JOB_BYTES,
  withComparison,
} from "../../../storage/mod.ts";
import { isShortOfSize } from "../growth/growth.ts";
import { type QueueParts, reconnectDisk } from "./host.ts";

const MIB = 1024 ** 2;
const SLICE = { firstBytes: 1024 * MIB, ms: 30_000, growthMax: 4 } as const;
/** After a slice, DRBD's last replies arrive, and the other node may take its turn. */
const REST_MS = 500;
/** How often the position is stored, for the next daemon or the next writer. */
const STORE_MS = 300_000;

interface Slice {
  /** DRBD's counters at the start, which tell later whether it has finished or was interrupted. */
  readonly counts: ComparisonCounts;
  readonly startedAt: number;
  /** Null for the last slice. */
  readonly end: number | null;
}

/** How far this daemon has got with the request of the time `asked`. */
interface Comparing {
  readonly asked: number;
  /** The bytes before this position have been compared. */
  reached: number;
  sliceBytes: number;
  slice: Slice | null;
  restsUntil: number;
  storedAt: number;
  /** How many bytes have differed so far. */
  differed: number;
  hasEnded: boolean;
}

interface QueueScene {
  /** The pairs of nodes whose link is taken. */
  readonly busyPairs: Set<string>;
  readonly devices: ReadonlyMap<number, DrbdDevice>;
}

/** A comparison that is ready for its next slice. */
interface Candidate {
  readonly name: string;
  readonly pair: string;
  readonly leftBytes: number;
  /** True if a copy may be a restored image. */
  readonly isUrgent: boolean;
  readonly comparing: Comparing;
}

export class Comparisons {
  readonly #parts: QueueParts;
  readonly #onEqual: (name: string) => void;
  readonly #comparing = new Map<string, Comparing>();
  #candidates: readonly Candidate[] = [];

  constructor(parts: QueueParts, onEqual: (name: string) => void) {
    this.#parts = parts;
    this.#onEqual = onEqual;
  }

  /** Returns the disk's comparison if it waits for its turn. */
  findWaiting(name: string): DrbdJob | null {
    const found = this.#candidates.find((each) => each.name === name);
    if (found?.comparing.slice !== null) return null;
    return { doing: "comparing", leftBytes: found.leftBytes, isSource: true, isPaused: true };
  }

  /** Finishes the slices that have ended, and starts those whose turn it is. */
  async lookAt(names: readonly string[], { busyPairs, devices }: QueueScene): Promise<void> {
    const { host, fail } = this.#parts;
    const candidates: Candidate[] = [];
    for (const name of names) {
      const candidate = await this.#look(name, devices).catch(fail);
      if (candidate) candidates.push(candidate);
    }

    this.#candidates = candidates.toSorted((a, b) =>
      Number(b.isUrgent) - Number(a.isUrgent) || a.leftBytes - b.leftBytes
    );
    for (const candidate of this.#candidates) {
      const { pair, leftBytes, comparing } = candidate;
      const isLong = leftBytes > SHORT_JOB_BYTES;
      if (isLong && busyPairs.has(pair)) continue;
      const isResting = host.now() < comparing.restsUntil;
      if (!isResting) await this.#beginSlice(candidate).catch(fail);
      if (isLong && (isResting || comparing.slice !== null)) busyPairs.add(pair);
    }
  }

  async #look(name: string, devices: QueueScene["devices"]): Promise<Candidate | void> {
    const { host, records } = this.#parts;
    const state = records.states.of(name);
    const { disk, version } = records.read(name);
    // Only the DRBD primary runs comparisons, because its copy is authoritative.
    if (disk === null || state?.isPrimary !== true) return;

    const size = host.diskBytes(disk.minor);
    if (isShortOfSize(disk, size) && Object.keys(disk.faults).length === 0) {
      const job = devices.get(disk.minor)?.job;
      if (job?.doing === "comparing") await this.#suspend(name, disk, size - job.leftBytes);
      return;
    }
    if (!state.isConnected || disk.current.length !== 2) return;

    if (disk.comparison?.ended === null) {
      const comparing = this.#track(name, disk.comparison);
      await this.#finishSlice(name, disk, comparing);
      // The resync of differing blocks also updates the record, so this may take several attempts.
      if (comparing.hasEnded) return this.#note(name, comparing.asked, comparing.differed);
      if (comparing.slice !== null) return;
      const leftBytes = Math.max(0, size - comparing.reached);
      const isUrgent = disk.unverified.length > 0;
      return { name, pair: disk.nodes.join(), leftBytes, isUrgent, comparing };
    }

    const now = Date.now();
    if (!needsComparison(disk, { now, hour: new Date(now).getHours() })) return;
    const next = { ...disk, comparison: { asked: now, ended: null, differed: 0 } };
    await records.change(name, { version, disk: next, reason: "the copies are being compared" });
  }

  /** A copy that may have changed unnoticed causes a new request, which starts from the beginning. */
  #track(name: string, { asked, reached = 0 }: DiskComparison): Comparing {
    const known = this.#comparing.get(name);
    if (known?.asked === asked && known.reached >= reached) return known;
    const comparing = {
      asked,
      reached,
      sliceBytes: SLICE.firstBytes,
      slice: null,
      restsUntil: 0,
      storedAt: this.#parts.host.now(),
      differed: 0,
      hasEnded: false,
    };
    this.#comparing.set(name, comparing);
    return comparing;
  }

  async #beginSlice({ name, leftBytes, comparing }: Candidate): Promise<void> {
    const { host, records } = this.#parts;
    const { reached, sliceBytes } = comparing;
    const end = leftBytes > sliceBytes + SHORT_JOB_BYTES ? reached + sliceBytes : null;
    const counts = records.states.comparisonsOf(name);
    const start = `--start=${Math.floor(reached / SECTOR_BYTES)}`;
    const stop = end === null ? [] : [`--stop=${Math.floor(end / SECTOR_BYTES)}`];

    await host.must("drbdadm", "--", start, ...stop, "verify", name);
    comparing.slice = { counts, startedAt: host.now(), end };
  }

  /** Moves past a slice that DRBD has completed. One that was interrupted is repeated. */
  async #finishSlice(name: string, disk: ReplicatedDisk, comparing: Comparing): Promise<void> {
    const { host, records } = this.#parts;
    const { slice } = comparing;
    if (slice === null) return;
    const findOutcome = () => comparisonOutcome(slice.counts, records.states.comparisonsOf(name));
    if (findOutcome() === "running") return;

    const differed = await this.#countDiffering(name);
    comparing.slice = null;
    if (findOutcome() === "interrupted") return;

    await this.#heal(name, disk, differed);
    comparing.differed += differed;
    // Any reconnection would overwrite the differing blocks, so a dispute cannot wait for the end.
    const isDisputed = differed > 0 && !mayOverwriteDifferences(disk, records.self);
    if (slice.end === null || isDisputed) return void (comparing.hasEnded = true);

    const now = host.now();
    const growth = Math.min(SLICE.growthMax, SLICE.ms / (now - slice.startedAt));
    comparing.sliceBytes = Math.ceil(comparing.sliceBytes * growth / MIB) * MIB;
    comparing.reached = slice.end;
    comparing.restsUntil = now + REST_MS;
    if (now - comparing.storedAt >= STORE_MS) await this.#storePosition(name, comparing);
  }

  async #storePosition(name: string, comparing: Comparing): Promise<void> {
    const { host, records } = this.#parts;
    const { disk, version } = records.read(name);
    if (disk?.comparison?.asked !== comparing.asked) return;
    const next = { ...disk, comparison: { ...disk.comparison, reached: comparing.reached } };
    comparing.storedAt = host.now();
    await records.change(name, { version, disk: next, reason: "the comparison has advanced" });
  }

  /**
   * DRBD does not resize a disk that it is comparing. Moving the comparison's end forward would
   * stall writes for 0.1 s per block in flight, so the connection is dropped; it is retried shortly.
   */
  async #suspend(name: string, disk: ReplicatedDisk, reached: number): Promise<void> {
    const { host, records } = this.#parts;
    const differed = await this.#countDiffering(name);
    // The next connection would overwrite those blocks, so the other copy is set aside first.
    if (differed > 0 && !mayOverwriteDifferences(disk, records.self)) {
      await this.#heal(name, disk, differed);
      return await this.#note(name, disk.comparison?.asked ?? 0, differed);
    }

    const comparing = this.#comparing.get(name);
    const counts = records.states.comparisonsOf(name);
    const isOwn = comparing?.slice &&
      comparisonOutcome(comparing.slice.counts, counts) === "running";
    if (isOwn && differed === 0) comparing.reached = Math.max(comparing.reached, reached);
    await host.must("drbdadm", "disconnect", name);
  }

  /** Stores the result of a comparison, unless another one has been requested since. */
  async #note(name: string, asked: number, differed: number): Promise<void> {
    const { records } = this.#parts;
    const { self } = records;
    const { disk, version } = records.read(name);
    if (disk?.comparison?.asked !== asked || !disk.current.includes(self)) return;
    const next = withComparison(disk, { self, asked, differed, now: Date.now() });
    const change = { version, disk: next, reason: "the copies were compared" };
    if (await records.change(name, change) && differed === 0) this.#onEqual(name);
  }

  /** Resynchronizes the blocks that differ, if that is safe. */
  async #heal(name: string, disk: ReplicatedDisk, bytes: number): Promise<void> {
    if (bytes === 0) return;
    const { host, records: { self }, say } = this.#parts;
    const size = formatBytes(bytes);
    if (!mayOverwriteDifferences(disk, self)) {
      const why = `disk ${name}: ${size} differed between the copies, and the one on ${self} may ` +
        "have been restored from an image, so the other copy is set aside unchanged";
      return say(why, "storage.copies-differed");
    }
    const text = `disk ${name}: ${size} differed between the copies and will be copied again`;
    say(text, "storage.copies-differed");
    // After reconnecting, DRBD resynchronizes the differing blocks from the copy that is in use.
    await reconnectDisk(name, host);
  }

  async #countDiffering(name: string): Promise<number> {
    const { host } = this.#parts;
    return differing(await host.must("drbdsetup", "status", name, "--verbose", "--statistics"));
  }
}

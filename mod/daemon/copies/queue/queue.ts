/**
 * Runs the resynchronizations and comparisons of each pair of nodes one at a time, and at the pace
 * of the hardware. The order is a chain of `resync-after`, which the kernel works through even if
 * the daemon dies.
 *
 * @module
 */
import type { ReplicatedDisk } from "../../../base/cluster/replicated_disk.ts";
import type { DiskStatus } from "../../../node/view.ts";
import {
  type DrbdDevice,
  isAtStandstill,
  isAttached,
  measureSpeed,
  orderCopies,
  parseDevices,
  type QueuedDisk,
  SHORT_JOB_BYTES,
  takesTurn,
} from "../../../storage/mod.ts";
import { Comparisons } from "./comparisons.ts";
import { type QueueParts, reconnectDisk } from "./host.ts";
import { Pacer } from "./pacer.ts";
import { trimDisk, type TrimPass } from "./trim.ts";

/** The value of `resync-after` for a disk that waits for no other. */
const NO_MINOR = -1;
/** The disks are in use if most of the latest samples say so, which a journal's commit does not. */
const USE = { samples: 5, busyFrom: 3 } as const;
/** A resynchronization of so many bytes gets a trim, as soon as the file system is mounted or has grown. */
const TRIM = { fromBytes: 1024 ** 3, againMs: 10_000 } as const;

interface Entry extends QueuedDisk {
  readonly name: string;
  readonly disk: ReplicatedDisk;
  readonly pacer: Pacer;
  /** The size at which this node has first seen the disk as its writer; 0 while it is not that. */
  readonly firstBytes: number;
  /** A counter of the use of all disks, at each of the latest samples. */
  readonly uses: readonly number[];
}

export class DiskQueue {
  readonly #parts: QueueParts;
  readonly #comparisons: Comparisons;
  readonly #entries = new Map<string, Entry>();
  /** For each disk that this daemon has queued, the minor number that it waits for. */
  readonly #after = new Map<string, number>();
  readonly #trims = new Map<string, { readonly pass: TrimPass; readonly dueAt: number }>();
  readonly #running = new Set<string>();

  constructor(parts: QueueParts) {
    this.#parts = parts;
    this.#comparisons = new Comparisons(
      parts,
      (name) => this.#trim(name, { offset: 0, isRepeated: false }),
    );
  }

  /** Returns the progress of a disk's job, as `pentad status` shows it. */
  describe(name: string): DiskStatus["work"] {
    const entry = this.#entries.get(name);
    const job = entry?.device.job ?? this.#comparisons.findWaiting(name);
    if (entry === undefined || job === null) return null;

    const size = Math.max(this.#parts.host.diskBytes(entry.minor), job.leftBytes, 1);
    const rate = Math.round(entry.speed?.meanRate ?? 0);
    return {
      doing: job.doing,
      percent: Math.floor(10_000 * (size - job.leftBytes) / size) / 100,
      left_ms: rate > 0 ? Math.round(1000 * job.leftBytes / rate) : null,
      left_bytes: job.leftBytes,
      ...(rate > 0 && { bytes_per_second: rate }),
      ...(job.isPaused && { waiting: true }),
    };
  }

  /** Measures the jobs of these disks, and steers them in the background. */
  lookAt(names: readonly string[]): void {
    for (const [name, { pacer }] of this.#entries) {
      if (pacer.doing === null && !names.includes(name)) this.#entries.delete(name);
    }
    const all = new Set([...names, ...this.#entries.keys()]);
    if (all.size === 0) return;

    const devices = parseDevices(this.#parts.host.readOverview());
    for (const name of all) this.#update(name, devices);

    const entries = [...this.#entries.values()];
    for (const [pair, own] of Map.groupBy(entries, ({ disk }) => disk.nodes.join())) {
      this.#start(`order ${pair}`, () => this.#order(own));
    }
    const busyPairs = new Set(entries.filter(takesTurn).map(({ disk }) => disk.nodes.join()));
    this.#start("compare", () => this.#comparisons.lookAt(names, { busyPairs, devices }));
  }

  #update(name: string, devices: ReadonlyMap<number, DrbdDevice>): void {
    const { host, records } = this.#parts;
    const { disk } = records.read(name);
    const device = devices.get(disk?.minor ?? NO_MINOR);
    if (disk === null || device === undefined) return void this.#entries.delete(name);

    const { minor } = disk;
    const { job } = device;
    const before = this.#entries.get(name);
    const speed = measureSpeed(before?.speed ?? null, job, host.now());
    const rate = speed === before?.speed ? null : speed?.rate ?? null;
    const uses = before?.uses.slice(-USE.samples) ?? [];
    if (rate !== null) {
      uses.push(devices.values().reduce((sum, each) => sum + each.usedKiB, host.countReads(minor)));
    }
    const pacer = before?.pacer ?? new Pacer(name, this.#parts);
    const isWriter = records.states.of(name)?.isPrimary === true;
    const firstBytes = isWriter ? before?.firstBytes || host.diskBytes(minor) : 0;
    const entry = { name, disk, minor, device, speed, pacer, firstBytes, uses };
    this.#entries.set(name, entry);

    if (this.#isAdjustable(name)) this.#pace(entry, rate);
    this.#trimAhead(entry);
    if (speed !== null && isAtStandstill(speed)) {
      this.#entries.set(name, { ...entry, speed: { ...speed, changedAt: speed.at } });
      this.#start(`reconnect ${name}`, () => this.#reconnect(name));
    }
  }

  /** The other copy is already recorded as old, so writes go on meanwhile. */
  async #reconnect(name: string): Promise<void> {
    const { host, say } = this.#parts;
    const text = `disk ${name}: the resynchronization stands still; reconnecting the copies`;
    say(text, "storage.resync-stalled");
    await reconnectDisk(name, host);
  }

  /** A new or grown copy lacks the end of the disk. DRBD need not read what is trimmed there. */
  #trimAhead({ name, minor, firstBytes, device: { job } }: Entry): void {
    const { host } = this.#parts;
    if (job?.doing !== "copying" || !job.isSource || job.leftBytes < TRIM.fromBytes) {
      return void this.#trims.delete(name);
    }

    const offset = Math.max(0, host.diskBytes(minor) - job.leftBytes);
    const { pass, dueAt } = this.#trims.get(name) ??
      { pass: { offset, isRepeated: true, grownFrom: firstBytes || undefined }, dueAt: 0 };
    if (host.now() < dueAt) return;
    this.#trims.set(name, { pass, dueAt: host.now() + TRIM.againMs });
    this.#trim(name, pass);
  }

  /** `rate` is null between two samples. A comparison keeps its pace from one slice to the next. */
  #pace({ name, disk, device: { job }, pacer, uses }: Entry, rate: number | null): void {
    const next = job?.doing ?? (disk.comparison?.ended === null ? "comparing" : null);
    if (pacer.doing !== null && (pacer.doing !== next || job?.isPaused)) {
      this.#start(`pace ${name}`, () => pacer.restore(disk));
    } else if (job !== null && rate !== null && job.leftBytes > SHORT_JOB_BYTES) {
      const changes = uses.slice(1).filter((each, at) => each !== uses[at]).length;
      const sample = { rate, isBusy: changes >= USE.busyFrom, job };
      this.#start(`pace ${name}`, () => pacer.advance(disk, sample));
    }
  }

  /**
   * Only the first node of a pair orders its disks, because two orders could block each other. The
   * chain is linked from its head, so it never has a cycle, which DRBD would refuse.
   */
  async #order(entries: readonly Entry[]): Promise<void> {
    const { host, records, fail } = this.#parts;
    const chain = orderCopies(entries.filter(({ disk }) => disk.nodes[0] === records.self));
    for (const entry of new Set([...chain, ...entries])) {
      const { name, minor, device } = entry;
      const after = chain[chain.indexOf(entry) - 1]?.minor ?? NO_MINOR;
      const isSet = after === (this.#after.get(name) ?? NO_MINOR) &&
        device.isQueued === (after !== NO_MINOR);
      if (isSet || !this.#isAdjustable(name)) continue;

      await host.must("drbdsetup", "disk-options", `${minor}`, `--resync-after=${after}`)
        .then(() => this.#after.set(name, after), fail);
    }
  }

  /** A disk without its peer is left alone, because a takeover would have to wait for the command. */
  #isAdjustable(name: string): boolean {
    const state = this.#parts.records.states.of(name);
    return state?.isReached === true && isAttached(state.own);
  }

  #trim(name: string, pass: TrimPass): void {
    this.#start(`trim ${name}`, () => trimDisk(name, pass, this.#parts));
  }

  /** Starts a task unless it is still running, so that a device that hangs holds up no other task. */
  #start(key: string, task: () => Promise<void>): void {
    if (this.#running.has(key)) return;
    this.#running.add(key);
    task().catch(this.#parts.fail).finally(() => this.#running.delete(key));
  }
}

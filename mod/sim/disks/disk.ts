/**
 * Shared disks: sectors, reservations, and the paths by which hosts reach them. The calls of one
 * open handle are carried out one after another. Each takes effect at one moment between its start
 * and its answer, so disk operations are atomic unless a crash tears a write.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import type { Millis } from "../../base/time.ts";
import type { DiskFailure } from "../../host/ports.ts";
import { type Habits, type Nexus, type ReservationCopy, Reservations } from "./reservations.ts";
import type { World } from "../world.ts";

/** Transfers consist of whole blocks of this size. */
export const BLOCK_BYTES = 4096;
/**
 * Size of a sector. If the power fails during a write, each sector has either its old or its new
 * content, never a mixture.
 */
export const SECTOR_BYTES = 512;
/** Maximum number of bytes in one read or write. */
export const TRANSFER_BYTES_MAX = 1024 * 1024;

/**
 * State of a host's path to a disk. `hung`: no call is answered until the path recovers. `failing`:
 * every call fails.
 */
export type DiskPath = "ok" | "hung" | "failing";

/** One open handle to a disk, as `SimDisks` sees it. */
export interface Opening {
  readonly host: number;
  readonly disk: SimDisk;
  readonly nexus: Nexus;
  pathChanged(state: DiskPath): void;
  powerOff(): void;
  /**
   * Called when this handle's nexus (its connection to the target) has been preempted without
   * ABORT, which means that commands it sent earlier may still take effect.
   */
  ejected(): void;
}

/** A range of whole blocks on a disk, as byte offsets; `to` is exclusive. */
export interface Area {
  readonly from: number;
  readonly to: number;
}

/**
 * A fault injected into a disk write. `misdirected`: the write goes to a wrong offset within
 * `area`. `duplicated`: it goes to the right offset and to a wrong one. `torn`: only some of its
 * sectors are written.
 */
interface WriteFlaw {
  readonly how: "misdirected" | "duplicated" | "torn";
  readonly area: Area;
  readonly prng: Prng;
}

interface Stale extends Area {
  readonly hosts: ReadonlySet<number>;
  readonly blocks: ReadonlyMap<number, Uint8Array>;
}

/** A snapshot of a witness. */
export interface WitnessCopy {
  readonly revision: number;
  readonly blocks: ReadonlyMap<number, Uint8Array>;
  readonly reservations: ReservationCopy;
}

/** One simulated shared disk, or a witness that is not a disk. */
export class SimDisk {
  readonly path: string;
  readonly sizeBytes: number;
  readonly reservations: Reservations;
  /** True if the target supports PREEMPT AND ABORT. */
  aborts = true;
  /**
   * Polling interval for a non-disk witness while no tie needs to be broken; null
   * for a disk.
   */
  idleMs: Millis | null = null;
  /**
   * Increases whenever the stored data changes, so that hosts can detect that a witness was
   * replaced by an older copy.
   */
  revision = 0;
  /** True if the witness accepts no changes because its disk is full or read-only. */
  isFull = false;
  /**
   * The newest revision that each host has seen, by host index; hosts remember it across restarts.
   */
  readonly #known = new Map<number, number>();
  /**
   * The nexuses (host-to-target connections) that were preempted without ABORT, and the time until
   * which their commands may still take effect.
   */
  readonly #lingering = new Map<Nexus, number>();
  /**
   * The injected fault that will affect the next write to a given area of the disk; null if none is
   * set.
   */
  #flaw: WriteFlaw | null = null;
  /**
   * An outdated copy of an area, which some hosts read instead of the current content; null if all
   * hosts read the current content.
   */
  #stale: Stale | null = null;
  /** How many times each kind of injected fault took effect. */
  readonly met = { misdirected: 0, duplicated: 0, torn: 0, stale: 0 };
  /** The blocks that have been written, by block number; all others contain zeroes. */
  readonly #blocks = new Map<number, Uint8Array>();

  constructor(path: string, sizeBytes: number, habits: Habits) {
    assert(
      sizeBytes > 0 && sizeBytes % BLOCK_BYTES === 0,
      `${sizeBytes} bytes is a whole number of blocks`,
    );
    this.reservations = new Reservations(habits);
    this.path = path;
    this.sizeBytes = sizeBytes;
  }

  /**
   * Returns false if the witness was rolled back, so that its revision is lower than the last one
   * that `host` has seen. Otherwise remembers the current revision for `host`, and returns true.
   * With `acceptsRollback`, always returns true.
   */
  isCurrent(host: number, acceptsRollback = false): boolean {
    if (this.idleMs === null) return true;
    if (!acceptsRollback && this.revision < (this.#known.get(host) ?? 0)) return false;
    this.#known.set(host, this.revision);
    return true;
  }

  /**
   * Discards the data in a byte range. Simulates the restart of a witness that keeps this range
   * only in memory.
   */
  forget({ from, to }: Area): void {
    for (let at = from; at < to; at += BLOCK_BYTES) this.#blocks.delete(at / BLOCK_BYTES);
    this.revision += 1;
  }

  /** Copies the witness, as a backup would. */
  copy(): WitnessCopy {
    const blocks = new Map(this.#blocks);
    return { revision: this.revision, blocks, reservations: this.reservations.copy() };
  }

  /**
   * Rolls the witness back to a copy. Returns false, without a change, if any of the hosts has seen
   * nothing newer than the copy, because that host could not detect the rollback.
   */
  restore({ revision, blocks, reservations }: WitnessCopy, hosts: readonly number[]): boolean {
    if (hosts.some((host) => (this.#known.get(host) ?? 0) <= revision)) return false;
    this.revision = revision;
    this.#blocks.clear();
    for (const [number, block] of blocks) this.#blocks.set(number, block);
    this.reservations.restore(reservations);
    return true;
  }

  /** A copy of the bytes at `offset`. */
  read(offset: number, length: number): Uint8Array {
    return copyOf(this.#blocks, offset, length);
  }

  /**
   * The bytes that a host reads at `offset`. They may be outdated if stale reads have been injected
   * for that host with {@link stale}.
   */
  readBy(host: number, offset: number, length: number): Uint8Array {
    const bytes = this.read(offset, length);
    const stale = this.#stale;
    if (stale === null || !stale.hosts.has(host)) return bytes;
    const from = Math.max(offset, stale.from);
    const to = Math.min(offset + length, stale.to);
    if (from >= to) return bytes;
    this.met.stale++;
    bytes.set(copyOf(stale.blocks, from, to - from), from - offset);
    return bytes;
  }

  /**
   * Freezes what `hosts` read from `area`: they keep reading its current content, whatever is
   * written there later. If `area` is null, all hosts read the real content again.
   */
  stale(area: Area | null, hosts: ReadonlySet<number> = new Set()): void {
    this.#stale = area === null ? null : { ...area, hosts, blocks: new Map(this.#blocks) };
  }

  /** Makes the next write into `area` go wrong, although it is reported as successful. */
  flaw(how: WriteFlaw["how"], area: Area, prng: Prng): void {
    this.#flaw = { how, area, prng };
  }

  /**
   * Carries out a write command. If a fault was set for its area, the write goes wrong accordingly.
   */
  take(offset: number, bytes: Uint8Array): void {
    const flaw = this.#flaw;
    if (flaw === null || offset < flaw.area.from || offset + bytes.length > flaw.area.to) {
      return this.write(offset, bytes);
    }
    this.#flaw = null;
    const { how, area, prng } = flaw;
    this.met[how]++;
    if (how === "torn") return this.tear(offset, bytes, prng);
    if (how === "duplicated") this.write(offset, bytes);
    const blocks = Math.floor((area.to - area.from - bytes.length) / BLOCK_BYTES);
    this.write(area.from + BLOCK_BYTES * prng.between(0, blocks), bytes);
  }

  /**
   * Called when `nexuses` (host-to-target connections) were preempted without ABORT. Commands that
   * they have already sent may still take effect until the time `until`.
   */
  linger(nexuses: readonly Nexus[], until: number): void {
    for (const nexus of nexuses) this.#lingering.set(nexus, until);
  }

  /**
   * True while the target may carry out commands that `nexus` (a host-to-target connection) sent
   * before it was preempted.
   */
  lingers(nexus: Nexus, now: number): boolean {
    return (this.#lingering.get(nexus) ?? -Infinity) > now;
  }

  /**
   * True if the target may still carry out commands that were sent, before its preemption, by any
   * nexus (host-to-target connection) for which `isTheirs` returns true.
   */
  lingersAny(isTheirs: (nexus: Nexus) => boolean, now: number): boolean {
    return [...this.#lingering].some(([nexus, until]) => until > now && isTheirs(nexus));
  }

  write(offset: number, bytes: Uint8Array): void {
    this.revision += 1;
    for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
      this.#blocks.set((offset + at) / BLOCK_BYTES, bytes.slice(at, at + BLOCK_BYTES));
    }
  }

  /** Simulates a torn write: only some sectors, chosen at random, get the new content. */
  tear(offset: number, bytes: Uint8Array, prng: Prng): void {
    const torn = this.read(offset, bytes.length);
    for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
      if (prng.chance(0.5)) torn.set(bytes.subarray(at, at + SECTOR_BYTES), at);
    }
    this.write(offset, torn);
  }
}

/** All shared disks of a simulation. */
export class SimDisks {
  readonly world: World;
  readonly prng: Prng;
  readonly #disks = new Map<string, SimDisk>();
  readonly #paths = new Map<string, DiskPath>();
  /** Open handles that are in use or have unfinished calls. */
  readonly #openings = new Set<Opening>();
  #nexuses: Nexus = 0;
  readonly #hosts = new Map<Nexus, number>();
  /** The newest nexus (SCSI connection) between each host and each disk. */
  readonly #last = new Map<string, Nexus>();

  constructor(world: World) {
    this.world = world;
    this.prng = world.prng("disks");
  }

  /** Creates a zeroed disk that every host reaches as `path`. */
  make(path: string, sizeBytes: number): SimDisk {
    const { diskCounts: counts, diskSpares: spares } = this.world.options;
    const disk = new SimDisk(path, sizeBytes, { counts, spares });
    this.#disks.set(path, disk);
    return disk;
  }

  disk(path: string): SimDisk | null {
    return this.#disks.get(path) ?? null;
  }

  /** The state of a host's path to a disk. */
  pathOf(host: number, path: string): DiskPath {
    return this.#paths.get(`${host} ${path}`) ?? "ok";
  }

  /**
   * Changes the state of a host's path to a disk. When the path no longer hangs, each call that
   * hung is either carried out late or fails, at random, even if its daemon is dead.
   */
  setPath(host: number, path: string, state: DiskPath): void {
    this.#paths.set(`${host} ${path}`, state);
    for (const opening of [...this.#openings]) {
      if (opening.host === host && opening.disk.path === path) opening.pathChanged(state);
    }
  }

  /**
   * Cuts the host's power: each of its calls in flight takes effect or not, at random, and it
   * starts no new ones.
   */
  powerOff(host: number): void {
    for (const opening of [...this.#openings]) if (opening.host === host) opening.powerOff();
  }

  /** Repairs every path of every host. */
  heal(): void {
    for (const [key, state] of [...this.#paths]) {
      if (state === "ok") continue;
      const space = key.indexOf(" ");
      this.setPath(Number(key.slice(0, space)), key.slice(space + 1), "ok");
    }
  }

  /** Returns the nexus (SCSI connection) to use when a host opens a new handle to a disk. */
  nexus(host: number, { path }: SimDisk): Nexus {
    const last = this.#last.get(`${host} ${path}`);
    if (last !== undefined && !this.world.options.diskOwnNexuses) return last;
    this.#hosts.set(++this.#nexuses, host);
    this.#last.set(`${host} ${path}`, this.#nexuses);
    return this.#nexuses;
  }

  /**
   * True if a program on this host can write to the disk now. The program uses the host's path to
   * the disk, and is covered by the SCSI registration of any daemon on the host, because a real
   * disk sees one nexus (connection) per host. After a preemption without ABORT the host counts as
   * a writer for a while, because writes that it sent before may still take effect.
   */
  mayWrite(host: number, disk: SimDisk): boolean {
    if (this.pathOf(host, disk.path) !== "ok") return false;
    const isTheirs = (nexus: Nexus) => this.#hosts.get(nexus) === host;
    return disk.reservations.allowsAny(isTheirs) || disk.lingersAny(isTheirs, this.world.now);
  }

  /**
   * From now on, notifies the open disk handle `opening` whenever its host's path to the disk
   * changes state.
   */
  watch(opening: Opening): void {
    this.#openings.add(opening);
  }

  /**
   * Tells the open disk handles that use `nexuses` (host-to-target connections) that they were
   * preempted without ABORT.
   */
  ejected(disk: SimDisk, nexuses: ReadonlySet<Nexus>): void {
    for (const opening of this.#openings) {
      if (opening.disk === disk && nexuses.has(opening.nexus)) opening.ejected();
    }
  }

  unwatch(opening: Opening): void {
    this.#openings.delete(opening);
  }
}

function copyOf(
  blocks: ReadonlyMap<number, Uint8Array>,
  offset: number,
  length: number,
): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at += BLOCK_BYTES) {
    const block = blocks.get((offset + at) / BLOCK_BYTES);
    if (block !== undefined) bytes.set(block, at);
  }
  return bytes;
}

/** Returns why a read or write has an invalid offset or length; null if it is valid. */
export function transferFault(
  offset: number,
  length: number,
  sizeBytes: number,
): DiskFailure | null {
  const fits = Number.isSafeInteger(offset) && offset >= 0 && offset % BLOCK_BYTES === 0 &&
    length > 0 && length % BLOCK_BYTES === 0 && length <= TRANSFER_BYTES_MAX &&
    offset + length <= sizeBytes;
  return fits ? null : { failure: "io", detail: `Cannot transfer ${length} bytes at ${offset}` };
}

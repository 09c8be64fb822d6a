/** A thin pool in memory, with a service that writes to it and the real keeper of its snapshots. @module */
import assert from "node:assert/strict";
import type { PoolState, Snapshot, SnapshotOrigin } from "../../../mod/base/snapshots/catalog.ts";
import type { KeeperReport } from "../../../mod/base/snapshots/keeper_verbs.ts";
import { planLayout, sizeDeviceFor, sumBytes } from "../../../mod/base/snapshots/layout.ts";
import { readPolicy } from "../../../mod/base/snapshots/policy.ts";
import { findPressure } from "../../../mod/base/snapshots/retention.ts";
import { type PoolAccess, SnapshotKeeper } from "../../../mod/host/linux/snapshots/keeper.ts";

export const HOUR_MS = 3_600_000;
/** The file system has so many places, each for one block. */
export const PLACES = 200;
const BLOCK_BYTES = 16 * 1024 ** 2;
const VOLUME_BYTES = PLACES * BLOCK_BYTES;
const POOL_BYTES = sumBytes(planLayout(1024 ** 2, sizeDeviceFor(VOLUME_BYTES)).data);

/** The block in each place. No block is ever written twice. */
type Volume = Map<number, number>;

export class ModelPool implements PoolAccess {
  policy = readPolicy({});
  poolBytes = POOL_BYTES;
  metadataShare = 0;
  time = Date.UTC(2027, 0, 1);
  snapshots: Snapshot[] = [];
  /** The snapshots that were deleted for lack of room. */
  readonly thinned: Snapshot[] = [];
  /** A call of the pool throws instead, as in a crash, when this has counted down to it. */
  callsLeft = Infinity;
  /** The blocks of a clone that is being filled. */
  cloneBlocks = 0;
  #live: Volume = new Map();
  readonly #volumes = new Map<number, Volume>();
  /** How many volumes have each block. */
  readonly #uses = new Map<number, number>();
  #notes = "";
  #nextNumber = 1;

  get keeper(): SnapshotKeeper {
    return new SnapshotKeeper({ service: "shop", root: "/disk", policy: this.policy }, this);
  }

  get state(): PoolState {
    const { snapshots, poolBytes, metadataShare } = this;
    const usedBytes = (this.#uses.size + this.cloneBlocks) * BLOCK_BYTES;
    const sizes = { volumeBytes: VOLUME_BYTES, poolBytes, usedBytes, metadataShare };
    return { ...sizes, snapshots: [...snapshots], notes: this.#notes };
  }

  has(id: number): boolean {
    return this.#volumes.has(id);
  }

  /** Writes the places from `first` up to `end`. The daemon looks whenever the pool is nearly full. */
  async write(first: number, end: number): Promise<void> {
    for (let place = first; place < end; place++) {
      if (findPressure(this.state) !== "none") this.#record(await this.keeper.thin());
      const former = this.#live.get(place);
      if (former !== undefined) this.#release(former);
      this.#live.set(place, this.#nextNumber);
      this.#uses.set(this.#nextNumber++, 1);
      assert.ok(this.state.usedBytes <= this.poolBytes, "the service always has room");
    }
  }

  /** Deletes files, and trims the file system. */
  erase(first: number, end: number): void {
    for (const [place, block] of this.#live) {
      if (place < first || place >= end) continue;
      this.#release(block);
      this.#live.delete(place);
    }
  }

  /** Lets the next hour begin, and returns the ID of the snapshot that it has brought. */
  async strikeHour(): Promise<number> {
    this.time += HOUR_MS - this.time % HOUR_MS;
    const id = this.#nextNumber;
    this.#record(await this.keeper.tend());
    return id;
  }

  /** Returns the ID of the snapshot that holds the replaced state. */
  restore(id: number): number {
    const replaced = this.#list(this.#live, "restore");
    this.#live = this.#clone(this.#volumes.get(id) ?? assert.fail(`snapshot ${id} is gone`));
    return replaced.id;
  }

  take(origin: SnapshotOrigin): Promise<Snapshot> {
    return this.#call(() => {
      const isFull = this.state.usedBytes + BLOCK_BYTES > this.poolBytes;
      assert.ok(!isFull || origin === "backup", "a full pool takes no snapshot");
      return this.#list(this.#clone(this.#live), origin);
    });
  }

  name(id: number, name: string): Promise<void> {
    return this.#call(() => {
      this.snapshots = this.snapshots.map((each) => each.id === id ? { ...each, name } : each);
    });
  }

  drop(ids: readonly number[]): Promise<void> {
    return this.#call(() => {
      this.snapshots = this.snapshots.filter(({ id }) => !ids.includes(id));
      for (const id of ids) {
        for (const block of this.#volumes.get(id)?.values() ?? []) this.#release(block);
        this.#volumes.delete(id);
      }
    });
  }

  dropClones(): Promise<void> {
    return this.#call(() => void (this.cloneBlocks = 0));
  }

  measureHeld(ids: readonly number[]): Promise<number> {
    return this.#call(() => {
      const volumes = ids.map((id) => this.#volumes.get(id) ?? assert.fail(`${id} is gone`));
      return BLOCK_BYTES * new Set(volumes.flatMap((volume) => [...volume.values()])).size;
    });
  }

  editNotes(edit: (state: PoolState) => string): Promise<PoolState> {
    return this.#call(() => {
      this.#notes = edit(this.state);
      return this.state;
    });
  }

  measureData(): number {
    return this.#live.size * BLOCK_BYTES;
  }

  now(): number {
    return this.time;
  }

  #call<Result>(work: () => Result): Promise<Result> {
    return this.callsLeft-- > 0 ? Promise.try(work) : Promise.reject(new Error("Power cut"));
  }

  #record({ thinned }: KeeperReport): void {
    this.thinned.push(...thinned);
  }

  #list(volume: Volume, origin: SnapshotOrigin): Snapshot {
    const snapshot = { id: this.#nextNumber++, takenAt: this.time++, origin, name: null };
    this.#volumes.set(snapshot.id, volume);
    this.snapshots.push(snapshot);
    return snapshot;
  }

  #clone(volume: Volume): Volume {
    for (const block of volume.values()) this.#uses.set(block, (this.#uses.get(block) ?? 0) + 1);
    return new Map(volume);
  }

  #release(block: number): void {
    const uses = (this.#uses.get(block) ?? 0) - 1;
    if (uses > 0) this.#uses.set(block, uses);
    else this.#uses.delete(block);
  }
}

/**
 * Carries out what the rules of retention decide. Two keepers may work on one pool at a time, so that
 * a slow measurement never delays the deletion that a full pool waits for.
 *
 * @module
 */
import type { ProblemCode } from "../../../base/problem/problem.ts";
import { TRY_AGAIN } from "../../../base/shell/data_worker.ts";
import { formatBytes } from "../../../base/size.ts";
import type { PoolState, Snapshot, SnapshotOrigin } from "../../../base/snapshots/catalog.ts";
import type { KeeperReport, KeptDisk } from "../../../base/snapshots/keeper_verbs.ts";
import {
  readNotes,
  recordShortage,
  type RetentionNotes,
  summarize,
  updateNotes,
} from "../../../base/snapshots/notes.ts";
import { adviseOnRoom, isSnapshotDue, NAMED_MAX } from "../../../base/snapshots/policy.ts";
import {
  chooseVictim,
  countMissing,
  findPressure,
  hasMetadataForName,
  listExpired,
} from "../../../base/snapshots/retention.ts";
import { listSuspects, recordDeletion, recordMeasure } from "../../../base/snapshots/rewrites.ts";
import { DataWorkerError } from "../data/worker_call.ts";

/** One mounted pool. */
export interface PoolAccess {
  take(origin: SnapshotOrigin): Promise<Snapshot>;
  name(id: number, name: string): Promise<void>;
  drop(ids: readonly number[]): Promise<void>;
  /** Ends whatever is being built from a snapshot, or read from one. */
  dropClones(): Promise<void>;
  measureHeld(ids: readonly number[]): Promise<number>;
  editNotes(edit: (state: PoolState) => string): Promise<PoolState>;
  /** Returns how much the service's file system holds. */
  measureData(): number;
  now(): number;
}

const REFUSED = "storage.snapshot-refused";

export class SnapshotKeeper {
  readonly #disk: KeptDisk;
  readonly #pool: PoolAccess;
  readonly #thinned: Snapshot[] = [];

  constructor(disk: KeptDisk, pool: PoolAccess) {
    this.#disk = disk;
    this.#pool = pool;
  }

  async tend(): Promise<KeeperReport> {
    const { scheduledAt } = readNotes(await this.#makeRoom());
    if (isSnapshotDue(this.#disk.policy, scheduledAt, this.#pool.now())) {
      await this.#take("schedule");
    }
    await this.#settle();
    return await this.#report();
  }

  thin(): Promise<KeeperReport> {
    return this.#report();
  }

  /** The snapshot gets its name only once it is known to fit, so a crash leaves an ordinary one. */
  async request(name: string | null): Promise<KeeperReport> {
    const state = await this.#makeRoom();
    const obstacle = name === null ? null : this.#findNameObstacle(name, state);
    if (obstacle !== null) return await this.#refuse(REFUSED, obstacle);

    const snapshot = await this.#take("request");
    if (name !== null) {
      const missing = countMissing(await this.#edit(), await this.#measureWithNamed(snapshot));
      if (missing > 0) {
        await this.#drop([snapshot]);
        return await this.#refuse(REFUSED, this.#explainMissing(missing));
      }
      await this.#pool.name(snapshot.id, name);
    }

    await this.#settle();
    return { ...await this.#report(), subject: { ...snapshot, name } };
  }

  /** `word` is a name or an ID. A removal is one remedy for a shortage, so it ends that notice. */
  async remove(word: string): Promise<KeeperReport> {
    const subject = summarize(await this.#edit()).snapshots
      .find(({ id, name }) => word === name || word === String(id));
    if (subject === undefined) {
      const why = `${this.#disk.service} has no snapshot "${word}"`;
      return await this.#refuse("storage.no-such-snapshot", why);
    }

    await this.#drop([subject]);
    await this.#edit((notes) => ({ ...notes, shortage: null }));
    await this.#measureReserve();
    return { ...await this.#report(), subject };
  }

  async #take(origin: SnapshotOrigin): Promise<Snapshot> {
    const snapshot = await this.#pool.take(origin);
    await this.#edit();
    return snapshot;
  }

  /** A deletion interrupts a measurement, which the next snapshot then repeats. */
  async #settle(): Promise<void> {
    const state = await this.#edit();
    const circumstances = { pins: readNotes(state).rewrites.pins, now: this.#pool.now() };
    const expired = listExpired(state.snapshots, this.#disk.policy, circumstances);
    if (expired.length > 0) await this.#drop(expired);

    await this.#measureSuspects().then(() => this.#measureReserve()).catch((error) => {
      if (!(error instanceof DataWorkerError && error.exitCode === TRY_AGAIN)) throw error;
    });
  }

  async #measureSuspects(): Promise<void> {
    const { rewrites } = readNotes(await this.#edit());
    const { mark } = rewrites;
    if (mark === null) return;

    for (const { id } of listSuspects(rewrites)) {
      const both = await this.#pool.measureHeld([id, mark.id]);
      const fill = { ...mark, usedBytes: both - await this.#pool.measureHeld([id]) };
      await this.#edit((notes) => ({
        ...notes,
        rewrites: recordMeasure(notes.rewrites, id, fill),
      }));
    }
  }

  /** Nobody knows what a deletion frees, so this looks again after each. */
  async #makeRoom(): Promise<PoolState> {
    // The pool keeps the volume that a restore has replaced for as long as that is mounted.
    const tried = new Set<number>();
    let hasClones = true;
    for (;;) {
      const state = await this.#edit();
      const { pins } = readNotes(state).rewrites;
      const snapshots = state.snapshots.filter(({ id }) => !tried.has(id));
      const victim = chooseVictim({ ...state, snapshots }, { pins, now: this.#pool.now() });

      const isLastResort = victim === null || pins.some(({ id }) => id === victim.id);
      if (isLastResort && hasClones && findPressure(state) === "critical") {
        hasClones = false;
        await this.#pool.dropClones();
      } else if (victim === null) {
        return state;
      } else {
        tried.add(victim.id);
        await this.#sacrifice(victim, state);
      }
    }
  }

  async #sacrifice(victim: Snapshot, { snapshots, poolBytes }: PoolState): Promise<void> {
    const left = await this.#drop([victim]);
    if (left.snapshots.some(({ id }) => id === victim.id)) return;

    this.#thinned.push(victim);
    const isUndo = victim === snapshots.findLast(({ origin }) => origin === "restore");
    await this.#edit((notes) => recordShortage(notes, { at: this.#pool.now(), isUndo, poolBytes }));
  }

  async #drop(snapshots: readonly Snapshot[]): Promise<PoolState> {
    const before = await this.#edit();
    await this.#pool.drop(snapshots.map(({ id }) => id));
    return await this.#edit((notes, after) => {
      const freedBytes = Math.max(0, before.usedBytes - after.usedBytes);
      const remaining = after.snapshots.map(({ id }) => id);
      return { ...notes, rewrites: recordDeletion(notes.rewrites, remaining, freedBytes) };
    });
  }

  async #measureReserve(): Promise<void> {
    const { snapshots } = summarize(await this.#edit());
    const newest = snapshots.findLast(({ origin }) => origin !== "restore");
    const hasNamed = snapshots.some(({ name }) => name !== null);
    const reservedBytes = newest && hasNamed ? await this.#measureWithNamed(newest) : 0;
    await this.#edit((notes) => ({ ...notes, reservedBytes }));
  }

  /** Returns at least the room of a snapshot and the named ones. It scans only if that matters. */
  async #measureWithNamed({ id }: Snapshot): Promise<number> {
    const state = await this.#edit();
    const named = state.snapshots.filter(({ name }) => name !== null).map((each) => each.id);
    const ids = [...new Set([...named, id])];
    const bound = Math.min(state.usedBytes, ids.length * state.volumeBytes);
    return countMissing(state, bound) === 0 ? bound : await this.#pool.measureHeld(ids);
  }

  #findNameObstacle(name: string, state: PoolState): string | null {
    const { service } = this.#disk;
    const names = state.snapshots.flatMap((each) => each.name ?? []);
    if (names.includes(name)) {
      return `${service} has a snapshot called ${name}; choose another name, or remove that one`;
    }
    if (names.length >= NAMED_MAX) return `${service} has ${NAMED_MAX} named snapshots; remove one`;
    if (hasMetadataForName(state)) return null;
    return `the pool of ${service} has little room for more metadata; remove a named snapshot, or ` +
      adviseOnRoom(service, state.volumeBytes);
  }

  #explainMissing(bytes: number): string {
    const { service } = this.#disk;
    return `beside the other named snapshots of ${service}, it could fill the disk's pool, which ` +
      `is ${formatBytes(bytes)} too small for that; remove one of them, or ` +
      adviseOnRoom(service, bytes);
  }

  /** Brings the notes up to date, changes them, and returns the state with them. */
  #edit(
    change = (notes: RetentionNotes, _state: PoolState): RetentionNotes => notes,
  ): Promise<PoolState> {
    const { everyMs } = this.#disk.policy;
    return this.#pool.editNotes((state) => {
      const notes = updateNotes(state, { dataBytes: this.#pool.measureData(), everyMs });
      return JSON.stringify(change(notes, state));
    });
  }

  async #refuse(code: ProblemCode, why: string): Promise<KeeperReport> {
    return { ...await this.#report(), refusal: { code, why } };
  }

  async #report(): Promise<KeeperReport> {
    const state = await this.#makeRoom();
    return {
      summary: summarize(state),
      scheduledAt: readNotes(state).scheduledAt,
      isThinnedOut: findPressure(state) !== "none",
      thinned: this.#thinned,
      subject: null,
      refusal: null,
    };
  }
}

/**
 * Administrators' accidents with the copies of a replicated disk: they destroy data, which the
 * faults in `runs/copy_faults.ts` never do. Afterwards every acknowledged write that is still on a whole
 * copy must be in use, or pentad must have stopped and name that copy.
 *
 * @module
 */
import { newestCopies } from "../../../../mod/base/cluster/disk_facts.ts";
import type { ReplicatedDisk } from "../../../../mod/base/cluster/replicated_disk.ts";
import type { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { DISK_KIND } from "../../../../mod/operations/disks/kind.ts";
import type { SimCluster } from "../../../../mod/sim/cluster.ts";
import { type DrbdHost, type DrbdImage, uuidOf } from "./drbd.ts";
import type { SimReplicatedDisk } from "./replicated_disk.ts";

/**
 * - `empty`, `restore`: while the node is off for `ms`, its copy is wiped, or replaced by an image
 *   from an earlier generation.
 * - `fill`: writes to the node's device fail, until the node is restarted after `ms`.
 * - `restore-config`: the disk's record is replaced by the one from a backup.
 * - `undo`: once the node's copy is the only current one, the node dies for `ms`, and the record
 *   from before the other copy became old is written back through the other node's API.
 * - `cut-resync`, `cut-recovery`: the node loses power during the next resynchronization, or just
 *   after the next promotion.
 */
export const ACCIDENTS = [
  "empty",
  "restore",
  "fill",
  "restore-config",
  "undo",
  "cut-resync",
  "cut-recovery",
] as const;

export interface Accident {
  readonly at: Millis;
  readonly accident: typeof ACCIDENTS[number];
  readonly node: number;
  readonly ms: Millis;
}

const LOOK_MS: Millis = 100;
/** How often each copy is saved as an image, and the record in a backup. */
const BACKUP_MS: Millis = 3000;

export function printAccident({ at, accident, node, ms }: Accident): string {
  return `at ${(at / 1000).toFixed(2)} s: accident ${accident} node=${node} ms=${ms}`;
}

/** What {@link Accidents} needs from the run. */
export interface AccidentParts {
  readonly cluster: SimCluster;
  readonly disk: SimReplicatedDisk;
  /** The newest record that any node has. */
  readonly record: () => ReplicatedDisk | null;
  readonly store: (record: ReplicatedDisk) => void;
  /** Writes the record through a node's API, which may refuse it. */
  readonly storeAsClient: (record: ReplicatedDisk) => void;
}

export class Accidents {
  readonly #parts: AccidentParts;
  readonly #prng: Prng;
  readonly #images = new Map<DrbdHost, readonly DrbdImage[]>();
  readonly #backups: ReplicatedDisk[] = [];
  /** Until this time a restored record may be on its way, in which no rollback can be recognized. */
  #restoringUntil = 0;
  /** How many accidents have really happened. */
  count = 0;

  constructor(parts: AccidentParts) {
    this.#parts = parts;
    this.#prng = parts.cluster.world.prng("accidents");
    this.#backUp();
  }

  strike({ accident, node, ms }: Accident): void {
    const { cluster, disk } = this.#parts;
    const drbd = disk.places[node]?.drbd;
    if (drbd === undefined) return;
    const cut = () => disk.isCalm || cluster.node(node).host.powerCut(ms);
    switch (accident) {
      case "empty":
        return this.#exchange(node, ms, null);
      case "restore": {
        const image = this.#prng.pick(this.#recognizable(drbd));
        return image === undefined ? undefined : this.#exchange(node, ms, image);
      }
      case "fill":
        this.count++;
        disk.pair.failDisk(drbd);
        disk.settle();
        return void cluster.world.after(ms, () => cluster.node(node).host.powerCut(500));
      case "restore-config":
        return this.#restoreRecord();
      case "undo":
        return this.#once(() => this.#parts.record()?.current.join() === drbd.name, () => {
          cut();
          this.#undo();
        });
      case "cut-resync":
        return this.#once(() => disk.pair.hosts.some(({ own }) => own === "Inconsistent"), cut);
      case "cut-recovery": {
        const { promotions } = disk.pair.seen;
        return this.#once(() => disk.pair.seen.promotions > promotions, cut);
      }
    }
  }

  /**
   * If pentad has stopped for lack of a current copy, returns what is wrong with that, or null.
   * Returns undefined if it has not stopped.
   */
  judgeStop(): string | null | undefined {
    const { pair } = this.#parts.disk;
    const record = this.#parts.record();
    if (record?.current.length !== 0 || Object.keys(record.flaws).length === 0) return undefined;
    const named = pair.hosts.filter(({ name }) => newestCopies(record).includes(name));
    if (named.some(({ isWhole }) => !isWhole)) return "pentad names a copy that is not whole";
    const hasAll = named.length === 0
      ? pair.acknowledged === 0
      : named.some((host) => pair.missingOn(host).size === 0);
    return hasAll ? null : `pentad has stopped, but does not name the copy with the data`;
  }

  #exchange(node: number, ms: Millis, image: DrbdImage | null): void {
    const { cluster, disk } = this.#parts;
    const drbd = disk.places[node]?.drbd;
    if (drbd === undefined || !cluster.node(node).host.powered) return;
    this.count++;
    cluster.node(node).host.powerCut(ms);
    disk.powerOff(node);
    disk.pair.exchange(drbd, image);
  }

  /** The images that lack the recorded generation. The manual says that no others are detected. */
  #recognizable(drbd: DrbdHost): readonly DrbdImage[] {
    const expected = this.#parts.record()?.generations[drbd.name];
    if (expected === undefined || this.#parts.cluster.world.now < this.#restoringUntil) return [];
    return (this.#images.get(drbd) ?? []).filter(({ past }) =>
      !past.map(uuidOf).includes(expected)
    );
  }

  #restoreRecord(): void {
    const { cluster, disk, store } = this.#parts;
    const backup = this.#prng.pick(this.#backups);
    // Without the record's generations, an image cannot be told from the state that it was taken of.
    if (backup === undefined || disk.pair.hosts.some(({ isRestored }) => isRestored)) return;
    this.count++;
    this.#restoringUntil = cluster.world.now + 20_000;
    store(DISK_KIND.afterRestore(backup));
  }

  #undo(): void {
    const before = this.#backups.findLast(({ current }) => current.length === 2);
    if (before !== undefined) this.#parts.storeAsClient(before);
  }

  #once(isDue: () => boolean, run: () => void): void {
    const { cluster, disk } = this.#parts;
    if (disk.isCalm) return;
    if (!isDue()) return void cluster.world.after(LOOK_MS, () => this.#once(isDue, run));
    this.count++;
    run();
  }

  #backUp(): void {
    const { cluster, disk, record } = this.#parts;
    if (disk.isCalm) return;
    for (const host of disk.pair.hosts.filter(({ isWhole }) => isWhole)) {
      this.#images.set(host, [...this.#images.get(host) ?? [], host.image()]);
    }
    const backup = record();
    if (backup !== null) this.#backups.push(backup);
    cluster.world.after(BACKUP_MS, () => this.#backUp());
  }
}

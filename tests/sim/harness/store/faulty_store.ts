/**
 * A host's database on a disk that can fail, lie and be rolled back, with the files beside it: the
 * seal, which detects a rollback, and the tail file.
 *
 * @module
 */
import type { VerifyReport } from "../../../../mod/base/cluster/verify_report.ts";
import type {
  DamageKind,
  DatabaseBatch,
  DatabaseBeginning,
  DatabaseContent,
  DatabaseDamage,
  SealedSpec,
} from "../../../../mod/host/ports.ts";
import {
  DatabaseStore,
  IO_ERROR,
  NO_HISTORY,
  NOTHING,
  type StoredHistory,
} from "../../../../mod/sim/host/database.ts";
import type { World } from "../../../../mod/sim/world.ts";
import { HostTail } from "../tail/host_tail.ts";
import { BadPlaces, type Lie } from "./bad_places.ts";

/** Options for damaging a simulated database. */
interface DamageOptions {
  readonly kind?: DamageKind;
  readonly seal?: boolean;
}

interface Seal {
  readonly term: number;
  readonly vote: number;
  readonly known: boolean;
  readonly nonce: number;
  readonly applied: number;
  readonly last: number;
  readonly sealed: SealedSpec | null;
}

export class FaultyStore extends DatabaseStore {
  /** The file beside the database that holds the newest log entries. */
  readonly tail: HostTail;
  /** The epoch of the valid records in the tail file; null if no record is valid. */
  #epoch: number | null = null;
  #damage: Pick<DatabaseDamage, "damaged" | "kind"> | null = null;
  readonly #bad: BadPlaces;
  #failure: { readonly why: string; readonly kind: DamageKind } | null = null;
  #failsOnce = false;
  /**
   * The content of the seal: a file next to the database that records its latest Raft position, so
   * that a rollback to an older copy of the database can be detected. Null if that file is missing
   * or damaged.
   */
  #seal: Seal | null = null;

  constructor(world: World, name: string) {
    super(world, name);
    this.tail = new HostTail(world, name);
    this.#bad = new BadPlaces(world.prng(`lies ${name}`));
  }

  /** Reports the first damage that a reader finds. */
  override verify(): VerifyReport {
    const why = this.#damage?.damaged ?? this.#bad.found(this.last());
    const damaged = why === null ? [] : [{ part: "tree", at: null, why } as const];
    return { ...super.verify(), damaged, count: damaged.length };
  }

  /** Applies one transaction atomically; with `epoch`, it also begins that epoch of the tail. */
  override apply(batch: DatabaseBatch, epoch: number | null = null): void {
    this.#bad.note(batch, { entries: this.entries, rows: this.rows });
    super.apply(batch);
    // A snapshot replaces all content, including damaged content.
    if (batch.install !== undefined) this.#damage = null;
    this.#seal = { ...this.#state(), sealed: batch.sealed ?? this.#seal?.sealed ?? null };

    if (epoch === null) return;
    this.#epoch = epoch;
    this.tail.invalidate();
    this.tail.counts.tailEpochs++;
  }

  protected override load(content: DatabaseContent, history: StoredHistory): void {
    super.load(content, history);
    this.#epoch = null;
  }

  protected override tables(): DatabaseContent {
    return { ...super.tables(), sealed: this.#seal?.sealed ?? null };
  }

  /**
   * Damages the database: from now on, opening it reports the damage `why`. With `seal`, the
   * companion file that is used to detect rollbacks is damaged too.
   */
  damage(why: string, { kind = "damaged", seal = false }: DamageOptions = {}): void {
    this.#damage = { damaged: why, kind };
    if (seal) this.#seal = null;
  }

  /**
   * Makes the disk acknowledge one of the next commits without writing it, or after writing it to
   * the wrong place in the database or in its tail file.
   */
  lie(lie: Lie): void {
    if (this.#epoch !== null && this.tail.prng.chance(0.5)) this.tail.lie(lie);
    else this.#bad.arm(lie);
  }

  /**
   * Changes a file in the configuration tree and keeps the checksums valid, as a bug might do.
   * Returns false if there is no file.
   */
  drift(): boolean {
    const row = [...this.rows.values()].findLast(({ kind }) => kind === "file");
    if (row === undefined) return false;
    this.rows.set(row.ino, { ...row, data: new TextEncoder().encode("not what was written") });
    return true;
  }

  /**
   * True if the database has no damage, detected or not, and has recovered everything that it lost.
   */
  get isWhole(): boolean {
    return this.#damage === null && this.recovery === null && this.#bad.isEmpty &&
      this.tail.isWhole && this.#failure?.kind !== "damaged";
  }

  /**
   * Copies the database, but neither its tail file nor its companion file for detecting rollbacks
   * (the seal). Returns a function that restores the copy.
   */
  copy(): () => void {
    const content = this.tables();
    const history = this.copyHistory();
    const epoch = this.#epoch;
    const { opens } = this.tail;
    return () => {
      this.load(content, history);
      this.#epoch = epoch;
      // If the database has not changed since it was copied, restoring the copy is not a rollback:
      // it still matches the Raft position recorded in the companion file (the seal).
      const { term, vote, applied, last, nonce } = this.#state();
      const seal = this.#seal;
      const same = seal === null || seal.nonce === nonce && seal.term === term &&
          seal.vote === vote && seal.applied <= applied && seal.last <= last;
      // The real seal also counts how often the database was opened. That reveals a copy whose
      // epoch belongs to an earlier daemon, and which would ignore the newer records.
      if (!same || opens !== this.tail.opens) {
        this.#damage ??= { damaged: "it is older than its seal file", kind: "older" };
      }
      // Note the damage now, so that the database does not count as whole until it is opened.
      const found = epoch === null ? [] : this.tail.read(epoch, last);
      if (typeof found === "string") this.#damage ??= { damaged: found, kind: "damaged" };
    };
  }

  /**
   * Makes this database a copy of another one, including its companion file for detecting rollbacks
   * (the seal).
   */
  take(other: FaultyStore): void {
    this.load(other.tables(), other.copyHistory());
    this.#seal = other.#seal;
    this.#epoch = other.#epoch;
    this.tail.replace(other.tail);
  }

  /** Replaces the database with a new, empty one. It must not be open in any daemon. */
  wipe(): void {
    this.load(NOTHING, NO_HISTORY);
    this.tail.replace(null);
    this.#seal = null;
    this.#damage = null;
    this.#bad.clear();
  }

  /** Sets the current database aside and starts an empty one. */
  override renew(
    { term, vote, sealed, recovery }: DatabaseBeginning,
  ): DatabaseContent | DatabaseDamage {
    if (this.#failure !== null) {
      const rescued = { term, vote, known: recovery.known, sealed };
      return { damaged: this.#failure.why, kind: "unwritable", rescued };
    }
    this.load({ ...NOTHING, term, vote, recovery }, NO_HISTORY);
    this.tail.replace(null);
    this.#damage = null;
    this.#bad.clear();
    this.#seal = { ...this.#state(), sealed };
    return this.content();
  }

  #state(): Omit<Seal, "sealed"> {
    const { term, vote } = this.hard;
    const { nonce = 0, known = true } = this.recovery ?? {};
    return { term, vote, known, nonce, applied: this.applied.index, last: this.last() };
  }

  /**
   * Makes all commits fail with the error `why` from now on; if it is null, they succeed again.
   * `kind` is what opening the database then reports: a full disk does not count as damage, but
   * device errors do.
   */
  failCommits(why: string | null, kind: DamageKind = "unwritable"): void {
    this.#failure = why === null ? null : { why, kind };
  }

  /** The error that all commits fail with at present; null if there is none. */
  get lastingFailure(): string | null {
    return this.#failure?.why ?? null;
  }

  /** Makes only the next commit fail. */
  failOnce(): void {
    this.#failsOnce = true;
  }

  /**
   * Returns the injected error for the commit in progress; null if the commit succeeds. After an
   * I/O error, the commit's data might still have reached the disk.
   */
  override failure(): string | null {
    const once = this.#failsOnce ? IO_ERROR : null;
    this.#failsOnce = false;
    return this.#failure?.why ?? once;
  }

  /** Returns a copy of the database's content, or a description of its damage. */
  override content(): DatabaseContent | DatabaseDamage {
    if (this.#damage === null && this.#failure === null) this.#takeTail();
    const found = this.#bad.found(this.last());
    if (found !== null) this.#damage ??= { damaged: found, kind: "damaged" };
    else this.#bad.forgetEnd();
    if (this.#damage === null && this.#failure === null) return this.tables();
    const { term = 0, vote = 0, known = false, sealed = null } = this.#seal ?? {};
    const rescued = { term, vote, known, sealed };
    // Opening the database involves a write, so it fails if the database is not writable.
    if (this.#failure !== null) {
      return { damaged: this.#failure.why, kind: this.#failure.kind, rescued };
    }
    return { damaged: "", kind: "damaged", ...this.#damage, rescued };
  }

  /** Moves the entries that exist only in the tail file into the database. */
  #takeTail(): void {
    const found = this.#epoch === null ? [] : this.tail.recover(this.#epoch, this.last());
    if (typeof found === "string") {
      this.#damage = { damaged: found, kind: "damaged" };
      return;
    }
    for (const entry of found) this.put(entry);
    this.#epoch = null;
    this.tail.checkEnd(this.last());
  }

  /** Returns the first epoch of a daemon that has opened the database; null if it uses no tail. */
  beginTail(): number | null {
    return this.#epoch = this.tail.begin();
  }

  /** Records a clean close: the database has all entries, so its tail file will not be read. */
  endTail(): void {
    this.#epoch = null;
    this.tail.invalidate();
  }
}

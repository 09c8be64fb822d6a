/**
 * A node's access to the records of disks or databases. A writer needs a change of the record to go on
 * without its peer, but in a pair the majority may be lost together with that peer. So it becomes the
 * sole owner in advance, makes such changes in a boot note, and commits them when it can.
 *
 * The invariant: a node changes its note only while the committed record names it as the sole owner,
 * and the change that ends this contains everything in the note. `DESIGN.md` has the proof. Pure.
 *
 * @module
 */
import type { OwnableRecord } from "../../base/replication/sole_owner.ts";
import { touches } from "../../base/tree_paths.ts";
import type { BootNotes } from "../../host/ports.ts";
import type { Fact } from "../../streams.ts";
import type { OwnableKind } from "./kinds.ts";
import { type OwnerNote, OwnerNotes } from "./owner_note.ts";
import { isObject } from "../../base/codec/json.ts";

/** Receives the outcome of a request: false after a conflict, and null if no majority has answered. */
export type RequestDone = (isDone: boolean | null) => void;

/** New content for a file, which is stored only if the file still has `version`. */
export interface RecordWrite {
  readonly path: string;
  readonly version: number;
  readonly bytes: Uint8Array;
  readonly reason: string;
}

/** The requests that need a majority. */
export interface MajorityRequests {
  change(write: RecordWrite, done: RequestDone): void;
  barrier(done: RequestDone): void;
  /** Calls `run` once the node has finished its present step. */
  defer(run: () => void): void;
}

/** What a {@link RecordStore} reads on its node. */
export interface RecordHost {
  readonly self: string;
  /** Identifies this run of the daemon. */
  readonly incarnation: string;
  readonly notes: BootNotes;
  readonly tree: {
    read(path: string): Uint8Array | null;
    stat(path: string): { readonly version: number } | null;
    list(folder: string): readonly { readonly path: string }[] | null;
  };
  readonly isQuorate: boolean;
  /** True if the other node takes nothing over, however long this one is silent. */
  readonly excludesTakeover: boolean;
  /** Whether the other members respect a sole owner; null if one has not been heard from. */
  readonly isRespected: boolean | null;
  /** True while this node writes to the data of that name, and is not meant to stop. */
  isWriter(name: string): boolean;
  /** Is told when writes begin to wait for a change of the record at `path`, and when they cease to. */
  onWritesWaiting?(path: string, areWaiting: boolean): void;
}

/** A record, which is null if it is missing or damaged. `version` is 0 if it is missing. */
export interface VersionedRecord<R> {
  readonly record: R | null;
  readonly version: number;
}

/** What this daemon has done with one record. */
interface RecordActivity<R> {
  stored: VersionedRecord<R>;
  localChanges: number;
  releases: number;
  requestsInFlight: number;
}

/** Reads and changes the records of one kind, and takes and releases their sole ownership. */
export class RecordStore<R extends OwnableRecord> {
  readonly #kind: OwnableKind<R>;
  readonly #host: RecordHost;
  readonly #requests: MajorityRequests;
  readonly #notes: OwnerNotes<R>;
  readonly #activities = new Map<string, RecordActivity<R>>();
  #isTendDue = false;
  #isLeaving = false;

  constructor(kind: OwnableKind<R>, host: RecordHost, requests: MajorityRequests) {
    this.#kind = kind;
    this.#host = host;
    this.#requests = requests;
    this.#notes = new OwnerNotes(kind, host.notes);
  }

  /** Returns the record with this node's uncommitted changes, which raise the version too. */
  read(name: string): VersionedRecord<R> {
    const { record, version } = this.#readStored(name);
    if (record === null) return { record, version };
    const { localChanges } = this.#activityOf(name);
    return { record: this.#withNote(name, record), version: version + localChanges };
  }

  /** True if this node may use the data without a majority. */
  isSoleOwner(name: string): boolean {
    return this.#findNote(name)?.isHeld === true && this.#host.excludesTakeover;
  }

  /** Replaces a record, unless it has changed since {@link read} returned `version`. */
  change(
    name: string,
    { next, version, reason }: { next: R; version: number; reason: string },
    done: RequestDone,
  ): void {
    const { record, version: present } = this.read(name);
    if (record === null || version !== present) return this.#requests.defer(() => done(false));
    if (!this.isSoleOwner(name) || !this.#isLocal(record, next)) {
      const finish = this.#dropsCopy(record, next) ? this.#announceWait(name, done) : done;
      return this.#commit(name, { next, reason }, finish);
    }

    // A majority is not even tried, because it takes many seconds to find out that there is none.
    const { version: base } = this.#readStored(name);
    this.#notes.set(name, { record: next, version: base, isHeld: true, isDirty: true });
    this.#activityOf(name).localChanges++;
    this.#requests.defer(() => done(true));
    this.tendSoon();
  }

  /** Waits until this node knows of any other node that has been allowed to use the data. */
  barrier(name: string, done: RequestDone): void {
    if (this.isSoleOwner(name)) this.#requests.defer(() => done(true));
    else this.#requests.barrier(done);
  }

  /** Called for every fact that the node's runtime emits. */
  onFact(fact: Fact): void {
    if (fact.fact === "config.applied" && fact.whole) {
      for (const each of this.#activities.values()) each.stored = { record: null, version: 0 };
    }
    const isNews = fact.fact === "config.applied"
      ? touches(fact, "ha/")
      : ["ha.sole-owner", "config.spec", "heartbeat.view"].includes(fact.fact);
    if (isNews) this.tendSoon();
  }

  /** Commits whatever is due. The caller repeats this, and calls it when a writer changes. */
  tendSoon(): void {
    if (this.#isTendDue) return;
    this.#isTendDue = true;
    this.#requests.defer(() => {
      this.#isTendDue = false;
      for (const name of this.#listNames()) this.#tend(name);
    });
  }

  /** Releases all that another node could use, because the next daemon may be unable to. */
  leave(): void {
    this.#isLeaving = true;
    this.tendSoon();
  }

  /** True if nothing is left that a majority could commit now. */
  get isSettled(): boolean {
    return !this.#host.isQuorate || !this.#listNames().some((name) => this.#isDue(name));
  }

  #listNames(): readonly string[] {
    const { folder } = this.#kind;
    const stored = (this.#host.tree.list(folder) ?? [])
      .map(({ path }) => path.slice(folder.length + 1));
    return [...new Set([...stored, ...this.#activities.keys()])];
  }

  #activityOf(name: string): RecordActivity<R> {
    const activity = this.#activities.get(name) ??
      { stored: { record: null, version: 0 }, localChanges: 0, releases: 0, requestsInFlight: 0 };
    this.#activities.set(name, activity);
    return activity;
  }

  #readStored(name: string): VersionedRecord<R> {
    const { tree } = this.#host;
    const path = `${this.#kind.folder}/${name}`;
    const version = tree.stat(path)?.version ?? 0;
    if (version === 0) return { record: null, version };

    const activity = this.#activityOf(name);
    if (activity.stored.version !== version) {
      activity.stored = { record: this.#kind.parse(tree.read(path) ?? new Uint8Array()), version };
    }

    // After a crash, the tree lacks the last commits until there is a majority again.
    const note = this.#notes.get(name);
    const isBehind = note !== null && note.version > version &&
      isSameGrant(note.record, activity.stored.record);
    return isBehind ? note : activity.stored;
  }

  /** Returns the note about the grant that the stored record names. */
  #findNote(name: string): OwnerNote<R> | null {
    const note = this.#notes.get(name);
    return note !== null && isSameGrant(note.record, this.#readStored(name).record) ? note : null;
  }

  #withNote(name: string, stored: R): R {
    const { self } = this.#host;
    const note = this.#findNote(name) ?? this.#findDroppedNote(name);
    if (note?.isDirty) return this.#kind.merge(stored, note.record, self);
    const isLost = note === null && stored.sole?.node === self;
    return isLost ? this.#kind.assumeChanged(stored, self) : stored;
  }

  /** Returns a note whose changes still count, although an older version has dropped the grant. */
  #findDroppedNote(name: string): OwnerNote<R> | null {
    const note = this.#notes.get(name);
    if (note === null || !note.isHeld || !note.isDirty) return null;
    const { record, version } = this.#readStored(name);
    if (record === null || record.sole !== undefined || version <= note.version) return null;
    return this.#kind.isEligible(record, this.#host.self) ? note : null;
  }

  /** True if the owner may make this change alone, which means that a merge keeps all of it. */
  #isLocal(record: R, next: R): boolean {
    const { self } = this.#host;
    return this.#kind.isEligible(next, self) &&
      printSorted(this.#kind.merge(record, next, self)) === printSorted(next);
  }

  /** True if this node is going on without another copy. */
  #dropsCopy(record: R, next: R): boolean {
    const kind = this.#kind;
    return kind.countCurrent(next) < kind.countCurrent(record) &&
      kind.isEligible(next, this.#host.self);
  }

  /** Tells the host that writes wait, until the returned function has passed the outcome on. */
  #announceWait(name: string, done: RequestDone): RequestDone {
    const path = `${this.#kind.folder}/${name}`;
    this.#host.onWritesWaiting?.(path, true);
    return (isDone) => {
      this.#host.onWritesWaiting?.(path, false);
      done(isDone);
    };
  }

  /** True if this node should be the sole owner. Safety does not depend on the answer. */
  #wantsGrant(name: string, record: R): boolean {
    const host = this.#host;
    if (!host.excludesTakeover || !this.#kind.isEligible(record, host.self)) return false;
    if (record.sole !== undefined && record.sole.node !== host.self) return false;

    const isGranted = record.sole !== undefined;
    if (this.#kind.countCurrent(record) === 1) {
      return (isGranted || host.isWriter(name)) && host.isRespected !== false;
    }
    return !this.#isLeaving && host.isWriter(name) && (host.isRespected ?? isGranted);
  }

  #isDue(name: string): boolean {
    const { record } = this.read(name);
    if (record === null) return false;
    const isWanted = this.#wantsGrant(name, record);
    if (record.sole?.node !== this.#host.self) {
      return isWanted || this.#findDroppedNote(name) !== null;
    }
    const note = this.#findNote(name);
    return !isWanted || note === null || note.isDirty || !note.isHeld;
  }

  #tend(name: string): void {
    const activity = this.#activityOf(name);
    const isObsolete = () => this.#notes.get(name) !== null && this.#findNote(name) === null;
    if (activity.requestsInFlight > 0) return;
    if (!this.#isDue(name) && !isObsolete()) {
      if (this.#readStored(name).version === 0) this.#activities.delete(name);
      return;
    }
    if (!this.#host.isQuorate) return;

    // A release that finds no majority would leave nobody able to write, so a barrier comes first.
    activity.requestsInFlight++;
    this.#requests.barrier((isConfirmed) => {
      if (--activity.requestsInFlight > 0 || isConfirmed !== true) return;
      const { record } = this.read(name);
      if (record !== null && this.#isDue(name)) {
        const verb = this.#wantsGrant(name, record) ? "is" : "is no longer";
        const reason = `${this.#host.self} ${verb} the sole owner`;
        this.#commit(name, { next: record, reason }, () => {});
      } else if (isObsolete()) this.#notes.remove(name);
    });
  }

  /** Has a majority store `next`, together with the grant or the release that is due. */
  #commit(name: string, { next, reason }: { next: R; reason: string }, done: RequestDone): void {
    const { noun, folder, print } = this.#kind;
    const { version } = this.#readStored(name);
    const isWithoutMajority = this.isSoleOwner(name) && !this.#host.isQuorate;
    if (isWithoutMajority) return this.#requests.defer(() => done(null));

    const record = this.#prepareGrant(name, next);
    const activity = this.#activityOf(name);
    const before = { ...activity };
    const finish: RequestDone = (isStored) => {
      activity.requestsInFlight--;
      if (isStored !== null) this.tendSoon();
      done(isStored);
    };

    activity.requestsInFlight++;
    const write = { path: `${folder}/${name}`, version, bytes: print(record) };
    this.#requests.change({ ...write, reason: `${noun} ${name}: ${reason}` }, (isStored) => {
      if (isStored === false && this.isSoleOwner(name)) {
        // The caller's own barrier would not wait for the change that came first.
        return this.#requests.barrier(() => finish(false));
      }
      if (isStored !== true) return finish(isStored);
      // The outcome can arrive before this node has applied the change.
      if (this.#readStored(name).version === version) return finish(null);
      this.#noteCommit(name, record, before);
      finish(true);
    });
  }

  /** Sets or clears the grant in a record that is about to be proposed, and notes that first. */
  #prepareGrant(name: string, next: R): R {
    const { self } = this.#host;
    const note = this.#findNote(name);
    if (!this.#wantsGrant(name, next)) {
      if (next.sole?.node !== self) return next;
      this.#activityOf(name).releases++;
      if (note?.isHeld) this.#notes.set(name, { ...note, isHeld: false });
      return { ...next, sole: undefined };
    }
    if (note !== null || this.#findDroppedNote(name) !== null) return next;

    // If the reply is lost, this note shows that the node has changed nothing under the new grant.
    const { version } = this.#readStored(name);
    const record = { ...next, sole: { node: self, id: `${this.#host.incarnation}-${version}` } };
    this.#notes.set(name, { record, version, isHeld: false, isDirty: false });
    return record;
  }

  /** Updates the note after a commit, which has cancelled every request that was made before it. */
  #noteCommit(name: string, committed: R, before: RecordActivity<R>): void {
    const { localChanges, releases } = this.#activityOf(name);
    const { record, version } = this.#readStored(name);
    const note = this.#notes.get(name);
    if (note === null || localChanges !== before.localChanges) return;

    if (record !== null && isSameGrant(committed, record) && isSameGrant(note.record, record)) {
      const isHeld = releases === before.releases;
      this.#notes.set(name, { record, version, isHeld, isDirty: false });
    } else if (note.isDirty) this.#notes.remove(name);
  }
}

function isSameGrant({ sole }: OwnableRecord, other: OwnableRecord | null): boolean {
  return sole !== undefined && sole.node === other?.sole?.node && sole.id === other.sole.id;
}

/** Returns a text that is the same for equal records, whatever the order of their fields. */
function printSorted(record: OwnableRecord): string {
  return JSON.stringify(record, (_key, value: unknown) => {
    if (!isObject(value)) return value;
    return Object.fromEntries(Object.keys(value).toSorted().map((key) => [key, value[key]]));
  });
}

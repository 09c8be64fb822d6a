/**
 * Keeps the record of one job for its scheduler, with or without a majority. While this host holds the
 * job's grant, a change goes into a note on its own disk, counts at once, and is committed when that
 * is possible. The invariant: the tree shows the grant for as long as it lacks one of this host's claims.
 *
 * @module
 */
import { copyRequests, haveSameRequests, reserveDueTimes } from "../../base/jobs/grant.ts";
import type { JobRecord } from "../../base/jobs/runs.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { GrantNote, GrantNoteFile } from "./grant_note.ts";

const NO_REQUESTS: JobRecord = { entries: [] };

export interface JobRecordStoreParts {
  readonly node: () => string;
  readonly noteFile: GrantNoteFile;
  readonly hasMajority: () => boolean;
  /** Waits until this node's tree has all that was committed before. */
  readonly barrier: () => Promise<void>;
  readonly readStored: () => JobRecord;
  /**
   * Commits what `edit` makes of the newest stored record. Returns false if `edit` returns null, and
   * throws a ProblemError if the commit is refused or its outcome is unknown.
   */
  readonly commit: (
    edit: (stored: JobRecord) => JobRecord | null,
    reason: string,
  ) => Promise<boolean>;
}

/** Only one of its asynchronous methods may run at a time. */
export class JobRecordStore {
  readonly #parts: JobRecordStoreParts;
  #note: GrantNote | null = null;
  #isLoaded = false;

  constructor(parts: JobRecordStoreParts) {
    this.#parts = parts;
  }

  /** True if this host may claim runs without a majority. */
  get holdsGrant(): boolean {
    return this.#findNote(this.#parts.readStored())?.isHeld === true;
  }

  /** Reads the note of an earlier daemon. Until then, this host's own grant looks like another's. */
  async load(): Promise<void> {
    if (this.#isLoaded) return;
    this.#note = await this.#parts.noteFile.read();
    this.#isLoaded = true;
  }

  /** Returns the record as this host knows it. It has a `grant` only if the holder's runs are unknown. */
  read(): JobRecord {
    const stored = this.#parts.readStored();
    const note = this.#findNote(stored);
    if (note === null) return stored;

    // Only a commit can answer a request, and until then it must not hold up the runs that are due.
    return copyRequests(note.record, this.#parts.hasMajority() ? stored : NO_REQUESTS);
  }

  /** Stores `next` if the record is still `before`. Throws if the outcome is unknown. */
  async replace(before: JobRecord, next: JobRecord, reason: string): Promise<boolean> {
    await this.load();
    const isCurrent = () => JSON.stringify(this.read()) === JSON.stringify(before);
    const note = this.#findNote(this.#parts.readStored());
    if (!note?.isHeld) {
      const stored = next.grant ? reserveDueTimes(next, next.grant) : next;
      // A grant whose commit went unanswered may appear meanwhile, and `next` would give it back.
      return await this.#parts.commit(
        () => isCurrent() && !this.holdsGrant ? stored : null,
        reason,
      );
    }
    if (!isCurrent()) return false;
    if (JSON.stringify(next) === JSON.stringify(before)) return true;

    const changed = { ...note, serial: note.serial + 1, record: next };
    await this.#writeNote(changed);
    if (!haveSameRequests(before, next)) return await this.#answerRequest(changed, before, reason);

    await this.#publish(reason).catch((error) => {
      if (!(error instanceof ProblemError)) throw error;
    });
    return this.holdsGrant;
  }

  /** Takes the grant, unless some host has it. */
  async takeGrant(reason: string): Promise<void> {
    const { hasMajority, barrier, readStored, commit } = this.#parts;
    if (!hasMajority() || readStored().grant !== undefined) return;

    // An outdated tree may lack the grant for which the present note counts.
    await barrier();
    const record = readStored();
    if (record.grant !== undefined) return;

    const note = { id: crypto.randomUUID(), serial: 0, isHeld: true, record };
    await this.#writeNote(note);
    await commit(
      (stored) =>
        JSON.stringify(stored) === JSON.stringify(record) ? this.#reserve(record, note) : null,
      reason,
    );
  }

  /** Commits what only the note has, and gives the grant back unless this host `keepsGrant`. */
  async flush(keepsGrant: boolean, reason: string): Promise<void> {
    const { hasMajority, readStored, commit } = this.#parts;
    const note = this.#findNote(readStored());
    if (note === null || !hasMajority()) return;
    if (note.isHeld && keepsGrant) return await this.#publish(reason);

    // A commit whose outcome is unknown may take effect at any later time.
    if (note.isHeld) await this.#writeNote({ ...note, isHeld: false });
    await commit((stored) => this.#findNote(stored) && copyRequests(note.record, stored), reason);
  }

  async #publish(reason: string): Promise<void> {
    if (!this.#parts.hasMajority()) return;
    await this.#parts.commit((stored) => {
      const note = this.#findNote(stored);
      if (note === null || note.serial === stored.grant?.serial) return null;
      return this.#reserve(copyRequests(note.record, stored), note);
    }, reason);
  }

  /** A request that stayed in the tree would run again, so such a change counts only once it is committed. */
  async #answerRequest(note: GrantNote, before: JobRecord, reason: string): Promise<boolean> {
    const isCommitted = await this.#parts.commit((stored) => {
      const isCurrent = this.#findNote(stored) !== null && haveSameRequests(stored, before);
      return isCurrent ? this.#reserve(note.record, note) : null;
    }, reason);
    if (!isCommitted) await this.#writeNote({ ...note, serial: note.serial + 1, record: before });
    return isCommitted;
  }

  #reserve(record: JobRecord, { id, serial }: GrantNote): JobRecord {
    return reserveDueTimes(record, { node: this.#parts.node(), id, serial });
  }

  #findNote({ grant }: JobRecord): GrantNote | null {
    const note = this.#note;
    if (note === null || note.id !== grant?.id) return null;
    return note.serial >= grant.serial ? note : null;
  }

  async #writeNote(note: GrantNote): Promise<void> {
    await this.#parts.noteFile.write(note);
    this.#note = note;
  }
}

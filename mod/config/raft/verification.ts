/**
 * Schedules the verification of this node's database, in which everything is read back and checked:
 * soon after startup, every hour, when another replica differs and nothing shows which is wrong,
 * and when an administrator asks. The database does this in slices between its commits, which costs
 * a third of the throughput of heavy writes. So a scheduled verification waits for a burst of
 * writes to end, though not forever. This file also decides how to act on the result.
 *
 * Data that is damaged on disk is still intact in memory: it was read when it was sound, and peers
 * agree with its content hash. So all data is written again from memory, in one transaction, before
 * a crash could turn the damage into a loss. This is not done if the replica differs from another
 * one and the damage shows that it is the wrong one (`divergence_verdict.ts`), or if its data in
 * memory fails its own content hash.
 *
 * @module
 */
import { reason } from "../../base/reason.ts";
import { after, type Instant, type Millis, NEVER } from "../../base/time.ts";
import {
  rowsOf,
  type Verified,
  type VerifyReport,
  vitalDamage,
} from "../../base/cluster/verify_report.ts";
import type { Tag } from "../../streams.ts";
import { condemn } from "./divergence_verdict.ts";
import type { Raft } from "./state.ts";
import type { Replica } from "../state/state_machine.ts";
import { storedSpecOf } from "./specs.ts";

/**
 * The first integrity check of the database begins this long after startup, so that the node can
 * join its peers first.
 */
export const VERIFY_FIRST_MS = 30_000;
/** Time from the end of one integrity check of the database to the beginning of the next. */
export const VERIFY_EACH_MS = 60 * 60 * 1000;
/** More new log entries than this in a second count as a burst of writes. */
const RUSH_ENTRIES = 200;
const RUSH_MS = 1000;
/**
 * Maximum time that a scheduled integrity check of the database waits for a burst of writes to end.
 */
export const VERIFY_PATIENCE_MS = 10 * 60 * 1000;
/**
 * Maximum number of callers that may wait for an integrity check of the database at the same time;
 * further ones get no result.
 */
const ASKERS_MAX = 64;

/** Schedules verifications and acts on their results. */
export class Verification {
  readonly #raft: Raft;
  readonly #replica: Replica;
  #dueAt: Instant;
  /**
   * From this time on, a database integrity check that is due starts even during a burst of writes.
   */
  #lateAt: Instant;
  /**
   * The latest measurement of the write rate: its time, the last log index at that time, and the
   * entries added per second.
   */
  #pace: { readonly at: Instant; readonly last: number; readonly entries: number };
  #running = false;
  #last: Verified | null = null;
  /** Describes damage that was found on disk and is not repaired yet; null if there is none. */
  #damage: string | null = null;
  /** True if damaged data on disk was rewritten from memory, and the repair is not verified yet. */
  #mended = false;
  /** True if the data in memory no longer matches its recorded content hash. */
  #unsound = false;
  /**
   * True if the difference between this replica and another one has already been noticed. Only a
   * new difference starts a verification.
   */
  #doubted = false;
  readonly #askers: Tag[] = [];

  constructor(raft: Raft, replica: Replica) {
    this.#raft = raft;
    this.#replica = replica;
    this.#pace = { at: raft.now, last: raft.log.last, entries: 0 };
    this.#dueAt = after(raft.now, VERIFY_FIRST_MS);
    this.#lateAt = after(this.#dueAt, VERIFY_PATIENCE_MS);
  }

  /** The result of the last database integrity check; null until the first one has finished. */
  get last(): Verified | null {
    return this.#last;
  }

  /**
   * Handles a request for an immediate integrity check of the database. If one is already running,
   * the caller gets its result.
   */
  onRequest(tag: Tag): void {
    if (this.#askers.length < ASKERS_MAX) this.#askers.push(tag);
    else this.#raft.tell({ fact: "config.verified", tag, report: null });
    this.#dueNow();
  }

  /** Called when the database has finished a verification, or failed to carry it out. */
  onVerified(report: VerifyReport | { readonly failure: string }): void {
    const raft = this.#raft;
    this.#running = false;
    this.#dueIn(VERIFY_EACH_MS);
    const found = "failure" in report ? null : report;
    for (const tag of this.#askers.splice(0)) {
      raft.tell({ fact: "config.verified", tag, report: found });
    }
    if (found === null) return;
    const before = this.#last?.report.count ?? 0;
    this.#last = { report: found, at: raft.now };
    const [first] = found.damaged;
    if (first !== undefined && found.count !== before) {
      const args = { what: first.why, count: found.count, rows: rowsOf(found) };
      raft.say("verification found damage", reason("config.damaged", args));
    }
    const damage = vitalDamage(found)?.why ?? null;
    // If the damage is back right after it was repaired, the disk is at fault: do not attempt
    // another repair before the next verification.
    this.#damage = this.#mended ? null : damage;
    this.#mended = false;
    if (damage !== null) this.#unsound ||= !this.#replica.isSound();
  }

  /** Called when a snapshot has replaced the database's content. */
  onInstalled(): void {
    this.#damage = null;
    this.#unsound = false;
    this.#dueIn(VERIFY_FIRST_MS);
  }

  /** Called after each event: starts a verification that is due, and acts on damage. */
  tend(): void {
    const raft = this.#raft;
    const doubted = raft.doubt !== null;
    if (doubted && !this.#doubted) {
      this.#unsound ||= !this.#replica.isSound();
      this.#dueNow();
    }
    this.#doubted = doubted;
    if (this.#unsound) this.#condemn("the data in memory does not match its content hash");
    else if (this.#damage !== null) {
      if (doubted) this.#condemn(this.#damage);
      else if (!raft.diverged) this.#mend();
    }
    this.#notePace();
    if (this.#running || raft.now < this.#dueAt) return;
    if (this.#pace.entries > RUSH_ENTRIES && raft.now < this.#lateAt) {
      this.#dueAt = after(raft.now, RUSH_MS);
      return;
    }
    this.#running = true;
    this.#dueAt = NEVER;
    raft.effects.push({ kind: "verify" });
  }

  #dueNow(): void {
    this.#dueAt = this.#lateAt = this.#raft.now;
  }

  #dueIn(ms: Millis): void {
    this.#dueAt = after(this.#raft.now, ms);
    this.#lateAt = after(this.#dueAt, VERIFY_PATIENCE_MS);
  }

  #notePace(): void {
    const { now, log: { last } } = this.#raft;
    const ms = now - this.#pace.at;
    if (ms < RUSH_MS) return;
    this.#pace = { at: now, last, entries: (last - this.#pace.last) * RUSH_MS / ms };
  }

  #condemn(what: string): void {
    if (!mayBeRebuilt(this.#raft)) return;
    this.#unsound = false;
    this.#damage = null;
    condemn(this.#raft, reason("config.own-damage", { what }));
  }

  /** Writes all durable data again, from memory. */
  #mend(): void {
    const raft = this.#raft;
    this.#damage = null;
    this.#mended = true;
    if (raft.log.base.index < raft.applied) raft.compact(raft.applied);
    const { base, last } = raft.log;
    const entries = [];
    for (let index = base.index + 1; index <= last; index++) {
      const entry = raft.log.at(index);
      if (entry !== undefined) entries.push(entry);
    }
    const { rows, requests, locks, stateCrc } = this.#replica.state();
    const spec = storedSpecOf(raft.specs.before(base.index));
    const { content } = this.#replica;
    raft.persist({
      hardState: raft.hardState(),
      recovery: raft.recovery,
      entries,
      install: {
        ...{ base, spec, stateCrc, content, rows, requests, locks },
        ...{ keepLog: true, keepHistory: true },
      },
      // Verify again only once the repair is durable; any earlier, the damaged rows would still be
      // read.
    }, { done: () => this.#dueNow() });
    raft.say("repaired", reason("config.mended", { rows: rows.length, index: base.index }));
  }

  deadline(): Instant {
    return this.#running ? NEVER : this.#dueAt;
  }
}

/** True if another voter can lead, and can restore all of this node's data. */
function mayBeRebuilt(raft: Raft): boolean {
  if (raft.diverged || raft.recovery !== null) return false;
  if (raft.role !== "leader") return raft.leader !== null && raft.leader !== raft.self;
  // A voter that lacks committed entries could not take over.
  const fit = raft.electors.filter((id) => {
    const progress = raft.progress.get(id);
    return progress !== undefined && !progress.diverged && progress.recovery === null &&
      progress.loss === null && raft.now - progress.ackedAt < raft.timing.electionMinMs &&
      progress.match >= raft.commit;
  });
  return fit.length > 0;
}

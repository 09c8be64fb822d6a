/** Claims and starts the runs of one job while its service is here, and records how they end. @module */
import type { ResourceId } from "../../base/id.ts";
import { GRANT_WAIT_MS, revokeGrant, writeOffGrant } from "../../base/jobs/grant.ts";
import {
  claimRun,
  endRun,
  INTERRUPTED,
  type JobEntry,
  type JobRecord,
  mustFollow,
  noteDueTime,
  reconcileRecord,
  replaceEntry,
  type Run,
  type RunResult,
} from "../../base/jobs/runs.ts";
import { classifySource, nameJob } from "../../base/jobs/source.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import type { JobDefinition } from "../../host/linux/jobs/definition.ts";
import type { Launcher } from "./launcher.ts";

/** Reading a timer takes two programs. */
const TIMER_READ_MS = 20_000;

export interface SchedulerParts {
  readonly source: string;
  readonly launcher: Pick<Launcher, "start" | "readResult">;
  readonly now: () => number;
  readonly readJob: (source: string) => Promise<JobDefinition>;
  readonly readTimeZone: () => Promise<string>;
  readonly read: () => JobRecord;
  /** Returns the records of the scripts that run-parts would run before this one. */
  readonly readEarlier: () => readonly JobRecord[];
  /** Stores `next` if the record is still `before`. Throws if the outcome is unknown. */
  readonly replace: (before: JobRecord, next: JobRecord, reason: string) => Promise<boolean>;
  /** True while all of the service runs on this node, under its lease. */
  readonly isActive: () => boolean;
  /** True while a planned move waits for the job, or is about to begin. */
  readonly isPaused: () => boolean;
}

interface EndedRun {
  readonly run: Run | undefined;
  readonly result: RunResult;
  readonly endedAt: number;
}

export class Scheduler {
  /** Set when cron or systemd may have started the job by themselves. */
  wasReleased = false;
  /** Set when the first `protect` has switched the job off, until the job has a record. */
  heldAt: number | undefined;
  readonly #parts: SchedulerParts;
  #read: { readonly job: JobDefinition; readonly at: number } | null = null;
  #due = { basis: "", times: new Map<string, number>() };
  /** The results that the record still lacks, by the key of their entry. */
  readonly #ended = new Map<string, EndedRun>();
  /** Since when the service has run here, while the record has another host's grant. */
  #awaitsGrantSince = Infinity;

  constructor(parts: SchedulerParts) {
    this.#parts = parts;
  }

  /** Returns the record with the results that this host has seen, even if it could not store them. */
  readSeen(): JobRecord {
    const record = this.#parts.read();
    const entries = record.entries.map((entry) => {
      const ended = this.#findEnded(entry);
      return ended ? endRun(entry, ended.result, ended.endedAt) : entry;
    });
    return { ...record, entries };
  }

  /** Must be called about once a second. A run ends before any of `resources` stops. */
  async tend(node: string, resources: readonly ResourceId[]): Promise<void> {
    const { source, launcher, now, read, replace, isActive, isPaused, readTimeZone } = this.#parts;
    if (!isActive()) this.#awaitsGrantSince = Infinity;
    await this.#recordResults(node);
    while (isActive()) {
      const before = read();
      if (this.#awaitsGrant(before)) return;
      const revoked = revokeGrant(before);
      if (revoked !== null) {
        if (await replace(before, revoked, `job ${nameJob(source)}: ${node} revokes a grant`)) {
          continue;
        }
        return;
      }

      const job = await this.#readJob(before);
      const view = {
        ...job,
        node,
        zone: await readTimeZone(),
        now: now(),
        wasReleased: this.wasReleased,
        heldAt: this.heldAt,
      };
      let record = reconcileRecord(writeOffGrant(before, view.now), view);
      const dueAt = await this.#findDueTimes(job, record).catch((error) => {
        record = { ...record, fault: messageOf(error) };
        return new Map<string, number>();
      });
      record = noteDueTimes(record, dueAt);
      const earlier = this.#parts.readEarlier();
      const inTurn = [...dueAt].filter(([, due]) =>
        !earlier.some((each) => mustFollow(record, each, due))
      );
      const chosen = isPaused() ? null : claimRun(record, new Map(inTurn), view);
      const definition = job.entries.find(({ key }) => key === chosen?.key);
      const nextDue = chosen &&
        await definition?.findDue(chosen, record.zone?.name ?? "UTC").catch(() => null);
      const claim = chosen && noteDueTime(chosen, nextDue ?? Infinity);
      const reason = `job ${nameJob(source)}: ${node} ${claim ? "starts a run" : "has read it"}`;
      if (
        !isActive() || !await replace(before, claim ? replaceEntry(record, claim) : record, reason)
      ) return;
      [this.wasReleased, this.heldAt] = [false, undefined];
      if (claim === null || definition === undefined) return;
      // A pause may have been committed just before the claim.
      const mayStart = () => isActive() && !isPaused();
      if (await launcher.start({ source, claim, definition, resources, isActive: mayStart })) {
        continue;
      }
      const unclaimed = record.entries.find(({ key }) => key === claim.key) ?? claim;
      return await this.#settle(claim, () => unclaimed, `${node} leaves a run to the next host`);
    }
    [this.#read, this.wasReleased] = [null, false];
  }

  /** Returns true while the holder of a grant may still give it back, together with its runs. */
  #awaitsGrant({ grant }: JobRecord): boolean {
    const now = this.#parts.now();
    this.#awaitsGrantSince = grant ? Math.min(this.#awaitsGrantSince, now) : Infinity;
    return grant !== undefined && now < this.#awaitsGrantSince + GRANT_WAIT_MS;
  }

  /** Reads all results before it stores one, because that fails without a majority. */
  async #recordResults(node: string): Promise<void> {
    const { source, launcher, now, read, isActive } = this.#parts;
    const claims = read().entries.filter(({ run }) => run?.node === node);
    for (const claim of claims.filter((each) => !this.#findEnded(each))) {
      const found = await launcher.readResult(source, claim);
      if (found === null) continue;
      const result = found.outcome === "failed" && !isActive()
        ? { ...found, outcome: INTERRUPTED.outcome }
        : found;
      this.#ended.set(claim.key, { run: claim.run, result, endedAt: now() });
    }

    for (const claim of claims) {
      const ended = this.#findEnded(claim);
      if (ended === undefined) continue;
      await this.#settle(
        claim,
        (entry) => endRun(entry, ended.result, ended.endedAt),
        `${ended.result.outcome} on ${node}`,
      );
    }
    if (claims.length === 0) this.#ended.clear();
  }

  #findEnded({ key, run }: JobEntry): EndedRun | undefined {
    const ended = this.#ended.get(key);
    return isSameRun(run, ended?.run) ? ended : undefined;
  }

  /** Does nothing if the next host has written the run off. */
  async #settle(claim: JobEntry, edit: (entry: JobEntry) => JobEntry, what: string): Promise<void> {
    const { source, read, replace } = this.#parts;
    const before = read();
    const entry = before.entries.find(({ key, run }) =>
      key === claim.key && isSameRun(run, claim.run)
    );
    if (entry) {
      await replace(before, replaceEntry(before, edit(entry)), `job ${nameJob(source)}: ${what}`);
    }
  }

  async #readJob({ isRequested }: JobRecord): Promise<JobDefinition> {
    const { source, readJob } = this.#parts;
    const [known, at] = [this.#read, performance.now()];
    const isTimer = classifySource(source) === "timer";
    if (known && isTimer && !isRequested && at < known.at + TIMER_READ_MS) return known.job;
    return (this.#read = { job: await readJob(source), at }).job;
  }

  async #findDueTimes(job: JobDefinition, record: JobRecord): Promise<ReadonlyMap<string, number>> {
    const basis = JSON.stringify([job, record]);
    if (basis === this.#due.basis) return this.#due.times;
    const times = new Map<string, number>();
    for (const { key, findDue } of job.entries) {
      const entry = record.entries.find((each) => each.key === key);
      if (entry && !entry.run) times.set(key, await findDue(entry, record.zone?.name ?? "UTC"));
    }
    this.#due = { basis, times };
    return times;
  }
}

function noteDueTimes(record: JobRecord, dueAt: ReadonlyMap<string, number>): JobRecord {
  const entries = record.entries.map((entry) => {
    const at = dueAt.get(entry.key);
    return at === undefined ? entry : noteDueTime(entry, at);
  });
  return { ...record, entries };
}

function isSameRun(first: Run | undefined, second: Run | undefined): boolean {
  return first?.node === second?.node && first?.startedAt === second?.startedAt;
}

/**
 * Watches the pool of one mounted disk. The look is cheap, and starts the data worker only if
 * something is due. Making room has a lane of its own, so it never waits for other work.
 *
 * @module
 */
import { messageOf } from "../../base/problem/message_of.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { parseWorkerProblem } from "../../base/shell/worker_problem.ts";
import type { DataRequest } from "../../base/shell/data_verbs.ts";
import type { PoolUsage } from "../../base/snapshots/catalog.ts";
import type { KeeperReport, KeeperVerbs, KeptDisk } from "../../base/snapshots/keeper_verbs.ts";
import { isSnapshotDue, readPolicy } from "../../base/snapshots/policy.ts";
import { findPressure } from "../../base/snapshots/retention.ts";
import type { ListedSnapshot } from "../../base/snapshots/status.ts";
import type { SnapshotSummary } from "../../base/snapshots/summary.ts";
import { counted } from "../../base/text/counted.ts";
import type { Millis } from "../../base/time.ts";
import type { SnapshotCall } from "../../operations/snapshots/calls.ts";
import { describeSnapshot } from "../../operations/snapshots/views.ts";
import type { PoolDisk } from "./mounted_disks.ts";

type Verb = Exclude<keyof KeeperVerbs, "keep-snapshot" | "measure-file-system">;

/** A worker that takes longer hangs. Measuring a pool of many terabytes takes minutes. */
const WORK_MS: Millis = 30 * 60_000;
const RETRY_MS: Millis = 15_000;
/** Without a schedule, snapshots still expire. */
const IDLE_MS: Millis = 3_600_000;
/** The other hosts learn of the pool's use in so many steps, because each report is a transaction. */
const USE_STEPS = 20;

/** What stands in for the summary of a pool that could never be read. */
const UNREAD: SnapshotSummary = {
  snapshots: [],
  volumeBytes: 0,
  poolBytes: 0,
  usedBytes: 0,
  metadataShare: 0,
  pinned: [],
  beforeRewrite: null,
  shortage: null,
  missingBytes: 0,
  fault: null,
};

export interface PoolHost {
  work<Name extends Verb>(
    verb: Name,
    request: DataRequest<Name>,
    signal: AbortSignal,
  ): Promise<KeeperReport>;
  readUse(disk: PoolDisk): Promise<PoolUsage>;
  /** Returns a text that changes when the disk is mounted again, or its device grows. */
  identify(disk: PoolDisk): string;
  now(): number;
}

export interface WatchParts {
  readonly host: PoolHost;
  readonly say: (text: string, code: string | null) => void;
  readonly readPublished: () => SnapshotSummary | null;
  /** Does nothing without a majority. */
  readonly publish: (summary: SnapshotSummary) => Promise<void>;
}

export class DiskWatch {
  disk: PoolDisk;
  /** Null until the worker has answered, or failed. */
  summary: SnapshotSummary | null = null;
  readonly #parts: WatchParts;
  readonly #closing = new AbortController();
  readonly #busyLanes = new Set<string>();
  #queue: Promise<unknown> = Promise.resolve();
  #publishing: Promise<void> = Promise.resolve();
  #report: KeeperReport | null = null;
  /** The circumstances of the last successful `tend-snapshots`. */
  #tended = { identity: "", at: -Infinity };
  #failedAt = -Infinity;
  /** When each lane began to fail. */
  readonly #failingSince = new Map<string, number>();

  constructor(disk: PoolDisk, parts: WatchParts) {
    this.disk = disk;
    this.#parts = parts;
  }

  /** Starts what is due. Resolves when that has ended, and never rejects. */
  async look(): Promise<void> {
    await Promise.all([
      this.#runInLane("room", () => this.#watchRoom()),
      this.#isDue() && this.#runInLane("schedule", () => this.#tend()),
      this.#runInLane("summary", () => this.#publish()),
    ]);
  }

  async call(call: SnapshotCall): Promise<ListedSnapshot | null> {
    const { subject, refusal } = await this.#carryOut(call).catch((error) => {
      const why = messageOf(error);
      const failure = parseWorkerProblem(why) ?? { code: "ha.task-failed", why };
      throw new ProblemError(failure.code, failure.why);
    });
    await this.#publish();
    if (refusal !== null) throw new ProblemError(refusal.code, refusal.why);
    if (subject === null) return null;

    const did = call.kind === "take" ? "taken" : "deleted";
    this.#parts.say(`${this.disk.name}: snapshot ${subject.name ?? subject.id} was ${did}`, null);
    return describeSnapshot(subject);
  }

  close(): void {
    this.#closing.abort();
  }

  #carryOut(call: SnapshotCall): Promise<KeeperReport> {
    const disk = this.#describeDisk();
    switch (call.kind) {
      case "take":
        return this.#enqueue(() => this.#work("request-snapshot", { ...disk, name: call.name }));
      case "remove": {
        const request = { ...disk, snapshot: call.snapshot };
        return this.#enqueue(() => this.#work("remove-snapshot", request));
      }
      case "refresh":
        return this.#work("thin-snapshots", disk);
    }
  }

  #isDue(): boolean {
    const now = this.#parts.host.now();
    if (Math.abs(now - this.#failedAt) < RETRY_MS) return false;
    return this.#tended.identity !== this.#identify() || this.summary?.fault !== null ||
      Math.abs(now - this.#tended.at) > IDLE_MS ||
      isSnapshotDue(this.#describeDisk().policy, this.#report?.scheduledAt ?? null, now);
  }

  async #tend(): Promise<void> {
    const tended = { identity: this.#identify(), at: this.#parts.host.now() };
    await this.#enqueue(() => this.#work("tend-snapshots", this.#describeDisk())).catch((error) => {
      this.#failedAt = this.#parts.host.now();
      throw error;
    });
    this.#tended = tended;
    if (this.summary !== null) this.summary = { ...this.summary, fault: null };
    await this.#publish();
  }

  /** Needs no report, because a pool may be full when its first worker is still busy. */
  async #watchRoom(): Promise<void> {
    const use = await this.#parts.host.readUse(this.disk);
    const volumeBytes = this.#report?.summary.volumeBytes ?? 0;
    const pressure = findPressure({ ...use, volumeBytes });
    if (this.summary !== null) this.summary = { ...this.summary, usedBytes: use.usedBytes };
    if (pressure === "none" || (pressure === "low" && this.#report?.isThinnedOut)) return;

    await this.#work("thin-snapshots", this.#describeDisk());
  }

  async #work<Name extends Verb>(verb: Name, request: DataRequest<Name>): Promise<KeeperReport> {
    const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(WORK_MS)]);
    const report = await this.#parts.host.work(verb, request, signal);
    this.#report = report;
    this.summary = { ...report.summary, fault: this.summary?.fault ?? null };

    const { thinned } = report;
    if (thinned.length > 0) {
      const ids = thinned.map(({ id }) => id).join(", ");
      const text = `${this.disk.name} has lost ${counted(thinned.length, "snapshot")} for lack ` +
        `of room: ${ids}`;
      this.#parts.say(text, "storage.snapshots-thinned");
    }
    return report;
  }

  /** A commit that fails is repeated at the next look. */
  #publish(): Promise<void> {
    return this.#publishing = this.#publishing.then(async () => {
      const { summary } = this;
      if (summary === null || digest(summary) === digest(this.#parts.readPublished())) return;
      await this.#parts.publish(summary).catch(() => {});
    });
  }

  #enqueue<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(work);
    this.#queue = result.catch(() => {});
    return result;
  }

  async #runInLane(lane: string, work: () => Promise<void>): Promise<void> {
    if (this.#busyLanes.has(lane)) return;
    this.#busyLanes.add(lane);
    await work().then(
      () => this.#failingSince.delete(lane),
      (error) => this.#fail(lane, messageOf(error)),
    );
    this.#busyLanes.delete(lane);
  }

  /** Work also fails when the disk is unmounted under it, so only a lasting failure is a fault. */
  #fail(lane: string, fault: string): void {
    const now = this.#parts.host.now();
    const since = this.#failingSince.get(lane) ?? now;
    this.#failingSince.set(lane, since);
    if (this.#closing.signal.aborted || Math.abs(now - since) < RETRY_MS) return;

    if (!this.summary?.fault) {
      const text = `the snapshots of ${this.disk.name} have failed: ${fault}`;
      this.#parts.say(text, "storage.snapshots-failing");
    }
    this.summary = { ...this.summary ?? this.#parts.readPublished() ?? UNREAD, fault };
  }

  #identify(): string {
    return JSON.stringify([this.#parts.host.identify(this.disk), this.#describeDisk().policy]);
  }

  #describeDisk(): KeptDisk {
    const { name: service, root, plan } = this.disk;
    return { service, root, policy: readPolicy(plan.request) };
  }
}

/** Two summaries with the same digest say the same. */
function digest(summary: SnapshotSummary | null): string {
  if (summary === null) return "";
  const { usedBytes, metadataShare: _, ...rest } = summary;
  return JSON.stringify([rest, Math.floor(USE_STEPS * usedBytes / rest.poolBytes)]);
}

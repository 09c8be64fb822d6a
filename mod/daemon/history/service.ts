/**
 * Answers the API's queries about the history of a running member. Pages of the history come from
 * the node's own database connection. Queries that may be slow go to Workers, once all applied
 * log entries are in the database file, which the Workers read.
 *
 * @module
 */
import type {
  ChangePage,
  ChangeRequest,
  HistoryBounds,
  HistoryList,
  HistoryPageRequest,
  ResourceLog,
  ResourceLogRequest,
  TransactionDetail,
  TreeDiff,
  UndoAnswer,
  UndoRequest,
} from "../../api/node/running_node.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Point } from "../../config/mod.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import type { Fact, Outcome } from "../../streams.ts";
import type { ArchivePool } from "./worker_pool.ts";
import { nextPage, readChanges, readHistory } from "./pages.ts";

/** What the history service needs from the member. */
export interface DeskParts {
  readonly runtime: NodeRuntime;
  readonly pool: ArchivePool;
  /** Path of the database. */
  readonly database: string;
  readonly limits: HistoryBounds;
  readonly change: (ask: ChangeRequest) => Promise<Outcome>;
}

/** The history service of one member. */
export class HistoryDesk {
  readonly #parts: DeskParts;
  readonly #listeners = new Set<() => void>();
  /**
   * Pending reads of configuration changes, keyed by the log index after which they start. Watching
   * clients that are up to date all request the same changes at once, so they share one read.
   */
  readonly #pages = new Map<number, Promise<ChangePage>>();

  constructor(parts: DeskParts) {
    this.#parts = parts;
  }

  /** Called for every fact (notification) that the node's runtime emits. */
  onFact(fact: Fact): void {
    if (fact.fact === "config.applied") this.wake();
  }

  /**
   * Wakes all clients that are watching the configuration, so that they check for changes. If the
   * node has stopped, their requests end, because they would not be notified of changes after it
   * restarts.
   */
  wake(): void {
    if (this.#pages.size > 0) this.#pages.clear();
    for (const listener of this.#listeners) listener();
  }

  /** Resolves when all log entries applied so far are in the database file. */
  async flushed(): Promise<void> {
    await nextPage(this.#source, { below: 1, from: 0, limit: 1, undo: false });
  }

  list(ask: HistoryPageRequest): Promise<HistoryList> {
    return readHistory(this.#source, ask, this.#parts.limits);
  }

  async transaction(txn: number): Promise<TransactionDetail> {
    await this.flushed();
    const { pool, database, runtime } = this.#parts;
    return await pool.ask("show", { database, txn, spec: runtime.spec });
  }

  async diff(from: Point, to: Point, path: string | null): Promise<TreeDiff> {
    await this.flushed();
    const { pool, database } = this.#parts;
    return await pool.ask("diff", { database, from, to, path });
  }

  async resourceLog(ask: ResourceLogRequest): Promise<ResourceLog> {
    const { pool, database, runtime } = this.#parts;
    const what = { database, ask, spec: runtime.spec };
    if (runtime.hasEnded) {
      // A stopped node's database must be copied before it is read, and the disk may be too full
      // for that. In that case, return an empty history; the status shows why the node has stopped.
      const nothing = { id: ask.id, lines: [], more: false, since: this.applied() };
      return await pool.ask("log", { ...what, isClosed: true }).catch(() => nothing);
    }
    await this.flushed();
    return await pool.ask("log", { ...what, isClosed: false });
  }

  async undo({ txn, dryRun, request, author, reason }: UndoRequest): Promise<UndoAnswer> {
    await this.flushed();
    const { pool, database, change } = this.#parts;
    const plan = await pool.ask("undo", { database, txn, request });
    const { diffs } = plan;
    if (dryRun) return { ...diffs, index: null, crc32: null };
    if (plan.plan === "done") return { ...diffs, index: plan.index, crc32: null };
    const { expect, operations } = plan.undo;
    const outcome = await change({ request, expect, operations, author, reason });
    if (!outcome.ok) throw new ProblemError(outcome.problem.code, outcome.problem.why);
    return { ...diffs, index: outcome.index, crc32: outcome.crc32 };
  }

  async exportTree(at: Point): Promise<ReadableStream<Uint8Array>> {
    await this.flushed();
    const { pool, database } = this.#parts;
    return await pool.stream({ database, at });
  }

  applied(): number {
    return this.#parts.runtime.node.config.applied;
  }

  changesAfter(index: number): Promise<ChangePage> {
    const known = this.#pages.get(index);
    if (known !== undefined) return known;
    const page = readChanges(this.#source, { index, applied: this.applied() });
    this.#pages.set(index, page);
    const forget = () => {
      if (this.#pages.get(index) === page) this.#pages.delete(index);
    };
    page.then(forget, forget);
    return page;
  }

  onApplied(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  readonly #source = (...ask: Parameters<NodeRuntime["history"]>) => {
    this.#parts.runtime.history(...ask);
  };
}

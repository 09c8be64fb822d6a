/**
 * Compares the two copies of MariaDB while clients write. Equal checksums settle a table. Unequal
 * ones may come from different moments, so the table is read again, from snapshots that both servers
 * take while the writer has locked it. Only that result counts as a difference.
 *
 * @module
 */
import type {
  ComparedTable,
  ComparisonReport,
  ComparisonStep,
} from "../../../base/databases/comparison.ts";
import { messageOf } from "../../../base/problem/message_of.ts";
import type { Millis } from "../../../base/time.ts";
import { pause } from "../../../host/linux/process/process_tracker.ts";
import type { Answer } from "../../../streams.ts";
import type { AskNode } from "../server.ts";
import { type Client, LONG_MS } from "./client.ts";
import { ERRORS, hasErrno, quoteText } from "./connection.ts";
import type { CopyState } from "./copy_state.ts";
import { isWriter, READ_ROLE } from "./state.ts";
import { computeChecksum, lockTable, openView } from "./table_view.ts";

const ATTEMPTS_MAX = 10;
const RETRY_MS: Millis = 3000;
/** A comparison that nobody has asked about for this long was cancelled. */
const ABANDONED_MS: Millis = 60_000;
const DESCRIBED_MAX = 20;
/** How long the follower gets to apply the writer's log. */
const WAIT_S = { locked: 1, unlocked: 3 } as const;
/** The checksum of a table that the follower lacks. */
const ABSENT = "no";

/** The system's tables differ between the hosts on purpose. */
const SCHEMAS = `select schema_name as name from information_schema.schemata
  where schema_name not in ('mysql', 'sys', 'information_schema', 'performance_schema')
  and schema_name not like '#mysql50#%' order by 1`;
/** These engines keep no rows of their own on the disk. */
const TABLES = `select table_name as name, engine as engine from information_schema.tables
  where table_type in ('BASE TABLE', 'SYSTEM VERSIONED')
  and ifnull(engine, '') not in ('MEMORY', 'BLACKHOLE', 'MRG_MyISAM', 'FEDERATED', 'CONNECT', 'SPIDER')`;

interface ComparisonRun {
  readonly key: string;
  readonly follower: string;
  readonly askNode: AskNode;
  askedAt: Millis;
  answer: Answer;
}

interface Checksums {
  readonly writer: string;
  readonly follower: string;
}

export class Comparison {
  readonly #client: Client;
  readonly #state: CopyState;
  #run: ComparisonRun | null = null;
  /** On the follower, the checksum that was begun last. */
  #opened: { readonly table: string; readonly checksum: Promise<string> } | null = null;

  constructor(client: Client, state: CopyState) {
    this.#client = client;
    this.#state = state;
  }

  /** Takes one step, in either role. */
  async serve(step: ComparisonStep, askNode: AskNode): Promise<Answer> {
    if (step.kind === "run") return this.#poll(step, askNode);
    if (step.kind === "renew") return await this.#renew();
    if (isWriter(await this.#client.ask(READ_ROLE))) throw new Error("It has become the writer");

    if (step.kind === "read") {
      if (this.#opened?.table !== nameTable(step.table)) throw new Error("It reads another table");
      return { outcome: "done", text: await this.#opened.checksum };
    }
    if (step.kind === "open") await this.#open(step);
    else await this.#state.write(step.areEqual ? "equal" : "different");
    return { outcome: "done", text: "" };
  }

  /** A condemned follower no longer counts as following, so its keeper fetches a new copy. */
  async #renew(): Promise<Answer> {
    const verdict = await this.#state.read();
    if (verdict === "different") await this.#state.write("condemned");
    return { outcome: verdict === "equal" ? "done" : "pending", text: "" };
  }

  async #open(
    { table, position, waitS }: Extract<ComparisonStep, { kind: "open" }>,
  ): Promise<void> {
    const query = `select master_gtid_wait(${quoteText(position)}, ${waitS}) as waited`;
    const [row] = await this.#client.runApart(query);
    if (row?.get("waited") !== "0") throw new Error("It is behind in applying the writer's log");

    const view = await openView(this.#client, table).catch(nullIfDropped);
    const checksum = view === null
      ? Promise.resolve(ABSENT)
      : computeChecksum(view, table).finally(() => view[Symbol.asyncDispose]());
    // The writer's node may never ask for the result.
    checksum.catch(() => {});
    this.#opened = { table: nameTable(table), checksum };
  }

  #poll({ key, follower }: Extract<ComparisonStep, { kind: "run" }>, askNode: AskNode): Answer {
    if (this.#run?.key !== key) {
      const answer = { outcome: "pending", text: "listing the tables" } as const;
      const run: ComparisonRun = { key, follower, askNode, askedAt: 0, answer };
      this.#run = run;
      this.#compareAll(run).then(
        (report) => run.answer = { outcome: "done", text: JSON.stringify(report) },
        (error) => run.answer = { outcome: "failed", text: messageOf(error) },
      );
    }
    this.#run.askedAt = performance.now();
    return this.#run.answer;
  }

  async #compareAll(run: ComparisonRun): Promise<ComparisonReport> {
    const tables = await this.#listTables();
    const differences: string[] = [];
    for (const [at, table] of tables.entries()) {
      const name = nameTable(table);
      run.answer = { outcome: "pending", text: `reading ${name} (${at + 1} of ${tables.length})` };
      let sums = await this.#readPatiently(run, table, !table.hasSnapshots);
      if (table.hasSnapshots && sums?.writer !== sums?.follower) {
        sums = await this.#readPatiently(run, table, true);
      }
      if (sums !== null && sums.writer !== sums.follower) {
        differences.push(`${name} ${describeDifference(sums, run.follower)}`);
      }
    }

    const areEqual = differences.length === 0;
    await this.#state.write(areEqual ? "equal" : "different");
    await askFollower(run, { kind: "record", areEqual });
    return {
      tables: tables.length,
      differing: differences.length,
      differences: differences.slice(0, DESCRIBED_MAX),
    };
  }

  async #listTables(): Promise<readonly ComparedTable[]> {
    const tables: ComparedTable[] = [];
    for (const each of await this.#client.runApart(SCHEMAS)) {
      const schema = each.get("name") ?? "";
      const query = `${TABLES} and table_schema = ${quoteText(schema)} order by 1`;
      for (const row of await this.#client.runApart(query, LONG_MS)) {
        const hasSnapshots = row.get("engine") === "InnoDB";
        tables.push({ schema, name: row.get("name") ?? "", hasSnapshots });
      }
    }
    return tables;
  }

  /** Gives way to long transactions, and tries again. Returns null if the table has been dropped. */
  async #readPatiently(
    run: ComparisonRun,
    table: ComparedTable,
    isExact: boolean,
  ): Promise<Checksums | null> {
    for (let attempt = 1;; attempt++) {
      const isWanted = this.#run === run && performance.now() < run.askedAt + ABANDONED_MS;
      if (!isWanted) throw new Error("The comparison was interrupted");
      if (!isWriter(await this.#client.ask(READ_ROLE))) throw new Error("The writer has changed");

      try {
        return await this.#readBoth(run, table, isExact).catch(nullIfDropped);
      } catch (error) {
        if (attempt === ATTEMPTS_MAX) throw new Error(`${nameTable(table)}: ${messageOf(error)}`);
      }
      await pause(RETRY_MS);
    }
  }

  async #readBoth(run: ComparisonRun, table: ComparedTable, isExact: boolean): Promise<Checksums> {
    await using lock = isExact && table.hasSnapshots ? await lockTable(this.#client, table) : null;
    await using view = await openView(this.#client, table);
    const [row] = await view.query("select @@gtid_binlog_pos as position");
    const waitS = isExact ? WAIT_S.locked : WAIT_S.unlocked;
    await askFollower(run, { kind: "open", table, position: row?.get("position") ?? "", waitS });
    // This fails if the server has ended the session, and with it the lock, too early.
    await lock?.query("unlock tables");

    const writer = await computeChecksum(view, table);
    await view.query("unlock tables; commit");
    return { writer, follower: await askFollower(run, { kind: "read", table }) };
  }
}

async function askFollower(
  { follower, askNode }: ComparisonRun,
  step: ComparisonStep,
): Promise<string> {
  const { outcome, text } = await askNode(follower, step);
  if (outcome !== "done") throw new Error(`The follower on ${follower}: ${text}`);
  return text;
}

function describeDifference({ writer, follower }: Checksums, node: string): string {
  if (follower === ABSENT) return `is missing on ${node}`;
  if (parseInt(writer) === parseInt(follower)) return `has other values on ${node}`;
  return `has ${parseInt(writer)} rows on the writer, and ${parseInt(follower)} on ${node}`;
}

/** Returns a table's name without the characters that would control a terminal. */
function nameTable({ schema, name }: ComparedTable): string {
  return `${schema}.${name}`.replace(/\p{Cc}/gu, "?");
}

function nullIfDropped(error: unknown): null {
  if (hasErrno(error, ERRORS.noTable)) return null;
  throw error;
}

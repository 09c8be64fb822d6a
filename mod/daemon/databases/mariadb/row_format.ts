/**
 * MariaDB replicates rows, because a statement that runs again can give another result. This file
 * deals with the cases in which rows replicate worse than statements do.
 *
 * @module
 */
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { NON_TRANSACTIONAL_TABLES } from "../../../base/shell/mariadb.ts";
import { type Client, LONG_MS } from "./client.ts";

/** The most that the protocol allows. */
export const PACKET_BYTES_MAX = 1024 ** 3;
/** The follower scans a smaller table fast enough. */
const KEYLESS_ROWS_MIN = 10_000;

/** InnoDB's statistics name such tables without opening any. */
const KEYLESS_TABLES =
  `select concat(database_name, '.', substring_index(table_name, '#', 1)) as name
  from mysql.innodb_index_stats where stat_name = 'n_diff_pfx01' group by database_name, table_name
  having min(index_name = 'GEN_CLUST_INDEX') and max(stat_value) >= ${KEYLESS_ROWS_MIN}
  order by 1 limit 10`;

const SET_AT_RUN_TIME = `select 1 from information_schema.system_variables
  where global_value_origin = 'SQL' and variable_name =`;

/** Returns what the writer's owner should know about the replication of rows. */
export async function inspectRowFormat(client: Client): Promise<readonly Requirement[]> {
  // A dump that is being loaded locks the statistics.
  const tables = await client.runApart(KEYLESS_TABLES).catch(() => []);
  const found = [...new Set(tables.map((row) => row.get("name")))].map((name): Requirement => ({
    kind: "advice",
    key: `keyless:${name}`,
    what:
      `the table ${name} has no index, so the follower scans it for each updated or deleted row`,
    remedy: `run ALTER TABLE ${name} ADD row_id BIGINT AUTO_INCREMENT PRIMARY KEY INVISIBLE`,
  }));

  // Ending those sessions would fail their clients, and in one time zone they do little harm.
  if ((await client.runApart(`${SET_AT_RUN_TIME} 'BINLOG_FORMAT'`)).length === 0) return found;
  return [...found, {
    kind: "note",
    key: "statement-sessions",
    what:
      "sessions from before pentad set binlog_format to ROW replicate statements until they end",
    remedy: "let the clients reconnect, as they do at any move or restart",
  }];
}

/**
 * Lets a follower skip changes to rows that it lacks, for as long as there is a MEMORY table. Each
 * start empties such a table, and the writer's next update of it would stop all replication.
 */
export async function tolerateMemoryTables(client: Client, limitMs = LONG_MS): Promise<void> {
  const [first] = await client.runApart(`${NON_TRANSACTIONAL_TABLES} limit 1`, limitMs);
  if (first?.get("engine") === "MEMORY") {
    await client.ask("set global slave_exec_mode = IDEMPOTENT");
  } else if ((await client.rows(`${SET_AT_RUN_TIME} 'SLAVE_EXEC_MODE'`)).length > 0) {
    await client.ask("set global slave_exec_mode = STRICT");
  }
}

/** Lifts the limit on packets during `work`: mariadb-binlog puts all rows of a statement into one. */
export async function allowLargePackets(client: Client, work: () => Promise<void>): Promise<void> {
  const before = await client.ask("select @@global.max_allowed_packet as bytes");
  await client.ask(`set global max_allowed_packet = ${PACKET_BYTES_MAX}`);
  try {
    await work();
  } finally {
    await client.ask(`set global max_allowed_packet = ${Number(before.get("bytes"))}`);
  }
}

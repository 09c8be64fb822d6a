/**
 * Reduces a table of MariaDB, as it is at one moment, to a checksum of its values. CHECKSUM TABLE
 * would also tell versions and row formats apart.
 *
 * @module
 */
import type { ComparedTable } from "../../../base/databases/comparison.ts";
import type { Client } from "./client.ts";
import { type Connection, type Fields, quoteText } from "./connection.ts";

/** Begins the long query, so that a takeover can find and end it. */
export const CHECKSUM_MARK = "/* pentad compare */";

/** No client waits long behind a request for a lock, or behind a daemon that hangs with one. */
const SESSION = `set lock_wait_timeout = 1, innodb_lock_wait_timeout = 1, wait_timeout = 5,
  autocommit = 0, time_zone = '+00:00';
set session transaction isolation level repeatable read`;

/** Returns a session that keeps all writes from a table until it ends. */
export function lockTable(client: Client, table: ComparedTable): Promise<Connection> {
  return client.openSession(`${SESSION}; lock tables ${quoteTable(table)} read`);
}

/** Returns a session for which a table stays as it is now. Without transactions, that takes a lock. */
export function openView(client: Client, table: ComparedTable): Promise<Connection> {
  if (!table.hasSnapshots) return lockTable(client, table);
  return client.openSession(`${SESSION}; start transaction with consistent snapshot;
    select 1 from ${quoteTable(table)} limit 1`);
}

/** Returns the number of rows, and a sum that does not depend on their order. */
export async function computeChecksum(view: Connection, table: ComparedTable): Promise<string> {
  const columns = await view.query(`select column_name as name, data_type as type
    from information_schema.columns where table_schema = ${quoteText(table.schema)}
    and table_name = ${
    quoteText(table.name)
  } and extra not like '%VIRTUAL%' order by ordinal_position`);
  const hash = `md5(concat(${columns.map(formatColumnHash).join(", ")}))`;

  const [row] = await view.query(`${CHECKSUM_MARK} select count(*) as count,
    sum(cast(conv(left(${hash}, 16), 16, 10) as unsigned)) as sum from ${quoteTable(table)}`);
  return `${row?.get("count")} ${row?.get("sum")}`;
}

/** The text of a FLOAT has only six digits, so it is read as a DOUBLE. */
function formatColumnHash(column: Fields): string {
  const name = quoteName(column.get("name") ?? "");
  return `ifnull(md5(${column.get("type") === "float" ? `${name} + 0e0` : name}), '-')`;
}

function quoteTable({ schema, name }: ComparedTable): string {
  return `${quoteName(schema)}.${quoteName(name)}`;
}

function quoteName(name: string): string {
  return `\`${name.replaceAll("`", "``")}\``;
}

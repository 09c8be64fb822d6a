/**
 * The marker that gives the data of MariaDB an identity and an epoch: the one row of the table
 * `mysql.pentad_position`. Transaction IDs (GTIDs) alone do not, because a restored writer uses the
 * same numbers again. Pure.
 *
 * The row also lists the writer's enabled events. On a follower, an event that is enabled on the
 * writer looks exactly like one that is disabled there. The same list names the writer's plugins,
 * which MariaDB does not replicate. Version 0.2.0 ignores those entries, but not another column.
 *
 * @module
 */
import type { Position } from "../../../base/cluster/database_lineage.ts";
import { UNMARKED } from "../server.ts";
import type { Fields } from "./connection.ts";

const TABLE = "mysql.pentad_position";
/** Names an event with characters that need no quoting. */
const EVENT = "concat(hex(db), '.', hex(name))";

export const READ_MARKER = `select * from ${TABLE}`;

/** Precedes the plugins in the list, and has the version of their format. */
const PLUGINS = ",plugins1";

/** Returns this server's list of enabled events and installed plugins. */
export const LOCAL_STATE =
  `select concat(coalesce(group_concat(${EVENT} order by db, name), ''), '${PLUGINS}',
    (select coalesce(group_concat(',', name, ':', dl order by name separator ''), '') from mysql.plugin))
  from mysql.event where status = 'ENABLED'`;

/** Returns the libraries in such a list, by plugin; null if it says nothing about plugins. */
export function parsePlugins(state = ""): ReadonlyMap<string, string> | null {
  const [, entries] = state.split(PLUGINS);
  if (entries === undefined) return null;
  const found = [...entries.matchAll(/,(\w+):([^,]+)/g)];
  return new Map(found.map(([, name = "", library = ""]) => [name.toLowerCase(), library]));
}

/**
 * Returns, in hexadecimal, the statements that enable exactly the events in `@enabled`. Each names
 * the event's definer, which would otherwise change.
 */
export const EVENT_CHANGES = `select hex(concat('alter definer = ',
    quote(regexp_replace(definer, '@[^@]*$', '')),
    if(definer like '%@', '', concat('@', quote(substring_index(definer, '@', -1)))),
    ' event \`', replace(db, '\`', '\`\`'), '\`.\`', replace(name, '\`', '\`\`'), '\` ',
    if(status = 'ENABLED', 'disable', 'enable'))) as statement
  from mysql.event where (status = 'ENABLED') <> (find_in_set(${EVENT}, @enabled) > 0)`;

/** Returns the statements that write a marker. */
export function markStatements(position: Position, hasTable: boolean): readonly string[] {
  const { id, epoch, origin, index } = position;
  const create = `create table if not exists ${TABLE} (marker_key tinyint primary key,
    marker_id varchar(64), marker_epoch bigint, marker_origin bigint, marker_index bigint,
    marker_server int unsigned, marker_events longtext) engine = InnoDB`;
  return [
    ...(hasTable ? [] : [create]),
    // Variables reach the followers as values; the queries behind them would give other results.
    `set @server = @@server_id, @events = (${LOCAL_STATE})`,
    `replace into ${TABLE} values (1, '${id}', ${epoch}, ${origin}, ${index}, @server, @events)`,
  ];
}

/** Returns the number of transactions up to a position such as `0-7-42,1-7-3`. */
export function indexOf(gtids: string): number {
  return gtids.split(",").reduce((sum, gtid) => sum + Number(gtid.split("-")[2] ?? 0), 0);
}

/** True if the newest transaction in this server's log is its own, although it was a follower. */
export function isErrant(self: Fields, serverId: number): boolean {
  const writer = self.get("marker_server");
  if (writer === undefined || writer === String(serverId)) return false;
  const received = (self.get("received") ?? "").split(",");
  return (self.get("written") ?? "").split(",")
    .some((gtid) => gtid.split("-")[1] === String(serverId) && !received.includes(gtid));
}

/** Returns the position of a server whose newest transactions are `point`. */
export function positionOf(self: Fields, point: string, serverId: number): Position {
  const id = self.get("marker_id");
  const index = indexOf(point);
  if (id === undefined) return { ...UNMARKED, index };
  // A follower that has written has in effect begun an epoch of its own.
  const epoch = Number(self.get("marker_epoch")) + (isErrant(self, serverId) ? 1 : 0);
  return { id, epoch, origin: Number(self.get("marker_origin")), index };
}

/**
 * Reads the state of this host's MariaDB. On the writer, nothing here waits for a lock: its holder may
 * be waiting for a follower that is gone, which only the daemon can end.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import { SEMI_SYNC_TIMEOUT_MS } from "../../../ha/mod.ts";
import type { Client } from "./client.ts";
import { endsWithin, ERRORS, type Fields, hasErrno, MariaDbError } from "./connection.ts";
import { indexOf, LOCAL_STATE, READ_MARKER } from "./marker.ts";

/**
 * Remembers a promotion for as long as the server runs, so that it stays the writer if an
 * administrator sets `read_only`. The settings of a key cache are the only global variables that a
 * client can add. Without a size, the cache itself does not exist.
 */
const ROLE = "@@global.pentad_role.key_cache_division_limit";
const [FOLLOWER, WRITER] = [1, 2];

export const READ_ROLE = `select @@read_only as follows, ${ROLE} as role; show slave status`;
export const END_ROLE = `set ${ROLE} = ${FOLLOWER}`;

/** Shows the zone of the server's process by a winter's and a summer's day; empty if it uses another. */
export const READ_ZONE = `select if(@@time_zone = 'SYSTEM',
  concat(from_unixtime(1894708800), from_unixtime(1910347200)), '') as zone`;

export const WAIT_FOR_FOLLOWER = `set global rpl_semi_sync_master_wait_no_slave = on,
  rpl_semi_sync_master_timeout = ${SEMI_SYNC_TIMEOUT_MS}, rpl_semi_sync_master_enabled = on`;

const LOOK =
  `set ${ROLE} = if(concat(@@read_only) in ('0', 'OFF') or ${ROLE} = ${WRITER}, ${WRITER}, ${FOLLOWER});
select @@report_host as host, @@log_bin as logs, @@have_ssl as tls, @@global.binlog_format as format,
  @@rpl_semi_sync_master_enabled as waits,
  @@rpl_semi_sync_master_wait_no_slave and @@rpl_semi_sync_master_timeout = ${SEMI_SYNC_TIMEOUT_MS} as insists,
  @@gtid_binlog_pos as written, @@gtid_slave_pos as received, @@event_scheduler as scheduler;
show global status like 'rpl_semi_sync_master_status'; ${READ_ROLE}`;

/** The settings that make a server leave transactions out of its log, or skip them as a follower. */
const FILTERS =
  /^(Binlog|Replicate)_(Wild_)?(Do|Ignore|Rewrite)_(DB|Table|Server_Ids|Domain_Ids)$/i;

const FILTERS_MS: Millis = 2000;
/** A dump that is being loaded drops the marker's table, and fails if pentad creates it first. */
const ABSENCE_MS: Millis = 5000;
/** A follower that is further behind in applying its relay log would make a hand-over slow. */
const LAG = { seconds: 20, transactions: 2000 } as const;

/** What is known about one run of the server. */
interface Memory {
  readonly run: string;
  filters: Fields | null;
  tables: Fields;
  /** When the marker was last there. */
  markedAt: number;
  /** The highest index that its log has had. */
  index: number;
}

export class StateReader {
  readonly #client: Client;
  #memory: Memory | null = null;

  constructor(client: Client) {
    this.#client = client;
  }

  /**
   * Returns the server's variables, its replication status and its marker. `is_cached` is set if the
   * marker is from an earlier call, and `reset_from` if the writer's log has fallen below that index.
   */
  async read(run: string): Promise<Fields> {
    if (this.#memory?.run !== run) {
      this.#memory = { run, filters: null, tables: new Map(), markedAt: -Infinity, index: 0 };
    }
    const memory = this.#memory;
    // The marker comes first, so that it is never ahead of the log.
    const fresh = await this.#readTables(0).catch((error) => {
      if (error instanceof MariaDbError) return null;
      throw error;
    });
    const marked = fresh?.has("marker_index") ? Number(fresh.get("marker_index")) + 1 : 0;
    const reached = Math.max(memory.index, marked);
    const self = new Map(await this.#client.ask(LOOK));
    // An earlier version has started this server, or an administrator has changed the format.
    if (self.get("format") !== "ROW") await this.#client.ask("set global binlog_format = ROW");
    // Version 0.2.0 hands over without ending the role.
    if (!isWriter(self) && self.get("role") === String(WRITER)) await this.#client.ask(END_ROLE);
    if (marked > 0) memory.markedAt = performance.now();
    const isInFlux = fresh === null ||
      (marked === 0 && performance.now() - memory.markedAt < ABSENCE_MS);
    // The position of a detached follower decides about its data, so it has to be exact.
    if (isInFlux && (isWriter(self) || isReplicating(self))) self.set("is_cached", "1");
    else memory.tables = keepMarker(memory.tables, fresh ?? await this.#readTables(5));
    const index = indexOf(self.get("written") ?? "");
    if (isWriter(self) && index < reached) self.set("reset_from", String(reached));
    memory.index = Math.max(memory.index, index);
    if (memory.filters === null) await endsWithin(this.#readFilters(memory), FILTERS_MS);
    return new Map([...self, ...memory.filters ?? [], ...memory.tables]);
  }

  async #readTables(waitSeconds: number): Promise<Fields> {
    const ask = (query: string) =>
      this.#client.ask(`set statement lock_wait_timeout = ${waitSeconds} for ${query}`).catch(
        (error) => {
          if (hasErrno(error, ERRORS.noTable)) return [];
          throw error;
        },
      );
    return new Map([
      ...await ask(`select (${LOCAL_STATE}) as local_state`),
      ...await ask(READ_MARKER),
    ]);
  }

  /** These filters last for a whole run. The statement hangs while two commits wait for a follower. */
  async #readFilters(memory: Memory): Promise<void> {
    const [row = new Map()] = await this.#client.runApart("show master status");
    memory.filters = row;
  }
}

/**
 * Loading a dump replaces the marker with an old one, but the data of a running server never goes back
 * to an earlier epoch. So the known marker stays, with `is_displaced`, until the writer renews it.
 */
function keepMarker(known: Fields, fresh: Fields): Fields {
  const isOlder = fresh.get("marker_id") === known.get("marker_id") &&
    Number(fresh.get("marker_epoch")) < Number(known.get("marker_epoch"));
  const isGone = known.has("marker_id") && !fresh.has("marker_id");
  if (!isOlder && !isGone) return fresh;
  return new Map([...known, ["local_state", fresh.get("local_state") ?? ""], [
    "is_displaced",
    "1",
  ]]);
}

/** MariaDB prints `read_only` as a number before version 12, and as a word from then on. */
export function isWriter(fields: Fields): boolean {
  return ["0", "OFF"].includes(fields.get("follows") ?? "") ||
    (fields.get("role") === String(WRITER) && !fields.has("Master_Host"));
}

export function filterFault(fields: Fields): string | null {
  const [name] = [...fields].find(([name, value]) => FILTERS.test(name) && value !== "") ?? [];
  return name === undefined
    ? null
    : `a follower would lack some transactions: remove ${name.toLowerCase()} from its configuration`;
}

export function isReplicating(fields: Fields): boolean {
  return fields.get("Slave_IO_Running") === "Yes" && fields.get("Slave_SQL_Running") === "Yes";
}

/** True if a thread in this state waits for another session. */
export function isLockWait(state = ""): boolean {
  return /^Waiting for .*(lock|flush)/.test(state);
}

/** Says why a follower could not take over promptly; null if it could. */
export function describeLag(self: Fields): string | null {
  const backlog = indexOf(self.get("Gtid_IO_Pos") ?? "") - indexOf(self.get("received") ?? "");
  if (backlog <= 0 || Number(self.get("Seconds_Behind_Master")) <= LAG.seconds) return null;
  if (!isLockWait(self.get("Slave_SQL_Running_State"))) {
    return `it is over ${LAG.seconds} s behind in applying the writer's log: wait until it has caught up`;
  }
  return backlog <= LAG.transactions
    ? null
    : "a client's lock keeps it from applying the writer's log: end that session, and dump with --single-transaction";
}

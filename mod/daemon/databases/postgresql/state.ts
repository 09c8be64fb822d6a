/** Reads the state of a PostgreSQL server from the answer to one query. Pure. @module */
import type { Position } from "../../../base/cluster/database_lineage.ts";

/**
 * Asks a server about its data. It needs no privileges but those of pg_rewind, so a follower can ask
 * the writer too.
 *
 * The timeline is that of the newest log file: a follower also fetches the history of timelines that
 * it cannot follow. A follower's position is known only once it has replayed its own log, and it is
 * exact once nothing is left to replay.
 *
 * The server may enter a new timeline during the query. So the role is read first, then the end of
 * the log, and last the files, whose history places any earlier end in its own timeline. Each part
 * takes a value from the one before, which fixes that order.
 */
export const DATA_QUERY = `
  with progress as (
    select follows, 'pg_wal'::text as folder, case
      when not follows then pg_current_wal_flush_lsn()
      when exists (select from pg_stat_activity
        where backend_type = 'startup' and wait_event ~ '^Recovery(Wal|Retrieve)')
        then pg_last_wal_replay_lsn()
      when pg_last_wal_receive_lsn() is not null
        then greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
    end as lsn
    from pg_is_in_recovery() as follows
  )
  select json_build_object(
    'isFollower', follows,
    'id', (select system_identifier::text from pg_control_system()),
    'oldest', oldest,
    'timeline', timeline,
    'history', encode(
      pg_read_binary_file('pg_wal/' || timeline || '.history', 0, 1000000, true), 'escape'),
    'segmentBytes', (select setting::bigint from pg_settings where name = 'wal_segment_size'),
    'checkpoint', (select checkpoint_lsn from pg_control_checkpoint()),
    'end', lsn
  ) from progress, lateral (
    select min(right(name, 16) collate "C") as oldest, max(left(name, 8) collate "C") as timeline
    from pg_ls_dir(folder, true, false) as name where name ~ '^[0-9A-F]{24}$'
  ) as log`;

/** The values of `synchronous_commit` with which a follower may lack a confirmed transaction. */
const WEAK = "(off|false|no|0|local|remote_write)";

/** True on a follower whose replay is paused, or waits for a query. */
export const IS_REPLAY_HELD = `exists (select from pg_stat_activity where backend_type = 'startup'
  and (wait_event ~ '^Recovery(Pause|Conflict)' or wait_event_type in ('Lock', 'BufferPin')))`;

/**
 * Asks a server about its replication. Only each follower's newest connection counts, because older
 * ones linger until they time out.
 */
export const REPLICATION_QUERY = `
  select json_build_object(
    'waitsFor', current_setting('synchronous_standby_names'),
    'isStreaming', exists (select from pg_stat_wal_receiver where status = 'streaming'),
    'sender', (select sender_host from pg_stat_wal_receiver
      where current_setting('primary_conninfo') ~ 'fallback_application_name=pentad( |$)'),
    'isAttached', current_setting('primary_conninfo') <> '',
    'hasArchive', current_setting('restore_command') <> '',
    'syncs', current_setting('fsync')::bool,
    'isWeak', (select setting ~ '^${WEAK}$' and source !~ 'user|database'
      from pg_settings where name = 'synchronous_commit'),
    'weakFor', (select min(coalesce('the role ' || rolname, 'the database ' || datname, 'all roles'))
      from pg_db_role_setting left join pg_roles on pg_roles.oid = setrole
        left join pg_database on pg_database.oid = setdatabase
      where exists (select from unnest(setconfig) as setting
        where setting ~* '^synchronous_commit=${WEAK}$')),
    'isInTheWay', case when exists (select from pg_stat_activity
        where state = 'disabled' or state = 'active' and query ~* '(alter|create|drop)\\s+database')
      then exists (select from pg_locks join pg_database on pg_database.oid = objid
        where classid = 'pg_database'::regclass and datname = current_database()
          and mode in ('ShareLock', 'AccessExclusiveLock'))
      else false end,
    'heldBytes', case when ${IS_REPLAY_HELD}
      then pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn() end,
    'archiver', (select jsonb_build_object(
      'mode', current_setting('archive_mode'),
      'lastArchived', last_archived_wal,
      'failing', case when last_failed_time > greatest(last_archived_time, pg_postmaster_start_time())
        then last_failed_wal end) from pg_stat_archiver),
    'consumers', array(select pid from pg_stat_replication where sync_state not in ('sync', 'quorum')),
    'followers', (select coalesce(jsonb_agg(newest), '[]') from (
      select distinct on (application_name) application_name as name,
        case current_setting('synchronous_commit') when 'remote_apply' then replay_lsn
          else flush_lsn end as end,
        coalesce(host(client_addr), '') as address,
        exists (select from pg_stat_ssl as tls where tls.pid = pg_stat_replication.pid and ssl) as "isEncrypted",
        state = 'streaming' as "isStreaming", sync_state in ('sync', 'quorum') as "isAwaited"
      from pg_stat_replication order by application_name, backend_start desc) as newest)
  )`;

/** The answer to {@link REPLICATION_QUERY}. */
export interface Replication {
  readonly waitsFor: string;
  readonly isStreaming: boolean;
  /** The address from which a follower receives; null if an administrator has chosen it. */
  readonly sender: string | null;
  /** False if the server was started without a connection to a writer. */
  readonly isAttached: boolean;
  readonly hasArchive: boolean;
  readonly syncs: boolean;
  readonly isWeak: boolean;
  /** A role or a database that overrides `synchronous_commit` with a weak value. */
  readonly weakFor: string | null;
  /** True if a statement waits for all sessions to leave the database to which pentad is connected. */
  readonly isInTheWay: boolean;
  /** The log that waits for a replay that is held up. */
  readonly heldBytes: number | null;
  readonly archiver: {
    readonly mode: "off" | "on" | "always";
    readonly lastArchived: string | null;
    readonly failing: string | null;
  };
  /** The processes that send the log to anyone but a synchronous follower. */
  readonly consumers: readonly number[];
  readonly followers: readonly {
    readonly name: string;
    readonly address: string;
    readonly isEncrypted: boolean;
    readonly end: string | null;
    readonly isStreaming: boolean;
    readonly isAwaited: boolean;
  }[];
}

export function isWeakCommit(value: string): boolean {
  return new RegExp(`^${WEAK}$`).test(value);
}

/** What a server says about its data. An epoch is a timeline, and an index is a log position (LSN). */
export interface DataState {
  readonly isFollower: boolean;
  /** Null while the server is replaying its own log, or is being promoted. */
  readonly position: Position | null;
  /** The position of the last checkpoint. Unlike the end of the log, it is never inside a record. */
  readonly savedIndex: number;
  /** Where the oldest log file begins. */
  readonly oldestIndex: number;
  readonly segmentBytes: number;
  /** The timelines that led to the present one, each with the index at which it ended. */
  readonly ended: readonly Omit<Position, "id">[];
}

/** Converts a log position such as `16/B374D848` to a number. */
export function indexOf(lsn: string): number {
  const [high = "", low = ""] = lsn.split("/");
  return parseInt(high, 16) * 2 ** 32 + parseInt(low, 16);
}

/** Parses the answer to {@link DATA_QUERY}. */
export function parseData(answer: string): DataState {
  const fields = JSON.parse(answer);
  const { isFollower, id, oldest, timeline, history, segmentBytes, checkpoint, end } = fields;
  const lines = [...String(history ?? "").matchAll(/^(\d+)\s+([0-9A-F]+\/[0-9A-F]+)/gm)];
  const ended = lines.map(([, epoch = "", lsn = ""], at) => ({
    epoch: Number(epoch),
    origin: indexOf(lines[at - 1]?.[2] ?? "0/0"),
    index: indexOf(lsn),
  }));
  const newest = { epoch: parseInt(timeline, 16), origin: ended.at(-1)?.index ?? 0 };
  const index = end === null ? null : indexOf(end);
  // A follower receives the files of a timeline before its replay has reached it.
  const { epoch, origin } = ended.find((each) => index !== null && index < each.index) ?? newest;
  return {
    isFollower,
    position: index === null ? null : { id, epoch, origin, index },
    savedIndex: Math.max(origin, indexOf(checkpoint)),
    oldestIndex: indexOf(`${oldest.slice(0, 8)}/0`) + parseInt(oldest.slice(8), 16) * segmentBytes,
    segmentBytes,
    ended,
  };
}

/**
 * How an instance relates to the writer. `behind`: it can replay the writer's log. `branched`: it
 * has to be rewound first. `too-old`: the writer no longer has the log that it needs. `foreign`: the
 * two have no point in common that pg_rewind could find.
 */
export type Relation = "behind" | "branched" | "too-old" | "foreign";

export function relationOf(own: Position, writer: DataState): Relation {
  const { position, ended, oldestIndex } = writer;
  if (position === null || own.id !== position.id) return "foreign";
  const shared = [...ended, position]
    .find(({ epoch, origin }) => epoch === own.epoch && origin === own.origin);
  if (shared === undefined || own.index > shared.index) {
    return own.epoch === position.epoch ? "foreign" : "branched";
  }
  return own.index < oldestIndex ? "too-old" : "behind";
}

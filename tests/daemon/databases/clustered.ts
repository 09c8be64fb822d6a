/**
 * PostgreSQL, MariaDB and Redis as they are set up on the hosts of a cluster. Each keeps its files
 * in its own directory below `/run`, which other hosts cannot see.
 */
import { MAKE_MARIADB, mariadbMissing, mariadbSettings } from "./mariadb_world.ts";
import { BIN, postgresqlMissing } from "./postgresql_world.ts";
import { PROGRAMS, redisMissing } from "./redis_world.ts";

/** One kind of database. Its scripts run in its folder. */
export interface ClusteredDatabase {
  readonly name: string;
  readonly missing: string | null;
  readonly agent: string;
  readonly parameters: readonly string[];
  /** Creates the database on the first host. */
  readonly make: string;
  /** Creates a follower on the second host, which has a copy of the directory. */
  readonly copy: string;
  /** Removes the state that would not survive a reboot; the data is kept. */
  readonly reboot: string;
  /** Writes the number `$2` to the address `$1`; prints "yes" if a follower has it as well. */
  readonly write: string;
  /** Replaces {@link write} if that fails while there is no follower. */
  readonly writeAlone?: string;
  /** Prints all numbers at the address `$1`. */
  readonly read: string;
  /** Prints "yes" if the instance of this host accepts writes. */
  readonly writes: string;
  /** Writes enough to the address `$1` to keep a recovery or a follower busy for a moment. */
  readonly ballast: string;
  /** Prints the marker at the address `$1`, if only markers tell two restarted copies apart. */
  readonly marker: string | null;
  readonly pidFile: string;
  /** These match the command line and the open files of a process that is doing such work. */
  readonly recovers: RegExp;
  readonly catchesUp: RegExp;
}

const REDIS = `${PROGRAMS.bin}/redis-cli`;
const REDIS_SETTINGS = [
  ...[
    "protected-mode no",
    "dir /run/redis/data",
    "appendonly yes",
    "appendfsync always",
    "logfile /run/redis/log",
    'save ""',
  ],
  ...["bind 0.0.0.0", "repl-diskless-sync-delay 0", "replicaof no-such-master 6379"],
].join("\n");

const redis: ClusteredDatabase = {
  name: "redis",
  missing: redisMissing(),
  agent: "heartbeat:redis",
  parameters: [
    ...["config=/run/redis/redis.conf", "rundir=/run/redis", "user=root"],
    ...[`bin=${PROGRAMS.bin}/redis-server`, `client_bin=${REDIS}`],
  ],
  make: `cat >redis.conf <<'EOT'\n${REDIS_SETTINGS}\nEOT`,
  copy: ":",
  reboot: ":",
  write: `printf 'SADD numbers %s\\nWAIT 1 2000\\n' "$2" | timeout 3 ${REDIS} -h "$1" 2>&1 |
    tr '\\n' ' ' | grep -qx '1 1 ' && echo yes`,
  writeAlone: `timeout 3 ${REDIS} -h "$1" sadd numbers "$2" 2>&1 | grep -qx 1 && echo yes`,
  read: `${REDIS} -e -h "$1" smembers numbers`,
  writes: `${REDIS} -s redis.sock role 2>&1 | head -n 1 | grep -q master && echo yes`,
  ballast:
    `${REDIS} -e -h "$1" eval "for n = 1, 30000 do redis.call('hset', 'ballast', n, n) end" 0`,
  marker: `${REDIS} -e -h "$1" fcall_ro pentad_position 0`,
  pidFile: "redis-server.pid",
  recovers: /^\S*redis-server \S+:6379/,
  catchesUp: /^\S*redis-server [^]*connection to 6379/,
};

const PSQL = `${BIN}/psql -XAtq -U postgres -d postgres`;
const POSTGRESQL_SETTINGS = [
  ...["listen_addresses = '*'", "unix_socket_directories = '/run/postgresql'"],
  ...["shared_buffers = 16MB"],
].join("\n");
/** `$1`: this node; `$2`: the addresses of all. */
const CONNECTION = `echo "primary_conninfo = 'host=$2 user=postgres application_name=$1 \\
  target_session_attrs=primary connect_timeout=2'" >>data/postgresql.conf`;

const postgresql: ClusteredDatabase = {
  name: "postgresql",
  missing: postgresqlMissing(),
  agent: "heartbeat:pgsqlms",
  parameters: [`bindir=${BIN}`, "pgdata=/run/postgresql/data", "pghost=/run/postgresql"],
  make: `chown postgres: . data
    runuser -u postgres -- ${BIN}/initdb -k -A trust --wal-segsize=1 -D data >/dev/null
    cat >>data/postgresql.conf <<'EOT'\n${POSTGRESQL_SETTINGS}\nEOT
    printf 'host all all 0.0.0.0/0 trust\\nhost replication all 0.0.0.0/0 trust\\n' >>data/pg_hba.conf
    ${CONNECTION}`,
  copy: `${CONNECTION}; runuser -u postgres -- touch data/standby.signal`,
  reboot: "rm -f .s.PGSQL.*",
  write: `PGCONNECT_TIMEOUT=2 timeout 5 ${PSQL} -h "$1" -c "insert into numbers values ($2)" \\
    >/dev/null 2>&1 && echo yes`,
  read: `${PSQL} -h "$1" -c "select * from numbers"`,
  writes: `${PSQL} -h /run/postgresql -c "select 'yes' where not pg_is_in_recovery()" 2>/dev/null`,
  ballast: `${PSQL} -h "$1" -c "drop table if exists ballast" \\
    -c "create table ballast as select generate_series(1, 30000)"`,
  marker: null,
  pidFile: "data/postmaster.pid",
  recovers: /^postgres: startup/,
  catchesUp: /^postgres: walreceiver|^\S*pg_rewind(?!.*--dry-run)/,
};

const MARIADB = "mariadb -u replica -BN";

const mariadb: ClusteredDatabase = {
  name: "mariadb",
  missing: mariadbMissing(),
  agent: "heartbeat:mariadb",
  parameters: [
    ...["config=/run/mariadb/my.cnf", "datadir=/run/mariadb/data", "log=/run/mariadb/log"],
    ...["pid=/run/mariadb/pid", "socket=/run/mariadb/socket", "replication_user=replica"],
  ],
  make: `chown mysql: . data; cat >my.cnf <<'EOT'\n${
    mariadbSettings("/run/mariadb", ["bind-address=0.0.0.0"])
  }\nEOT
    set -- /run/mariadb; ${MAKE_MARIADB}`,
  copy: ":",
  reboot: "rm -f pid",
  write:
    `timeout 5 ${MARIADB} --connect-timeout=2 -h "$1" -e "insert into shop.numbers values ($2)" \\
    >/dev/null 2>&1 && echo yes`,
  read: `${MARIADB} -h "$1" -e "select * from shop.numbers"`,
  writes: `${MARIADB} -S socket -e "select 'yes' where not @@read_only" 2>/dev/null`,
  ballast: `${MARIADB} -h "$1" shop \\
    -e "create or replace table ballast as select seq from seq_1_to_30000"`,
  marker: null,
  pidFile: "pid",
  recovers: /^\S*mariadbd [^]*ib_logfile0/,
  catchesUp: /^\S*mariadbd [^]*connection to 3306/,
};

/** Creates the table for the numbers at the address `$1`. */
export const TABLES: Readonly<Record<string, string>> = {
  postgresql: `${PSQL} -h "$1" -c "create table numbers (number int primary key)"`,
  mariadb: `${MARIADB} -h "$1" -e "create database shop; create table shop.numbers (number int)"`,
};

export const DATABASES: readonly ClusteredDatabase[] = [postgresql, mariadb, redis];

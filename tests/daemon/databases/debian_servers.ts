/** The three servers as Debian's packages install them, and what their users do with them. */
import { BIN } from "./postgresql_world.ts";

const VERSION = BIN?.split("/").at(-2) ?? "";

/** Each text is a shell script. A client gets `$host`, `$password`, and `$number` to write. */
export interface DebianServer {
  readonly name: string;
  readonly unit: string;
  readonly config: string;
  readonly data: string;
  /** Gives the server an application with one record, the number 0. */
  readonly fill: string;
  /** Takes all of that away again. */
  readonly empty: string;
  /** Lets anybody in without a password who can reach the server, and takes that back. */
  readonly expose: readonly [script: string, undo: string];
  /** Succeeds only if the number has been confirmed, by `$copies` followers where it can ask. */
  readonly write: string;
  readonly read: string;
  /** Prints the application's password; empty if it needs none. */
  readonly password: string;
  /** Prints the secret that pentad has made. */
  readonly secret: string;
  /** Succeeds if a client without a password gets in. */
  readonly intrude: string;
  /** Changes settings, and prints them as the running server has them. */
  readonly edit: string;
  readonly edited: readonly [script: string, output: string];
  /** A script for just before `unprotect`, and one that must succeed afterwards. */
  readonly release?: readonly [before: string, after: string];
  /** Makes the writer drop the log that an absent follower needs; null if it keeps none anyway. */
  readonly dropLog: string | null;
}

const AS_POSTGRES = "cd /; runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1";
const PSQL = "PGPASSWORD=$password PGCONNECT_TIMEOUT=5 " + `${BIN}/psql -XAtqw -h $host -U shop`;
const MARIADB =
  "MYSQL_PWD=$password mariadb --no-defaults --connect-timeout=5 -h $host -u shop -BN";
const REDIS = '[ -z "$password" ] || export REDISCLI_AUTH="$password"; cli="redis-cli -e -h $host"';
const REDIS_PASSWORD = "sed -n 's/^requirepass //p' /etc/redis/redis.conf | tr -d '\"'";

const ALL: readonly DebianServer[] = [
  {
    name: "postgresql",
    unit: `postgresql@${VERSION}-main`,
    config: `/etc/postgresql/${VERSION}/main`,
    data: `/var/lib/postgresql/${VERSION}/main`,
    fill:
      `${AS_POSTGRES} -c "create role shop login password 'tulip'" -c 'create database shop owner shop'
      ${AS_POSTGRES} shop -c 'set role shop; create table numbers as select 0 as number'`,
    empty: `${AS_POSTGRES} -c 'drop database shop' -c 'drop role shop'`,
    expose: [
      `echo host all all 0.0.0.0/0 trust >>/etc/postgresql/${VERSION}/main/pg_hba.conf`,
      `sed -i '$d' /etc/postgresql/${VERSION}/main/pg_hba.conf`,
    ],
    write: `${PSQL} -c "insert into numbers values ($number)"`,
    read: `${PSQL} -c 'select * from numbers'`,
    password: "echo tulip",
    secret: `cut -d : -f 5 /etc/postgresql/${VERSION}/main/pentad.pgpass`,
    intrude: `${PSQL} -c 'select 1' || ${BIN}/psql -XAtqw -h $host -U postgres -c 'select 1'`,
    edit: `pg_conftool ${VERSION} main set shared_buffers 24MB
      pg_conftool ${VERSION} main set max_connections 50
      ${AS_POSTGRES} -c "alter system set work_mem to '7MB'"`,
    edited: [`${AS_POSTGRES} -c 'show shared_buffers' -c 'show work_mem'`, "24MB\n7MB"],
    release: [
      `pg_conftool ${VERSION} main set temp_buffers 9MB; systemctl reload postgresql
      for _ in $(seq 300); do ${AS_POSTGRES} -c 'show temp_buffers' | grep -qx 9MB && break; sleep 0.1; done
      [ "$(${AS_POSTGRES} -c 'show temp_buffers')" = 9MB ]
      ${AS_POSTGRES} -c 'create unlogged table carts as select 7' -c "alter role postgres password 'rose'"
      sed -i s/peer$/scram-sha-256/ /etc/postgresql/${VERSION}/main/pg_hba.conf`,
      `export PGPASSWORD=rose
      [ "$(${AS_POSTGRES} -c 'table carts' -c "select rolname from pg_roles where rolname ~ 'pentad'")" = 7 ]
      ! grep -r pentad_ /etc/postgresql/${VERSION}/main`,
    ],
    dropLog: `${AS_POSTGRES} -c 'create table filler ()' -c 'select pg_switch_wal()' \\
        -c 'drop table filler' -c checkpoint
      newest=$(${AS_POSTGRES} -c 'select pg_walfile_name(pg_current_wal_lsn())')
      cd /var/lib/postgresql/${VERSION}/main/pg_wal
      ls | grep -Ex '[0-9A-F]{24}' | sed "/$newest/,\\$d" | xargs rm`,
  },
  {
    name: "mariadb",
    unit: "mariadb",
    config: "/etc/mysql",
    data: "/var/lib/mysql",
    fill: `mariadb -e "create database shop; create table shop.numbers as select 0 as number;
      create user shop@'%' identified by 'tulip'; grant all on shop.* to shop@'%'"`,
    empty: `mariadb -e "drop database shop; drop user shop@'%'"`,
    expose: ["mariadb -e 'create user guest'", "mariadb -e 'drop user guest'"],
    write: `${MARIADB} -e "insert into shop.numbers values ($number)"`,
    read: `${MARIADB} -e 'select * from shop.numbers'`,
    password: "echo tulip",
    secret: "cut -d : -f 2 /etc/mysql/pentad.credentials",
    intrude: `${MARIADB} -e 'do 1' || mariadb --no-defaults -h $host -u root -e 'do 1'`,
    edit:
      "printf '%s\\n' '[mysqld]' max_connections=77 wait_timeout=999 >/etc/mysql/conf.d/shop.cnf",
    edited: ["mariadb -BNe 'select @@max_connections, @@global.wait_timeout'", "77\t999"],
    // Otherwise a power cut would undo the commits that the binary log has not stored yet.
    release: [":", `[ "$(mariadb -BNe 'select @@sync_binlog')" = 1 ]`],
    dropLog: `mariadb -e 'flush local binary logs'
      purge='purge binary logs before now() + interval 1 day; show binary logs'
      until [ "$(mariadb -BNe "$purge" | wc -l)" = 1 ]; do sleep 0.2; done`,
  },
  {
    name: "redis",
    unit: "redis-server",
    config: "/etc/redis",
    data: "/var/lib/redis",
    fill: "redis-cli -e sadd numbers 0",
    empty: "redis-cli -e flushall",
    expose: ["redis-cli -e acl setuser guest on nopass", "redis-cli -e acl deluser guest"],
    write: `${REDIS}
      answer=$(printf '%s\\n' "sadd numbers $number" "wait $copies 5000" | $cli | xargs)
      [ "$answer" = "1 1" ] || [ "$answer" = "1 $copies" ]`,
    read: `${REDIS}; $cli smembers numbers`,
    password: REDIS_PASSWORD,
    secret: REDIS_PASSWORD,
    intrude: `${REDIS}; $cli scard numbers`,
    edit: `export REDISCLI_AUTH=$(${REDIS_PASSWORD})
      redis-cli -e config rewrite; redis-cli -e config set hz 11
      sed -i 's/^timeout 0/timeout 999/' /etc/redis/redis.conf`,
    edited: [
      `for name in timeout hz; do
        REDISCLI_AUTH=$(${REDIS_PASSWORD}) redis-cli config get $name | tail -n 1
      done`,
      "999\n11",
    ],
    dropLog: null,
  },
];

/** PENTAD_TEST_SERVERS may name some of them, as in `mariadb,redis`. */
export const DEBIAN_SERVERS = ALL.filter(({ name }) =>
  Deno.env.get("PENTAD_TEST_SERVERS")?.includes(name) ?? true
);

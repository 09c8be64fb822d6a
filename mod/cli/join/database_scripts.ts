/**
 * Shell scripts that turn a database server, as its package installs it, into an empty instance with
 * the configuration of a surviving one. They delete nothing: whatever is in the way is renamed.
 *
 * @module
 */
import type { DatabaseNeed } from "../../api/node/membership_node.ts";
import { findPackageUnit } from "../../base/databases/package_units.ts";
import { DATA_WORKER } from "../../base/shell/data_worker.ts";
import { AS_USER, END_SERVER, HAS_DATA } from "../../base/shell/database_functions.ts";
import { script } from "./host_script.ts";

export interface DatabaseScripts {
  /** For the new host: refuses if the server is missing, or has data. */
  readonly check: string;
  readonly setUp: {
    /** For the survivor: prints the configuration as a tar archive. */
    readonly pack: string;
    /** For the new host: stops the server, and reads that archive. Needs the data worker. */
    readonly unpack: string;
  };
}

/**
 * `as_owner COMMAND…` handles the configuration as the server's user if that can change `$home`
 * or a directory above, because its links could lead root to any file.
 */
const AS_OWNER = `${AS_USER}
as_owner() {
  place=$home
  until [ "$place" = / ] || [ "$place" = . ]; do
    if [ ! -k "$place" ] && as_user test -w "$place" || as_user test -O "$place"; then as_user "$@"; return; fi
    place=$(dirname "$place")
  done
  "$@"
}`;

/** Archives those of its arguments that the server can read. */
const PACK = `${AS_OWNER}
for each; do shift; [ ! -e "$each" ] || set -- "$@" "$each"; done
as_owner tar -cPh --ignore-failed-read -f - "$@"`;
const UNPACK = `${AS_OWNER}\nas_owner tar -xPp --backup=numbered -f -`;

const POSTGRESQL_CHECK = `${HAS_DATA.postgresql}
[ -x "$bin/pg_basebackup" ] ||
  refuse "there is no \\"$bin/pg_basebackup\\": install the package postgresql, in the same version"
id "$user" >/dev/null 2>&1 || refuse "create the user $user"
! has_data "$data" ||
  refuse "\\"$data\\" holds a database with data: stop its server, and delete or rename that directory"`;

/** Only a directory of PostgreSQL's own has neighbours that belong to the configuration. */
const POSTGRESQL_FILES = `
setting() { eval "runuser -u \\"\\$user\\" -- \\"\\$bin/postgres\\" -C $1 -D \\"\\$home\\" $options"; }
main=$(setting config_file); hba=$(setting hba_file); ident=$(setting ident_file)
set -- "$main" "$hba" "$ident" "$data/postgresql.auto.conf" "$(getent passwd "$user" | cut -d : -f 6)/.pgpass"
folder=$(dirname "$main")
case $folder in /etc/postgresql/* | "$home") set -- "$@" "$folder/conf.d" "$folder/start.conf" ;; esac`;

const POSTGRESQL_STOP = `
control() { runuser -u "$user" -- "$bin/pg_ctl" -D "$data" -s "$@"; }
! control status >/dev/null 2>&1 || control -w -m fast stop`;

const SET_ASIDE = `${DATA_WORKER}
data_worker clear-data "$data" "$user" ".before-pentad.$(date -u +%FT%H%M%SZ)"`;

/** As on the hosts that `protect` has set up, which is what a shared configuration shows. */
const MASK = `
[ -z "$unit" ] || [ ! -d /run/systemd/system ] ||
  { systemctl -q disable --now "$unit"; systemctl reset-failed "$unit" || :; systemctl -q mask "$unit"; } >&2`;

const POSTGRESQL_CLEAR = `${DATA_WORKER}
${AS_USER}
if [ -e "$data/PG_VERSION" ]; then ${SET_ASIDE}; fi
data_worker assign-directory "$data" "$user"; as_user chmod 700 "$data"`;

const REDIS_CHECK = `${HAS_DATA.redis}
[ -x "$bin" ] || refuse "there is no \\"$bin\\": install the package redis-server"
folder=$(sed -n 's/^dir  *//p' "$config" 2>/dev/null | tail -n 1 | tr -d '"')
folder=\${folder:-/var/lib/redis}
has_keys() {
  "$client" -p "$port" info keyspace 2>/dev/null | grep -q '^db' || has_data "$folder"
}
! has_keys || refuse "its Redis has data: stop the server, and move the files in \\"$folder\\" away"`;

const REDIS_STOP = `
[ "$config" != /etc/redis/redis.conf ] || [ ! -d /run/systemd/system ] ||
  systemctl disable --now redis-server >&2`;

/** A copy that the administrator has made may stay. mariadb-backup leaves one of these files in it. */
const MARIADB_CHECK = `${HAS_DATA.mariadb}
command -v mariadbd >/dev/null && command -v mbstream >/dev/null ||
  refuse "install the packages mariadb-server and mariadb-backup"
is_copy() { [ -e "$data/mariadb_backup_binlog_info" ] || [ -e "$data/xtrabackup_binlog_info" ]; }
is_copy || ! has_data "$data" ||
  refuse "\\"$data\\" holds a database with data: stop its server, and move its files away"`;

const MARIADB_FILES = `
set -- "$config"
[ "$config" != /etc/mysql/my.cnf ] || set -- /etc/mysql/conf.d /etc/mysql/mariadb.conf.d`;

const MARIADB_STOP = `${END_SERVER}
! is_copy || { cat >/dev/null; exit 0; }
[ "$config" != /etc/mysql/my.cnf ] || [ ! -d /run/systemd/system ] ||
  systemctl disable --now mariadb >&2
end_server "$pid" mariadbd TERM`;

export function databaseScripts({ engine, parameters }: DatabaseNeed): DatabaseScripts {
  switch (engine) {
    case "postgresql":
      return postgresqlScripts(parameters);
    case "redis":
      return redisScripts(parameters);
    case "mariadb":
      return mariadbScripts(parameters);
  }
}

function mariadbScripts(parameters: DatabaseNeed["parameters"]): DatabaseScripts {
  const { datadir: data = "/var/lib/mysql", config = "/etc/mysql/my.cnf" } = parameters;
  const { pid = "/var/run/mysqld/mysqld.pid", user = "mysql" } = parameters;
  const values = { data, config, home: config, user, pid, unit: findPackageUnit(parameters) ?? "" };
  return {
    check: script(values, MARIADB_CHECK),
    setUp: {
      pack: script(values, MARIADB_FILES, PACK),
      unpack: script(values, MARIADB_CHECK, MARIADB_STOP, MARIADB_CHECK, MASK, SET_ASIDE, UNPACK),
    },
  };
}

function postgresqlScripts(parameters: DatabaseNeed["parameters"]): DatabaseScripts {
  const { system_user: user = "", bindir: bin = "", pgdata: home = "" } = parameters;
  const { datadir: data = home, start_opts: options = "" } = parameters;
  const values = { user, bin, home, data, options, unit: findPackageUnit(parameters) ?? "" };
  return {
    check: script(values, POSTGRESQL_CHECK),
    setUp: {
      pack: script(values, POSTGRESQL_FILES, PACK),
      // The first check spares a server with data. The second sees what was written meanwhile.
      unpack: script(
        values,
        POSTGRESQL_CHECK,
        POSTGRESQL_STOP,
        POSTGRESQL_CHECK,
        MASK,
        POSTGRESQL_CLEAR,
        UNPACK,
      ),
    },
  };
}

function redisScripts(parameters: DatabaseNeed["parameters"]): DatabaseScripts {
  const { bin = "/usr/bin/redis-server", client_bin: client = "/usr/bin/redis-cli" } = parameters;
  const { config = "/etc/redis/redis.conf", port = "6379", user = "redis" } = parameters;
  const values = {
    bin,
    client,
    config,
    home: config,
    user,
    port,
    unit: findPackageUnit(parameters) ?? "",
  };
  return {
    check: script(values, REDIS_CHECK),
    setUp: {
      pack: script(
        { ...values, files: parameters.shared_config || config },
        'set -- "$files"',
        PACK,
      ),
      unpack: script(values, REDIS_CHECK, REDIS_STOP, MASK, UNPACK),
    },
  };
}

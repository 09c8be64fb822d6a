/** What the daemon, the agent and `protect` share to log in to MariaDB, and to examine it. @module */

export const AGENT_ACCOUNT = "pentad_agent";
/** The account that `protect` creates for the follower. */
export const REPLICATION_ACCOUNT = "pentad_replication";
/** The password of {@link AGENT_ACCOUNT} lies next to the PID file. Its prefix is a version. */
export const PASSWORD_SUFFIX = ".pentad";
export const PASSWORD_PATTERN = "pentad1-[0-9a-f]{32}";
/** The file in the data directory that says whether the copies are known to be equal. */
export const COPY_STATE_FILE = ".pentad-compared";

/**
 * `sql OPTION...` runs the client on `$socket`, with the first login that has all privileges. The
 * account `mysql` is part of every installation, and needs no password when root has got one.
 */
export const MARIADB_LOGIN = `
sql_as() (
  login=$1 client=\${client:-mariadb}; shift
  set -- --protocol=socket -h localhost -S "$socket" -BN "$@"
  case $login in
  agent) MYSQL_PWD=$(grep -Exs -m 1 '${PASSWORD_PATTERN}' "\${pid_file-}${PASSWORD_SUFFIX}") &&
    export MYSQL_PWD && "$client" --no-defaults -u ${AGENT_ACCOUNT} "$@" ;;
  admin) "$client" --no-defaults -u "\${admin:-root}" "$@" ;;
  owner) owner=\${user:-mysql}
    setpriv --reuid "$owner" --regid "$(id -g "$owner")" --init-groups "$client" --no-defaults -u "$owner" "$@" ;;
  *) "$client" --defaults-file="$login" "$@" ;;
  esac
)
sql() (
  for login in agent admin owner ~root/.my.cnf /etc/mysql/debian.cnf; do
    sql_as "$login" -e 'show grants' </dev/null 2>/dev/null |
      grep -q '^GRANT ALL PRIVILEGES ON \\*\\.\\* .*GRANT OPTION' || continue
    sql_as "$login" "$@"; exit
  done
  echo "root cannot log in to MariaDB: put the lines [client] and password=PASSWORD into" ~root/.my.cnf >&2
  exit 1
)`;

/**
 * Lists the options with which `mariadbd --help` knows the settings of the installed plugins: `word`.
 * It cannot read their table by itself once the running server has changed that.
 */
export const HELP_OPTIONS = `select '--datadir=/nonexistent' as word
  union select concat('--plugin-load-add=', dl) from mysql.plugin`;

/** Lists the users' tables whose engines have no transactions: `name`, `engine`. */
export const NON_TRANSACTIONAL_TABLES =
  `select concat(table_schema, '.', table_name) as name, engine as engine
  from information_schema.tables where engine in ('MEMORY', 'MyISAM', 'Aria', 'CSV', 'ARCHIVE')
  and table_schema not in ('mysql', 'sys', 'information_schema', 'performance_schema')
  order by engine <> 'MEMORY', 1`;

/** Lists the accounts and roles that `read_only` does not stop, apart from the package's: `name`. */
export const UNRESTRICTED_ACCOUNTS = `select grantee as name from information_schema.user_privileges
  where privilege_type = 'READ_ONLY ADMIN' and grantee not rlike
    '^.(root|mysql|debian-sys-maint|${AGENT_ACCOUNT}).@.(localhost|127.0.0.1|::1).$'
  union select quote(user) collate utf8mb3_general_ci from mysql.global_priv
  where host = '' and cast(json_value(priv, '$.access') as unsigned) >> 33 & 1
  order by 1`;

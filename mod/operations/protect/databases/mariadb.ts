/** MariaDB, as Debian's package `mariadb-server` installs it. Pure. @module */
import { HAS_DATA } from "../../../base/shell/database_functions.ts";
import {
  AGENT_ACCOUNT,
  COPY_STATE_FILE,
  HELP_OPTIONS,
  MARIADB_LOGIN,
  NON_TRANSACTIONAL_TABLES,
  PASSWORD_SUFFIX,
  UNRESTRICTED_ACCOUNTS,
} from "../../../base/shell/mariadb.ts";
import { ACCOUNT, type DatabaseEngine } from "./engine.ts";

const DROP_IN = "mariadb.conf.d/99-pentad.cnf";
const CREDENTIALS = "pentad.credentials";

const SQL = `${MARIADB_LOGIN}
option() { my_print_defaults --mysqld | sed -n "s/^--$1=//p" | tail -n 1; }`;

const ACCOUNTS = `select concat(quote(user), '@', quote(host)) from mysql.user
  where is_role = 'N' and user not in ('mariadb.sys', '${ACCOUNT}', '${AGENT_ACCOUNT}')`;
const IS_LOCAL = "host in ('localhost', '127.0.0.1', '::1')";

const INSPECT = `${SQL}
flags opens
must_have mariadbd mariadb-server
must_run mariadb
socket=$(option socket); socket=\${socket:-/run/mysqld/mysqld.sock}
sql -e 'do 0' || exit
value() { sql -e "select $1"; }
[ -z "$(sql -e 'show all slaves status')" ] ||
  refuse "this server is a replica: run pentad protect on the host that writes"
[ "$(value @@wsrep_on)" = 0 ] || refuse "this server belongs to a Galera cluster, which protects it already"
bad=$(my_print_defaults --mysqld | sed 's/^--//; s/=.*//; y/-/_/' | grep -Ex -m 1 \\
  -e '(binlog|replicate)_(wild_)?(do|ignore|rewrite)_\\w+' -e 'log_bin_index|skip_grant_tables' \\
  -e 'innodb_(data_home_dir|log_group_home_dir|undo_directory)|aria_log_dir_path' || :)
[ -z "$bad" ] || refuse "pentad cannot replicate a server with $bad: remove that from its configuration in /etc/mysql"
data=$(value @@datadir); data=\${data%/}
must_own mysql "$data"
outside=$(find "$data/" -maxdepth 2 \\( -name '*.isl' -o -type l \\) | head -n 1)
[ -z "$outside" ] || refuse "$outside leads to data outside $data, which pentad cannot copy: move it inside"
case $(value "if(@@skip_networking, 'none', coalesce(@@bind_address, ''))") in
'' | '*' | 0.0.0.0 | ::) ;;
*)
  open=$(sql -e "${ACCOUNTS} and not ${IS_LOCAL}
    and plugin in ('', 'mysql_native_password') and authentication_string = '' limit 1")
  [ -z "$open" ] ||
    refuse "$open could log in from other hosts without a password: run ALTER USER $open IDENTIFIED BY 'a password'"
  fact opens yes ;;
esac
port=$(value @@port); [ "$port" != 0 ] || port=3306
fact unit mariadb; fact boot_unit mariadb; fact config /etc/mysql; fact owner root; fact user mysql
fact data "$data"; fact size "$(size_of "$data")"; fact port "$port"
fact socket "$socket"; fact pid_file "$(value @@pid_file)"; fact logs "$(value @@log_bin)"
fact packages "$(installed mariadb-server 'mariadb-plugin-*')"
fact files "$(my_print_defaults --mysqld | sed -En 's#^--(ssl.(ca|cert|key)|file.key.management.filename)=/#/#p' |
  grep -v ^/etc/mysql/ || :)"
fact log "$(option 'log[-_]error' | grep ^/ || :)"
fact tables "$(sql -e "${NON_TRANSACTIONAL_TABLES} limit 5")"
fact unrestricted "$(sql -e "${UNRESTRICTED_ACCOUNTS} limit 5")"
fact settings "$(value "lower(variable_name) from information_schema.system_variables
  where global_value_origin = 'SQL' and global_value <> coalesce(default_value, '') order by 1 limit 20")"
fact local_accounts "$(sql -e "${ACCOUNTS} and ${IS_LOCAL} and user not in ('root', 'mysql', 'debian-sys-maint')
  and user not in (select user from mysql.user where not ${IS_LOCAL}) limit 5")"`;

/**
 * The server gets only the hash of the secret. With a binary log, it would refuse new functions and
 * triggers from ordinary users, unless it trusts them as before.
 *
 * The binary log stays on after `unprotect`, because a server that has crashed needs it to recover.
 * That recovery rolls back every commit that the log lacks, so the log must be flushed with each one.
 */
const FUNCTIONS = `${HAS_DATA.mariadb}
${SQL}
check_host() { need_file /usr/bin/mariadb-backup mariadb-backup; }
check_start() {
  more=$(sql -e "${HELP_OPTIONS}" 2>/dev/null) || :
  why=$(mariadbd --user="$user" $more --help --verbose 2>&1 >/dev/null) && return
  printf '%s\\n' "$why" | grep -Eo -m 1 '(\\[ERROR]|^error:).*' >&2; return 1
}
holds_data() {
  own=$(option datadir 2>/dev/null)
  has_data "$data" || has_data "\${own:-/var/lib/mysql}"
}
set_up() {
  save_state
  secret=$(new_secret)
  printf '${ACCOUNT}:%s\\n' "$secret" | put ${CREDENTIALS} 600
  hash=$(printf %s "$secret" | sha1sum | cut -c 1-40 | tr a-f A-F | basenc -d --base16 | sha1sum |
    cut -c 1-40 | tr a-f A-F)
  printf '%s\\n' "set sql_log_bin = 0, @strict = @@strict_password_validation;" \\
    "set global strict_password_validation = 0;" \\
    "create or replace user ${ACCOUNT}@'%' identified by password '*$hash';" \\
    "set global strict_password_validation = @strict;" \\
    "grant replication slave, slave monitor on *.* to ${ACCOUNT}@'%';" | sql
}
configure() {
  {
    if [ -e "$config/${DROP_IN}" ]; then cat "$config/${DROP_IN}"
    else printf '%s\\n' '# Written by pentad protect.' '[mariadbd]'; fi
    [ -z "$opens" ] || printf '%s\\n' 'bind_address = *' 'skip_networking = 0'
    [ "$logs" = 1 ] || printf '%s\\n' 'log_bin = mysql-bin' 'log_bin_trust_function_creators = 1'
  } | awk '!seen[$0]++' | put ${DROP_IN} 644
  [ -z "$opens" ] || [ "$(option 'bind[-_]address')" = '*' ] ||
    fail "another file overrides the bind_address in $config/${DROP_IN}: remove that line"
}
make_plain() {
  if grep -qs '^log_bin =' "$config/${DROP_IN}" && ! grep -q '^sync_binlog' "$config/${DROP_IN}"; then
    { awk 1 "$config/${DROP_IN}"; echo 'sync_binlog = 1'; } | put ${DROP_IN} 644
  fi
  rm -f "$config/${CREDENTIALS}"; as_user rm -f "$data/master.info" "$data/${COPY_STATE_FILE}"
}
is_plain() { :; }
boot() { :; }
drop_account() {
  sql -e "set sql_log_bin = 0; drop table if exists mysql.pentad_position;
    drop user if exists ${ACCOUNT}@'%', ${AGENT_ACCOUNT}@localhost"
  as_user rm -f "$pid_file${PASSWORD_SUFFIX}" "$pid_file.sql"
}`;

export const MARIADB: DatabaseEngine = {
  engine: "mariadb",
  names: /^(mariadb|mariadb-server|mysql)$/,
  signal: "TERM",
  inspect: INSPECT,
  functions: FUNCTIONS,
  parameters: ({ config, data, socket = "", port, pid_file: pid, log }) => ({
    client_binary: "mariadb",
    datadir: data,
    socket,
    pid,
    ...log && { log },
    replication_port: port,
    credentials_file: `${config}/${CREDENTIALS}`,
  }),
  describe: ({ config, local_accounts: local, tables, unrestricted, settings }) => [
    `pentad adds the users ${ACCOUNT} and ${AGENT_ACCOUNT}, and ${config}/${DROP_IN}`,
    ...splitList(tables).map((line) => line.split("\t")).map(([name, engine]) =>
      engine === "MEMORY"
        ? `the restart empties the MEMORY table ${name}, and so can any move`
        : `a node needs a new copy after each crash until you convert the ${engine} table ${name} to InnoDB`
    ),
    ...splitList(unrestricted).map((account) =>
      `${account} can write to the follower, so the database is not protected until you run ` +
      `REVOKE READ_ONLY ADMIN ON *.* FROM ${account}`
    ),
    ...splitList(settings).map((name) =>
      `the restart undoes SET GLOBAL ${name}, unless ${config} has the same value`
    ),
    ...splitList(local).map((account) =>
      `${account} cannot log in through the address until you run ` +
      `RENAME USER ${account} TO ${account.replace(/@'[^']*'$/, "@'%'")}`
    ),
  ],
};

function splitList(fact = ""): readonly string[] {
  return fact.split("\n").filter((item) => item !== "");
}

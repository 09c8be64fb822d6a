/** MariaDB, as Debian's package `mariadb-server` installs it. Pure. @module */
import { HAS_DATA } from "../../../base/shell/database_functions.ts";
import { ACCOUNT, type DatabaseEngine } from "./engine.ts";

const DROP_IN = "mariadb.conf.d/99-pentad.cnf";
const CREDENTIALS = "pentad.credentials";

/** Logs in as the agent does, which ignores a password in root's own files. */
const SQL = `sql() { mariadb --no-defaults -S "$socket" -u root -BN "$@"; }
option() { my_print_defaults --mysqld | sed -n "s/^--$1=//p" | tail -n 1; }`;

const ACCOUNTS = `select concat(quote(user), '@', quote(host)) from mysql.user
  where is_role = 'N' and user not in ('mariadb.sys', '${ACCOUNT}')`;
const IS_LOCAL = "host in ('localhost', '127.0.0.1', '::1')";

const INSPECT = `${SQL}
flags opens
command -v mariadbd >/dev/null || refuse "the package mariadb-server is not installed on this host"
must_run mariadb
socket=$(option socket); socket=\${socket:-/run/mysqld/mysqld.sock}
sql -e 'do 0' 2>/dev/null ||
  refuse "root cannot log in without a password: run ALTER USER root@localhost IDENTIFIED VIA" \\
      "unix_socket OR mysql_native_password USING PASSWORD('its password')"
value() { sql -e "select $1"; }
[ -z "$(sql -e 'show all slaves status')" ] ||
  refuse "this server is a replica: run pentad protect on the host that writes"
[ "$(value @@wsrep_on)" = 0 ] || refuse "this server belongs to a Galera cluster, which protects it already"
bad=$(my_print_defaults --mysqld | sed 's/^--//; s/=.*//; y/-/_/' | grep -Ex -m 1 \\
  -e '(binlog|replicate)_(wild_)?(do|ignore|rewrite)_\\w+' -e 'log_bin_index|skip_grant_tables' \\
  -e 'innodb_(data_home_dir|log_group_home_dir|undo_directory)|aria_log_dir_path' || :)
[ -z "$bad" ] || refuse "pentad cannot replicate a server with $bad: remove that from its configuration in /etc/mysql"
data=$(value @@datadir); data=\${data%/}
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
fact local_accounts "$(sql -e "${ACCOUNTS} and ${IS_LOCAL} and user not in ('root', 'mysql', 'debian-sys-maint')
  and user not in (select user from mysql.user where not ${IS_LOCAL}) limit 5")"`;

/**
 * The server gets only the hash of the secret. With a binary log, it would refuse new functions and
 * triggers from ordinary users, unless it trusts them as before.
 *
 * The binary log stays on after `unprotect`, because a server that has crashed needs it to recover.
 */
const FUNCTIONS = `${HAS_DATA.mariadb}
${SQL}
check_host() {
  need_file /usr/lib/ocf/resource.d/heartbeat/mariadb resource-agents
  need_file /usr/bin/mariadb-backup mariadb-backup
  need_file /usr/bin/bc bc
}
check_standby() { each "$files" need_copy_of; }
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
  printf '%s\\n' "set sql_log_bin = 0;" \\
    "create or replace user ${ACCOUNT}@'%' identified by password '*$hash';" \\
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
make_plain() { rm -f "$config/${CREDENTIALS}" "$data/master.info"; }
is_plain() { :; }
boot() { :; }
drop_account() {
  sql -e "set sql_log_bin = 0; drop user if exists ${ACCOUNT}@'%'; drop table if exists mysql.pentad_position"
}`;

export const MARIADB: DatabaseEngine = {
  engine: "mariadb",
  names: /^(mariadb|mariadb-server|mysql)$/,
  signal: "TERM",
  inspect: INSPECT,
  functions: FUNCTIONS,
  parameters: ({ config, data, socket = "", port, pid_file: pid }) => ({
    client_binary: "mariadb",
    datadir: data,
    socket,
    pid,
    replication_port: port,
    credentials_file: `${config}/${CREDENTIALS}`,
  }),
  describe: ({ config, local_accounts: local = "" }) => [
    `pentad adds the user ${ACCOUNT}, and ${config}/${DROP_IN}`,
    ...local.split("\n").filter((account) => account !== "").map((account) =>
      `${account} cannot log in through the address until you run ` +
      `RENAME USER ${account} TO ${account.replace(/@'[^']*'$/, "@'%'")}`
    ),
  ],
};

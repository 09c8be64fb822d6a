/** PostgreSQL, as Debian's package `postgresql` installs it. Pure. @module */
import {
  DAEMON_ACCOUNT,
  REPLICATION_ACCOUNT,
  REPLICATION_GRANTS,
  REPLICATION_RULE,
  RULE_MARK as MARK,
} from "../../../base/postgresql/accounts.ts";
import { HAS_DATA } from "../../../base/shell/database_functions.ts";
import { NEWEST_TIMELINE } from "../../../base/postgresql/timeline.ts";
import {
  UNLOGGED_SAVED,
  UNLOGGED_TABLES,
  UNUSED_COUNTER,
} from "../../../base/postgresql/unlogged_tables.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { ACCOUNT, type DatabaseEngine } from "./engine.ts";

const DROP_IN = "conf.d/pentad.conf";
const PASSFILE = REPLICATION_ACCOUNT.passfile;
const DAEMON = DAEMON_ACCOUNT.role;

/** A backup of a writer has the names of its followers, for which each commit would wait. */
const NO_FOLLOWERS = "-o --synchronous_standby_names= ";

/** Marks the settings of {@link KEEP_NEWEST_TIMELINE}. */
const UNTIL_RECOVERED = "pentad-until-recovered";

/** A rule that lets anybody in from another host. It is harmless until the server listens there. */
const OPEN_RULE = `select min(line_number) from pg_hba_file_rules where type like 'host%'
  and auth_method in ('trust', 'ident') and address !~ '^(127[.]|::1$|localhost$|samehost$)'`;

const LOCALES = `select datcollate from pg_database union select datctype from pg_database
  union select setting from pg_settings where name like 'lc\\_%'`;

const UNLOGGED = `select format('%I.%s', current_database(), oid::regclass) from pg_class
  where relpersistence = 'u' and relkind = 'r' order by 1 limit 5`;

const INSPECT = `
flags opens is_local
must_have pg_lsclusters postgresql
case $1 in *@*) wanted=\${1#*@} ;; *) wanted= ;; esac
heir=$(pg_lsclusters -h | awk -v port="\${2:-}" '$3 == port && $4 ~ /^online/ { print $1 "-" $2; exit }')
wanted=\${heir:-$wanted}
found=$(pg_lsclusters -h | awk -v wanted="$wanted" '
  wanted == "" ? $4 ~ /^online/ : $1 "-" $2 == wanted { print $1, $2, $3, $5 }')
[ -n "$found" ] || refuse "no such cluster of PostgreSQL runs on this host: see pg_lsclusters"
set -- $found
[ $# = 4 ] || refuse "several clusters of PostgreSQL run here: name one, as in postgresql@$1-$2"
version=$1 cluster=$2 port=$3 user=$4
[ "$(id -u "$user" 2>/dev/null)" != 0 ] ||
  refuse "the data of the cluster $version/$cluster belongs to root: change its owner"
unit=postgresql@$version-$cluster config=/etc/postgresql/$version/$cluster
must_run "$unit"
[ "$version" -ge 13 ] || refuse "PostgreSQL $version is too old: run pg_upgradecluster $version $cluster"
sql() { runuser -u "$user" -- psql --cluster "$version/$cluster" -XAtqw -d postgres -c "$1"; }
[ ! -e "$(pg_conftool -s "$version" "$cluster" show data_directory)/recovery.signal" ] ||
  refuse "its recovery has not finished: wait for that, or end it with SELECT pg_promote()"
sql "" 2>/dev/null ||
  refuse "the user $user cannot log in to the database postgres without a password:" \\
      "add \\"local all $user peer\\" at the top of $config/pg_hba.conf"
[ "$(sql 'select pg_is_in_recovery()')" = f ] ||
  refuse "this server is a standby: run pentad protect on the host that writes"
require() {
  sql "show $1" | grep -Eqx "$2" ||
    refuse "$1 is \\"$(sql "show $1")\\", with which a standby cannot take over:" \\
      "run pg_conftool $version $cluster set $1 $3, and restart the server"
}
require fsync on on
require synchronous_commit 'on|remote_apply' on
require wal_level 'replica|logical' replica
require max_wal_senders '[3-9]|[0-9]{2,}' 10
require max_replication_slots '[1-9][0-9]*' 10
require synchronous_standby_names '' "''"
for setting in hba_file ident_file; do
  [ "$(dirname "$(sql "show $setting")")" = "$config" ] || refuse "move its $setting into $config"
done
fixed=$(sql "select min(name) from pg_file_settings where sourcefile like '%/postgresql.auto.conf'
  and (name = 'listen_addresses' and setting <> '*' or name = 'wal_log_hints' and setting <> 'on')")
[ -z "$fixed" ] || refuse "pentad has to change $fixed: first run ALTER SYSTEM RESET $fixed"
target=$(sql "select min(name || ' from ' || sourcefile) from pg_file_settings
  where name ~ '^recovery_target' and setting !~ '^(|latest)\\$' and sourcefile !~ '/postgresql.auto.conf'")
[ -z "$target" ] || refuse "a standby would stop at the target of an earlier recovery: remove $target"
listens=$(sql 'show listen_addresses')
if [ "$listens" != '*' ]; then
  line=$(sql "${OPEN_RULE.replaceAll("$", "\\$")}")
  [ -z "$line" ] ||
    refuse "line $line of $config/pg_hba.conf would let other hosts in without a password:" \\
      "change its method to scram-sha-256"
  fact opens yes
fi
printf '%s\\n' "$listens" | tr , '\\n' | grep -Evq '^ *(localhost|127\\.[0-9.]+|::1|) *$' || fact is_local yes
data=$(sql 'show data_directory'); must_own "$user" "$data"
socket=$(sql 'show unix_socket_directories' | cut -d , -f 1)
[ -d "$socket" ] || refuse "the server has no socket: set unix_socket_directories to /var/run/postgresql"
unlogged=$(sql "select datname from pg_database where datallowconn" | while IFS= read -r database; do
  PGDATABASE=$database runuser -u "$user" -- "/usr/lib/postgresql/$version/bin/psql" -XAtqw \\
    -h "$socket" -p "$port" -c "${UNLOGGED}" || :
done | sed 5q)
if [ -n "$unlogged" ]; then
  sql checkpoint
  LC_ALL=C "/usr/lib/postgresql/$version/bin/pg_controldata" "$data" | grep -Eq '${UNUSED_COUNTER}' ||
    refuse "unlogged tables would be emptied, because one has had a GiST index:" \\
      "run ALTER TABLE ... SET LOGGED for" "$(printf %s "$unlogged" | tr '\\n' ' ')"
fi
fact unlogged "$unlogged"
fact slots "$(sql "select slot_name from pg_replication_slots where not temporary order by 1 limit 5")"
fact unit "$unit"; fact boot_unit postgresql; fact config "$config"; fact owner "$user"; fact user "$user"
fact version "$version"; fact cluster "$cluster"; fact port "$port"; fact socket "$socket"
fact data "$data"; fact pid_file "$data/postmaster.pid"; fact size "$(size_of "$data")"
fact hba "$(basename "$(sql 'show hba_file')")"
fact packages "$(installed "postgresql-$version" "postgresql-$version-*" "postgresql-pl*-$version")"
fact locales "$(sql "${LOCALES}")"
fact tablespaces "$(sql "select pg_tablespace_location(oid) from pg_tablespace" | grep ^/ || :)"
fact files "$(sql "select setting from pg_settings where name ~ '^ssl_.*_file' and setting like '/%'
  and current_setting('ssl')::bool and not starts_with(setting, '$config/')")"`;

/** Ends the recovery of a stopped server, which would otherwise empty its unlogged tables at its start. */
const KEEP_UNLOGGED = `bin=$1; cd "$2"
"$bin/pg_controldata" . >/dev/null 2>&1 || exit 0
${UNLOGGED_TABLES}
save_unlogged
if [ -e ${UNLOGGED_SAVED} ]; then
  restore_unlogged
  "$bin/postgres" --single -D "$3" template1 </dev/null >/dev/null 2>&1 || :
fi
discard_unlogged`;

/**
 * Without a signal file, a server replays only up to the timeline that its control file names. A
 * follower that was killed soon after a change of writer would thereby lose every commit since. So
 * its next start is an archive recovery of its own log, which removes these settings when it ends.
 */
export const KEEP_NEWEST_TIMELINE = `cd "$2"
newest=$(ls pg_wal | ${NEWEST_TIMELINE})
if control=$(LC_ALL=C "$1/pg_controldata" . 2>/dev/null); then
  echo "$control" | grep -Eq 'state: +(in archive|shut down in) recovery' || exit 0
fi
known=$(echo "$control" | sed -En "s/^.*'s (TimeLineID|timeline): *//p" | sort -n | tail -n 1)
[ $((0x0$newest)) -gt "\${known:-1}" ] || exit 0
sed 's/$/ # ${UNTIL_RECOVERED}/' >>postgresql.auto.conf <<END
restore_command = 'false'
recovery_target_timeline = $((0x0$newest))
recovery_end_command = 'sed -i /${UNTIL_RECOVERED}/d postgresql.auto.conf'
END
touch recovery.signal; sync -f .`;

/** Also calls off a recovery of {@link KEEP_NEWEST_TIMELINE}, which could not start without its settings. */
export const FORGET_ROLE = `cd "$1"
! grep -q ${UNTIL_RECOVERED} postgresql.auto.conf || rm -f recovery.signal
sed -Ei -e "/^(primary_conninfo|synchronous_standby_names|recovery_target\\\\w*)\\\\b/d" \\
  -e "/^# Recovery settings generated by/,\\$ { /^(# Recovery settings|restore_command)/d }" \\
  -e /${UNTIL_RECOVERED}/d postgresql.auto.conf
rm -f standby.signal pentad-archive.json; sync -f .`;

/**
 * psql's `\\password` sends only a hash, so the secret reaches no log. It reads from its input if it
 * has no terminal. Before version 15, only a superuser may make the checkpoint that a rewind needs.
 *
 * A client of the address no longer comes from the loopback network. So if the server knew no other
 * clients, each rule for those is repeated for the address's network, always with a password.
 */
const FUNCTIONS = `${HAS_DATA.postgresql}
bin=/usr/lib/postgresql/$version/bin
sql() {
  PGOPTIONS="-c default_transaction_read_only=off -c statement_timeout=0" \\
    setsid -w runuser -u "$user" -- "$bin/psql" -XAtqw -v ON_ERROR_STOP=1 -h "$socket" -p "$port" -d postgres "$@"
}
setting() { runuser -u "$user" -- "$bin/postgres" -D "$config" -C "$1"; }
has_account() { [ -n "$(sql -c "select 1 from pg_roles where rolname = '${ACCOUNT}'")" ]; }
need_tablespace() {
  if [ ! -d "$1" ]; then lack "the tablespace $1 is missing" "run install -d -o $user -m 700 '$1'"
  elif [ -n "$(ls -A "$1")" ]; then lack "the tablespace $1 is not empty" "move its files elsewhere"; fi
}
log_in() {
  export PGUSER=$user
  ! sql -c "" 2>/dev/null || return 0
  export PGUSER=${DAEMON} PGPASSFILE="$config/${DAEMON_ACCOUNT.passfile}"
  sql -c "" 2>/dev/null
}
check_start() (
  setting port >/dev/null || exit 1
  log_in || exit 0
  why=$(sql -c "select 'line ' || line_number || ': ' || error from pg_hba_file_rules
    where error !~ 'cannot match' limit 1")
  [ -z "$why" ] || fail "$config/$hba, $why"
  for name in $(setting shared_preload_libraries | tr ',"' '  '); do
    case $name$(setting dynamic_library_path) in */*) continue ;; esac
    [ -e "$bin/../lib/\${name%.so}.so" ] || fail "$name in shared_preload_libraries is not installed"
  done
)
check_standby() {
  [ -x "$bin/postgres" ] || return 0
  [ -d "$config" ] || [ "\${former_unit:-$unit}" != "$unit" ] ||
    lack "there is no cluster $version/$cluster" "run pg_createcluster $version $cluster"
  pg_lsclusters -h | while read -r its_version its_name its_port _; do
    its_unit=postgresql@$its_version-$its_name
    [ "$its_port" != "$port" ] || [ "$its_version-$its_name" = "$version-$cluster" ] ||
      [ "$its_unit" = "$former_unit" ] ||
      lack "the cluster $its_version/$its_name uses the port $port" \\
        "run pg_conftool $its_version $its_name set port $((port + 10)) && systemctl try-restart $its_unit"
  done
  each "$tablespaces" need_tablespace
}
holds_data() { has_data "$data" || has_data "$(setting data_directory 2>/dev/null || echo "$data")"; }
set_up() {
  save_state
  secret=$(new_secret)
  printf '*:*:*:${ACCOUNT}:%s\\n' "$secret" | put ${PASSFILE} 600
  has_account || sql -c "create role ${ACCOUNT} login replication"
  printf '%s\\n' "$secret" "$secret" |
    sql -c "set password_encryption = 'scram-sha-256'" -c '\\password ${ACCOUNT}' 2>/dev/null ||
    fail "the password of ${ACCOUNT} cannot be set"
  sql -c "${REPLICATION_GRANTS}"
  if [ "$version" -ge 15 ]; then sql -c "grant pg_checkpoint to ${ACCOUNT}"
  else sql -c "alter role ${ACCOUNT} superuser"; fi
  sql -c checkpoint
}
forget_role() {
  [ ! -e "$data/postgresql.auto.conf" ] ||
    runuser -u "$user" -- sh -ec ${shellWord(FORGET_ROLE)} sh "$data"
}
set_start_option() {
  [ ! -e "$config/pg_ctl.conf" ] || in_config 'cat pg_ctl.conf' |
    sed -E "s/${NO_FOLLOWERS}//; s/^\\s*pg_ctl_options\\s*=\\s*'/&$1/" | put pg_ctl.conf 644
}
hand_over() {
  set_start_option "${NO_FOLLOWERS}"
  systemctl -q --no-reload unmask "$unit"
  systemctl -q --no-reload --runtime add-wants postgresql.service "$unit"
}
replace_former() {
  former=\${former_unit#*@}; set -- "\${former%%-*}" "\${former#*-}"
  if [ "$(pg_conftool -s "$@" show port 2>/dev/null)" = "$port" ]; then
    as_user pg_conftool "$@" set port "$(perl -MPgCommon -e 'print next_free_port')"
  fi
  [ ! -e "$config/postgresql.conf" ] || return 0
  for each in "\${config%/*}" "$config" "/var/lib/postgresql/$version"; do
    data_worker assign-directory "$each" "$user"
  done
}
configure() {
  put ${DROP_IN} 644 <<END
# Written by pentad protect.
listen_addresses = '*'
wal_log_hints = on
primary_conninfo = 'user=${ACCOUNT} passfile=$config/${PASSFILE}'
END
  forget_role
  set_start_option ""
  if [ "$(setting listen_addresses) $(setting wal_log_hints)" != '* on' ] ||
    ! setting primary_conninfo | grep -q ${ACCOUNT}; then
    in_config "cat postgresql.conf; printf '\\\\n%s\\\\n' \\"include_if_exists = '${DROP_IN}'\\"" |
      put postgresql.conf 644
  fi
  rules=$(hba=$hba in_config 'cat "$hba"' | sed '/${ACCOUNT}.*${MARK}$/d')
  {
    echo '${REPLICATION_RULE}'
    printf '%s\\n' "$rules"
    [ -z "$is_local" ] || [ -z "$address" ] || printf '%s\\n' "$rules" | grep -qF " $address " ||
      printf '%s\\n' "$rules" | sed -En '/^\\s*\\w+\\s+replication\\s/d
        s,^(\\s*host[^#]*)\\s(127\\.0\\.0\\.1/32|localhost)\\s+(\\S+).*,\\1 '"$address"' \\3,; T
        / (md5|reject)$/!s/\\S+$/scram-sha-256/; s/$/ ${MARK}/p'
  } | put "$hba" 640
}
make_plain() {
  forget_role
  hba=$hba in_config 'sed -i "/${ACCOUNT}.*${MARK}$/d" "$hba"; rm -f ${PASSFILE}
    [ ! -e ${DROP_IN} ] || sed -i /^primary_conninfo/d ${DROP_IN}'
  if [ ! -e "$data/PG_VERSION" ]; then forget_login
  else
    runuser -u "$user" -- sh -ec ${shellWord(KEEP_NEWEST_TIMELINE)} sh "$bin" "$data"
    runuser -u "$user" -- sh -ec ${shellWord(KEEP_UNLOGGED)} sh "$bin" "$data" "$config"
  fi
}
forget_login() {
  hba=$hba in_config 'sed -i "/${DAEMON}.*${MARK}$/d" "$hba"; rm -f ${DAEMON_ACCOUNT.passfile}'
}
boot() { if [ "$1" = on ]; then echo auto; else echo manual; fi | put start.conf 644; }
is_plain() { [ ! -e "$data/standby.signal" ]; }
drop_account() (
  # A server that is ready and refuses both has lost the roles in an earlier run.
  if log_in || ! "$bin/pg_isready" -q -h "$socket" -p "$port"; then
    ! has_account || sql -c "drop owned by ${ACCOUNT}; drop role ${ACCOUNT}"
    sql -c "select set_config('session_authorization', rolname, false) from pg_roles where oid = 10" \\
      -c "set client_min_messages = error" -c "drop role if exists ${DAEMON}" >/dev/null
  fi
  forget_login
)`;

export const POSTGRESQL: DatabaseEngine = {
  engine: "postgresql",
  names: /^postgres(ql(@\d+-[\w.-]+)?)?$/,
  signal: "INT",
  inspect: INSPECT,
  functions: FUNCTIONS,
  parameters: ({ version, config, data, socket = "", port, user }) => ({
    bindir: `/usr/lib/postgresql/${version}/bin`,
    pgdata: config,
    datadir: data,
    pghost: socket,
    pgport: port,
    system_user: user,
  }),
  describe: ({ config, hba, is_local: isLocal, unlogged, slots }, address) => [
    `pentad adds the roles ${ACCOUNT} and ${DAEMON}, rules for them in ${hba}, and ${config}/${DROP_IN}`,
    ...isLocal && address !== null
      ? [`the roles that may log in from 127.0.0.1 may do so from ${address} too, with a password`]
      : [],
    ...unlogged
      ? [
        `unlogged tables keep their rows now, but every move empties them: ${
          unlogged.replaceAll("\n", ", ")
        }`,
      ]
      : [],
    ...slots
      ? [`replication slots do not move with the writer: ${slots.replaceAll("\n", ", ")}`]
      : [],
  ],
};

/**
 * The built-in agent of PostgreSQL. It has the name and the parameters of `ocf:heartbeat:pgsqlms`
 * (PAF), which need not be installed. The daemon starts and stops the server
 * (`mod/daemon/databases/postgresql/`), so the agent only checks and promotes it.
 *
 * @module
 */

/** The parameters of the agent, with their default values. */
export const POSTGRESQL_DEFAULTS = {
  system_user: "postgres",
  bindir: "/usr/bin",
  pgdata: "/var/lib/pgsql/data",
  pghost: "/var/run/postgresql",
  pgport: "5432",
  start_opts: "",
} as const;

/** `datadir` defaults to `pgdata`. The last two are accepted, and have no effect. */
const MORE_PARAMETERS = ["datadir", "shared_config", "maxlag", "recovery_template"];

const PARAMETERS = [...Object.keys(POSTGRESQL_DEFAULTS), ...MORE_PARAMETERS]
  .map((name) => `<parameter name="${name}"><content type="string"/></parameter>`);

export const POSTGRESQL_METADATA = `<resource-agent name="pgsqlms"><parameters>${
  PARAMETERS.join("")
}</parameters>
<actions><action name="start" timeout="60"/><action name="stop" timeout="60"/>
<action name="monitor" timeout="10" interval="15"/><action name="meta-data" timeout="5"/></actions>
</resource-agent>`;

/** Promotes the server, and waits for that. `pg_promote` would look only ten times a second. */
const PROMOTE = `with recursive wait(is_sent, is_done) as (
    select not pg_is_in_recovery() or pg_promote(false), false
  union all
    select true, not pg_is_in_recovery() from wait
    where case when is_sent and not is_done then pg_sleep(0.002) is not null end
  ) select bool_or(is_done) from wait`;

function valueOf(name: keyof typeof POSTGRESQL_DEFAULTS): string {
  return `\${OCF_RESKEY_${name}:-${POSTGRESQL_DEFAULTS[name]}}`;
}

/**
 * The agent, whose operation is `$1`. `monitor` exits with 8 for the writer, 0 for a follower, and 7
 * if the server is not running. A server that is recovering, or has no connection left, refuses
 * the query. It is not failing, so the file `standby.signal` tells its role.
 */
export const POSTGRESQL_AGENT = `
bin=${valueOf("bindir")}
data=\${OCF_RESKEY_datadir:-${valueOf("pgdata")}}
host=${valueOf("pghost")}
port=${valueOf("pgport")}
as_owner() { runuser -u "${valueOf("system_user")}" -- "$@"; }
sql() { as_owner "$bin/psql" -XAtq -h "$host" -p "$port" -d postgres -c "$1" 2>&1; }
fail() { echo "ocf-exit-reason:$1"; exit 1; }
cd /
case $1 in
meta-data) echo '${POSTGRESQL_METADATA}' ;;
monitor)
  answer=$(sql "select pg_is_in_recovery()")
  case $answer in f) exit 8 ;; t) exit 0 ;; esac
  read -r pid 2>/dev/null <"$data/postmaster.pid" && [ "/proc/$pid/cwd" -ef "$data" ] || exit 7
  [ ! -e "$data/standby.signal" ] || exit 0
  case $answer in *"too many clients"*) exit 8 ;; esac
  fail "$answer" ;;
promote)
  answer=$(sql "${PROMOTE}")
  [ "$answer" = t ] || fail "$answer" ;;
*) exit 3 ;;
esac
`;

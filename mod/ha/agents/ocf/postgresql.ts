/**
 * The built-in agent of PostgreSQL. It has the name and the parameters of `ocf:heartbeat:pgsqlms`
 * (PAF), which need not be installed. The daemon starts and stops the server
 * (`mod/daemon/databases/postgresql/`), so the agent only promotes it.
 *
 * @module
 */
import { UNLOGGED_TABLES } from "../../../base/postgresql/unlogged_tables.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { formatMetadata } from "./built_in.ts";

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

export const POSTGRESQL_METADATA = formatMetadata(
  "pgsqlms",
  [...Object.keys(POSTGRESQL_DEFAULTS), ...MORE_PARAMETERS],
  10,
);

/** Promotes the server without a login, and waits for that. `pg_ctl` would look only ten times a second. */
const PROMOTE = `bin=$1; cd "$2"
${UNLOGGED_TABLES}
read -r pid <postmaster.pid
must_run() {
  read -r _ _ state _ 2>/dev/null <"/proc/$pid/stat" && [ "$state" != Z ] ||
    { echo "the server has stopped"; exit 1; }
}
must_run
if [ -e standby.signal ]; then restore_unlogged; "$bin/pg_ctl" -s -W -D . promote; fi
while [ -e standby.signal ]; do must_run; sleep 0.005; done
show_init_forks
until LC_ALL=C "$bin/pg_controldata" . | grep -q "in production"; do must_run; sleep 0.005; done`;

function valueOf(name: keyof typeof POSTGRESQL_DEFAULTS): string {
  return `\${OCF_RESKEY_${name}:-${POSTGRESQL_DEFAULTS[name]}}`;
}

/** The agent, whose operation is `$1`. */
export const POSTGRESQL_AGENT = `
bin=${valueOf("bindir")}
data=\${OCF_RESKEY_datadir:-${valueOf("pgdata")}}
cd /
case $1 in
meta-data) echo '${POSTGRESQL_METADATA}' ;;
promote)
  why=$(runuser -u "${valueOf("system_user")}" -- sh -ec ${
  shellWord(PROMOTE)
} sh "$bin" "$data" 2>&1) ||
    { echo "ocf-exit-reason:$why"; exit 1; } ;;
*) exit 3 ;;
esac
`;

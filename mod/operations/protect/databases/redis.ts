/** Redis, as Debian's package `redis-server` installs it. Pure. @module */
import { HAS_DATA } from "../../../base/shell/database_functions.ts";
import type { DatabaseEngine } from "./engine.ts";

const FILE = "/etc/redis/redis.conf";
/** Precedes the lines that `unprotect` removes, of which the last is `replicaof`. */
const MARK = "# Added by pentad: no writes until pentad has promoted this server.";

/** The password stays in the environment. Without `-e`, redis-cli takes an error for an answer. */
const CLIENT = `
written() {
  sed -En "s/^\\\\s*$1\\\\s+//Ip" ${FILE} | tail -n 1 | sed -E "s/\\\\s+\\$//; s/^([\\"'])(.*)\\\\1\\$/\\\\2/"
}
ask() (
  password=$(written requirepass) own_port=$(written port)
  [ -z "$password" ] || export REDISCLI_AUTH="$password"
  exec redis-cli -e --raw -p "\${own_port:-6379}" "$@"
)
value() { ask config get "$1" | sed -n 2p; }
info() { ask info | tr -d '\\r' | sed -n "s/^$1://p"; }`;

const INSPECT = `${CLIENT}
flags opens locks logs
[ -e ${FILE} ] || refuse "the package redis-server is not installed on this host"
must_run redis-server
ask config get dir >/dev/null 2>&1 ||
  refuse "the server does not answer CONFIG GET on 127.0.0.1:" \\
      "its port and its requirepass must be in ${FILE}, and CONFIG must not be renamed"
[ "$(info role)" = master ] || refuse "this server is a replica: run pentad protect on the host that writes"
[ "$(info cluster_enabled)" = 0 ] || refuse "this server belongs to a Redis Cluster, which protects it already"
[ -z "$(value aclfile)" ] && ! grep -Eiq '^\\s*user\\s+default\\s' ${FILE} ||
  refuse "the agent can log in only with requirepass: remove aclfile and \\"user default\\" from ${FILE}"
! written requirepass | grep -q '[[:space:]"\\\\'"'"']' ||
  refuse "the agent misreads a password with spaces, quotes or backslashes: change requirepass in ${FILE}"
socket=$(value unixsocket)
case $socket in '' | /run/redis/* | /var/run/redis/*) ;; *) refuse "move its unixsocket into /run/redis" ;; esac
value bind | tr ' ' '\\n' | grep -Eqx -e '-?(\\*|0\\.0\\.0\\.0)' || [ -z "$(value bind)" ] ||
  { opens=yes; fact opens yes; }
if [ -n "\${opens:-}" ]; then
  open=$(ask acl list | awk '$2 != "default" && / on / && / nopass / { print $2; exit }')
  [ -z "$open" ] || refuse "the user $open could log in from other hosts without a password: give it one in ${FILE}"
fi
if [ -z "$(written requirepass)" ] && { [ -n "\${opens:-}" ] || [ "$(value protected-mode)" = yes ]; }; then
  fact locks yes
fi
[ "$(value appendonly) $(value appendfsync)" = 'yes always' ] || fact logs yes
data=$(value dir)
[ "$(stat -c %U "$data")" = redis ] ||
  refuse "its directory $data is not its own: set dir to /var/lib/redis in ${FILE}"
fact unit redis-server; fact boot_unit redis-server; fact config /etc/redis; fact owner redis; fact user redis
fact data "$data"; fact size "$(($(info used_memory) / 512))"; fact port "$(value port)"
fact socket "\${socket##*/}"; fact pid_file /run/redis/redis-server.pid
fact packages "$(installed redis-server 'redis-redisearch')"
fact files "$(sed -En 's#^\\s*(include|loadmodule|tls-[a-z-]*-file)\\s+"?(/[^" *]*)("|\\s|$).*#\\2#Ip' ${FILE} |
  grep -v ^/etc/redis/ || :)"`;

/**
 * Debian's Redis reads no directory of drop-in files, and the agent reads only the main file.
 *
 * With `appendonly yes`, Redis loads nothing but its log. So the running server writes that log
 * before the file says so, and from then on the setting stays, even if all else is undone.
 */
const FUNCTIONS = `${HAS_DATA.redis}
${CLIENT}
append() { { in_config 'cat redis.conf'; echo; cat; } | put redis.conf 640; }
check_host() { need_file /usr/lib/ocf/resource.d/heartbeat/redis resource-agents; }
check_standby() { each "$files" need_copy_of; }
holds_data() {
  has_data "$data" && return
  systemctl -q is-active "$unit" || return 1
  keys=$(ask info keyspace 2>/dev/null) || return 0
  printf %s "$keys" | grep -q ^db
}
set_up() {
  if [ -n "$logs" ] || [ "$(written appendonly)" != yes ]; then
    ask config set appendonly yes >/dev/null
    until [ "$(info aof_rewrite_in_progress)$(info aof_rewrite_scheduled)" = 00 ]; do
      ask ping >/dev/null; sleep 0.1
    done
    [ "$(info aof_enabled) $(info aof_last_bgrewrite_status)" = '1 ok' ] ||
      fail "Redis cannot write its append-only file; see its log"
    [ "$(written appendonly) $(written appendfsync)" = 'yes always' ] ||
      printf '%s\\n' '# Added by pentad: the data survives the failure of all hosts.' \\
        'appendonly yes' 'appendfsync always' | append
  fi
  save_state
}
configure() {
  ! grep -qF '${MARK}' ${FILE} || return 0
  secret=$(written requirepass)
  [ -n "$secret" ] || [ -z "$locks" ] || secret=$(new_secret)
  {
    [ -z "$opens" ] || printf '%s\\n' '# Added by pentad: clients and followers come from other hosts.' 'bind * -::*'
    [ "$(sed -n 's/^\\s*requirepass\\s*//p' ${FILE} | tail -n 1)" = "$secret" ] || printf 'requirepass %s\\n' "$secret"
    echo '${MARK}'
    [ -z "$secret" ] || printf 'masterauth %s\\n' "$secret"
    echo 'replicaof no-such-master 6379'
  } | append
}
make_plain() {
  in_config 'cat redis.conf' | sed -E '/^${MARK}$/d; /^\\s*(replicaof|masterauth|min-replicas-to-write)\\s/d' |
    put redis.conf 640
}
is_plain() { :; }
boot() { :; }
drop_account() { ask function delete pentad >/dev/null 2>&1 || ask del pentad:position >/dev/null; }`;

export const REDIS: DatabaseEngine = {
  engine: "redis",
  names: /^redis(-server)?$/,
  signal: "TERM",
  inspect: INSPECT,
  functions: FUNCTIONS,
  parameters: ({ port, socket }) => ({ config: FILE, port, ...socket && { socket_name: socket } }),
  describe: ({ locks, logs }) => [
    ...logs
      ? ["Redis writes each change to disk at once (appendonly yes, appendfsync always)"]
      : [],
    ...locks
      ? [`Redis gets a password, which local clients need too; grep ^requirepass ${FILE} shows it`]
      : [],
  ],
};

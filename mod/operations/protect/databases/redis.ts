/** Redis, as Debian's package `redis-server` installs it. Pure. @module */
import { HAS_DATA } from "../../../base/shell/database_functions.ts";
import { REDIS_TRIAL, REDIS_TRIAL_TLS } from "../../../base/shell/redis_trial.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { REDIS_ACCOUNTS, REDIS_DEFAULTS } from "../../../ha/mod.ts";
import type { DatabaseEngine } from "./engine.ts";

const FILE = "/etc/redis/redis.conf";
/** Precedes the lines that `unprotect` removes, of which the last is `replicaof`. */
const MARK = "# Added by pentad: no writes until pentad has promoted this server.";

const OWN_ACCOUNTS = `^user (${Object.values(REDIS_ACCOUNTS).join("|")}) `;

/**
 * `lines` prints a file with those that it names. `ask` logs in with `requirepass`, or else as an
 * administrator whose password is spelled out there. The password stays in the environment. Without
 * `-e`, redis-cli takes an error for an answer.
 */
const CLIENT = `
as_redis() { setpriv --reuid redis --regid redis --init-groups "$@"; }
unquote() { sed -E "s/\\\\s+\\$//; s/^([\\"'])(.*)\\\\1\\$/\\\\2/"; }
lines() {
  as_redis sed -En 's/\\r$//; s/^\\s*([a-z][^[:space:]]*)\\s+/\\L\\1 /Ip' "\${1:-${FILE}}" |
  while read -r key rest || [ -n "$key" ]; do
    printf '%s\\n' "$key $rest"
    case $key:\${2:-} in *:....) ;; include:* | aclfile:*)
      for named in $(printf %s "$rest" | unquote); do lines "$named" ".\${2:-}"; done ;;
    esac
  done
}
written() { lines | sed -n "s/^$1\\\\s\\\\+//Ip" | tail -n 1 | unquote; }
ask() (
  password=$(written requirepass) own_port=$(written port) renamed=$(written "rename-command $1")
  verb=\${renamed:-$1}; shift
  cli="redis-cli -e --raw -p \${own_port:-6379}"
  [ -z "$password" ] || export REDISCLI_AUTH="$password"
  admin=$(lines | sed -En '/ on / { / (\\+@all|allcommands)$/ s/^user (\\S+).* >(\\S+).*/\\1 \\2/p }' | head -n 1)
  [ -z "$admin" ] || { export REDISCLI_AUTH="\${admin#* }"; cli="$cli --user \${admin%% *}"; }
  exec $cli "$verb" "$@"
)
value() { ask config get "$1" | sed -n 2p; }
info() { ask info | tr -d '\\r' | sed -n "s/^$1://p"; }`;

const INSPECT = `${CLIENT}
flags opens locks logs tuned
must_have redis-server redis-server
[ -e ${FILE} ] || refuse_foreign redis-server
must_run redis-server
ask config get dir >/dev/null 2>&1 ||
  refuse "the server does not answer CONFIG GET on 127.0.0.1:" \\
      "its port, and its requirepass or a user with >PASSWORD and +@all," \\
      "must be in its files, and CONFIG must not be disabled"
[ "$(info role)" = master ] || refuse "this server is a replica: run pentad protect on the host that writes"
[ "$(info cluster_enabled)" = 0 ] || refuse "this server belongs to a Redis Cluster, which protects it already"
case $(value aclfile) in '' | /etc/redis/*) ;; *) refuse "move its aclfile into /etc/redis" ;; esac
socket=$(value unixsocket)
case $socket in '' | /run/redis/* | /var/run/redis/*) ;; *) refuse "move its unixsocket into /run/redis" ;; esac
value bind | tr ' ' '\\n' | grep -Eqx -e '-?(\\*|0\\.0\\.0\\.0)' || [ -z "$(value bind)" ] ||
  { opens=yes; fact opens yes; }
if [ -n "\${opens:-}" ]; then
  open=$(ask acl list | awk '$2 != "default" && / on / && / nopass / { print $2; exit }')
  [ -z "$open" ] || refuse "the user $open could log in from other hosts without a password: give it one in ${FILE}"
fi
unsaved=$({ lines | sed -n 's/^user /saved /p'; ask acl list || :; } |
  awk '$1 == "saved" { saved[$2] } $1 == "user" && $2 != "default" && !($2 in saved) { print $2; exit }')
[ -z "$unsaved" ] ||
  refuse "the restart would lose the user $unsaved: run CONFIG REWRITE, or ACL SAVE if there is an aclfile"
rules=$(written 'user default')
[ -n "$rules" ] || { [ -z "$(value aclfile)" ] && [ -n "$(written requirepass)" ]; } || rules='on nopass'
if printf '%s\\n' " $rules " | grep -i ' on ' | grep -qi ' nopass ' &&
  { [ -n "\${opens:-}" ] || [ "$(value protected-mode)" = yes ]; }; then
  [ -z "$(value aclfile)" ] && { [ -z "$(written 'user default')" ] || grep -q '^user default .* nopass ' ${FILE}; } ||
    refuse "the user default could log in from other hosts without a password: give it one, or turn it off"
  fact locks yes
fi
! ask info commandstats | grep -Eq '^cmdstat_(config.set|acl.setuser|module.load):' || fact tuned yes
[ "$(value appendonly) $(value appendfsync)" = 'yes always' ] || fact logs yes
data=$(value dir)
[ "$(stat -c %U "$data")" = redis ] ||
  refuse "its directory $data is not its own: set dir to /var/lib/redis in ${FILE}"
fact unit redis-server; fact boot_unit redis-server; fact config /etc/redis; fact owner redis; fact user redis
fact data "$data"; fact size "$(($(info used_memory) / 512))"; fact port "$(value port)"
fact socket "\${socket##*/}"; fact pid_file /run/redis/redis-server.pid
fact packages "$(installed redis-server 'redis-redisearch')"
fact files "$(lines | sed -En 's#^(include|loadmodule|tls-[a-z-]*-file)\\s+"?(/[^" *]*)("|\\s|$).*#\\2#p' |
  grep -v ^/etc/redis/ || :)"`;

/**
 * Debian's Redis reads no directory of drop-in files. CONFIG REWRITE moves lines, and adds those that
 * pentad has set at run time, so `make_plain` goes by their names.
 *
 * With `appendonly yes`, Redis loads nothing but its log. So the running server writes that log
 * before the file says so, and from then on the setting stays, even if all else is undone.
 */
const FUNCTIONS = `${HAS_DATA.redis}
${CLIENT}
append() { { in_config 'cat redis.conf'; echo; cat; } | put redis.conf 640; }
check_start() {
  case $(written tls-port) in '' | 0) tls= ;; *) tls='${REDIS_TRIAL_TLS.join(" ")}' ;; esac
  log=$(as_redis sh -ec ${shellWord(REDIS_TRIAL)} sh redis-server ${FILE} $tls)
  [ -z "$log" ] || fail "$(printf '%s\\n' "$log" | tail -n 2 |
    sed -E "s/^.*>>> '([^ ']*).*/\\\\1:/; s/^[0-9]+:[^#]*# //; s/ '.*'//" | paste -sd ' ')"
}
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
  lock="/^user default / s/ nopass / #$(printf %s "$secret" | sha256sum | cut -c 1-64) /"
  {
    in_config 'cat redis.conf' | sed "\${locks:+$lock}"; echo
    [ -z "$opens" ] || printf '%s\\n' '# Added by pentad: clients and followers come from other hosts.' 'bind * -::*'
    [ "$(written requirepass)" = "$secret" ] || printf 'requirepass %s\\n' "$secret"
    echo '${MARK}'
    case $secret in '' | *[[:space:]\\"\\'\\\\]*) ;; *) printf 'masterauth %s\\n' "$secret" ;; esac
    echo 'replicaof no-such-master 6379'
  } | put redis.conf 640
}
make_plain() {
  own_socket='/^unixsocket "${
  `${REDIS_DEFAULTS.rundir}/${REDIS_DEFAULTS.socket_name}`.replaceAll("/", ".")
}"$/d'
  [ -z "$socket" ] || own_socket=
  in_config 'cat redis.conf' | sed -E -e '/^${MARK}$/d; /${OWN_ACCOUNTS}/d' -e "$own_socket" \\
    -e '/^\\s*(replicaof|master(auth|user)|min-replicas-(to-write|max-lag))\\s/d' | put redis.conf 640
  accounts=$(written aclfile)
  ! grep -Eqs '${OWN_ACCOUNTS}' "$accounts" ||
    as_redis sed -E '/${OWN_ACCOUNTS}/d' "$accounts" | put "$accounts" "$(stat -Lc %a "$accounts")"
}
is_plain() { :; }
boot() { :; }
drop_account() { ask function delete pentad >/dev/null 2>&1 || ask del pentad:position >/dev/null 2>&1 || :; }`;

export const REDIS: DatabaseEngine = {
  engine: "redis",
  names: /^redis(-server)?$/,
  signal: "TERM",
  inspect: INSPECT,
  functions: FUNCTIONS,
  parameters: ({ port, socket }) => ({ config: FILE, port, ...socket && { socket_name: socket } }),
  describe: ({ locks, logs, tuned }) => [
    ...tuned
      ? [
        "the restart undoes what CONFIG SET, ACL SETUSER or MODULE LOAD has changed, unless it is saved",
      ]
      : [],
    ...logs
      ? ["Redis writes each change to disk at once (appendonly yes, appendfsync always)"]
      : [],
    ...locks
      ? [`Redis gets a password, which local clients need too; grep ^requirepass ${FILE} shows it`]
      : [],
  ],
};

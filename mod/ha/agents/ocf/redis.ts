/**
 * The built-in agent of Redis, with the name and the parameters of `ocf:heartbeat:redis`. The daemon
 * runs the server (`mod/daemon/databases/redis/`), so the agent only promotes it.
 *
 * @module
 */
import { type BuiltInAgent, formatMetadata } from "./built_in.ts";

export const REDIS_DEFAULTS = {
  bin: "/usr/bin/redis-server",
  client_bin: "/usr/bin/redis-cli",
  config: "/etc/redis/redis.conf",
  user: "redis",
  rundir: "/var/run/redis",
  pidfile_name: "redis-server.pid",
  socket_name: "redis.sock",
  port: "6379",
} as const;

/** These are accepted, and only the first has an effect. */
const MORE_PARAMETERS = [
  "shared_config",
  "tunnel_host",
  "tunnel_port_map",
  "wait_last_known_master",
];
const MONITOR_SECONDS = 60;

export const REDIS_ACCOUNTS = {
  daemon: "pentad_daemon",
  replication: "pentad_replication",
} as const;

/**
 * Added to the socket's path, names the file with the commands of a promotion. The daemon writes it,
 * because only it knows the login, and what the commands have been renamed to.
 */
export const REDIS_PROMOTION = ".promote";

function expand(name: keyof typeof REDIS_DEFAULTS): string {
  return `\${OCF_RESKEY_${name}:-${REDIS_DEFAULTS[name]}}`;
}

export const REDIS_AGENT: BuiltInAgent = {
  metadata: formatMetadata(
    "redis",
    [...Object.keys(REDIS_DEFAULTS), ...MORE_PARAMETERS],
    MONITOR_SECONDS,
  ),
  script: `[ "$1" = promote ] || exit 3
user=${expand("user")}
cd /
answer=$(setpriv --reuid "$user" --regid "$(id -g "$user")" --init-groups \\
  sh -c 'exec <"$1${REDIS_PROMOTION}"; rm "$1${REDIS_PROMOTION}"; exec "$0" -s "$1"' \\
  "${expand("client_bin")}" "${expand("rundir")}/${expand("socket_name")}" 2>&1)
case $answer in *role:master*) exit 0 ;; esac
echo "ocf-exit-reason:$(printf '%s\\n' "$answer" | grep -vx -m 1 OK)"; exit 1
`,
};

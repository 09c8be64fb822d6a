/** A check of the configuration of Redis, which has no dry run. @module */

/**
 * Starts the server `$@` without its data and its port, and kills it once it is ready. If it exits
 * instead, prints the end of its log. To be run with `sh -e`, as the server's user.
 */
export const REDIS_TRIAL = `scratch=$(mktemp -d); trap 'rm -rf "$scratch"' EXIT
"$@" --daemonize no --supervised no --port 0 --replicaof 127.0.0.1 0 --appendonly no \\
  --logfile '' --loglevel notice --syslog-enabled no \\
  --dir "$scratch" --unixsocket "$scratch/socket" --pidfile "$scratch/pid" >"$scratch/log" 2>&1 &
for _ in $(seq 400); do
  ! grep -qis 'ready to accept' "$scratch/log" || break
  kill -0 $! 2>/dev/null || { tail -n 8 "$scratch/log"; exit; }
  sleep 0.05
done
kill -KILL $!; wait`;

/** Further options for a server with a TLS port. It then loads its certificates without listening. */
export const REDIS_TRIAL_TLS = ["--tls-port", "0", "--tls-replication", "yes"] as const;

/**
 * The commands that print the log of a resource. A child process reads every log, even a plain file,
 * so the daemon never waits for a disk, and a pipe bounds what it holds.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import {
  dataFolder,
  type Engine,
  FIND_ENGINES,
  type LogSource,
  type OcfAction,
} from "../../ha/mod.ts";
import { runPaths } from "../../host/linux/process/run_directory.ts";

/** Which part of a log to print. */
export interface LogRange {
  readonly lines: number;
  readonly follow: boolean;
  /** Seconds since 1970; null for no limit. */
  readonly since: number | null;
}

const PREAMBLE = `count=$1 follow=$2 since=$3; shift 3\n`;

/**
 * `as_owner FILE COMMAND...` becomes a command that reads the file. A service could make its log a
 * link to any file or device. So if a user other than root owns a part of the path, or of the file
 * `$named_in` that the path came from, the command gets only that user's rights.
 *
 * `show FILE` prints a file, after the part that was last rotated out of it. The lines of a file
 * have no times, so `$since` only leaves out a file that has not changed since. The limit on memory
 * ends a program that collects an endless line.
 */
const SHOW = `
ulimit -v 524288
as_owner() {
  user=$(namei --owners -- \${named_in:+"$named_in"} "$1" |
    awk 'length($1) == 1 && $2 != "root" && $2 != "-" { print $2; exit }')
  shift
  [ -n "$user" ] && [ "$(id -u)" = 0 ] || exec "$@"
  if gid=$(id -g -- "$user"); then groups=--init-groups; else gid=65534 groups=--clear-groups; fi
  exec setpriv --reuid "$user" --regid "$gid" $groups -- "$@"
} 2>/dev/null
is_log() (as_owner "$1" test -f "$1" -a -r "$1")
show() {
  if [ -e "$1" ] && ! is_log "$1"; then
    echo "pentad: $1 is not a regular file that the service may read"; exit
  fi
  if [ -n "$since" ]; then
    [ "$(stat -c %Y -- "$1" || echo 0)" -ge "$since" ] || count=0
  elif is_log "$1.1"; then
    (as_owner "$1.1" tail -n $((count - $(as_owner "$1" tail -n "$count" -- "$1" | wc -l))) -- "$1.1")
  fi
  as_owner "$1" tail -n "$count" \${follow:+-F} -- "$1"
} 2>/dev/null
`;

const FILE = `${SHOW}show "$1"`;

const JOURNAL = `exec journalctl --quiet --no-pager --all --no-hostname --output=short-iso ` +
  `--lines="$count" \${follow:+--follow} \${since:+--since=@$since} --unit="$1"`;

/**
 * Prints the containers that the filter `$1` selects; with `$2`, each line names its container. The
 * engine follows a container only until it stops, so `copy` waits for its next start, and the last
 * loop looks for new containers.
 */
const CONTAINERS = `${FIND_ENGINES}
filter=$1 named=$2
list() {
  for engine in $engines; do
    all=$("$engine" ps --all --no-trunc --filter "$filter" --format '{{.ID}}:{{.Names}}' 2>/dev/null)
    [ -z "$all" ] || return 0
  done
}
list
if [ -z "$follow" ]; then
  for each in $all; do
    "$engine" logs --timestamps --tail "$count" "\${each%%:*}" 2>&1 | sed "s/ / \${named:+\${each#*:} | }/"
  done | sort --stable --key=1,1 | tail -n "$count" | cut -d ' ' -f 2-
  exit
fi
copy() {
  while state=$("$engine" container inspect --format '{{.State.Running}} {{.State.StartedAt}}' "$1" 2>/dev/null); do
    if [ "\${state%% *}" = true ] || [ "$state" != "$seen" ]; then
      "$engine" logs --follow $range "$1" 2>&1 || return
      seen=$state range="--since $(date +%s.%N)"
    fi
    sleep 2
  done
}
range="--tail $count \${since:+--since $since}"
while :; do
  for each in $all; do
    case $known in *"\${each%%:*}"*) continue ;; esac
    copy "\${each%%:*}" | sed -u "s/^/\${named:+\${each#*:} | }/" &
  done
  known=\${all:-$known} range=
  sleep 2
  list
done`;

/**
 * PostgreSQL prints to `$1`, between pentad's own lines, unless its data directory `$2` names the
 * present file of its logging collector.
 */
const POSTGRESQL = `${SHOW}
own=$1 data=$2 list=$2/current_logfiles
present() {
  [ ! -f "$list" ] || name=$(as_owner "$list" sed -n '1s/^[a-z]* //p' "$list")
  case $name in '') echo "$own" ;; /*) echo "$name" ;; *) echo "$data/$name" ;; esac
}
while :; do
  file=$(present)
  { [ "$file" = "$own" ] || named_in=$list; show "$file"; } &
  [ -n "$follow" ] || { wait $!; exit; }
  while [ "$(present)" = "$file" ]; do sleep 2; done
  kill $! 2>/dev/null
  count=1000 since=$(($(date +%s) - 3))
done | grep --line-buffered -av '^pentad: operation '`;

/** Prints the file that the configuration `$1` names. */
const REDIS = `${SHOW}
setting() {
  as_owner "$2" sed -nE "s/^[[:space:]]*$1[[:space:]]+//Ip" "$2" | tail -n 1 |
    sed -E "s/[[:space:]]+$//; s/^[\\"'](.*)[\\"']$/\\\\1/"
}
file=$(setting logfile "$1") named_in=$1
case $file in
'') echo "Redis keeps no log: set logfile in $1" ;;
/*) show "$file" ;;
*) show "$(setting dir "$1")/$file" ;;
esac`;

/** Returns the command that prints a log; `run` is the node's run directory. */
export function logCommand(
  { id, source, run }: {
    readonly id: ResourceId;
    readonly source: LogSource;
    readonly run: string;
  },
  { lines, follow, since }: LogRange,
): readonly string[] {
  const [script, ...words] = scriptOf(id, source, run);
  const range = [String(lines), follow ? "1" : "", String(since ?? "")];
  return ["sh", "-c", `${PREAMBLE}${script}`, "sh", ...range, ...words];
}

/** Returns a script, followed by its arguments. */
function scriptOf(id: ResourceId, source: LogSource, run: string): readonly string[] {
  switch (source.from) {
    case "output":
      return [FILE, `${runPaths(run).logs}/${id}.log`];
    case "start-output":
      return [FILE, `${runPaths(run).logs}/${id}.start`];
    case "file":
      return [FILE, source.path];
    case "journal":
      return [JOURNAL, source.unit];
    case "containers":
      return [CONTAINERS, source.filter, source.isProject ? "1" : ""];
    case "database":
      return serverScriptOf(source, `${run}/databases/${id.slice(id.indexOf(":") + 1)}.log`);
  }
}

function serverScriptOf(
  { engine, action }: { readonly engine: Engine; readonly action: OcfAction },
  output: string,
): readonly string[] {
  switch (engine) {
    case "postgresql":
      return [POSTGRESQL, output, dataFolder(action, engine) ?? ""];
    case "mariadb": {
      const { log = "/var/log/mysql/error.log" } = action.parameters;
      // The server adds an extension to a name that has none.
      return [FILE, /\.[^/]*$/.test(log) ? log : `${log}.err`];
    }
    case "redis":
      return [REDIS, action.parameters.config ?? "/etc/redis/redis.conf"];
  }
}

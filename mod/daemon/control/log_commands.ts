/**
 * The commands that print the log of a resource. A child process reads every log, even a plain file,
 * so the daemon never waits for a disk, and a pipe bounds what it holds.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import { dataFolder, type Engine, type LogSource, type OcfAction } from "../../ha/mod.ts";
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
 * `show FILE` prints a file, after the part that was last rotated out of it. The lines of a file
 * have no times, so `$since` only leaves out a file that has not changed since.
 */
const SHOW = `
show() {
  if [ -z "$since" ]; then
    tail -n $((count - $(tail -n "$count" -- "$1" | wc -l))) -- "$1.1"
  elif [ "$(stat -c %Y -- "$1" || echo 0)" -lt "$since" ]; then count=0; fi
  exec tail -n "$count" \${follow:+-F} -- "$1"
} 2>/dev/null
`;

const FILE = `${SHOW}show "$1"`;

const JOURNAL = `exec journalctl --quiet --no-pager --all --no-hostname --output=short-iso ` +
  `--lines="$count" \${follow:+--follow} \${since:+--since=@$since} --unit="$1"`;

/**
 * Prints the containers that the filter `$1` selects; with `$2`, each line names its container. The
 * engine follows a container only until it stops, so its successor has to be looked for.
 */
const CONTAINERS = `
filter=$1 named=$2
list() {
  for engine in $(command -v dockerd >/dev/null && command -v docker; command -v podman || command -v docker); do
    all=$("$engine" ps "$@" --no-trunc --filter "$filter" --format '{{.ID}}:{{.Names}}' 2>/dev/null)
    [ -z "$all" ] || return 0
  done
}
list --all
if [ -z "$follow" ]; then
  for each in $all; do
    "$engine" logs --timestamps --tail "$count" "\${each%%:*}" 2>&1 | sed "s/ / \${named:+\${each#*:} | }/"
  done | sort --stable --key=1,1 | tail -n "$count" | cut -d ' ' -f 2-
  exit
fi
range="--tail $count \${since:+--since $since}"
while :; do
  readers=
  for each in $all; do
    case " $known " in *" $each "*) from="--since $ended" ;; *) from=$range ;; esac
    "$engine" logs --follow $from "\${each%%:*}" 2>&1 | sed -u "s/^/\${named:+\${each#*:} | }/" &
    readers="$readers $!"
  done
  [ -z "$readers" ] || { wait $readers; known="$known $(echo $all)" ended=$(date +%s.%N) range=; }
  sleep 1
  list
done`;

/**
 * PostgreSQL prints to `$1`, between pentad's own lines, unless its data directory `$2` names the
 * present file of its logging collector.
 */
const POSTGRESQL = `${SHOW}
own=$1 data=$2
present() {
  name=$(sed -n '1s/^[a-z]* //p' "$data/current_logfiles" 2>/dev/null)
  case $name in '') echo "$own" ;; /*) echo "$name" ;; *) echo "$data/$name" ;; esac
}
while :; do
  file=$(present)
  show "$file" &
  [ -n "$follow" ] || { wait $!; exit; }
  while [ "$(present)" = "$file" ]; do sleep 2; done
  kill $!
  count=1000 since=$(($(date +%s) - 3))
done | grep --line-buffered -av '^pentad: operation '`;

/** Prints the file that the configuration `$1` names. */
const REDIS = `${SHOW}
setting() {
  sed -nE "s/^[[:space:]]*$1[[:space:]]+//Ip" "$2" | tail -n 1 |
    sed -E "s/[[:space:]]+$//; s/^[\\"'](.*)[\\"']$/\\\\1/"
}
file=$(setting logfile "$1")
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
    case "mariadb":
      return [FILE, action.parameters.log ?? "/var/log/mysql/error.log"];
    case "redis":
      return [REDIS, action.parameters.config ?? "/etc/redis/redis.conf"];
  }
}

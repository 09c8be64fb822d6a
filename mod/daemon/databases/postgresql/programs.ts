/** Runs the programs of PostgreSQL for one instance, as the user that owns it. @module */
import type { Millis } from "../../../base/time.ts";
import { dataFolder, POSTGRESQL_DEFAULTS } from "../../../ha/mod.ts";
import { SIGINT, signalProcess } from "../../../host/ffi/pidfd.ts";
import { watchExit } from "../../../host/linux/process/exit_events.ts";
import { type BoundedResult, resultOf } from "../../../host/linux/system/command.ts";
import type { DatabaseAgent } from "../agent.ts";
import { COPY_MS } from "../script.ts";
import { runOf } from "../server.ts";
import { conninfoLine } from "./conninfo.ts";
import { Sessions } from "./sessions.ts";

/** A host is at its busiest during a takeover, and a query that is given up then fails the start. */
const ASK_MS: Millis = 45_000;
/** A server may have a long log to replay, or many buffers to write. */
export const START_MS: Millis = 300_000;
/** How often a server that shuts down is checked, in case its exit is not reported. */
const EXIT_LOOK_MS: Millis = 100;
const BYTES_MAX = 4 * 1024 ** 2;
/** Matches the lines in which a server says why it gives up. */
export const FATAL = /\b(FATAL|PANIC):|pg_ctl: .*(?<!could not start server)$/;

/**
 * Begins each script. `$home` is the directory with the configuration, and `$options` are the
 * administrator's options for the server. The connection to the writer is in the environment,
 * because it may hold a password.
 */
const PREAMBLE = `set -e
bin=$1 data=$2 home=$3 options=$4; shift 4
setting() { eval "\\"\\$bin/postgres\\" -C $1 -D \\"\\$home\\" $options"; }
`;

/** Takes a lock on the data, because a script of an earlier daemon may still be running. */
const LOCK = `exec 9<"$data"; flock 9; cd "$data"\n`;

/** Replaces `primary_conninfo` with the line `$PENTAD_LINE`, unless it has the right value. */
const SET_CONNINFO = `
if [ "$(setting primary_conninfo)" != "$PENTAD_SOURCE" ]; then
  file=$data/postgresql.auto.conf
  (umask 077; { grep -v '^primary_conninfo' "$file" || :; printf '%s\\n' "$PENTAD_LINE"; } >"$file.new")
  sync "$file.new"; mv "$file.new" "$file"
fi`;

/** The settings in postgresql.auto.conf that differ between the nodes. */
export const OWN_SETTINGS = "^(primary_conninfo|synchronous_standby_names)\\b";

/** Replaces all other lines of that file with `$PENTAD_LINES`. */
const SET_OTHERS = `
file=$data/postgresql.auto.conf
(umask 077; { grep -Es '${OWN_SETTINGS}' "$file" || :; printf '%s\\n' "$PENTAD_LINES"; } >"$file.new")
sync "$file.new"; mv "$file.new" "$file"`;

/**
 * Removes the lock files of a server that was killed. PostgreSQL does that only if their process ID
 * is free, but a killed server keeps it until it is reaped, and after a reboot another program may
 * have it. The shared memory still keeps a new server out while a child of the old one is alive.
 */
const UNLOCK = `
unlock() {
  owner=$(head -n 1 "$1" 2>/dev/null | grep -Ex '[0-9]+') || return 0
  state=$(cat "/proc/$owner/stat" 2>/dev/null) || return 0
  echo "$state" | grep -Eq '^[0-9]+ \\((postgres|postmaster)\\) [^ZX]' || rm -f "$1"
}
unlock "$data/postmaster.pid"
port=$(setting port)
setting unix_socket_directories | tr , '\\n' | tr -d '"' | while read -r folder; do
  unlock "$folder/.s.PGSQL.$port.lock"
done`;

/**
 * A follower refuses to start if one of these limits is below the value with which its log was written.
 * Every server starts as a follower, so a lowered limit would stop the database on all nodes.
 */
const KEEP_LIMITS = `
while read -r name least; do
  [ -z "$name" ] || [ "$(setting "$name")" -ge "$least" ] || more="$more -c $name=$least"
done <<END
$(LC_ALL=C "$bin/pg_controldata" "$data" |
  sed -n 's/_xact/_transaction/; s/^\\(max_[a-z_]*\\) setting:/\\1/p')
END`;

/**
 * Starts the server as a follower, even if it crashed as the writer: it then replays its log without
 * adding to it, so its position stays comparable. With the argument `detached`, it connects to no
 * writer and stays on its own timeline.
 *
 * Slots would hold the log for an absent follower, but only on the writer, and without a bound once
 * pentad is gone. `wal_keep_size` does so on every node, as pg_rewind needs too.
 */
const START = `
[ -e "$data/PG_VERSION" ] || { echo "FATAL: there is no database in \\"$data\\""; exit 1; }
${UNLOCK}
touch "$data/standby.signal"; sync "$data"
timeline=$(ls "$data/pg_wal" | grep -Ex '[0-9A-F]{24}' | sort | tail -n 1 | cut -c 1-8)
for file in "$data"/pg_wal/*.history; do
  [ ! -e "$file" ] || [ -s "$file" ] || [ $((0x$(basename "$file" .history))) -lt $((0x0$timeline)) ] ||
    rm "$file"
done
more="-c hot_standby=on -c fsync=on -c wal_retrieve_retry_interval=1s"
[ "$(setting wal_keep_size 2>/dev/null)" != 0 ] || more="$more -c wal_keep_size=1GB"
${KEEP_LIMITS}
if [ "$1" = detached ]; then
  more="$more -c primary_conninfo= -c recovery_target_timeline=$((0x0$timeline))"
fi
exec "$bin/pg_ctl" -D "$home" -s -w -t ${START_MS / 1000} -o "$options $more" start`;

const STAND_BY = `touch "$data/standby.signal"`;

/**
 * Takes up the timelines from `$1` to `$2`. A promotion chooses the first timeline without a history
 * file, and another node may have used these without anyone hearing of it. The server ignores an
 * empty history.
 */
const RESERVE = `
for timeline in $(seq "$1" "$2"); do touch "$data/pg_wal/$(printf %08X "$timeline").history"; done`;

/** pg_rewind reads the writer's timeline from its last checkpoint. */
const TRY_REWIND = `${LOCK}
"$bin/psql" -XAtq -c checkpoint "$PENTAD_SOURCE"
"$bin/pg_rewind" -D "$data" --source-server="$PENTAD_SOURCE" --dry-run`;

/** Discards the changes that this instance has but the writer lacks, and keeps its own settings. */
const REWIND = `${LOCK}
settings=$(mktemp -d)
keep="postgresql.conf postgresql.auto.conf pg_hba.conf pg_ident.conf"
for each in $keep; do [ ! -f "$each" ] || cp -p "$each" "$settings/"; done
status=0
"$bin/pg_rewind" -D "$data" --source-server="$PENTAD_SOURCE" || status=$?
for each in $keep; do [ ! -f "$settings/$each" ] || cp -p "$settings/$each" "$data/"; done
rm -r "$settings"
exit $status`;

/**
 * Replaces the data with a copy of the writer's. It deletes only what PostgreSQL created, so the
 * configuration stays, and so does anything else that is in the directory.
 */
const COPY = `
[ -d "$data" ] || mkdir -m 700 "$data"
${LOCK}
log=; [ ! -L pg_wal ] || { log=$(readlink -f pg_wal); find "$log" -mindepth 1 -delete; }
[ ! -e PG_VERSION ] || rm -rf pg_tblspc/*/PG_"$(cat PG_VERSION)"_*
[ -z "$log" ] && rm -rf pg_wal
rm -rf .pentad-copy PG_VERSION base global backup_label* backup_manifest tablespace_map* *.signal \\
  postmaster.pid
find . -maxdepth 1 -type d -name 'pg_*' ! -name pg_log -exec rm -r {} +
trap 'rm -rf .pentad-copy' EXIT
"$bin/pg_basebackup" -d "$PENTAD_SOURCE" -w -D .pentad-copy -c fast --no-sync \${log:+"--waldir=$log"}
for each in .pentad-copy/*; do [ -e "\${each#*/}" ] || mv "$each" .; done
chmod go-w,o-rx .; sync -f . pg_wal/ pg_tblspc/ $(ls -d pg_tblspc/*/ 2>/dev/null)`;

/** The tests of find(1) for what {@link COPY} deletes. */
export const DATA_ENTRIES = [
  ...["(", "-name", "PG_VERSION", "-o", "-name", "base", "-o", "-name", "global"],
  ...["-o", "-name", "backup_label*", "-o", "-name", "tablespace_map*", "-o", "-name", "*.signal"],
  ...["-o", "-type", "d", "-name", "pg_*", "!", "-name", "pg_log", ")"],
];

/** The main process of a server. */
export interface ServerProcess {
  readonly pid: number;
  readonly run: string;
}

export class Programs {
  readonly #agent: DatabaseAgent;
  readonly #sessions: Sessions;

  constructor(agent: DatabaseAgent) {
    this.#agent = agent;
    const at = ["-h", this.parameter("pghost"), "-p", this.parameter("pgport"), "-d", "postgres"];
    const psql = [`${this.parameter("bindir")}/psql`, "-XAtqw", "-v", "ON_ERROR_STOP=1"];
    this.#sessions = new Sessions(this.#asOwner([...psql, ...at]));
  }

  parameter(name: keyof typeof POSTGRESQL_DEFAULTS): string {
    return this.#agent.parts.action.parameters[name] || POSTGRESQL_DEFAULTS[name];
  }

  get data(): string {
    return dataFolder(this.#agent.parts.action, "postgresql") ?? "";
  }

  /** Runs statements on this host's server, each in a transaction; returns their lines of output. */
  async sql(statements: readonly string[], limitMs = ASK_MS): Promise<readonly string[]> {
    return this.#outputOf(await this.#sessions.run(statements, limitMs)).trimEnd().split("\n");
  }

  /** Runs a query on the writer. */
  async askWriter(conninfo: string, query: string): Promise<string> {
    return await this.#script('exec "$bin/psql" -XAtqw -c "$1" "$PENTAD_SOURCE"', [query], {
      source: conninfo,
    });
  }

  /** Returns the value that a setting has in the configuration files. */
  async setting(name: string): Promise<string> {
    return (await this.#script('setting "$1"', [name])).replace(/\n$/, "");
  }

  async storeSettings(lines: string): Promise<void> {
    await this.#must(this.#shell(SET_OTHERS, []), ASK_MS, { PENTAD_LINES: lines });
  }

  async controlData(): Promise<string> {
    return await this.#script('exec "$bin/pg_controldata" "$data"');
  }

  /** Starts the server as a follower; without `conninfo`, it stays detached. */
  async start(conninfo: string | null): Promise<void> {
    if (conninfo !== null) {
      const env = { PENTAD_SOURCE: conninfo, PENTAD_LINE: conninfoLine(conninfo) };
      await this.#must(this.#shell(SET_CONNINFO, []), ASK_MS, env);
    }
    const command = this.#shell(START, [conninfo === null ? "detached" : "attached"]);
    await this.#agent.launch(this.#asOwner(command), START_MS + ASK_MS, FATAL);
  }

  /** Shuts the server down in the mode "fast", so that it can only come back as a follower. */
  async stop({ pid, run }: ServerProcess): Promise<void> {
    this.#sessions.close();
    const isRunning = async () => await runOf(String(pid), "postgresql") === run;
    await signalProcess(pid, SIGINT, isRunning);
    const [isOver] = await Promise.all([endOf(pid, isRunning), this.#script(STAND_BY)]);
    if (!isOver) throw new Error("Its server does not shut down");
  }

  async reserve(first: number, last: number): Promise<void> {
    if (first <= last) await this.#script(RESERVE, [String(first), String(last)]);
  }

  /** Throws if a rewind would fail. Changes nothing. */
  async tryRewind(source: string): Promise<void> {
    await this.#script(TRY_REWIND, [], { source, limitMs: COPY_MS });
  }

  async rewind(source: string): Promise<void> {
    await this.#script(REWIND, [], { source, limitMs: COPY_MS });
  }

  async copy(source: string): Promise<void> {
    // The writer has just answered, and a copy that fails is not tried again for a long time.
    const patient = source.replace(/\bconnect_timeout=2\b/, "connect_timeout=20");
    await this.#script(COPY, [], { source: patient, limitMs: COPY_MS });
  }

  async #script(
    script: string,
    words: readonly string[] = [],
    { source, limitMs = ASK_MS }: { readonly source?: string; readonly limitMs?: Millis } = {},
  ): Promise<string> {
    const env = source === undefined ? {} : connectionOf(source);
    return await this.#must(this.#shell(script, words), limitMs, env);
  }

  #shell(script: string, words: readonly string[]): readonly string[] {
    const places = [this.parameter("bindir"), this.data, this.parameter("pgdata")];
    const options = this.parameter("start_opts");
    return ["sh", "-c", `cd /\n${PREAMBLE}${script}`, "sh", ...places, options, ...words];
  }

  #asOwner(command: readonly string[]): readonly string[] {
    return ["runuser", "-u", this.parameter("system_user"), "--", ...command];
  }

  async #must(
    command: readonly string[],
    limitMs: Millis,
    env: Readonly<Record<string, string>>,
  ): Promise<string> {
    const bounds = { limitMs, bytesMax: BYTES_MAX, env: { ...env, LC_ALL: "C" } };
    return this.#outputOf(await resultOf(this.#asOwner(command), bounds));
  }

  #outputOf({ code, out, err }: BoundedResult): string {
    if (code === 0) return out;
    const lines = this.#agent.masked(err || out).trim().split("\n");
    const why = lines.find((line) => /error:|fatal:/i.test(line)) ?? lines.at(-1) ?? "";
    throw new Error(why.slice(0, 200) || `a program of PostgreSQL exited with ${code}`);
  }
}

/** Waits until a server has exited; returns false if that takes too long. */
async function endOf(pid: number, isRunning: () => Promise<boolean>): Promise<boolean> {
  for (const end = performance.now() + START_MS; performance.now() < end;) {
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = watchExit(pid, resolve);
    const timer = setTimeout(resolve, EXIT_LOOK_MS);
    try {
      if (!await isRunning()) return true;
      await promise;
    } finally {
      cancel?.();
      clearTimeout(timer);
    }
  }
  return false;
}

/**
 * Returns the environment with which programs reach the writer. They take a connection only as an
 * argument, which every user can see, so the password is passed apart from it.
 */
function connectionOf(conninfo: string): Readonly<Record<string, string>> {
  if (/^postgres(ql)?:\/\//.test(conninfo)) {
    return { PENTAD_SOURCE: conninfo, PGDATABASE: "postgres" };
  }
  const found = /(?:^|\s)password\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?:[^\s\\]|\\.)*))/.exec(conninfo);
  const password = (found?.[1] ?? found?.[2])?.replace(/\\(.)/g, "$1");
  return {
    PENTAD_SOURCE: `${found === null ? conninfo : conninfo.replace(found[0], " ")} dbname=postgres`,
    ...(password !== undefined && { PGPASSWORD: password }),
  };
}

/** Runs the programs of PostgreSQL for one instance, as the user that owns it. @module */
import { NEWEST_TIMELINE } from "../../../base/postgresql/timeline.ts";
import { UNLOGGED_TABLES } from "../../../base/postgresql/unlogged_tables.ts";
import type { Millis } from "../../../base/time.ts";
import { dataFolder, POSTGRESQL_DEFAULTS } from "../../../ha/mod.ts";
import { readSmallText } from "../../../host/linux/fs/off_thread.ts";
import { pause } from "../../../host/linux/process/process_tracker.ts";
import { type BoundedResult, resultOf } from "../../../host/linux/system/command.ts";
import type { DatabaseAgent } from "../agent.ts";
import { COPY_MS } from "../script.ts";
import { runOf } from "../server.ts";
import type { StatusChange } from "./archive_queue.ts";
import { conninfoLine } from "./conninfo.ts";

/** A host is at its busiest during a takeover, and a query that is given up then fails the start. */
export const ASK_MS: Millis = 45_000;
/** A server may have a long log to replay, or many buffers to write. */
export const START_MS: Millis = 300_000;
/** The first and the longest pause while the server does something that it does not announce. */
const LOOK_MS = { min: 2, max: 50 } as const;
/** How long a server gets to react to a connection. */
const ANSWER_SECONDS = 8;
/** The exit status of psql and pg_isready if they get no connection. */
export const NO_CONNECTION = 2;
const BYTES_MAX = 4 * 1024 ** 2;
/** Matches the lines in which a server says why it gives up. */
export const FATAL = /\b(FATAL|PANIC):|^postgres: /;

/** Undoes the defaults for clients under which pentad's statements would fail. */
export const PLAIN_SESSION = [
  "statement_timeout=0",
  "lock_timeout=0",
  "default_transaction_read_only=off",
  "default_transaction_isolation=read\\ committed",
  "standard_conforming_strings=on",
  "search_path=pg_catalog",
  "jit=off",
].map((setting) => `-c ${setting}`).join(" ");

/** Unlike runuser, this leaves no lines in the journal. Without HOME, libpq looks the user up. */
const AS_OWNER =
  'cd /; unset HOME; exec setpriv --reuid "$0" --regid "$(id -g "$0")" --init-groups -- "$@"';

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
  sync -d "$file.new"; mv "$file.new" "$file"
fi`;

/** The settings in postgresql.auto.conf that differ between the nodes. */
export const OWN_SETTINGS = "^(primary_conninfo|synchronous_standby_names)\\b";

/** Replaces all other lines of that file with `$PENTAD_LINES`. */
const SET_OTHERS = `
file=$data/postgresql.auto.conf
(umask 077; { grep -Es '${OWN_SETTINGS}' "$file" || :; printf '%s\\n' "$PENTAD_LINES"; } >"$file.new")
sync -d "$file.new"; mv "$file.new" "$file"`;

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
 * Prepares a start, and prints the server's options.
 *
 * The server starts as a follower, even if it crashed as the writer: it then replays its log without
 * adding to it, so its position stays comparable. With the argument `detached`, it connects to no
 * writer and stays on its own timeline.
 *
 * Slots would hold the log for an absent follower, but only on the writer, and without a bound once
 * pentad is gone. `wal_keep_size` does so on every node, as pg_rewind needs too.
 */
const PREPARE_START = `
[ -e "$data/PG_VERSION" ] || { echo "FATAL: there is no database in \\"$data\\""; exit 1; }
${UNLOCK}
${UNLOGGED_TABLES}
cd "$data"
if [ "$1" = detached ]; then save_unlogged; else discard_unlogged; fi
touch "$data/standby.signal"; sync -d "$data"
timeline=$(ls "$data/pg_wal" | ${NEWEST_TIMELINE})
for file in "$data"/pg_wal/*.history; do
  [ ! -e "$file" ] || [ -s "$file" ] || [ $((0x$(basename "$file" .history))) -lt $((0x0$timeline)) ] ||
    rm -f "$file" "$data/pg_wal/archive_status/\${file##*/}".*
done
more="-c hot_standby=on -c fsync=on -c wal_retrieve_retry_interval=1s"
[ "$(setting wal_keep_size 2>/dev/null)" != 0 ] || more="$more -c wal_keep_size=1GB"
${KEEP_LIMITS}
if [ "$1" = detached ]; then
  more="$more -c primary_conninfo= -c recovery_target_timeline=$((0x0$timeline))"
fi
eval "set -- $options $more"; printf '%s\\0' "$@"`;

const STAND_BY = `touch "$data/standby.signal"`;

/**
 * Takes up the timelines from `$1` to `$2`. A promotion chooses the first timeline without a history
 * file, and another node may have used these without anyone hearing of it. The server ignores an
 * empty history. It is archived all the same, because a restore stops at the first one that is missing.
 */
const RESERVE = `
cd "$data/pg_wal"
for timeline in $(seq "$1" "$2"); do
  file=$(printf %08X "$timeline").history
  [ -e "$file" ] || touch "$file" "archive_status/$file.ready"
done`;

/**
 * Gives log files the archive status `$1` in place of `$2`, and prints those that are gone. It wakes the
 * archiver, which sleeps for a minute after a failure.
 */
const SET_ARCHIVE_STATUS = `
cd "$data/pg_wal/archive_status"; new=$1 old=$2; shift 2
for file; do
  if [ ! -e "../$file" ]; then echo "$file"; rm -f "$file.$old"
  else mv "$file.$old" "$file.$new" 2>/dev/null || touch "$file.$new"; fi
done
sync -d .
read -r pid <"$data/postmaster.pid"
for child in $(cat "/proc/$pid/task/$pid/children"); do
  ! grep -Eqs '^postgres: ([^ ]+: )?archiver' "/proc/$child/cmdline" || kill -USR1 "$child"
done`;

/**
 * Replaces the file `$1` with `$PENTAD_TEXT`, which is compressed; with `$2`, only if it still has that
 * digest. Backups and the shared configuration ignore a file with the draft's name.
 */
const WRITE_FILE = `
file=$(readlink -m "$1"); draft=\${file%/*}/pgsql_tmp.pentad.$$~
trap 'rm -f "$draft"' EXIT
umask 027; case $file in *.pgpass) umask 077 ;; esac
printf %s "$PENTAD_TEXT" | base64 -d | gzip -d >"$draft"
[ ! -e "$file" ] || chmod --reference="$file" "$draft"
sync -d "$draft"
[ -z "$2" ] || [ "$(sha256sum <"$file")" = "$2" ] || { echo "$1 is being edited" >&2; exit 1; }
mv -f "$draft" "$file"`;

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

/** What a server says about itself in postmaster.pid. */
export interface LockFile {
  readonly pid: string;
  readonly port: string;
  readonly socket: string;
  /** "ready" while the server accepts connections. */
  readonly status: string;
}

export class Programs {
  readonly #agent: DatabaseAgent;

  constructor(agent: DatabaseAgent) {
    this.#agent = agent;
  }

  parameter(name: keyof typeof POSTGRESQL_DEFAULTS): string {
    return this.#agent.parts.action.parameters[name] || POSTGRESQL_DEFAULTS[name];
  }

  get data(): string {
    return dataFolder(this.#agent.parts.action, "postgresql") ?? "";
  }

  get sharesConfig(): boolean {
    return this.#agent.parts.action.parameters.shared_config === this.parameter("pgdata");
  }

  async readLockFile(): Promise<LockFile> {
    const text = await readSmallText(`${this.data}/postmaster.pid`) ?? "";
    const [pid = "", , , port = "", socket = "", , , status = ""] = text.split("\n");
    return { pid, port, socket, status: status.trim() };
  }

  /** Returns the command for a client of this host's server, whose port or socket may have changed. */
  async formatClientCommand(program: string, words: readonly string[]): Promise<readonly string[]> {
    const { port, socket } = await this.readLockFile();
    const given = this.parameter("pghost");
    const host = given.startsWith("/") && socket.startsWith("/") ? socket : given;
    const at = ["-h", host, "-p", port || this.parameter("pgport")];
    return this.#asOwner([`${this.parameter("bindir")}/${program}`, ...at, ...words]);
  }

  async answers(): Promise<boolean> {
    const words = ["-d", "postgres", "-t", String(ANSWER_SECONDS)];
    const bounds = { limitMs: ASK_MS, bytesMax: BYTES_MAX };
    const began = performance.now();
    const { code } = await resultOf(await this.formatClientCommand("pg_isready", words), bounds);
    // A socket that is deleted, or whose queue is full, fails at once. The clients may still be served.
    return code !== NO_CONNECTION || performance.now() - began < ANSWER_SECONDS * 500;
  }

  /** Runs a query on the writer; as a WAL sender, if its clients have taken all other connections. */
  async askWriter(conninfo: string, query: string): Promise<string> {
    const ask = (source: string) =>
      this.#script('exec "$bin/psql" -XAtqw -c "$1" "$PENTAD_SOURCE"', [query], { source });
    return await ask(conninfo).catch((error: Error) =>
      /timeout expired/.test(error.message)
        ? Promise.reject(error)
        : ask(`${conninfo} replication=database`).catch(() => Promise.reject(error))
    );
  }

  /** The owner reads and writes its files, because it could lead root elsewhere with a link. */
  async readFile(path: string): Promise<string> {
    return await this.#script('cat "$1"', [path]);
  }

  async removeFile(path: string): Promise<void> {
    await this.#script('rm -f "$1"', [path]);
  }

  /** Each character of `text` is a byte. */
  async writeFile(path: string, text: string, formerDigest = ""): Promise<void> {
    const bytes = new Blob([Uint8Array.from(text, (each) => each.charCodeAt(0))]).stream();
    const packed = await new Response(bytes.pipeThrough(new CompressionStream("gzip"))).bytes();
    const env = { PENTAD_TEXT: packed.toBase64() };
    await this.#must(this.#shell(WRITE_FILE, [path, formerDigest]), ASK_MS, env);
  }

  /** Changes a file in any encoding; returns false if `edit` leaves it as it is. */
  async editFile(path: string, edit: (text: string) => string): Promise<boolean> {
    const output = await this.#script('sha256sum <"$1"; base64 -w 0 "$1"', [path]);
    const [digest, ...content] = output.split("\n");
    const before = atob(content.join(""));
    const after = edit(before);
    if (after !== before) await this.writeFile(path, after, digest);
    return after !== before;
  }

  /** Returns the files that no longer exist. */
  async setArchiveStatus({ status, files }: StatusChange): Promise<readonly string[]> {
    if (files.length === 0) return [];
    const words = [status, status === "done" ? "ready" : "done", ...files];
    return (await this.#script(SET_ARCHIVE_STATUS, words)).split("\n").filter(Boolean);
  }

  /** Returns the value that a setting has in the configuration files. */
  async setting(name: string): Promise<string> {
    return (await this.#script('setting "$1"', [name])).replace(/\n$/, "");
  }

  async storeSettings(lines: string): Promise<void> {
    await this.#must(this.#shell(SET_OTHERS, []), ASK_MS, { PENTAD_LINES: lines });
  }

  /** Runs a program as the server's user, whatever its exit status. */
  runAsOwner(command: readonly string[]): Promise<BoundedResult> {
    return resultOf(this.#asOwner(command), { limitMs: ASK_MS, bytesMax: BYTES_MAX });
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
    const mode = conninfo === null ? "detached" : "attached";
    const options = await this.#script(PREPARE_START, [mode], { limitMs: START_MS })
      .catch(({ message }: Error) => {
        throw new Error(`Its server does not start: ${message}`);
      });
    const home = this.parameter("pgdata");
    const [, version, cluster] = /^\/etc\/postgresql\/(\d+)\/([\w.-]+)$/.exec(home) ?? [];
    await this.#agent.startServer({
      command: [
        `${this.parameter("bindir")}/postgres`,
        "-D",
        home,
        ...options.split("\0").slice(0, -1),
      ],
      user: this.parameter("system_user"),
      packageUnit: cluster === undefined ? null : `postgresql@${version}-${cluster}.service`,
      stopSignal: "SIGINT",
      canReload: true,
      environment: parseEnvironment(await this.readFile(`${home}/environment`).catch(() => "")),
    });
    await this.#waitUntilReady();
  }

  async #waitUntilReady(): Promise<void> {
    for (const began = performance.now(); performance.now() < began + START_MS;) {
      const { pid, status } = await this.readLockFile();
      if (status === "ready" && await runOf(pid, "postgresql") !== null) return;
      if (!await this.#agent.isServerStarted()) {
        throw new Error(`Its server does not start: ${this.#agent.lastLine(FATAL)}`);
      }
      await pauseSince(began);
    }
    throw new Error("Its server does not finish its recovery");
  }

  /** Makes sure that the server can only come back as a follower. */
  async standBy(): Promise<void> {
    await this.#script(STAND_BY);
  }

  async reload(): Promise<void> {
    await this.#script('exec "$bin/pg_ctl" -s -D "$data" reload');
  }

  /** Ends the server's processes and their commands at once, if it still runs. */
  async abort(): Promise<void> {
    await this.#script('"$bin/pg_ctl" -s -W -D "$data" -m immediate stop || :');
  }

  async discardUnlogged(): Promise<void> {
    await this.#script(`${UNLOGGED_TABLES}\ncd "$data"; discard_unlogged`);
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
    const env = source === undefined ? {} : { ...connectionOf(source), PGOPTIONS: PLAIN_SESSION };
    return await this.#must(this.#shell(script, words), limitMs, env);
  }

  #shell(script: string, words: readonly string[]): readonly string[] {
    const places = [this.parameter("bindir"), this.data, this.parameter("pgdata")];
    const options = this.parameter("start_opts");
    return ["sh", "-c", `cd /\n${PREAMBLE}${script}`, "sh", ...places, options, ...words];
  }

  #asOwner(command: readonly string[]): readonly string[] {
    return ["sh", "-c", AS_OWNER, this.parameter("system_user"), ...command];
  }

  async #must(
    command: readonly string[],
    limitMs: Millis,
    env: Readonly<Record<string, string>>,
  ): Promise<string> {
    const bounds = { limitMs, bytesMax: BYTES_MAX, env: { ...env, LC_ALL: "C" } };
    return this.checkResult(await resultOf(this.#asOwner(command), bounds));
  }

  /** Returns the output of a program; throws if it has failed. */
  checkResult(result: BoundedResult): string {
    if (result.code !== 0) throw new Error(this.describeFailure(result));
    return result.out;
  }

  /** Leaves out the time before a line of the server's, with which each failure would be a new one. */
  describeFailure({ code, out, err }: BoundedResult): string {
    const lines = this.#agent.masked(err || out).trim().split("\n");
    const why = lines.find((line) => /error:|fatal:/i.test(line)) ?? lines.at(-1) ?? "";
    return why.replace(/^\d{4}-.*?\] /, "").slice(0, 200) ||
      `a program of PostgreSQL exited with ${code}`;
  }
}

/** Pauses for a fifth of the time that a wait has lasted so far, within {@link LOOK_MS}. */
export function pauseSince(began: number): Promise<void> {
  return pause(Math.min(LOOK_MS.max, LOOK_MS.min + (performance.now() - began) / 5));
}

/**
 * Returns the variables that pg_ctlcluster gives a server with this file `environment`. The package's
 * unit shields the server from the OOM killer, and its children have to give that up.
 */
export function parseEnvironment(text: string): Record<string, string> {
  const lines = text.matchAll(
    /^[ \t]*(\w+)[ \t]*[= \t][ \t]*(?:'((?:[^'\\\n]|''|\\.)*)'|([^\s#=]+))/gm,
  );
  const variables = lines.map(([, name, quoted, plain]) => [
    name,
    quoted?.replace(/\\(.)|'(')/g, "$1$2") ?? plain,
  ]);
  return { PG_OOM_ADJUST_FILE: "/proc/self/oom_score_adj", ...Object.fromEntries(variables) };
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

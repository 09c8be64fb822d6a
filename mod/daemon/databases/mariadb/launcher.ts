/** Starts MariaDB as a follower, with the steps that its package would take. @module */
import type { Requirement } from "../../../base/requirements/requirement.ts";
import type { Millis } from "../../../base/time.ts";
import { formatMariaDbCommand } from "../../../ha/mod.ts";
import { folderOf } from "../../../host/linux/fs/files.ts";
import { pathExists, readSmallText, statPath } from "../../../host/linux/fs/off_thread.ts";
import { provideDirectory, provideFile } from "../../../host/linux/fs/server_paths.ts";
import { pause } from "../../../host/linux/process/process_tracker.ts";
import { resultOf } from "../../../host/linux/system/command.ts";
import type { DatabaseAgent } from "../agent.ts";
import { lastLineOf, runScriptAs, scriptCommandAs } from "../script.ts";
import { lackOfRoom } from "../server.ts";
import { formatAccount } from "./account.ts";
import { type Client, findOption, LONG_MS } from "./client.ts";
import { Connection } from "./connection.ts";

const LOOK_MS: Millis = 50;
const LOG_BYTES_MAX = 256 * 1024;
/** An empty file in the data directory. A new copy removes it with the rest. */
const CRASHED = ".pentad-crashed";
/** The files that name the version of the system tables. A copy has only one of the last two. */
const VERSION_FILES = [
  "mariadb_upgrade_info",
  "mysql_upgrade_info",
  "mariadb_backup_info",
  "xtrabackup_info",
];

/** The package's unit leaves a version file of root's, which the server's user can only replace. */
const UPGRADE = `for file in "$1"/*_upgrade_info; do
  [ -w "$file" ] || { cp "$file" "$file.new" && mv -f "$file.new" "$file"; } || rm -f "$file"
done
log_in mariadb-upgrade --silent --skip-write-binlog`;

/** Only an orderly shutdown removes `ddl_recovery.log`. */
const NOTE_CRASH = `[ -e ddl_recovery.log ] || exit 0
find . -mindepth 2 -maxdepth 2 | grep -Ev '^\\./(mysql|sys)/' | grep -Eq '\\.(MYD|MAD|CSV|ARZ)$' || exit 0
: >${CRASHED}; sync -d .`;

/** The server reads only one such file, so the administrator's own is appended. */
const WRITE_INIT_FILE =
  `umask 077; { printf %s "$PENTAD_STATEMENTS"; [ -z "$2" ] || cat "$2"; } >"$1"`;

export class Launcher {
  readonly #agent: DatabaseAgent;
  readonly #client: Client;
  /** True if a start has outlasted its limit. Another would begin the recovery again. */
  #isRecovering = false;

  constructor(agent: DatabaseAgent, client: Client) {
    this.#agent = agent;
    this.#client = client;
  }

  /** Returns once the server answers. `isOld`: it drops the transactions that a crash left open. */
  async start(isOld: boolean): Promise<void> {
    const logged = (await statPath(this.#log))?.size ?? 0;
    if (!this.#isRecovering) await this.#launch(isOld);
    if (await this.#waitUntilReady()) return await this.#upgrade();
    const errors = await this.#readErrors(logged);
    // What a table without transactions has written cannot be dropped. A new copy will replace it.
    if (isOld && errors.some((line) => /cannot truncate/i.test(line))) {
      return await this.start(false);
    }
    const why = errors[0] ?? this.#agent.lastLine(/(?<=\[ERROR\] )(?!Aborting)|^(?!\d)\S/);
    throw new Error(`Its server does not start: ${why}`);
  }

  /**
   * True if the server has crashed with tables such as MyISAM's. They can lack rows, or get them
   * twice, although the position of the log is right.
   */
  mayHaveLostRows(): Promise<boolean> {
    return pathExists(`${this.#client.parameters.datadir}/${CRASHED}`);
  }

  /** The writer's data counts as it is. */
  async forgetCrash(): Promise<void> {
    const { user, datadir } = this.#client.parameters;
    if (await this.mayHaveLostRows()) {
      await runScriptAs(user, 'rm -f "$1"', [`${datadir}/${CRASHED}`]);
    }
  }

  /** Returns a text that changes whenever `mariadb-upgrade` has run. */
  async readUpgradeStamp(): Promise<string> {
    const paths = VERSION_FILES.map((name) => `${this.#client.parameters.datadir}/${name}`);
    return (await Promise.all(paths.map(statPath))).map((info) => info?.mtime?.getTime()).join();
  }

  async inspectUpgrade(): Promise<readonly Requirement[]> {
    if (!await this.#needsUpgrade()) return [];
    const { node } = this.#agent.parts;
    const what = `the system tables on ${node} are not upgraded to the server's version`;
    return [{
      kind: "advice",
      key: `upgrade:${node}`,
      what,
      remedy: `run mariadb-upgrade on ${node}`,
    }];
  }

  async #launch(isOld: boolean): Promise<void> {
    const { parameters } = this.#client;
    const { user, datadir, pid } = parameters;
    // The server would wait for space before it has a pid file, and no other node could take over.
    const lack = await lackOfRoom(datadir);
    if (lack !== null) throw new Error(lack);
    await this.#makePlaces();
    const options = await this.#client.serverOptions();
    const initFile = `${pid}.sql`;
    const script = `rm -f "$4"; cd "$3"\n${WRITE_INIT_FILE}\n${NOTE_CRASH}`;
    const words = [initFile, findOption(options, "init_file") ?? "", datadir, pid];
    const { code, err } = await resultOf(scriptCommandAs(user, script, words), {
      limitMs: LONG_MS,
      bytesMax: LOG_BYTES_MAX,
      env: { PENTAD_STATEMENTS: await formatAccount(await this.#client.agentAccount()) },
    });
    if (code !== 0) throw new Error(`Its server does not start: ${lastLineOf(err)}`);
    // From version 11.4 on, a server without a follower would keep its logs until the disk is full.
    const purge = "slave_connections_needed_for_purge";
    await this.#agent.startServer({
      command: [
        ...formatMariaDbCommand(parameters, { node: this.#agent.parts.node, isOld }),
        `--init-file=${initFile}`,
        `--loose-${purge}=${findOption(options, purge) ?? 0}`,
      ],
      user,
      packageUnit: "mariadb.service",
      optionsVariable: "MYSQLD_OPTS",
    });
  }

  /** Debian's package logs to the journal, and has no directory for a log. */
  async #makePlaces(): Promise<void> {
    const { user, pid, socket } = this.#client.parameters;
    for (const file of [this.#log, pid, socket].filter((path) => path.startsWith("/"))) {
      await provideDirectory(folderOf(file), user, 0o755);
    }
    if (this.#log.startsWith("/")) {
      await provideFile(this.#log, user, 0o640);
    }
  }

  /** Returns false if the server has exited. It writes its PID file after its recovery. */
  async #waitUntilReady(): Promise<boolean> {
    const { pid, socket } = this.#client.parameters;
    const end = performance.now() + LONG_MS;
    this.#isRecovering = false;
    for (; await this.#agent.isServerStarted(); await pause(LOOK_MS)) {
      if (await pathExists(pid) && await Connection.answers(socket)) return true;
      this.#isRecovering = performance.now() > end;
      if (this.#isRecovering) throw new Error("Its server is still recovering");
    }
    return false;
  }

  async #readErrors(from: number): Promise<readonly string[]> {
    const script = `tail -c "+$2" "$1" | tail -c ${LOG_BYTES_MAX}`;
    const text = await runScriptAs(this.#client.parameters.user, script, [
      this.#log,
      String(from + 1),
    ]);
    return this.#agent.masked(text).match(/(?<=\[ERROR\] ).{1,200}/g) ?? [];
  }

  /** Nothing of this is replicated. As under the package's unit, a failure does not stop the server. */
  async #upgrade(): Promise<void> {
    if (!await this.#needsUpgrade()) return;
    await this.#client.script(UPGRADE, [this.#client.parameters.datadir]).catch(
      () => {},
    );
  }

  async #needsUpgrade(): Promise<boolean> {
    const running = (await this.#client.ask("select @@version as version")).get("version") ?? "";
    for (const name of VERSION_FILES) {
      const text = await readSmallText(`${this.#client.parameters.datadir}/${name}`) ?? "";
      const [, series] = /^(?:server_version = )?(\d+\.\d+\.)/m.exec(text) ?? [];
      if (series !== undefined) return !running.startsWith(series);
    }
    return true;
  }

  /** The server adds an extension to a name that has none. */
  get #log(): string {
    const { log } = this.#client.parameters;
    return /\.[^/]*$/.test(log) ? log : `${log}.err`;
  }
}

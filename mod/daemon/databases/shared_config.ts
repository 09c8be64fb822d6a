/**
 * Keeps the directory that the parameter `shared_config` names the same on all nodes of a database.
 * The writer's node stores it in `priv/`, and the others install it.
 *
 * A node that has just become the writer may have missed a change. So it stores its own files only
 * if the stored ones came from it, or it has had them.
 *
 * @module
 */
import type { ReplicatedDatabase } from "../../base/cluster/replicated_database.ts";
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Requirement } from "../../base/requirements/requirement.ts";
import { CONFIG_FILES, END_SERVER } from "../../base/shell/database_functions.ts";
import type { Millis } from "../../base/time.ts";
import { ENGINES, pidFile } from "../../ha/mod.ts";
import { callDataWorker } from "../../host/linux/data/worker_call.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { SkipWatch } from "../../host/linux/packages/skip_watch.ts";
import type { DatabaseAgent } from "./agent.ts";
import { type LocalConfig, type Moment, reasonOf } from "./parts.ts";
import { runScript } from "./script.ts";
import type { DatabaseServer } from "./server.ts";
import type { ServerEnvironment } from "./unit/environment.ts";

const LOOK_MS: Millis = 10_000;
const SCRIPT_MS: Millis = 60_000;
const STOP_MS: Millis = 300_000;
/** In base64, after compression. A configuration with its comments has a tenth of this. */
const ARCHIVE_MAX = 512 * 1024;
const BACKUPS_KEPT = 10;

const PREAMBLE = `config=$1 owner=$2\n${CONFIG_FILES}`;
const DIGEST = `${PREAMBLE}\ndigest_config`;
/** The second digest shows whether a file has changed meanwhile. */
const PACK = `${PREAMBLE}
trap 'rm -f "$3"' EXIT; umask 077
pack_config >"$3"; digest_config; base64 -w 0 "$3"`;
const INSTALL = `${PREAMBLE}
trap 'rm -f "$3"' EXIT
install -d -m 700 "$4"; pack_config >"$4/$(date -u +%FT%H%M%SZ).tar.gz"; sync -f "$4"
ls -r "$4"/[0-9]*.tar.gz | tail -n +${BACKUPS_KEPT + 1} | xargs -r -d '\\n' rm
base64 -d "$3" | unpack_config; digest_config`;

/** The state of a configuration. */
interface Version {
  readonly digest: string;
  /** See {@link DatabaseServer.storedSettings}. */
  readonly settings: string;
  /** The value of the {@link ServerEnvironment}. Version 0.3.0 stores none, and ignores it. */
  readonly environment?: string | undefined;
}

interface Stored extends Version {
  readonly from: string;
  readonly archive: string;
}

export interface SharedConfigParts {
  readonly folder: string;
  /** Receives the versions that are replaced. */
  readonly backups: string;
  readonly server: DatabaseServer;
  readonly agent: DatabaseAgent;
  readonly environment?: Pick<ServerEnvironment, "refresh" | "adopt" | "isManaged"> | undefined;
  /** Returns the version of the file in the tree; 0 if there is none. */
  readonly version: () => number;
  readonly read: () => Uint8Array | null;
  readonly write: (bytes: Uint8Array, version: number) => Promise<boolean>;
  readonly say: (text: string, code: string | null) => void;
}

export class SharedConfig implements LocalConfig {
  /** Why this node's configuration may differ from the writer's; null if it does not. */
  warning: string | null = null;
  /** The run of the server at the last request; null if it was down, or had a restart due. */
  settledRun: string | null = null;
  readonly #parts: SharedConfigParts;
  #seen = -1;
  #lookAt = -Infinity;
  /** The stored configuration that this node is known to have had. */
  #had: Version | null = null;
  /** The run of a server that started before its files changed. */
  #outdated: string | null = null;
  /** The value of the environment at the last look. */
  #environment: string | undefined;
  /** The run of a server that started with another value, which no reload can change. */
  #unreloadable: string | null = null;
  /** An installation that left the files different, so that another would only restart the server. */
  #futile = "";
  readonly #skips = new SkipWatch();

  constructor(parts: SharedConfigParts) {
    this.#parts = parts;
  }

  /** False until this node has had the stored configuration. */
  get hasArrived(): boolean {
    return this.#had !== null;
  }

  /** Names the conffiles that an update has changed only on followers, where they were replaced again. */
  reportSkippedUpdates(isWriter: boolean): Promise<readonly Requirement[]> {
    const { folder, backups } = this.#parts;
    const request = { directories: [folder], root: null, backups };
    const search = () =>
      callDataWorker("list-skipped-updates", request, AbortSignal.timeout(SCRIPT_MS));
    return this.#skips.report(`${isWriter} ${this.#had?.digest}`, search);
  }

  /**
   * Stores or installs the configuration, and restarts a follower that needs it. A claim is in a
   * hurry, so it examines the directory only if the stored one has changed.
   */
  async keep(database: ReplicatedDatabase, moment: Moment): Promise<void> {
    const { version, folder } = this.#parts;
    const isDue = moment === "hand-over" || moment === "request" ||
      (moment === "rest" && performance.now() >= this.#lookAt);
    const mustCompare = isDue || version() !== this.#seen;
    if (moment === "request") this.settledRun = null;
    try {
      if (moment === "admission") return await this.#prepareFirstStart();
      if (mustCompare) {
        this.#seen = version();
        this.#lookAt = performance.now() + (moment === "hand-over" ? 0 : LOOK_MS);
        await this.#compare(database);
        this.warning = null;
      }
      const mayRestart = moment === "claim" || (moment === "rest" && mustCompare);
      if (this.#outdated !== null && mayRestart) await this.#refresh();
      if (moment !== "request") return;

      // Repeated requests must not postpone the restart.
      if (this.#outdated !== null) this.#lookAt = -Infinity;
      else this.settledRun = await this.#runOfServer();
    } catch (error) {
      // Without a majority nothing can be stored, and the next look tries again.
      if (error instanceof ProblemError) return;
      const why = reasonOf(error, this.#parts);
      this.warning = `"${folder}" cannot be kept the same on all nodes: ${why}`;
    }
  }

  /** A new host keeps its files until it is admitted, but the check for that may start its server. */
  async #prepareFirstStart(): Promise<void> {
    const { read, environment } = this.#parts;
    const value = parseStored(read())?.environment;
    if (value && await environment?.isManaged()) await this.#adoptEnvironment(value);
  }

  /** Returns the value of the environment. If that has changed, the running server is outdated. */
  async #noteEnvironment(): Promise<string | undefined> {
    const value = await this.#parts.environment?.refresh();
    if (value !== (this.#environment ?? value)) {
      this.#outdated = this.#unreloadable = await this.#runOfServer();
    }
    return this.#environment = value;
  }

  async #adoptEnvironment(value: string): Promise<void> {
    await this.#noteEnvironment();
    await this.#parts.environment?.adopt(value);
    await this.#noteEnvironment();
  }

  async #compare({ writer, generation, current }: ReplicatedDatabase): Promise<void> {
    const { read, server, agent: { parts: { node } } } = this.#parts;
    const stored = parseStored(read());
    const isSource = writer === null ? generation === 0 && node in current : writer === node;
    const own = {
      digest: await this.#run(DIGEST),
      settings: await server.storedSettings?.() ?? "",
      environment: await this.#noteEnvironment(),
    };
    if (stored === null) return isSource ? await this.#store(own) : undefined;
    if (isSame(own, stored)) {
      this.#had = own;
      const isOwn = stored.from === node && stored.environment === own.environment;
      if (isSource && !isOwn) await this.#store(own);
      return;
    }
    if (isSource && (stored.from === node || isSame(this.#had, stored))) {
      this.#outdated = await this.#runOfServer();
      return await this.#store(own);
    }
    await this.#install(stored, own);
  }

  async #store(own: Version): Promise<void> {
    const { write, agent, server } = this.#parts;
    // A mistake must not reach the followers, or no node could start.
    await server.checkConfig?.();
    const [digest, archive = ""] = (await this.#run(PACK)).split("\n");
    if (archive.length > ARCHIVE_MAX) throw new Error("It is too large; move some files elsewhere");
    const stored: Stored = { ...own, from: agent.parts.node, archive };
    if (digest === own.digest && await write(encodeText(JSON.stringify(stored)), this.#seen)) {
      this.#had = own;
    }
  }

  async #install(stored: Stored, own: Version): Promise<void> {
    const { folder, server, say, agent } = this.#parts;
    if (own.settings !== stored.settings) await server.storeSettings?.(stored.settings);
    if (stored.environment) await this.#adoptEnvironment(stored.environment);
    let { digest } = own;
    if (digest === stored.digest) this.#outdated = await this.#runOfServer();
    else if (this.#futile !== `${digest} ${stored.digest}`) {
      const run = await this.#runOfServer();
      inMemory(this.#scratch, (path) => Deno.writeTextFileSync(path, stored.archive));
      digest = await this.#run(INSTALL);
      this.#outdated = run;
      this.#futile = digest === stored.digest ? "" : `${digest} ${stored.digest}`;
      const what = `${agent.parts.node} has replaced "${folder}" with that of ${stored.from}`;
      say(`${what}; its own is in "${this.#parts.backups}"`, null);
    }
    if (digest !== stored.digest) {
      throw new Error(`It differs from that of ${stored.from}; check the owners of its files`);
    }
    this.#had = stored;
  }

  /** The writer is never restarted for this, so it waits until it has become a follower. */
  async #refresh(): Promise<void> {
    const { server, agent: { parts: { action, engine } } } = this.#parts;
    const { role, run, isDurable, isFollowing } = await server.look();
    // Data that is only in memory can come back from a writer, but from nowhere else.
    if (role === "writer" || (!isDurable && !isFollowing)) return;
    const isOutdated = role === "follower" && run === this.#outdated;
    this.#outdated = null;
    if (!isOutdated || (run !== this.#unreloadable && await server.reload?.())) return;
    // On SIGTERM, PostgreSQL waits for its clients to leave.
    const signal = engine === "postgresql" ? "INT" : "TERM";
    const words = [pidFile(action, engine), ENGINES[engine].process, signal];
    await runScript(`${END_SERVER}\nend_server "$@"`, words, STOP_MS);
  }

  async #runOfServer(): Promise<string | null> {
    return await this.#parts.server.look().then(({ run }) => run || null, () => null);
  }

  async #run(script: string): Promise<string> {
    const words = [this.#parts.folder, this.#owner, this.#scratch, this.#parts.backups];
    return await runScript(script, words, SCRIPT_MS);
  }

  /** The user who owns the directory in Debian's package. */
  get #owner(): string {
    const { engine, action: { parameters } } = this.#parts.agent.parts;
    if (engine === "postgresql") return parameters.system_user || "postgres";
    return engine === "redis" ? parameters.user ?? "redis" : "root";
  }

  get #scratch(): string {
    return `${this.#parts.agent.parts.log}.config`;
  }
}

function isSame(one: Version | null, other: Version): boolean {
  return one?.digest === other.digest && one.settings === other.settings &&
    (!one.environment || !other.environment || one.environment === other.environment);
}

function parseStored(bytes: Uint8Array | null): Stored | null {
  if (bytes === null) return null;
  try {
    const { from, digest, settings, archive, environment } = JSON.parse(decodeText(bytes) ?? "");
    const isWhole = [from, digest, settings, archive, environment ?? ""].every((each) =>
      typeof each === "string"
    );
    return isWhole ? { from, digest, settings, archive, environment } : null;
  } catch {
    // The writer replaces a file that is damaged.
    return null;
  }
}

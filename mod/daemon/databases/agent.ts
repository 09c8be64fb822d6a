/**
 * Starts and kills a database's server on this host, separately from the HA resource, so that
 * follower instances keep running when the resource stops.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import { type Engine, killCommand, type OcfAction } from "../../ha/mod.ts";
import type { AgentPlaces } from "../../host/ports.ts";
import type { ResourceId } from "../../base/id.ts";
import { boundLog } from "../../host/linux/process/session.ts";
import { smallText } from "../../host/linux/fs/files.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { maskSecrets } from "../../base/text/secrets.ts";
import { AS_ORDINARY } from "../../host/linux/process/cgroup.ts";
import { readProcFile, UNREAD } from "../../host/linux/process/proc_file.ts";
import { outputOf } from "../../host/linux/system/command.ts";
import { canUseUnits, startServerUnit } from "./unit/server_unit.ts";
import type { ServerCommand } from "./unit/unit_text.ts";

const KILL_MS: Millis = 10_000;
/** Begins the line that precedes the output of each operation. */
const BEGINS = "pentad: operation ";
const REASON_MAX = 240;
const LOG_BYTES_MAX = 1024 * 1024;

/** Runs a server as the user `$1` and the group `$2`, with the log `$0`, and prints its ID. */
const DETACH = `${AS_ORDINARY}; user=$1 group=\${2:-$(id -g "$1")}; shift 2
setsid setpriv --reuid "$user" --regid "$group" --init-groups -- "$@" >>"$0" 2>&1 & echo $!`;

export interface DatabaseAgentParts {
  readonly id: ResourceId;
  readonly action: OcfAction;
  readonly engine: Engine;
  /** The name of this node. */
  readonly node: string;
  readonly places: AgentPlaces;
  /** Log file for the output of the agent and its servers. */
  readonly log: string;
}

export class DatabaseAgent {
  readonly parts: DatabaseAgentParts;
  /** The process that {@link startServer} has started last. */
  #started = 0;

  constructor(parts: DatabaseAgentParts) {
    this.parts = parts;
  }

  /** Starts the server, whose output goes to the log. Does not wait until it is ready. */
  async startServer(server: ServerCommand): Promise<void> {
    const { id, log, places } = this.parts;
    boundLog(log);
    inMemory(log, (path) => Deno.writeTextFileSync(path, `${BEGINS}start\n`, { append: true }));
    if (canUseUnits()) {
      this.#started = await startServerUnit(id.slice(id.indexOf(":") + 1), server, log);
      return;
    }
    const { command, user, group = "", environment } = server;
    const { out } = await outputOf(["sh", "-c", DETACH, log, user, group, ...command], {
      env: { PATH: places.path, ...environment },
      clearEnv: true,
      cwd: "/",
    });
    this.#started = Number(out);
  }

  /** False once the process of {@link startServer} has exited. */
  async isServerStarted(): Promise<boolean> {
    const stat = await readProcFile(`/proc/${this.#started}/stat`);
    return stat === UNREAD || (stat !== null && !/\) [ZX] /.test(stat));
  }

  /** Returns the last line since the last operation that matches, from the match; empty if none. */
  lastLine(pattern: RegExp): string {
    const text = inMemory(this.parts.log, (log) => smallText(log, LOG_BYTES_MAX));
    const lines = text.slice(Math.max(0, text.lastIndexOf(BEGINS))).split("\n").slice(1);
    const last = lines.findLast((line) => pattern.test(line)) ?? "";
    return this.masked(last.slice(Math.max(0, last.search(pattern)))).trim().slice(0, REASON_MAX);
  }

  /** Returns a text from the server or its agent without the passwords in it. */
  masked(text: string): string {
    const { parameters } = this.parts.action;
    const known = Object.keys(parameters).filter((name) => /pass/i.test(name));
    return maskSecrets(text, known.map((name) => parameters[name] ?? ""));
  }

  /** Shortens the log, to which a running server may write at any time. */
  trimLog(): void {
    boundLog(this.parts.log);
  }

  /** Kills the server immediately. */
  async kill(): Promise<void> {
    const { action, engine, places } = this.parts;
    await outputOf(
      ["sh", "-c", `${AS_ORDINARY}; exec "$@"`, "sh", ...killCommand(action, engine)],
      {
        env: { PATH: places.path, LC_ALL: "C" },
        clearEnv: true,
        cwd: "/",
        detached: true,
        signal: AbortSignal.timeout(KILL_MS),
      },
    );
  }
}

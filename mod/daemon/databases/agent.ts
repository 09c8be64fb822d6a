/**
 * Runs a database's OCF agent on this host. The agent runs separately from the HA resource, so that
 * follower instances keep running when the resource stops.
 *
 * @module
 */
import type { Millis } from "../../base/time.ts";
import {
  agentPath,
  type Engine,
  killCommand,
  notifyCommand,
  type OcfAction,
  type PromotableCall,
  promotableEnvironment,
} from "../../ha/mod.ts";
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

/** Prefix of the line in which an agent reports why it failed. */
const REASON = "ocf-exit-reason:";
/** Begins the line that precedes the output of each operation. */
const BEGINS = "pentad: operation ";
const REASON_MAX = 240;
const LOG_BYTES_MAX = 1024 * 1024;

/**
 * Shell script that runs a command and appends its output, and that of any server it starts, to the
 * log file `$0`. These processes inherit none of the daemon's privileges.
 */
const INTO_LOG = `${AS_ORDINARY}; exec >>"$0" 2>&1; ` +
  `echo "${BEGINS}$OCF_RESKEY_CRM_meta_name"; exec "$@"`;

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

  /**
   * Runs an operation; returns its exit status. `writer` is the address of the writable instance to
   * replicate from.
   */
  async run(
    operation: PromotableCall["operation"],
    limitMs: Millis,
    writer: string | null = null,
  ): Promise<number> {
    const { action, places } = this.parts;
    return await this.#run([agentPath(action, places), operation], { operation, limitMs, writer });
  }

  /** Like {@link run}, but throws an Error with the agent's reason if the operation fails. */
  async must(
    operation: PromotableCall["operation"],
    limitMs: Millis,
    writer: string | null = null,
  ): Promise<void> {
    const status = await this.run(operation, limitMs, writer);
    if (status === 0) return;
    const why = this.#reason();
    throw new Error(
      `the agent's ${operation} exited with ${status}${why === "" ? "" : `: ${why}`}`,
    );
  }

  /**
   * Sends a notification to the OCF agent. Agents ignore notifications that they do not need, and
   * never report a failure.
   */
  async notify(
    about: readonly ["pre" | "post", string],
    { limitMs, writer = null, more = {} }: {
      readonly limitMs: Millis;
      readonly writer?: string | null;
      readonly more?: Readonly<Record<string, string>>;
    },
  ): Promise<void> {
    const { action, places } = this.parts;
    const command = notifyCommand(action, places, about);
    await this.#run(command, { operation: "notify", limitMs, writer, more });
  }

  /**
   * Runs a program that starts a server, whose output then goes to the log. If the program fails,
   * throws an Error with the last line of the log that matches `reason`.
   */
  async launch(command: readonly string[], limitMs: Millis, reason: RegExp): Promise<void> {
    const status = await this.#run(command, { operation: "start", limitMs, writer: null });
    if (status !== 0) throw new Error(`Its server does not start: ${this.lastLine(reason)}`);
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
    const { action, engine } = this.parts;
    await this.#run(killCommand(action, engine), {
      operation: "stop",
      limitMs: 10_000,
      writer: null,
    });
  }

  async #run(
    command: readonly string[],
    { operation, limitMs, writer, more = {} }: {
      readonly operation: PromotableCall["operation"];
      readonly limitMs: Millis;
      readonly writer: string | null;
      readonly more?: Readonly<Record<string, string>>;
    },
  ): Promise<number> {
    const { id, action, node, places, log } = this.parts;
    boundLog(log);
    const call = { id, action, node, operation, timeoutMs: limitMs, intervalMs: 10_000, writer };
    const child = new Deno.Command("/bin/sh", {
      args: ["-c", INTO_LOG, log, ...command],
      env: { ...promotableEnvironment(call, places), ...more },
      ...{ clearEnv: true, cwd: "/", detached: true },
      ...{ stdin: "null", stdout: "null", stderr: "null" },
    }).spawn();
    const timer = setTimeout(() => killGroup(child.pid), limitMs);
    const { code } = await child.status;
    clearTimeout(timer);
    return code;
  }

  /** Returns the failure reason that the OCF agent logged in its last operation. */
  #reason(): string {
    return this.lastLine(new RegExp(`(?<=^${REASON})`));
  }
}

/**
 * Kills an agent that has timed out, along with the programs it is waiting for. Servers are not
 * affected, because they have left its process group.
 */
function killGroup(pid: number): void {
  try {
    Deno.kill(-pid, "SIGKILL");
  } catch {
    // The agent has already exited.
  }
}

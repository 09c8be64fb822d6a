/**
 * Keeps the console's process running while the console is on. TLS, passwords and browsers are that
 * process's business, so none of them can delay a heartbeat.
 *
 * @module
 */
import { hostOf } from "../../base/address.ts";
import { encodeText, equalBytes, toHex } from "../../base/codec/bytes.ts";
import { deriveKey } from "../../base/codec/seal.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import type { Settings } from "../../base/settings.ts";
import { oneLine } from "../../base/text/one_line.ts";
import { CONSOLE_FILE } from "../../base/tree_paths.ts";
import { type Launch, READY } from "../../console/state/launch.ts";
import { AS_ORDINARY } from "../../host/linux/process/cgroup.ts";
import { describeStatus } from "../../host/linux/process/session.ts";
import { commandOf, textOf } from "../../host/linux/system/command.ts";
import type { Running } from "../lifecycle/running.ts";
import type { Recorder } from "../recorder/event_log.ts";

/** After each failure in a row the next start waits twice as long, from the first to the second. */
const [RETRY_MS, RETRY_MS_MAX] = [1000, 30_000];
const COMPLAINT_BYTES_MAX = 4096;
const LINE_MAX = 300;

export interface ConsoleServiceParts {
  readonly settings: Pick<Settings, "socket" | "bind">;
  readonly selfCommand: readonly string[];
  readonly running: () => Pick<Running, "runtime"> | null;
  readonly recorder: Pick<Recorder, "write">;
}

/** What the process depends on; it is started again when either changes. */
interface Wanted {
  readonly file: Uint8Array;
  readonly clusterKey: Uint8Array;
}

export class ConsoleService {
  readonly #parts: ConsoleServiceParts;
  #wanted: Wanted | null = null;
  /** Ends the process; null if there is none. */
  #ending: AbortController | null = null;
  #failures = 0;
  #startAt = 0;
  #fault: string | null = null;

  constructor(parts: ConsoleServiceParts) {
    this.#parts = parts;
  }

  /** Why this node does not serve the console although it is on; otherwise null. */
  get fault(): string | null {
    return this.#fault;
  }

  /** Starts or ends the process if necessary. Must be called every few seconds. */
  look(): void {
    const wanted = this.#read();
    if (!isSame(wanted, this.#wanted)) {
      this.#wanted = wanted;
      this.#failures = 0;
      this.#startAt = 0;
      this.#fault = null;
      this.#ending?.abort();
    }
    if (wanted === null || this.#ending !== null || performance.now() < this.#startAt) return;
    const { signal } = this.#ending = new AbortController();
    this.#run(wanted, signal).catch(messageOf).then((why) => {
      this.#ending = null;
      if (signal.aborted) this.look();
      else this.#onFailure(why);
    });
  }

  #read(): Wanted | null {
    const node = this.#parts.running()?.runtime.node;
    const file = node?.config.read(CONSOLE_FILE) ?? null;
    if (node === undefined || file === null) return null;
    // A removed node would never learn that a login was revoked.
    if (node.config.view().removed) return null;
    return { file: file.slice(), clusterKey: node.join.keys.clusterKey };
  }

  /** Runs the process, and returns why it has ended. */
  async #run({ file, clusterKey }: Wanted, signal: AbortSignal): Promise<string> {
    const { settings: { socket, bind }, selfCommand } = this.#parts;
    const shell = ["/bin/sh", "-c", `${AS_ORDINARY}; exec "$@"`, "sh"];
    const child = commandOf([...shell, ...selfCommand, "console-server", socket], {
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
      // Ctrl-C in the terminal of a daemon is meant for the daemon.
      detached: true,
    }).spawn();
    signal.addEventListener("abort", () => kill(child));
    const launch: Launch = {
      settings: toHex(file),
      key: toHex(deriveKey(clusterKey, "pentad console sessions")),
      peer: hostOf(bind.peer),
    };
    // The pipe stays open: the process exits when it closes, that is, when this daemon has gone.
    const input = child.stdin.getWriter();
    input.write(encodeText(`${JSON.stringify(launch)}\n`)).catch(() => {});
    const [complaint, status] = await Promise.all([
      textOf(child.stderr, COMPLAINT_BYTES_MAX),
      child.status,
      this.#follow(child.stdout),
    ]);
    await input.close().catch(() => {});
    const [said = ""] = complaint.trim().split("\n");
    return said === "" ? `its process ${describeStatus(status)}` : oneLine(said, LINE_MAX);
  }

  /** Each line that the process prints is an event, except the one that says that it listens. */
  async #follow(output: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<void> {
    let rest = "";
    for await (const text of output.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = (lines.pop() ?? "").slice(0, LINE_MAX);
      for (const line of lines) {
        if (line === READY) this.#onReady();
        else this.#say("console.access", oneLine(line, LINE_MAX));
      }
    }
  }

  #onReady(): void {
    if (this.#fault !== null) this.#say(null, "this node serves the console again");
    this.#fault = null;
    this.#failures = 0;
  }

  #onFailure(why: string): void {
    if (why !== this.#fault) {
      this.#say("console.not-serving", `this node does not serve the console: ${why}`);
    }
    this.#fault = why;
    this.#startAt = performance.now() + Math.min(RETRY_MS_MAX, RETRY_MS * 2 ** this.#failures++);
  }

  #say(code: string | null, text: string): void {
    this.#parts.recorder.write({ stream: "node", text, routine: false, code });
  }
}

function isSame(a: Wanted | null, b: Wanted | null): boolean {
  if (a === null || b === null) return a === b;
  return equalBytes(a.file, b.file) && equalBytes(a.clusterKey, b.clusterKey);
}

/** The process stores nothing, so it needs no time to stop. */
function kill(child: Deno.ChildProcess): void {
  try {
    child.kill("SIGKILL");
  } catch {
    // It has ended already.
  }
}

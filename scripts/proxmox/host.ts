/** A Proxmox VE host. A login costs more than most requests, so connections to `agent.pl` are reused. @module */
import { encodeText } from "../../mod/base/codec/bytes.ts";
import { textOf } from "../../mod/host/linux/system/command.ts";
import { within } from "../../mod/host/waiting.ts";
import { shellWord } from "../../mod/base/text/shell_word.ts";
import { TextLineStream } from "../../tests/host/lines.ts";

export const BLOCK_BYTES = 64 * 1024;

const AGENT = Deno.readTextFileSync(new URL("agent.pl", import.meta.url));
const COMMAND_SECONDS = 600;
const REQUEST_SECONDS = 90;
/** The agent reports its own timeouts, unless its host has died. */
const GRACE_SECONDS = 30;

export interface CommandResult {
  readonly code: number;
  /** Both output streams. */
  readonly output: string;
}

export interface QmpMessage {
  readonly return?: unknown;
  readonly event?: string;
  readonly timestamp?: { readonly seconds: number; readonly microseconds: number };
}

class Connection {
  readonly #process: Deno.ChildProcess;
  readonly #requests: WritableStreamDefaultWriter<Uint8Array>;
  readonly #replies: ReadableStreamDefaultReader<string>;
  readonly #errors: Promise<string>;

  constructor(login: string) {
    this.#process = new Deno.Command("sh", {
      args: ["-c", `exec ${login} "$1"`, "sh", `exec perl -e ${shellWord(AGENT)}`],
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
      // Ctrl-C must not end the command that is under way.
      detached: true,
    }).spawn();
    this.#requests = this.#process.stdin.getWriter();
    this.#replies = this.#process.stdout.pipeThrough(new TextDecoderStream())
      .pipeThrough(new TextLineStream()).getReader();
    this.#errors = textOf(this.#process.stderr, 2000);
  }

  async exchange(line: string): Promise<string> {
    await this.#requests.write(encodeText(`${line}\n`)).catch(() => {});
    const { value } = await this.#replies.read();
    if (value) return value;
    throw new Error(`The connection has ended: ${await within(1000, this.#errors) ?? ""}`);
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#requests.close(), this.#replies.cancel()]);
    if (await within(1000, this.#process.status) === null) Deno.kill(-this.#process.pid);
  }
}

export class Host {
  /** The node's name in the cluster. */
  readonly name: string;
  readonly #login: string;
  readonly #all = new Set<Connection>();
  #idle: Connection[] = [];

  /** `login` is a command such as `ssh root@pve1`, whose further argument is a shell command. */
  constructor(name: string, login: string) {
    this.name = name;
    this.#login = login;
  }

  run(command: string): Promise<CommandResult> {
    return this.#ask("run", [command], COMMAND_SECONDS);
  }

  /** Runs a command that must succeed, and returns its output. */
  async must(command: string): Promise<string> {
    const { code, output } = await this.run(command);
    if (code !== 0) throw new Error(`${this.name}: ${command}: exit ${code}: ${output.trim()}`);
    return output;
  }

  /** Returns the text of each file that matches a pattern, by path. A directory has no text. */
  readFiles(...patterns: readonly string[]): Promise<Record<string, string>> {
    return this.#ask("read_files", patterns);
  }

  /** Returns the MD5 of each block that is not zero, by offset. The first two sectors count apart. */
  hashBlocks(device: string, bytes: number): Promise<Record<string, string>> {
    return this.#ask("hash_blocks", [device, bytes, BLOCK_BYTES]);
  }

  /** Returns QEMU's replies and events. A string is a shell command, which runs in its turn. */
  monitor(socket: string, ...requests: readonly (object | string)[]): Promise<QmpMessage[]> {
    return this.#ask("monitor", [socket, ...requests]);
  }

  /** Asks the boot sector `counts` for its next number, over a serial line. */
  count(socket: string): Promise<number> {
    return this.#ask("count", [socket]);
  }

  /** Fails the requests that are under way. A later one connects again. */
  async disconnect(): Promise<void> {
    const connections = [...this.#all];
    this.#all.clear();
    this.#idle = [];
    await Promise.allSettled(connections.map((each) => each.close()));
  }

  async #ask<Value>(
    verb: string,
    args: readonly unknown[],
    seconds = REQUEST_SECONDS,
  ): Promise<Value> {
    const connection = this.#idle.pop() ?? new Connection(this.#login);
    this.#all.add(connection);
    const request = JSON.stringify([verb, seconds, ...args]);
    const reply = await within((seconds + GRACE_SECONDS) * 1000, connection.exchange(request));
    if (reply === null) throw new Error(`${this.name} does not answer`);
    if (this.#all.has(connection)) this.#idle.push(connection);

    const { value, error } = JSON.parse(reply);
    if (error !== undefined) throw new Error(`${this.name}: ${error.trim()}`);
    return value;
  }
}

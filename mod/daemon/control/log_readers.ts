/** The logs that are open on this host, each with the process that prints it. @module */
import type { Millis } from "../../base/time.ts";
import { startTied } from "../../host/linux/process/tied_command.ts";
import type { Answer } from "../../streams.ts";

export const READERS_MAX = 32;
/** A reader has one page under way, so logs take little of the channel that Raft also uses. */
const PAGE_BYTES = 8 * 1024;
/** How long a read waits for more of the log. */
const READ_MS: Millis = 900;
/** A log that is not read for this long is closed. It outlasts the API's wait for a slow client. */
const IDLE_MS: Millis = 90_000;
/**
 * Starting a process blocks the node's thread, and the log of a group needs one for each member. So
 * each start is followed by a pause of this many times its length, in which heartbeats go out.
 */
const PAUSE_FACTOR = 4;

class Reader {
  readonly #child: Deno.ChildProcess;
  readonly #output: ReadableStreamDefaultReader<Uint8Array>;
  readonly #decoder = new TextDecoder();
  #unread: Uint8Array = new Uint8Array();
  #isOver = false;
  #isFilling = false;
  #onFilled = () => {};

  constructor(command: readonly string[], path: string) {
    this.#child = startTied(["sh", "-c", 'exec "$@" 2>&1', "sh", ...command], {
      env: { PATH: path, LC_ALL: "C", SYSTEMD_COLORS: "0" },
      clearEnv: true,
      stderr: "null",
    });
    this.#output = this.#child.stdout.getReader();
  }

  async read(): Promise<Answer> {
    if (this.#unread.length === 0 && !this.#isOver) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = setTimeout(resolve, READ_MS);
      this.#onFilled = resolve;
      void this.#fill();
      await promise;
      clearTimeout(timer);
    }
    const text = this.#decoder.decode(this.#unread.subarray(0, PAGE_BYTES), { stream: true });
    this.#unread = this.#unread.subarray(PAGE_BYTES);
    return { outcome: this.#isOver ? "done" : "pending", text };
  }

  async #fill(): Promise<void> {
    if (this.#isFilling) return;
    this.#isFilling = true;
    const { value } = await this.#output.read().catch(() => ({ value: undefined }));
    this.#isFilling = false;
    if (value === undefined) this.#isOver = true;
    else this.#unread = value;
    this.#onFilled();
  }

  close(): void {
    this.#child.stdin.close().catch(() => {});
    this.#output.cancel().catch(() => {});
  }
}

interface OpenLog {
  readonly command: readonly string[];
  /** Null until its turn has come. */
  reader: Reader | null;
  idle?: ReturnType<typeof setTimeout>;
}

export class LogReaders {
  readonly #path: string;
  readonly #now: () => Millis;
  readonly #logs = new Map<string, OpenLog>();
  #nextStartAt: Millis = 0;

  /** `path` is the value of PATH for the commands. */
  constructor(path: string, now = () => performance.now()) {
    this.#path = path;
    this.#now = now;
  }

  open(name: string, command: readonly string[]): Answer {
    this.close(name);
    if (this.#logs.size >= READERS_MAX) {
      return { outcome: "failed", text: `${READERS_MAX} logs are already being read there` };
    }
    const log = { command, reader: null };
    this.#logs.set(name, log);
    this.#keep(name, log);
    return { outcome: "done", text: "" };
  }

  /** The answer is `absent` if the log is not open, as after a restart of the daemon. */
  async read(name: string): Promise<Answer> {
    const log = this.#logs.get(name);
    if (log === undefined) return { outcome: "absent", text: "" };
    this.#keep(name, log);
    const pauseMs = log.reader === null ? this.#nextStartAt - this.#now() : 0;
    if (pauseMs > 0) {
      await new Promise((resolve) => setTimeout(resolve, Math.min(pauseMs, READ_MS)));
      return { outcome: "pending", text: "" };
    }
    log.reader ??= this.#start(log.command);
    const answer = await log.reader.read();
    if (answer.outcome === "done") this.close(name);
    return answer;
  }

  close(name: string): void {
    const log = this.#logs.get(name);
    clearTimeout(log?.idle);
    log?.reader?.close();
    this.#logs.delete(name);
  }

  closeAll(): void {
    for (const name of this.#logs.keys()) this.close(name);
  }

  #start(command: readonly string[]): Reader {
    const began = this.#now();
    const reader = new Reader(command, this.#path);
    const ended = this.#now();
    this.#nextStartAt = ended + PAUSE_FACTOR * (ended - began);
    return reader;
  }

  #keep(name: string, log: OpenLog): void {
    clearTimeout(log.idle);
    log.idle = setTimeout(() => this.close(name), IDLE_MS);
  }
}

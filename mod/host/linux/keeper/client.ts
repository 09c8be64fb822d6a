/**
 * The client that the daemon uses to talk to the keeper (keeper_main.ts), which kills the node's
 * resources when the lease expires. The client connects to the running keeper or starts a new one,
 * resends the node's whole state on each new connection, and notices when the keeper is lost.
 *
 * @module
 */
import { resourceId } from "../../../base/id.ts";
import { type Instant, instant, type Millis } from "../../../base/time.ts";
import { boottime, SIGKILL } from "../../ffi/pidfd.ts";
import { raiseChild } from "../../ffi/priority.ts";
import { smallText } from "../fs/files.ts";
import { writeFirstLease } from "./first_lease.ts";
import {
  FORMER_PROTOCOL,
  KEEPER_ARGUMENT,
  KEEPER_PROTOCOL,
  KEEPER_READY,
  type KeeperRequest,
  LineReader,
  NOTICE_TAG,
  printAsk,
} from "./protocol.ts";
import type { ProcessName } from "../process/proc.ts";
import { NODE_VARIABLE, pause, signalPentad } from "../process/process_tracker.ts";
import { nodeToken, runPaths } from "../process/run_directory.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { commandOf } from "../system/command.ts";

/** How long the keeper may take to answer a request, except for `kill-all`. */
const ANSWER_MS: Millis = 3000;
/**
 * Once this many requests are unanswered, the client monitors the keeper: if no answer arrives
 * within ANSWER_MS, the keeper counts as hung, and is killed and replaced. The number alone does
 * not prove that the keeper is hung, because a new connection starts with a request for each
 * resource.
 */
const UNANSWERED_MAX = 64;
/**
 * Maximum number of attempts to reach or start a keeper before callers are told that there is none.
 */
const ATTEMPTS_MAX = 20;
const RETRY_MS: Millis = 50;
/**
 * Grace period for reading replies that have already arrived, before the keeper is considered hung.
 */
const READ_MS: Millis = 50;
/** The wait for a greeting is counted in steps of this length. */
const GREETING_STEP_MS: Millis = 250;
/** Pause between two rounds of attempts to reach or start a keeper. */
const ROUND_MS: Millis = 1000;
/** A keeper that would let this resource start holds the lease, and is killing nothing. */
const PROBE = resourceId("keeper:probe");

/** Options for the keeper client. */
export interface KeeperOptions {
  /** How to start this same program: `[deno, "run", flags…, "main.ts"]`, or `[executable]`. */
  readonly selfCommand: readonly string[];
  /** The node's run directory; it is created if missing. */
  readonly runDirectory: string;
}

/** The result of a request: the text of the keeper's reply, or why the request failed. */
type Answer = { readonly ok: string } | { readonly no: string };

/** The client that the daemon uses to talk to the keeper. */
export class Keeper {
  readonly runDirectory: string;
  /** Token that identifies this node's processes. */
  readonly token: string;
  /** Called when the keeper has begun or ended a pause, or another keeper has taken its place. */
  onNotice: () => void = () => {};
  /** The end of the lease that the keeper had when this daemon connected; null if it named none. */
  inheritedLease: Instant | null = null;
  /** Set once this host has a network gate, which a keeper must open for an older daemon. */
  needsGates = false;
  #lease: Instant | null = null;
  #age: "current" | "gateless" | "outdated" | "replaced" = "current";
  readonly #command: readonly string[];
  readonly #replays: (() => readonly KeeperRequest[])[] = [];
  readonly #losses: ((why: string) => void)[] = [];
  #connecting: Promise<void> | null = null;
  #link: Link | null = null;
  #process: (ProcessName & { readonly fresh: boolean }) | null = null;
  #closed = false;
  /** Why the last attempt to start a keeper failed. */
  #why = "";

  constructor({ selfCommand, runDirectory }: KeeperOptions) {
    this.#command = selfCommand;
    this.runDirectory = runDirectory;
    this.token = nodeToken(runDirectory);
  }

  /** The running keeper; null while there is none. */
  get process(): ProcessName | null {
    return this.#process;
  }

  /** False while there is no keeper, or only one of an older version. */
  get canPause(): boolean {
    return this.#link !== null && (this.#age === "current" || this.#age === "gateless");
  }

  /** Replaces a keeper that has outlived an upgrade. Call it only once this daemon has a lease. */
  async replaceIfOutdated(): Promise<void> {
    const old = this.#process;
    const age = this.#age;
    if (!(age === "outdated" || (age === "gateless" && this.needsGates)) || old === null) return;
    this.#age = "replaced";

    const refusal = await this.ask({ verb: "add", id: PROBE });
    this.tell({ verb: "gone", id: PROBE });
    if (this.#process !== old || this.#closed) return;
    if (refusal === null) await signalPentad(old, SIGKILL);
    else this.#age = age;
  }

  /**
   * Registers a function that returns the first messages to send on each new connection to the
   * keeper.
   */
  onConnect(replay: () => readonly KeeperRequest[]): void {
    this.#replays.push(replay);
  }

  /**
   * Registers a function that is called when the keeper is lost. A new keeper is started
   * immediately.
   */
  onLost(listener: (why: string) => void): void {
    this.#losses.push(listener);
  }

  /**
   * Resolves when a keeper is connected, or with null when none can be reached or started. `fresh`
   * is true if the keeper has never received a lease, so the resources on this host have not been
   * supervised.
   */
  async connect(): Promise<{ readonly fresh: boolean } | null> {
    if (this.#link === null && !this.#closed) {
      this.#connecting ??= this.#connect().finally(() => this.#connecting = null);
      await this.#connecting;
    }
    return this.#process;
  }

  /**
   * Sends a request; resolves with null if the keeper replies `ok`, and otherwise with the reason
   * for the failure. Pass a timestamped request as a function, so that it is built just before it
   * is sent: the keeper may have to be started first, which takes seconds on a busy host.
   */
  async ask(
    ask: KeeperRequest | (() => KeeperRequest),
    limitMs: Millis = ANSWER_MS,
  ): Promise<string | null> {
    await this.connect();
    if (this.#link === null) {
      return `the keeper cannot be reached${this.#why === "" ? "" : `: ${this.#why}`}`;
    }
    const answer = await this.#link.ask(typeof ask === "function" ? ask() : ask, limitMs);
    return "ok" in answer ? null : answer.no;
  }

  /**
   * Sends a message without waiting for the reply. If no keeper is connected, the message is
   * dropped, because the callbacks registered with {@link onConnect} will resend it.
   */
  tell(ask: KeeperRequest): void {
    this.#link?.tell(ask);
  }

  /** Passes the lease on to the keeper, also to one that is only starting. */
  renewLease(until: Instant): void {
    this.#lease = until;
    if (this.#link === null) this.#writeFirstLease();
    else this.#link.tell({ verb: "guard", until, sentAt: boottime() });
  }

  /** Resolves once every message so far has been written to the keeper's socket. */
  async flushed(): Promise<void> {
    await this.#link?.writing;
  }

  /** Closes the connection. The keeper keeps running as long as it has something to watch. */
  close(): void {
    this.#closed = true;
    this.#link?.close();
    this.#link = null;
  }

  async #connect(): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !this.#closed; attempt++) {
      const connection = await this.#dial();
      if (connection !== null && await this.#greet(connection)) return;
      if (connection === null && await this.#spawn()) continue;
      await pause(RETRY_MS);
    }
  }

  async #dial(): Promise<Deno.UnixConn | null> {
    try {
      const path = runPaths(this.runDirectory).keeperSocket;
      return await Deno.connect({ transport: "unix", path });
    } catch {
      return null;
    }
  }

  async #greet(connection: Deno.UnixConn): Promise<boolean> {
    const link = new Link(connection, (why) => this.#lost(link, why), () => this.onNotice());
    const first = await link.greet(KEEPER_PROTOCOL);
    const isOutdated = "no" in first && first.no.endsWith(`protocol ${FORMER_PROTOCOL}`);
    const answer = isOutdated ? await link.greet(FORMER_PROTOCOL) : first;
    const words = "ok" in answer
      ? /^(\d+) (\d+) (told|fresh)(?: ([\d.]+))?( gates)?$/.exec(answer.ok)
      : null;
    if (words === null || this.#closed) {
      link.close();
      // A keeper that does not even answer `hello` is hung and would protect nothing.
      if ("no" in answer && answer.no === HUNG) this.#killHung();
      return false;
    }
    this.#process = {
      pid: Number(words[1]),
      start: Number(words[2]),
      fresh: words[3] === "fresh",
    };
    this.inheritedLease = words[4] === undefined ? null : instant(Number(words[4]));
    this.#link = link;
    this.#age = isOutdated ? "outdated" : words[5] === undefined ? "gateless" : "current";
    for (const replay of this.#replays) for (const ask of replay()) this.tell(ask);
    this.onNotice();
    return true;
  }

  /** Starts a keeper and waits until it listens; false if it exited instead. */
  async #spawn(): Promise<boolean> {
    this.#why = "";
    const [program = Deno.execPath(), ...prefix] = this.#command;
    try {
      // Restore the token that marks our processes, in case the run directory was lost. Otherwise
      // the new keeper would create a different token and find none of them.
      if (nodeToken(this.runDirectory, this.token) !== this.token) return false;
      const words = [KEEPER_ARGUMENT, this.runDirectory, this.#writeFirstLease()];
      const child = commandOf([program, ...prefix, ...words], {
        env: { [NODE_VARIABLE]: this.token },
        cwd: "/",
        stdin: "null",
        stdout: "piped",
        stderr: "null",
        detached: true,
      }).spawn();
      raiseChild(child.pid);
      child.unref();
      child.status.catch(() => {});
      const reader = child.stdout.getReader();
      const { value } = await reader.read();
      reader.cancel().catch(() => {});
      const said = new TextDecoder().decode(value).trim();
      if (said === KEEPER_READY) return true;
      this.#why = said;
    } catch (error) {
      this.#why = error instanceof Error ? error.message : String(error);
    }
    return false;
  }

  /** Returns the file's path. Until this daemon has a lease, its predecessor's is still in force. */
  #writeFirstLease(): string {
    const path = runPaths(this.runDirectory).keeperLease;
    writeFirstLease(path, this.#lease ?? this.inheritedLease);
    return path;
  }

  #lost(link: Link, why: string): void {
    if (this.#link !== link) return;
    this.#link = null;
    if (why === HUNG) this.#killHung();
    this.#process = null;
    if (this.#closed) return;
    for (const listener of this.#age === "replaced" ? [] : this.#losses) listener(why);
    this.#regain();
  }

  async #regain(): Promise<void> {
    while (!this.#closed && await this.connect() === null) await pause(ROUND_MS);
  }

  #killHung(): void {
    const written = this.#process ?? readName(runPaths(this.runDirectory).keeperPid);
    if (written !== null) signalPentad(written, SIGKILL);
  }
}

const HUNG = "the keeper is not responding";
const LOST = "the connection to the keeper was lost";

/** One connection to the keeper: sends requests in order, and matches the replies by tag. */
class Link {
  readonly #connection: Deno.UnixConn;
  readonly #onEnd: (why: string) => void;
  readonly #onNotice: () => void;
  readonly #pending = new Map<number, (answer: Answer) => void>();
  readonly #encoder = new TextEncoder();
  #writing: Promise<void> = Promise.resolve();
  #tag = 0;
  #ended = false;
  /**
   * Timer that runs while too many requests are unanswered. Each answer restarts it; if it expires,
   * the keeper counts as hung.
   */
  #patience: ReturnType<typeof setTimeout> | undefined;

  constructor(connection: Deno.UnixConn, onEnd: (why: string) => void, onNotice: () => void) {
    this.#onNotice = onNotice;
    this.#connection = connection;
    this.#onEnd = onEnd;
    this.#listen();
  }

  get writing(): Promise<void> {
    return this.#writing;
  }

  ask(ask: KeeperRequest, limitMs: Millis): Promise<Answer> {
    if (this.#ended) return Promise.resolve({ no: LOST });
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve({ no: HUNG }), limitMs);
      this.tell(ask, (answer) => {
        clearTimeout(timer);
        resolve(answer);
      });
    });
  }

  /**
   * Sends `hello`. A keeper that does not answer is killed, and its lease is lost with it. So a stall
   * of this process, however long, counts as only one step of the wait.
   */
  greet(protocol: number): Promise<Answer> {
    if (this.#ended) return Promise.resolve({ no: LOST });
    return new Promise((resolve) => {
      let leftMs = ANSWER_MS;
      const timer = setInterval(() => {
        leftMs -= GREETING_STEP_MS;
        if (leftMs <= 0) finish({ no: HUNG });
      }, GREETING_STEP_MS);
      const finish = (answer: Answer) => {
        clearInterval(timer);
        resolve(answer);
      };
      this.tell({ verb: "hello", protocol, knowsGates: true }, finish);
    });
  }

  /** Sends a request without a time limit; it still counts as unanswered until its reply arrives. */
  tell(ask: KeeperRequest, onAnswer: (answer: Answer) => void = () => {}): void {
    if (this.#ended) return;
    if (this.#pending.size >= UNANSWERED_MAX) this.#patience ??= this.#loseLater();
    const tag = ++this.#tag;
    const line = this.#encoder.encode(`${tag} ${printAsk(ask)}\n`);
    this.#writing = this.#writing.then(() => this.#write(line)).catch(() => this.#end("it exited"));
    this.#pending.set(tag, onAnswer);
  }

  close(): void {
    this.#end("closed");
  }

  async #write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) at += await this.#connection.write(bytes.subarray(at));
  }

  async #listen(): Promise<void> {
    const reader = new LineReader();
    const chunk = new Uint8Array(4096);
    try {
      for (;;) {
        const length = await this.#connection.read(chunk);
        const lines = length === null ? null : reader.push(chunk.subarray(0, length));
        if (lines === null) break;
        for (const line of lines) this.#answer(line);
      }
    } catch {
      // A broken connection means that the keeper has exited.
    }
    this.#end("the keeper has exited");
  }

  #answer(line: string): void {
    const words = /^(\d{1,15}) (ok|no) ?(.*)$/.exec(line);
    if (words === null) return;
    const tag = Number(words[1]);
    if (tag === NOTICE_TAG) return this.#onNotice();
    const waiting = this.#pending.get(tag);
    this.#pending.delete(tag);
    clearTimeout(this.#patience);
    this.#patience = this.#pending.size >= UNANSWERED_MAX ? this.#loseLater() : undefined;
    waiting?.(words[2] === "ok" ? { ok: words[3] ?? "" } : { no: words[3] ?? "" });
  }

  /**
   * Starts the timer that declares the keeper lost unless it responds. If this process itself was
   * delayed, replies may be waiting unread, so they are read first.
   */
  #loseLater(): ReturnType<typeof setTimeout> {
    return setTimeout(() => {
      this.#patience = setTimeout(() => this.#end(HUNG), READ_MS);
    }, ANSWER_MS);
  }

  #end(why: string): void {
    if (this.#ended) return;
    this.#ended = true;
    clearTimeout(this.#patience);
    this.#connection.close();
    for (const waiting of this.#pending.values()) waiting({ no: why });
    this.#pending.clear();
    this.#onEnd(why);
  }
}

function readName(path: string): ProcessName | null {
  try {
    const words = /^(\d{1,10}) (\d{1,15})\n$/.exec(inMemory(path, smallText));
    return words === null ? null : { pid: Number(words[1]), start: Number(words[2]) };
  } catch {
    return null;
  }
}

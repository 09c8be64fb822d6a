/**
 * Makes a volume on a witness server available as a disk. Each open disk has its own connection,
 * which is reestablished when it breaks. The client ID (nexus) does not change, so the node stays
 * registered with the volume. Calls made while there is no connection fail immediately.
 *
 * @module
 */
import { decode, encode } from "../../base/codec/schema.ts";
import { homeName, type ServerHome } from "../../base/cluster/witness_home.ts";
import { DISK_ASK } from "../linux/disk/worker_messages.ts";
import {
  type DiskCall,
  type DiskDone,
  type DiskLine,
  type DiskResult,
  FramedDisk,
} from "../linux/disk/framed_disk.ts";
import type { Disk, DiskFailure, DiskPort } from "../ports.ts";
import type { RevisionStore } from "./revision_store.ts";
import type { SealedStream } from "./sealed_stream.ts";
import { dialServer } from "./server_dial.ts";
import { SERVER_ANSWER, type Welcome } from "./server_wire.ts";

/** Interval between polls of a witness while no tie-break is pending. */
const IDLE_MS = 10_000;
/** The first pause between attempts to connect; it doubles after each failure. */
const PAUSE_MS = 200;
/** The longest pause between attempts to connect. */
const PAUSE_MS_MAX = 5000;

/** Options for {@link witnessServerPort}. */
export interface WitnessServerPortOptions {
  readonly home: ServerHome;
  /** Identifies this run of the daemon to the server: 16 random hex digits. */
  readonly nexus: string;
  /** Identifies this host until its next boot; see `machineMark()`. */
  readonly self: string;
  /**
   * Stores the highest revision of this volume seen so far. Each volume needs its own
   * `RevisionStore`.
   */
  readonly memory: RevisionStore;
}

/** Number of connections that this process has opened to witness servers. */
let connections = 0;

/**
 * Opens a {@link ServerHome} by the path that {@link homeName} returns. With `acceptsRollback`, a
 * volume that was restored from an older copy is accepted as it is, and all nodes accept it from
 * then on.
 */
export function witnessServerPort(options: WitnessServerPortOptions): DiskPort {
  const shared: Shared = { ...options, highest: null, saved: Promise.resolve(), line: null };
  return {
    open(path, done, how) {
      if (path !== homeName(options.home)) {
        const detail = `Only the configured witness, "${homeName(options.home)}", can be opened`;
        return queueMicrotask(() => done({ failure: "absent", detail }));
      }
      // Close the previously opened disk: the server allows one connection per client, so two open
      // disks would keep displacing each other's connection.
      shared.line?.end();
      const line = shared.line = new ServerLine(shared);
      line.connect(how?.acceptsRollback === true ? "yes" : "no").then((opened) => {
        if ("failure" in opened) line.end();
        done("failure" in opened ? opened : new ServerDisk(line, opened));
      });
    },
  };
}

/** State that all connections of a {@link DiskPort} share. */
interface Shared extends WitnessServerPortOptions {
  /** The highest revision seen so far; null until it has been loaded. */
  highest: number | null;
  /** Resolves when the attempt to save `highest` has ended. */
  saved: Promise<void>;
  /** The connection for the most recently opened disk. */
  line: ServerLine | null;
}

type Opened = Extract<DiskResult, { kind: "opened" }>;

class ServerDisk extends FramedDisk implements Disk {
  readonly idleMs = IDLE_MS;
}

/** Manages the connection for one open disk, and replaces it when it breaks. */
class ServerLine implements DiskLine {
  readonly #shared: Shared;
  readonly #pending = new Map<number, DiskDone>();
  readonly #ended = new AbortController();
  /** The connection for calls; null while there is none. */
  #stream: SealedStream | null = null;
  /** Aborts the current attempt to connect. */
  #attempt = new AbortController();
  #why = "The witness is not connected yet";
  #timer: ReturnType<typeof setTimeout> | undefined;
  #tag = 0;

  constructor(shared: Shared) {
    this.#shared = shared;
  }

  /** Reconnects, after closing any existing connection or attempt. */
  async connect(acceptCopy: "yes" | "no" = "no"): Promise<Opened | DiskFailure> {
    this.#disconnect("This node is reconnecting to the witness");
    if (this.#ended.signal.aborted) return CLOSED;
    const attempt = this.#attempt = new AbortController();
    const { home, nexus, self } = this.#shared;
    const seen = this.#shared.highest ?? await this.#load();
    if (typeof seen !== "number") return seen;
    if (attempt.signal.aborted) return this.#overtaken();
    const { address, id, secret } = home;
    const number = ++connections;
    const made = await dialServer({
      ...{ address, id, secret, self, signal: attempt.signal },
      greeting: { kind: "open", nexus, number, seen, acceptCopy },
    });
    const opened = attempt.signal.aborted
      ? this.#overtaken()
      : "failure" in made
      ? io(`The witness ${made.failure}`)
      : this.#judge(made.welcome);
    if (!("failure" in opened) && "stream" in made) await this.#hold(made.stream, attempt.signal);
    if (attempt.signal.aborted) {
      if ("stream" in made) made.stream.close();
      return this.#overtaken();
    }
    if ("failure" in opened || "failure" in made) {
      if ("stream" in made) made.stream.close();
      if ("failure" in opened) this.#why = opened.detail;
      return opened;
    }
    this.#stream = made.stream;
    void this.#listen(made.stream);
    return opened;
  }

  ask(call: DiskCall, done: DiskDone): void {
    if (call.kind === "drain") return void this.#drain(done);
    const stream = this.#stream;
    if (stream === null) return queueMicrotask(() => done(failed(this.#why)));
    const tag = ++this.#tag;
    this.#pending.set(tag, call.kind === "inspect" ? this.#withPath(done) : done);
    // Closing a broken connection makes its reader fail all pending calls.
    stream.send(encode(DISK_ASK, { tag, call })).catch(() => stream.close());
  }

  end(): void {
    this.#ended.abort();
    this.#disconnect(CLOSED.detail);
  }

  /**
   * Reconnects, so that calls that are still in flight can no longer take effect: once the server
   * has accepted a newer connection, it no longer carries out calls that arrived on an older one.
   */
  async #drain(done: DiskDone): Promise<void> {
    const opened = await this.#connectOrLater(PAUSE_MS);
    done("failure" in opened ? { kind: "failed", ...opened } : { kind: "done" });
  }

  #overtaken(): DiskFailure {
    return this.#ended.signal.aborted ? CLOSED : io("This node has reconnected to the witness");
  }

  async #load(): Promise<number | DiskFailure> {
    try {
      const loaded = await this.#shared.memory.load();
      return this.#shared.highest ??= loaded;
    } catch (error) {
      return io(`Cannot read the last known state of the witness: ${String(error)}`);
    }
  }

  /**
   * Holds a new connection back until the revision is saved. If the attempt is abandoned meanwhile,
   * the connection is closed at once, or a disk that hangs would let such connections pile up.
   */
  async #hold(stream: SealedStream, signal: AbortSignal): Promise<void> {
    const close = () => stream.close();
    signal.addEventListener("abort", close);
    await this.#shared.saved;
    signal.removeEventListener("abort", close);
  }

  #judge(welcome: Welcome): Opened | DiskFailure {
    if (welcome.kind === "claimed") return io("The witness sent an unexpected response");
    if (welcome.kind === "refused") return refused(welcome);
    const { revision, sizeBytes } = welcome;
    const { highest } = this.#shared;
    if (highest !== null && revision < highest) {
      return refused({ why: "copy", detail: `${highest} ${revision}` });
    }
    this.#remember(revision);
    return { kind: "opened", disk: "witness", sizeBytes };
  }

  /** Starts to save a revision. No response may be passed on until `saved` has resolved. */
  #remember(revision: number): void {
    const shared = this.#shared;
    if (revision <= (shared.highest ?? 0)) return;
    shared.highest = revision;
    // Ignore a failed save (the local disk may be full): the witness's revision is still held in
    // memory, and is saved when it next increases.
    shared.saved = shared.saved.then(() => shared.memory.save(revision)).catch(() => {});
  }

  async #listen(stream: SealedStream): Promise<void> {
    const begun = performance.now();
    for (;;) {
      const bytes = await stream.receive();
      if (this.#stream !== stream) return;
      const said = bytes && decode(SERVER_ANSWER, bytes);
      if (said === null) break;
      const { tag, result } = said.answer;
      this.#remember(said.revision);
      await this.#shared.saved;
      if (this.#stream !== stream) return;
      const done = this.#pending.get(tag);
      this.#pending.delete(tag);
      done?.(result);
    }
    this.#disconnect("The connection to the witness broke; the last request may have taken effect");
    // Reconnect immediately, unless connections break right after they are made.
    this.#connectLater(performance.now() - begun > PAUSE_MS_MAX ? 0 : PAUSE_MS);
  }

  /** Closes the connection and fails all pending calls. */
  #disconnect(why: string): void {
    clearTimeout(this.#timer);
    this.#attempt.abort();
    this.#stream?.close();
    this.#stream = null;
    this.#why = why;
    const pending = [...this.#pending.values()];
    this.#pending.clear();
    for (const done of pending) queueMicrotask(() => done(failed(why)));
  }

  #connectLater(pauseMs: number): void {
    if (this.#ended.signal.aborted) return;
    const next = Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS, pauseMs * 2));
    this.#timer = setTimeout(() => void this.#connectOrLater(next), pauseMs);
  }

  /** Connects. On failure, tries again after a pause, unless another attempt has started. */
  async #connectOrLater(pauseMs: number): Promise<Opened | DiskFailure> {
    const connecting = this.connect();
    const attempt = this.#attempt;
    const opened = await connecting;
    if ("failure" in opened && this.#attempt === attempt) this.#connectLater(pauseMs);
    return opened;
  }

  /** Adds the disk's path to a report, because the server does not know it. */
  #withPath(done: DiskDone): DiskDone {
    const paths = [homeName(this.#shared.home)];
    return (result) => done(result.kind === "report" ? { ...result, paths } : result);
  }
}

/** Explains why the server refuses to serve this node. */
export function refusalText(
  { why, detail }: Pick<Extract<Welcome, { kind: "refused" }>, "why" | "detail">,
): string {
  switch (why) {
    case "copy": {
      const [seen, now] = detail.split(" ");
      return `The witness went back from revision ${seen} to ${now}, because its data was restored from a copy; ` +
        "this node accepts the copy only after the witness has lost its vote";
    }
    case "used":
      return "The ticket has already been used";
    case "expired":
      return "The ticket is no longer valid";
    case "unclaimed":
      return "No cluster has claimed this volume yet";
    case "overtaken":
      return "The witness is serving a newer connection from this node";
    case "damaged":
      return `The witness cannot use its own state: ${detail}`;
  }
}

function refused(refusal: Parameters<typeof refusalText>[0]): DiskFailure {
  return { failure: refusal.why === "copy" ? "differs" : "io", detail: refusalText(refusal) };
}

function io(detail: string): DiskFailure {
  return { failure: "io", detail };
}

function failed(detail: string): DiskResult {
  return { kind: "failed", ...io(detail) };
}

const CLOSED: DiskFailure = io("The disk was closed");

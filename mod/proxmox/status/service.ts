/**
 * Answers the IPC operations on status, members and the cluster log. It runs on the IPC server's
 * thread; `link.ts` is its counterpart on the main thread.
 *
 * @module
 */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import type { NodeId } from "../../base/id.ts";
import type { Millis } from "../../base/time.ts";
import { LOG_KEPT_MAX } from "../../config/fuse/limits.ts";
import type { LogEntry, Members } from "../../config/mod.ts";
import type { LogMessage, StatusSummary } from "../../streams.ts";
import type { Replica } from "../ipc/replica.ts";
import { StatusExchange } from "./exchange.ts";
import { GraphFeed } from "./graph_feed.ts";
import { addressOfName } from "./host_address.ts";
import type { FromStatus, ToStatus } from "./messages.ts";
import { readGet, readLogMessage, readLogQuery, readSet } from "./requests.ts";
import { DUMP_BYTES_MAX } from "./statistics.ts";
import { StorageActivity } from "./storage_activity.ts";
import { ADDRESS_KEY, type Refusal, StatusStore } from "./store.ts";
import { UnmanagedGuests } from "./unmanaged_guests.ts";

/** pvestatd sets its keys one by one; this makes a few batches of them. */
const BATCH_MS: Millis = 250;
const ROUND_MS: Millis = 2000;
/** The host's name is resolved again after this many rounds: one minute. */
const ROUNDS_PER_LOOKUP = 30;
const EMPTY = new Uint8Array(0);

export type StatusReply = Uint8Array | Refusal;

export interface StatusParts {
  readonly post: (message: FromStatus) => void;
  /** The major version of Proxmox VE on this host, which an upgrade changes. */
  readonly major: () => number;
  readonly files: Pick<Replica, "read" | "guests">;
  /** Tests replace these. */
  readonly graphs?: Pick<GraphFeed, "add" | "flush" | "close">;
  readonly resolve?: (name: string) => Promise<string | null>;
}

export class StatusService {
  readonly #parts: StatusParts;
  readonly #graphs: NonNullable<StatusParts["graphs"]>;
  readonly #store: StatusStore;
  readonly #exchange: StatusExchange;
  readonly #storages = new StorageActivity();
  readonly #unmanaged: UnmanagedGuests;
  readonly #rounds = setInterval(() => this.#round(), ROUND_MS);
  #batch: ReturnType<typeof setTimeout> | null = null;
  #roundCount = 0;
  #members: Members | null = null;
  /** Starts above the values of earlier runs, because Proxmox VE caches the members by it. */
  #membersVersion = Date.now();
  #entries: readonly LogEntry[] = [];
  #unlogged: LogMessage[] = [];
  #addresses = "";
  #addressChanges = 0;
  #isResolving = false;
  #isClosed = false;

  constructor(parts: StatusParts) {
    const { post, major } = this.#parts = parts;
    const say = (text: string) => post({ kind: "say", text });
    const run = toHex(crypto.getRandomValues(new Uint8Array(8)));
    this.#graphs = parts.graphs ?? new GraphFeed({ say, major });
    this.#unmanaged = new UnmanagedGuests(parts.files);
    this.#store = new StatusStore({
      run,
      firstCounter: Date.now(),
      onSample: (sample) => {
        this.#graphs.add(sample);
        if (sample.isOwn) this.#storages.note(sample);
      },
    });
    this.#exchange = new StatusExchange({
      run,
      store: this.#store,
      send: (to, bytes) => post({ kind: "frame", to, bytes }),
    });
  }

  /** Increases whenever {@link counters} changes. */
  get revision(): number {
    return this.#store.revision + this.#membersVersion;
  }

  /** The fields of operation 1 that describe the members and the keys. */
  counters(): { readonly clinfo: number; readonly kvstore: StatusSummary["counters"] } {
    const kvstore = this.#nodes().map(([name, node]) => [name, this.#store.counters(node)]);
    return { clinfo: this.#membersVersion, kvstore: Object.fromEntries(kvstore) };
  }

  /** Operation 2. */
  members(): StatusReply {
    // Until the first summary has reached it, the config core names heartbeat addresses.
    const nodelist = Object.fromEntries(
      this.#nodes().map(([name, node]) => [
        name,
        { ...this.#members?.nodelist[name], ip: this.#store.address(node) ?? undefined },
      ]),
    );
    const members = { ...this.#members, version: this.#membersVersion, nodelist };
    return encodeText(`${JSON.stringify(members)}\n`);
  }

  /** Operation 4. */
  set(body: Uint8Array): StatusReply {
    const request = readSet(body);
    if (request === null) return "EINVAL";
    this.#flushSoon();
    return this.#store.set(request.key, request.value, performance.now()) ?? EMPTY;
  }

  /** Operation 5. */
  get(body: Uint8Array): StatusReply {
    const request = readGet(body);
    if (request === null) return "EINVAL";
    const node = request.node === "" ? null : new Map(this.#nodes()).get(request.node);
    return (node === undefined ? null : this.#store.get(node, request.key)) ?? "ENOENT";
  }

  /** Operation 7. */
  log(body: Uint8Array, pid: number): StatusReply {
    const message = readLogMessage(body, pid);
    if (message === null) return "EINVAL";
    if (this.#unlogged.push(message) > LOG_KEPT_MAX) this.#unlogged.shift();
    this.#flushSoon();
    return EMPTY;
  }

  /** Operation 8. */
  readLog(body: Uint8Array): StatusReply {
    const query = readLogQuery(body);
    if (query === null) return "EINVAL";
    const wanted = this.#entries.filter(({ user }) => query.user === "" || user === query.user);
    // Escaped control characters can make the entries too long for the client.
    for (let count = query.count;; count = Math.floor(Math.min(count, wanted.length) / 2)) {
      const data = wanted.toReversed().slice(0, count);
      const reply = encodeText(`${JSON.stringify({ data })}\n`);
      if (reply.length <= DUMP_BYTES_MAX) return reply;
    }
  }

  /** Operation 10. */
  statistics(): StatusReply {
    return this.#store.statistics.dump();
  }

  onMessage(message: ToStatus): void {
    if (message.kind === "log") return void (this.#entries = message.entries);
    if (message.kind === "members") this.#onMembers(message.members);
    else this.#exchange.onFrame(message.from, message.bytes, performance.now());
    this.#flushSoon();
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#rounds);
    clearTimeout(this.#batch ?? undefined);
    this.#graphs.close();
  }

  /** The members by name, with null for this node. */
  #nodes(): readonly (readonly [string, NodeId | null])[] {
    const { nodename, nodelist = {} } = this.#members ?? {};
    return Object.entries(nodelist).map(([name, { id }]) => [name, name === nodename ? null : id]);
  }

  #onMembers(members: Members): void {
    const isRenamed = members.nodename !== this.#members?.nodename;
    this.#members = members;
    this.#membersVersion++;
    const others = Object.entries(members.nodelist)
      .filter(([name]) => name !== members.nodename).map(([, member]) => member);
    this.#store.keepOnly(others.map(({ id }) => id));
    this.#exchange.onOnline(others.filter(({ online }) => online === 1).map(({ id }) => id));
    if (isRenamed) void this.#resolve();
  }

  async #resolve(): Promise<void> {
    if (this.#members === null || this.#isResolving) return;
    this.#isResolving = true;
    const address = await (this.#parts.resolve ?? addressOfName)(this.#members.nodename);
    this.#isResolving = false;
    // The last known address stays while the name server is away.
    if (address === null || address === this.#store.address(null)) return;
    this.#store.set(ADDRESS_KEY, encodeText(`${address}\0`), performance.now());
    this.#flushSoon();
  }

  #round(): void {
    this.#exchange.round();
    if (this.#store.statistics.expire(performance.now())) this.#flushSoon();
    if (++this.#roundCount % ROUNDS_PER_LOOKUP === 0) void this.#resolve();
    const storages = this.#storages.takeChange(performance.now());
    if (storages !== null) this.#parts.post({ kind: "storages", storages });
    const nodes = this.#members?.nodelist ?? {};
    const guests = this.#unmanaged.takeChange(this.#store.statistics.all(), nodes);
    if (guests !== null) this.#parts.post({ kind: "unmanaged", guests });
    void this.#graphs.flush();
  }

  #flushSoon(): void {
    if (!this.#isClosed) this.#batch ??= setTimeout(() => this.#flush(), BATCH_MS);
  }

  #flush(): void {
    const { post } = this.#parts;
    this.#batch = null;
    this.#exchange.flush(performance.now());
    if (this.#unlogged.length > 0) post({ kind: "log", messages: this.#unlogged });
    this.#unlogged = [];
    post({ kind: "summary", status: this.#summary() });
  }

  #summary(): StatusSummary {
    const known = this.#nodes().flatMap(([name, node]) => {
      const address = this.#store.address(node);
      return address === null ? [] : [[name, address] as const];
    });
    if (String(known) !== this.#addresses) this.#addressChanges++;
    this.#addresses = String(known);
    return {
      addresses: Object.fromEntries(known),
      addressChanges: this.#addressChanges,
      counters: this.counters().kvstore,
      statistics: this.#store.statistics.dump(),
    };
  }
}

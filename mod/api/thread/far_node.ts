/**
 * Gives the API thread access to the node: each method sends a call to the node's thread. A method
 * that is not asynchronous blocks the whole API thread until the answer arrives. So such calls
 * reach the node one at a time, however many clients there are, and the node does its own work in
 * between.
 *
 * @module
 */
import { setImmediate } from "node:timers";
import { receiveMessageOnPort } from "node:worker_threads";
import { ProblemError } from "../../base/problem/problem.ts";
import { ShortLivedMap } from "../../base/short_lived_map.ts";
import type { Outcome } from "../../streams.ts";
import type { MembershipNode } from "../node/membership_node.ts";
import type { RunningNode, Stamp } from "../node/running_node.ts";
import type { StorageNode } from "../node/storage_node.ts";
import type { TicketNode } from "../node/ticket_node.ts";
import type { FarStream, NodeAnswer, NodeCall, NodeParts, ToNode } from "./messages.ts";
import { SharedQueue } from "./shared_queue.ts";
import { encodeChange, readSuccesses } from "./short_changes.ts";

const NO_STAMP: Stamp = { node: null, quorate: false, version: 0 };
/**
 * The node's thread is woken at the latest after this many changes. Otherwise many clients would
 * fall into step, and each thread and node would wait for the one before it to finish them all.
 */
const GROUP_MAX = 16;

/** The connection between a {@link FarNode} and the node's thread. */
export interface Line {
  readonly now: MessagePort;
  readonly lock: SharedArrayBuffer;
  readonly changes: SharedArrayBuffer;
  readonly successes: SharedArrayBuffer;
  readonly post: (message: ToNode) => void;
}

/** Forwards every method to the node's thread. */
export class FarNode implements RunningNode {
  readonly #line: Line;
  readonly #lock: Int32Array;
  readonly #waiting = new ShortLivedMap<number, PromiseWithResolvers<unknown>>();
  readonly #changes: SharedQueue;
  /** Number of changes in the queue for which the node's thread has not been woken yet. */
  #unannounced = 0;
  readonly #watching = new Map<number, () => void>();
  /** Listeners for new events. */
  readonly #readers = new Set<() => void>();
  /**
   * Cancels the subscription to the node's thread that all event listeners share; null while there
   * are no listeners.
   */
  #unwatch: (() => void) | null = null;
  readonly #askStamp = this.#now("node", "stamp");
  #stamp: Stamp | null = null;
  #stampedAt = -Infinity;
  #next = 1;

  constructor(line: Line) {
    this.#line = line;
    this.#lock = new Int32Array(line.lock);
    this.#changes = new SharedQueue(line.changes);
    new SharedQueue(line.successes).listen((bytes) =>
      readSuccesses(bytes, (id, value, stamp) => this.answered(id, { ok: true, value, stamp }))
    );
  }

  readonly membership: MembershipNode = {
    members: this.#now("membership", "members"),
    promote: this.#later("membership", "promote"),
    removeMember: this.#later("membership", "removeMember"),
    replaceMember: this.#later("membership", "replaceMember"),
    rename: this.#later("membership", "rename"),
    readdress: this.#later("membership", "readdress"),
    changeProfile: this.#later("membership", "changeProfile"),
    transferLead: this.#later("membership", "transferLead"),
    forceSingle: this.#later("membership", "forceSingle"),
  };
  readonly tickets: TicketNode = {
    make: this.#later("tickets", "make"),
    list: this.#now("tickets", "list"),
    revoke: this.#later("tickets", "revoke"),
  };
  readonly storage: StorageNode = {
    show: this.#later("storage", "show"),
    witness: this.#now("storage", "witness"),
    setWitness: this.#later("storage", "setWitness"),
    placeWitness: this.#later("storage", "placeWitness"),
    planVolume: this.#later("storage", "planVolume"),
  };

  readonly overview = this.#now("node", "overview");
  readonly resource = this.#now("node", "resource");
  readonly resourcesStamp = this.#now("node", "resourcesStamp");
  readonly streamView = this.#now("node", "streamView");
  readonly timing = this.#now("node", "timing");
  readonly entry = this.#now("node", "entry");
  readonly read = this.#now("node", "read");
  readonly applied = this.#now("node", "applied");
  readonly describe = this.#now("node", "describe");
  readonly note = this.#now("node", "note");
  readonly noteAssessment = this.#now("node", "noteAssessment");

  readonly renewKey = this.#later("node", "renewKey");
  readonly concealDigest = this.#later("node", "concealDigest");
  readonly resourceOutput = this.#later("node", "resourceOutput");
  readonly callMember = this.#later("node", "callMember");
  readonly prepareContainer = this.#later("node", "prepareContainer");
  readonly lookAtHost = this.#later("node", "lookAtHost");
  readonly runOnHost = this.#later("node", "runOnHost");
  readonly askInspector = this.#later("node", "askInspector");
  readonly callVolume = this.#later("node", "callVolume");
  readonly listSnapshots = this.#later("node", "listSnapshots");
  readonly changeSnapshots = this.#later("node", "changeSnapshots");
  readonly expectService = this.#later("node", "expectService");
  readonly checkAddress = this.#later("node", "checkAddress");
  readonly simulate = this.#later("node", "simulate");
  readonly switchPower = this.#later("node", "switchPower");
  readonly contents = this.#later("node", "contents");
  readonly eventsAfter = this.#later("node", "eventsAfter");
  readonly history = this.#later("node", "history");
  readonly transaction = this.#later("node", "transaction");
  readonly diff = this.#later("node", "diff");
  readonly resourceLog = this.#later("node", "resourceLog");
  readonly pastEvents = this.#later("node", "pastEvents");
  readonly samples = this.#later("node", "samples");
  readonly provenTiming = this.#later("node", "provenTiming");
  readonly undo = this.#later("node", "undo");
  readonly changesAfter = this.#later("node", "changesAfter");
  readonly verify = this.#later("node", "verify");
  readonly backup = this.#later("node", "backup");
  readonly restore = this.#later("node", "restore");
  readonly mayArm = this.#later("node", "mayArm");
  readonly barrier = this.#later("node", "barrier");
  readonly init = this.#later("node", "init");
  readonly join = this.#later("node", "join");
  readonly leave = this.#later("node", "leave");
  readonly confirmDead = this.#later("node", "confirmDead");
  readonly formatDisk = this.#later("node", "formatDisk");
  readonly shutdown = this.#later("node", "shutdown");

  /**
   * Sends a configuration change to the node's thread. If other calls are pending, that thread is
   * woken only once for a group of changes from the same turn of the event loop.
   */
  readonly change: RunningNode["change"] = (ask) => {
    const [id, outcome] = this.#expect();
    const short = encodeChange(id, ask);
    if (short === null || !this.#changes.push(short)) {
      this.#line.post({ kind: "call", id, call: { part: "node", name: "change", args: [ask] } });
    } else if (this.#waiting.size === 1 || ++this.#unannounced === GROUP_MAX) this.#announce();
    else if (this.#unannounced === 1) setImmediate(() => this.#announce());
    return outcome as Promise<Outcome>;
  };

  #announce(): void {
    this.#unannounced = 0;
    this.#changes.wake();
  }

  readonly exportTree: RunningNode["exportTree"] = async (at) =>
    this.#pulled(await this.#askStream("exportTree", at) as FarStream);
  readonly capture: RunningNode["capture"] = async () =>
    this.#pulled(await this.#askStream("capture") as FarStream);
  readonly resources: RunningNode["resources"] = async () =>
    this.#pulled(await this.#askStream("resources") as FarStream);
  readonly listing: RunningNode["listing"] = async (path) => {
    const found = await this.#askStream("listing", path);
    return found && this.#pulled(found);
  };

  /** Calls a method that returns a stream; null if it returns none. */
  async #askStream(name: string, ...args: readonly unknown[]): Promise<FarStream | null> {
    const call = { part: "node", name, args } as const;
    return await this.#ask((id) => ({ kind: "call", id, call })) as FarStream | null;
  }

  /** Returns a stream whose chunks are requested from the node's thread. */
  #pulled({ stream }: FarStream): ReadableStream<Uint8Array> {
    return new ReadableStream<Uint8Array>({
      pull: async (controller) => {
        const piece = await this.#ask((id) => ({ kind: "pull", id, stream }));
        if (piece === null) controller.close();
        else controller.enqueue(piece as Uint8Array);
      },
      cancel: async () => void await this.#ask((id) => ({ kind: "cancel", id, stream })),
    }, { highWaterMark: 0 });
  }

  /**
   * All listeners share one subscription to the node's thread, to keep down the number of messages
   * between threads when there are thousands of events.
   */
  readonly onEvent: RunningNode["onEvent"] = (listener) => {
    this.#readers.add(listener);
    this.#unwatch ??= this.#watchEvents(() => {
      for (const wake of [...this.#readers]) wake();
    });
    return () => {
      this.#readers.delete(listener);
      if (this.#readers.size > 0) return;
      this.#unwatch?.();
      this.#unwatch = null;
    };
  };
  readonly onApplied: RunningNode["onApplied"] = (listener) => this.#watch("onApplied", listener);

  /**
   * Returns the node's stamp: its name, whether it has a quorum, and its version of the
   * configuration. If the last known stamp is older than `ageMs`, asks the node for a new one.
   * Usually that is not necessary, because the answer to every call contains the stamp.
   */
  readonly stamp = (ageMs = 0): Stamp => {
    const isRecent = performance.now() - this.#stampedAt <= ageMs;
    if (this.#stamp === null || !isRecent) this.#askStamp();
    return this.#stamp ?? NO_STAMP;
  };

  /** Receives the node's state, which the node's thread sends regularly. */
  stamped(stamp: Stamp): void {
    this.#stamp = stamp;
    this.#stampedAt = performance.now();
  }

  /** Receives the answer to an asynchronous call. */
  answered(id: number, answer: NodeAnswer): void {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    try {
      waiting?.resolve(this.#valueOf(answer));
    } catch (error) {
      waiting?.reject(error);
    }
  }

  /** Called when the node's thread reports a change that a listener is waiting for. */
  wake(id: number): void {
    this.#watching.get(id)?.();
    this.#line.post({ kind: "woken", id });
  }

  /** Creates a synchronous method, which blocks this thread until the answer arrives. */
  #now<P extends keyof NodeParts, K extends keyof NodeParts[P] & string>(
    part: P,
    name: K,
  ): NodeParts[P][K] {
    return ((...args: readonly unknown[]) => this.#wait({ part, name, args })) as NodeParts[P][K];
  }

  /** Creates an asynchronous method, which returns a promise of the answer. */
  #later<P extends keyof NodeParts, K extends keyof NodeParts[P] & string>(
    part: P,
    name: K,
  ): NodeParts[P][K] {
    const ask = (...args: readonly unknown[]) =>
      this.#ask((id) => ({ kind: "call", id, call: { part, name, args } }));
    return ask as NodeParts[P][K];
  }

  #ask(make: (id: number) => ToNode): Promise<unknown> {
    const [id, answer] = this.#expect();
    this.#line.post(make(id));
    return answer;
  }

  /** Returns the ID of a new call, and a promise of its answer. */
  #expect(): readonly [number, Promise<unknown>] {
    const id = this.#next++;
    const waiting = Promise.withResolvers<unknown>();
    this.#waiting.set(id, waiting);
    return [id, waiting.promise];
  }

  /**
   * Subscribes to the node's events without waiting for a reply. That is safe because the node's
   * thread never refuses a subscription, and registers it before it handles the next call.
   */
  #watchEvents(listener: () => void): () => void {
    const id = this.#next++;
    this.#watching.set(id, listener);
    this.#line.post({ kind: "watch-events", id });
    return this.#unwatching(id);
  }

  #watch(name: "onApplied", listener: () => void): () => void {
    const id = this.#next++;
    this.#watching.set(id, listener);
    this.#wait({ part: "node", name, args: [id] });
    return this.#unwatching(id);
  }

  #unwatching(id: number): () => void {
    return () => {
      this.#watching.delete(id);
      this.#line.post({ kind: "unwatch", id });
    };
  }

  #wait(call: NodeCall): unknown {
    const { now } = this.#line;
    let turn = Atomics.load(this.#lock, 0);
    now.postMessage(call);
    for (;;) {
      // deno-lint-ignore no-explicit-any -- node:worker_threads declares its own type of port
      const received = receiveMessageOnPort(now as any);
      if (received !== undefined) {
        return this.#valueOf(received.message as NodeAnswer);
      }
      Atomics.wait(this.#lock, 0, turn);
      turn = Atomics.load(this.#lock, 0);
    }
  }

  #valueOf(answer: NodeAnswer): unknown {
    this.stamped(answer.stamp);
    if (!answer.ok) throw new ProblemError(answer.problem.code, answer.problem.why);
    if ("bytes" in answer) return new Uint8Array(answer.bytes);
    return "json" in answer ? JSON.parse(answer.json) : answer.value;
  }
}

/**
 * The node's side of the API thread: starts that thread and answers its calls. Heartbeats, the
 * lease and HA decisions run on the node's thread, so no client may control how long a task on it
 * takes: a method of `RunningNode` either takes milliseconds or waits without occupying the thread.
 *
 * @module
 */
import { WORKERS } from "../../base/build/workers.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Outcome } from "../../streams.ts";
import { problemOf } from "../http/problem_json.ts";
import type { ChangeRequest, RunningNode, Stamp } from "../node/running_node.ts";
import type { ApiServer, ServeOptions } from "../serve.ts";
import type { NodeAnswer, NodeCall, ToApi, ToNode } from "./messages.ts";
import { SharedQueue } from "./shared_queue.ts";
import { encodeSuccesses, readChanges, type Success } from "./short_changes.ts";

/** Time limit for closing the API thread; it takes longer only if the thread hangs. */
const CLOSE_MS = 10_000;
/** How often the node sends its state to the API thread, which then also checks its sockets. */
const STAMP_MS = 2000;
/** Pause before a failed API thread is started again. */
const AGAIN_MS = 1000;

/** The options of the API thread. */
export interface ApiThreadOptions extends ServeOptions {
  /** Called when the thread has failed; another one is then started. */
  readonly onLost: (why: string) => void;
  /** Reports how long a call occupied the node's thread. */
  readonly onCall?: (name: string, ms: number) => void;
  /**
   * Calls `work` periodically until the returned function is called. By default, it uses a timer.
   */
  readonly every?: (periodMs: number, work: () => void) => () => void;
  /** Starts the thread; by default, as a plain Worker. */
  readonly start?: (module: URL, name: string) => Worker;
  /** The module that runs in the thread; default: the API. */
  readonly module?: URL;
}

type ThreadParts = Required<Omit<ApiThreadOptions, keyof ServeOptions>>;

function byTimer(periodMs: number, work: () => void): () => void {
  const timer = setInterval(work, periodMs);
  return () => clearInterval(timer);
}

function plainWorker(module: URL, name: string): Worker {
  // deno-lint-ignore pentad/no-disk-wait -- the daemon passes startWorker instead
  return new Worker(module, { type: "module", name });
}

const API = WORKERS.api;

/** An API server that runs in a thread of its own. */
export interface ThreadedApi extends Omit<ApiServer, "look"> {
  /** Makes the thread collect its garbage. */
  rest(): void;
}

/** Starts serving the API in a separate thread; see {@link serveApi}. */
export async function startApi(
  node: RunningNode,
  { onLost, onCall = () => {}, every = byTimer, start = plainWorker, module = API, ...options }:
    ApiThreadOptions,
): Promise<ThreadedApi> {
  let closed = false;
  let current: ApiThread;
  const again = (why: string) => {
    onLost(why);
    setTimeout(async () => {
      if (closed) return;
      current = new ApiThread(node, options, { onLost: again, onCall, every, start, module });
      await current.listening.catch((error) => again(String(error)));
    }, AGAIN_MS);
  };
  current = new ApiThread(node, options, { onLost: again, onCall, every, start, module });
  const address = await current.listening;
  return {
    address,
    rest: () => current.rest(),
    close: () => {
      closed = true;
      return current.close();
    },
  };
}

/** One API thread, from its start until it is closed or fails. */
class ApiThread {
  readonly #node: RunningNode;
  readonly #onCall: (name: string, ms: number) => void;
  readonly #worker: Worker;
  readonly #now: MessagePort;
  readonly #lock = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  readonly #listening = Promise.withResolvers<string | null>();
  readonly #closed = Promise.withResolvers<void>();
  readonly #streams = new Map<number, ReadableStreamDefaultReader<Uint8Array>>();
  readonly #changes = new SharedQueue();
  readonly #successes = new SharedQueue();
  /** Successful changes that have not been reported to the API thread yet. */
  readonly #unreported: Success[] = [];
  readonly #watched = new Map<number, () => void>();
  /**
   * Watchers on the API thread that have been notified of a change, but have not acknowledged the
   * notification yet. Until they do, another notification would tell them nothing new.
   */
  readonly #waking = new Map<number, { again: boolean }>();
  readonly #stopStamping: () => void;
  #serves = false;
  #nextStream = 1;

  constructor(
    node: RunningNode,
    options: ServeOptions,
    { onLost, onCall, every, start, module }: ThreadParts,
  ) {
    this.#node = node;
    this.#onCall = onCall;
    this.#stopStamping = every(STAMP_MS, () => this.#post({ kind: "stamp", stamp: this.stamp }));
    this.#worker = start(module, "api");
    this.#worker.onmessage = ({ data }: MessageEvent<ToNode>) => this.#hear(data);
    this.#worker.onerror = (event) => {
      event.preventDefault();
      this.#end();
      if (this.#serves) onLost(event.message);
      else {this.#listening.reject(
          new ProblemError("bug", `the API's thread failed: ${event.message}`),
        );}
    };
    const { port1, port2 } = new MessageChannel();
    this.#now = port1;
    port1.onmessage = ({ data }: MessageEvent<NodeCall>) => {
      port1.postMessage(this.#answerNow(data));
      Atomics.add(this.#lock, 0, 1);
      Atomics.notify(this.#lock, 0);
    };
    const lock = this.#lock.buffer as SharedArrayBuffer;
    const line = {
      now: port2,
      lock,
      changes: this.#changes.memory,
      successes: this.#successes.memory,
    };
    this.#worker.postMessage({ kind: "serve", options, ...line } satisfies ToApi, [port2]);
    this.#changes.listen((bytes) => readChanges(bytes, (id, ask) => void this.#change(id, ask)));
  }

  /** Resolves with the address for TCP clients once the API accepts requests. */
  get listening(): Promise<string | null> {
    return this.#listening.promise;
  }

  get stamp(): Stamp {
    try {
      return this.#node.stamp();
    } catch {
      return { node: null, quorate: false, version: 0 };
    }
  }

  rest(): void {
    this.#post({ kind: "rest" });
  }

  /** Closes the API; requests in progress are given some time to finish. */
  async close(): Promise<void> {
    const late = setTimeout(this.#closed.resolve, CLOSE_MS);
    this.#post({ kind: "close" });
    await this.#closed.promise;
    clearTimeout(late);
    this.#end();
  }

  #end(): void {
    this.#stopStamping();
    this.#worker.terminate();
    this.#now.close();
    this.#changes.close();
    for (const end of this.#watched.values()) end();
    this.#watched.clear();
    for (const reader of this.#streams.values()) reader.cancel().catch(() => {});
    this.#streams.clear();
    this.#closed.resolve();
  }

  #post(message: ToApi): void {
    this.#worker.postMessage(message);
  }

  #hear(message: ToNode): void {
    switch (message.kind) {
      case "listening":
        this.#serves = true;
        return this.#listening.resolve(message.address);
      case "refused":
        this.#end();
        return this.#listening.reject(
          new ProblemError(message.problem.code, message.problem.why),
        );
      case "closed":
        return this.#closed.resolve();
      case "call":
        return void this.#answerLater(message.id, () => this.#call(message.call));
      case "pull":
        return void this.#answerLater(message.id, () => this.#pull(message.stream));
      case "cancel":
        return void this.#answerLater(message.id, () => this.#cancel(message.stream));
      case "woken":
        return this.#woken(message.id);
      case "watch-events":
        return void this.#watched.set(
          message.id,
          this.#node.onEvent(() => this.#wake(message.id)),
        );
      case "unwatch":
        this.#watched.get(message.id)?.();
        this.#watched.delete(message.id);
        this.#waking.delete(message.id);
        return;
    }
  }

  /**
   * Calls the method that the message names. The API thread is part of this same program, so its
   * messages are trusted.
   */
  #call({ part, name, args }: NodeCall): unknown {
    const target = part === "node" ? this.#node : this.#node[part];
    const methods = target as unknown as Readonly<Record<string, (...args: unknown[]) => unknown>>;
    const began = performance.now();
    try {
      return methods[name]?.apply(target, [...args]);
    } finally {
      this.#onCall(name, performance.now() - began);
    }
  }

  #answerNow(call: NodeCall): NodeAnswer {
    try {
      if (call.name !== "onApplied") {
        const value = this.#call(call);
        const { stamp } = this;
        if (value === undefined) return { ok: true, value, stamp };
        // Send a copy: a byte array may be a view of a larger buffer, which would be sent in full.
        if (value instanceof Uint8Array) return { ok: true, bytes: value.slice().buffer, stamp };
        return { ok: true, json: JSON.stringify(value), stamp };
      }
      const id = Number(call.args[0]);
      this.#watched.set(id, this.#node[call.name](() => this.#wake(id)));
      return { ok: true, value: null, stamp: this.stamp };
    } catch (error) {
      return this.#failure(error);
    }
  }

  async #answerLater(id: number, work: () => unknown): Promise<void> {
    this.#post({ kind: "answer", id, answer: await this.#answerOf(work) });
  }

  /**
   * Proposes a short change to the tree for the API thread. The outcomes of all changes that
   * complete in the same commit are sent back in one message.
   */
  async #change(id: number, ask: ChangeRequest): Promise<void> {
    let outcome: Outcome;
    try {
      outcome = await this.#node.change(ask);
    } catch (error) {
      return this.#post({ kind: "answer", id, answer: this.#failure(error) });
    }
    if (!outcome.ok) return this.#postOutcome(id, outcome);
    if (this.#unreported.push([id, outcome]) > 1) return;
    // The other changes of the same commit join the list during this pause.
    await undefined;
    const successes = this.#unreported.splice(0);
    if (this.#successes.push(encodeSuccesses(successes, this.stamp))) this.#successes.wake();
    else for (const [id, outcome] of successes) this.#postOutcome(id, outcome);
  }

  #postOutcome(id: number, value: Outcome): void {
    this.#post({ kind: "answer", id, answer: { ok: true, value, stamp: this.stamp } });
  }

  #failure(error: unknown): NodeAnswer {
    return { ok: false, problem: problemOf(error), stamp: this.stamp };
  }

  async #answerOf(work: () => unknown): Promise<NodeAnswer> {
    try {
      const given = await work();
      const value = given instanceof ReadableStream ? this.#keep(given) : given;
      return { ok: true, value, stamp: this.stamp };
    } catch (error) {
      return this.#failure(error);
    }
  }

  #keep(stream: ReadableStream<Uint8Array>): { readonly stream: number } {
    const id = this.#nextStream++;
    this.#streams.set(id, stream.getReader());
    return { stream: id };
  }

  async #pull(stream: number): Promise<Uint8Array | null> {
    const piece = await this.#streams.get(stream)?.read();
    if (piece?.value !== undefined) return piece.value;
    this.#streams.delete(stream);
    return null;
  }

  async #cancel(stream: number): Promise<void> {
    const reader = this.#streams.get(stream);
    this.#streams.delete(stream);
    await reader?.cancel();
  }

  #wake(id: number): void {
    const waking = this.#waking.get(id);
    if (waking !== undefined) {
      waking.again = true;
      return;
    }
    this.#waking.set(id, { again: false });
    this.#post({ kind: "wake", id });
  }

  #woken(id: number): void {
    const waking = this.#waking.get(id);
    this.#waking.delete(id);
    if (waking?.again === true) this.#wake(id);
  }
}

/**
 * The logs of a resource as server-sent events. Each log is read only when the client has accepted
 * its last page, so a slow client or a flood fills no memory.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Millis } from "../../base/time.ts";
import { mustTakeCalls } from "../../operations/control/calls.ts";
import { type SseSource, STILL_HERE } from "../http/sse_reader.ts";
import type { RunningNode } from "../node/running_node.ts";
import { nodesOf, type Place } from "./places.ts";
import { type LogRange, RemoteLog } from "./remote_log.ts";
import { sleep } from "../../host/waiting.ts";

/** How often a stream looks where its resources run, and retries a node that does not answer. */
const LOOK_MS: Millis = 1000;
/** The pause after each page. It limits what a flood costs the nodes' main threads. */
const PAGE_MS: Millis = 5;
/** After a move, the new node's log begins with at most this many of its recent lines. */
const ARRIVAL_LINES = 100;

/** The data of an event: a `line` of a log, or a `notice` from pentad about it. */
export interface LogItem {
  readonly id: string;
  readonly node: string | null;
  readonly text: string;
}

export interface LogStreamOptions {
  /** The logs to begin with, already open. */
  readonly logs: readonly RemoteLog[];
  readonly follow: boolean;
  /** True if the stream goes where its resources go. */
  readonly moves: boolean;
  readonly done: () => void;
}

export class LogStream implements SseSource {
  readonly #node: RunningNode;
  readonly #options: LogStreamOptions;
  /** For each resource, the places that are wanted now. */
  readonly #places: Map<string, readonly Place[]>;
  #pending: string;
  #taken = Promise.withResolvers<void>();
  #wake = () => {};
  #isOver = false;
  /** When the last complete look at the resources began. */
  #lookedAt = performance.now();

  constructor(node: RunningNode, options: LogStreamOptions) {
    this.#node = node;
    this.#options = options;
    const places = options.logs.map(({ place }) => place);
    this.#places = Map.groupBy(places, ({ id }) => id);
    this.#pending = `event: begin\ndata: ${JSON.stringify({ logs: places })}\n\n`;
    void (options.follow ? this.#follow() : this.#printAll());
  }

  watch(wake: () => void): () => void {
    this.#wake = wake;
    return () => {};
  }

  next(quiet: boolean): Promise<Uint8Array | null> {
    const text = this.#pending;
    this.#pending = "";
    this.#taken.resolve();
    this.#taken = Promise.withResolvers();
    if (text === "" && this.#isOver) return Promise.resolve(null);
    return Promise.resolve(encodeText(text === "" && quiet ? STILL_HERE : text));
  }

  done(): void {
    this.#isOver = true;
    this.#taken.resolve();
    this.#options.done();
  }

  /** Resolves once the client has taken the items. */
  async #send(event: "line" | "notice" | "gap", items: readonly LogItem[]): Promise<void> {
    if (this.#isOver || items.length === 0) return;
    for (const item of items) this.#pending += `event: ${event}\ndata: ${JSON.stringify(item)}\n\n`;
    const { promise } = this.#taken;
    this.#wake();
    await promise;
  }

  async #printAll(): Promise<void> {
    // deno-lint-ignore no-await-in-loop -- one log follows the other
    for (const log of this.#options.logs) await this.#copy(log);
    this.#isOver = true;
    this.#wake();
  }

  /** Copies a log to the client until it ends, or until nobody wants it and it has no more. */
  async #copy(log: RemoteLog): Promise<void> {
    const { place } = log;
    try {
      while (!this.#isOver && !log.isOver) {
        const lines = await log.read();
        if (lines === null && !this.#isWanted(place)) break;
        await this.#send("line", (lines ?? []).map((text) => ({ ...place, text })));
        await sleep(PAGE_MS);
      }
    } catch (error) {
      await this.#send("gap", [{ ...place, text: `lines may be missing: ${whyOf(error)}` }]);
    } finally {
      log.close();
    }
  }

  #isWanted(place: Place): boolean {
    return !this.#isOver && this.#places.get(place.id)?.includes(place) === true;
  }

  async #follow(): Promise<void> {
    for (const log of this.#options.logs) void this.#keepCopying(log.place, log);
    const known = new Map<string, string>();
    while (!this.#isOver && this.#options.moves) {
      const began = performance.now();
      for (const id of this.#places.keys()) await this.#lookFor(id, known);
      this.#lookedAt = began;
      await sleep(LOOK_MS);
    }
  }

  /** Follows a resource to its present nodes. While it has none, the last ones stay open. */
  async #lookFor(id: string, known: Map<string, string>): Promise<void> {
    const resource = await Promise.try(() => this.#node.resource(id)).catch(() => undefined);
    if (resource === undefined) return;
    const nodes = resource === null ? [] : nodesOf(resource).toSorted();
    const [before, now] = [known.get(id), nodes.join(", ")];
    known.set(id, now);
    if (before !== undefined && before !== now) {
      await this.#send("notice", [{ id, node: nodes[0] ?? null, text: moveText(id, before, now) }]);
    }
    if (nodes.length === 0) return;
    const old = this.#places.get(id) ?? [];
    const places = nodes.map((node) => old.find((each) => each.node === node) ?? { id, node });
    this.#places.set(id, places);
    for (const place of places) if (!old.includes(place)) void this.#keepCopying(place, null);
  }

  /** Opens the log again whenever its node has lost it, as when the daemon there restarts. */
  async #keepCopying(place: Place, first: RemoteLog | null): Promise<void> {
    // The resource may have started there before this node learnt of the decision.
    const ageMs = Math.round(performance.now() - this.#lookedAt) + 2 * LOOK_MS;
    let log = first ?? await this.#open(place, { lines: ARRIVAL_LINES, follow: true, ageMs }, true);
    for (;;) {
      if (log !== null) await this.#copy(log);
      // A command that ends by itself has said why.
      if (log?.isOver === true || !this.#isWanted(place)) return;
      await sleep(LOOK_MS);
      log = await this.#open(place, { lines: 0, follow: true, ageMs: null }, false);
    }
  }

  async #open(place: Place, range: LogRange, tellsFailure: boolean): Promise<RemoteLog | null> {
    const log = new RemoteLog(this.#node, place);
    try {
      mustTakeCalls(this.#node.overview().nodes, place.node);
      await log.open(range);
      return log;
    } catch (error) {
      const text = `the log cannot be read: ${whyOf(error)}`;
      if (tellsFailure) await this.#send("gap", [{ ...place, text }]);
      return null;
    }
  }
}

function moveText(id: string, before: string, now: string): string {
  if (now === "") return `${id} is no longer running on ${before}`;
  const isMove = before !== "" && !`${before}${now}`.includes(",");
  return isMove ? `${id} has moved from ${before} to ${now}` : `${id} is now on ${now}`;
}

function whyOf(error: unknown): string {
  return error instanceof ProblemError ? error.problem.why : messageOf(error);
}

/**
 * Runs one Worker for each query about the history, but only a limited number at the same time;
 * further queries wait.
 *
 * @module
 */
import { WORKERS } from "../../base/build/workers.ts";
import { assert } from "../../base/assert.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { startWorker } from "../../host/ffi/priority.ts";
import type { ArchiveAnswer, ArchiveRequest, Question, Questions } from "./worker_messages.ts";

/**
 * Maximum number of queries that are answered at the same time: each may hold a whole tree in
 * memory.
 */
export const ASKED_MAX = 2;
/** Maximum number of waiting queries; further ones are refused. */
export const WAITING_MAX = 32;
/**
 * If the reader of an export reads nothing for this long, the export fails, because
 * other queries (and the scheduled backup) may be waiting for its Worker.
 */
const STALL_MS = 60_000;

/** The Workers of one daemon that answer queries about the history. */
export class ArchivePool {
  readonly #open = new Set<Session>();
  readonly #line: (() => void)[] = [];
  /** Number of queries that have a Worker or are about to get one. */
  #taken = 0;
  #closed = false;
  readonly #stallMs: number;

  constructor({ stallMs = STALL_MS }: { readonly stallMs?: number } = {}) {
    this.#stallMs = stallMs;
  }

  /** Sends one query to a Worker and returns the whole answer. Throws if the query fails. */
  async ask<Q extends Question>(ask: Q, what: Questions[Q][0]): Promise<Questions[Q][1]> {
    const session = await this.#begin();
    try {
      return await session.send({ ask, what } as ArchiveRequest) as Questions[Q][1];
    } finally {
      session.end();
    }
  }

  /**
   * Streams an export of the tree; each chunk is produced on demand. If the export is impossible,
   * the error is thrown before the first chunk.
   */
  async stream(what: Questions["export"][0]): Promise<ReadableStream<Uint8Array>> {
    const session = await this.#begin();
    const make = async (ask: ArchiveRequest) => {
      try {
        const piece = await session.send(ask) as Uint8Array | null;
        if (piece === null) session.end();
        return piece;
      } catch (error) {
        session.end();
        throw error;
      }
    };
    let piece = await make({ ask: "export", what });
    const rest = (controller: ReadableStreamDefaultController<Uint8Array>) =>
      session.rest(this.#stallMs, (why) => controller.error(why));
    return new ReadableStream<Uint8Array>({
      start: rest,
      async pull(controller) {
        if (piece === null) return controller.close();
        controller.enqueue(piece);
        piece = await make({ ask: "next" });
        rest(controller);
      },
      cancel: () => session.end(),
    }, { highWaterMark: 0 });
  }

  /** Terminates all Workers because the daemon is stopping. Queries in progress fail. */
  close(): void {
    this.#closed = true;
    for (const session of this.#open) session.end();
    for (const go of this.#line.splice(0)) go();
  }

  async #begin(): Promise<Session> {
    if (this.#taken < ASKED_MAX) this.#taken++;
    else {
      if (this.#line.length >= WAITING_MAX) {
        throw new ProblemError(
          "api.busy",
          `${WAITING_MAX} history requests are already waiting`,
        );
      }
      await new Promise<void>((go) => this.#line.push(go));
    }
    if (this.#closed) throw new ProblemError("node.unreachable", "the daemon is stopping");
    const session = new Session(() => {
      this.#open.delete(session);
      const next = this.#line.shift();
      if (next === undefined) this.#taken--;
      else next();
    });
    this.#open.add(session);
    return session;
  }
}

/** One Worker, which answers one query and is then terminated. */
class Session {
  readonly #worker: Worker;
  readonly #onEnd: () => void;
  #waiting: PromiseWithResolvers<unknown> | null = null;
  #ended = false;
  #resting: ReturnType<typeof setTimeout> | undefined;

  constructor(onEnd: () => void) {
    this.#onEnd = onEnd;
    this.#worker = startWorker(WORKERS.archive, "archive");
    this.#worker.onmessage = ({ data }: MessageEvent<ArchiveAnswer>) => {
      const waiting = this.#waiting;
      this.#waiting = null;
      if (data.ok) waiting?.resolve(data.value);
      else waiting?.reject(new ProblemError(data.problem.code, data.problem.why));
    };
    this.#worker.onerror = (event) => {
      event.preventDefault();
      this.#fail(new ProblemError("bug", `the archive's worker failed: ${event.message}`));
    };
  }

  send(ask: ArchiveRequest): Promise<unknown> {
    assert(this.#waiting === null, "Only one query is in progress at a time");
    if (this.#ended) throw new ProblemError("node.unreachable", "the daemon is stopping");
    clearTimeout(this.#resting);
    this.#waiting = Promise.withResolvers();
    this.#worker.postMessage(ask);
    return this.#waiting.promise;
  }

  /**
   * Starts an idle timeout: unless the next chunk of the answer is requested within `limitMs`,
   * terminates the Worker and calls `onStall`.
   */
  rest(limitMs: number, onStall: (why: ProblemError) => void): void {
    if (this.#ended) return;
    this.#resting = setTimeout(() => {
      this.end();
      onStall(new ProblemError("node.timeout", `the client read nothing for ${limitMs} ms`));
    }, limitMs);
  }

  /** Terminates the Worker. A query in progress fails. */
  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    clearTimeout(this.#resting);
    this.#worker.terminate();
    this.#fail(new ProblemError("node.unreachable", "the daemon is stopping"));
    this.#onEnd();
  }

  #fail(problem: ProblemError): void {
    this.#waiting?.reject(problem);
    this.#waiting = null;
  }
}

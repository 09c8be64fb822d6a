/**
 * Sends server-sent events (HTML Living Standard, section 9.2) to one reader. There is no queue:
 * the next chunk is created when the reader has accepted the last one. A reader that accepts no
 * data for too long is disconnected.
 *
 * @module
 */
import type { Call } from "../route.ts";

/**
 * The first line of every stream, which tells a browser to wait one second before it reconnects.
 */
export const RETRY = "retry: 1000\n\n";
/**
 * A comment line that is sent when there are no events: it keeps proxies from closing the
 * connection, and detects a reader that is gone.
 */
export const STILL_HERE = ": still here\n\n";

/** Headers of a response with server-sent events. */
export const SSE_HEADERS = { "Content-Type": "text/event-stream", "Cache-Control": "no-store" };

/** Where an event stream gets its chunks from. */
export interface SseSource {
  /** Calls `wake` whenever there may be new events; returns a function that unsubscribes. */
  readonly watch: (wake: () => void) => () => void;
  /**
   * The next chunk; empty if there are no new events, null at the end of the stream. `quiet` is
   * true if nothing has been sent for so long that a keepalive is due.
   */
  readonly next: (quiet: boolean) => Promise<Uint8Array | null>;
  /** Called once, when the reader has disconnected or the stream has ended. */
  readonly done: () => void;
}

/** Returns the body of a response that streams the events from `source`. */
export function sseStream(
  call: Pick<Call<unknown, unknown>, "stopping" | "keepAliveMs" | "stallMs">,
  source: SseSource,
): ReadableStream<Uint8Array> {
  const reader = new SseReader(call, source);
  return new ReadableStream<Uint8Array>({
    pull: (controller) => reader.pull(controller),
    cancel: () => reader.release(),
  }, { highWaterMark: 1 });
}

class SseReader {
  readonly #call: Pick<Call<unknown, unknown>, "stopping" | "keepAliveMs" | "stallMs">;
  readonly #source: SseSource;
  readonly #wake = () => {
    this.#news = true;
    this.#awake?.();
  };
  readonly #forget: () => void;
  #closed = false;
  /** True if new events may have arrived since the source was last asked for events. */
  #news = false;
  #awake: (() => void) | null = null;
  #stalled: ReturnType<typeof setTimeout> | undefined;

  constructor(
    call: Pick<Call<unknown, unknown>, "stopping" | "keepAliveMs" | "stallMs">,
    source: SseSource,
  ) {
    this.#call = call;
    this.#source = source;
    this.#forget = source.watch(this.#wake);
    call.stopping.addEventListener("abort", this.#wake);
  }

  async pull(controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
    clearTimeout(this.#stalled);
    for (let quiet = false; !this.#closed;) {
      this.#news = false;
      const piece = await this.#source.next(quiet);
      if (this.#closed) return;
      if (piece !== null && piece.length > 0) return this.#hand(controller, piece);
      if (piece === null || this.#call.stopping.aborted) {
        this.release();
        return controller.close();
      }
      quiet = await this.#sleep();
    }
  }

  release(): void {
    if (this.#closed) return;
    this.#closed = true;
    clearTimeout(this.#stalled);
    this.#forget();
    this.#call.stopping.removeEventListener("abort", this.#wake);
    this.#source.done();
    this.#wake();
  }

  /** Sends a chunk, which the reader must accept within `stallMs`. */
  #hand(controller: ReadableStreamDefaultController<Uint8Array>, piece: Uint8Array): void {
    controller.enqueue(piece);
    this.#stalled = setTimeout(() => {
      if (this.#closed) return;
      this.release();
      controller.error(new Error("The reader has stopped accepting data"));
    }, this.#call.stallMs);
  }

  /** Waits for new events; returns true if a keepalive is due before there are any. */
  #sleep(): Promise<boolean> {
    if (this.#news) return Promise.resolve(false);
    return new Promise((resolve) => {
      const timer = setTimeout(() => end(true), this.#call.keepAliveMs);
      const end = (quiet: boolean) => {
        clearTimeout(timer);
        this.#awake = null;
        resolve(quiet);
      };
      this.#awake = () => end(false);
    });
  }
}

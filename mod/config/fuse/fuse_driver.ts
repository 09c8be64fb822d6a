/**
 * Drives the FUSE mount: the kernel's requests become events of the config core, and its effects
 * become replies and notices.
 *
 * @module
 */
import type { FuseFailure, FuseMountOptions, FusePort, FuseSession } from "../../host/ports.ts";
import type { FuseEffect, FuseEvent } from "../events.ts";

/** The dependencies of {@link FuseDriver}. */
export interface FuseDriverParts {
  readonly fuse: FusePort;
  readonly feed: (event: FuseEvent) => void;
  /**
   * Called at the end of each batch of kernel requests, so that deferred work can run.
   */
  readonly onRest: () => void;
  /** Called when the file system is unmounted, except by {@link FuseDriver.close}. */
  readonly onLost: (why: string) => void;
}

/** Connects one FUSE mount to the config core. */
export class FuseDriver {
  readonly #parts: FuseDriverParts;
  #state: "idle" | "mounting" | "mounted" = "idle";
  #session: FuseSession | null = null;
  /** The callback passed to `close`; it is called once the file system has been unmounted. */
  #closing: (() => void) | null = null;

  constructor(parts: FuseDriverParts) {
    this.#parts = parts;
  }

  /**
   * Mounts the file system, and then calls `done` with null, or with the reason if that failed. If
   * the driver is closed in the meantime, `done` is not called.
   */
  mount(options: FuseMountOptions, done: (failure: FuseFailure | null) => void): void {
    const { fuse, feed, onRest } = this.#parts;
    const handlers = {
      onRequest: (bytes: Uint8Array) => feed({ kind: "fuse", bytes }),
      onRest,
      onClosed: (why: string) => this.#onClosed(why),
    };
    this.#state = "mounting";
    fuse.mount(options, handlers, (result) => {
      const failure = "failure" in result ? result : null;
      this.#state = failure === null ? "mounted" : "idle";
      this.#session = "failure" in result ? null : result;
      if (this.#closing === null) done(failure);
      else if (this.#session === null) this.#closing();
      else this.#session.unmount();
    });
  }

  /**
   * Sends a reply or a cache invalidation notice to the kernel; does nothing if nothing is mounted.
   */
  perform(effect: FuseEffect): void {
    if (effect.kind === "fuse-reply") this.#session?.reply(effect.bytes);
    else this.#session?.notify(effect.bytes);
  }

  /**
   * Unmounts, and then calls `done`. Requests that arrive until then are still served, so that
   * programs can finish properly.
   */
  close(done: () => void): void {
    this.#closing = done;
    if (this.#state === "idle") done();
    else this.#session?.unmount();
  }

  #onClosed(why: string): void {
    this.#state = "idle";
    this.#session = null;
    // The kernel sends no DESTROY if programs still have files open, although these files are
    // unusable from now on. So feed the core an empty request, which it treats as DESTROY.
    this.#parts.feed({ kind: "fuse", bytes: new Uint8Array(0) });
    if (this.#closing !== null) this.#closing();
    else this.#parts.onLost(why);
  }
}

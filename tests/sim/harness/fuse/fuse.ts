/**
 * FUSE on a simulated host. Each mount has a simulated kernel, which exchanges messages with the
 * daemon directly instead of through `/dev/fuse`.
 *
 * @module
 */
import type {
  FuseFailure,
  FuseHandlers,
  FuseMountOptions,
  FusePort,
  FuseSession,
} from "../../../../mod/host/ports.ts";
import { SimKernel } from "./kernel.ts";

/** One mount on a host. */
interface Mounted {
  readonly kernel: SimKernel;
  readonly source: string;
  /** True while the daemon that serves the mount is alive. */
  living: boolean;
}

/** The mounts of one host. They outlive the daemon that served them, as dead mounts. */
export class HostFuse {
  readonly #mounts = new Map<string, Mounted>();

  /** The kernel behind the mount at `target`, or null if nothing is mounted there. */
  kernel(target: string): SimKernel | null {
    return this.#mounts.get(target)?.kernel ?? null;
  }

  /** Paths of all mounts, including dead ones. */
  targets(): string[] {
    return [...this.#mounts.keys()];
  }

  /** Mounts an unrelated file system on `target`; the daemon must leave that mount alone. */
  occupy(target: string, source: string): void {
    this.#mounts.set(target, { kernel: new SimKernel(nothing), source, living: true });
  }

  /**
   * Called when the daemon has died: its mounts remain, but are unusable until another daemon takes
   * them over.
   */
  crash(): void {
    for (const mount of this.#mounts.values()) {
      mount.living = false;
      mount.kernel.abort();
    }
  }

  /** Mounts a file system on `target`, or returns why that is not possible. */
  mount(
    { target, source }: FuseMountOptions,
    send: (bytes: Uint8Array) => void,
  ): SimKernel | FuseFailure {
    const there = this.#mounts.get(target);
    if (there?.living) {
      return { failure: "occupied", detail: `"${target}" is mounted by "${there.source}"` };
    }
    const kernel = new SimKernel(send);
    this.#mounts.set(target, { kernel, source, living: true });
    return kernel;
  }

  /** Removes the mount that belongs to `kernel`; returns false if there is no such mount. */
  unmount(kernel: SimKernel): boolean {
    for (const [target, mount] of this.#mounts) {
      if (mount.kernel === kernel) return this.#mounts.delete(target);
    }
    return false;
  }
}

/**
 * Invokes one of the daemon's callbacks: immediately in a unit test, or in a later event in the
 * simulator.
 */
export type Deliver = (run: () => void) => void;

/** Lets one daemon process mount file systems on its host. */
export class SimFuse implements FusePort {
  readonly #host: HostFuse;
  readonly #deliver: Deliver;

  constructor(host: HostFuse, deliver: Deliver) {
    this.#host = host;
    this.#deliver = deliver;
  }

  mount(
    options: FuseMountOptions,
    handlers: FuseHandlers,
    done: (result: FuseSession | FuseFailure) => void,
  ): void {
    this.#deliver(() => {
      let open = true;
      const kernel = this.#host.mount(options, (bytes) =>
        this.#deliver(() => {
          if (!open) return;
          handlers.onRequest(bytes);
          // Tell the daemon in a separate simulation event that no more requests are waiting, so
          // that it handles all requests that arrive before that event as one batch.
          this.#deliver(() => open && handlers.onRest());
        }));
      if (!(kernel instanceof SimKernel)) return done(kernel);
      const close = () => {
        if (!open) return;
        open = false;
        handlers.onClosed("unmounted");
      };
      done({
        reply(bytes) {
          if (open) kernel.write(bytes);
        },
        notify(bytes) {
          if (open) kernel.write(bytes);
        },
        unmount: () => {
          if (!this.#host.unmount(kernel)) return;
          kernel.abort();
          this.#deliver(close);
        },
      });
      kernel.start();
    });
  }
}

function nothing(): void {
  // No daemon serves this mount.
}

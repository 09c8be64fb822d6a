/**
 * One end of a simulated TCP connection: the object that the daemon uses, and what the operating
 * system does behind it.
 *
 * @module
 */
import type { Prng } from "../../base/prng.ts";
import type { TcpConnection, TcpEvents } from "../../host/ports.ts";
import type { Incarnation } from "../host/incarnation.ts";
import type { Piece, TcpStream } from "./tcp_stream.ts";
import type { World } from "../world.ts";

/**
 * The two streams between this end and the other end of the connection, once the other side has
 * accepted it.
 */
export interface Attachment {
  readonly out: TcpStream;
  readonly into: TcpStream;
  /** Called when this end is closed; `told` is true if the other side will learn of it. */
  readonly onClosed: (told: boolean) => void;
}

export class TcpEnd implements TcpConnection {
  readonly host: number;
  readonly incarnation: Incarnation;
  readonly prng: Prng;
  readonly #world: World;
  #events: TcpEvents | null = null;
  #attached: Attachment | null = null;
  #open = false;
  #closed = false;
  /** True once the daemon has closed this end: it then reads nothing more. */
  #quiet = false;
  /** True once the daemon was told that the connection has ended. */
  #told = false;
  /** Bytes written before the connection was open. */
  #early: Uint8Array[] = [];

  constructor(world: World, parts: { host: number; incarnation: Incarnation; prng: Prng }) {
    this.#world = world;
    this.host = parts.host;
    this.incarnation = parts.incarnation;
    this.prng = parts.prng;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Reports events to the daemon from now on, including a close that has already happened. */
  begin(events: TcpEvents): void {
    this.#events = events;
    if (this.#closed) this.#tellClosed();
  }

  attach(attachment: Attachment): void {
    this.#attached = attachment;
  }

  /** Called when the connection is open: sends the data that was written earlier. */
  opened(): void {
    this.#open = true;
    for (const bytes of this.#early) this.#attached?.out.send(bytes);
    this.#early = [];
  }

  write(bytes: Uint8Array): void {
    if (this.#closed || bytes.length === 0 || !this.incarnation.act()) return;
    if (this.#open) this.#attached?.out.send(bytes);
    else this.#early.push(bytes);
  }

  queued(): number {
    if (this.#closed) return 0;
    let early = 0;
    for (const bytes of this.#early) early += bytes.length;
    const pending = this.#attached?.out.pending ?? 0;
    return early + Math.max(0, pending - this.#world.options.tcpBufferBytes);
  }

  close(): void {
    if (!this.incarnation.alive) return;
    this.#quiet = true;
    if (this.#closed) return;
    this.hangUp();
    this.#tellClosed();
  }

  /** Closes the socket, because the daemon asked for it or died. */
  hangUp(): void {
    if (this.#closed) return;
    const out = this.#attached?.out;
    if (out !== undefined) {
      if (this.prng.chance(this.#world.options.tcpCloseLoses)) out.drop();
      out.send("end");
    }
    this.#end(out !== undefined);
  }

  /** Aborts the connection, because it was refused or timed out. The other side is not told. */
  fail(): void {
    if (this.#closed) return;
    this.#attached?.out.drop();
    this.#end(false);
    this.#tellClosed();
  }

  /** Drops the connection because the host has lost power: neither side is told. */
  vanish(): void {
    this.#closed = true;
    this.#early = [];
  }

  /** Receives data, or an `open` or `end` marker, from the other side. */
  receive(piece: Piece): void {
    if (this.#closed) return;
    if (piece === "open") {
      this.opened();
      this.incarnation.deliver(() => {
        if (!this.#closed) this.#events?.onOpen?.();
      });
    } else if (piece === "end") {
      this.#attached?.out.drop();
      this.#end(true);
      this.#tellClosed();
    } else this.incarnation.deliver(() => this.#read(piece));
  }

  #read(bytes: Uint8Array): void {
    this.#attached?.into.read(bytes.length);
    this.#world.note(this.host);
    this.#world.noteBytes(bytes);
    // The daemon still reads data that arrived before the other side closed the connection.
    if (!this.#quiet && !this.#told) this.#events?.onData(bytes.slice());
  }

  #end(told: boolean): void {
    this.#closed = true;
    this.#early = [];
    this.#attached?.onClosed(told);
  }

  /**
   * Tells the daemon that the connection is closed. This happens after all other pending events
   * have been delivered, and never during one of the daemon's own calls.
   */
  #tellClosed(): void {
    this.#world.after(0, () =>
      this.incarnation.deliver(() => {
        if (this.#told || this.#events === null) return;
        this.#told = true;
        this.#events.onClose();
      }));
  }
}

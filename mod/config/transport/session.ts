/**
 * An encrypted channel on a TCP connection, with its timeouts: the handshake must complete in time,
 * keepalives are sent while there is nothing else to send, and the session ends if the other end
 * sends nothing.
 *
 * @module
 */
import type { RandomPort, TcpConnection, TcpEvents } from "../../host/ports.ts";
import type { ClockPort, TcpPort, TimerHandle } from "../../host/ports.ts";
import { after, earliest, type Instant, NEVER } from "../../base/time.ts";
import {
  Channel,
  type ChannelFault,
  type ChannelMode,
  type ChannelOptions,
  type ChannelOutput,
  type Introduction,
  STREAM_ALIVE,
} from "./channel.ts";

/** Maximum time from the connection's start until the other end is authenticated. */
export const HANDSHAKE_MS = 3000;
/** If an open session has sent nothing for this long, it sends a keepalive. */
export const ALIVE_MS = 1000;
/** An open session that receives nothing for this long is closed. */
export const IDLE_MS = 4000;
/** How much later these three may be acted on, so that they need no wake-up of their own. */
const SLACK_MS = 400;
/** While more bytes than this are queued in the connection, frames are dropped. */
export const QUEUED_BYTES_MAX = 4 * 1024 * 1024;

/** The interfaces to the host that a session uses. */
export interface SessionPorts {
  readonly tcp: TcpPort;
  readonly clock: ClockPort;
  readonly random: RandomPort;
}

/**
 * Why a session ended: an error on the channel, a timeout, its owner closed it, or the connection
 * was closed.
 */
export type SessionEnd =
  | ChannelFault
  | "late"
  | "idle"
  | "ended"
  | "crowded"
  | "replaced"
  | "stranger"
  | "own-number"
  | "rekeyed";

/** The other end of an open session. */
export interface SessionPeer {
  readonly mode: ChannelMode;
  readonly id: string;
  readonly peer: Introduction;
  /** The key that both ends share. */
  readonly psk: Uint8Array;
}

/** The events of a session; none follows `onClose`. */
export interface SessionEvents {
  onOpen(peer: SessionPeer): void;
  onFrame(stream: number, bytes: Uint8Array): void;
  /** Called exactly once, whichever end closed the session. */
  onClose(why: SessionEnd, openedAt: Instant | null): void;
}

/**
 * One connection from start to end. Pass the session to `TcpPort` as the receiver of the
 * connection's events, then {@link attach} the connection.
 */
export class PeerSession implements TcpEvents {
  readonly #channel: Channel;
  readonly #initiator: boolean;
  readonly #clock: ClockPort;
  readonly #events: SessionEvents;
  readonly #timer: TimerHandle;
  readonly #handshakeEnd: Instant;
  #connection: TcpConnection | null = null;
  #connected = false;
  #closed = false;
  #openedAt: Instant | null = null;
  #heardAt: Instant;
  #saidAt: Instant;

  constructor(options: ChannelOptions, clock: ClockPort, events: SessionEvents) {
    this.#channel = new Channel(options);
    this.#initiator = options.role === "initiator";
    this.#clock = clock;
    this.#events = events;
    this.#heardAt = this.#saidAt = clock.now();
    this.#handshakeEnd = after(this.#heardAt, HANDSHAKE_MS);
    this.#timer = clock.timer(() => this.#onTime(), SLACK_MS);
    this.#timer.set(this.#handshakeEnd);
  }

  /** True while frames can be sent. */
  get isOpen(): boolean {
    return this.#channel.isOpen && !this.#closed;
  }

  /** Gives the session its connection. */
  attach(connection: TcpConnection): void {
    this.#connection = connection;
    if (this.#closed) connection.close();
    else this.#begin();
  }

  onOpen(): void {
    this.#connected = true;
    this.#begin();
  }

  onData(bytes: Uint8Array): void {
    if (this.#closed) return;
    this.#heardAt = this.#clock.now();
    this.#carryOut(this.#channel.receive(bytes));
  }

  onClose(): void {
    this.close("ended");
  }

  /**
   * Sends one frame. Returns false if the frame is dropped, because the session is not open or too
   * many bytes are queued.
   */
  send(stream: number, bytes: Uint8Array): boolean {
    const connection = this.#connection;
    if (!this.isOpen || connection === null) return false;
    if (connection.queued() > QUEUED_BYTES_MAX) return false;
    this.#saidAt = this.#clock.now();
    connection.write(this.#channel.seal(stream, bytes));
    return true;
  }

  /** Closes the session immediately. */
  close(why: SessionEnd): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#timer.set(NEVER);
    this.#connection?.close();
    this.#events.onClose(why, this.#openedAt);
  }

  #begin(): void {
    if (this.#initiator && this.#connected && this.#connection !== null && !this.#closed) {
      this.#carryOut(this.#channel.start());
    }
  }

  #carryOut(outputs: readonly ChannelOutput[]): void {
    for (const output of outputs) {
      if (this.#closed) return;
      switch (output.kind) {
        case "write":
          this.#connection?.write(output.bytes);
          break;
        case "open":
          this.#openedAt = this.#heardAt = this.#saidAt = this.#clock.now();
          this.#timer.set(this.#deadline());
          this.#events.onOpen(output);
          break;
        case "frame":
          this.#events.onFrame(output.stream, output.bytes);
          break;
        case "close":
          this.close(output.why);
      }
    }
  }

  /**
   * Called when the timer for the session's timeouts and keepalives fires. Traffic can only
   * postpone these deadlines, so the timer is rearmed here rather than on every frame.
   */
  #onTime(): void {
    if (this.#closed) return;
    const now = this.#clock.now();
    if (this.#openedAt === null) {
      if (now >= this.#handshakeEnd) return this.close("late");
    } else {
      if (now >= after(this.#heardAt, IDLE_MS)) return this.close("idle");
      if (now >= after(this.#saidAt, ALIVE_MS)) {
        this.send(STREAM_ALIVE, new Uint8Array(0));
        // Treat the keepalive as sent even if it was dropped because the send queue is full: the
        // queued data will show the other end that this end is alive.
        this.#saidAt = now;
      }
    }
    this.#timer.set(this.#deadline());
  }

  #deadline(): Instant {
    if (this.#openedAt === null) return this.#handshakeEnd;
    return earliest(after(this.#heardAt, IDLE_MS), after(this.#saidAt, ALIVE_MS));
  }
}

/**
 * Keeps a connection open to one cluster member: dials the member again after each failure, with
 * increasing delays, until it leaves the cluster.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import { assert } from "../../base/assert.ts";
import { equalSecrets, KEY_BYTES } from "../../base/codec/seal.ts";
import { after, type Instant, NEVER } from "../../base/time.ts";
import type { TimerHandle } from "../../host/ports.ts";
import type { Introduction } from "./channel.ts";
import { PeerSession, type SessionEnd, type SessionPorts } from "./session.ts";

/**
 * Delay before a failed connection attempt is first retried; it doubles up to {@link RETRY_MAX_MS}.
 */
export const RETRY_MIN_MS = 100;
/** Maximum delay between two attempts, not counting up to 25% of random jitter. */
export const RETRY_MAX_MS = 2000;

/**
 * A session that lasted less than this may have used a network path that drops large frames and
 * passes small ones (an MTU black hole), so the next attempt uses another address.
 */
const STEADY_MS = 60_000;

/** Which member to dial, and how this node identifies itself. */
export interface DialOptions {
  readonly node: NodeId;
  /**
   * Addresses of the member, the best one first; after a failure the next attempt uses the next
   * one.
   */
  readonly addresses: readonly string[];
  readonly self: Introduction;
  /** The cluster id, 32 hex digits. */
  readonly cluster: string;
  /**
   * The keys that the cluster may use, the most likely one first; after a failure the next attempt
   * uses the next one.
   */
  readonly keys: readonly Uint8Array[];
}

/** The events of a {@link Dialer}. */
export interface DialEvents {
  onOpen(): void;
  onFrame(stream: number, bytes: Uint8Array): void;
  onClose(why: SessionEnd): void;
}

/** Keeps one session to one member open. */
export class Dialer {
  readonly addresses: readonly string[];
  readonly #ports: SessionPorts;
  readonly #options: DialOptions;
  #keys: readonly Uint8Array[];
  readonly #events: DialEvents;
  readonly #timer: TimerHandle;
  #session: PeerSession | null = null;
  /** The pre-shared key used for the latest connection attempt. */
  #psk: Uint8Array | null = null;
  #failures = 0;
  /** Index of the address to dial next; wraps around after the last address. */
  #way = 0;
  /** Index of the key to use for the next connection attempt. */
  #key = 0;
  #closed = false;

  constructor(ports: SessionPorts, options: DialOptions, events: DialEvents) {
    this.addresses = options.addresses;
    this.#ports = ports;
    this.#options = options;
    this.#keys = options.keys;
    this.#events = events;
    this.#timer = ports.clock.timer(() => this.#dial());
    this.#timer.set(ports.clock.now());
  }

  /** The session, while it is open. */
  get open(): PeerSession | null {
    return this.#session?.isOpen ? this.#session : null;
  }

  /** Called when the member has just been seen alive: dials its best address immediately. */
  nudge(): void {
    if (this.#closed || this.#session !== null) return;
    this.#way = this.#key = 0;
    this.#timer.set(this.#ports.clock.now());
  }

  /**
   * Replaces the list of pre-shared keys to try. If the current session does not use the first key
   * in the new list, it is closed and reopened.
   */
  setKeys(keys: readonly Uint8Array[]): void {
    this.#keys = keys;
    const [first, used] = [keys[0], this.#psk];
    if (this.#closed || this.#session === null) return;
    if (first !== undefined && used !== null && equalSecrets(first, used)) return;
    this.#session.close("rekeyed");
    this.#failures = 0;
    this.nudge();
  }

  /** Stops permanently; no further events are emitted. */
  close(): void {
    this.#closed = true;
    this.#timer.set(NEVER);
    this.#session?.close("ended");
  }

  #dial(): void {
    if (this.#closed || this.#session !== null) return;
    this.#timer.set(NEVER);
    const { node, addresses, self, cluster } = this.#options;
    const psk = this.#keys[this.#key % this.#keys.length];
    const address = addresses[this.#way % addresses.length];
    assert(
      psk !== undefined && address !== undefined,
      "A dialer has at least one key and one address",
    );
    this.#psk = psk;
    const { tcp, clock, random } = this.#ports;
    const secret = random.bytes(KEY_BYTES);
    const session = new PeerSession(
      { role: "initiator", mode: "member", id: cluster, psk, self, secret },
      clock,
      {
        onOpen: ({ peer }) => {
          if (peer.node === node) this.#events.onOpen();
          else session.close("stranger");
        },
        onFrame: (stream, bytes) => this.#events.onFrame(stream, bytes),
        onClose: (why, openedAt) => this.#onClose(why, openedAt),
      },
    );
    this.#session = session;
    session.attach(tcp.connect(address, session));
  }

  #onClose(why: SessionEnd, openedAt: Instant | null): void {
    this.#session = null;
    if (this.#closed) return;
    const { clock, random } = this.#ports;
    const now = clock.now();
    // A session that ended soon after it opened counts as a failed attempt.
    const lasted = openedAt !== null && now >= after(openedAt, RETRY_MAX_MS);
    const steady = openedAt !== null && now >= after(openedAt, STEADY_MS);
    // A failed attempt may be due to a wrong key, so try every key on one address before moving on
    // to the next address.
    const isLast = lasted || this.#key + 1 >= this.#keys.length;
    if (steady && why !== "idle") this.#way = 0;
    else if (isLast) this.#way++;
    this.#key = isLast ? 0 : this.#key + 1;
    if (lasted) this.#failures = 0;
    const pause = Math.min(RETRY_MIN_MS * 2 ** Math.min(this.#failures, 16), RETRY_MAX_MS);
    this.#failures++;
    this.#timer.set(after(now, pause * (1 + (random.bytes(1)[0] ?? 0) / 1024)));
    this.#events.onClose(why);
  }
}

/**
 * Accepts encrypted connections from other hosts. It holds the sessions that are not authenticated
 * yet (limited in number, so a new one may evict the oldest), those of members (only the newest of
 * each member counts), and those of joining hosts.
 *
 * @module
 */
import { MEMBERS_MAX, type NodeId, nodeId } from "../../base/id.ts";
import { Openings } from "../../base/listeners.ts";
import { equalSecrets, KEY_BYTES } from "../../base/codec/seal.ts";
import type { TcpConnection, TcpEvents, TcpListener } from "../../host/ports.ts";
import type { Introduction, KeyLookup } from "./channel.ts";
import { PeerSession, type SessionEnd, type SessionPeer, type SessionPorts } from "./session.ts";

/** Maximum number of concurrent handshakes. */
export const PENDING_MAX = 64;
/** Maximum number of hosts that may be joining at the same time. */
export const JOINS_MAX = 16;
/**
 * Maximum number of members that may be connected at the same time. It exceeds the maximum cluster
 * size, to leave room for membership changes.
 */
const ACCEPTED_MAX = 2 * MEMBERS_MAX;
const JOIN_STREAM = 5;

/** The options of an {@link Acceptor}. */
export interface AcceptOptions {
  readonly self: Introduction;
  readonly listen: readonly string[];
  readonly onMissing: (why: string) => void;
  readonly canWait?: ((fault: unknown) => boolean) | undefined;
  readonly lookup: KeyLookup;
}

/** The events of an {@link Acceptor}. */
export interface AcceptEvents {
  onOpen(node: NodeId): void;
  onFrame(node: NodeId, stream: number, bytes: Uint8Array): void;
  /** Called when a member's connection has ended and no newer one has taken its place. */
  onClose(node: NodeId): void;
  onJoinFrame(session: number, ticket: string, bytes: Uint8Array): void;
  onJoinClose(session: number): void;
  /** Called when any session has ended, so that the reason can be counted. */
  onEnd(why: SessionEnd): void;
}

/**
 * Accepts connections from members and joining hosts. The constructor throws if it cannot listen on
 * any of the configured addresses.
 */
export class Acceptor {
  readonly #ports: SessionPorts;
  readonly #options: AcceptOptions;
  readonly #events: AcceptEvents;
  readonly #listeners: Openings<TcpListener>;
  readonly #pending = new Set<PeerSession>();
  readonly #members = new Map<NodeId, PeerSession>();
  /** The key with which each member's session was opened. */
  readonly #keys = new WeakMap<PeerSession, Uint8Array>();
  readonly #joins = new Map<number, PeerSession>();
  #nextJoin = 1;
  #closed = false;

  constructor(ports: SessionPorts, options: AcceptOptions, events: AcceptEvents) {
    this.#ports = ports;
    this.#options = options;
    this.#events = events;
    const { listen, onMissing, canWait } = options;
    this.#listeners = new Openings(listen, {
      ...{ clock: ports.clock, onMissing },
      canWait,
      open: (local) => ports.tcp.listen(local, (connection) => this.#accept(connection)),
    });
  }

  /** Returns the open session that the member `node` dialed to this node, or null. */
  open(node: NodeId): PeerSession | null {
    const session = this.#members.get(node);
    return session?.isOpen ? session : null;
  }

  /** Sends one frame to a joining host; false if its session has ended. */
  answerJoin(session: number, bytes: Uint8Array): boolean {
    return this.#joins.get(session)?.send(JOIN_STREAM, bytes) ?? false;
  }

  /** Closes each member's session that was opened with a key that is not in `keys`. */
  keep(keys: readonly Uint8Array[]): void {
    for (const session of this.#members.values()) {
      const psk = this.#keys.get(session);
      if (psk === undefined || !keys.some((key) => equalSecrets(key, psk))) {
        session.close("rekeyed");
      }
    }
  }

  /** Closes all sessions and stops listening; no further events are emitted. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#listeners.close();
    for (const session of [...this.#pending, ...this.#members.values(), ...this.#joins.values()]) {
      session.close("ended");
    }
  }

  #accept(connection: TcpConnection): TcpEvents {
    const { self, lookup } = this.#options;
    const secret = this.#ports.random.bytes(KEY_BYTES);
    let onEnd = (): void => {};
    let onFrame = (_stream: number, _bytes: Uint8Array): void => {};
    const session = new PeerSession(
      { role: "responder", self, secret, lookup },
      this.#ports.clock,
      {
        onOpen: (peer) => {
          this.#pending.delete(session);
          const place = peer.mode === "join"
            ? this.#join(session, peer)
            : this.#seat(session, peer);
          ({ onEnd, onFrame } = place ?? { onEnd, onFrame });
        },
        onFrame: (stream, bytes) => onFrame(stream, bytes),
        onClose: (why) => {
          this.#pending.delete(session);
          if (this.#closed) return;
          this.#events.onEnd(why);
          onEnd();
        },
      },
    );
    // If too many handshakes are in progress, close the oldest, which is least likely to complete.
    const [oldest] = this.#pending;
    if (oldest !== undefined && this.#pending.size >= PENDING_MAX) oldest.close("crowded");
    this.#pending.add(session);
    session.attach(connection);
    return session;
  }

  #seat(session: PeerSession, { mode, id, peer, psk }: SessionPeer): Place | null {
    const node = nodeId(peer.node);
    // Check the session's key again: the cluster key may have been replaced during the handshake.
    const keys = this.#options.lookup(mode, id);
    if (!keys.some((key) => equalSecrets(key, psk))) return refuse(session, "rekeyed");
    const before = this.#members.get(node);
    if (node === this.#options.self.node) return refuse(session, "own-number");
    if (before === undefined && this.#members.size >= ACCEPTED_MAX) {
      return refuse(session, "crowded");
    }
    this.#members.set(node, session);
    this.#keys.set(session, psk);
    before?.close("replaced");
    this.#events.onOpen(node);
    return {
      onFrame: (stream, bytes) => this.#events.onFrame(node, stream, bytes),
      onEnd: () => {
        if (this.#members.get(node) !== session) return;
        this.#members.delete(node);
        this.#events.onClose(node);
      },
    };
  }

  #join(session: PeerSession, { id }: SessionPeer): Place | null {
    // If too many joining hosts are connected, close the oldest session: it can stay open after its
    // ticket has expired, and must not keep other hosts from joining.
    const [oldest] = this.#joins.values();
    if (oldest !== undefined && this.#joins.size >= JOINS_MAX) oldest.close("crowded");
    const number = this.#nextJoin++;
    this.#joins.set(number, session);
    return {
      onFrame: (_stream, bytes) => this.#events.onJoinFrame(number, id, bytes),
      onEnd: () => {
        this.#joins.delete(number);
        this.#events.onJoinClose(number);
      },
    };
  }
}

/** The handlers for an authenticated session's incoming frames and for its end. */
interface Place {
  onFrame(stream: number, bytes: Uint8Array): void;
  onEnd(): void;
}

function refuse(session: PeerSession, why: SessionEnd): null {
  session.close(why);
  return null;
}
